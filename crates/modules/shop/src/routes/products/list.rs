use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Serialize;
use stanchion_catalog::{ListQuery, Product, Sort, Status};
use stanchion_guard::Switch;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Parameters, number, once, unknown};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::problems::{PageProblems, from_catalog};
use crate::routes::cached_list::cached_list;
use crate::routes::caching::{CacheHeaders, public_json};
use crate::routes::visibility::sees_everything;
use crate::{ListKey, Shop, json};

/// A page of products.
#[derive(Serialize, ToSchema)]
pub(crate) struct ProductPage {
    /// Products in order. There can be fewer than `limit` although more pages follow.
    items: Vec<Product>,
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

/// Name of a sort order, for the OpenAPI document.
struct SortName;

impl PartialSchema for SortName {
    fn schema() -> RefOr<Schema> {
        let names = Sort::ALL.map(|(name, _)| name);
        ObjectBuilder::new()
            .schema_type(Type::String)
            .enum_values(Some(names))
            .into()
    }
}

impl ToSchema for SortName {}

/// List or search products
///
/// Pages are stable: a product that does not change is returned exactly once, even if other products are written between two
/// pages. With `sort=popular`, this applies until the next calculation of the order, which takes place every 10 minutes. A page ends
/// early after about 1 MB. Callers without `catalog:write` see only active products, and can get a page without the changes of the last
/// `cache.list_ms`, unless they send `Cache-Control: no-cache`.
#[utoipa::path(get, path = "/v1/products", tag = "catalog",
    params(
        ("limit" = Option<u32>, Query, description = "Maximum number of products; default 50", minimum = 1, maximum = 200),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page; requires the same query"),
        ("q" = Option<String>, Query, description = "Search text. All words must match, or the 16 most selective ones of a longer \
            text. An empty text lists all products"),
        ("sku" = Option<String>, Query, description = "Exact SKU; the page has one product at most"),
        ("category" = Option<String>, Query, description = "Name of a category; includes its descendants and collections"),
        ("status" = Option<Vec<Status>>, Query, description = "One or more product statuses"),
        ("attribute" = Option<Vec<String>>, Query, description = "Required attributes, each as `NAME:VALUE`; at most 8 with \
            different names. `attr.NAME=VALUE` has the same meaning"),
        ("sort" = inline(Option<SortName>), Query, description = "Sort order; default `relevance` with `q`, otherwise `newest`"),
    ),
    responses(
        (status = 200, description = "Page of results", body = ProductPage, headers(
            ("ETag" = String, description = "Hash of the body; `If-None-Match` with it returns 304"),
            ("Cache-Control" = String, description = "Caching rules"),
            ("Cache-Status" = String, description = "Use of the cache of the server (RFC 9211)"),
        )),
        PageProblems,
    ))]
pub(crate) async fn list_products(
    State(shop): State<Arc<Shop>>,
    caller: Caller,
    request: CacheHeaders,
    headers: HeaderMap,
    parameters: Parameters,
) -> Result<Response, Problem> {
    let mut query = read(parameters)?;
    if query.sort == Some(Sort::Popular) {
        shop.host.guard.require_default(&Switch::SortPopular)?;
    }
    if !sees_everything(&caller) {
        let requested = std::mem::replace(&mut query.statuses, vec![Status::Active]);
        if !requested.is_empty() && !requested.contains(&Status::Active) {
            let nothing = ProductPage {
                items: Vec::new(),
                next_cursor: None,
            };
            let nothing = json(&nothing).map_err(|error| from_catalog(&error))?;
            return Ok(public_json(&shop, &headers, nothing));
        }
    }
    let load = || {
        let (catalog, query) = (shop.products.catalog().clone(), query.clone());
        async move {
            let page = catalog.list(&query).await?;
            json(&ProductPage {
                items: page.items,
                next_cursor: page.next_cursor,
            })
        }
    };
    let key = ListKey::Products(query.clone());
    cached_list(&shop, &caller, &request, &key, load).await
}

fn read(parameters: Parameters) -> Result<ListQuery, Problem> {
    let mut query = ListQuery::default();
    for (name, value) in parameters {
        match name.as_str() {
            "limit" => once(&mut query.limit, &name, number(&name, &value)?)?,
            "cursor" => once(&mut query.cursor, &name, value)?,
            "q" | "attribute" => {}
            "sku" => once(&mut query.sku, &name, value)?,
            "category" => once(&mut query.category, &name, value)?,
            "sort" => {
                let sort = Sort::named(&value).ok_or_else(|| one_of(&name, &sorts()))?;
                once(&mut query.sort, &name, sort)?;
            }
            "status" => {
                let statuses = Status::ALL.map(Status::as_str).join(", ");
                let status = value.parse().map_err(|()| one_of(&name, &statuses))?;
                query.statuses.push(status);
            }
            _ if name.starts_with("attr.") => {}
            _ => return Err(unknown(&name)),
        }
    }
    Ok(query)
}

fn sorts() -> String {
    Sort::ALL.map(|(name, _)| name).join(", ")
}

fn one_of(name: &str, values: &str) -> Problem {
    Problem::new(ProblemKind::BAD_REQUEST).detail(format!("`{name}` must be one of: {values}"))
}
