use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::Deserialize;
use serde_json::Value;
use stanchion_kernel::json;
use stanchion_limiter::{Fallback, Initial, InvalidLimit, Limit, LimitName, MAX_FILL, Quota, Rate};
use stanchion_web::Callers;
use stanchion_web::audit::{Action, Entry};
use stanchion_web::auth::Caller;
use stanchion_web::extract::Strict;
use stanchion_web::json::not_null;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::own_limit::OwnLimit;
use super::quota::{QuotaView, with_plans};
use super::representation::{FallbackView, InitialView, LimitView, RateView, precondition};
use crate::problems::{LimitProblems, to_problem};
use crate::{LimitsApi, Per, Placement};

/// Largest number that all JSON parsers read exactly.
pub(super) const MAX_TOKENS: u64 = (1 << 53) - 1;
/// Largest number of routes that a limit can name.
const MAX_ROUTES: usize = 200;
/// Fields that the server sets. They are ignored, so that a client can send a limit back.
const READ_ONLY: &[&str] = &["name", "source", "local", "version", "updated_at"];
/// Fields whose defaults and valid values differ between limits on routes and limits for checks.
const DEPEND_ON_PER: &[&str] = &[
    "callers", "routes", "shared", "fallback", "servers", "initial",
];

/// Settings of a rate limit. The defaults apply to a new limit. In an update, omitted fields keep
/// their values.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LimitInput {
    /// Required, except for a quota, whose rate follows from its `burst`.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    rate: Option<RateView>,
    /// Size of a bucket in tokens. For a quota, it is the number of tokens in each period.
    #[schema(minimum = 1, maximum = 9_007_199_254_740_991_i64, example = 200)]
    burst: u64,
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    quota: Option<QuotaView>,
    /// Tokens in each period for up to 100 plans of a quota. A check that names no plan gets
    /// `burst`. This field replaces all plans, so `{}` removes them.
    #[serde(default)]
    #[schema(example = json!({}))]
    plans: BTreeMap<String, u64>,
    /// How requests are assigned to buckets. With the default, `check`, your applications check the
    /// limit themselves. With any other value, the limit applies to this API's routes.
    #[serde(default)]
    per: Per,
    /// Callers that the limit applies to; default `all`.
    #[serde(default)]
    callers: Callers,
    /// Routes that the limit applies to, from `routes` of `GET /v1/limits`; default all of them.
    #[serde(default)]
    #[schema(max_items = 200, example = json!([]))]
    routes: Vec<String>,
    /// Whether all servers use the same buckets; default true. With false, each server grants the
    /// whole limit, and a request needs no call to the store. Only for limits on routes.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    shared: Option<bool>,
    /// Decision if the buckets are unavailable; default `deny`. On routes, the default is `share`,
    /// and `deny` is not allowed.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    fallback: Option<FallbackView>,
    /// Number of servers for the fallback `share`; default the number of registered servers.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 65_534)]
    servers: Option<u16>,
    /// Whether the limit only counts the requests that it would deny, and allows all.
    #[serde(default)]
    shadow: bool,
    /// Whether the buckets are in the database, whichever store `limiter.backend` selects. The
    /// default is false, except for a quota, which is always durable.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    durable: Option<bool>,
    /// Number of parts of each bucket in a Redis Cluster; default 1.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 64)]
    parts: Option<u16>,
    /// How many tokens a bucket has before its first use; default `auto`. On routes, it is always
    /// `full`.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    initial: Option<InitialView>,
}

/// Create or update a rate limit
///
/// The change applies to this server immediately and to all other servers within two seconds.
/// Buckets keep their tokens, up to the new burst. With `If-Match`, the limit is updated only if
/// its `ETag` matches.
///
/// Omitted fields keep their values. Only if `per` changes from or to `check` do `callers`,
/// `routes`, `shared`, `fallback`, `servers` and `initial` return to their defaults.
///
/// With `quota`, the limit allows `burst` tokens in each day or month instead of refilling at a
/// rate. A new `burst` or new `plans` keep what was used.
///
/// With `per`, the limit protects routes of this API. It then fails open, and never covers the
/// routes that manage limits or those that an operator needs during an incident. An API key that is
/// restricted to certain limits cannot change `per`, `callers`, `routes` or `shared`.
#[utoipa::path(put, path = "/v1/limits/{name}", tag = "limits", request_body = LimitInput,
    params(
        ("name" = String, Path, description = "Name of the limit", pattern = "^[a-z0-9._-]{1,64}$"),
        ("If-Match" = Option<String>, Header, description = "`ETag` of the version to update",
            pattern = r#"^(\*|(W/)?"[!#-~]*")$"#),
    ),
    responses(
        (status = 200, description = "Updated limit", body = LimitView, headers(
            ("ETag" = String, description = "Current version of the limit"),
        )),
        (status = 201, description = "Created limit", body = LimitView, headers(
            ("ETag" = String, description = "Current version of the limit"),
        )),
        LimitProblems,
    ))]
pub(crate) async fn put_limit(
    State(api): State<Arc<LimitsApi>>,
    caller: Caller,
    OwnLimit(name): OwnLimit,
    headers: HeaderMap,
    input: Strict<Value>,
) -> Result<Response, Problem> {
    let precondition = precondition(&api, name.as_str(), &headers)?;
    let mut body = json::without(input.value, READ_ONLY);
    let mut input: LimitInput = json::from_value(&body)?;
    let mut edit = api.registry.edit(&name).await.map_err(to_problem)?;
    let current = edit.current().await?;
    if let Some(current) = &current {
        keep_omitted(&mut body, &LimitView::stored(&api, current));
        input = json::from_value(&body)?;
    }
    let action = if current.is_some() {
        Action::LimitUpdated
    } else {
        Action::LimitCreated
    };
    let placement = placement(&api, &input)?;
    let current_rate = current.as_ref().map(|current| current.limit.rate());
    // Otherwise a team could put its own limit in front of another team's checkout.
    if caller.limits.is_restricted()
        && placement.to_stored() != current.and_then(|current| current.placement)
    {
        let detail = "an API key that is restricted to certain limits cannot change which requests to this API they cover, or `shared`";
        return Err(Problem::new(ProblemKind::FORBIDDEN).detail(detail));
    }
    let limit = check(&name, &input, current_rate)?;
    let entry = Entry::new(&caller, action)
        .named_target(&name)
        .details(body.as_object().cloned().unwrap_or_default());
    let (stored, is_new) = edit
        .if_changed(entry.into_queries())
        .put(&limit, placement.to_stored(), &precondition)
        .await
        .map_err(to_problem)?;
    tracing::info!(limit = %name, version = stored.version, by = caller.key(), "limit set");
    let status = if is_new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    Ok(LimitView::stored(&api, &stored).respond(&api, status))
}

/// Completes a request with the current values, except for those that its changes make meaningless.
fn keep_omitted(body: &mut Value, current: &LimitView) {
    let mut kept = json::without(serde_json::json!(current), READ_ONLY);
    // A token bucket needs its rate each time, and a quota's rate follows from the new burst.
    kept = json::without(kept, &["rate"]);
    // A token bucket that becomes a quota also becomes durable.
    if body.get("quota").is_some() {
        kept = json::without(kept, &["durable"]);
    }
    let was_for_checks = kept["per"] == "check";
    let is_for_checks = body.get("per").map_or(was_for_checks, |per| per == "check");
    if is_for_checks != was_for_checks {
        kept = json::without(kept, DEPEND_ON_PER);
    }
    if body.get("fallback").is_some_and(|word| word != "share") {
        kept = json::without(kept, &["servers"]);
    }
    if let (Value::Object(body), Value::Object(kept)) = (body, kept) {
        for (field, value) in kept {
            body.entry(field).or_insert(value);
        }
    }
}

/// Validates the fields `rate` and `burst` of a request for a quota. `current_rate` may be sent
/// back even if the burst changes.
pub(super) fn sized_quota(
    name: &LimitName,
    quota: Quota,
    rate: Option<RateView>,
    burst: u64,
    current_rate: Option<Rate>,
) -> Result<Limit, Problem> {
    let bucket_rate = quota.bucket_rate(burst);
    let limit = Limit::new(name.as_str(), bucket_rate, burst).map_err(|error| match error {
        InvalidLimit::Zero => not_valid(error, burst),
        _ => Problem::invalid("/burst", "is too large for a quota"),
    })?;
    // Otherwise a client that raises only the rate would get 200 for a change that has no effect.
    let fitting = [
        Some(bucket_rate),
        Some(quota.nominal_rate(burst)),
        current_rate,
    ];
    if rate.is_some_and(|rate| !fitting.contains(&Some(rate.into()))) {
        let why = "follows from `burst`, because the limit is a quota; omit it, and set `burst` to the tokens of each period";
        return Err(Problem::invalid("/rate", why));
    }
    Ok(limit.with_quota(Some(quota)))
}

/// Validates the fields `rate` and `burst` of a request for a token bucket.
pub(super) fn sized(
    name: &LimitName,
    rate: Option<RateView>,
    burst: u64,
) -> Result<Limit, Problem> {
    let rate =
        rate.ok_or_else(|| Problem::invalid("/rate", "is required, unless the limit is a quota"))?;
    if rate.tokens > MAX_TOKENS {
        return Err(Problem::invalid(
            "/rate/tokens",
            format!("must be at most {MAX_TOKENS}"),
        ));
    }
    if rate.period_seconds > MAX_FILL.as_secs() {
        let max_seconds = MAX_FILL.as_secs();
        return Err(Problem::invalid(
            "/rate/period_seconds",
            format!("must be at most {max_seconds}"),
        ));
    }
    Limit::new(name.as_str(), rate.into(), burst).map_err(|error| not_valid(error, burst))
}

/// Returns the requests that the limit covers, or all errors of these fields.
fn placement(api: &LimitsApi, input: &LimitInput) -> Result<Placement, Problem> {
    if input.routes.len() > MAX_ROUTES {
        let why = format!("must have at most {MAX_ROUTES} routes");
        return Err(Problem::invalid("/routes", why));
    }
    let placement = Placement {
        per: input.per,
        callers: input.callers,
        routes: input.routes.clone(),
        is_local: input.shared == Some(false),
    };
    let mut errors = Vec::new();
    let mut refuse = |field: &str, why: &str| errors.push((format!("/{field}"), why.to_owned()));
    for (field, why) in placement.conflicts() {
        refuse(field, why);
    }
    if placement.is_local && input.per == Per::Check {
        refuse("shared", "must be true, unless the limit applies to routes");
    } else if placement.is_local && (input.durable == Some(true) || input.quota.is_some()) {
        refuse("shared", "must be true for a durable limit or a quota");
    }
    if input.per != Per::Check {
        if !api.section.enabled {
            refuse("per", "must be `check`, because `limiter.enabled` is false");
        }
        if !input.plans.is_empty() {
            refuse(
                "plans",
                "must be empty, because only a check can name a plan",
            );
        }
        if input.fallback == Some(FallbackView::Deny) {
            refuse(
                "fallback",
                "must be `share` or `allow`, because limits on routes fail open",
            );
        }
        if input
            .initial
            .is_some_and(|initial| initial != InitialView::Full)
        {
            refuse(
                "initial",
                "must be `full`, because limits on routes fail open",
            );
        }
        let known = api.stored_limits.routes();
        let numbered = input.routes.iter().enumerate();
        for (index, _) in numbered.filter(|(_, route)| !known.contains(*route)) {
            let why = "is not a route that a stored limit can cover; `GET /v1/limits` lists them";
            refuse(&format!("routes/{index}"), why);
        }
    }
    if errors.is_empty() {
        Ok(placement)
    } else {
        Err(Problem::new(ProblemKind::VALIDATION).errors(errors))
    }
}

fn check(
    name: &LimitName,
    input: &LimitInput,
    current_rate: Option<Rate>,
) -> Result<Limit, Problem> {
    let limit = match &input.quota {
        None => sized(name, input.rate, input.burst)?,
        Some(_) if input.durable == Some(false) => {
            return Err(Problem::invalid("/durable", "must be true for a quota"));
        }
        Some(_) if input.initial == Some(InitialView::Empty) => {
            let why = "must not be `empty`, because each period of a quota starts full";
            return Err(Problem::invalid("/initial", why));
        }
        Some(quota) => sized_quota(name, quota.parse()?, input.rate, input.burst, current_rate)?,
    };
    let limit = with_plans(limit, &input.plans)?
        .in_parts(input.parts.unwrap_or(1))
        .map_err(|error| not_valid(error, input.burst))?;
    let (default_fallback, default_initial) = match input.per {
        Per::Check => (FallbackView::Deny, InitialView::Auto),
        _ => (FallbackView::Share, InitialView::Full),
    };
    let limit = limit.with_initial(match input.initial.unwrap_or(default_initial) {
        InitialView::Auto => Initial::Auto,
        InitialView::Full => Initial::Full,
        InitialView::Empty => Initial::Empty,
    });
    let fallback = fallback(input.fallback.unwrap_or(default_fallback), input.servers)?;
    Ok(limit
        .with_fallback(fallback)
        .in_shadow(input.shadow)
        .kept_durably(input.durable.unwrap_or(false)))
}

fn fallback(word: FallbackView, servers: Option<u16>) -> Result<Fallback, Problem> {
    match (word, servers) {
        (FallbackView::Deny, None) => Ok(Fallback::Deny),
        (FallbackView::Allow, None) => Ok(Fallback::Allow),
        (FallbackView::Share, Some(0 | u16::MAX)) => {
            Err(Problem::invalid("/servers", "must be 1 to 65534"))
        }
        (FallbackView::Share, servers) => Ok(Fallback::Share {
            servers: servers.and_then(NonZeroU16::new),
        }),
        (_, Some(_)) => Err(Problem::invalid(
            "/servers",
            "requires the fallback `share`",
        )),
    }
}

fn not_valid(error: InvalidLimit, burst: u64) -> Problem {
    let pointer = match error {
        InvalidLimit::Zero if burst == 0 => "/burst",
        InvalidLimit::Zero | InvalidLimit::Period => "/rate",
        InvalidLimit::Resolution | InvalidLimit::Fill => "/burst",
        InvalidLimit::Parts => "/parts",
        _ => "",
    };
    Problem::invalid(pointer, error)
}
