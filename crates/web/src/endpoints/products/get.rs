use axum::body::Body;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::Response;
use stanchion_catalog::Product;
use stanchion_guard::Class;
use stanchion_shop::Freshness;

use super::representation::{JSON, describe, etag, may_be_newer};
use crate::app::App;
use crate::auth::Caller;
use crate::cache_status::{self, NoCache};
use crate::conditional::IfNoneMatch;
use crate::extract::Id;
use crate::problem::{Problem, ProblemKind};

/// Get a product
///
/// Callers without `catalog:write` see only active products. The response can come from the cache of the server, which contains all
/// writes that this server has acknowledged. With `Cache-Control: no-cache`, it contains the writes of all servers.
#[utoipa::path(get, path = "/v1/products/{id}", tag = "catalog",
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the product"),
        ("If-None-Match" = Option<String>, Header, description = "Entity tags of cached versions",
            pattern = r#"^(\*|(W/)?"[!#-~]*")$"#),
    ),
    responses(
        (status = 200, description = "The product", body = Product, headers(
            ("ETag" = String, description = "Current version of the product"),
            ("Cache-Control" = String, description = "Caching rules"),
            ("Cache-Status" = String, description = "Use of the cache of the server (RFC 9211)"),
        )),
        (status = 304, description = "The cached version is current"),
        (status = 404, description = "Not found (`not-found`)", body = crate::problem::ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn get_product(
    State(app): State<App>,
    Id(id): Id,
    caller: Caller,
    IfNoneMatch(known): IfNoneMatch,
    NoCache(no_cache): NoCache,
) -> Result<Response, Problem> {
    let freshness = match no_cache {
        true => Freshness::Latest,
        false => Freshness::Known,
    };
    // Boxed, so that a hit does not copy the state of a load.
    let load = |freshness| {
        Box::pin(
            app.guard
                .load(Class::Reads, &caller, app.cache.product(id, freshness)),
        )
    };
    let mut found = match app.cache.try_product(id, freshness) {
        Some(found) => found,
        None => load(freshness).await?,
    };
    if !no_cache && let Some(known) = &known {
        let revision = found.value.as_ref().map(|product| product.revision);
        if may_be_newer(&app, known, revision) {
            found = load(Freshness::Latest).await?;
        }
    }
    let product = found.value.filter(|product| caller.sees(product.status));
    let product = product.ok_or_else(|| Problem::new(ProblemKind::NotFound))?;
    let mut response = cache_status::response(Body::empty(), found.source);
    let headers = response.headers_mut();
    describe(&app, &product, headers);
    if known.is_some_and(|known| known.has(&etag(&app, &product))) {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        return Ok(response);
    }
    headers.insert(CONTENT_TYPE, JSON);
    *response.body_mut() = Body::from(product.json.clone());
    Ok(response)
}
