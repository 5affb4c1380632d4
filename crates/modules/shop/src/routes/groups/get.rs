use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, LOCATION};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use percent_encoding::{AsciiSet, utf8_percent_encode};
use serde::Deserialize;
use stanchion_catalog::{CatalogError, CategoryLink, Status};
use stanchion_search::{Query, Sort};
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::{Parameters, boolean, number, once, unknown};
use stanchion_web::problem::{Problem, ProblemKind};

use super::representation::{Group, Reader};
use crate::problems::{GroupProblems, to_problem};
use crate::routes::cached_list::{read_list, respond};
use crate::routes::caching::{CacheHeaders, with_status};
use crate::routes::extract::Slug;
use crate::routes::search::item;
use crate::routes::visibility::can_read_inactive;
use crate::search::Latest;
use crate::{ListKey, Products, Shop, json};

/// Largest number of related products.
const MAX_RELATED: u32 = 24;

/// Get a product with its variants
///
/// The response has everything for a product page: variants, options, images and availability. Callers without `catalog:write` see only
/// active variants, and can get a response that is up to `cache.list_ms` old, unless they send `Cache-Control: no-cache`.
#[utoipa::path(get, path = "/v1/groups/{slug}", tag = "catalog",
    params(
        ("slug" = String, Path, description = "The variants' current slug, or one that they had before", min_length = 1, max_length = 200),
        ("related" = Option<u32>, Query, description = "Number of other products to recommend. The list is empty while the search is \
            unavailable", maximum = 24),
        ("details" = Option<bool>, Query, description = "Whether to add the details that an editor needs: private attributes, \
            costs, scheduled sales, components and, with `stock:read`, the units at each location. Requires `catalog:write`, bypasses the cache, does not \
            follow old slugs, and cannot be combined with `related`"),
    ),
    responses(
        (status = 200, description = "The group", body = Group, headers(
            ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
            ("Cache-Control" = String, description = "Caching rules"),
            ("Cache-Status" = String, description = "How the server's cache was used (RFC 9211)"),
        )),
        (status = 301, description = "The group has a new slug, and no other group has taken the old one", headers(
            ("Location" = String, description = "URL of the group"),
        )),
        GroupProblems,
    ))]
pub(crate) async fn get_group(
    State(shop): State<Arc<Shop>>,
    Slug(slug): Slug,
    caller: Caller,
    request: CacheHeaders,
    parameters: Parameters,
) -> Result<Response, Problem> {
    let mut related = None;
    let mut details = None;
    for (name, value) in parameters {
        match name.as_str() {
            "related" => once(&mut related, &name, number(&name, &value)?)?,
            "details" => once(&mut details, &name, boolean(&name, &value)?)?,
            _ => return Err(unknown(&name)),
        }
    }
    if related > Some(MAX_RELATED) {
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail("`related` must be at most 24"));
    }
    if details == Some(true) {
        return match related {
            None => read_details(&shop, &caller, slug).await,
            Some(_) => {
                Err(Problem::new(ProblemKind::BAD_REQUEST).detail("`details` excludes `related`"))
            }
        };
    }
    let any_status = can_read_inactive(&caller);
    let key = ListKey::Group {
        any_status,
        slug: slug.clone(),
    };
    let load = || load(shop.products.clone(), slug.clone(), any_status);
    let found = read_list(&shop, &caller, &request, &key, load).await?;
    match (&found.value.json[..], related) {
        ([b'"', new_slug @ .., b'"'], _) => {
            Ok(redirect(&String::from_utf8_lossy(new_slug), related))
        }
        ([group @ .., b'}'], Some(count)) => {
            let items = find_related(&shop, &caller, &found.value.json, count as usize).await;
            let items = json(&items.unwrap_or_default()).map_err(to_problem)?;
            let body = [group, br#","related":"#, &items, b"}"].concat();
            Ok(with_status(
                request.respond_uncached(&shop, body.into()),
                found.source,
            ))
        }
        _ => respond(&shop, &request, &found),
    }
}

/// Reads from the database, because no cache may contain private fields.
async fn read_details(shop: &Shop, caller: &Caller, slug: String) -> Result<Response, Problem> {
    if !can_read_inactive(caller) {
        return Err(forbidden(Scope::CatalogWrite));
    }
    let group = Group::read(&shop.products, slug, Reader::editor(caller)).await;
    let group = group.map_err(to_problem)?.ok_or(ProblemKind::NOT_FOUND)?;
    Ok(([(CACHE_CONTROL, "private, no-store")], Json(group)).into_response())
}

/// Returns the JSON of the group, or else its new slug as a JSON string, or else nothing.
async fn load(products: Products, slug: String, any_status: bool) -> Result<Bytes, CatalogError> {
    let reader = if any_status {
        Reader::Writer
    } else {
        Reader::Public
    };
    if let Some(group) = Group::read(&products, slug.clone(), reader).await? {
        return json(&group);
    }
    let present = products
        .catalog()
        .present_slugs(vec![&slug], any_status)
        .await?;
    present
        .get(&slug)
        .filter(|current| **current != slug)
        .map_or(Ok(Bytes::new()), json)
}

/// The URL is relative, so that it also works behind a proxy with a prefix. Browsers must not keep it, because a product can take the slug.
fn redirect(slug: &str, related: Option<u32>) -> Response {
    let query = related.map_or(String::new(), |count| format!("?related={count}"));
    let location = format!("{}{query}", utf8_percent_encode(slug, &AsciiSet::EMPTY));
    (
        StatusCode::MOVED_PERMANENTLY,
        [(LOCATION, &*location), (CACHE_CONTROL, "no-cache")],
    )
        .into_response()
}

/// Finds other groups in the category of a group. Returns `None` if the search fails, because the page is useful without them.
async fn find_related(
    shop: &Shop,
    caller: &Caller,
    group: &[u8],
    count: usize,
) -> Option<Vec<Box<serde_json::value::RawValue>>> {
    #[derive(Deserialize)]
    struct Placed {
        slug: Option<String>,
        #[serde(default)]
        categories: Vec<CategoryLink>,
    }
    let Placed {
        slug,
        mut categories,
    } = serde_json::from_slice(group).ok()?;
    let query = Query {
        categories: [categories.pop()?.name].into(),
        statuses: vec![Status::Active.to_string()],
        sort: Sort::Featured,
        limit: count + 1,
        ..Query::default()
    };
    let found = shop
        .search
        .search(caller, Latest::Optional, query, None)
        .await
        .ok()?;
    let is_other =
        |item: &str| serde_json::from_str(item).is_ok_and(|placed: Placed| placed.slug != slug);
    let others = found.results.hits.iter().filter(|hit| is_other(&hit.item));
    let items = others
        .take(count)
        .filter_map(|hit| item(hit, &found.index.currency));
    Some(items.collect())
}
