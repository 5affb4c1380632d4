use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::Deserialize;
use stanchion_kernel::json;
use stanchion_limiter::{Fallback, Initial, InvalidLimit, Limit, LimitName, MAX_FILL, Rate};
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Named, Strict};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::representation::{FallbackView, InitialView, LimitView, RateView, precondition};
use crate::LimitsApi;
use crate::problems::{LimitProblems, to_problem};

/// Largest number that all JSON parsers read exactly.
pub(super) const MAX_TOKENS: u64 = (1 << 53) - 1;
/// Fields that the server sets. They are ignored, so that a client can send a limit back.
const READ_ONLY: &[&str] = &["name", "source", "version", "updated_at"];

/// Settings of a rate limit.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LimitInput {
    rate: RateView,
    /// Size of a bucket in tokens.
    #[schema(minimum = 1, maximum = 9_007_199_254_740_991_i64, example = 200)]
    burst: u64,
    /// Decision if the buckets are unavailable; default `deny`.
    #[serde(default)]
    fallback: FallbackView,
    /// Number of servers for the fallback `share`; default the number of registered servers.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 65_534)]
    servers: Option<u16>,
    /// Whether the limit only counts the requests that it would deny, and allows all.
    #[serde(default)]
    shadow: bool,
    /// Number of parts of each bucket in a Redis Cluster; default 1.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 64)]
    parts: Option<u16>,
    /// Content of a bucket before its first use; default `auto`.
    #[serde(default)]
    initial: InitialView,
}

/// Create or update a rate limit
///
/// The change applies to this server immediately and to all other servers within two seconds. Buckets keep their tokens, up to
/// the new burst. With `If-Match`, the limit is updated only if its `ETag` matches.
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
pub(crate) async fn update_limit(
    State(api): State<Arc<LimitsApi>>,
    caller: Caller,
    Named(name): Named<LimitName>,
    headers: HeaderMap,
    input: Strict<serde_json::Value>,
) -> Result<Response, Problem> {
    let precondition = precondition(&api, name.as_str(), &headers)?;
    let input = json::from_value(&json::without(input.value, READ_ONLY))?;
    let limit = check(&name, &input)?;
    let (stored, is_new) = api
        .registry
        .put(limit, &precondition)
        .await
        .map_err(to_problem)?;
    tracing::info!(limit = %name, version = stored.version, by = caller.key(), "limit set");
    let status = if is_new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    Ok(LimitView::stored(&stored).respond(&api, status))
}

/// Validates the fields `rate` and `burst` of a request.
pub(super) fn sized(name: &LimitName, rate: RateView, burst: u64) -> Result<Limit, Problem> {
    let RateView {
        tokens,
        period_seconds,
    } = rate;
    if tokens > MAX_TOKENS {
        return Err(Problem::invalid(
            "/rate/tokens",
            format!("is more than {MAX_TOKENS}"),
        ));
    }
    if period_seconds > MAX_FILL.as_secs() {
        let max_seconds = MAX_FILL.as_secs();
        return Err(Problem::invalid(
            "/rate/period_seconds",
            format!("is more than {max_seconds}"),
        ));
    }
    let rate = Rate::new(tokens, Duration::from_secs(period_seconds));
    Limit::new(name.as_str(), rate, burst).map_err(|error| not_valid(error, burst))
}

fn check(name: &LimitName, input: &LimitInput) -> Result<Limit, Problem> {
    let limit = sized(name, input.rate, input.burst)?
        .in_parts(input.parts.unwrap_or(1))
        .map_err(|error| not_valid(error, input.burst))?;
    let limit = limit.with_initial(match input.initial {
        InitialView::Auto => Initial::Auto,
        InitialView::Full => Initial::Full,
        InitialView::Empty => Initial::Empty,
    });
    let fallback = fallback(input)?;
    Ok(limit.with_fallback(fallback).in_shadow(input.shadow))
}

fn fallback(input: &LimitInput) -> Result<Fallback, Problem> {
    match (input.fallback, input.servers) {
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
