//! The bucket keys that a limit denies most.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::Serialize;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::own_limit::OwnLimit;
use crate::LimitsApi;
use crate::problems::KeyProblems;

const MAX_KEYS: usize = 20;

/// A bucket key that a limit has denied.
#[derive(Serialize, ToSchema)]
pub(crate) struct DeniedKey {
    /// Key of the bucket.
    key: String,
    /// Number of denials. It is never too high.
    denials: u64,
}

/// Denials of one server in the last 30 to 60 minutes.
#[derive(Serialize, ToSchema)]
pub(crate) struct DeniedKeyList {
    /// Up to 20 bucket keys, those with the most denials first.
    items: Vec<DeniedKey>,
    /// Number of denials of all bucket keys.
    total: u64,
    /// Number by which `denials` can be too low. It is 0 unless more than 128 bucket keys were
    /// denied.
    max_error: u64,
}

/// List the bucket keys that a limit denies most
///
/// Each server counts its own denials in memory, so with several servers you get the share of the
/// one that responds. For a limit in shadow mode, it counts the requests that would be denied.
#[utoipa::path(get, path = "/v1/limits/{name}/denials", tag = "limits",
    params(("name" = String, Path, description = "Name of the limit", pattern = "^[a-z0-9._-]{1,64}$")),
    responses((status = 200, description = "The bucket keys", body = DeniedKeyList), KeyProblems))]
pub(crate) async fn list_denied_keys(
    State(api): State<Arc<LimitsApi>>,
    OwnLimit(name): OwnLimit,
) -> Result<Json<DeniedKeyList>, Problem> {
    let limiter = api.registry.limiter();
    let limit = limiter.limit(&name).ok_or(ProblemKind::NOT_FOUND)?;
    let denied = limiter.most_denied(&limit);
    let items = denied
        .keys
        .into_iter()
        .take(MAX_KEYS)
        .map(|(key, denials)| DeniedKey { key, denials })
        .collect();
    Ok(Json(DeniedKeyList {
        items,
        total: denied.total,
        max_error: denied.max_error,
    }))
}
