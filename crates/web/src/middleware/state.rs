//! The state of the middleware: one part for all routes, and one for each.

use std::collections::HashMap;
use std::sync::{Arc, Once, PoisonError, RwLock};

use stanchion_guard::Class;
use stanchion_kernel::sampling::{RouteSampler, Sampler};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_limiter::Limiter;
use stanchion_store::Store;
use tracing::Span;

use super::bodies::BodyBudget;
use super::metrics::{RouteMetrics, SharedMetrics};
use super::permits::{Admission, CallerStreams};
use super::security_headers::SecurityHeaders;
use crate::audit::AuditLog;
use crate::auth::{Access, Authenticator};
use crate::client_addr::TrustedProxies;
use crate::config::HttpConfig;
use crate::guard::Guard;
use crate::gzip::Threads;
use crate::host::Host;
use crate::limits::{CurrentLimits, RouteLimit, StoredLimits};
use crate::route::{RouteInfo, RouteKind};
use crate::trace_context::TraceContext;

/// Number of open sign-ins. It is generous, because a stranger can keep one open by sending its
/// body slowly.
const MAX_SIGN_INS: usize = 4_096;
const MAX_SIGN_INS_PER_NETWORK: usize = 32;

/// Function that is called with the span and the trace context of every request. Exporters use it
/// to set the parent span.
pub type AdoptContext = fn(&Span, &TraceContext);

/// The services that the middleware uses.
pub struct MiddlewareConfig {
    /// Check of credentials.
    pub auth: Authenticator,
    /// Limiter for `route_limits`.
    pub limiter: Limiter,
    /// Rate limits of routes, from the configuration.
    pub route_limits: Vec<RouteLimit>,
    /// Further limits, which change while the server runs.
    pub stored_limits: StoredLimits,
    /// Collector of requests for the investigation of incidents.
    pub sampler: Sampler,
    /// Function that is called for every request, for exporters of traces.
    pub adopt_context: Option<AdoptContext>,
}

/// State that the middleware of all routes shares.
pub(crate) struct Shared {
    pub(super) services: MiddlewareConfig,
    pub(super) config: Arc<HttpConfig>,
    pub(super) guard: Guard,
    pub(super) audit_log: AuditLog,
    pub(super) store: Store,
    pub(super) clock: Clock,
    pub(super) ids: Ids,
    pub(super) trace_ids: Entropy,
    pub(super) proxies: TrustedProxies,
    /// Warning about an ignored forwarding header.
    pub(super) proxy_warning: Once,
    pub(super) permits: Permits,
    pub(super) metrics: SharedMetrics,
    pub(super) security: SecurityHeaders,
    pub(super) compression: Threads,
    /// All routes by their names.
    routes: RwLock<HashMap<Arc<str>, Arc<RouteState>>>,
}

/// Limits on concurrent requests.
pub(super) struct Permits {
    pub(super) requests: Admission,
    /// Requests beyond `requests` that a cache may serve, but not at once.
    pub(super) excess: Admission,
    pub(super) streams: Admission,
    pub(super) uploads: Admission,
    pub(super) downloads: Admission,
    pub(super) caller_streams: CallerStreams,
    pub(super) sign_ins: Admission,
    pub(super) network_sign_ins: CallerStreams,
    pub(super) bodies: BodyBudget,
}

impl Shared {
    pub(crate) fn new(host: &Host, services: MiddlewareConfig) -> Self {
        let config = &host.http;
        let metrics = SharedMetrics::new();
        // Request and trace ids are not secret. A seeded generator avoids a system call for each
        // request.
        let trace_ids = Entropy::seeded(u64::from_le_bytes(host.entropy.bytes()));
        let streams = "imports and exports";
        let permits = Permits {
            requests: Admission::new("requests", config.max_in_flight, metrics.in_flight.clone()),
            excess: Admission::new("requests", config.max_in_flight, metrics.in_flight.clone()),
            streams: Admission::new(streams, config.max_streams, metrics.streams.clone()),
            uploads: Admission::new("uploads", config.max_uploads, metrics.uploads.clone()),
            downloads: Admission::new("downloads", config.max_downloads, metrics.downloads.clone()),
            caller_streams: CallerStreams::new(config.max_streams_per_key),
            sign_ins: Admission::new("sign-ins", MAX_SIGN_INS, ::metrics::Gauge::noop()),
            network_sign_ins: CallerStreams::new(MAX_SIGN_INS_PER_NETWORK),
            bodies: BodyBudget::new(config.max_body_bytes),
        };
        Self {
            services,
            config: Arc::clone(config),
            guard: host.guard.clone(),
            audit_log: host.audit_log.clone(),
            store: host.store.clone(),
            clock: host.clock.clone(),
            ids: Ids::new(host.clock.clone(), trace_ids.clone()),
            trace_ids,
            proxies: TrustedProxies::new(config.trusted_proxies.clone(), config.forwarded_header),
            proxy_warning: Once::new(),
            permits,
            metrics,
            security: SecurityHeaders::new(config),
            compression: Threads::new(),
            routes: RwLock::default(),
        }
    }
}

/// Properties, limits and metrics of a route.
pub(super) struct RouteState {
    pub(super) info: RouteInfo,
    pub(super) span_name: Arc<str>,
    /// `None` if mitigations cannot limit the route.
    pub(super) traffic: Option<Arc<stanchion_guard::Route>>,
    /// `None` for routes whose latency is not monitored.
    pub(super) sampler: Option<Arc<RouteSampler>>,
    pub(super) metrics: RouteMetrics,
    pub(super) limits: Arc<CurrentLimits>,
}

impl RouteState {
    fn new(shared: &Shared, info: RouteInfo) -> Self {
        let name = info.name();
        let is_monitored = info.class != Class::Control
            && matches!(
                info.kind,
                RouteKind::Ordinary | RouteKind::Light | RouteKind::Download
            );
        // An orchestrator restarts a server whose probes fail, and an operator needs the console. A
        // route with credentials is limited, because a client could guess them.
        let limits = match (info.class, info.access) {
            (Class::Control, Access::Open) => &[],
            _ => shared.services.route_limits.as_slice(),
        };
        Self {
            sampler: is_monitored.then(|| shared.services.sampler.route(&name)),
            traffic: shared.guard.mitigations.route(name.clone(), info.class),
            span_name: name.into(),
            metrics: RouteMetrics::new(info.method, &info.path),
            limits: shared.services.stored_limits.add_route(&info, limits),
            info,
        }
    }
}

/// The middleware of one route.
#[derive(Clone)]
pub(crate) struct Middleware {
    pub(super) shared: Arc<Shared>,
    pub(super) route: Arc<RouteState>,
}

impl Middleware {
    pub(crate) fn new(shared: Arc<Shared>, info: RouteInfo) -> Self {
        let route = Arc::new(RouteState::new(&shared, info));
        shared
            .routes
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(Arc::clone(&route.span_name), Arc::clone(&route));
        Self { shared, route }
    }

    /// Returns the middleware of the route that this one [includes](crate::Route::including).
    pub(super) fn included(&self) -> Option<Self> {
        let routes = self.shared.routes.read();
        let routes = routes.unwrap_or_else(PoisonError::into_inner);
        Some(Self {
            shared: Arc::clone(&self.shared),
            route: Arc::clone(routes.get(self.route.info.includes?)?),
        })
    }

    /// Creates the middleware for CORS preflights. They have no rate limits, because browsers add
    /// them to other requests.
    pub(crate) fn for_preflights(shared: Arc<Shared>) -> Self {
        let info = RouteInfo::open("OPTIONS", "preflight", Class::Sales);
        let route = Arc::new(RouteState {
            limits: Arc::new(CurrentLimits::new(&info, &[])),
            traffic: None,
            ..RouteState::new(&shared, info)
        });
        Self { shared, route }
    }
}
