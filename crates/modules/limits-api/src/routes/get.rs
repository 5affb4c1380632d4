use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use stanchion_web::extract::Query;
use stanchion_web::problem::{Problem, ProblemKind};

use super::own_limit::OwnLimit;
use super::quota::DetailsQuery;
use super::representation::LimitView;
use crate::LimitsApi;

/// Get a rate limit
#[utoipa::path(get, path = "/v1/limits/{name}", tag = "limits",
    params(("name" = String, Path, description = "Name of the limit", pattern = "^[a-z0-9._-]{1,64}$"), DetailsQuery),
    responses(
        (status = 200, description = "The limit", body = LimitView, headers(
            ("ETag" = String, description = "Current version of the limit; missing for limits from the configuration file"),
        )),
        (status = 404, description = "Limit not found (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn get_limit(
    State(api): State<Arc<LimitsApi>>,
    OwnLimit(name): OwnLimit,
    _: Query<DetailsQuery>,
) -> Result<Response, Problem> {
    let mut fixed = api.registry.fixed().iter();
    let view = match fixed.find(|limit| *limit.name() == name) {
        Some(limit) => LimitView::fixed(&api, limit),
        None => {
            let stored = api.registry.get(&name).await?;
            LimitView::stored(&api, &stored.ok_or(ProblemKind::NOT_FOUND)?)
        }
    };
    Ok(view.respond(&api, StatusCode::OK))
}
