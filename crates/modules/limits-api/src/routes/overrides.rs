//! The rate and burst of single keys.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use stanchion_limiter::LimitName;
use stanchion_limiter::registry::Override;
use stanchion_web::audit::{Action, Entry};
use stanchion_web::auth::Caller;
use stanchion_web::extract::Strict;
use stanchion_web::json::not_null;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::bucket::LimitKey;
use super::own_limit::OwnLimit;
use super::put::{sized, sized_quota};
use super::representation::RateView;
use crate::LimitsApi;
use crate::problems::{KeyProblems, OverrideProblems, to_problem};

/// Rate and burst for one key.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OverrideInput {
    /// Required, except for a quota, whose rate follows from its `burst`.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    rate: Option<RateView>,
    /// Size of the bucket in tokens. For a quota, it is the number of tokens in each period.
    #[schema(minimum = 1, maximum = 9_007_199_254_740_991_i64, example = 1000)]
    burst: u64,
}

/// A bucket key with its own rate and burst.
#[derive(Serialize, ToSchema)]
#[schema(as = LimitOverride)]
pub(crate) struct OverrideView {
    /// Key of the bucket.
    key: String,
    rate: RateView,
    /// Size of the bucket in tokens.
    burst: u64,
}

/// Overrides of a limit.
#[derive(Serialize, ToSchema)]
pub(crate) struct OverrideList {
    /// At most 10,000 overrides, sorted by key.
    items: Vec<OverrideView>,
}

/// List a rate limit's overrides
#[utoipa::path(get, path = "/v1/limits/{name}/overrides", tag = "limits",
    params(("name" = String, Path, description = "Name of the limit", pattern = "^[a-z0-9._-]{1,64}$")),
    responses((status = 200, description = "The overrides", body = OverrideList), KeyProblems))]
pub(crate) async fn list_overrides(
    State(api): State<Arc<LimitsApi>>,
    OwnLimit(name): OwnLimit,
) -> Result<Json<OverrideList>, Problem> {
    let mut found = api.registry.overrides().await?;
    found.retain(|one| *one.limit.name() == name);
    // Overrides outlive a limit that was removed from the configuration, and an operator must be
    // able to find them.
    if found.is_empty() && api.registry.limiter().limit(&name).is_none() {
        return Err(ProblemKind::NOT_FOUND.into());
    }
    let view = |Override { limit, key, .. }| OverrideView {
        key,
        rate: limit.rate().into(),
        burst: limit.burst(),
    };
    let items = found.into_iter().map(view).collect();
    Ok(Json(OverrideList { items }))
}

/// Override a rate limit for one bucket key
///
/// The bucket keeps its debt, or as many of its tokens as fit into the new burst. The change
/// applies to this server immediately and to all others within two seconds. Limits from the
/// configuration file can have overrides too.
///
/// For a quota, send only `burst`. What the bucket key has used in this period still counts.
#[utoipa::path(put, path = "/v1/limits/{name}/override", tag = "limits", request_body = OverrideInput, params(LimitKey),
    responses((status = 204, description = "Stored"), OverrideProblems))]
pub(crate) async fn put_override(
    State(api): State<Arc<LimitsApi>>,
    caller: Caller,
    LimitKey { name, key }: LimitKey,
    input: Strict<OverrideInput>,
) -> Result<StatusCode, Problem> {
    let OverrideInput { rate, burst } = input.value;
    // The limiter may not know yet of a quota that another server has just created.
    let stored = api.registry.get(&name).await?;
    let stored = stored.filter(|_| !api.registry.is_fixed(&name));
    let limit = match stored.and_then(|stored| stored.limit.quota().cloned()) {
        Some(quota) => sized_quota(&name, quota, rate, burst, None)?,
        None => sized(&name, rate, burst)?,
    };
    let entry = audit_entry(&caller, Action::LimitOverrideSet, &name, &key)
        .detail("rate", serde_json::json!(rate))
        .detail("burst", burst);
    let set = api
        .registry
        .set_override(&name, &key, Some(&limit), entry.into_queries());
    set.await.map_err(to_problem)?;
    tracing::info!(limit = %name, by = caller.key(), "override set");
    Ok(StatusCode::NO_CONTENT)
}

/// Delete a bucket key's override
///
/// The limit's own rate and burst apply again.
#[utoipa::path(delete, path = "/v1/limits/{name}/override", tag = "limits", params(LimitKey),
    responses((status = 204, description = "Deleted"), KeyProblems))]
pub(crate) async fn delete_override(
    State(api): State<Arc<LimitsApi>>,
    caller: Caller,
    LimitKey { name, key }: LimitKey,
) -> Result<StatusCode, Problem> {
    let entry = audit_entry(&caller, Action::LimitOverrideDeleted, &name, &key);
    let deleted = api
        .registry
        .set_override(&name, &key, None, entry.into_queries());
    deleted.await.map_err(to_problem)?;
    tracing::info!(limit = %name, by = caller.key(), "override deleted");
    Ok(StatusCode::NO_CONTENT)
}

/// The bucket key is hashed, because applications often limit by their customers' tokens.
fn audit_entry(caller: &Caller, action: Action, name: &LimitName, key: &str) -> Entry {
    Entry::new(caller, action)
        .named_target(name)
        .hashed_detail("key_sha256", key)
}
