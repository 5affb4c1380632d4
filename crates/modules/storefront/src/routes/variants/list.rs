use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde::{Deserialize, Serialize};
use stanchion_catalog::VariantQuery;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::problems::{PageProblems, to_problem};
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::{Query, QueryParameters};
use stanchion_web::problem::Problem;
use utoipa::{IntoParams, ToSchema};

use super::get::VariantItem;
use crate::routes::caching::CacheHeaders;
use crate::{Storefront, json};

/// A page of variants.
#[derive(Serialize, ToSchema)]
pub(crate) struct VariantList {
    /// Variants by SKU. A page can be short or empty even if more pages follow.
    items: Vec<VariantItem>,
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct VariantsQuery {
    /// Exact SKU; repeat it for up to 200 alternatives
    #[serde(default)]
    sku: Vec<String>,
    /// Exact barcode; repeat it for up to 200 alternatives
    #[serde(default)]
    barcode: Vec<String>,
    /// Maximum number of variants; default 50
    #[param(minimum = 1, maximum = 200)]
    limit: Option<u32>,
    /// `next_cursor` of the previous page
    cursor: Option<String>,
    /// Whether to add each variant's `markets`. Requires `catalog:write`
    #[serde(default)]
    details: bool,
}

impl QueryParameters for VariantsQuery {}

/// List variants
///
/// Use it to find the variant of a SKU or a barcode. Callers without `catalog:write` see only
/// variants that are for sale, and no private fields. The response always comes from the database.
#[utoipa::path(get, path = "/v1/variants", tag = "catalog",
    params(VariantsQuery),
    responses(
        (status = 200, description = "Page of variants", body = VariantList, headers(
            ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
            ("Cache-Control" = String, description = "Caching rules"),
        )),
        PageProblems,
    ))]
pub(crate) async fn list_variants(
    State(storefront): State<Arc<Storefront>>,
    caller: Caller,
    request: CacheHeaders,
    Query(query): Query<VariantsQuery>,
) -> Result<Response, Problem> {
    let details = query.details;
    if details && !can_read_inactive(&caller) {
        return Err(forbidden(Scope::CatalogWrite));
    }
    let query = VariantQuery {
        skus: query.sku,
        barcodes: query.barcode,
        public_only: !can_read_inactive(&caller),
        limit: query.limit,
        cursor: query.cursor,
    };
    let page = storefront.shop.catalog().list_variants(&query).await;
    let page = page.map_err(to_problem)?;
    let items = page.items.into_iter();
    let list = VariantList {
        items: items
            .map(|found| VariantItem::new(&found, &caller, details))
            .collect(),
        next_cursor: page.next_cursor,
    };
    Ok(request.respond_uncached(&storefront, json(&list).map_err(to_problem)?))
}
