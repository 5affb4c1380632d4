use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::response::{IntoResponse as _, Response};
use serde::{Deserialize, Serialize};
use stanchion_catalog::{
    Catalog, CatalogError, Fallbacks, FoundVariant, Image, LabelGroup, LanguageTag, Market,
    Markets, Money, OptionValues, PartialPriorPrice, Price, PricedVariants, PriorPrice,
    ProductLink, normalize_sku,
};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_shop::access::{can_read, find_market};
use stanchion_shop::problems::to_problem;
use stanchion_shop::{Availability, Supply};
use stanchion_stock::{Line, Location, MAX_QUANTITY, StockRow, pipeline};
use stanchion_store::Backend;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::{Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use super::locale::read_fallbacks;
use crate::Storefront;
use crate::problems::AvailabilityProblems;

/// Largest number of SKUs in a request.
const MAX_SKUS: usize = 100;
/// Error for a request with no SKU or with too many.
const INVALID_SKU_COUNT: &str = "`sku` must occur 1 to 100 times";
/// Error for quantities that are out of bounds, or do not match the SKUs.
const INVALID_QUANTITY: &str =
    "`quantity` must be from 1 to 1000000000, and occur once for each `sku` or not at all";
/// Error for a location that is unknown or private.
const INVALID_LOCATION: &str =
    "`location` must be the code of a location that is marked as `public`";
/// Largest number of units of a SKU that a caller without `stock:read` may ask for. Otherwise a few
/// requests would reveal any stock.
const MAX_PUBLIC_UNITS: i64 = 10;

/// Prices and availability of variants.
#[derive(Serialize, ToSchema)]
pub(crate) struct OfferList {
    /// Variants in the order of the request, without unknown SKUs.
    items: Vec<Offer>,
}

/// Price and availability of a variant.
#[derive(Serialize, ToSchema)]
struct Offer {
    /// The SKU.
    sku: String,
    /// Id of the variant.
    variant_id: Uuid,
    product: ProductLink,
    /// The variant's value for each option.
    #[schema(value_type = std::collections::BTreeMap<String, String>, example = json!({"Size": "M"}))]
    options: OptionValues,
    /// With the parameter `locale`: the tag of the best locale that the shop has for it, or `und`
    /// if all texts are originals.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    locale: Option<String>,
    /// With the parameter `locale`: translations of `options`, by their names.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    labels: Option<BTreeMap<String, LabelGroup>>,
    price: Price,
    /// With `details=true`: the lowest price of the 30 days before the sale began. It is missing
    /// unless the variant has been public since the start of those days.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    lowest_prior_price: Option<Money>,
    /// With `details=true`, in place of `lowest_prior_price` for a variant that is new or was
    /// hidden for a week or more.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    partial_prior_price: Option<PartialPriorPrice>,
    availability: Availability,
    /// When the variant should be in stock again; only while it is on backorder, and the merchant's
    /// date has not passed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime, nullable = false)]
    restock_expected_at: Option<Timestamp>,
    /// With `quantity`: whether a new cart could reserve that many now, including backorders.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    can_order: Option<bool>,
    /// The contents of a bundle, without the variants that the caller cannot read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    components: Vec<Line>,
    /// With `details=true`: the first ready image that shows the variant, or else the first one of
    /// its product.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    image: Option<Image>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct AvailabilityQuery {
    /// One to 100 SKUs
    #[param(min_items = 1, max_items = 100)]
    sku: Vec<String>,
    /// The wanted quantity of each `sku`, in the same order. More than 10 units, also of one
    /// component of several bundles, require the scope `stock:read`
    #[serde(default)]
    #[param(max_items = 100)]
    quantity: Vec<i64>,
    /// Whether to include each item's `image`, and its `lowest_prior_price` or
    /// `partial_prior_price`
    #[serde(default)]
    details: bool,
    /// Code of a public location. `availability` and `can_order` then refer to a cart that is
    /// restricted to it, and so cannot backorder
    location: Option<String>,
    /// Key of a market. Prices are then in its currency, and variants that are not for sale there
    /// are left out
    market: Option<String>,
    /// A language tag such as `fr-CH`. The products' names are then translated, and each item has
    /// `labels`
    #[param(value_type = Option<String>)]
    locale: Option<LanguageTag>,
}

impl QueryParameters for AvailabilityQuery {
    fn error_detail(name: &str) -> Option<String> {
        match name {
            "sku" => Some(INVALID_SKU_COUNT.to_owned()),
            "quantity" => Some(INVALID_QUANTITY.to_owned()),
            _ => None,
        }
    }
}

impl AvailabilityQuery {
    fn check(&self) -> Result<(), Problem> {
        let is_valid = |quantity| (1..=MAX_QUANTITY).contains(quantity);
        let is_paired = self.quantity.is_empty() || self.quantity.len() == self.sku.len();
        let detail = if self.sku.len() > MAX_SKUS {
            INVALID_SKU_COUNT
        } else if !is_paired || !self.quantity.iter().all(is_valid) {
            INVALID_QUANTITY
        } else {
            return Ok(());
        };
        Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail))
    }
}

/// Get prices and availability, for example for a cart
///
/// The response comes from the database, not from a cache, and the database's clock decides whether
/// a sale applies. Callers without `catalog:write` see only variants that are for sale. Each
/// `quantity` is checked on its own, so only a reservation shows whether there is enough for a
/// bundle and for one of its components together.
#[utoipa::path(get, path = "/v1/availability", tag = "catalog",
    params(AvailabilityQuery),
    responses((status = 200, description = "Prices and availability", body = OfferList), AvailabilityProblems))]
pub(crate) async fn get_availability(
    State(storefront): State<Arc<Storefront>>,
    caller: Caller,
    Query(query): Query<AvailabilityQuery>,
) -> Result<Response, Problem> {
    query.check()?;
    let skus: Vec<String> = query.sku.iter().cloned().map(normalize_sku).collect();
    let catalog = storefront.shop.catalog();
    let locale = read_fallbacks(catalog, query.locale.as_ref(), &caller).await?;
    let (location, found) = tokio::join!(
        public_location(&storefront, query.location.as_deref()),
        read(
            &storefront,
            &skus,
            query.market.as_deref(),
            locale.as_ref(),
            query.details
        )
    );
    let location = location?;
    let (priced, mut rows) = found.map_err(to_problem)?;
    let market = readable_market(catalog, &caller, &query, &priced).await?;
    let market = market.as_deref();
    let (variants, quantities): (Vec<FoundVariant>, Vec<Option<i64>>) = priced
        .variants
        .into_iter()
        .enumerate()
        .filter_map(|(at, found)| Some((found?, query.quantity.get(at).copied())))
        .filter(|(found, _)| can_read(&caller, found.status()) && !found.is_unreadable)
        .filter(|(found, _)| market.is_none_or(|market| found.variant.is_for_sale_in(market)))
        .unzip();
    let prior = match priced.prior {
        None if query.details => {
            let all = variants.iter().map(|found| &found.variant).collect();
            catalog.prior_prices(all).await?
        }
        prior => prior.unwrap_or_default(),
    };
    let skus = variants
        .iter()
        .map(|found| found.variant.fields.sku.clone());
    let skus: Vec<String> = skus.collect();
    rows.retain(|row| skus.contains(&row.sku));
    let supply = Supply::with_components(catalog, storefront.shop.stock(), rows).await;
    let supply = supply.map_err(to_problem)?;
    if !caller.scopes.allows(Scope::StockRead) {
        check_public(&supply, &skus, &quantities)?;
    }
    let now = storefront.shop.host().clock.now();
    let items = variants
        .into_iter()
        .zip(quantities)
        .map(|(found, quantity)| {
            let components = supply.components(&found.variant.fields.sku);
            let readable = components
                .filter(|(_, status)| status.is_some_and(|status| can_read(&caller, status)));
            let availability = supply.for_quantity(&found.variant.fields, 1, location.as_ref());
            let restock_expected_at = match availability {
                Availability::Backorder => supply.restock_expected_at(&found.variant.fields, now),
                _ => None,
            };
            let price = match market {
                Some(market) => found.variant.price_in(market),
                None => found.variant.price.clone(),
            };
            let prior_price = prior.get(&found.variant, market);
            let options = found
                .variant
                .fields
                .options
                .iter()
                .map(|(name, value)| (name.as_str(), value));
            Offer {
                locale: locale.as_ref().map(|locale| locale.tag().to_owned()),
                labels: locale.as_ref().map(|locale| locale.labels_for(options)),
                price,
                product: found.product.clone(),
                image: found.image.clone(),
                availability,
                restock_expected_at,
                can_order: quantity
                    .map(|quantity| supply.can_order(&found, quantity, location.as_ref())),
                components: readable.map(|(component, _)| component.clone()).collect(),
                sku: found.variant.fields.sku,
                variant_id: found.variant.id,
                options: found.variant.fields.options,
                lowest_prior_price: prior_price.as_ref().and_then(PriorPrice::complete),
                partial_prior_price: prior_price.as_ref().and_then(PriorPrice::partial),
            }
        });
    let list = OfferList {
        items: items.collect(),
    };
    Ok(([(CACHE_CONTROL, "private, no-cache")], Json(list)).into_response())
}

/// Returns the requested market if the caller may see it, with its previous values if a prior price
/// needs them.
async fn readable_market(
    catalog: &Catalog,
    caller: &Caller,
    query: &AvailabilityQuery,
    priced: &PricedVariants,
) -> Result<Option<Arc<Market>>, Problem> {
    let Some(key) = &query.market else {
        return Ok(None);
    };
    let markets: Markets = match priced.market.clone() {
        Some(market) => std::iter::once(market).collect(),
        // Even a request without any known SKU must learn that its market is wrong.
        None => catalog.markets().await?,
    };
    let mut market = find_market(&markets, key, caller)?;
    let is_on_sale = |found: &FoundVariant| found.variant.price_in(&market).compare_at.is_some();
    if query.details && priced.variants.iter().flatten().any(is_on_sale) {
        market = Arc::new(catalog.with_previous_values(&market).await?);
    }
    Ok(Some(market))
}

/// Finds the requested location. A private one gets the same error as an unknown one, so that
/// shoppers cannot discover it.
async fn public_location(
    storefront: &Storefront,
    code: Option<&str>,
) -> Result<Option<Location>, Problem> {
    let Some(code) = code else { return Ok(None) };
    let all = storefront
        .shop
        .locations()
        .list()
        .await
        .map_err(to_problem)?;
    match all
        .into_iter()
        .find(|location| location.public && location.code == code)
    {
        Some(location) => Ok(Some(location)),
        None => Err(Problem::new(ProblemKind::BAD_REQUEST).detail(INVALID_LOCATION)),
    }
}

/// Reads the variants and stock rows of SKUs, whether or not the caller may see them. On
/// PostgreSQL, that is one round trip.
async fn read(
    storefront: &Storefront,
    skus: &[String],
    market: Option<&str>,
    locale: Option<&Fallbacks>,
    details: bool,
) -> Result<(PricedVariants, Vec<StockRow>), CatalogError> {
    let catalog = storefront.shop.catalog();
    // PostgreSQL rejects the character NUL, so no SKU contains it.
    let storable: Vec<String> = skus
        .iter()
        .filter(|sku| !sku.contains('\0'))
        .cloned()
        .collect();
    let skus: Vec<&str> = skus.iter().map(String::as_str).collect();
    if let Backend::Postgres(postgres) = storefront.shop.host().store.backend() {
        let rows = pipeline::levels(&storable);
        return Ok(catalog
            .priced_variants_with(postgres, &skus, market, locale, details, rows)
            .await?);
    }
    let priced = catalog
        .priced_variants(&skus, market, locale, details)
        .await?;
    Ok((priced, storefront.shop.stock().rows(storable).await?))
}

/// Rejects the quantities that reveal too much. One bundle of any size is allowed, because its
/// `availability` reveals that already.
fn check_public(
    supply: &Supply,
    wanted: &[String],
    quantities: &[Option<i64>],
) -> Result<(), Problem> {
    let mut skus = Vec::new();
    for (sku, quantity) in wanted.iter().zip(quantities) {
        let components = supply.components(sku);
        let largest = components.map(|(component, _)| component.quantity).max();
        let max_quantity = (MAX_PUBLIC_UNITS / largest.unwrap_or(1).max(1)).max(1);
        if *quantity > Some(max_quantity) {
            skus.push(sku.clone());
        }
    }
    if skus.is_empty() {
        return Ok(());
    }
    let detail = "a quantity of more than 10 units requires the scope `stock:read`: ask for fewer, or try a reservation";
    Err(forbidden(Scope::StockRead)
        .detail(detail)
        .with("skus", skus))
}
