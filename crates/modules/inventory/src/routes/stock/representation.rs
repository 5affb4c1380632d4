//! The JSON form of a stock level, and its entity tag.

use axum::response::Response;
use serde::Serialize;
use stanchion_catalog::{FoundVariant, OptionValues, ProductLink};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_shop::access::can_read;
use stanchion_shop::problems::to_problem;
use stanchion_shop::{Availability, ShopError, Supply};
use stanchion_stock::{Line, StockRow, Units};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_web::auth::Caller;
use stanchion_web::conditional::versioned;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use crate::Inventory;
use crate::routes::replay::once_in_stock;
use crate::sales::Wanted;

/// Number of variants that are read at once. Each can be large.
const CHUNK: usize = 50;

/// The stock level of a SKU.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = Stock)]
pub(crate) struct StockView {
    /// The SKU.
    sku: String,
    /// The product; only in responses to `GET`. Callers without `catalog:write` get it only if the
    /// variant is for sale.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    product: Option<ProductLink>,
    /// Id of the variant; only with `product`.
    #[serde(skip_serializing_if = "Option::is_none")]
    variant_id: Option<Uuid>,
    /// The variant's value for each option; only with `product`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<std::collections::BTreeMap<String, String>>, nullable = false, example = json!({"Size": "M"}))]
    options: Option<OptionValues>,
    /// Whether the variant is enabled; only with `product`.
    #[serde(skip_serializing_if = "Option::is_none")]
    enabled: Option<bool>,
    /// The variant's barcode; only with `product`.
    #[serde(skip_serializing_if = "Option::is_none")]
    barcode: Option<String>,
    /// URL of the smallest rendition of the variant's image; only with `product`.
    #[serde(skip_serializing_if = "Option::is_none")]
    thumbnail_url: Option<String>,
    /// Whether a unit can be ordered; only in responses to `GET`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    availability: Option<Availability>,
    /// The variant's `track_stock`; only in responses to `GET`. If it is `false`, the variant is
    /// available regardless of its units.
    #[serde(skip_serializing_if = "Option::is_none")]
    track_stock: Option<bool>,
    /// Units on the shelves of all sellable locations, including those that are promised and not
    /// shipped.
    on_hand: i64,
    /// Units that are promised to carts.
    held: i64,
    /// Units that are paid for and not shipped yet.
    confirmed: i64,
    /// The sum of `held` and `confirmed`.
    reserved: i64,
    /// `on_hand` minus `reserved`; negative if more is promised than there is. For a bundle, the
    /// number of bundles that can be made from the available units of its tracked components.
    available: i64,
    /// The quantity to offer on another sales channel: the most that a new cart could hold, with
    /// backorders and without the safety stock. It is 0 if the variant is not for sale, and
    /// otherwise `null` if its stock is not tracked. Only in responses to `GET`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[expect(
        clippy::option_option,
        reason = "`null` means unlimited, unlike a missing field"
    )]
    #[schema(value_type = Option<i64>)]
    offerable: Option<Option<i64>>,
    /// The part of `reserved` that has no location yet. These units get one when they ship.
    backordered: i64,
    /// Units that are missing: promised at a location beyond its stock, or in total beyond the
    /// stock and the backorder limit.
    shortage: i64,
    /// Units at locations that are not sellable. They are in none of the other totals.
    unsellable: i64,
    /// Number of units that may be promised beyond the stock.
    backorder_limit: i64,
    /// Whether `backorder_limit` falls as units arrive; omitted while it is `false`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    preorder: bool,
    /// When the next delivery is expected; omitted until it is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime, nullable = false)]
    restock_expected_at: Option<Timestamp>,
    /// Number of available units that new carts cannot take, unless the SKU takes backorders;
    /// omitted until the SKU or the shop has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    safety_stock: Option<i64>,
    /// Whether `safety_stock` was set for this SKU; omitted while the SKU follows
    /// `/v1/stock-settings`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    has_own_safety_stock: bool,
    /// The locations at which units are on hand or promised: `default` first, then the other
    /// sellable ones by code, and then the rest.
    locations: Vec<LocationLevel>,
    /// The contents of a bundle, which has no units of its own.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    components: Vec<Line>,
    /// Number of movements of this SKU.
    version: i64,
    /// Stock is reported as low when this many units or fewer are available. With 0, only sold-out
    /// stock is reported.
    low_stock: i64,
    /// Whether `low_stock` was set for this SKU. Otherwise it follows `/v1/stock-settings`.
    has_own_low_stock: bool,
    /// Time of the last movement, by the database's clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    updated_at: Option<Timestamp>,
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
    /// Reads the stock levels of variants, in the order of `skus`; `None` for a SKU without a
    /// variant.
    pub(super) async fn read(
        inventory: &Inventory,
        caller: &Caller,
        skus: &[&str],
    ) -> Result<Vec<Option<Self>>, ShopError> {
        let catalog = inventory.shop.catalog();
        let mut views = Vec::new();
        for skus in skus.chunks(CHUNK) {
            let variants = catalog.variants_by_sku(skus, true).await?;
            let skus: Vec<_> = skus.iter().map(|sku| (*sku).to_owned()).collect();
            let supply = Supply::read(catalog, inventory.shop.stock(), skus).await?;
            for found in variants {
                views.push(found.map(|found| Self::of(found, &supply, caller)));
            }
        }
        // A variant has no row before its first receipt.
        let new: Vec<_> = views
            .iter_mut()
            .flatten()
            .filter(|view| view.version == 0)
            .collect();
        if !new.is_empty() {
            let defaults = inventory.sales.default_threshold().get().await?.defaults;
            for view in new {
                view.low_stock = defaults.low_stock;
                view.safety_stock = Some(defaults.safety_stock).filter(|units| *units > 0);
            }
        }
        Ok(views)
    }

    fn of(found: FoundVariant, supply: &Supply, caller: &Caller) -> Self {
        let is_shown = can_read(caller, found.status()) && !found.is_unreadable;
        let offerable = supply.offerable(&found);
        let fields = found.variant.fields;
        let own = supply
            .row(&fields.sku)
            .cloned()
            .map(Self::from)
            .unwrap_or_default();
        let level = Self {
            available: supply
                .available_bundles(&fields.sku)
                .unwrap_or(own.available),
            availability: Some(supply.exact(&fields)),
            offerable: Some(offerable),
            sku: fields.sku,
            track_stock: Some(fields.track_stock),
            ..own
        };
        if !is_shown {
            return level;
        }
        let renditions = found.image.into_iter().flat_map(|image| image.renditions);
        let thumbnail = renditions.min_by_key(|rendition| (rendition.width, rendition.bytes));
        Self {
            product: Some(found.product),
            variant_id: Some(found.variant.id),
            options: Some(fields.options),
            enabled: Some(fields.enabled),
            barcode: fields.barcode,
            thumbnail_url: thumbnail.map(|rendition| rendition.url),
            ..level
        }
    }

    /// The view of a row whose variant cannot be found, and so cannot be sold.
    pub(super) fn without_variant(row: StockRow) -> Self {
        Self {
            offerable: Some(Some(0)),
            ..Self::from(row)
        }
    }

    pub(super) fn with_availability(self, availability: Availability) -> Self {
        Self {
            availability: Some(availability),
            ..self
        }
    }

    /// The response with its entity tag.
    pub(super) fn respond(self, inventory: &Inventory) -> Response {
        versioned(inventory.shop.host(), &self.sku, Some(self.version), &self)
    }
}

/// Runs a change that responds with the new stock level, unless its idempotency key has an outcome.
pub(super) async fn change_once(
    inventory: &Inventory,
    key: Option<IdempotencyKey>,
    change: impl AsyncFnOnce(Option<IdempotencyKey>) -> Result<StockRow, Problem>,
) -> Result<Response, Problem> {
    let respond = |row| StockView::from(row).respond(inventory);
    let change = async |key, _| change(key).await.map(respond);
    let replay = async |outcome| StockRow::try_from(outcome).map(respond).map_err(to_problem);
    once_in_stock(inventory, Wanted::new(key, None, None), change, replay).await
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
        // A bundle has only the safety stock of its components.
        let has_safety_stock =
            row.components.is_empty() && (row.has_own_safety_stock || row.safety_stock > 0);
        Self {
            held: row.held(),
            confirmed: row.confirmed,
            available: row.available(),
            backordered: row.backorders.reserved,
            shortage: row.shortage(),
            unsellable: row.unsellable.values().sum(),
            backorder_limit: row.backorder_limit,
            preorder: row.preorder,
            restock_expected_at: row.restock_expected_at,
            safety_stock: has_safety_stock.then_some(row.safety_stock),
            has_own_safety_stock: row.has_own_safety_stock,
            locations: row.locations().map(level).chain(unsellable).collect(),
            components: row.components,
            on_hand: row.on_hand,
            reserved: row.reserved,
            version: row.version,
            low_stock: row.low_stock,
            has_own_low_stock: row.has_own_low_stock,
            updated_at: (row.version > 0).then_some(row.updated_at),
            sku: row.sku,
            ..Self::default()
        }
    }
}
