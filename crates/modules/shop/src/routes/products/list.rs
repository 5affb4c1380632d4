use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use futures_util::TryFutureExt as _;
use serde::Serialize;
use stanchion_catalog::{Catalog, CatalogError, ListQuery, Page, Product, Sort, Status};
use stanchion_guard::Class;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Parameters;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use crate::problems::{SearchProblems, to_problem};
use crate::routes::cached_list::{cached_list, freshness, respond};
use crate::routes::caching::{CacheHeaders, with_status};
use crate::routes::search::{SearchParameters, SortName, need_for_latest};
use crate::routes::visibility::{can_read, can_read_inactive};
use crate::search::{Latest, unknown_category};
use crate::{ListKey, Shop, ShopError, Source, json};

/// A page of products.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct ProductPage {
    /// Products in order. A page can have fewer than `limit` products even if more pages follow.
    items: Vec<Product>,
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

/// List or search products
///
/// Pagination is stable: a product that does not change is returned exactly once, even if other products are written between two pages.
/// With `sort=popular`, this holds until the order is recalculated, which happens every 10 minutes. A page ends early after about 1 MB.
/// Callers without `catalog:write` see only active products, and their page may lack changes made in the last `cache.list_ms`, unless they
/// send `Cache-Control: no-cache`.
#[utoipa::path(get, path = "/v1/products", tag = "catalog",
    params(
        ("limit" = Option<u32>, Query, description = "Maximum number of products; default 50", minimum = 1, maximum = 200),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page; requires the same query"),
        ("q" = Option<String>, Query, description = "Search text. All words must match; in a longer text, only the \
            16 most selective words are used. An empty text lists all products"),
        ("sku" = Option<String>, Query, description = "Exact SKU; the page has one product at most"),
        ("category" = Option<String>, Query, description = "Category name or slug; includes its descendants and \
            collections. An unknown category returns 400"),
        ("status" = Option<Vec<Status>>, Query, description = "One or more product statuses"),
        ("attribute" = Option<Vec<String>>, Query, description = "Required attributes, each as `NAME:VALUE`; at most 8 with \
            different names. `attr.NAME=VALUE` has the same meaning"),
        ("has_image" = Option<bool>, Query, description = "With `true`, only variants that have a ready image, \
            either their own or another active variant's. With `false`, only those that have none"),
        ("sort" = inline(Option<SortName>), Query, description = "Sort order; default `relevance` with `q`, otherwise `newest`"),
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
    parameters.check_switches(&shop)?;
    let query = &mut parameters.query;
    let is_requested =
        |status: &Status| query.statuses.is_empty() || query.statuses.contains(&status.to_string());
    let statuses = Status::ALL.into_iter().filter(is_requested);
    let statuses: Vec<Status> = statuses
        .filter(|status| can_read(&caller, *status))
        .collect();
    if statuses.is_empty() {
        let nothing = json(&ProductPage::default()).map_err(to_problem)?;
        return Ok(request.respond_uncached(&shop, nothing));
    }
    if !query.text.is_empty()
        || !query.attributes.is_empty()
        || query.has_image.is_some()
        || query.sort == stanchion_search::Sort::Featured
    {
        query.statuses = statuses.iter().map(Status::to_string).collect();
        return search(&shop, &caller, &request, &parameters).await;
    }
    let query = ListQuery {
        sku: query.sku.take(),
        category: query.category.take(),
        statuses,
        sort: Some(sort_of(query.sort)),
        limit: Some(query.limit as u32),
        cursor: parameters.cursor,
    };
    let is_editor = can_read_inactive(&caller);
    let load = || {
        let catalog = shop.products.catalog().clone();
        let query = query.clone();
        async move {
            let page = list(&catalog, query, is_editor).await?;
            json(&ProductPage {
                items: page.items,
                next_cursor: page.next_cursor,
            })
        }
    };
    let key = if is_editor {
        ListKey::EditorProducts(query.clone())
    } else {
        ListKey::Products(query.clone())
    };
    cached_list(&shop, &caller, &request, &key, load).await
}

/// Lists a page from the database. Other callers than editors cannot tell a category without active products from an unknown one.
async fn list(
    catalog: &Catalog,
    mut query: ListQuery,
    is_editor: bool,
) -> Result<Page, CatalogError> {
    let Some(wanted) = query.category.clone() else {
        return catalog.list(&query).await;
    };
    let known = catalog.category_path(&wanted).await?.pop();
    query.category = Some(
        known
            .as_ref()
            .map_or(&wanted, |category| &category.name)
            .clone(),
    );
    let page = catalog.list(&query).await?;
    if !page.items.is_empty() || (is_editor && known.is_some()) {
        return Ok(page);
    }
    query.sku = None;
    query.cursor = None;
    query.limit = Some(1);
    if catalog.list(&query).await?.items.is_empty() {
        Err(unknown_category(&wanted))
    } else {
        Ok(page)
    }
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
    let is_editor = can_read_inactive(caller);
    let read = || {
        let hits = read_hits(Arc::clone(shop), parameters.clone(), is_editor);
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
        is_editor,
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
async fn read_hits(
    shop: Arc<Shop>,
    parameters: SearchParameters,
    is_editor: bool,
) -> Result<Bytes, ShopError> {
    let SearchParameters { mut query, cursor } = parameters;
    let search = &shop.search;
    let cursor = cursor.as_deref();
    let index = search.index().await?;
    let (results, mut next_cursor) = search
        .find(&index, query.clone(), (cursor, is_editor), ())
        .await?;
    let ids: Vec<_> = results.hits.iter().map(|hit| hit.id).collect();
    let products = shop.products.catalog().page_of(&ids).await?;
    if products.len() < ids.len() {
        query.limit = products.len();
        (_, next_cursor) = search
            .find(&index, query.clone(), (cursor, is_editor), ())
            .await?;
    }
    let is_visible = |product: &Product| query.statuses.contains(&product.status.to_string());
    let items = products.into_iter().flatten().filter(is_visible).collect();
    Ok(json(&ProductPage { items, next_cursor })?)
}
