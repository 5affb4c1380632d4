use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::{Reservation, StockRow};

/// The result of a command. It is stored with the idempotency key, so that a retry gets the same result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The units are reserved.
    Reserved(Reservation),
    /// The reservation has new lines or a new lifetime.
    Amended(Reservation),
    /// The reservation is committed, released or expired.
    Settled(Reservation),
    /// The row after the change.
    Changed(StockRow),
    /// The row has the counted units already. A missing row has version 0.
    Unchanged(StockRow),
    /// Nothing changed.
    Refused(Refusal),
    /// The command was not decided, because its reservation was amended after the caller had read it. This is never stored.
    Stale,
    /// This attempt changed nothing, but an earlier one with an unknown commit still may. This is never stored.
    InDoubt,
}

/// A line with too few units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Short {
    /// The SKU.
    pub sku: String,
    /// Number of requested units.
    pub requested: i64,
    /// Number of available units, including those that the reservation holds already.
    pub available: i64,
}

/// The reason why a command changed nothing. Its figures were read under the locks of the rows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Refusal {
    /// Too few units are available.
    #[error("not enough units: {}", list(.lines))]
    Insufficient {
        /// All lines with too few units. A SKU without a stock row has none.
        lines: Vec<Short>,
    },
    /// These SKUs have no stock row.
    #[error("unknown SKUs: {}", .skus.join(", "))]
    UnknownSkus {
        /// The SKUs.
        skus: Vec<String>,
    },
    /// The reservation does not exist.
    #[error("there is no reservation {id}")]
    NoReservation {
        /// The requested id.
        id: Uuid,
    },
    /// The reservation was settled in another way, or has expired.
    #[error("the reservation is already {}", .reservation.state)]
    Settled {
        /// The reservation.
        reservation: Reservation,
    },
    /// The reservation does not have the required version.
    #[error("the reservation has changed, and is at version {}", .reservation.version)]
    ReservationChanged {
        /// The current reservation.
        reservation: Reservation,
    },
    /// A commit has more units of a SKU than the reservation.
    #[error("the commit exceeds the reservation: {}", list(.lines))]
    MoreThanReserved {
        /// The lines that are too large. Their `available` is the reserved quantity.
        lines: Vec<Short>,
    },
    /// The row does not have the required version.
    #[error("the stock of {} is at version {}", .current.sku, .current.version)]
    VersionConflict {
        /// The current row.
        current: StockRow,
    },
    /// The quantity on hand is not the one that a count expects.
    #[error("{} units of {} are on hand", .current.on_hand, .current.sku)]
    CountConflict {
        /// The current row.
        current: StockRow,
    },
    /// The change would leave fewer units than are reserved, or more than [`MAX_ON_HAND`](crate::MAX_ON_HAND).
    #[error("the change is out of bounds: {} units are on hand, {} of them reserved", .current.on_hand, .current.reserved)]
    OutOfBounds {
        /// The current row.
        current: StockRow,
    },
    /// The idempotency key belongs to another request.
    #[error("the idempotency key was used with another request")]
    KeyReused,
}

impl Refusal {
    /// The name in metrics.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Insufficient { .. } => "insufficient",
            Self::UnknownSkus { .. } => "unknown_skus",
            Self::NoReservation { .. } => "no_reservation",
            Self::Settled { .. } => "settled",
            Self::ReservationChanged { .. } => "reservation_changed",
            Self::MoreThanReserved { .. } => "more_than_reserved",
            Self::VersionConflict { .. } => "version_conflict",
            Self::CountConflict { .. } => "count_conflict",
            Self::OutOfBounds { .. } => "out_of_bounds",
            Self::KeyReused => "key_reused",
        }
    }
}

fn list(lines: &[Short]) -> String {
    let each = lines.iter().map(|line| {
        let Short {
            sku,
            requested,
            available,
        } = line;
        format!("{sku}: {requested} requested, {available} available")
    });
    each.collect::<Vec<_>>().join("; ")
}
