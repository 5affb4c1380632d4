//! Middleware around every route: admission, authentication, rate limits, timeout, panics, errors, headers, metrics and
//! tracing.

mod admission;
mod metrics;
mod request_id;
mod request_scope;
mod security_headers;

use std::any::Any;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::header::{ACCEPT_ENCODING, CONTENT_TYPE, RETRY_AFTER};
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use futures_util::FutureExt as _;
use stanchion_guard::{Class, ClientId, Slot, Switch};
use stanchion_incident::ingest::{RouteTap, SampledRequest, Tap};
use stanchion_incident::{Outcome, Tag};
use stanchion_kernel::calls::{self, CallKind};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_limiter::Limiter;
use stanchion_shop::CatalogCache;
use tracing::{Instrument as _, Span};

use crate::auth::{self, Access, Authenticator, Caller, Identity, Scope};
use crate::authority::Authority;
use crate::body::{self, BodyLimits};
use crate::cache_status::WrittenProduct;
use crate::client_addr::TrustedProxies;
use crate::config::HttpConfig;
use crate::guard::{self, Guard};
use crate::gzip::Threads;
use crate::limits::{self, ClientLimits, LimitHeaders, LimitResult, RouteLimit, RouteLimits};
use crate::listener::OnlyProbes;
use crate::problem::{MEDIA_TYPE, Problem, ProblemKind};
use crate::response_body::{GuardedBody, StallTimeout};
use crate::trace_context::TraceContext;
use admission::{Admission, CallerStreams, Permit};
use metrics::{RouteMetrics, SharedMetrics};
use request_id::RequestId;
use request_scope::RequestScope;
use security_headers::SecurityHeaders;

/// Number of headers of a rejection.
const REJECTION_HEADERS: usize = 9;

/// Function that is called with the span and the trace context of every request. Exporters use it to set the parent span.
pub type AdoptContext = fn(&Span, &TraceContext);

/// State that the middleware of all routes shares.
pub(crate) struct Shared {
    clock: Clock,
    ids: Ids,
    trace_ids: Entropy,
    auth: Authenticator,
    cache: CatalogCache,
    guard: Guard,
    limiter: Limiter,
    route_limits: Vec<RouteLimit>,
    proxies: TrustedProxies,
    requests: Admission,
    streams: Admission,
    uploads: Admission,
    caller_streams: CallerStreams,
    downloads: Admission,
    compression: Threads,
    metrics: SharedMetrics,
    security: SecurityHeaders,
    tap: Tap,
    adopt: Option<AdoptContext>,
    config: HttpConfig,
}

impl Shared {
    pub(crate) fn new(
        config: HttpConfig,
        (auth, cache, guard): (Authenticator, CatalogCache, Guard),
        (limiter, route_limits): (Limiter, Vec<RouteLimit>),
        clock: Clock,
        entropy: &Entropy,
        (tap, adopt): (Tap, Option<AdoptContext>),
    ) -> Self {
        let metrics = SharedMetrics::new();
        // Request and trace ids are not secret. A seeded generator avoids a system call for each request.
        let trace_ids = Entropy::seeded(u64::from_le_bytes(entropy.bytes()));
        Self {
            ids: Ids::new(clock.clone(), trace_ids.clone()),
            clock,
            trace_ids,
            auth,
            cache,
            guard,
            limiter,
            route_limits,
            proxies: TrustedProxies::new(config.trusted_proxies.clone(), config.forwarded_header),
            requests: Admission::new("requests", config.max_in_flight, metrics.in_flight.clone()),
            streams: Admission::new(
                "imports and exports",
                config.max_streams,
                metrics.streams.clone(),
            ),
            uploads: Admission::new("uploads", config.max_uploads, metrics.uploads.clone()),
            caller_streams: CallerStreams::new(config.max_streams_per_key),
            downloads: Admission::new("downloads", config.max_downloads, metrics.downloads.clone()),
            compression: Threads::new(),
            metrics,
            security: SecurityHeaders::new(&config),
            tap,
            adopt,
            config,
        }
    }

    /// Threads that compress responses.
    pub(crate) fn compression(&self) -> Threads {
        self.compression.clone()
    }

    /// Returns the rate limits of a route. Probes are not limited, because an orchestrator restarts a server whose probes fail.
    /// A probe with credentials is limited, because a client could guess them.
    fn route_limits_for(
        &self,
        method: &str,
        path: &str,
        kind: RouteKind,
        access: Access,
    ) -> RouteLimits {
        let limits = match (kind, access) {
            (RouteKind::Probe, Access::Open) => &[],
            _ => self.route_limits.as_slice(),
        };
        RouteLimits::new(limits, method, path)
    }
}

/// Kind of a route, which determines its limits on concurrency and time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RouteKind {
    /// Limited in concurrency and time.
    Ordinary,
    /// Like `Ordinary`, but most requests need no statement of their own. The handler takes a slot of the adaptive limit if necessary.
    Light,
    /// Like `Ordinary`, but waiting is expected, so that slow requests are not logged.
    LongPoll,
    /// Limited in concurrency until the end of the response body. It has a stall timeout for the client instead of a timeout.
    Stream,
    /// Like `Stream`, with its own concurrency limit.
    Upload,
    /// Like `Ordinary` until the response headers. The response body has its own concurrency limit and a stall timeout.
    Download,
    /// Health check. Succeeds even if the server is overloaded.
    Probe,
}

impl RouteKind {
    /// Whether the credentials of a request can expire or be revoked while it runs.
    fn is_long(self) -> bool {
        match self {
            Self::LongPoll | Self::Stream | Self::Upload | Self::Download => true,
            Self::Ordinary | Self::Light | Self::Probe => false,
        }
    }
}

/// Permit for a request, and permit for a stream or a download.
type Permits = [Option<Permit>; 2];

/// Settings and metrics of a route.
pub(crate) struct Route {
    path: String,
    span_name: String,
    access: Access,
    kind: RouteKind,
    class: Class,
    /// Whether the route changes the catalog or the stock.
    changes_shop: bool,
    /// `None` if mitigations cannot limit the route.
    traffic: Option<Arc<stanchion_guard::Route>>,
    /// `None` for routes whose latency is not monitored.
    tap: Option<Arc<RouteTap>>,
    metrics: RouteMetrics,
    limits: RouteLimits,
}

impl Route {
    pub(crate) fn new(
        shared: &Shared,
        (method, path): (&'static str, &str),
        access: Access,
        kind: RouteKind,
        class: Class,
    ) -> Self {
        let name = format!("{method} {path}");
        let is_of_shop = matches!(
            access.scope(),
            Some(Scope::CatalogRead | Scope::CatalogWrite | Scope::StockWrite)
        );
        let is_monitored = class != Class::Control
            && matches!(
                kind,
                RouteKind::Ordinary | RouteKind::Light | RouteKind::Download
            );
        Self {
            tap: is_monitored.then(|| shared.tap.route(&name)),
            path: path.to_owned(),
            traffic: shared.guard.mitigations.route(name.clone(), class),
            span_name: name,
            access,
            kind,
            class,
            changes_shop: is_of_shop && method != "GET",
            metrics: RouteMetrics::new(method, path),
            limits: shared.route_limits_for(method, path, kind, access),
        }
    }
}

/// Middleware of one route, for `from_fn_with_state` with [`handle`].
#[derive(Clone)]
pub(crate) struct Middleware {
    pub(crate) shared: Arc<Shared>,
    pub(crate) route: Arc<Route>,
}

pub(crate) async fn handle(
    State(middleware): State<Middleware>,
    mut request: Request,
    next: Next,
) -> Response {
    let Middleware { shared, route } = &middleware;
    let peer = request.extensions().get::<ConnectInfo<SocketAddr>>();
    let peer = peer.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |info| info.0.ip());
    let address = shared.proxies.client(peer, request.headers());
    let id = auth::client_id(address, request.headers());
    let permits = match middleware.admit(&request, id) {
        Ok(permits) => permits,
        Err(overloaded) => return middleware.reject(&request, address, &overloaded),
    };
    let scope = RequestScope::begin(shared, route, &request, address);
    request.extensions_mut().insert(scope.trace);
    // Boxed, because the large state of this future would otherwise be copied for rejected requests, too.
    let response = Box::pin(middleware.respond(next, request, (address, id), permits));
    let response = scope
        .calls
        .scope(response)
        .instrument(scope.span.clone())
        .await;
    scope.finish(response)
}

/// Middleware for CORS preflights, which are handled before they reach a route. Other requests pass.
pub(crate) async fn handle_preflight(
    middleware: State<Middleware>,
    request: Request,
    next: Next,
) -> Response {
    if request.method() == Method::OPTIONS {
        handle(middleware, request, next).await
    } else {
        next.run(request).await
    }
}

impl Middleware {
    /// Middleware for [`handle_preflight`]. Preflights have no rate limits, because browsers add them to other requests.
    pub(crate) fn for_preflights(shared: Arc<Shared>) -> Self {
        let (method, path) = ("OPTIONS", "preflight");
        let route = Route {
            limits: RouteLimits::new(&[], method, path),
            traffic: None,
            ..Route::new(
                &shared,
                (method, path),
                Access::Open,
                RouteKind::Light,
                Class::Sales,
            )
        };
        Self {
            shared,
            route: Arc::new(route),
        }
    }

    /// Rejects a request at the lowest possible cost: without authentication, a trace and a log line.
    fn reject(&self, request: &Request, client: IpAddr, problem: &Problem) -> Response {
        let status = problem.kind().status();
        self.shared.metrics.refused.increment(1);
        self.route.metrics.count(status);
        if let Some(tap) = &self.route.tap {
            tap.record(
                std::time::Duration::ZERO,
                Outcome::Rejection,
                u32::MAX,
                || SampledRequest {
                    trace: u128::from_le_bytes(self.shared.trace_ids.bytes()),
                    span: 1,
                    parent: 0,
                    end: self.shared.clock.now(),
                    client,
                    calls: None,
                },
            );
        }
        let id = RequestId::of(request.headers(), &self.shared.ids);
        let mut response = Response::new(Body::from(problem.to_json(id.as_str())));
        *response.status_mut() = status;
        let headers = response.headers_mut();
        headers.reserve(REJECTION_HEADERS);
        headers.insert(CONTENT_TYPE, const { HeaderValue::from_static(MEDIA_TYPE) });
        headers.insert(RETRY_AFTER, const { HeaderValue::from_static("1") });
        headers.insert(request_id::FIELD, id.header());
        self.shared.security.add(headers);
        response
    }

    async fn respond(
        &self,
        next: Next,
        request: Request,
        client: (IpAddr, ClientId),
        permits: Permits,
    ) -> Response {
        let work = self.work(next, request, client);
        let work = AssertUnwindSafe(work).catch_unwind();
        let finished = match self.route.kind {
            RouteKind::Stream | RouteKind::Upload => Ok(work.await),
            _ => tokio::time::timeout(self.shared.config.request_timeout(), work).await,
        };
        match finished {
            Ok(Ok(response)) => self.keep(response, permits),
            Ok(Err(panic)) => self.panicked(panic.as_ref()),
            Err(_) => Problem::new(ProblemKind::DeadlineExceeded).into_response(),
        }
    }

    /// Authenticates the caller, checks the rate limits and calls the handler. Rate limits are checked before a request with
    /// invalid credentials is rejected, so that guessing credentials is limited too.
    async fn work(
        &self,
        next: Next,
        request: Request,
        (client, id): (IpAddr, ClientId),
    ) -> Response {
        let (auth, limiter) = (&self.shared.auth, &self.shared.limiter);
        let limits = ClientLimits {
            limits: &self.route.limits,
            limiter,
        };
        let admitted = auth.admit(self.route.access, request.headers(), client, Some(limits));
        let (mut caller, refusal) = admitted.await;
        caller.id = id;
        if let Identity::Key(key) = &caller.identity {
            calls::tag(Tag::Client.attribute(), key);
        }
        let is_operator = self.route.access == Access::Operator && refusal.is_none();
        let cost = limits::cost(request.uri());
        let limited = match is_operator {
            true => LimitResult::Allowed(LimitHeaders::default()),
            false => self.check_limits(&caller, cost).await,
        };
        let headers = match limited {
            LimitResult::Allowed(headers) => headers,
            LimitResult::Denied(problem, headers) => {
                let mut refused = problem.into_response();
                headers.add(&mut refused);
                return refused;
            }
        };
        let mut response = match refusal {
            Some(problem) => problem.into_response(),
            None => self.call(next, request, caller).await,
        };
        headers.add(&mut response);
        response
    }

    /// Checks the rate limits. A check in memory is not recorded as a call, because it takes less time than the record.
    async fn check_limits(&self, caller: &Caller, cost: u64) -> LimitResult {
        let mut check = std::pin::pin!(self.route.limits.check(&self.shared.limiter, caller, cost));
        if let Some(result) = futures_util::future::poll_immediate(&mut check).await {
            return result;
        }
        let _call = calls::begin(CallKind::Dependency, "rate limiter");
        check.await
    }

    async fn call(&self, next: Next, mut request: Request, caller: Caller) -> Response {
        if let Err(problem) = body::check_encoding(&request) {
            return ([(ACCEPT_ENCODING, "identity")], problem).into_response();
        }
        let slot = match self.guard(&caller, &mut request).await {
            Ok(slot) => slot,
            Err(problem) => return problem.into_response(),
        };
        let kind = self.route.kind;
        let permit = match kind {
            RouteKind::Stream | RouteKind::Upload => {
                let Some(permit) = self.shared.caller_streams.try_acquire(caller.key()) else {
                    let why = "these credentials have the maximum number of open streams";
                    let problem = Problem::new(ProblemKind::Overloaded).detail(why);
                    return problem.into_response();
                };
                Some(permit)
            }
            _ => None,
        };
        let authority = (kind.is_long() && caller.identity != Identity::Anonymous).then(|| {
            let (auth, access) = (&self.shared.auth, self.route.access);
            Authority::follow(auth, access, request.headers(), caller.client)
        });
        request.extensions_mut().insert(caller);
        let response = match authority {
            Some(authority) => authority.run(next, request).await,
            None => next.run(request).await,
        };
        if let Some(slot) = slot {
            guard::finish(slot, response.status());
        }
        if self.route.access == Access::Key(Scope::CatalogWrite) {
            let written = response.extensions().get().copied();
            self.update_cache(response.status(), written).await;
        }
        match permit {
            Some(permit) => GuardedBody::attach(response, permit),
            None => response,
        }
    }

    /// Applies mitigations, and waits for a slot of the adaptive limit. This follows authentication and rate limits, so that a request
    /// holds no slot while it waits for the issuer or for Redis. For the same reason, the body is read first.
    async fn guard(
        &self,
        caller: &Caller,
        request: &mut Request,
    ) -> Result<Option<Slot<'_>>, Problem> {
        let (guard, route) = (&self.shared.guard, &self.route);
        if let Some(traffic) = &route.traffic {
            guard.check_limits(traffic, caller)?;
        }
        if route.changes_shop {
            guard.require_default(&Switch::ReadOnly)?;
        }
        if route.kind != RouteKind::Ordinary {
            return Ok(None);
        }
        if route.class == Class::Writes {
            let (body, limits) = (
                std::mem::take(request.body_mut()),
                BodyLimits::of(&self.shared.config),
            );
            *request.body_mut() = body::read(request.headers(), body, limits).await?.into();
        }
        guard.admit(route.class, caller).await.map(Some)
    }

    /// Applies a write to the cache before the client learns of it, so that its next read contains the write. This is also needed
    /// after a rejected write: the client reads the present state and tries again.
    async fn update_cache(&self, status: StatusCode, written: Option<WrittenProduct>) {
        let cache = &self.shared.cache;
        let written = written.as_ref().map(|it| std::slice::from_ref(&it.0));
        match status {
            _ if status.is_success() => cache.apply_write(written).await,
            StatusCode::NOT_FOUND | StatusCode::CONFLICT | StatusCode::PRECONDITION_FAILED => {
                cache.catch_up().await;
            }
            _ => {}
        }
    }

    /// Attaches the permits that are needed until the end of the response body.
    fn keep(&self, response: Response, permits: Permits) -> Response {
        let within = self.shared.config.request_timeout();
        match self.route.kind {
            RouteKind::Probe | RouteKind::Ordinary | RouteKind::Light | RouteKind::LongPoll => {
                response
            }
            RouteKind::Stream | RouteKind::Upload => {
                StallTimeout::apply(GuardedBody::attach(response, permits), within, false)
            }
            RouteKind::Download => {
                // Slow clients must not block other requests, so the request permit is released here.
                let [_, download] = permits;
                StallTimeout::apply(GuardedBody::attach(response, download), within, true)
            }
        }
    }

    /// Acquires the permits for a request.
    ///
    /// # Errors
    /// `overloaded`.
    fn admit(&self, request: &Request, client: ClientId) -> Result<Permits, Problem> {
        let shared = &self.shared;
        let special = match self.route.kind {
            RouteKind::Probe => return Ok([None, None]),
            RouteKind::Ordinary | RouteKind::Light | RouteKind::LongPoll => None,
            RouteKind::Stream => Some(&shared.streams),
            RouteKind::Upload => Some(&shared.uploads),
            RouteKind::Download => Some(&shared.downloads),
        };
        if self.route.access != Access::Operator
            && request.extensions().get::<OnlyProbes>().is_some()
        {
            let why = "the server has the maximum number of connections";
            return Err(Problem::new(ProblemKind::Overloaded).detail(why));
        }
        let (shedder, class) = (&shared.guard.shedder, self.route.class);
        // Cached products and images stay available while the reads of the database are overloaded.
        if class > Class::Reads {
            shedder.check(class, client)?;
        }
        let special = special.map(Admission::try_acquire).transpose()?;
        let permit = shared.requests.try_acquire_for(class);
        Ok([
            Some(permit.inspect_err(|_| {
                shedder.reject(class);
            })?),
            special,
        ])
    }

    fn panicked(&self, panic: &(dyn Any + Send)) -> Response {
        self.shared.metrics.panics.increment(1);
        let message = panic
            .downcast_ref::<&str>()
            .copied()
            .or_else(|| panic.downcast_ref::<String>().map(String::as_str))
            .unwrap_or("unknown panic");
        tracing::error!(panic = message, "panic in a handler");
        Problem::new(ProblemKind::Internal).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::AuthConfig;
    use crate::keys::Keys;
    use axum::Router;
    use axum::handler::Handler;
    use axum::middleware::from_fn_with_state;
    use stanchion_catalog::Catalog;
    use stanchion_guard::{Mitigations, MitigationsConfig, Shedder, ShedderConfig};
    use stanchion_limiter::backend::{Memory, MemoryConfig};
    use stanchion_shop::CatalogCacheConfig;
    use stanchion_store::{MIGRATIONS, Store, StoreConfig};
    use tower::ServiceExt as _;

    /// Calls a handler through the middleware, and returns the status and the body.
    async fn call<T: 'static>(handler: impl Handler<T, ()>) -> (StatusCode, String) {
        let directory = stanchion_testkit::TempDir::new().unwrap();
        let (clock, entropy) = (Clock::system(), Entropy::system());
        let url = format!("sqlite:{}", directory.path().join("test.db").display());
        let store = Store::open(StoreConfig::new(url), clock.clone(), entropy.clone());
        let store = store.await.unwrap();
        store
            .migrate(&[
                MIGRATIONS,
                crate::keys::MIGRATIONS,
                stanchion_guard::MIGRATIONS,
            ])
            .await
            .unwrap();
        store.ready().await.unwrap();
        let keys = Keys::new(&store, Ids::new(clock.clone(), entropy.clone()));
        let catalog = Catalog::new(&store, Ids::new(clock.clone(), entropy.clone()));
        let cache = CatalogCache::new(&store, catalog, &entropy, &CatalogCacheConfig::default());
        let config = AuthConfig::default();
        let auth = Authenticator::open(&config, keys, clock.clone()).await;
        let buckets = Memory::new(MemoryConfig::default(), clock.clone());
        let limits = (Limiter::new(Arc::new(buckets)), Vec::new());
        let ids = Ids::new(clock.clone(), entropy.clone());
        let mitigations = Mitigations::open(&store, ids, MitigationsConfig::new("test")).await;
        let guard = Guard {
            shedder: Arc::new(Shedder::new(&ShedderConfig::default(), clock.clone())),
            mitigations: mitigations.unwrap(),
        };
        let shared = Shared::new(
            HttpConfig::default(),
            (auth.unwrap(), cache, guard),
            limits,
            clock,
            &entropy,
            (Tap::default(), None),
        );
        let route = Route::new(
            &shared,
            ("GET", "/test"),
            Access::Open,
            RouteKind::Ordinary,
            Class::Reads,
        );
        let middleware = Middleware {
            shared: Arc::new(shared),
            route: Arc::new(route),
        };
        let router: Router = Router::new()
            .fallback(handler)
            .layer(from_fn_with_state(middleware, handle));
        let response = router.oneshot(Request::new(Body::empty())).await.unwrap();
        assert_eq!(
            response.headers()["content-type"],
            crate::problem::MEDIA_TYPE
        );
        let status = response.status();
        let body = crate::body::collect(response.into_body()).await.unwrap();
        (status, String::from_utf8(body.to_vec()).unwrap())
    }

    #[tokio::test]
    async fn a_panic_returns_a_problem_without_its_message() {
        async fn broken() {
            panic!("a secret")
        }
        let (status, body) = call(broken).await;
        assert_eq!(status, 500);
        assert!(body.contains("/problems/internal") && !body.contains("secret"));
    }

    #[tokio::test]
    async fn errors_of_the_framework_are_converted_to_problems() {
        let bad_gateway = async || (StatusCode::BAD_GATEWAY, Body::from("a stack trace"));
        let (status, body) = call(bad_gateway).await;
        assert_eq!(status, 500);
        assert!(!body.contains("stack"), "{body}");
    }
}
