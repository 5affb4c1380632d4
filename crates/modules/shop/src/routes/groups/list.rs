use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use stanchion_catalog::GroupPage;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Parameters, number, once, unknown};
use stanchion_web::problem::Problem;

use crate::problems::PageProblems;
use crate::routes::cached_list::cached_list;
use crate::routes::caching::CacheHeaders;
use crate::routes::visibility::can_read_inactive;
use crate::{ListKey, Shop, json};

/// List all slugs, for example for a sitemap
///
/// For callers without `catalog:write`, only active variants count.
#[utoipa::path(get, path = "/v1/groups", tag = "catalog",
    params(
        ("limit" = Option<u32>, Query, description = "Maximum number of groups; default 50", minimum = 1, maximum = 200),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
    ),
    responses(
        (status = 200, description = "Page of groups", body = GroupPage, headers(
            ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
            ("Cache-Control" = String, description = "Caching rules"),
            ("Cache-Status" = String, description = "How the server's cache was used (RFC 9211)"),
        )),
        PageProblems,
    ))]
pub(crate) async fn list_groups(
    State(shop): State<Arc<Shop>>,
    caller: Caller,
    request: CacheHeaders,
    parameters: Parameters,
) -> Result<Response, Problem> {
    let any_status = can_read_inactive(&caller);
    let mut limit = None;
    let mut cursor = None;
    for (name, value) in parameters {
        match name.as_str() {
            "limit" => once(&mut limit, &name, number(&name, &value)?)?,
            "cursor" => once(&mut cursor, &name, value)?,
            _ => return Err(unknown(&name)),
        }
    }
    let load = || {
        let catalog = shop.products.catalog().clone();
        let cursor = cursor.clone();
        async move {
            json(
                &catalog
                    .list_groups(any_status, limit, cursor.as_deref())
                    .await?,
            )
        }
    };
    let key = ListKey::Groups {
        any_status,
        limit,
        cursor: cursor.clone(),
    };
    cached_list(&shop, &caller, &request, &key, load).await
}
