use std::sync::Arc;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Author, Timestamp, Uuid};
use utoipa::ToSchema;

/// The kinds of movements.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MovementKind {
    /// Units were received.
    Received,
    /// Units were removed: a correction, a loss or a return to the supplier.
    Adjusted,
    /// A count found another quantity on the shelf.
    Counted,
    /// Units left a location, or arrived at another one. A transfer has one movement of each sign.
    Transferred,
    /// No units moved, but the threshold, the backorder limit or a bundle changed.
    Configured,
    /// The product got another SKU. Its stock leaves the old SKU and arrives at the new one.
    Renamed,
    /// Units were promised to a cart.
    Reserved,
    /// A line of a reservation was changed or removed.
    Amended,
    /// Promised units got another location. There is one movement of each sign.
    Reallocated,
    /// Promised units were paid for. They stay on hand until they ship.
    Confirmed,
    /// Unshipped orders were taken over from another shop system, or from the time when the SKU was
    /// not tracked.
    Imported,
    /// Confirmed units were shipped. If `confirmed` rises instead, a shipment was taken back.
    Fulfilled,
    /// Shipped units came back, and were restocked.
    Returned,
    /// Promised units are available again, because the reservation was released.
    Released,
    /// Promised units are available again, because the reservation expired.
    Expired,
}

impl MovementKind {
    /// The stored name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Received => "received",
            Self::Adjusted => "adjusted",
            Self::Counted => "counted",
            Self::Transferred => "transferred",
            Self::Configured => "configured",
            Self::Renamed => "renamed",
            Self::Reserved => "reserved",
            Self::Amended => "amended",
            Self::Reallocated => "reallocated",
            Self::Confirmed => "confirmed",
            Self::Imported => "imported",
            Self::Fulfilled => "fulfilled",
            Self::Returned => "returned",
            Self::Released => "released",
            Self::Expired => "expired",
        }
    }

    /// Whether this kind means that units physically arrived or left. When a count is reported
    /// late, such movements since the count are added to it.
    #[must_use]
    pub fn is_physical(self) -> bool {
        matches!(
            self,
            Self::Received | Self::Adjusted | Self::Transferred | Self::Fulfilled | Self::Returned
        )
    }
}

/// A row of the ledger. Its key is the SKU and the version of the stock row after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Movement {
    /// The SKU.
    pub sku: String,
    /// The version of the stock row after the movement.
    pub version: i64,
    /// The kind of the movement.
    pub kind: MovementKind,
    /// Code of the location whose units changed, or [`BACKORDER`](crate::BACKORDER).
    pub location: String,
    /// The change of `on_hand`.
    pub on_hand_delta: i64,
    /// The change of `reserved`.
    pub reserved_delta: i64,
    /// The change of `confirmed`.
    pub confirmed_delta: i64,
    /// The part of the reported change that was not applied to `on_hand`, because a count already
    /// included it or `on_hand` would have gone below 0. Writing off 5 units when 3 are on hand
    /// gives an `on_hand_delta` of -3, and -2 here.
    pub unapplied_delta: i64,
    /// The time at which the units moved; `None` for the time of the movement.
    pub occurred_at: Option<Timestamp>,
    /// The change of the backorder limit. With it, the audit knows the limit at the time of each
    /// promise.
    pub limit_delta: i64,
    /// The reservation that caused the movement.
    pub reservation: Option<Uuid>,
    /// Human-readable reason.
    pub reason: Option<String>,
    /// The person or program that caused it.
    pub author: Option<Arc<Author>>,
}

/// A stored movement of a SKU.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = Movement)]
pub struct LedgerEntry {
    /// The version of the stock level after the movement.
    pub version: i64,
    /// The kind of the movement.
    pub kind: MovementKind,
    /// Code of the location whose units changed; `null` for backordered units.
    pub location: Option<String>,
    /// The change of `on_hand`.
    pub on_hand_delta: i64,
    /// The change of `reserved`.
    pub reserved_delta: i64,
    /// The change of `confirmed`.
    pub confirmed_delta: i64,
    /// The reservation that caused the movement.
    pub reservation_id: Option<Uuid>,
    /// Human-readable reason.
    pub reason: Option<String>,
    /// Id of the person or program that caused it, such as `key:ID`. Reserving, amending,
    /// confirming and expiry have no author.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub author_id: Option<String>,
    /// The author's name at that time.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub author_name: Option<String>,
    /// Time of the movement, by the database's clock.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// Time at which the units moved, if that was reported. A shipment that is taken back has the
    /// time of that shipment.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime, nullable = false)]
    pub occurred_at: Option<Timestamp>,
    /// The part of the reported change that was not applied, because a count already included it or
    /// `on_hand` would have gone below 0. Writing off 5 units when 3 are on hand gives an
    /// `on_hand_delta` of -3, and -2 here. If a later movement removes the missing 2, it has an
    /// `on_hand_delta` of -2, and 2 here.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub unapplied_delta: Option<i64>,
}
