//! Leases: tokens that a server takes out of a bucket in advance and spends without a network call.
//! The module does no I/O, and takes the time as an argument.
//!
//! The store keeps a [`LendingBucket`]. A server spends [`LeasedTokens`], which its
//! [`LeaseManager`] renews.
//!
//! **Why leases never exceed the limit.** Let P be the tokens that can still be spent: those in the
//! bucket, plus the unspent ones of all active leases.
//!
//! * P grows no faster than the rate and never beyond the burst, because the bucket refills only to
//!   its burst minus the leased tokens.
//! * Spending lowers P.
//! * Granting or returning a lease only moves tokens, and leaves P unchanged.
//! * An expired lease lowers P, because its holder stops spending before the store forgets it.
//!
//! In any time window, the servers therefore spend at most the burst plus the tokens that the rate
//! adds.

mod demand;
mod leased_tokens;
mod lending_bucket;
mod manager;

pub use demand::{Demand, LEAST_CHUNK, MAX_CHUNK, Terms};
pub use leased_tokens::{LeasedTokens, TakeResult, Ticket};
pub use lending_bucket::{LeaseRecord, LendingBucket};
pub use manager::{LeaseManager, Order, Step};

use std::time::Duration;

/// Moment at which a holder stops spending a lease that it requested at `sent_us`. The lifetime is
/// shortened by the drift, because the holder's clock may be slow.
#[must_use]
pub fn holder_end_us(sent_us: u64, lifetime: Duration, drift: f64) -> u64 {
    let share = (1.0 - drift).clamp(0.0, 1.0);
    sent_us.saturating_add(micros(lifetime.mul_f64(share)))
}

/// Moment at which the store forgets a lease that it granted at `granted_us`. The lifetime is
/// lengthened by the drift, because the store's clock may be fast, and by 2 µs, because both clocks
/// are read in whole microseconds.
#[must_use]
pub fn store_end_us(granted_us: u64, lifetime: Duration, drift: f64) -> u64 {
    let share = 1.0 + drift.clamp(0.0, 1.0);
    let lifetime_us = micros(lifetime.mul_f64(share)).saturating_add(2);
    granted_us.saturating_add(lifetime_us)
}

pub(crate) fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
