//! The data types of the ledger.

mod former_sku;
mod held_line;
mod lines;
mod location;
mod movement;
mod outcome;
mod reservation;
mod row;
mod totals;

pub use former_sku::FormerSku;
pub(crate) use held_line::StoredLine;
pub use held_line::{Allocation, HeldLine};
pub(crate) use lines::is_sku;
pub use lines::{
    Line, Lines, LinesError, MAX_BUNDLES, MAX_CART_SKUS, MAX_COMPONENTS, MAX_LINES, MAX_QUANTITY,
    MAX_SKU, OrderLine,
};
pub use location::{BACKORDER, DEFAULT_LOCATION, Location, MAX_LOCATION_CODE, MAX_LOCATIONS};
pub use movement::{LedgerEntry, Movement, MovementKind};
pub use outcome::{AmbiguousLine, Outcome, Refusal, Short};
pub use reservation::{Reservation, State};
pub use row::{Level, MAX_ON_HAND, StockRow, Units};
pub use totals::LineTotals;
pub(crate) use totals::OrderedLine;
