use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::Response;
use stanchion_catalog::Product;
use stanchion_guard::Class;
use stanchion_web::auth::Caller;
use stanchion_web::conditional::IfNoneMatch;
use stanchion_web::extract::Id;
use stanchion_web::problem::{Problem, ProblemKind};

use super::representation::{JSON, describe, etag, may_be_newer};
use crate::routes::cache_status::{self, NoCache};
use crate::routes::visibility::sees;
use crate::{Freshness, Shop};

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
        (status = 404, description = "Not found (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
    ))]
pub(crate) async fn get_product(
    State(shop): State<Arc<Shop>>,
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
        Box::pin(cache_status::load(
            &shop.host.guard,
            Class::Reads,
            &caller,
            shop.products.cache().product(id, freshness),
        ))
    };
    let mut found = match shop.products.cache().try_product(id, freshness) {
        Some(found) => found,
        None => load(freshness).await?,
    };
    if !no_cache && let Some(known) = &known {
        let revision = found.value.as_ref().map(|product| product.revision);
        if may_be_newer(&shop, known, revision) {
            found = load(Freshness::Latest).await?;
        }
    }
    let product = found.value.filter(|product| sees(&caller, product.status));
    let product = product.ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))?;
    let mut response = cache_status::response(Body::empty(), found.source);
    let headers = response.headers_mut();
    describe(&shop, &product, headers);
    if known.is_some_and(|known| known.has(&etag(&shop, &product))) {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        return Ok(response);
    }
    headers.insert(CONTENT_TYPE, JSON);
    *response.body_mut() = Body::from(product.json.clone());
    Ok(response)
}
