use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use stanchion_catalog::Product;
use stanchion_stock::{Level, Stock, StockRow};
use stanchion_store::StoreError;
use utoipa::ToSchema;

/// Stock level of a SKU as shoppers see it, without counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Availability {
    /// More units are available than the threshold `low_stock`, or the product does not track its stock.
    InStock,
    /// At least one unit is available, but no more than `low_stock`.
    Low,
    /// No unit is available.
    SoldOut,
}

impl From<Level> for Availability {
    fn from(level: Level) -> Self {
        match level {
            Level::Enough => Self::InStock,
            Level::Low => Self::Low,
            Level::SoldOut => Self::SoldOut,
        }
    }
}

impl Availability {
    /// Returns the availability of a tracked SKU. Without a row, it has never received stock and is sold out.
    pub fn of(row: Option<&StockRow>) -> Self {
        row.map_or(Level::SoldOut, StockRow::level).into()
    }

    /// Returns the availability of a product with this row.
    pub(crate) fn of_product(product: &Product, row: Option<&StockRow>) -> Self {
        if product.track_stock {
            Self::of(row)
        } else {
            Self::InStock
        }
    }

    /// Reads the availability of each product, in order.
    pub(crate) async fn read(stock: &Stock, products: &[Product]) -> Result<Vec<Self>, StoreError> {
        let rows = stock
            .rows(products.iter().map(|product| product.sku.clone()).collect())
            .await?;
        let rows: HashMap<&String, &StockRow> = rows.iter().map(|row| (&row.sku, row)).collect();
        Ok(products
            .iter()
            .map(|product| Self::of_product(product, rows.get(&product.sku).copied()))
            .collect())
    }
}
