use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use super::{MAX_BUNDLES, MAX_CART_SKUS, MAX_QUANTITY, Reservation, StockRow};

/// The result of a command. It is stored with the idempotency key, so that a retry gets the same
/// result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The units are reserved.
    Reserved(Reservation),
    /// The reservation after a [`Step`](crate::command::Step).
    Updated(Reservation),
    /// The row after the change.
    Changed(StockRow),
    /// The count matches the quantity on hand, so nothing changed. This is never stored.
    Unchanged(StockRow),
    /// A row, and the time of the last count at one of its locations. This is never stored.
    Read(StockRow, Option<Timestamp>),
    /// Nothing changed.
    Refused(Refusal),
    /// The command was not decided, because its reservation or its bundles changed after the caller
    /// had read them. This is never stored.
    Stale,
    /// The command was not decided, because the components of these bundles were not locked. Retry
    /// it with them. This is never stored.
    Unexpanded(Vec<StockRow>),
    /// This attempt changed nothing, but an earlier attempt whose commit got no response may still
    /// take effect. This is never stored.
    InDoubt,
}

/// A line with too few units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Short {
    /// The SKU.
    pub sku: String,
    /// Number of requested units.
    pub requested: i64,
    /// Number of units that the line can get, including backorders and those that it holds already.
    /// Units that another line of the cart needs are not included.
    pub available: i64,
    /// The scarcest component, if the line is a bundle.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub component: Option<String>,
}

/// A line of a request whose SKU fits several lines of an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AmbiguousLine {
    /// The SKU in the request.
    pub sku: String,
    /// The [`ordered_as`](crate::HeldLine::ordered_as) of each line that it fits.
    pub ordered_as: Vec<String>,
}

/// The reason why a command was refused. Any quantities in it were read while the rows were locked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Refusal {
    /// Too few units are available to reserve, confirm, move or ship.
    #[error("not enough units: {}", list(.lines))]
    Insufficient {
        /// All lines with too few units. A SKU without a stock row has none.
        lines: Vec<Short>,
    },
    /// These locations do not exist.
    #[error("unknown locations: {}", .codes.join(", "))]
    UnknownLocations {
        /// Their codes.
        codes: Vec<String>,
    },
    /// These locations are not sellable, so nothing can be promised or shipped from them.
    #[error("these locations are not sellable: {}", .codes.join(", "))]
    UnsellableLocations {
        /// Their codes.
        codes: Vec<String>,
    },
    /// The bundles of a line contain more than [`MAX_QUANTITY`] units of one component.
    #[error("the line {sku} needs more than {MAX_QUANTITY} units of a component")]
    TooManyUnits {
        /// The SKU of the bundle.
        sku: String,
    },
    /// The lines and their components have more than [`MAX_CART_SKUS`] different SKUs.
    #[error("the lines and their components have more than {MAX_CART_SKUS} different SKUs")]
    TooManySkus,
    /// The reservation does not exist.
    #[error("there is no reservation {id}")]
    NoReservation {
        /// The requested id.
        id: Uuid,
    },
    /// The reservation has expired, and the command is only for a held one. This is never stored
    /// under an idempotency key.
    #[error("the reservation has expired")]
    Expired {
        /// The reservation.
        reservation: Reservation,
    },
    /// The state of the reservation does not allow the step.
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
    /// A confirmation, a shipment or the change of an order names more units than the reservation
    /// has for it.
    #[error("the request exceeds the reservation: {}", list(.lines))]
    MoreThanReserved {
        /// The lines that are too large. Their `available` is the largest quantity allowed.
        lines: Vec<Short>,
    },
    /// A return or a correction names more units than were shipped and have not come back yet.
    #[error("the request exceeds the units that are shipped and not returned: {}", list(.lines))]
    MoreThanShipped {
        /// The lines that are too large. Their `available` is the largest quantity allowed.
        lines: Vec<Short>,
    },
    /// A SKU fits several lines of an order, because one product has taken the SKU of another.
    #[error("a SKU fits several lines of the order: add `ordered_as` to say which one you mean")]
    AmbiguousSku {
        /// The lines of the request that need it.
        lines: Vec<AmbiguousLine>,
    },
    /// The lines for a cart have an [`ordered_as`](crate::OrderLine::ordered_as).
    #[error("only the lines of an order have `ordered_as`: omit it for a cart")]
    NotAnOrder,
    /// There is no shipment to take back.
    #[error("the reservation has no units that are shipped and not returned")]
    NothingShipped,
    /// The change of an order would remove shipped units.
    #[error("units of {} were shipped already: keep them in the order, and record a return", .skus.join(", "))]
    AlreadyShipped {
        /// The SKUs of the lines that are too small or missing.
        skus: Vec<String>,
    },
    /// Shipped units cannot be restocked or taken back, because their product was deleted or has
    /// become a bundle.
    #[error(
        "the shipped product {sku} no longer has a stock: it can only be returned without restocking"
    )]
    NotRestockable {
        /// The SKU that the product had.
        sku: String,
    },
    /// The row does not have the required version.
    #[error("the stock of {} is at version {}", .current.sku, .current.version)]
    VersionConflict {
        /// The current row.
        current: StockRow,
    },
    /// The quantity on hand at the location is not the one that a count expects.
    #[error("the stock of {} differs from the quantity that the count expected", .current.sku)]
    CountConflict {
        /// The current row.
        current: StockRow,
    },
    /// A count must name its location, because the SKU has had units at a sellable location other
    /// than the default one.
    #[error("{} has had stock outside the default location: specify which location was counted", .current.sku)]
    AmbiguousCount {
        /// The current row.
        current: StockRow,
    },
    /// A count has [`only_first`](crate::Count::only_first), but the location has already had units
    /// or been counted.
    #[error("the location has had a quantity of {} before", .current.sku)]
    AlreadyStocked {
        /// The current row.
        current: StockRow,
    },
    /// A count is not newer than the last one at its location.
    #[error("the location has a count that is at least as recent")]
    Superseded,
    /// The time of a count is in the future, or more than [`MAX_COUNT_AGE`](crate::MAX_COUNT_AGE)
    /// ago.
    #[error("`counted_at` must be within the last 7 days, and not in the future")]
    CountTime,
    /// The location was counted after
    /// [`Count::unless_counted_since`](crate::Count::unless_counted_since).
    #[error("the location has been counted in the meantime")]
    CountedSince,
    /// The time at which units moved is in the future. This is never stored under an idempotency
    /// key.
    #[error("`occurred_at` must not be in the future")]
    FutureTime,
    /// The SKU cannot be written off, because orders have unshipped units of it.
    #[error("{} units of {} are paid for and not shipped: fulfill or release their reservations first", .current.confirmed, .current.sku)]
    Unshipped {
        /// The current row.
        current: StockRow,
    },
    /// A transfer takes more units than are on the shelf, or the SKU would have more than
    /// [`MAX_ON_HAND`](crate::MAX_ON_HAND).
    #[error("the change is out of bounds: {} units are on hand at {location}", .current.on_hand_at(.location))]
    OutOfBounds {
        /// The current row.
        current: StockRow,
        /// Code of the location.
        location: String,
    },
    /// A SKU with units or reservations cannot become a bundle.
    #[error("{} cannot become a bundle while it has units on hand or reserved", .current.sku)]
    HasUnits {
        /// The current row.
        current: StockRow,
    },
    /// A bundle has no stock of its own.
    #[error("{sku} is a bundle and has no stock of its own: change its components' stock instead")]
    IsBundle {
        /// The SKU of the bundle.
        sku: String,
    },
    /// A component can neither be removed nor become a bundle.
    #[error("{sku} is a component of {bundles} bundles: remove it from them first")]
    IsComponent {
        /// The SKU of the component.
        sku: String,
        /// Number of its bundles.
        bundles: i64,
    },
    /// A bundle cannot contain another bundle.
    #[error("{sku} is a bundle itself: list its components instead")]
    NestedBundle {
        /// The SKU of the inner bundle.
        sku: String,
    },
    /// A component is in [`MAX_BUNDLES`] bundles already.
    #[error("{sku} is a component of {MAX_BUNDLES} bundles already")]
    TooManyBundles {
        /// The SKU of the component.
        sku: String,
    },
    /// The idempotency key belongs to another request.
    #[error("the idempotency key was already used for a different request")]
    KeyReused,
    /// Another caller has sent the same request with the same idempotency key, and it took effect.
    #[error("another caller has already applied this request with the same idempotency key")]
    AlreadyApplied,
}

impl Refusal {
    /// Whether the refusal is stored under the request's idempotency key. It is not if the caller
    /// is expected to go on with the same key, for example with the current version.
    pub(crate) fn uses_key(&self) -> bool {
        !matches!(
            self,
            Self::Expired { .. }
                | Self::FutureTime
                | Self::ReservationChanged { .. }
                | Self::VersionConflict { .. }
        )
    }

    /// The name in metrics.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Insufficient { .. } => "insufficient",
            Self::UnknownLocations { .. } => "unknown_locations",
            Self::UnsellableLocations { .. } => "unsellable_locations",
            Self::TooManyUnits { .. } => "too_many_units",
            Self::TooManySkus => "too_many_skus",
            Self::AmbiguousCount { .. } => "ambiguous_count",
            Self::AlreadyStocked { .. } => "already_stocked",
            Self::Superseded => "superseded",
            Self::CountTime => "count_time",
            Self::CountedSince => "counted_since",
            Self::FutureTime => "future_time",
            Self::AmbiguousSku { .. } => "ambiguous_sku",
            Self::NotAnOrder => "not_an_order",
            Self::NothingShipped => "nothing_shipped",
            Self::Unshipped { .. } => "unshipped",
            Self::HasUnits { .. } => "has_units",
            Self::IsBundle { .. } => "is_bundle",
            Self::IsComponent { .. } => "is_component",
            Self::NestedBundle { .. } => "nested_bundle",
            Self::TooManyBundles { .. } => "too_many_bundles",
            Self::NoReservation { .. } => "no_reservation",
            Self::Expired { .. } => "expired",
            Self::Settled { .. } => "settled",
            Self::ReservationChanged { .. } => "reservation_changed",
            Self::MoreThanReserved { .. } => "more_than_reserved",
            Self::MoreThanShipped { .. } => "more_than_shipped",
            Self::AlreadyShipped { .. } => "already_shipped",
            Self::NotRestockable { .. } => "not_restockable",
            Self::VersionConflict { .. } => "version_conflict",
            Self::CountConflict { .. } => "count_conflict",
            Self::OutOfBounds { .. } => "out_of_bounds",
            Self::KeyReused => "key_reused",
            Self::AlreadyApplied => "already_applied",
        }
    }
}

fn list(lines: &[Short]) -> String {
    let each = lines.iter().map(|line| {
        let Short {
            sku,
            requested,
            available,
            component,
        } = line;
        let cause = component.as_ref().map(|sku| format!(" because of {sku}"));
        format!(
            "{sku}: {requested} requested, {available} available{}",
            cause.unwrap_or_default()
        )
    });
    each.collect::<Vec<_>>().join("; ")
}
