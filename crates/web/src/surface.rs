use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::header::{
    AUTHORIZATION, CONTENT_TYPE, ETAG, IF_MATCH, IF_NONE_MATCH, LOCATION, RETRY_AFTER,
    WWW_AUTHENTICATE,
};
use axum::http::{HeaderName, HeaderValue, Method};
use axum::middleware::from_fn_with_state;
use metrics_exporter_prometheus::PrometheusHandle;
use stanchion_catalog::Catalog;
use stanchion_events::Events;
use stanchion_jobs::Jobs;
use stanchion_jobs::remote::RemoteWorkers;
use stanchion_kernel::{Clock, Entropy};
use stanchion_limiter::registry::Registry;
use stanchion_limiter::tower::{POLICY, STATE};
use stanchion_shop::{CatalogCache, Images, Incidents, Sales};
use stanchion_stock::Stock;
use stanchion_store::Store;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tower_http::cors::{AllowOrigin, CorsLayer};

use crate::api::{Api, RouteInfo};
use crate::app::{App, Draining};
use crate::auth::{Access, Authenticator, Scope};
use crate::cache_status::CACHE_STATUS;
use crate::config::HttpConfig;
use crate::endpoints::drill::DrillFault;
use crate::guard::Guard;
use crate::limits::RouteLimit;
use crate::middleware::{AdoptContext, Middleware, Shared, handle_preflight};
use crate::router;

/// Services that the HTTP API uses. Install the metrics recorder before you create a [`Routers`], which creates the metrics.
pub struct Services {
    /// Database.
    pub store: Store,
    /// Product catalog.
    pub catalog: Catalog,
    /// Cached reads of the catalog.
    pub cache: CatalogCache,
    /// Stock and reservations.
    pub stock: Stock,
    /// Job queue.
    pub jobs: Jobs,
    /// Claims of workers over HTTP.
    pub remote_workers: RemoteWorkers,
    /// Stock operations that depend on the catalog.
    pub sales: Sales,
    /// Images of products.
    pub images: Images,
    /// Authentication of callers.
    pub auth: Authenticator,
    /// Rate limits for `POST /v1/limits/check`.
    pub limits: Registry,
    /// Rate limits of routes, checked with the limiter of `limits`.
    pub route_limits: Vec<RouteLimit>,
    /// Load shedding, switches and mitigations.
    pub guard: Guard,
    /// Incidents, and the collector for requests.
    pub incidents: Incidents,
    /// Sources and subscriptions.
    pub events: Events,
    /// Receives the faults of drills; `None` disables drills.
    pub drill: Option<watch::Sender<DrillFault>>,
    /// Source of `/metrics`.
    pub prometheus: PrometheusHandle,
    /// Flag for a server that is stopping.
    pub draining: Draining,
    /// Token after which requests no longer wait for changes.
    pub stop: CancellationToken,
    /// Clock.
    pub clock: Clock,
    /// Source of random ids.
    pub entropy: Entropy,
    /// Function that is called for every request, for exporters of traces.
    pub adopt_context: Option<AdoptContext>,
}

/// Error for an invalid entry of `cors_origins`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not an origin such as https://shop.example")]
pub struct NotAnOrigin(pub String);

/// Routers of the HTTP API.
pub struct Routers {
    /// Public routes.
    pub router: Router,
    /// `/metrics` and the health checks, for a separate listener.
    pub metrics_router: Router,
    /// List of the public routes.
    pub routes: Vec<RouteInfo>,
}

impl Routers {
    /// Creates the routers. With `metrics_apart`, the public routes do not contain `/metrics`.
    ///
    /// # Errors
    /// If an entry of `cors_origins` is invalid.
    pub fn new(
        config: HttpConfig,
        services: Services,
        metrics_apart: bool,
    ) -> Result<Self, NotAnOrigin> {
        let cors = cors(&config)?;
        let metrics_access = match config.is_public() {
            true => METRICS_ACCESS,
            false => Access::Open,
        };
        let services = Arc::new(services);
        let app = App::new(Arc::clone(&services), &config);
        let shared = Arc::new(Shared::new(
            config,
            (
                services.auth.clone(),
                services.cache.clone(),
                services.guard.clone(),
            ),
            (
                services.limits.limiter().clone(),
                services.route_limits.clone(),
            ),
            services.clock.clone(),
            &services.entropy,
            (services.incidents.tap().clone(), services.adopt_context),
        ));
        let (apart, _, _) = router::monitoring(Api::new(Some(Arc::clone(&shared)))).finish();
        let mut api = router::public(Api::new(Some(Arc::clone(&shared))));
        if !metrics_apart {
            api = router::metrics(api, metrics_access);
        }
        let (public, _, routes) = api.finish();
        let public = public.with_state(app.clone());
        Ok(Self {
            router: match cors {
                Some(cors) => {
                    let preflights = Middleware::for_preflights(shared);
                    let preflights = from_fn_with_state(preflights, handle_preflight);
                    public.layer(cors).layer(preflights)
                }
                None => public,
            },
            metrics_router: apart.with_state(app),
            routes,
        })
    }
}

/// Access to `/metrics` on a public address.
const METRICS_ACCESS: Access = Access::Key(Scope::MetricsRead);

/// Returns the OpenAPI 3.1 document of all routes as JSON.
#[must_use]
pub fn openapi() -> String {
    let (_, mut document, _) = all_routes().finish();
    crate::describe::adapt_to_generators(&mut document);
    document.to_pretty_json().unwrap_or_default() + "\n"
}

/// Returns all routes without creating a server.
#[must_use]
pub fn routes() -> Vec<RouteInfo> {
    let (_, _, routes) = all_routes().finish();
    routes
}

fn all_routes() -> Api {
    router::metrics(router::public(Api::new(None)), METRICS_ACCESS)
}

fn cors(config: &HttpConfig) -> Result<Option<CorsLayer>, NotAnOrigin> {
    let origins = &config.cors_origins;
    if origins.is_empty() {
        return Ok(None);
    }
    let allowed = if origins.iter().any(|origin| origin == "*") {
        AllowOrigin::any()
    } else {
        let parsed: Result<Vec<HeaderValue>, NotAnOrigin> =
            origins.iter().map(|origin| parse_origin(origin)).collect();
        AllowOrigin::list(parsed?)
    };
    let custom = HeaderName::from_static;
    let layer = CorsLayer::new()
        .allow_origin(allowed)
        .allow_methods([
            Method::GET,
            Method::POST,
            Method::PUT,
            Method::PATCH,
            Method::DELETE,
        ])
        .allow_headers([
            AUTHORIZATION,
            CONTENT_TYPE,
            IF_MATCH,
            IF_NONE_MATCH,
            custom("idempotency-key"),
            custom("traceparent"),
            custom("tracestate"),
            custom("x-request-id"),
        ])
        .expose_headers([
            ETAG,
            LOCATION,
            RETRY_AFTER,
            WWW_AUTHENTICATE,
            POLICY,
            STATE,
            CACHE_STATUS,
            crate::idempotency::REPLAYED,
            custom("x-request-id"),
            custom("traceresponse"),
        ])
        .max_age(Duration::from_secs(config.cors_max_age_seconds));
    Ok(Some(layer))
}

/// Parses an origin. It consists of scheme, host and port only, because browsers compare the whole text.
fn parse_origin(origin: &str) -> Result<HeaderValue, NotAnOrigin> {
    let uri: axum::http::Uri = origin.parse().map_err(|_| not_an_origin(origin))?;
    let bare = matches!(uri.scheme_str(), Some("http" | "https"))
        && uri.authority().is_some_and(|at| !at.as_str().contains('@'))
        && origin.matches('/').count() == 2
        && !origin.contains(['?', '#']);
    if !bare {
        return Err(not_an_origin(origin));
    }
    HeaderValue::from_str(origin).map_err(|_| not_an_origin(origin))
}

fn not_an_origin(origin: &str) -> NotAnOrigin {
    NotAnOrigin(origin.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_consists_of_scheme_host_and_port() {
        for origin in [
            "https://shop.example",
            "http://localhost:3000",
            "https://[::1]:8443",
        ] {
            assert!(parse_origin(origin).is_ok(), "{origin}");
        }
        for text in [
            "",
            "shop.example",
            "https://shop.example/",
            "https://a@shop.example",
            "ftp://shop.example",
            "https://shop.example?x",
            "null",
        ] {
            assert!(parse_origin(text).is_err(), "{text}");
        }
    }
}
