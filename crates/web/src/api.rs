//! The routes of all modules, and their OpenAPI document.

use std::collections::BTreeSet;
use std::sync::Arc;

use utoipa::openapi::extensions::ExtensionsBuilder;
use utoipa_axum::router::OpenApiRouter;

use crate::describe;
use crate::module::Module;
use crate::problem::ProblemKind;
use crate::route::{Route, RouteInfo, operations};

/// The routes and problem types of a list of modules.
#[derive(Default)]
pub struct Api {
    pub(crate) routes: Vec<Route>,
    problems: Vec<ProblemKind>,
}

impl Api {
    /// Adds a module. Without an instance, its routes are described but cannot be served.
    #[must_use]
    pub fn with<M: Module>(mut self, module: Option<&Arc<M>>) -> Self {
        for route in M::routes() {
            self.routes.push(route.with_state(module.cloned()));
        }
        self.problems.extend(M::problems());
        self
    }

    /// Returns the properties of all routes.
    pub fn routes(&self) -> Vec<RouteInfo> {
        self.routes.iter().map(|route| route.info.clone()).collect()
    }

    /// Returns all problem types.
    pub fn problems(&self) -> Vec<ProblemKind> {
        [ProblemKind::ALL, &self.problems].concat()
    }

    /// Returns the OpenAPI 3.1 document as JSON.
    ///
    /// # Panics
    /// If two different schemas have the same name.
    pub fn openapi(self) -> String {
        let mut router = OpenApiRouter::with_openapi(describe::document());
        let mut repeatable = BTreeSet::new();
        let mut schemas = Vec::new();
        for mut route in self.routes {
            // The router would silently replace a schema with a later one of the same name.
            schemas.extend(route.schemas);
            for (_, operation) in route.paths.paths.values_mut().flat_map(operations) {
                describe::operation(operation, &route.info);
                if route.info.is_repeatable {
                    repeatable.extend(operation.operation_id.clone());
                }
            }
            if !route.paths.paths.is_empty() {
                router = router.routes((Vec::new(), route.paths, route.handler));
            }
        }
        let mut document = router.into_openapi();
        let components = document.components.get_or_insert_default();
        for (name, schema) in schemas {
            describe::add_schema(&mut components.schemas, &name, schema);
        }
        // An operation cannot have a second extension, because `utoipa` would write the two in a
        // random order.
        let repeatable: Vec<_> = repeatable.into_iter().collect();
        let extensions = ExtensionsBuilder::new().add("x-repeatable", repeatable);
        document.extensions = Some(extensions.build());
        describe::adapt_to_generators(&mut document);
        document.to_pretty_json().unwrap_or_default() + "\n"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Has the name of a schema that every document contains.
    #[derive(utoipa::ToSchema)]
    struct Problem;

    #[test]
    #[should_panic(expected = "two schemas have the name `Problem`")]
    fn a_route_does_not_replace_a_schema() {
        let mut api = Api::default();
        api.routes
            .push(Route::page("/", async || "").schema::<Problem>());
        api.openapi();
    }
}
