use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_limiter::Limit;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Query;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::quota::DetailsQuery;
use super::representation::LimitView;
use crate::LimitsApi;

/// List of rate limits.
#[derive(Serialize, ToSchema)]
pub(crate) struct LimitList {
    /// Limits from the configuration file, then at most 1,000 stored limits, sorted by name.
    items: Vec<LimitView>,
    /// Routes to which a stored limit can apply. There are none if `limiter.enabled` is false, and
    /// then no limit applies to a route.
    routes: Vec<String>,
}

/// List all rate limits
///
/// Limits from the configuration file are included. An API key that is restricted to certain limits
/// sees only those.
#[utoipa::path(get, path = "/v1/limits", tag = "limits", params(DetailsQuery),
    responses((status = 200, description = "The limits", body = LimitList)))]
pub(crate) async fn list_limits(
    State(api): State<Arc<LimitsApi>>,
    caller: Caller,
    _: Query<DetailsQuery>,
) -> Result<Json<LimitList>, Problem> {
    let is_own = |limit: &Limit| caller.limits.allows(limit.name().as_str());
    let fixed = api.registry.fixed().iter().filter(|limit| is_own(limit));
    let fixed = fixed.map(|limit| LimitView::fixed(&api, limit));
    let stored = api.registry.list().await?;
    let stored = stored
        .iter()
        .filter(|stored| is_own(&stored.limit) && !api.registry.is_fixed(stored.limit.name()));
    let stored = stored.map(|stored| LimitView::stored(&api, stored));
    let routes = api.stored_limits.routes().into_iter();
    Ok(Json(LimitList {
        items: fixed.chain(stored).collect(),
        routes: routes.filter(|_| api.section.enabled).collect(),
    }))
}
