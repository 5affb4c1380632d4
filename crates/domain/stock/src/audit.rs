//! The findings of an audit.

use std::fmt;

use serde::Serialize;

/// A violation of an invariant, found by an audit.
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
    /// Each location's `on_hand` equals its opening balance plus the changes in its movements.
    OnHand,
    /// Each location's `reserved` equals its opening balance plus the changes in its movements.
    Reserved,
    /// Each location's `confirmed` equals its opening balance plus the changes in its movements.
    Confirmed,
    /// A SKU's backorder limit equals its opening balance plus the changes in its movements,
    /// including deliveries that lowered a preorder allotment.
    BackorderLimit,
    /// A SKU without its own safety stock has the shop's default, once that default has been
    /// applied to all SKUs.
    SafetyStock,
    /// A SKU's movements have consecutive versions, from its opening balance to the current version
    /// of its row.
    Versions,
    /// No quantity is negative. A SKU has promised more than it can deliver only if a report, such
    /// as a count, caused that shortage.
    Bounds,
    /// Whenever units were reserved or confirmed, there were enough on hand or within the backorder
    /// limit.
    Oversold,
    /// `reserved` and `confirmed` are the sums of the unshipped units of held and confirmed
    /// reservations.
    Held,
    /// Units are only at locations that exist, and count as sellable only at sellable locations.
    Location,
    /// Each component's `bundle_count` is the number of bundles that contain it. The application
    /// also checks the components against its catalog.
    Bundle,
    /// A reservation has exactly the movements that belong to its state and lines.
    Reservation,
    /// The units of a held or confirmed reservation are included in its SKUs' `reserved`. Otherwise
    /// it could not be released or expire.
    BlockedReservation,
    /// No reservation is still held ten minutes after its expiry.
    OverdueReservation,
    /// Every SKU with units on hand belongs to a product. This crate has no catalog, so the
    /// application checks that with [`Stock::rows_after`](crate::Stock::rows_after).
    MissingProduct,
    /// Every product can be read. The application checks this, not this crate.
    UnreadableProduct,
    /// An unshipped order holds units for each of its SKUs whose stock is tracked. The application
    /// checks this, not this crate.
    UncountedOrder,
}

impl Breach {
    /// The name by which the audit query reports this invariant.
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
