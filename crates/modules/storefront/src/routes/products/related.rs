use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde::Serialize;
use stanchion_catalog::Status;
use stanchion_kernel::Uuid;
use stanchion_search::{Query, Sort};
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::extract::{ProductPath, ProductRef};
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Parameters, number, once};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::get::{load, read_view};
use crate::problems::PageProblems;
use crate::routes::caching::CacheHeaders;
use crate::search::{Found, Latest, RequestedView, SearchItem};
use crate::{Freshness, Storefront, json};

const DEFAULT_LIMIT: u32 = 8;
const MAX_LIMIT: u32 = 24;

/// Products to recommend.
#[derive(Serialize, ToSchema)]
pub(crate) struct RelatedProducts<'a> {
    /// Other active products in the main category: the featured ones, and then the newest.
    items: Vec<SearchItem<'a>>,
}

/// List related products
///
/// The list is empty if the product has no category, and while the search is unavailable, because a
/// product page is useful without it.
#[utoipa::path(get, path = "/v1/products/{product}/related", tag = "catalog",
    params(
        ProductPath,
        ("limit" = Option<u32>, Query, description = "Maximum number of products; default 8", minimum = 1, maximum = 24),
        ("market" = Option<String>, Query, description = "Key of a market. The list then has only what is for sale there, at its prices"),
        ("locale" = Option<String>, Query, description = "A language tag such as `fr-CH`, for translated names and `labels`"),
    ),
    responses(
        (status = 200, description = "Related products", body = RelatedProducts<'static>, headers(
            ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
            ("Cache-Control" = String, description = "Caching rules"),
        )),
        (status = 404, description = "Not found (`not-found`)", body = stanchion_web::problem::ProblemSchema,
            content_type = "application/problem+json"),
        PageProblems,
    ))]
pub(crate) async fn list_related_products(
    State(storefront): State<Arc<Storefront>>,
    product: ProductRef,
    caller: Caller,
    request: CacheHeaders,
    parameters: Parameters,
) -> Result<Response, Problem> {
    let (limit, view) = parse(parameters)?;
    let freshness = request.freshness.unwrap_or(Freshness::Known);
    let found = match &view.market {
        Some(key) => {
            Box::pin(read_view(
                &storefront,
                &caller,
                &request,
                &product,
                Some(key),
                None,
            ))
            .await?
        }
        None => Box::pin(load(&storefront, &caller, &product, freshness)).await?,
    };
    let page = found
        .value
        .filter(|page| page.is_public || can_read_inactive(&caller))
        .ok_or(ProblemKind::NOT_FOUND)?;
    // A storefront that reloads its pages after `market.updated` or `locale.updated` would
    // otherwise keep the old rate or labels.
    let latest = if (view.market.is_some() || view.locale.is_some()) && request.freshness.is_some()
    {
        Latest::Preferred
    } else {
        Latest::Optional
    };
    let related = match page.main_category.clone() {
        Some(category) => {
            find(
                &storefront,
                &caller,
                latest,
                &view,
                page.id,
                category,
                limit,
            )
            .await
        }
        None => None,
    };
    let items = related
        .as_ref()
        .and_then(|found| found.items(&found.results.hits).ok())
        .unwrap_or_default();
    let body = json(&RelatedProducts { items }).map_err(to_problem)?;
    Ok(request.respond_uncached(&storefront, body))
}

/// Reads `limit`, `market` and `locale`.
fn parse(parameters: Parameters) -> Result<(usize, RequestedView), Problem> {
    let mut limit = None;
    let mut view = RequestedView::default();
    for (name, value) in parameters {
        match name.as_str() {
            "limit" => once(&mut limit, &name, number(&name, &value)?)?,
            _ => view.set(&name, value)?,
        }
    }
    match limit.unwrap_or(DEFAULT_LIMIT) {
        limit @ 1..=MAX_LIMIT => Ok((limit as usize, view)),
        _ => Err(Problem::new(ProblemKind::BAD_REQUEST).detail("`limit` must be from 1 to 24")),
    }
}

/// Finds the products of a category other than `id`; `None` if the search fails.
async fn find(
    storefront: &Storefront,
    caller: &Caller,
    latest: Latest,
    view: &RequestedView,
    id: Uuid,
    category: String,
    limit: usize,
) -> Option<Found> {
    let query = Query {
        categories: [category].into(),
        ignores_category_rules: true,
        statuses: vec![Status::Active.to_string()],
        sort: Sort::Featured,
        limit: limit + 1,
        ..Query::default()
    };
    let search = storefront.search.search(caller, latest, query, view, None);
    let mut found = search.await.ok()?;
    found.results.hits.retain(|hit| hit.id != id);
    found.results.hits.truncate(limit);
    Some(found)
}
