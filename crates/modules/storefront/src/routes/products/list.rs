use std::sync::Arc;

use axum::extract::State;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures_util::TryFutureExt as _;
use serde::{Deserialize, Serialize};
use stanchion_catalog::{
    Audience, Catalog, CatalogError, ListQuery, Product, ProductItem, ShownVariant, Sort, Status,
};
use stanchion_guard::{Class, Switch};
use stanchion_kernel::Uuid;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::problems::{PageProblems, to_problem};
use stanchion_shop::{Shop, Supply, UnmatchedFilter};
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::{PageSize, Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use crate::page::{PageVariant, Reader, skus};
use crate::routes::cached_list::cached_list;
use crate::routes::caching::{CacheHeaders, JSON, NO_STORE, with_status};
use crate::{ListKey, Source, Storefront, json};

/// A page of products.
#[derive(Serialize, ToSchema)]
pub(crate) struct ProductList {
    /// Products in order. A page can have fewer than `limit` products even if more pages follow.
    items: Vec<ListedProduct>,
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
    /// Each `category`, `id`, `sku` and `slug` of the request that no product has, whatever the
    /// other filters. Only products with a requested status that the caller may see count.
    unmatched_filters: Vec<UnmatchedFilter>,
}

/// A product in a list, with all its variants on request.
#[derive(Serialize, ToSchema)]
struct ListedProduct {
    #[serde(flatten)]
    item: ProductItem,
    /// With `details=true`: all variants by position, with their private fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    variants: Option<Vec<PageVariant>>,
}

/// Sort order of a list of products.
#[derive(Clone, Copy, Default, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum ProductOrder {
    #[default]
    Newest,
    Name,
    #[serde(rename = "-name")]
    NameDescending,
    Popular,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ProductsQuery {
    /// Maximum number of products; default 50
    #[serde(default)]
    #[param(inline)]
    limit: PageSize,
    /// `next_cursor` of the previous page; requires the same query
    cursor: Option<String>,
    /// Up to 200 product ids
    #[serde(default)]
    id: Vec<Uuid>,
    /// Up to 200 current slugs
    #[serde(default)]
    slug: Vec<String>,
    /// Up to 200 exact SKUs. A product matches if one of its variants does
    #[serde(default)]
    sku: Vec<String>,
    /// Up to 20 category keys or slugs; each includes its descendants
    #[serde(default)]
    category: Vec<String>,
    /// One or more product statuses
    #[serde(default)]
    status: Vec<Status>,
    /// Sort order; default `newest`
    #[serde(default)]
    #[param(inline)]
    sort: ProductOrder,
    /// Whether to add each product's `private_attributes` and all its `variants`, with their
    /// `markets`, their availability and, with `stock:read`, their `locations`. Requires
    /// `catalog:write`, and bypasses all caches
    #[serde(default)]
    details: bool,
}

impl QueryParameters for ProductsQuery {}

impl ProductsQuery {
    fn into_list_query(self, caller: &Caller) -> ListQuery {
        let is_requested = |status: &Status| self.status.contains(status);
        ListQuery {
            statuses: Status::ALL.into_iter().filter(is_requested).collect(),
            ids: sorted_set(self.id),
            slugs: sorted_set(self.slug),
            skus: sorted_set(self.sku),
            categories: sorted_set(self.category),
            public_only: !can_read_inactive(caller),
            sort: Some(match self.sort {
                ProductOrder::Newest => Sort::Newest,
                ProductOrder::Name => Sort::Name,
                ProductOrder::NameDescending => Sort::NameDescending,
                ProductOrder::Popular => Sort::Popular,
            }),
            limit: Some(self.limit.get()),
            cursor: self.cursor,
        }
    }
}

/// Sorts the values of a filter and removes duplicates, so that equal requests share a cached list.
fn sorted_set<T: Ord>(mut values: Vec<T>) -> Vec<T> {
    values.sort_unstable();
    values.dedup();
    values
}

/// List products
///
/// Repeat a filter to accept any of its values. A value that no product has is not an error. It
/// matches nothing, and is named in `unmatched_filters`. To filter by text, attributes or price,
/// use `GET /v1/search`.
///
/// Pagination is stable: a product that does not change is returned exactly once, even if other
/// products are written between two pages. With `sort=popular`, this holds until the order is
/// recalculated, which happens every 10 minutes. A page ends early if its products are large.
/// Callers without `catalog:write` see only active products, and their page may lack changes made
/// in the last `cache.list_ms`, unless they send `Cache-Control: no-cache`.
#[utoipa::path(get, path = "/v1/products", tag = "catalog",
    params(ProductsQuery),
    responses(
        (status = 200, description = "Page of results", body = ProductList, headers(
            ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
            ("Cache-Control" = String, description = "Caching rules"),
            ("Cache-Status" = String, description = "How the server's cache was used (RFC 9211)"),
        )),
        PageProblems,
    ))]
pub(crate) async fn list_products(
    State(storefront): State<Arc<Storefront>>,
    caller: Caller,
    request: CacheHeaders,
    Query(query): Query<ProductsQuery>,
) -> Result<Response, Problem> {
    let details = query.details;
    let query = query.into_list_query(&caller);
    if query.sort == Some(Sort::Popular) {
        storefront
            .shop
            .host()
            .guard
            .require_default(&Switch::SortPopular)?;
    }
    if details {
        return respond_with_details(&storefront, &caller, query).await;
    }
    let key = ListKey::Products(query.clone());
    let load = || read_page(storefront.shop.clone(), query.clone(), Reader::Shopper);
    cached_list(&storefront, &caller, &request, &key, load).await
}

/// Responds with a page that has private fields. It takes a slot like any other list, but no cache
/// may contain it.
async fn respond_with_details(
    storefront: &Storefront,
    caller: &Caller,
    query: ListQuery,
) -> Result<Response, Problem> {
    if !can_read_inactive(caller) {
        return Err(forbidden(Scope::CatalogWrite));
    }
    let read = read_page(storefront.shop.clone(), query, Reader::of_details(caller));
    let cache = &storefront.cache;
    let load = cache.admitted(Class::Lists, Some(caller), read.map_err(to_problem));
    // A task keeps its slot if the client disconnects.
    let page = tokio::spawn(load)
        .await
        .map_err(|_| ProblemKind::INTERNAL)??;
    let response = ([(CONTENT_TYPE, JSON), (CACHE_CONTROL, NO_STORE)], page);
    Ok(with_status(response.into_response(), Source::Bypassed))
}

/// Reads a page from the database. `reader` decides only about the fields; the query selects the
/// products.
async fn read_page(shop: Shop, query: ListQuery, reader: Reader) -> Result<Bytes, CatalogError> {
    let catalog = shop.catalog();
    let page = catalog.list(&query).await?;
    let supply = if reader == Reader::Shopper {
        None
    } else {
        let skus = page.items.iter().flat_map(skus).collect();
        Some(Supply::read(catalog, shop.stock(), skus).await?)
    };
    // Lists are cached, so even an editor gets public items.
    let public = Audience::Public;
    let mut shown = Vec::new();
    for product in &page.items {
        if reader == Reader::Shopper {
            let first = product
                .shown_to(public)
                .variants()
                .next()
                .map(ShownVariant::id);
            shown.extend(first.and_then(|id| product.variant(id)));
        } else {
            shown.extend(&product.variants);
        }
    }
    let prior = catalog.prior_prices(shown).await?;
    let unmatched_filters = unmatched_filters(catalog, query, &page.items).await?;
    let show = |product: &Product| {
        let mut item = product.shown_to(public).item()?;
        item.variant = item.variant.with_prior_price(&prior);
        let variants = supply.as_ref().map(|supply| {
            let product = product.shown_to(Audience::Editor);
            item.summary = product.summary();
            PageVariant::list(&product, supply, &prior, reader)
        });
        Some(ListedProduct { item, variants })
    };
    json(&ProductList {
        items: page.items.iter().filter_map(show).collect(),
        next_cursor: page.next_cursor,
        unmatched_filters,
    })
}

/// Lists the values of the filters that match no product.
async fn unmatched_filters(
    catalog: &Catalog,
    mut left: ListQuery,
    page: &[Product],
) -> Result<Vec<UnmatchedFilter>, CatalogError> {
    // A product does not name the ancestors and slugs of its categories, so the page proves only a
    // single category.
    if left.categories.len() == 1 && !page.is_empty() {
        left.categories.clear();
    }
    catalog.remove_matched(&mut left).await?;
    let mut unmatched = Vec::new();
    unmatched.extend(left.categories.into_iter().map(|key| ("category", key)));
    unmatched.extend(left.ids.iter().map(|id| ("id", id.to_string())));
    unmatched.extend(left.skus.into_iter().map(|sku| ("sku", sku)));
    unmatched.extend(left.slugs.into_iter().map(|slug| ("slug", slug)));
    let filters = unmatched.into_iter().map(|(name, value)| UnmatchedFilter {
        name: name.to_owned(),
        value,
    });
    Ok(filters.collect())
}
