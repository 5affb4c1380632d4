use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use stanchion_store::feed::Change;

/// Largest number of units of a SKU.
pub const MAX_ON_HAND: i64 = 1_000_000_000_000;

/// The stock of a SKU.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StockRow {
    /// The SKU.
    pub sku: String,
    /// Units in the warehouse, including reserved ones; 0 to [`MAX_ON_HAND`].
    pub on_hand: i64,
    /// Reserved units; 0 to `on_hand`.
    pub reserved: i64,
    /// Number of movements of this SKU.
    pub version: i64,
    /// Largest number of available units that is announced as low; 0 announces only sold-out stock.
    pub low_stock: i64,
    /// Time of the last movement, by the database's clock.
    pub updated_at: Timestamp,
}

impl StockRow {
    /// Units that are on hand and not reserved.
    #[must_use]
    pub fn available(&self) -> i64 {
        self.on_hand - self.reserved
    }

    /// The level that the change feed announces.
    #[must_use]
    pub fn level(&self) -> Level {
        match self.available() {
            0 => Level::SoldOut,
            few if few <= self.low_stock => Level::Low,
            _ => Level::Enough,
        }
    }
}

/// The stock level. The change feed announces when it changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// No unit is available.
    SoldOut,
    /// At least one unit is available, but no more than [`StockRow::low_stock`].
    Low,
    /// More units are available.
    Enough,
}

impl Level {
    /// Returns the level that a change of stock in the feed announces.
    #[must_use]
    pub fn of_change(change: &Change) -> Self {
        let is_announced = |level: &Self| change.state.as_deref() == Some(level.as_str());
        let level = [Self::Enough, Self::Low].into_iter().find(is_announced);
        level.unwrap_or(Self::SoldOut)
    }

    /// Returns the `state` in the change feed.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::SoldOut => "out",
            Self::Low => "low",
            Self::Enough => "available",
        }
    }
}
