//! The requests of callers, and their checks.

use std::time::Duration;

use stanchion_store::idempotency::IdempotencyKey;

use crate::config::StockConfig;
use crate::error::Invalid;
use crate::model::{Lines, Location, MAX_LOCATIONS, MAX_ON_HAND, MAX_QUANTITY, is_sku};

/// Longest reason of an adjustment, in characters.
pub const MAX_REASON: usize = 200;
/// Longest reference of a reservation, in characters.
pub const MAX_REFERENCE: usize = 200;
const MAX_KEY: usize = 255;

/// A new reservation.
#[derive(Clone, Debug)]
pub struct Reserve {
    /// The quantities. All lines are reserved or none.
    pub lines: Lines,
    /// The locations from which units may be reserved, in order; empty for all of them by priority. One location that has the whole
    /// cart is preferred. Backorders need the default location.
    pub locations: Vec<String>,
    /// Lifetime of the reservation; `None` for [`StockConfig::default_ttl`].
    pub ttl: Option<Duration>,
    /// A name by which the reservation can be found, with 1 to [`MAX_REFERENCE`] characters. It need not be unique.
    pub reference: Option<String>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// A change of a held reservation.
#[derive(Clone, Debug, Default)]
pub struct Amend {
    /// The lines that replace all present ones; `None` keeps them.
    pub lines: Option<Lines>,
    /// The lifetime from now on; `None` keeps the expiry. It ends [`StockConfig::longest_ttl`] after the creation at the latest.
    pub ttl: Option<Duration>,
    /// The required version of the reservation.
    pub if_version: Option<i64>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// The counted units of a SKU.
#[derive(Clone, Debug, Default)]
pub struct Count {
    /// The SKU.
    pub sku: String,
    /// Code of the location. `None` is the default one, and is refused if the SKU has units elsewhere.
    pub location: Option<String>,
    /// Units at the location, including reserved ones; 0 to [`MAX_ON_HAND`].
    pub on_hand: i64,
    /// The required quantity on hand at the location before the count. A SKU without a row has 0. It must be given while that
    /// quantity is negative.
    pub expected: Option<i64>,
    /// Whether to refuse the count if the location has ever had units of the SKU, so that an old file cannot undo sales. Units at a
    /// location that was deleted count too, because it may be the same one under a new code.
    pub only_first: bool,
    /// Whether the count takes over the backorders of another system. At the default location, it may then be negative or below the
    /// reserved units, as far as the backorder limit allows.
    pub may_owe: bool,
}

/// A change of the quantity on hand.
#[derive(Clone, Debug, Default)]
pub struct Adjust {
    /// The SKU. Its first receipt creates the row.
    pub sku: String,
    /// Code of the location; `None` for the default one.
    pub location: Option<String>,
    /// Units to add, or to remove if negative; not 0.
    pub delta: i64,
    /// The reason for people, with 1 to [`MAX_REASON`] characters.
    pub reason: Option<String>,
    /// The required version of the row; 0 if the row must not exist.
    pub if_version: Option<i64>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// A move of available units from one location to another.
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
    /// The reason for people, with 1 to [`MAX_REASON`] characters.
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
    /// Stock is reported as low when this many units or fewer are available. With 0, only sold-out stock is reported.
    pub low_stock: Option<i64>,
    /// Whether the SKU gives up its own threshold, and follows the [default](crate::DefaultThreshold) again. `low_stock` overrides it.
    pub resets_low_stock: bool,
    /// Number of units that may be promised beyond the stock, 0 to [`MAX_QUANTITY`]. A limit below the present shortfall stops new
    /// backorders, and the existing ones can still be committed.
    pub backorder_limit: Option<i64>,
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
            key: None,
        }
    }
}

impl Count {
    pub(crate) fn check(&self) -> Result<(), Invalid> {
        check_sku(&self.sku)?;
        check_location(self.location.as_deref())?;
        let lowest = if self.may_owe { -MAX_ON_HAND } else { 0 };
        let is_right = (lowest..=MAX_ON_HAND).contains(&self.on_hand);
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
    pub(crate) fn check(&self) -> Result<(), Invalid> {
        check_sku(&self.sku)?;
        let is_within =
            |value: Option<i64>, max| value.is_none_or(|value| (0..=max).contains(&value));
        if !is_within(self.low_stock, MAX_ON_HAND) {
            return Err(Invalid::Threshold);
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
