use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use stanchion_catalog::Product;
use stanchion_guard::Class;
use stanchion_kernel::Uuid;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Id;
use stanchion_web::problem::{Problem, ProblemKind};

use super::representation::{etag, for_writer, may_be_newer};
use crate::problems::{ReadProblems, ShopProblem, to_problem};
use crate::routes::caching::{CacheHeaders, with_status};
use crate::routes::visibility::{can_read, can_read_inactive};
use crate::{Cached, CachedProduct, Freshness, Shop, Source};

/// Get a product
///
/// Callers without `catalog:write` see only active products. The response may come from the server's cache, which reflects every write that
/// this server has acknowledged. Send `Cache-Control: no-cache` to see writes made through other servers too. While the database is
/// unavailable, the response may be stale, unless you send `Cache-Control: stale-if-error=0`. Only callers with `catalog:write` get
/// `private_attributes` and `components`.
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
            ("Cache-Status" = String, description = "How the server's cache was used (RFC 9211)"),
        )),
        (status = 304, description = "The cached version is current"),
        (status = 404, description = "Not found (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
        ReadProblems,
    ))]
pub(crate) async fn get_product(
    State(shop): State<Arc<Shop>>,
    Id(id): Id,
    caller: Caller,
    request: CacheHeaders,
) -> Result<Response, Problem> {
    let freshness = request.freshness.unwrap_or(Freshness::Known);
    // Boxed, so that a hit does not copy the state of a load.
    let load = |freshness| Box::pin(load(&shop, &caller, id, freshness));
    let mut found = match shop.products.cache().try_product(id, freshness) {
        Some(found) => found,
        None => load(freshness).await?,
    };
    let is_latest = request.freshness.is_some() && !matches!(found.source, Source::Stale(_));
    if !is_latest && let Some(known) = &request.known {
        let revision = found.value.as_ref().map(|product| product.revision);
        if may_be_newer(&shop, known, revision) {
            found = load(Freshness::Latest).await?;
        }
    }
    let is_private = can_read_inactive(&caller)
        && found
            .value
            .as_ref()
            .is_some_and(|product| product.has_private_fields);
    if is_private {
        found = Box::pin(read_for_writer(&shop, &caller, id)).await?;
    }
    let product = found
        .value
        .filter(|product| can_read(&caller, product.status));
    let product = product.ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))?;
    let response = request.respond(&shop, etag(&shop, &product), product.json.clone());
    Ok(with_status(response, found.source))
}

/// Reads a product through the cache. An unreadable one does not exist for a caller who may not see it.
async fn load(
    shop: &Shop,
    caller: &Caller,
    id: Uuid,
    freshness: Freshness,
) -> Result<Cached<Option<Arc<CachedProduct>>>, Problem> {
    let cache = shop.products.cache();
    let backend = shop.products.catalog().backend();
    match cache.product(id, freshness, Some(caller)).await {
        Err(problem) if problem.kind() == ShopProblem::PRODUCT_UNREADABLE => {
            let read = async move { backend.products(&[id]).await.map_err(to_problem) };
            let found = cache.admitted(Class::Reads, Some(caller), read).await?;
            if found.iter().any(|product| can_read(caller, product.status)) {
                Err(problem)
            } else {
                Err(ProblemKind::NOT_FOUND.into())
            }
        }
        found => found,
    }
}

/// Reads a product from the database, because no cache contains private attributes.
async fn read_for_writer(
    shop: &Shop,
    caller: &Caller,
    id: Uuid,
) -> Result<Cached<Option<Arc<CachedProduct>>>, Problem> {
    let catalog = shop.products.catalog().clone();
    let read = async move { catalog.product(id).await.map_err(to_problem) };
    let read = shop
        .products
        .cache()
        .admitted(Class::Reads, Some(caller), read);
    let value = read.await?.as_ref().map(for_writer).transpose();
    Ok(Cached {
        value: value.map_err(to_problem)?.map(Arc::new),
        source: Source::Bypassed,
    })
}
