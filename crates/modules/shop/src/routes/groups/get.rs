use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use stanchion_web::auth::Caller;
use stanchion_web::problem::Problem;

use super::representation::Group;
use crate::problems::GroupProblems;
use crate::routes::cached_list::cached_list;
use crate::routes::caching::CacheHeaders;
use crate::routes::extract::Slug;
use crate::routes::visibility::can_read_inactive;
use crate::{ListKey, Shop, json};

/// Get the variants of a slug
///
/// The response has everything for a product page: variants, options, images and availability. Callers without `catalog:write` see only
/// active variants, and can get a response that is up to `cache.list_ms` old, unless they send `Cache-Control: no-cache`.
#[utoipa::path(get, path = "/v1/groups/{slug}", tag = "catalog",
    params(("slug" = String, Path, description = "Slug of the variants", min_length = 1, max_length = 200)),
    responses(
        (status = 200, description = "The group", body = Group, headers(
            ("ETag" = String, description = "Hash of the body; `If-None-Match` with it returns 304"),
            ("Cache-Control" = String, description = "Caching rules"),
            ("Cache-Status" = String, description = "Use of the cache of the server (RFC 9211)"),
        )),
        GroupProblems,
    ))]
pub(crate) async fn get_group(
    State(shop): State<Arc<Shop>>,
    Slug(slug): Slug,
    caller: Caller,
    request: CacheHeaders,
) -> Result<Response, Problem> {
    let any_status = can_read_inactive(&caller);
    let load = || {
        let (products, slug) = (shop.products.clone(), slug.clone());
        async move {
            let group = Group::read(&products, slug, any_status).await?;
            group.map_or(Ok(Bytes::new()), |group| json(&group))
        }
    };
    let key = ListKey::Group {
        any_status,
        slug: slug.clone(),
    };
    cached_list(&shop, &caller, &request, &key, load).await
}
