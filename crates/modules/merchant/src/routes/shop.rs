//! The settings of the whole shop.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_catalog::currency;
use stanchion_shop::problems::to_problem;
use stanchion_web::extract::Strict;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use crate::Merchant;
use crate::problems::PutShopProblems;

/// The shop.
#[derive(Serialize, ToSchema)]
#[schema(as = Shop)]
pub(crate) struct ShopDocument {
    /// ISO 4217 code of the shop's own currency; `null` until it is set here or by the first
    /// product.
    #[schema(required = true, example = "EUR")]
    currency: Option<String>,
    /// Number of decimal places of that currency by ISO 4217, for converting an amount that a user
    /// has typed to minor units.
    #[schema(required = true, maximum = 3, example = 2)]
    decimals: Option<u32>,
    /// Address of a product's page in the storefront, with `{slug}` in place of its slug; omitted
    /// unless `catalog.product_url` is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, example = "https://shop.example/products/{slug}")]
    product_url: Option<String>,
}

/// The writable fields of the shop.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ShopInput {
    /// Active ISO 4217 currency code.
    #[schema(pattern = "^[A-Z]{3}$", example = "EUR")]
    currency: String,
    /// Ignored, so that you can send back the response to a `GET`.
    #[serde(default, rename = "decimals")]
    _decimals: Option<u32>,
    /// Ignored, like `decimals`.
    #[serde(default, rename = "product_url")]
    _product_url: Option<String>,
}

impl ShopDocument {
    fn new(merchant: &Merchant, currency: Option<String>) -> Self {
        let decimals = currency.as_deref().map(currency::decimals);
        let product_url = merchant.shop.settings().catalog.product_url.as_ref();
        Self {
            currency,
            decimals,
            product_url: product_url.map(|url| url.reveal().to_owned()),
        }
    }
}

/// Get the shop's currency
#[utoipa::path(get, path = "/v1/shop", tag = "catalog",
    responses((status = 200, description = "The shop", body = ShopDocument)))]
pub(crate) async fn get_shop(
    State(merchant): State<Arc<Merchant>>,
) -> Result<Json<ShopDocument>, Problem> {
    let currency = merchant.shop.catalog().currency().await;
    Ok(Json(ShopDocument::new(
        &merchant,
        currency.map_err(to_problem)?,
    )))
}

/// Set the shop's currency
///
/// Prices and the markets' rates depend on this currency, so it cannot change while a product or a
/// market exists.
#[utoipa::path(put, path = "/v1/shop", tag = "catalog", request_body = ShopInput,
    responses((status = 200, description = "The shop", body = ShopDocument), PutShopProblems))]
pub(crate) async fn put_shop(
    State(merchant): State<Arc<Merchant>>,
    Strict { value: input, .. }: Strict<ShopInput>,
) -> Result<Json<ShopDocument>, Problem> {
    merchant.products.set_currency(&input.currency).await?;
    Ok(Json(ShopDocument::new(&merchant, Some(input.currency))))
}
