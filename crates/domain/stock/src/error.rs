use std::time::Duration;

use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;

use crate::model::{LinesError, Refusal, StockRow};

/// An error of a [`Stock`](crate::Stock) call.
///
/// Nothing has changed, except after [`StoreError::CommitUnknown`]: then the change may have
/// happened.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StockError {
    /// The command was decided and refused. A retry with the same key gets the same refusal.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// Every attempt conflicted with a concurrent write. Neither this call nor an earlier one with
    /// the same idempotency key has changed anything.
    #[error("every attempt conflicted with a concurrent change: try again")]
    Contended {
        /// The current rows, read under their locks.
        rows: Vec<StockRow>,
    },
    /// The stock cannot move to another SKU or be written off while carts hold units.
    #[error("{} units of {} are held by carts", .current.held(), .current.sku)]
    Reserved {
        /// The row, read under its lock.
        current: StockRow,
        /// The time at which the last reservation expires.
        until: Option<Timestamp>,
    },
    /// The location cannot be deleted or change whether it is sellable, because it is the default
    /// one, or because units are on hand or promised there.
    #[error("{}", .sku.as_ref().map_or("the default location always exists and is always sellable".to_owned(), |sku| format!("the location \
        still has units or reservations of {sku}: ship or move its reservations, and transfer or write off its units first")))]
    LocationInUse {
        /// One of the SKUs with units at the location; `None` for the default location.
        sku: Option<String>,
    },
    /// There are [`MAX_LOCATIONS`](crate::MAX_LOCATIONS) locations already.
    #[error("there can be at most 32 locations: delete an unused one first")]
    TooManyLocations,
    /// The command was not decided before its deadline, or its queue is full. Nothing has changed.
    #[error("too many changes are waiting, or another client has locked the stock: try again")]
    Busy {
        /// The time after which to try again.
        retry_after: Duration,
    },
    /// The request is invalid.
    #[error(transparent)]
    Invalid(#[from] Invalid),
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// The reason why a request is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Invalid {
    /// The lines are invalid.
    #[error(transparent)]
    Lines(#[from] LinesError),
    /// The lifetime of a reservation is out of bounds.
    #[error("a reservation's lifetime must be from {shortest:?} to {longest:?}")]
    Ttl {
        /// Shortest lifetime.
        shortest: Duration,
        /// Longest lifetime.
        longest: Duration,
    },
    /// The SKU is empty or too long, or contains a NUL.
    #[error("a SKU must have 1 to 64 characters")]
    Sku,
    /// A SKU would be renamed to itself.
    #[error("the new SKU must differ from the old one")]
    SameSku,
    /// The code of a location is invalid, so that no such location can exist.
    #[error(
        "a location code must have 1 to 32 lowercase letters, digits, `-` and `_`, and begin with a letter or a digit"
    )]
    Location,
    /// The locations of a reservation are too many, or one of them is repeated.
    #[error("a reservation can list up to 32 locations, without duplicates")]
    Locations,
    /// The name of a location is empty or too long, or contains a NUL.
    #[error("a location name must have 1 to 200 characters")]
    LocationName,
    /// A transfer has the same source and destination.
    #[error("a transfer needs two different locations")]
    SameLocation,
    /// The quantity of a transfer is not positive, or too large.
    #[error("a transfer must move 1 to 1000000000000 units")]
    Quantity,
    /// The backorder limit is negative or too large.
    #[error("a backorder limit must be from 0 to 1000000000 units")]
    BackorderLimit,
    /// A bundle has too many components, or contains itself.
    #[error("a bundle can have at most 16 components, and cannot contain itself")]
    Components,
    /// The change of an adjustment is 0 or too large.
    #[error("an adjustment must add or remove 1 to 1000000000000 units")]
    Delta,
    /// The reason is empty or too long.
    #[error("a reason must have 1 to 200 characters")]
    Reason,
    /// The reference is empty or too long, or contains a NUL.
    #[error("a reference must have 1 to 200 characters")]
    Reference,
    /// A count is too large.
    #[error("a count must be at most 1000000000000 units, with 0 to 1000000000 unshipped ones")]
    Count,
    /// The threshold is negative or too large.
    #[error("a threshold must be from 0 to 1000000000000 units")]
    Threshold,
    /// The safety stock is out of bounds.
    #[error("the safety stock must be from 0 to 1000000000000 units")]
    SafetyStock,
    /// The retention is shorter than [`MIN_RETENTION`](crate::MIN_RETENTION).
    #[error("the ledger must be kept for at least 45 days")]
    Retention,
    /// The time zone is unknown.
    #[error("the time zone must be an IANA name, such as `Europe/Berlin`")]
    TimeZone,
    /// The idempotency key is empty or too long, or contains a NUL.
    #[error("an idempotency key must have 1 to 255 characters")]
    Key,
}
