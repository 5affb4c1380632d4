use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use stanchion_web::audit::{Action, Entry};
use stanchion_web::auth::Caller;
use stanchion_web::problem::{Problem, ProblemSchema};

use super::own_limit::OwnLimit;
use super::representation::precondition;
use crate::LimitsApi;
use crate::problems::to_problem;

/// Delete a rate limit
///
/// Its overrides are deleted too, and a new limit with the same name gets new buckets. With
/// `If-Match`, the limit is deleted only if its `ETag` matches.
#[utoipa::path(delete, path = "/v1/limits/{name}", tag = "limits",
    params(
        ("name" = String, Path, description = "Name of the limit", pattern = "^[a-z0-9._-]{1,64}$"),
        ("If-Match" = Option<String>, Header, description = "`ETag` of the version to delete",
            pattern = r#"^(\*|(W/)?"[!#-~]*")$"#),
    ),
    responses(
        (status = 204, description = "Deleted"),
        (status = 404, description = "Limit not found (`not-found`)", body = ProblemSchema,
            content_type = "application/problem+json"),
        (status = 409, description = "The limit is set by the configuration file (`limit-is-fixed`)", body = ProblemSchema,
            content_type = "application/problem+json"),
        (status = 412, description = "The `ETag` does not match (`precondition-failed`)", body = ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn delete_limit(
    State(api): State<Arc<LimitsApi>>,
    caller: Caller,
    OwnLimit(name): OwnLimit,
    headers: HeaderMap,
) -> Result<StatusCode, Problem> {
    let precondition = precondition(&api, name.as_str(), &headers)?;
    let entry = Entry::new(&caller, Action::LimitDeleted).named_target(&name);
    let version = api
        .registry
        .delete(&name, &precondition, entry.into_queries())
        .await
        .map_err(to_problem)?;
    tracing::info!(limit = %name, version, by = caller.key(), "limit deleted");
    Ok(StatusCode::NO_CONTENT)
}
