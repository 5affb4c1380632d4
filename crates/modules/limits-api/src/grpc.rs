//! gRPC server with Envoy's rate limit service, health and reflection.
//!
//! ```no_run
//! use stanchion_limits_api::grpc::{RateLimit, RateLimitConfig, Rule, RuleEntry, Rules};
//! use stanchion_limiter::Limiter;
//! use stanchion_web::{HttpConfig, Listener};
//! use tokio_util::sync::CancellationToken;
//!
//! # async fn serve(limiter: Limiter, stop: CancellationToken) -> Result<(), Box<dyn std::error::Error>> {
//! let by_address = Rule {
//!     domain: "shop".to_owned(),
//!     entries: vec![RuleEntry { key: "remote_address".to_owned(), value: None }],
//!     limit: "addresses".to_owned(),
//!     by: None,
//!     postpaid: false,
//! };
//! let service = RateLimit::new(limiter, Rules::new(vec![by_address])?, RateLimitConfig::default());
//! let listener = Listener::bind("127.0.0.1:8081".parse()?, &HttpConfig::default()).await?;
//! service.serve(listener, stop.clone(), stop).await;
//! # Ok(())
//! # }
//! ```

mod buckets;
mod concurrency;
mod health;
pub mod messages;
mod reflection;
mod request;
mod rules;
mod should_rate_limit;
mod status;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::middleware::from_fn_with_state;
use axum::response::Response;
use axum::routing::post;
use serde::Deserialize;
use stanchion_limiter::Limiter;
use stanchion_web::{Drained, Listener};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic_health::ServingStatus;
use tonic_health::server::health_reporter;

use concurrency::{ConcurrencyLimit, limit_concurrency};

pub use rules::{InvalidRules, MAX_RULE_ENTRIES, MAX_RULES, Rule, RuleEntry, Rules};

/// Full name of the rate limit service.
pub const SERVICE: &str = "envoy.service.ratelimit.v3.RateLimitService";
/// Path of the method of the rate limit service.
pub const SHOULD_RATE_LIMIT: &str = "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit";
/// Largest health request, which contains only the name of a service.
const MAX_HEALTH_BYTES: usize = 1_024;

/// Limits of the gRPC server. The listener limits connections, streams, headers and idle time.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RateLimitConfig {
    /// Maximum size of a request message in bytes. A larger request gets `OVER_LIMIT`.
    pub max_message_bytes: usize,
    /// Maximum number of descriptors in a request. A request with more gets `OVER_LIMIT`.
    pub max_descriptors: usize,
    /// Maximum number of concurrent rate limit requests, at least 1. Excess requests fail with
    /// `RESOURCE_EXHAUSTED`.
    pub max_in_flight: usize,
    /// Maximum number of concurrent health and reflection streams, at least 1. Excess calls fail
    /// with `RESOURCE_EXHAUSTED`.
    pub max_watchers: usize,
    /// Timeout of a call in milliseconds. It fails with `DEADLINE_EXCEEDED`.
    pub timeout_ms: u64,
}

impl Default for RateLimitConfig {
    fn default() -> Self {
        Self {
            max_message_bytes: 256 * 1024,
            max_descriptors: 256,
            max_in_flight: 1_024,
            max_watchers: 256,
            timeout_ms: 2_000,
        }
    }
}

/// Envoy's rate limit service. Cheap to clone.
///
/// * A request is allowed if all its descriptors are allowed. Otherwise no bucket loses a token.
/// * Descriptors with the same bucket cost their sum.
/// * Descriptors without a matching rule are not limited.
/// * A cost above the burst returns `OVER_LIMIT` and takes no tokens.
/// * The cost of a postpaid rule is always taken, also above the burst.
/// * A request beyond a bound returns `OVER_LIMIT`, because a proxy may forward a request after an
///   error.
/// * The `limit` field of a descriptor is ignored. Only the limits of this server apply.
/// * If the backend of the buckets is unavailable, the call fails with `UNAVAILABLE`. The
///   `failure_mode_deny` setting of the proxy then decides about the request.
#[derive(Clone, Debug)]
pub struct RateLimit(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    limiter: Limiter,
    rules: Rules,
    config: RateLimitConfig,
}

impl RateLimit {
    /// Creates a service that selects limits of `limiter` by `rules`.
    pub fn new(limiter: Limiter, rules: Rules, config: RateLimitConfig) -> Self {
        Self(Arc::new(Inner {
            limiter,
            rules,
            config,
        }))
    }

    /// Serves until `stop`, then waits for calls in flight, like [`Listener::serve`].
    ///
    /// The health status is `NOT_SERVING` from `draining` or `stop`, so that load balancers use
    /// other servers. Calls still succeed until `stop`.
    pub async fn serve(
        self,
        listener: Listener,
        draining: CancellationToken,
        stop: CancellationToken,
    ) -> Drained {
        let config = &self.0.config;
        let timeout = Duration::from_millis(config.timeout_ms);
        let (reporter, health) = health_reporter();
        health::set(&reporter, ServingStatus::Serving).await;
        let health = health.max_decoding_message_size(MAX_HEALTH_BYTES);
        // A client could take all permits and make the server look dead, so only the listener
        // bounds the number of health checks.
        let limit = ConcurrencyLimit::new(usize::MAX, timeout);
        let health_check = Router::new()
            .route_service("/grpc.health.v1.Health/Check", health.clone())
            .layer(from_fn_with_state(limit, limit_concurrency));
        let limit = ConcurrencyLimit::new(config.max_watchers, timeout);
        let support = Router::new()
            .route_service("/grpc.health.v1.Health/{method}", health)
            .merge(reflection::router(config.max_message_bytes))
            .layer(from_fn_with_state(limit, limit_concurrency));
        let limit = ConcurrencyLimit::new(config.max_in_flight, timeout);
        let router = Router::new()
            .route(
                SHOULD_RATE_LIMIT,
                post(should_rate_limit::should_rate_limit),
            )
            .layer(from_fn_with_state(limit, limit_concurrency))
            .with_state(self)
            .merge(health_check)
            .merge(support)
            .fallback(unknown);
        let (drained, ()) = tokio::join!(
            listener.serve(router, stop.clone()),
            health::follow(reporter, draining, stop)
        );
        drained
    }
}

async fn unknown() -> Response {
    Status::unimplemented("unknown method").into_http()
}
