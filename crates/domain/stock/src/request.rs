//! The requests of callers, and their checks.

use std::time::Duration;

use stanchion_kernel::Timestamp;
use stanchion_store::idempotency::IdempotencyKey;

use crate::config::StockConfig;
use crate::error::Invalid;
use crate::model::{
    DEFAULT_LOCATION, Lines, Location, MAX_LOCATIONS, MAX_ON_HAND, MAX_QUANTITY, is_sku,
};

/// Longest reason of an adjustment, in characters.
pub const MAX_REASON: usize = 200;
/// Longest reference of a reservation, in characters.
pub const MAX_REFERENCE: usize = 200;
/// Maximum age of a count when it is reported.
pub const MAX_COUNT_AGE: Duration = Duration::from_hours(7 * 24);
const MAX_KEY: usize = 255;

/// A new reservation.
#[derive(Clone, Debug)]
pub struct Reserve {
    /// The quantities. All lines are reserved or none.
    pub lines: Lines,
    /// The locations from which units may be reserved, in order; empty for all of them by priority.
    /// One location that has the whole cart is preferred. A reservation with a list cannot
    /// backorder.
    pub locations: Vec<String>,
    /// Lifetime of the reservation; `None` for [`StockConfig::default_ttl`].
    pub ttl: Option<Duration>,
    /// A name by which the reservation can be found, with 1 to [`MAX_REFERENCE`] characters. It
    /// need not be unique.
    pub reference: Option<String>,
    /// Whether the cart may take the [safety stock](crate::StockRow::safety_stock), for example at
    /// a till, where the customer has the unit in hand.
    pub use_safety_stock: bool,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// A change of a held or confirmed reservation.
#[derive(Clone, Debug, Default)]
pub struct Amend {
    /// The lines that replace all current ones; `None` keeps them. A confirmed reservation can only
    /// lose unshipped units.
    pub lines: Option<Lines>,
    /// The locations that replace [`Reserve::locations`]; `None` keeps them. Unshipped units
    /// elsewhere move to these locations.
    pub locations: Option<Vec<String>>,
    /// The lifetime of a held reservation from now on; `None` keeps the expiry. It ends
    /// [`StockConfig::longest_ttl`] after the creation at the latest.
    pub ttl: Option<Duration>,
    /// As [`Reserve::use_safety_stock`], for the units that this change adds.
    pub use_safety_stock: bool,
    /// The required version of the reservation.
    pub if_version: Option<i64>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// The payment of a reservation.
#[derive(Clone, Debug, Default)]
pub struct Confirm {
    /// The lines that were paid for; `None` for all. The rest is released.
    pub lines: Option<Lines>,
    /// Whether an expired reservation gets [`Refusal::Expired`](crate::Refusal::Expired) instead of
    /// being reserved again. The caller can then check that its products are still for sale, and
    /// repeat the call without this flag.
    pub only_held: bool,
    /// The required version of the cart, which is the one that the customer paid for. It still
    /// matches if the cart has only expired since.
    pub if_version: Option<i64>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// A shipment.
#[derive(Clone, Debug, Default)]
pub struct Fulfill {
    /// The shipped units; `None` for all that are on the shelf.
    pub lines: Option<Lines>,
    /// Code of the location that ships the units; `None` for the locations where they are
    /// allocated. If those no longer have the units in `lines`, unreserved units at other locations
    /// are used.
    pub location: Option<String>,
    /// The time at which the parcel left, as [`Adjust::occurred_at`].
    pub occurred_at: Option<Timestamp>,
    /// As [`Confirm::only_held`], because a shipment also confirms a cart.
    pub only_held: bool,
    /// The required version of the reservation.
    pub if_version: Option<i64>,
    /// The caller's idempotency key. Without one, a repeated call is another shipment.
    pub key: Option<IdempotencyKey>,
}

/// The correction of a shipment that never happened.
#[derive(Clone, Debug, Default)]
pub struct Unfulfill {
    /// The units to take back; `None` for all that are shipped and not returned.
    pub lines: Option<Lines>,
    /// The required version of the reservation.
    pub if_version: Option<i64>,
    /// The caller's idempotency key. Without one, a repeated call takes back more units.
    pub key: Option<IdempotencyKey>,
}

/// Shipped units that came back.
#[derive(Clone, Debug)]
pub struct Return {
    /// The returned units. A bundle comes back with the components that it was sold with.
    pub lines: Lines,
    /// Code of the location that gets the units; `None` if they are not restocked.
    pub location: Option<String>,
    /// The time at which the units came back, as [`Adjust::occurred_at`].
    pub occurred_at: Option<Timestamp>,
    /// The required version of the reservation.
    pub if_version: Option<i64>,
    /// The caller's idempotency key. Without one, a repeated call is another return.
    pub key: Option<IdempotencyKey>,
}

/// The early expiry of a cart that its customer has given up.
#[derive(Clone, Debug, Default)]
pub struct Expire {
    /// The required version of the reservation, if it is still held.
    pub if_version: Option<i64>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// The end of a cart, or the cancellation of an order's unshipped units.
#[derive(Clone, Debug, Default)]
pub struct Release {
    /// The required version of the reservation.
    pub if_version: Option<i64>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// The result of counting a SKU at one location. It is accepted even if more units are promised
/// than were found.
#[derive(Clone, Debug, Default)]
pub struct Count {
    /// The SKU.
    pub sku: String,
    /// Code of the location. `None` is the default one, and is refused if the SKU has ever had
    /// units at another sellable location.
    pub location: Option<String>,
    /// Units on the shelf, including those that are promised and not shipped; at most
    /// [`MAX_ON_HAND`]. A negative number means 0.
    pub on_hand: i64,
    /// The time of the count, up to [`MAX_COUNT_AGE`] ago; `None` for now. Units that have arrived
    /// or left since are applied on top.
    pub counted_at: Option<Timestamp>,
    /// The required quantity on hand at the location before the count. A SKU without a row has 0.
    pub expected: Option<i64>,
    /// Whether this is only an initial quantity, so that importing an old file again cannot undo
    /// sales.
    ///
    /// The count is then refused if the location has ever had units of the SKU or been counted. It
    /// is also refused if a deleted location had units, because that may be the same location under
    /// another code.
    pub only_first: bool,
    /// Whether a quantity that equals the current one is not treated as a new count.
    ///
    /// Use it for a form or file that may just repeat the stored number. Nobody has checked the
    /// shelf in that case, so late reports of earlier movements must still be applied.
    pub only_if_different: bool,
    /// Refuses the count if the location was counted after this time, such as when the spreadsheet
    /// with this quantity was exported.
    pub unless_counted_since: Option<Timestamp>,
    /// Whether `on_hand` excludes units that are sold but not shipped, as in another shop system's
    /// product export. The location's confirmed units are then added to it.
    pub excludes_confirmed: bool,
    /// Units that another shop system has sold but not shipped, 0 to [`MAX_QUANTITY`].
    ///
    /// They replace the previous number in the SKU's [imported](crate::Reservation::imported)
    /// reservation. They are allocated at `location`, or backordered if that is `None`.
    ///
    /// With `excludes_confirmed`, it is instead the amount by which the other system has oversold:
    /// 2 for an available quantity of -2. Units already imported at the location then stay, and
    /// only any excess over them is added.
    pub unshipped: Option<i64>,
}

/// A change of the quantity on hand.
#[derive(Clone, Debug, Default)]
pub struct Adjust {
    /// The SKU. Its first receipt creates the row.
    pub sku: String,
    /// Code of the location; `None` for the default one.
    pub location: Option<String>,
    /// Units to add, or to remove if negative; not 0. Removing more than are on hand leaves 0, and
    /// supersedes counts from before that time.
    pub delta: i64,
    /// The time at which the units arrived or left; `None` for now. It may be any time in the past,
    /// or up to 5 seconds ahead of the database's clock.
    ///
    /// If the location has been counted since, that count already includes the change. The movement
    /// is then recorded without changing `on_hand`.
    pub occurred_at: Option<Timestamp>,
    /// Whether this fixes a wrong number, such as a mistaken count, without any units having moved.
    ///
    /// It is recorded as a `counted` movement, so it is not added on top of a count that arrives
    /// late. Unlike a real count, it does not update the time of the last count. `occurred_at` is
    /// the time of the mistake, and is recorded only if the correction removes more units than are
    /// on hand.
    pub is_correction: bool,
    /// Human-readable reason, with 1 to [`MAX_REASON`] characters.
    pub reason: Option<String>,
    /// The required version of the row; 0 if the row must not exist.
    pub if_version: Option<i64>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// A move of units from one location to another. Reservations stay where they are, so it can leave
/// the first location short.
#[derive(Clone, Debug, Default)]
pub struct Transfer {
    /// The SKU.
    pub sku: String,
    /// Code of the location that loses the units.
    pub from: String,
    /// Code of the location that receives them.
    pub to: String,
    /// Number of units, 1 to [`MAX_ON_HAND`].
    pub quantity: i64,
    /// The time at which the units moved, as in [`Adjust::occurred_at`]. It is compared with each
    /// location's last count separately.
    pub occurred_at: Option<Timestamp>,
    /// Human-readable reason, with 1 to [`MAX_REASON`] characters.
    pub reason: Option<String>,
    /// The required version of the row.
    pub if_version: Option<i64>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// New settings of a SKU. `None` keeps a setting.
#[derive(Clone, Debug, Default)]
pub struct Configure {
    /// The SKU. It need not have received units yet.
    pub sku: String,
    /// Stock is reported as low when this many units or fewer are available. With 0, only sold-out
    /// stock is reported.
    pub low_stock: Option<i64>,
    /// Whether the SKU gives up its own threshold, and follows the
    /// [default](crate::DefaultThreshold) again. `low_stock` overrides it.
    pub resets_low_stock: bool,
    /// Number of units that may be promised beyond the stock, 0 to [`MAX_QUANTITY`]. A limit below
    /// the current backorders leaves the SKU short. Confirmed orders stay, but carts can be
    /// confirmed only within the new limit.
    pub backorder_limit: Option<i64>,
    /// Whether the limit returns to 0, as if it had never been set. `backorder_limit` overrides it.
    pub resets_backorder_limit: bool,
    /// The SKU's own [safety stock](crate::StockRow::safety_stock), 0 to [`MAX_ON_HAND`].
    pub safety_stock: Option<i64>,
    /// Whether the SKU follows the default safety stock again. `safety_stock` overrides it.
    pub resets_safety_stock: bool,
    /// See [`StockRow::preorder`](crate::StockRow::preorder).
    pub preorder: Option<bool>,
    /// See [`StockRow::restock_expected_at`](crate::StockRow::restock_expected_at).
    pub restock_expected_at: Option<Timestamp>,
    /// Whether to remove that date. `restock_expected_at` overrides it.
    pub resets_restock_expected_at: bool,
    /// The required version of the row.
    pub if_version: Option<i64>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

impl Reserve {
    /// Creates a request with the default lifetime and no idempotency key.
    #[must_use]
    pub fn new(lines: Lines) -> Self {
        Self {
            lines,
            locations: Vec::new(),
            ttl: None,
            reference: None,
            use_safety_stock: false,
            key: None,
        }
    }
}

impl Count {
    /// The code of the counted location.
    #[must_use]
    pub fn location(&self) -> &str {
        self.location.as_deref().unwrap_or(DEFAULT_LOCATION)
    }

    pub(crate) fn check(&self) -> Result<(), Invalid> {
        check_sku(&self.sku)?;
        check_location(self.location.as_deref())?;
        let is_quantity = |units| (0..=MAX_QUANTITY).contains(&units);
        let is_right = self.on_hand <= MAX_ON_HAND && self.unshipped.is_none_or(is_quantity);
        is_right.then_some(()).ok_or(Invalid::Count)
    }
}

impl Adjust {
    /// Creates an unconditional change without a reason or an idempotency key.
    #[must_use]
    pub fn new(sku: impl Into<String>, delta: i64) -> Self {
        Self {
            sku: sku.into(),
            delta,
            ..Self::default()
        }
    }

    pub(crate) fn check(&self) -> Result<(), Invalid> {
        check_sku(&self.sku)?;
        check_location(self.location.as_deref())?;
        if self.delta == 0 || self.delta.unsigned_abs() > MAX_ON_HAND.unsigned_abs() {
            return Err(Invalid::Delta);
        }
        check_reason(self.reason.as_deref())
    }
}

impl Transfer {
    pub(crate) fn check(&self) -> Result<(), Invalid> {
        check_sku(&self.sku)?;
        check_location(Some(&self.from))?;
        check_location(Some(&self.to))?;
        if self.from == self.to {
            return Err(Invalid::SameLocation);
        }
        if !(1..=MAX_ON_HAND).contains(&self.quantity) {
            return Err(Invalid::Quantity);
        }
        check_reason(self.reason.as_deref())
    }
}

impl Configure {
    /// Creates a request that sets nothing. Use it to read the row under its lock, or to update the
    /// row's copy of the defaults.
    #[must_use]
    pub fn nothing(sku: &str) -> Self {
        Self {
            sku: sku.to_owned(),
            ..Self::default()
        }
    }

    pub(crate) fn check(&self) -> Result<(), Invalid> {
        check_sku(&self.sku)?;
        let is_within =
            |value: Option<i64>, max| value.is_none_or(|value| (0..=max).contains(&value));
        if !is_within(self.low_stock, MAX_ON_HAND) {
            return Err(Invalid::Threshold);
        }
        if !is_within(self.safety_stock, MAX_ON_HAND) {
            return Err(Invalid::SafetyStock);
        }
        let is_right = is_within(self.backorder_limit, MAX_QUANTITY);
        is_right.then_some(()).ok_or(Invalid::BackorderLimit)
    }
}

/// Checks a key before it joins a batch, because the database would reject the whole batch.
pub(crate) fn check_key(key: Option<&IdempotencyKey>) -> Result<(), Invalid> {
    let is_right = |key: &IdempotencyKey| {
        is_text(&key.key, MAX_KEY) && !key.caller.contains('\0') && !key.route.contains('\0')
    };
    if key.is_none_or(is_right) {
        Ok(())
    } else {
        Err(Invalid::Key)
    }
}

pub(crate) fn check_ttl(ttl: Option<Duration>, config: &StockConfig) -> Result<(), Invalid> {
    let shortest = config.shortest_ttl;
    let longest = config.longest_ttl;
    let is_right = ttl.is_none_or(|ttl| (shortest..=longest).contains(&ttl));
    is_right
        .then_some(())
        .ok_or(Invalid::Ttl { shortest, longest })
}

pub(crate) fn check_reason(reason: Option<&str>) -> Result<(), Invalid> {
    let is_right = reason.is_none_or(|reason| is_text(reason, MAX_REASON));
    is_right.then_some(()).ok_or(Invalid::Reason)
}

pub(crate) fn check_reference(reference: Option<&str>) -> Result<(), Invalid> {
    let is_right = reference.is_none_or(|reference| is_text(reference, MAX_REFERENCE));
    is_right.then_some(()).ok_or(Invalid::Reference)
}

pub(crate) fn check_locations(codes: &[String]) -> Result<(), Invalid> {
    if codes.len() > MAX_LOCATIONS || (1..codes.len()).any(|at| codes[..at].contains(&codes[at])) {
        return Err(Invalid::Locations);
    }
    codes.iter().try_for_each(|code| check_location(Some(code)))
}

pub(crate) fn check_location(code: Option<&str>) -> Result<(), Invalid> {
    code.is_none_or(Location::is_code)
        .then_some(())
        .ok_or(Invalid::Location)
}

pub(crate) fn check_sku(sku: &str) -> Result<(), Invalid> {
    if is_sku(sku) {
        Ok(())
    } else {
        Err(Invalid::Sku)
    }
}

pub(crate) fn is_text(text: &str, longest: usize) -> bool {
    (1..=longest).contains(&text.chars().count()) && !text.contains('\0')
}
