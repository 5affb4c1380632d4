//! Puts the middleware around the routes, and assigns them to the listeners.

use std::sync::Arc;

use axum::Router;
use axum::handler::Handler as _;
use axum::middleware::{from_fn_with_state, map_response};
use stanchion_guard::Class;

use crate::api::Api;
use crate::auth::Access;
use crate::config::HttpConfig;
use crate::cors::{self, NotAnOrigin};
use crate::host::Host;
use crate::middleware::{Middleware, MiddlewareConfig, Shared, handle, handle_preflight};
use crate::problem::{Problem, ProblemKind};
use crate::route::{Route, RouteInfo, RouteKind};

/// The routers of a server.
pub struct Routers {
    /// Router for `server.listen`.
    pub public: Router,
    /// Router for `server.metrics_listen`: the probes, without credentials. Clients of the API
    /// cannot use up its connections.
    pub monitoring: Router,
    /// The routes of `public`.
    pub routes: Vec<RouteInfo>,
}

impl Routers {
    /// Creates the routers. Install the metrics recorder first, because this creates the metrics of
    /// the routes.
    ///
    /// # Errors
    /// If an entry of `server.cors_origins` is invalid.
    pub fn new(host: &Host, api: Api, config: MiddlewareConfig) -> Result<Self, NotAnOrigin> {
        let shared = Arc::new(Shared::new(host, config));
        let probes = api.routes.iter();
        let probes = probes.filter(|route| route.info.kind == RouteKind::Probe);
        let monitoring = router(&shared, probes.cloned().map(without_credentials).collect());
        let public = api.routes.into_iter();
        let public: Vec<Route> = public
            .filter(|route| is_on_public_listener(&route.info, &host.http))
            .collect();
        let routes = public.iter().map(|route| route.info.clone()).collect();
        let mut public = router(&shared, public);
        if let Some(cors) = cors::layer(&host.http)? {
            let preflights = Middleware::for_preflights(shared);
            public = public
                .layer(cors)
                .layer(map_response(cors::join_vary))
                .layer(from_fn_with_state(preflights, handle_preflight));
        }
        Ok(Self {
            public,
            monitoring,
            routes,
        })
    }
}

/// A probe with a scope, such as `/metrics`, moves to the separate listener if there is one.
fn is_on_public_listener(route: &RouteInfo, http: &HttpConfig) -> bool {
    let is_private_probe = route.kind == RouteKind::Probe && route.access.scope().is_some();
    !is_private_probe || http.metrics_listen.is_none()
}

fn without_credentials(mut route: Route) -> Route {
    route.info.access = Access::Open;
    route
}

/// Creates a router. Unknown paths and methods get a problem.
fn router(shared: &Arc<Shared>, routes: Vec<Route>) -> Router {
    let middleware = |info| from_fn_with_state(Middleware::new(Arc::clone(shared), info), handle);
    let mut router = Router::new();
    for route in routes {
        let path = route.info.path.clone();
        router = router.route(&path, route.handler.route_layer(middleware(route.info)));
    }
    let unmatched = middleware(RouteInfo::open("other", "unmatched", Class::Lists));
    let not_found = async || Problem::new(ProblemKind::NOT_FOUND);
    let wrong_method = async || Problem::new(ProblemKind::METHOD_NOT_ALLOWED);
    router
        .fallback(not_found.layer(unmatched.clone()))
        .method_not_allowed_fallback(wrong_method.layer(unmatched))
}
