//! The JSON form of a stock level, and its entity tag.

use axum::response::Response;
use serde::Serialize;
use stanchion_catalog::Product;
use stanchion_kernel::Timestamp;
use stanchion_stock::{Line, StockRow, Units};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_web::conditional::versioned;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use crate::Shop;
use crate::availability::Supply;
use crate::problems::to_problem;
use crate::routes::replay::once_in_stock;

/// The stock level of a SKU.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = Stock)]
pub(crate) struct StockView {
    /// The SKU.
    sku: String,
    /// `track_stock` of the product; only in responses to `GET`. If it is `false`, the product is available whatever its units.
    #[serde(skip_serializing_if = "Option::is_none")]
    track_stock: Option<bool>,
    /// Units at all locations, including reserved ones. Sold backorders can make it negative.
    on_hand: i64,
    /// Reserved units.
    reserved: i64,
    /// Units that are on hand and not reserved; negative if more are owed. For a bundle, the number that the available units of its
    /// counted components make up.
    available: i64,
    /// Units that `default` has promised beyond its stock.
    shortfall: i64,
    /// Largest shortfall that reservations may cause.
    backorder_limit: i64,
    /// The locations at which units are on hand, reserved or owed: `default` first, then by code.
    locations: Vec<LocationLevel>,
    /// The contents of a bundle, which has no units of its own.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    components: Vec<Line>,
    /// Number of movements of this SKU.
    version: i64,
    /// Largest number of available units that is announced as low; 0 announces only sold-out stock.
    low_stock: i64,
    /// Time of the last movement, by the database's clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    updated_at: Option<Timestamp>,
}

/// The units of a SKU at one location.
#[derive(Serialize, ToSchema)]
struct LocationLevel {
    /// Code of the location.
    location: String,
    /// Units at the location, including reserved ones.
    on_hand: i64,
    /// Reserved units.
    reserved: i64,
    /// Units that are on hand and not reserved. Only `default` can have fewer than 0.
    available: i64,
}

impl StockView {
    /// The stock level of a product. It has no row before its first receipt.
    pub(super) fn of(product: Product, supply: &Supply) -> Self {
        let own = supply
            .row(&product.sku)
            .cloned()
            .map(Self::from)
            .unwrap_or_default();
        Self {
            available: supply
                .available_bundles(&product.sku)
                .unwrap_or(own.available),
            sku: product.sku,
            track_stock: Some(product.track_stock),
            ..own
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
            on_hand: units.on_hand,
            reserved: units.reserved,
            available: units.available(),
        };
        Self {
            available: row.available(),
            shortfall: row.shortfall(),
            backorder_limit: row.backorder_limit,
            locations: row.locations().map(level).collect(),
            components: row.components,
            on_hand: row.on_hand,
            reserved: row.reserved,
            version: row.version,
            low_stock: row.low_stock,
            updated_at: (row.version > 0).then_some(row.updated_at),
            sku: row.sku,
            track_stock: None,
        }
    }
}
