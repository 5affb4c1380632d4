use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, LOCATION};
use axum::response::{IntoResponse as _, Response};
use percent_encoding::{AsciiSet, utf8_percent_encode};
use serde::Deserialize;
use stanchion_catalog::{LanguageTag, Product, ViewContext};
use stanchion_guard::Class;
use stanchion_kernel::Uuid;
use stanchion_shop::ShopProblem;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::extract::{ProductPath, ProductRef};
use stanchion_shop::problems::to_problem;
use stanchion_web::CompressOnce;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::{Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::IntoParams;

use crate::etag::{etag, may_be_newer, view_etag};
use crate::page::{ProductPage, Reader};
use crate::problems::PageProblems;
use crate::routes::caching::{CacheHeaders, NO_STORE, with_status};
use crate::{Cached, CachedProduct, Freshness, Source, Storefront};

/// The page of a product; `None` if there is no such product.
type Found = Cached<Option<Arc<CachedProduct>>>;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PageQuery {
    /// Whether to read from the database, and to add `translations`, each variant's `markets` and,
    /// with `stock:read`, its `locations`. Requires `catalog:write`
    #[serde(default)]
    details: bool,
    /// Key of a market. The page then has that market's prices and only the variants that are for
    /// sale there, without private fields
    market: Option<String>,
    /// A language tag such as `fr-CH`. The page then has translated texts and `labels`, without
    /// private fields. Each text falls back to `fr`, and then to the original
    #[param(value_type = Option<String>)]
    locale: Option<LanguageTag>,
}

impl QueryParameters for PageQuery {}

/// Get a product
///
/// The response has everything for a product page: variants, options, images, availability and
/// breadcrumbs. Only callers with `catalog:write` get products that are not active, disabled
/// variants, and private fields such as `cost`.
///
/// The response may come from the server's cache, which reflects every change of the product that
/// this server has acknowledged. `availability` follows the stock within moments. Send
/// `Cache-Control: no-cache` to see everything that any server has committed. While the database is
/// unavailable, the response may be stale, unless you send `Cache-Control: stale-if-error=0`.
#[utoipa::path(get, path = "/v1/products/{product}", tag = "catalog",
    params(
        ProductPath,
        PageQuery,
        ("If-None-Match" = Option<String>, Header, description = "Entity tags of cached versions",
            pattern = r#"^(\*|(W/)?"[!#-~]*")$"#),
    ),
    responses(
        (status = 200, description = "The product", body = ProductPage, headers(
            ("ETag" = String, description = "Current version of the page. It works in `If-Match` even if the stock has changed since"),
            ("Cache-Control" = String, description = "Caching rules"),
            ("Cache-Status" = String, description = "How the server's cache was used (RFC 9211)"),
        )),
        (status = 301, description = "The product has a new slug, and no other product has taken the old one", headers(
            ("Location" = String, description = "URL of the product"),
        )),
        (status = 304, description = "The cached version is current"),
        (status = 404, description = "Not found (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
        PageProblems,
    ))]
pub(crate) async fn get_product(
    State(storefront): State<Arc<Storefront>>,
    product: ProductRef,
    caller: Caller,
    request: CacheHeaders,
    Query(query): Query<PageQuery>,
) -> Result<Response, Problem> {
    let market = query.market.as_deref();
    let locale = query.locale.as_ref();
    let is_view = market.is_some() || locale.is_some();
    if is_view && query.details {
        let detail = "`details` cannot be combined with `market` or `locale`: it returns all stored prices and translations";
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail));
    }
    let found = if is_view {
        read_view(&storefront, &caller, &request, &product, market, locale).await?
    } else if query.details {
        Box::pin(read_details(&storefront, &caller, &product)).await?
    } else {
        read(&storefront, &caller, &request, &product).await?
    };
    let page = found
        .value
        .filter(|page| page.is_public || can_read_inactive(&caller))
        .ok_or(ProblemKind::NOT_FOUND)?;
    // A stale page can be older than the requested slug, and would then redirect from the new slug
    // to the old one.
    if has_moved(&product, &page) && !matches!(found.source, Source::Stale(_)) {
        return Ok(redirect(&page.slug, &query));
    }
    let tag = if is_view {
        view_etag(&storefront.shop, page.revision, page.hash)
    } else {
        etag(&storefront.shop, page.revision, page.hash)
    };
    let is_large = CompressOnce::applies_to(&page.json);
    let tag = if is_large { tag.weak() } else { tag };
    let mut response = request.respond(&storefront, tag, page.json.clone());
    if is_large {
        response.extensions_mut().insert(page.compressed.clone());
    }
    if query.details {
        response.headers_mut().insert(CACHE_CONTROL, NO_STORE);
    }
    Ok(with_status(response, found.source))
}

/// Reads a page from the cache, unless the caller gets more than a cache may contain.
async fn read(
    storefront: &Storefront,
    caller: &Caller,
    request: &CacheHeaders,
    product: &ProductRef,
) -> Result<Found, Problem> {
    let found = read_cached(storefront, caller, request, product).await?;
    if let Some(page) = &found.value
        && page.has_private_parts
        && can_read_inactive(caller)
    {
        return Box::pin(read_uncached(storefront, caller, page.id, Reader::Editor)).await;
    }
    Ok(found)
}

/// Reads the shopper's page in a market or a locale, also for an editor. A product of which nothing
/// is for sale in the market has none.
pub(super) async fn read_view(
    storefront: &Storefront,
    caller: &Caller,
    request: &CacheHeaders,
    product: &ProductRef,
    market: Option<&str>,
    locale: Option<&LanguageTag>,
) -> Result<Found, Problem> {
    let cache = &storefront.cache;
    let freshness = request.freshness.unwrap_or(Freshness::Known);
    let market = match market {
        Some(key) => Some(cache.market(key, freshness, caller).await?),
        None => None,
    };
    let locale = match locale {
        Some(tag) => Some(cache.fallbacks(tag, freshness, caller).await?),
        None => None,
    };
    let mut found = read_cached(storefront, caller, request, product).await?;
    let mut context = ViewContext::default();
    if let Some(market) = &market {
        context.market = Some(&*market.value);
        found = with_lookup(market.source, found);
    }
    if let Some(locale) = &locale {
        context.locale = Some(&locale.value);
        found = with_lookup(locale.source, found);
    }
    if let Some(page) = &found.value {
        found.value = cache.view(page, context)?;
    }
    Ok(found)
}

/// Reads the shopper's page from the cache, unless the caller may know a newer one.
async fn read_cached(
    storefront: &Storefront,
    caller: &Caller,
    request: &CacheHeaders,
    product: &ProductRef,
) -> Result<Found, Problem> {
    let freshness = request.freshness.unwrap_or(Freshness::Known);
    // Boxed, so that a hit does not copy the state of a load.
    let load = |freshness| Box::pin(load(storefront, caller, product, freshness));
    let mut found = match try_cached(storefront, product, freshness) {
        Some(found) => found,
        None => load(freshness).await?,
    };
    let is_stale = matches!(found.source, Source::Stale(_));
    if is_stale || request.freshness.is_none() {
        let page = found.value.as_deref();
        let revision = page.map(|page| page.revision);
        let known = request.known.as_ref();
        if known.is_some_and(|known| may_be_newer(&storefront.shop, known, revision)) {
            found = load(Freshness::Latest).await?;
        } else if !is_stale && page.is_some_and(|page| has_moved(product, page)) {
            // The slug may be newer than the page. A server that is behind would then redirect from
            // the new slug to the old one.
            found = load(Freshness::LatestOrStale).await?;
        }
    }
    Ok(found)
}

/// Like [`load`], but returns `None` if the result needs the database.
fn try_cached(
    storefront: &Storefront,
    product: &ProductRef,
    freshness: Freshness,
) -> Option<Found> {
    let cache = &storefront.cache;
    match product {
        ProductRef::Id(id) => cache.try_product(*id, freshness),
        ProductRef::Slug(slug) => {
            let id = cache.try_product_id(slug, freshness)?;
            Some(with_lookup(
                id.source,
                cache.try_product(id.value?, freshness)?,
            ))
        }
    }
}

/// Reads a page through the cache.
pub(super) async fn load(
    storefront: &Storefront,
    caller: &Caller,
    product: &ProductRef,
    freshness: Freshness,
) -> Result<Found, Problem> {
    let slug = match product {
        ProductRef::Id(id) => return load_by_id(storefront, caller, *id, freshness).await,
        ProductRef::Slug(slug) => slug,
    };
    let cache = &storefront.cache;
    let found = cache.product_id(slug, freshness, Some(caller)).await?;
    let Some(id) = found.value else {
        return Ok(Cached {
            value: None,
            source: found.source,
        });
    };
    // Unless it has failed to read the feed, the lookup of the slug has caught up for the page too.
    let has_caught_up = matches!(freshness, Freshness::Latest | Freshness::LatestOrStale)
        && !matches!(found.source, Source::Stale(_) | Source::Bypassed);
    if has_caught_up {
        let page = load_by_id(storefront, caller, id, Freshness::Known).await?;
        if !matches!(page.source, Source::Stale(_)) {
            return Ok(with_lookup(found.source, page));
        }
    }
    let page = load_by_id(storefront, caller, id, freshness).await?;
    Ok(with_lookup(found.source, page))
}

/// Reads a page by its id. An unreadable product does not exist for a caller who may not see it.
async fn load_by_id(
    storefront: &Storefront,
    caller: &Caller,
    id: Uuid,
    freshness: Freshness,
) -> Result<Found, Problem> {
    let cache = &storefront.cache;
    let catalog = storefront.shop.catalog();
    match cache.product(id, freshness, Some(caller)).await {
        Err(problem)
            if problem.kind() == ShopProblem::PRODUCT_UNREADABLE && !can_read_inactive(caller) =>
        {
            let read = async move { catalog.stored_product(id).await.map_err(to_problem) };
            let found = cache.admitted(Class::Reads, Some(caller), read).await?;
            if found.as_ref().is_some_and(Product::is_public) {
                Err(problem)
            } else {
                Err(ProblemKind::NOT_FOUND.into())
            }
        }
        found => found,
    }
}

/// Adds the source of a slug's id or of a market or a locale to a page. The response is a hit only
/// if both are, and stale if either is.
fn with_lookup(lookup: Source, page: Found) -> Found {
    let source = match (lookup, page.source) {
        (Source::Stale(first), Source::Stale(second)) => Source::Stale(first.max(second)),
        (Source::Stale(_), _) | (_, Source::Hit) => lookup,
        _ => page.source,
    };
    Cached { source, ..page }
}

async fn read_details(
    storefront: &Storefront,
    caller: &Caller,
    product: &ProductRef,
) -> Result<Found, Problem> {
    if !can_read_inactive(caller) {
        return Err(forbidden(Scope::CatalogWrite));
    }
    let resolve = async {
        product
            .resolve(storefront.shop.catalog())
            .await
            .map_err(to_problem)
    };
    let cache = &storefront.cache;
    let id = cache.admitted(Class::Reads, Some(caller), resolve).await?;
    read_uncached(storefront, caller, id, Reader::of_details(caller)).await
}

/// Reads a page from the database, because no cache contains private fields.
async fn read_uncached(
    storefront: &Storefront,
    caller: &Caller,
    id: Uuid,
    reader: Reader,
) -> Result<Found, Problem> {
    let cache = &storefront.cache;
    let read = cache.admitted(Class::Reads, Some(caller), cache.query(id, reader));
    Ok(Cached {
        value: read.await?,
        source: Source::Bypassed,
    })
}

/// Whether the request names a slug that the product does not have any more.
fn has_moved(product: &ProductRef, page: &CachedProduct) -> bool {
    matches!(product, ProductRef::Slug(slug) if *slug != page.slug)
}

/// The URL is relative, so that it also works behind a proxy with a prefix. Browsers must not keep
/// it, because a product can take the slug.
fn redirect(slug: &str, query: &PageQuery) -> Response {
    // The market exists and the tag is valid, so neither needs escaping.
    let parameters = [
        query.market.as_ref().map(|key| format!("market={key}")),
        query.locale.as_ref().map(|tag| format!("locale={tag}")),
        query.details.then(|| "details=true".to_owned()),
    ];
    let mut location = utf8_percent_encode(slug, &AsciiSet::EMPTY).to_string();
    for (at, parameter) in parameters.iter().flatten().enumerate() {
        location.push(if at == 0 { '?' } else { '&' });
        location.push_str(parameter);
    }
    let headers = [(LOCATION, &*location), (CACHE_CONTROL, "private, no-cache")];
    (StatusCode::MOVED_PERMANENTLY, headers).into_response()
}
