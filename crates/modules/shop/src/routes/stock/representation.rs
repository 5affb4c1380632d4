//! The JSON form of a stock level, and its entity tag.

use std::collections::HashMap;

use axum::response::Response;
use serde::Serialize;
use stanchion_catalog::{Product, Status};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::{Line, StockRow, Units};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_web::auth::Caller;
use stanchion_web::conditional::versioned;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use crate::availability::Supply;
use crate::problems::to_problem;
use crate::routes::replay::once_in_stock;
use crate::routes::visibility::can_read;
use crate::{Availability, Shop, ShopError};

/// Number of products that are read at once. Each can be large.
const CHUNK: usize = 50;

/// The stock level of a SKU.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = Stock)]
pub(crate) struct StockView {
    /// The SKU.
    sku: String,
    /// The product; only in responses to `GET`. For callers without `catalog:write`, it is missing unless it is active.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    product: Option<ProductLabel>,
    /// Whether a unit can be ordered; only in responses to `GET`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    availability: Option<Availability>,
    /// The product's `track_stock`; only in responses to `GET`. If it is `false`, the product is available regardless of its units.
    #[serde(skip_serializing_if = "Option::is_none")]
    track_stock: Option<bool>,
    /// Units on the shelves of all sellable locations, including those that are promised and not shipped.
    on_hand: i64,
    /// Units that are promised to carts.
    held: i64,
    /// Units that are paid for and not shipped yet.
    confirmed: i64,
    /// The sum of `held` and `confirmed`.
    reserved: i64,
    /// `on_hand` minus `reserved`; negative if more is promised than there is. For a bundle, the number of bundles that can be made from
    /// the available units of its tracked components.
    available: i64,
    /// The part of `reserved` that has no location yet. These units get one when they ship.
    backordered: i64,
    /// Units that are missing: promised at a location beyond its stock, or in total beyond the stock and the backorder limit.
    shortage: i64,
    /// Units at locations that are not sellable. They are in none of the other totals.
    unsellable: i64,
    /// Number of units that may be promised beyond the stock.
    backorder_limit: i64,
    /// The locations at which units are on hand or promised: `default` first, then the other sellable ones by code, and then the rest.
    locations: Vec<LocationLevel>,
    /// The contents of a bundle, which has no units of its own.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    components: Vec<Line>,
    /// Number of movements of this SKU.
    version: i64,
    /// Stock is reported as low when this many units or fewer are available. With 0, only sold-out stock is reported.
    low_stock: i64,
    /// Whether `low_stock` was set for this SKU. Otherwise it follows `/v1/stock-settings`.
    has_own_low_stock: bool,
    /// Time of the last movement, by the database's clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    updated_at: Option<Timestamp>,
}

/// Details that help a person recognize a SKU's product.
#[derive(Serialize, ToSchema)]
struct ProductLabel {
    /// Id of the product.
    id: Uuid,
    /// Name.
    name: String,
    /// Status.
    status: Status,
    /// The values of its options, in their order.
    #[schema(example = json!(["M", "Blue"]))]
    option_values: Vec<String>,
    /// Barcode.
    #[serde(skip_serializing_if = "Option::is_none")]
    barcode: Option<String>,
    /// URL of the smallest rendition of its first image.
    #[serde(skip_serializing_if = "Option::is_none")]
    thumbnail_url: Option<String>,
}

impl From<Product> for ProductLabel {
    fn from(product: Product) -> Self {
        let attributes = serde_json::to_value(&product.attributes).unwrap_or_default();
        let value = |name: &String| {
            let value = attributes.get(name)?;
            Some(
                value
                    .as_str()
                    .map_or_else(|| value.to_string(), str::to_owned),
            )
        };
        let thumbnail = product.images.into_iter().find_map(|image| {
            image
                .renditions
                .into_iter()
                .min_by_key(|rendition| (rendition.width, rendition.bytes))
        });
        Self {
            id: product.id,
            name: product.name,
            status: product.status,
            option_values: product.options.iter().filter_map(value).collect(),
            barcode: product.barcode,
            thumbnail_url: thumbnail.map(|rendition| rendition.url),
        }
    }
}

/// The units of a SKU at one location.
#[derive(Default, Serialize, ToSchema)]
struct LocationLevel {
    /// Code of the location.
    location: String,
    /// Whether its units are for sale.
    sellable: bool,
    /// Units on the shelf, including those that are promised and not shipped.
    on_hand: i64,
    /// Units that are promised to carts.
    held: i64,
    /// Units that are paid for and not shipped yet.
    confirmed: i64,
    /// The sum of `held` and `confirmed`.
    reserved: i64,
    /// `on_hand` minus `reserved`; negative if the location is short, and 0 if it is not sellable.
    available: i64,
}

impl StockView {
    /// Reads the stock levels of products, in the order of `skus`; `None` for a SKU without a product.
    pub(super) async fn read(
        shop: &Shop,
        caller: &Caller,
        skus: &[&str],
    ) -> Result<Vec<Option<Self>>, ShopError> {
        let catalog = shop.products.catalog();
        let mut views = Vec::new();
        for skus in skus.chunks(CHUNK) {
            let products = catalog.products_by_sku(skus, usize::MAX).await?;
            let supply = Supply::read(
                &shop.products,
                skus.iter().map(|sku| (*sku).to_owned()).collect(),
            )
            .await?;
            let ids: Vec<_> = products
                .iter()
                .flatten()
                .map(|product| product.id)
                .collect();
            // Only a read by id has the images. It leaves out unreadable products.
            let shown = catalog
                .products(&ids)
                .await?
                .into_iter()
                .filter(|product| can_read(caller, product.status));
            let mut labels: HashMap<_, _> = shown
                .map(|product| (product.id, ProductLabel::from(product)))
                .collect();
            let mut view = |product: Product| Self {
                product: labels.remove(&product.id),
                ..Self::of(product, &supply)
            };
            views.extend(products.into_iter().map(|product| product.map(&mut view)));
        }
        // A product has no row before its first receipt.
        let new: Vec<_> = views
            .iter_mut()
            .flatten()
            .filter(|view| view.version == 0)
            .collect();
        if !new.is_empty() {
            let default = shop.sales.default_threshold().get().await?;
            for view in new {
                view.low_stock = default.low_stock;
            }
        }
        Ok(views)
    }

    fn of(product: Product, supply: &Supply) -> Self {
        let own = supply
            .row(&product.sku)
            .cloned()
            .map(Self::from)
            .unwrap_or_default();
        Self {
            available: supply
                .available_bundles(&product.sku)
                .unwrap_or(own.available),
            availability: Some(supply.exact(&product)),
            sku: product.sku,
            track_stock: Some(product.track_stock),
            ..own
        }
    }

    pub(super) fn with_availability(self, availability: Availability) -> Self {
        Self {
            availability: Some(availability),
            ..self
        }
    }

    /// The response with its entity tag.
    pub(super) fn respond(self, shop: &Shop) -> Response {
        versioned(&shop.host, &self.sku, Some(self.version), &self)
    }
}

/// Runs a change that responds with the new stock level, unless its idempotency key has an outcome.
pub(super) async fn change_once(
    shop: &Shop,
    key: Option<IdempotencyKey>,
    change: impl AsyncFnOnce(Option<IdempotencyKey>) -> Result<StockRow, Problem>,
) -> Result<Response, Problem> {
    let respond = |row| StockView::from(row).respond(shop);
    let change = async |key| change(key).await.map(respond);
    let replay = async |outcome| StockRow::try_from(outcome).map(respond).map_err(to_problem);
    once_in_stock(shop, key, change, replay).await
}

impl From<StockRow> for StockView {
    fn from(row: StockRow) -> Self {
        let level = |(location, units): (&str, Units)| LocationLevel {
            location: location.to_owned(),
            sellable: true,
            on_hand: units.on_hand,
            held: units.held(),
            confirmed: units.confirmed,
            reserved: units.reserved,
            available: units.available(),
        };
        let unsellable = row
            .unsellable
            .iter()
            .map(|(location, on_hand)| LocationLevel {
                location: location.clone(),
                on_hand: *on_hand,
                ..LocationLevel::default()
            });
        Self {
            held: row.held(),
            confirmed: row.confirmed,
            available: row.available(),
            backordered: row.backorders.reserved,
            shortage: row.shortage(),
            unsellable: row.unsellable.values().sum(),
            backorder_limit: row.backorder_limit,
            locations: row.locations().map(level).chain(unsellable).collect(),
            components: row.components,
            on_hand: row.on_hand,
            reserved: row.reserved,
            version: row.version,
            low_stock: row.low_stock,
            has_own_low_stock: row.has_own_low_stock,
            updated_at: (row.version > 0).then_some(row.updated_at),
            sku: row.sku,
            product: None,
            availability: None,
            track_stock: None,
        }
    }
}
