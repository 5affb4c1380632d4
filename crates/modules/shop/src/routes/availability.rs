use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_catalog::{Price, Product, normalize_sku};
use stanchion_stock::Line;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use crate::availability::Supply;
use crate::problems::to_problem;
use crate::routes::visibility::can_read;
use crate::search::SearchVariant;
use crate::{Availability, Shop};

/// Largest number of SKUs in a request.
const MAX_SKUS: usize = 100;
/// Error for a request with no SKU or with too many.
const INVALID_SKU_COUNT: &str = "`sku` must occur 1 to 100 times";

/// Prices and availability of products.
#[derive(Serialize, ToSchema)]
pub(crate) struct OfferList {
    /// Products in the order of the request, without unknown SKUs.
    items: Vec<Offer>,
}

/// Price and availability of a product.
#[derive(Serialize, ToSchema)]
struct Offer {
    /// The SKU.
    sku: String,
    price: Price,
    /// Crossed-out price in minor units of the currency of `price`.
    #[serde(skip_serializing_if = "Option::is_none")]
    compare_at_amount: Option<i64>,
    availability: Availability,
    /// The contents of a bundle, without the products that the caller cannot read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    components: Vec<Line>,
    /// With `details=true`: the name, the options and the image that a line of a cart shows.
    #[serde(skip_serializing_if = "Option::is_none")]
    variant: Option<SearchVariant>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct AvailabilityQuery {
    /// One to 100 SKUs
    #[param(min_items = 1, max_items = 100)]
    sku: Vec<String>,
    /// Whether to include each item's `variant`, for a cart page
    #[serde(default)]
    details: bool,
}

impl QueryParameters for AvailabilityQuery {
    fn error_detail(name: &str) -> Option<String> {
        (name == "sku").then(|| INVALID_SKU_COUNT.to_owned())
    }
}

/// Get prices and availability, for example for a cart
///
/// The response comes from the database, not from a cache. Callers without `catalog:write` see only active products.
#[utoipa::path(get, path = "/v1/availability", tag = "catalog",
    params(AvailabilityQuery),
    responses((status = 200, description = "Prices and availability", body = OfferList)))]
pub(crate) async fn get_availability(
    State(shop): State<Arc<Shop>>,
    caller: Caller,
    Query(query): Query<AvailabilityQuery>,
) -> Result<Response, Problem> {
    if query.sku.len() > MAX_SKUS {
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(INVALID_SKU_COUNT));
    }
    let has_details = query.details;
    let skus: Vec<String> = query.sku.into_iter().map(normalize_sku).collect();
    let skus: Vec<&str> = skus.iter().map(String::as_str).collect();
    let found = shop
        .products
        .catalog()
        .products_by_sku(&skus, usize::MAX)
        .await;
    let found = found.map_err(to_problem)?.into_iter().flatten();
    let products: Vec<Product> = found
        .filter(|product| can_read(&caller, product.status))
        .filter(|product| shop.products.catalog().check_readable(product).is_ok())
        .collect();
    let supply = Supply::of_products(&shop.products, &products)
        .await
        .map_err(to_problem)?;
    // Only a read by id has the images.
    let ids: Vec<_> = products
        .iter()
        .filter(|_| has_details)
        .map(|product| product.id)
        .collect();
    let detailed = if ids.is_empty() {
        Vec::new()
    } else {
        shop.products
            .catalog()
            .products(&ids)
            .await
            .map_err(to_problem)?
    };
    let items = products.into_iter().map(|product| {
        let detailed = detailed.iter().find(|other| other.id == product.id);
        let components = supply.components(&product.sku);
        let readable =
            components.filter(|(_, status)| status.is_some_and(|status| can_read(&caller, status)));
        Offer {
            availability: supply.exact(&product),
            variant: detailed.map(|product| SearchVariant::new(product, None)),
            components: readable.map(|(component, _)| component.clone()).collect(),
            sku: product.sku,
            price: product.price,
            compare_at_amount: product.compare_at_amount,
        }
    });
    let list = OfferList {
        items: items.collect(),
    };
    Ok(([(CACHE_CONTROL, "private, no-cache")], Json(list)).into_response())
}
