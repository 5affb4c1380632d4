//! Collects the routes. One declaration sets the access, the middleware and the OpenAPI description of a route.

use std::sync::Arc;

use axum::Router;
use axum::handler::Handler as _;
use axum::middleware::from_fn_with_state;
use axum::routing::MethodRouter;
use stanchion_guard::Class;
use utoipa::openapi::OpenApi;
use utoipa::openapi::path::{Operation, PathItem};
use utoipa_axum::router::{OpenApiRouter, UtoipaMethodRouter, UtoipaMethodRouterExt as _};

use crate::app::App;
use crate::auth::Access;
use crate::describe;
use crate::gzip;
use crate::middleware::{Middleware, Route, RouteKind, Shared, handle};
use crate::problem::{Problem, ProblemKind};

/// Route of the HTTP API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RouteInfo {
    /// HTTP method.
    pub method: &'static str,
    /// Path with parameters in braces.
    pub path: String,
    /// Required credentials.
    pub access: Access,
    /// Whether the route is a health check, which has no rate limits.
    pub is_probe: bool,
}

/// Collection of routes. Without `shared`, it only creates the OpenAPI document.
pub(crate) struct Api {
    shared: Option<Arc<Shared>>,
    router: OpenApiRouter<App>,
    routes: Vec<RouteInfo>,
    /// Class of the next routes.
    class: Class,
}

impl Api {
    pub(crate) fn new(shared: Option<Arc<Shared>>) -> Self {
        let router = OpenApiRouter::with_openapi(describe::document());
        Self {
            shared,
            router,
            routes: Vec::new(),
            class: Class::Control,
        }
    }

    /// Adds the routes of a class.
    pub(crate) fn class(self, class: Class, add: impl FnOnce(Self) -> Self) -> Self {
        add(Self { class, ..self })
    }

    /// Adds a route whose requests rarely need a statement of their own.
    pub(crate) fn light(self, access: Access, routes: UtoipaMethodRouter<App>) -> Self {
        self.add(access, RouteKind::Light, routes)
    }

    /// Like [`Api::light`], with a compressed response.
    pub(crate) fn large_light(self, access: Access, routes: UtoipaMethodRouter<App>) -> Self {
        let routes = routes.map(|handler| self.compressed(handler));
        self.light(access, routes)
    }

    /// Adds a route with a small response.
    pub(crate) fn route(self, access: Access, routes: UtoipaMethodRouter<App>) -> Self {
        self.add(access, RouteKind::Ordinary, routes)
    }

    /// Adds a route with a compressed response.
    pub(crate) fn large(self, access: Access, routes: UtoipaMethodRouter<App>) -> Self {
        let routes = routes.map(|handler| self.compressed(handler));
        self.add(access, RouteKind::Ordinary, routes)
    }

    /// Adds a streaming route. It is not compressed, because compression would delay lines.
    pub(crate) fn stream(self, access: Access, routes: UtoipaMethodRouter<App>) -> Self {
        self.add(access, RouteKind::Stream, routes)
    }

    /// Adds a streaming route with a compressed response.
    pub(crate) fn large_stream(self, access: Access, routes: UtoipaMethodRouter<App>) -> Self {
        let routes = routes.map(|handler| self.compressed(handler));
        self.add(access, RouteKind::Stream, routes)
    }

    /// Adds a route that receives a file.
    pub(crate) fn upload(self, access: Access, routes: UtoipaMethodRouter<App>) -> Self {
        self.add(access, RouteKind::Upload, routes)
    }

    /// Adds a route that sends a file. It is not compressed, because images already are.
    pub(crate) fn download(self, access: Access, routes: UtoipaMethodRouter<App>) -> Self {
        self.add(access, RouteKind::Download, routes)
    }

    /// Adds a route that can wait for an event before it responds.
    pub(crate) fn long_poll(self, access: Access, routes: UtoipaMethodRouter<App>) -> Self {
        self.add(access, RouteKind::LongPoll, routes)
    }

    /// Adds a health check, which needs no credentials.
    pub(crate) fn probe(self, routes: UtoipaMethodRouter<App>) -> Self {
        self.add(Access::Open, RouteKind::Probe, routes)
    }

    /// Adds a route for monitoring. It succeeds even if the server is overloaded.
    pub(crate) fn metrics(self, access: Access, routes: UtoipaMethodRouter<App>) -> Self {
        self.add(access, RouteKind::Probe, routes)
    }

    /// Adds a page for browsers, which needs no credentials and is not part of the OpenAPI document.
    pub(crate) fn page(mut self, path: &str, handler: MethodRouter<App>) -> Self {
        let handler = self.compressed(handler);
        let handler = self.wrap("GET", path, Access::Open, RouteKind::Light, handler);
        self.router = self.router.route(path, handler);
        self
    }

    fn compressed(&self, handler: MethodRouter<App>) -> MethodRouter<App> {
        match &self.shared {
            Some(shared) => {
                handler.route_layer(from_fn_with_state(shared.compression(), gzip::compress))
            }
            None => handler,
        }
    }

    fn add(
        mut self,
        access: Access,
        kind: RouteKind,
        (schemas, mut paths, mut handler): UtoipaMethodRouter<App>,
    ) -> Self {
        for (path, item) in &mut paths.paths {
            for (method, operation) in operations(item) {
                describe::operation(operation, access, kind);
                handler = self.wrap(method, path, access, kind, handler);
            }
        }
        self.router = self.router.routes((schemas, paths, handler));
        self
    }

    fn wrap(
        &mut self,
        method: &'static str,
        path: &str,
        access: Access,
        kind: RouteKind,
        handler: MethodRouter<App>,
    ) -> MethodRouter<App> {
        self.routes.push(RouteInfo {
            method,
            path: path.to_owned(),
            access,
            is_probe: kind == RouteKind::Probe,
        });
        match self.middleware(method, path, access, kind) {
            Some(middleware) => handler.route_layer(from_fn_with_state(middleware, handle)),
            None => handler,
        }
    }

    fn middleware(
        &self,
        method: &'static str,
        path: &str,
        access: Access,
        kind: RouteKind,
    ) -> Option<Middleware> {
        let shared = Arc::clone(self.shared.as_ref()?);
        let route = Arc::new(Route::new(
            &shared,
            (method, path),
            access,
            kind,
            self.class,
        ));
        Some(Middleware { shared, route })
    }

    /// Returns the router, the OpenAPI document and the list of routes. Unknown paths and methods return a problem.
    pub(crate) fn finish(mut self) -> (Router<App>, OpenApi, Vec<RouteInfo>) {
        self.class = Class::Lists;
        let unmatched = self.middleware("other", "unmatched", Access::Open, RouteKind::Light);
        let not_found = async || Problem::new(ProblemKind::NotFound);
        let wrong_method = async || Problem::new(ProblemKind::MethodNotAllowed);
        let (router, document) = self.router.split_for_parts();
        let router = match unmatched {
            Some(middleware) => {
                let layer = from_fn_with_state(middleware, handle);
                router
                    .fallback(not_found.layer(layer.clone()))
                    .method_not_allowed_fallback(wrong_method.layer(layer))
            }
            None => router,
        };
        (router, document, self.routes)
    }
}

/// Operations of a path with their methods.
fn operations(item: &mut PathItem) -> impl Iterator<Item = (&'static str, &mut Operation)> {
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
