//! Common parts of the OpenAPI document.

mod generators;
mod headers;
mod problems;

use std::collections::BTreeMap;

use utoipa::OpenApi as _;
use utoipa::openapi::extensions::ExtensionsBuilder;
use utoipa::openapi::path::Operation;
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{Components, InfoBuilder, License, OpenApi, RefOr, Schema, Server};

use crate::auth::Access;
use crate::problem::{FieldProblem, ProblemKind, ProblemSchema};
use crate::route::{RouteInfo, RouteKind};

pub(crate) use generators::adapt_to_generators;
pub use headers::{IdempotencyKey, IfMatch, OptionalIfMatch};
pub use problems::{ContentProblems, Responses, add_problem};

type Schemas = BTreeMap<String, RefOr<Schema>>;

const SCHEME: &str = "bearer";
const DESCRIPTION: &str = "A product catalog. Errors have the media type `application/problem+json` (RFC 9457); their `type` is the URL of \
     an explanation. All responses have the header `X-Request-Id`. Every `GET` evaluates `If-Match` and `If-None-Match`. Other \
     operations reject a precondition that they do not list with 400. They also reject an `Idempotency-Key` that they do not list, \
     unless `x-repeatable` lists them as safe to repeat. Operations under `/v1` reject a query parameter that they do not list \
     with 400, and an unknown field of a JSON body with 422.";

#[derive(utoipa::OpenApi)]
#[openapi(components(schemas(ProblemSchema, FieldProblem)))]
struct Base;

/// Creates the document without operations.
pub(crate) fn document() -> OpenApi {
    let mut document = Base::openapi();
    let mut license = License::new("Apache-2.0");
    license.identifier = Some(license.name.clone());
    document.servers = Some(vec![Server::new("/")]);
    document.info = InfoBuilder::new()
        .title("Stanchion")
        .version(env!("CARGO_PKG_VERSION"))
        .description(Some(DESCRIPTION))
        .license(Some(license))
        .build();
    let scheme = Http::builder()
        .scheme(HttpAuthScheme::Bearer)
        .description(Some("API key (`stn_…`) or JSON Web Token"))
        .build();
    document
        .components
        .get_or_insert_with(Components::new)
        .add_security_scheme(SCHEME, SecurityScheme::Http(scheme));
    document
}

/// Adds a schema. Panics if a different one has its name, because the document would describe one
/// of them wrongly.
pub(crate) fn add_schema(schemas: &mut Schemas, name: &str, schema: RefOr<Schema>) {
    assert!(
        schemas.get(name).is_none_or(|known| *known == schema),
        "two schemas have the name `{name}`; rename one with `#[schema(as = …)]`"
    );
    schemas.insert(name.to_owned(), schema);
}

/// Adds the access of an operation, and the problems that every operation of its kind can return.
pub(crate) fn operation(operation: &mut Operation, route: &RouteInfo) {
    let access = route.access;
    let extension = ExtensionsBuilder::new()
        .add("x-access", access.to_string())
        .build();
    operation
        .extensions
        .get_or_insert_default()
        .merge(extension);
    operation.security = Some(security(access));
    let mut problems = vec![ProblemKind::BAD_REQUEST, ProblemKind::INTERNAL];
    if route.kind != RouteKind::Probe {
        problems.extend([
            ProblemKind::QUOTA_EXCEEDED,
            ProblemKind::OVERLOADED,
            ProblemKind::SWITCHED_OFF,
            ProblemKind::DEADLINE_EXCEEDED,
            ProblemKind::UNAVAILABLE,
            ProblemKind::REQUEST_TIMEOUT,
        ]);
    }
    if access != Access::Open {
        problems.extend([
            ProblemKind::UNAUTHENTICATED,
            ProblemKind::FORBIDDEN,
            ProblemKind::STORAGE_FULL,
        ]);
    }
    if route.rejects_body {
        problems.push(ProblemKind::VALIDATION);
    }
    for kind in problems {
        add_problem(&mut operation.responses.responses, kind);
    }
}

fn security(access: Access) -> Vec<SecurityRequirement> {
    let needed = |scope: crate::auth::Scope| SecurityRequirement::new(SCHEME, [scope.as_str()]);
    match access {
        Access::Open => Vec::new(),
        Access::AnonymousRead(scope) => {
            vec![SecurityRequirement::default(), needed(scope)]
        }
        Access::AnyKey => vec![SecurityRequirement::new(SCHEME, [""; 0])],
        Access::Key(scope) => vec![needed(scope)],
        Access::Either(first, second) => vec![needed(first), needed(second)],
        Access::Operator => vec![needed(crate::auth::Scope::Ops)],
    }
}
