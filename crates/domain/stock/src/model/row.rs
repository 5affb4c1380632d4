use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;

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
    pub(crate) fn level(&self) -> Level {
        match self.available() {
            0 => Level::SoldOut,
            few if few <= self.low_stock => Level::Low,
            _ => Level::Enough,
        }
    }
}

/// The stock level. The change feed announces when it changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Level {
    SoldOut,
    Low,
    Enough,
}

impl Level {
    /// Returns the `state` in the change feed.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::SoldOut => "out",
            Self::Low => "low",
            Self::Enough => "available",
        }
    }
}
