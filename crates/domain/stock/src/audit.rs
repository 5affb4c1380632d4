//! The findings of an audit.

use std::fmt;

use serde::Serialize;

/// A broken invariant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The invariant.
    pub breach: Breach,
    /// The SKU, or the id of the reservation or the product.
    pub subject: String,
    /// The stored and the expected values.
    pub detail: String,
}

/// The invariants that an audit checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Breach {
    /// `on_hand` of each location is the sum of its opening balance and its movements.
    OnHand,
    /// The same holds for `reserved`.
    Reserved,
    /// The same holds for `confirmed`.
    Confirmed,
    /// The same holds for a SKU's backorder limit, which deliveries lower if it is a preorder allotment.
    BackorderLimit,
    /// A SKU without its own safety stock has the shop's, once that has been applied.
    SafetyStock,
    /// The versions of a SKU's movements run from its opening balance to the version of its row, without a gap.
    Versions,
    /// No quantity is negative, and a SKU is short only if a reported fact has declared it.
    Bounds,
    /// Each promise and each confirmation in the ledger was covered at its time, by units on hand or by the backorder limit.
    Oversold,
    /// `reserved` and `confirmed` are the sums of the unshipped units of held and confirmed reservations.
    Held,
    /// Units are at a location that exists, and count as sellable only if it is.
    Location,
    /// Each component counts the bundles that contain it. The owner of the catalog also compares the components with those of the product.
    Bundle,
    /// A reservation has exactly the movements that belong to its state and lines.
    Reservation,
    /// The units of a held or confirmed reservation are counted as reserved. Otherwise it cannot be ended.
    BlockedReservation,
    /// No reservation is still held ten minutes after its expiry.
    OverdueReservation,
    /// Units on hand belong to a product. The owner of the catalog checks this with [`Stock::rows_after`](crate::Stock::rows_after).
    MissingProduct,
    /// Every product can be read. The owner of the catalog checks this too.
    UnreadableProduct,
    /// An unshipped order holds units of each SKU that is counted. The owner of the catalog checks this too.
    UncountedOrder,
}

impl Breach {
    /// The name in the results of the audit statement.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::OnHand => "on_hand",
            Self::Reserved => "reserved",
            Self::Confirmed => "confirmed",
            Self::BackorderLimit => "backorder_limit",
            Self::SafetyStock => "safety_stock",
            Self::Oversold => "oversold",
            Self::Versions => "versions",
            Self::Bounds => "bounds",
            Self::Held => "held",
            Self::Location => "location",
            Self::Bundle => "bundle",
            Self::Reservation => "reservation",
            Self::BlockedReservation => "blocked_reservation",
            Self::OverdueReservation => "overdue_reservation",
            Self::MissingProduct => "missing_product",
            Self::UnreadableProduct => "unreadable_product",
            Self::UncountedOrder => "uncounted_order",
        }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let all = [
            Self::OnHand,
            Self::Reserved,
            Self::Confirmed,
            Self::BackorderLimit,
            Self::SafetyStock,
            Self::Oversold,
            Self::Versions,
            Self::Bounds,
            Self::Held,
            Self::Location,
            Self::Bundle,
            Self::Reservation,
            Self::BlockedReservation,
            Self::OverdueReservation,
        ];
        all.into_iter().find(|breach| breach.as_str() == text)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let breach = self.breach.as_str();
        write!(f, "{breach}: {}: {}", self.subject, self.detail)
    }
}
