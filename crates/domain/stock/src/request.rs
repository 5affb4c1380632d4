//! The requests of callers, and their checks.

use std::time::Duration;

use stanchion_store::idempotency::IdempotencyKey;

use crate::config::StockConfig;
use crate::error::Invalid;
use crate::model::{Lines, MAX_ON_HAND, is_sku};

/// Longest reason of an adjustment, in characters.
pub const MAX_REASON: usize = 200;
const MAX_KEY: usize = 255;

/// A new reservation.
#[derive(Clone, Debug)]
pub struct Reserve {
    /// The quantities. All lines are reserved or none.
    pub lines: Lines,
    /// Lifetime of the reservation; `None` for [`StockConfig::default_ttl`].
    pub ttl: Option<Duration>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// A change of the quantity on hand.
#[derive(Clone, Debug, Default)]
pub struct Adjust {
    /// The SKU. Its first receipt creates the row.
    pub sku: String,
    /// Units to add, or to remove if negative; not 0.
    pub delta: i64,
    /// The reason for people, with 1 to [`MAX_REASON`] characters.
    pub reason: Option<String>,
    /// The required version of the row; 0 if the row must not exist.
    pub if_version: Option<i64>,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// A new low-stock threshold.
#[derive(Clone, Debug, Default)]
pub struct SetLowStock {
    /// The SKU.
    pub sku: String,
    /// Largest number of available units that is announced as low; 0 announces only sold-out stock.
    pub threshold: i64,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
}

impl Reserve {
    /// Creates a request with the default lifetime and no idempotency key.
    #[must_use]
    pub fn new(lines: Lines) -> Self {
        Self {
            lines,
            ttl: None,
            key: None,
        }
    }

    /// The lifetime of the reservation, within the configured bounds.
    pub(crate) fn checked_ttl(&self, config: &StockConfig) -> Result<Duration, Invalid> {
        let ttl = self.ttl.unwrap_or(config.default_ttl);
        let (shortest, longest) = (config.shortest_ttl, config.longest_ttl);
        if (shortest..=longest).contains(&ttl) {
            Ok(ttl)
        } else {
            Err(Invalid::Ttl { shortest, longest })
        }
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
        if self.delta == 0 || self.delta.unsigned_abs() > MAX_ON_HAND.unsigned_abs() {
            return Err(Invalid::Delta);
        }
        let is_wrong = |reason: &str| !is_text(reason, MAX_REASON);
        if self.reason.as_deref().is_some_and(is_wrong) {
            return Err(Invalid::Reason);
        }
        Ok(())
    }
}

impl SetLowStock {
    pub(crate) fn check(&self) -> Result<(), Invalid> {
        check_sku(&self.sku)?;
        if (0..=MAX_ON_HAND).contains(&self.threshold) {
            Ok(())
        } else {
            Err(Invalid::Threshold)
        }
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

fn check_sku(sku: &str) -> Result<(), Invalid> {
    if is_sku(sku) {
        Ok(())
    } else {
        Err(Invalid::Sku)
    }
}

fn is_text(text: &str, longest: usize) -> bool {
    (1..=longest).contains(&text.chars().count()) && !text.contains('\0')
}
