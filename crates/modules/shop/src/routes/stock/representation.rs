//! The JSON form of a stock level, and its entity tag.

use axum::response::Response;
use serde::Serialize;
use stanchion_catalog::Product;
use stanchion_kernel::Timestamp;
use stanchion_stock::StockRow;
use stanchion_web::conditional::versioned;
use utoipa::ToSchema;

use crate::Shop;

/// The stock level of a SKU.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = Stock)]
pub(crate) struct StockView {
    /// The SKU.
    sku: String,
    /// `track_stock` of the product; only in responses to `GET`. If it is `false`, the product is available whatever its units.
    #[serde(skip_serializing_if = "Option::is_none")]
    track_stock: Option<bool>,
    /// Units in the warehouse, including reserved ones.
    on_hand: i64,
    /// Reserved units.
    reserved: i64,
    /// Units that are on hand and not reserved.
    available: i64,
    /// Number of movements of this SKU.
    version: i64,
    /// Largest number of available units that is announced as low; 0 announces only sold-out stock.
    low_stock: i64,
    /// Time of the last movement, by the database's clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    updated_at: Option<Timestamp>,
}

impl StockView {
    /// The stock level of a product. It has no row before its first receipt.
    pub(super) fn of(product: Product, row: Option<StockRow>) -> Self {
        Self {
            sku: product.sku,
            track_stock: Some(product.track_stock),
            ..row.map(Self::from).unwrap_or_default()
        }
    }

    /// The response with its entity tag.
    pub(super) fn respond(self, shop: &Shop) -> Response {
        versioned(&shop.host, &self.sku, Some(self.version), &self)
    }
}

impl From<StockRow> for StockView {
    fn from(row: StockRow) -> Self {
        Self {
            available: row.available(),
            on_hand: row.on_hand,
            reserved: row.reserved,
            version: row.version,
            low_stock: row.low_stock,
            updated_at: Some(row.updated_at),
            sku: row.sku,
            track_stock: None,
        }
    }
}
