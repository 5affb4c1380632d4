//! JSON representation and versions of limits.

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::time::Duration;

use axum::http::header::IF_MATCH;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use stanchion_limiter::registry::{Precondition, Stored};
use stanchion_limiter::{Fallback, Initial, Limit, Rate};
use stanchion_web::Callers;
use stanchion_web::conditional::{Tags, version, versioned};
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use super::quota::QuotaView;
use crate::{LimitEntry, LimitsApi, Per, Placement};

/// Rate at which tokens are added to a bucket, evenly over the period.
#[derive(Clone, Copy, Deserialize, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Rate)]
pub(crate) struct RateView {
    /// Number of tokens per period.
    #[schema(minimum = 1, maximum = 9_007_199_254_740_991_i64, example = 100)]
    pub(crate) tokens: u64,
    /// Length of the period in seconds.
    #[schema(minimum = 1, maximum = 316_224_000, example = 60)]
    pub(crate) period_seconds: u64,
}

impl From<RateView> for Rate {
    fn from(rate: RateView) -> Self {
        Self::new(rate.tokens, Duration::from_secs(rate.period_seconds))
    }
}

impl From<Rate> for RateView {
    fn from(rate: Rate) -> Self {
        Self {
            tokens: rate.tokens(),
            period_seconds: rate.period().as_secs(),
        }
    }
}

/// How a limit decides while its buckets are unavailable.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = Fallback)]
pub(crate) enum FallbackView {
    /// All requests are denied.
    Deny,
    /// All requests are allowed.
    Allow,
    /// Each server allows an equal part of the limit.
    Share,
}

/// How many tokens a bucket has before its first use.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = InitialTokens)]
pub(crate) enum InitialView {
    /// Full, unless a restart or a failover may have lost spent tokens.
    Auto,
    /// Always full. Each loss of the buckets can admit one more burst.
    Full,
    /// Empty at the creation of the limit, and after a loss of the buckets.
    Empty,
}

/// Origin of a rate limit.
#[derive(Clone, Copy, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = LimitSource)]
pub(crate) enum Source {
    /// Configuration file of the servers.
    Config,
    /// This API.
    Api,
}

/// Rate limit.
#[derive(Serialize, ToSchema)]
#[schema(as = Limit)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "they are independent fields of the API"
)]
pub(crate) struct LimitView {
    /// Name of the limit.
    name: String,
    rate: RateView,
    /// Size of a bucket in tokens. For a quota, it is the number of tokens in each period.
    burst: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    quota: Option<QuotaView>,
    /// Tokens in each period by plan, if the limit is a quota with plans.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    plans: Option<BTreeMap<String, u64>>,
    per: Per,
    callers: Callers,
    /// Routes that the limit applies to. Unless `per` is `check`, an empty list means all routes.
    routes: Vec<String>,
    /// Whether the limit is set to use the same buckets on all servers. `local` shows the result.
    shared: bool,
    /// Whether each server has its own buckets, so that N servers admit N times as much. That is so
    /// if `shared` is false, or if `limiter.backend` is `memory` and the limit is not durable.
    local: bool,
    /// Whether the buckets are in the database, whichever store `limiter.backend` selects.
    durable: bool,
    fallback: FallbackView,
    /// Number of servers for the fallback `share`. If it is missing, the registered servers are
    /// counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    servers: Option<u16>,
    /// Whether the limit only counts the requests that it would deny, and allows all.
    shadow: bool,
    /// Number of parts of each bucket in a Redis Cluster.
    parts: u16,
    initial: InitialView,
    source: Source,
    /// Version, which increases with each change. Missing for limits from the configuration file.
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<i64>,
    /// Time of the last change.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    updated_at: Option<Timestamp>,
}

impl LimitView {
    /// Converts a limit from the configuration file.
    pub(super) fn fixed(api: &LimitsApi, limit: &Limit) -> Self {
        let mut entries = api.configured.iter();
        let entry = entries.find(|entry| entry.name == limit.name().as_str());
        let placement = entry.map(LimitEntry::placement).unwrap_or_default();
        Self::new(api, limit, placement)
    }

    fn new(api: &LimitsApi, limit: &Limit, placement: Placement) -> Self {
        let in_use = api.registry.limiter().limit(limit.name());
        let (fallback, servers) = match limit.fallback() {
            Fallback::Deny => (FallbackView::Deny, None),
            Fallback::Allow => (FallbackView::Allow, None),
            Fallback::Share { servers } => (FallbackView::Share, servers.map(NonZeroU16::get)),
        };
        Self {
            name: limit.name().to_string(),
            rate: limit.rate().into(),
            burst: limit.burst(),
            quota: limit.quota().map(QuotaView::from),
            plans: limit.plans().map(|plans| plans.allowances().clone()),
            per: placement.per,
            callers: placement.callers,
            routes: placement.routes,
            shared: !placement.is_local,
            local: api.is_local(in_use.as_deref().unwrap_or(limit)),
            durable: limit.is_durable(),
            fallback,
            servers,
            shadow: limit.is_shadow(),
            parts: limit.parts(),
            initial: match limit.initial() {
                Initial::Auto => InitialView::Auto,
                Initial::Full => InitialView::Full,
                Initial::Empty => InitialView::Empty,
            },
            source: Source::Config,
            version: None,
            updated_at: None,
        }
    }

    /// Converts a stored limit.
    pub(super) fn stored(api: &LimitsApi, stored: &Stored) -> Self {
        let json = stored.placement.as_deref();
        let placement = json.map(|json| Placement::from_stored(stored.limit.name(), json));
        Self {
            source: Source::Api,
            version: Some(stored.version),
            updated_at: Some(stored.updated_at),
            ..Self::new(api, &stored.limit, placement.unwrap_or_default())
        }
    }

    /// Creates a response with an `ETag`. Limits from the configuration file have none.
    pub(super) fn respond(self, api: &LimitsApi, status: StatusCode) -> Response {
        (
            status,
            versioned(&api.host, &self.name, self.version, &self),
        )
            .into_response()
    }
}

/// Parses the `If-Match` header.
///
/// # Errors
/// `bad-request` if it is invalid.
pub(super) fn precondition(
    api: &LimitsApi,
    name: &str,
    headers: &HeaderMap,
) -> Result<Precondition, Problem> {
    let Some(tags) = Tags::read(headers, &IF_MATCH)? else {
        return Ok(Precondition::None);
    };
    let Some(tags) = tags.listed() else {
        return Ok(Precondition::Exists);
    };
    let ours = tags.filter_map(|tag| version(&api.host, name, tag));
    Ok(Precondition::OneOf(ours.collect()))
}
