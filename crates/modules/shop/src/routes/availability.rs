use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::response::{IntoResponse as _, Response};
use serde::Serialize;
use stanchion_catalog::{Price, Product, normalize_sku};
use stanchion_stock::Line;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Parameters, unknown};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::ToSchema;

use crate::availability::Supply;
use crate::problems::to_problem;
use crate::routes::visibility::can_read;
use crate::{Availability, Shop};

/// Largest number of SKUs in a request.
const MAX_SKUS: usize = 100;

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
}

/// Get prices and availability, for example of a cart
///
/// The response comes from the database, not from a cache. For callers without `catalog:write`, products that are not active are missing.
#[utoipa::path(get, path = "/v1/availability", tag = "catalog",
    params(("sku" = Vec<String>, Query, description = "One to 100 SKUs", min_items = 1, max_items = 100)),
    responses((status = 200, description = "Prices and availability", body = OfferList)))]
pub(crate) async fn get_availability(
    State(shop): State<Arc<Shop>>,
    caller: Caller,
    parameters: Parameters,
) -> Result<Response, Problem> {
    let sku = |(name, value): (String, String)| {
        (name == "sku")
            .then(|| normalize_sku(value))
            .ok_or_else(|| unknown(&name))
    };
    let skus = parameters
        .into_iter()
        .map(sku)
        .collect::<Result<Vec<_>, _>>()?;
    if !(1..=MAX_SKUS).contains(&skus.len()) {
        return Err(
            Problem::new(ProblemKind::BAD_REQUEST).detail("`sku` must occur 1 to 100 times")
        );
    }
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
    let items = products.into_iter().map(|product| {
        let components = supply.components(&product.sku);
        let readable =
            components.filter(|(_, status)| status.is_some_and(|it| can_read(&caller, it)));
        Offer {
            availability: supply.exact(&product),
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
