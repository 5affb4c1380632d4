#![doc = include_str!("../README.md")]

mod audit;
pub mod backend;
pub mod batch_queue;
mod builder;
mod bundle_hints;
pub mod command;
mod config;
#[cfg(feature = "conformance")]
pub mod conformance;
mod count_times;
pub mod decide;
mod engine;
mod error;
mod former_skus;
pub mod history;
mod last_sale;
mod later;
mod locations;
mod locked_rows;
mod model;
mod observe;
mod request;
mod reservation_movements;
mod retention;
mod sales;
mod stock;
mod strategy;
mod sweep;
mod threshold;
mod uncounted_shipments;

pub use audit::{Breach, Finding};
#[doc(hidden)]
pub use backend::postgres::pipeline;
pub use builder::StockBuilder;
pub use config::{StockConfig, UncountedSkus};
pub use count_times::CountTimes;
pub use decide::{
    COMPONENT_TOPIC, ORDER_TOPIC, QUANTITY_TOPIC, RESERVATION_TOPIC, SHORTAGE_TOPIC, TOPIC,
};
pub use error::{Invalid, StockError};
pub use former_skus::DeletedVariant;
pub use last_sale::time_since_last_sale;
pub use later::{LaterMovements, LedgerTail};
pub use locations::{LocationEdit, Locations, MAX_LOCATION_NAME};
pub use model::{
    Allocation, AmbiguousLine, BACKORDER, DEFAULT_LOCATION, FormerSku, HeldLine, LedgerEntry,
    Level, Line, LineTotals, Lines, LinesError, Location, MAX_BUNDLES, MAX_CART_SKUS,
    MAX_COMPONENTS, MAX_LINES, MAX_LOCATION_CODE, MAX_LOCATIONS, MAX_ON_HAND, MAX_QUANTITY,
    MAX_SKU, Movement, MovementKind, OrderLine, Outcome, Refusal, Reservation, Short, State,
    StockRow, Units,
};
pub use request::{
    Adjust, Amend, Configure, Confirm, Count, Expire, Fulfill, MAX_COUNT_AGE, MAX_REASON,
    MAX_REFERENCE, Release, Reserve, Return, Transfer, Unfulfill,
};
pub use reservation_movements::{ReservationMovement, ReservationMovements};
pub use retention::{MIN_RETENTION, OpeningBalance, Removed, Retention};
pub use sales::{Calendar, Day, RATE_DAYS, SalesProgress, SalesTotals};
pub use stanchion_kernel::{Timestamp, Uuid};
pub use stanchion_store::idempotency::IdempotencyKey;
pub use stanchion_store::{Store, StoreConfig, StoreError, Transaction, Tx};
pub use stock::{
    COUNT_CHUNK, Counted, MIGRATIONS, Page, ReservationCursor, ReservationFilter, RowChange, Stock,
};
pub use strategy::Strategy;
pub use threshold::{DefaultThreshold, Defaults, Threshold};
