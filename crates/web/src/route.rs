//! The declaration of a route: its handler, its access, and the way in which the middleware treats
//! it.

use axum::handler::Handler;
use axum::routing::{MethodRouter, get};
use stanchion_guard::Class;
use utoipa::ToSchema;
use utoipa::openapi::path::{Operation, ParameterIn, PathItem};
use utoipa::openapi::{Paths, RefOr, Schema};
use utoipa_axum::router::UtoipaMethodRouter;

use crate::auth::Access;

/// Start of the paths that reject undeclared input. Others, such as `/media` and the console, must
/// accept the parameters that CDNs, links and identity providers append.
const API_PREFIX: &str = "/v1/";

/// A route whose handler has the state `S`.
///
/// ```
/// use stanchion_guard::Class;
/// use stanchion_web::auth::{Access, Scope};
/// use stanchion_web::{Route, RouteKind};
/// use utoipa_axum::routes;
///
/// /// List the brands
/// #[utoipa::path(get, path = "/v1/brands", responses((status = 200, description = "The brands", body = String)))]
/// async fn list_brands() -> &'static str {
///     "[]"
/// }
///
/// let route: Route = Route::new(routes!(list_brands), Access::Key(Scope::CatalogRead), Class::Lists)
///     .kind(RouteKind::Light)
///     .compressed();
/// ```
#[derive(Clone)]
pub struct Route<S = ()> {
    pub(crate) info: RouteInfo,
    pub(crate) schemas: Vec<(String, RefOr<Schema>)>,
    /// The OpenAPI operation; empty for a page.
    pub(crate) paths: Paths,
    pub(crate) handler: MethodRouter<S>,
}

/// The properties of a route.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RouteInfo {
    /// HTTP method.
    pub method: &'static str,
    /// Path with parameters in braces.
    pub path: String,
    /// Required credentials.
    pub access: Access,
    /// Importance of the route when the server sheds load.
    pub class: Class,
    /// Limits on concurrency and time.
    pub kind: RouteKind,
    /// Whether the OpenAPI operation declares `If-Match`, which obliges the handler to evaluate it.
    /// Other writes refuse the header.
    pub has_if_match: bool,
    /// Whether the OpenAPI operation declares `Idempotency-Key`, which obliges the handler to honor
    /// it.
    pub has_idempotency_key: bool,
    /// The query parameters that the OpenAPI operation declares. The middleware rejects all others.
    /// `None` outside `/v1`, where any parameter is accepted.
    pub query_parameters: Option<Vec<String>>,
    /// Whether the route is a write under `/v1` whose OpenAPI operation declares no body.
    pub rejects_body: bool,
    /// Whether the route is a write that is [safe to repeat](Route::repeatable) without an
    /// idempotency key.
    pub is_repeatable: bool,
    /// Whether large responses are [compressed](Route::compressed).
    pub is_compressed: bool,
    /// Whether a success promises a write that survives a failover, see [`Route::volatile`].
    pub is_durable: bool,
    /// The route of which this one is the [bulk form](Route::bulk_of).
    pub bulk_of: Option<&'static str>,
    /// The route whose work this one can [include](Route::including).
    pub includes: Option<&'static str>,
}

/// Kind of a route, which determines its limits on concurrency and time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RouteKind {
    /// Limited in concurrency and time.
    Ordinary,
    /// Like `Ordinary`, but most requests need no statement of their own. The handler takes a slot
    /// of the adaptive limit if necessary. A `GET` request reaches it even if the server is
    /// overloaded, so that a cache hit is not shed.
    Light,
    /// Like `Ordinary`, but waiting is expected, so that slow requests are not logged.
    LongPoll,
    /// Limited in concurrency until the end of the response body. It has a stall timeout for the
    /// client instead of a timeout.
    Stream,
    /// Like `Stream`, with its own concurrency limit.
    Upload,
    /// Like `Ordinary` until the response headers. The response body has its own concurrency limit
    /// and a stall timeout.
    Download,
    /// Has its own concurrency limits, in total and for each network, instead of a share of the
    /// server's. So an overload cannot keep an owner out, and a flood of sign-ins takes no permit
    /// from checkout. Waiting is expected, as for `LongPoll`.
    SignIn,
    /// Health check or metrics. Succeeds even if the server is overloaded, and is also served at
    /// `server.metrics_listen`.
    Probe,
}

impl RouteKind {
    /// Whether the credentials of a request can expire or be revoked while it runs.
    pub(crate) fn is_long(self) -> bool {
        match self {
            Self::LongPoll | Self::Stream | Self::Upload | Self::Download => true,
            Self::Ordinary | Self::Light | Self::SignIn | Self::Probe => false,
        }
    }
}

impl<S: Clone + Send + Sync + 'static> Route<S> {
    /// Declares an ordinary route with an uncompressed response. `operation` is `routes!(handler)`.
    ///
    /// # Panics
    /// Unless `operation` has exactly one handler.
    pub fn new(operation: UtoipaMethodRouter<S>, access: Access, class: Class) -> Self {
        let (schemas, mut paths, handler) = operation;
        let (method, path, operation) = only_operation(&mut paths);
        let has_if_match = has_parameter(operation, "If-Match");
        let has_idempotency_key = has_parameter(operation, "Idempotency-Key");
        let is_api = path.starts_with(API_PREFIX);
        let query_parameters = is_api.then(|| query_parameters(operation));
        let rejects_body = is_api && method != "GET" && operation.request_body.is_none();
        Self {
            info: RouteInfo {
                method,
                path,
                access,
                class,
                kind: RouteKind::Ordinary,
                has_if_match,
                has_idempotency_key,
                query_parameters,
                rejects_body,
                is_repeatable: false,
                is_compressed: false,
                is_durable: method != "GET" && access != Access::Operator,
                bulk_of: None,
                includes: None,
            },
            schemas,
            paths,
            handler,
        }
    }

    /// Declares a page for browsers, which needs no credentials and is not part of the OpenAPI
    /// document.
    pub fn page<T: 'static>(path: &str, handler: impl Handler<T, S>) -> Self {
        Self {
            info: RouteInfo::open("GET", path, Class::Lists),
            schemas: Vec::new(),
            paths: Paths::new(),
            handler: get(handler),
        }
        .compressed()
    }

    /// Marks a page that an operator needs during an incident. No mitigation or rate limit applies,
    /// and it is shed last.
    #[must_use]
    pub fn for_operators(mut self) -> Self {
        self.info.class = Class::Control;
        self
    }

    /// Sets the limits on concurrency and time.
    #[must_use]
    pub fn kind(mut self, kind: RouteKind) -> Self {
        self.info.kind = kind;
        self
    }

    /// Marks a write as safe to repeat, so that it accepts an `Idempotency-Key` without needing it,
    /// and the clients retry it.
    ///
    /// A repeat must get an equivalent response and do no harm, even if other requests came in
    /// between. Completing a job is safe, because its lease is never used again. A `PUT` is not,
    /// because a late repeat overwrites a newer value.
    #[must_use]
    pub fn repeatable(mut self) -> Self {
        self.info.is_repeatable = true;
        self
    }

    /// Marks a write whose effect need not survive a failover, such as a rate limit check, so that
    /// the middleware does not wait for the database's standby. The routes of operators are always
    /// volatile, because they must work while the database does not.
    #[must_use]
    pub fn volatile(mut self) -> Self {
        self.info.is_durable = false;
        self
    }

    /// Marks a route whose items stand for requests of another one, such as
    /// `POST /v1/limits/check`. That route's rate limits apply too, and the handler must charge
    /// them for each further item with [`ItemLimits`](crate::ItemLimits).
    #[must_use]
    pub fn bulk_of(mut self, route: &'static str) -> Self {
        self.info.bulk_of = Some(route);
        self
    }

    /// Marks a route whose requests can also do the work of another one. The handler must first
    /// pass that route's limits, with [`ItemLimits::charge_included`](crate::ItemLimits).
    #[must_use]
    pub fn including(mut self, route: &'static str) -> Self {
        self.info.includes = Some(route);
        self
    }

    /// Compresses the response. This pays for lists, but would delay the lines of a stream that
    /// reports progress.
    #[must_use]
    pub fn compressed(mut self) -> Self {
        self.info.is_compressed = true;
        self
    }

    /// Adds a schema that the operation cannot refer to, such as that of a line of NDJSON.
    #[must_use]
    pub fn schema<T: ToSchema>(mut self) -> Self {
        self.schemas.push((T::name().into_owned(), T::schema()));
        T::schemas(&mut self.schemas);
        self
    }

    /// Gives the handler its state. Without one, only the description remains.
    pub(crate) fn with_state(self, state: Option<S>) -> Route {
        Route {
            info: self.info,
            schemas: self.schemas,
            paths: self.paths,
            handler: state.map_or_else(MethodRouter::new, |state| self.handler.with_state(state)),
        }
    }
}

impl RouteInfo {
    /// Describes a light route that needs no credentials.
    pub(crate) fn open(method: &'static str, path: &str, class: Class) -> Self {
        Self {
            method,
            path: path.to_owned(),
            access: Access::Open,
            class,
            kind: RouteKind::Light,
            has_if_match: false,
            has_idempotency_key: false,
            query_parameters: None,
            rejects_body: false,
            is_repeatable: false,
            is_compressed: false,
            is_durable: false,
            bulk_of: None,
            includes: None,
        }
    }

    /// Returns the method and the path, as in `GET /v1/products`.
    pub fn name(&self) -> String {
        format!("{} {}", self.method, self.path)
    }
}

/// Returns the method, the path and the operation.
fn only_operation(paths: &mut Paths) -> (&'static str, String, &Operation) {
    let mut found = Vec::new();
    for (path, item) in &mut paths.paths {
        for (method, operation) in operations(item) {
            found.push((method, path.clone(), &*operation));
        }
    }
    assert_eq!(found.len(), 1, "each handler needs its own route");
    found.remove(0)
}

fn has_parameter(operation: &Operation, name: &str) -> bool {
    let mut parameters = operation.parameters.iter().flatten();
    parameters.any(|parameter| matches!(parameter, RefOr::T(inline) if inline.name == name))
}

fn query_parameters(operation: &Operation) -> Vec<String> {
    let parameters = operation.parameters.iter().flatten();
    parameters
        .filter_map(|parameter| match parameter {
            RefOr::T(inline) if inline.parameter_in == ParameterIn::Query => {
                Some(inline.name.clone())
            }
            _ => None,
        })
        .collect()
}

/// Operations of a path with their methods.
pub(crate) fn operations(
    item: &mut PathItem,
) -> impl Iterator<Item = (&'static str, &mut Operation)> {
    [
        ("GET", &mut item.get),
        ("PUT", &mut item.put),
        ("POST", &mut item.post),
        ("DELETE", &mut item.delete),
        ("PATCH", &mut item.patch),
    ]
    .into_iter()
    .filter_map(|(method, operation)| operation.as_mut().map(|operation| (method, operation)))
}
