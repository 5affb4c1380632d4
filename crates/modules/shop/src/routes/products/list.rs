use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures_util::TryFutureExt as _;
use serde::Serialize;
use stanchion_catalog::{Catalog, CatalogError, ListQuery, Product, Sort, Status};
use stanchion_guard::Class;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::Parameters;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use crate::problems::{SearchProblems, to_problem};
use crate::routes::cached_list::{cached_list, freshness, respond};
use crate::routes::caching::{CacheHeaders, JSON, with_status};
use crate::routes::search::{SearchParameters, SortName, UnmatchedFilter, need_for_latest};
use crate::routes::visibility::{can_read, can_read_inactive};
use crate::search::Latest;
use crate::{ListKey, Shop, ShopError, Source, json};

/// A page of products.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct ProductPage {
    /// Products in order. A page can have fewer than `limit` products even if more pages follow.
    items: Vec<Product>,
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
    /// Each `category`, `attribute` and `sku` of the request that no product has, whatever the text and the other filters. Only products
    /// with a requested status that the caller may see count.
    unmatched_filters: Vec<UnmatchedFilter>,
}

impl ProductPage {
    /// Writes the page as JSON. With `details` it has private fields, so no cache may get it.
    fn to_json(&self, details: bool) -> Result<Bytes, CatalogError> {
        #[derive(Serialize)]
        struct Detailed<'a, T> {
            items: Vec<T>,
            next_cursor: Option<&'a str>,
            unmatched_filters: &'a [UnmatchedFilter],
        }
        if !details {
            return json(self);
        }
        json(&Detailed {
            items: self
                .items
                .iter()
                .map(Product::with_private_fields)
                .collect(),
            next_cursor: self.next_cursor.as_deref(),
            unmatched_filters: &self.unmatched_filters,
        })
    }
}

/// List or search products
///
/// Pagination is stable: a product that does not change is returned exactly once, even if other products are written between two pages.
/// With `sort=popular`, this holds until the order is recalculated, which happens every 10 minutes. A page ends early after about 1 MB.
/// Callers without `catalog:write` see only active products, and their page may lack changes made in the last `cache.list_ms`, unless they
/// send `Cache-Control: no-cache`.
///
/// A filter value that no product has is not an error. It matches nothing, and is named in `unmatched_filters`.
#[utoipa::path(get, path = "/v1/products", tag = "catalog",
    params(
        ("limit" = Option<u32>, Query, description = "Maximum number of products; default 50", minimum = 1, maximum = 200),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page; requires the same query"),
        ("q" = Option<String>, Query, description = "Search text. All words must match; in a longer text, only the \
            16 most selective words are used. An empty text lists all products"),
        ("sku" = Option<String>, Query, description = "Exact SKU; the page has one product at most"),
        ("category" = Option<String>, Query, description = "Category name or slug; includes its descendants and \
            collections"),
        ("status" = Option<Vec<Status>>, Query, description = "One or more product statuses"),
        ("attribute" = Option<Vec<String>>, Query, description = "Required attributes, each as `NAME:VALUE`; at most 8 with \
            different names. `attr.NAME=VALUE` has the same meaning"),
        ("has_image" = Option<bool>, Query, description = "With `true`, only variants that have a ready image, \
            either their own or another active variant's. With `false`, only those that have none"),
        ("sort" = inline(Option<SortName>), Query, description = "Sort order; default `relevance` with `q`, otherwise `newest`"),
        ("details" = Option<bool>, Query, description = "Whether to add the private fields: `cost`, a sale that is not in effect, \
            private attributes and components. Requires `catalog:write`, and bypasses all caches"),
    ),
    responses(
        (status = 200, description = "Page of results", body = ProductPage, headers(
            ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
            ("Cache-Control" = String, description = "Caching rules"),
            ("Cache-Status" = String, description = "How the server's cache was used (RFC 9211)"),
        )),
        SearchProblems,
    ))]
pub(crate) async fn list_products(
    State(shop): State<Arc<Shop>>,
    caller: Caller,
    request: CacheHeaders,
    parameters: Parameters,
) -> Result<Response, Problem> {
    let mut parameters = SearchParameters::of_list(parameters)?;
    let details = parameters.details;
    if details && !can_read_inactive(&caller) {
        return Err(forbidden(Scope::CatalogWrite));
    }
    parameters.check_switches(&shop)?;
    let query = &mut parameters.query;
    let is_requested =
        |status: &Status| query.statuses.is_empty() || query.statuses.contains(&status.to_string());
    let statuses = Status::ALL.into_iter().filter(is_requested);
    let statuses: Vec<Status> = statuses
        .filter(|status| can_read(&caller, *status))
        .collect();
    if statuses.is_empty() {
        let nothing = ProductPage {
            unmatched_filters: parameters.filters.unmatched(|_| true),
            ..ProductPage::default()
        };
        return Ok(request.respond_uncached(&shop, json(&nothing).map_err(to_problem)?));
    }
    if !query.text.is_empty()
        || !query.attributes.is_empty()
        || query.has_image.is_some()
        || query.sort == stanchion_search::Sort::Featured
    {
        query.statuses = statuses.iter().map(Status::to_string).collect();
        if details {
            shop.search.catch_up(Latest::Required).await?;
            return respond_with_details(&shop, &caller, read_hits(Arc::clone(&shop), parameters))
                .await;
        }
        return search(&shop, &caller, &request, &parameters).await;
    }
    let query = ListQuery {
        sku: parameters.filters.get("sku"),
        category: parameters.filters.get("category"),
        statuses,
        sort: Some(sort_of(query.sort)),
        limit: Some(query.limit as u32),
        cursor: parameters.cursor,
    };
    let load = || read_page(shop.products.catalog().clone(), query.clone(), details);
    if details {
        return respond_with_details(&shop, &caller, load()).await;
    }
    cached_list(
        &shop,
        &caller,
        &request,
        &ListKey::Products(query.clone()),
        load,
    )
    .await
}

/// Responds with a page that has private fields. It takes a slot like any other list, but no cache may contain it.
async fn respond_with_details(
    shop: &Shop,
    caller: &Caller,
    load: impl Future<Output = Result<Bytes, ShopError>> + Send + 'static,
) -> Result<Response, Problem> {
    let load =
        shop.products
            .cache()
            .admitted(Class::Lists, Some(caller), load.map_err(Problem::from));
    // A task keeps its slot if the client disconnects.
    let page = tokio::spawn(load)
        .await
        .map_err(|_| ProblemKind::INTERNAL)??;
    let response = (
        [(CONTENT_TYPE, JSON)],
        [(CACHE_CONTROL, "private, no-store")],
        page,
    );
    Ok(with_status(response.into_response(), Source::Bypassed))
}

/// Reads a page from the database.
async fn read_page(catalog: Catalog, query: ListQuery, details: bool) -> Result<Bytes, ShopError> {
    let page = catalog.list(&query).await?;
    // A product on the page has matched every filter, so only an empty page needs further queries.
    let unmatched_filters = if page.items.is_empty() {
        unmatched_filters(&catalog, query).await?
    } else {
        Vec::new()
    };
    let page = ProductPage {
        items: page.items,
        next_cursor: page.next_cursor,
        unmatched_filters,
    };
    Ok(page.to_json(details)?)
}

/// Tries each filter alone. The statuses still apply, so that a draft looks like a product that does not exist.
async fn unmatched_filters(
    catalog: &Catalog,
    query: ListQuery,
) -> Result<Vec<UnmatchedFilter>, CatalogError> {
    let any = ListQuery {
        statuses: query.statuses,
        limit: Some(1),
        ..ListQuery::default()
    };
    let by_category = ListQuery {
        category: query.category.clone(),
        ..any.clone()
    };
    let by_sku = ListQuery {
        sku: query.sku.clone(),
        ..any
    };
    let mut unmatched = Vec::new();
    for (name, value, alone) in [
        ("category", query.category, by_category),
        ("sku", query.sku, by_sku),
    ] {
        let Some(value) = value else { continue };
        let found = catalog.list(&alone).await?;
        if found.items.is_empty() && found.next_cursor.is_none() {
            unmatched.push(UnmatchedFilter {
                name: name.to_owned(),
                value,
            });
        }
    }
    Ok(unmatched)
}

fn sort_of(sort: stanchion_search::Sort) -> Sort {
    use stanchion_search::Sort::{
        Featured, Name, NameDescending, Newest, Popular, Price, PriceDescending, Relevance,
    };
    match sort {
        Name => Sort::Name,
        NameDescending => Sort::NameDescending,
        Price => Sort::Price,
        PriceDescending => Sort::PriceDescending,
        Newest | Relevance | Featured => Sort::Newest,
        Popular => Sort::Popular,
    }
}

/// Responds with a page that the search index selects. The cache may store it only if the index has all changes that the cache knows.
async fn search(
    shop: &Arc<Shop>,
    caller: &Caller,
    request: &CacheHeaders,
    parameters: &SearchParameters,
) -> Result<Response, Problem> {
    let latest = need_for_latest(caller, request);
    let accepts_lag = latest != Latest::Required;
    let cache = shop.products.cache();
    let read = || {
        let hits = read_hits(Arc::clone(shop), parameters.clone());
        cache.admitted(Class::Lists, Some(caller), hits.map_err(Problem::from))
    };
    // The wait for the index needs no database, so it must not hold a slot.
    let load = || {
        let search = shop.search.clone();
        let read = read();
        async move {
            search.catch_up(latest).await?;
            read.await
        }
    };
    let key = ListKey::Search {
        fingerprint: parameters.query.fingerprint(),
        filters: parameters.filters.parameters().cloned().collect(),
        limit: parameters.query.limit,
        cursor: parameters.cursor.clone(),
    };
    let found = Box::pin(cache.list_with(&key, freshness(shop, caller, request), load)).await;
    let max_lag = Duration::from_secs(shop.settings.cache.stale_if_error_seconds);
    match (found, accepts_lag.then(|| shop.search.age())) {
        // During a large import, and on a standby, shoppers get the products that the index has so far.
        (Err(problem), Some(lag))
            if problem.kind() == ProblemKind::UNAVAILABLE && lag <= max_lag =>
        {
            // A task keeps its slot if the client disconnects.
            let page = tokio::spawn(read()).await.map_err(|_| problem)??;
            Ok(with_status(
                request.respond_uncached(shop, page),
                Source::Stale(lag),
            ))
        }
        (found, _) => respond(shop, request, &found?),
    }
}

/// Reads the hits of a search from the database, without those that have been deleted or hidden since.
async fn read_hits(shop: Arc<Shop>, parameters: SearchParameters) -> Result<Bytes, ShopError> {
    let SearchParameters {
        mut query,
        cursor,
        filters,
        details,
    } = parameters;
    let search = &shop.search;
    let cursor = cursor.as_deref();
    let index = search.index().await?;
    let (results, mut next_cursor) = search.find(&index, query.clone(), cursor, ()).await?;
    let ids: Vec<_> = results.hits.iter().map(|hit| hit.id).collect();
    let products = shop.products.catalog().page_of(&ids).await?;
    if products.len() < ids.len() {
        query.limit = products.len();
        (_, next_cursor) = search.find(&index, query.clone(), cursor, ()).await?;
    }
    let is_visible = |product: &Product| query.statuses.contains(&product.status.to_string());
    let items = products.into_iter().flatten().filter(is_visible).collect();
    let page = ProductPage {
        items,
        next_cursor,
        unmatched_filters: filters.unmatched(|value| results.unmatched.contains(value)),
    };
    Ok(page.to_json(details)?)
}
