use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde::{Deserialize, Serialize};
use stanchion_catalog::{Audience, FoundVariant, Image, ProductLink, VariantView};
use stanchion_shop::access::{can_read, can_read_inactive};
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::conditional::body_hash;
use stanchion_web::extract::{Id, Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use crate::etag::etag_of;
use crate::problems::VariantProblems;
use crate::routes::caching::CacheHeaders;
use crate::{Storefront, json};

/// A variant with what is needed to show it alone.
#[derive(Serialize, ToSchema)]
pub(crate) struct VariantItem {
    #[serde(flatten)]
    variant: VariantView,
    /// Its product.
    product: ProductLink,
    /// The first ready image that shows it, or else the first one of its product.
    #[serde(skip_serializing_if = "Option::is_none")]
    image: Option<Image>,
}

impl VariantItem {
    pub(super) fn new(found: &FoundVariant, caller: &Caller, details: bool) -> Self {
        let audience = if can_read_inactive(caller) {
            Audience::Editor
        } else {
            Audience::Public
        };
        let shown = found.shown_to(audience);
        Self {
            variant: if details {
                shown.variant.view_with_markets()
            } else {
                shown.variant.view()
            },
            product: shown.product,
            image: shown.image,
        }
    }
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct VariantQuery {
    /// Whether to add the variant's `markets`. Requires `catalog:write`
    #[serde(default)]
    details: bool,
}

impl QueryParameters for VariantQuery {}

/// Get a variant
///
/// Callers without `catalog:write` see only variants that are for sale, and no private fields. The
/// response always comes from the database; a storefront should read the product, which is cached.
#[utoipa::path(get, path = "/v1/variants/{id}", tag = "catalog",
    params(
        ("id" = stanchion_kernel::Uuid, Path, description = "Id of the variant"),
        VariantQuery,
        ("If-None-Match" = Option<String>, Header, description = "Entity tags of cached versions",
            pattern = r#"^(\*|(W/)?"[!#-~]*")$"#),
    ),
    responses(
        (status = 200, description = "The variant", body = VariantItem, headers(
            ("ETag" = String, description = "Current version of the variant"),
            ("Cache-Control" = String, description = "Caching rules"),
        )),
        (status = 304, description = "The cached version is current"),
        VariantProblems,
    ))]
pub(crate) async fn get_variant(
    State(storefront): State<Arc<Storefront>>,
    Id(id): Id,
    caller: Caller,
    request: CacheHeaders,
    Query(VariantQuery { details }): Query<VariantQuery>,
) -> Result<Response, Problem> {
    if details && !can_read_inactive(&caller) {
        return Err(forbidden(Scope::CatalogWrite));
    }
    let catalog = storefront.shop.catalog();
    let found = catalog.variant(id).await.map_err(to_problem)?;
    let found = found.filter(|found| can_read(&caller, found.status()));
    let found = found.ok_or(ProblemKind::NOT_FOUND)?;
    if found.is_unreadable {
        // Reading the whole product names the fields.
        let product = catalog.product(found.product.id).await;
        product.map_err(to_problem)?;
    }
    let body = json(&VariantItem::new(&found, &caller, details)).map_err(to_problem)?;
    let tag = etag_of(&storefront.shop, Some(id), found.revision, body_hash(&body));
    Ok(request.respond(&storefront, tag, body))
}
