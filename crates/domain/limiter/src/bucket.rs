//! The token bucket algorithm in integer arithmetic. It does no I/O, and takes the time as an
//! argument.
//!
//! To avoid rounding, a token is divided into *units*, so that each microsecond adds a whole number
//! of them. At 3 tokens a second, a token has 1,000,000 units and each microsecond adds 3. In
//! general, `n` tokens in `p` microseconds are reduced to the fraction `a / b`: a token has `b`
//! units, and a microsecond adds `a`.
//!
//! One token per day and ten million per second are therefore both exact. A full bucket has fewer
//! than 2^53 units, so the Redis script gets the same results in double precision.

use std::time::Duration;

use crate::model::InvalidLimit;
use crate::{RETRY_WINDOW, Rate};

/// Longest time that a limit may take to refill an empty bucket.
pub const MAX_FILL: Duration = Duration::from_hours(10 * 366 * 24);
/// Cap on a bucket's debt, as the time that the rate needs to repay it. A debt of one burst is
/// allowed even if it takes longer. Postpaid costs beyond the cap are forgiven.
pub const MAX_DEBT: Duration = Duration::from_hours(24);
/// Upper bound for the units of a full bucket.
const EXACT: u128 = 1 << 53;

/// A limit's rate and burst, converted to the integer units in which its buckets count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Shape {
    units_per_token: u64,
    units_per_micro: u64,
    burst: u64,
}

/// The tokens in one bucket, as of its last update.
///
/// If the clock jumps back, the bucket neither gains nor loses tokens. If it jumps forward, the
/// bucket refills as if that time had passed.
///
/// While tokens are out on lease, the bucket refills only to its burst minus those tokens.
/// Otherwise they could be spent twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bucket {
    units: u64,
    /// Units below zero, after a postpaid cost. A bucket with a debt has no units.
    debt: u64,
    /// Lent whole tokens. After a change of the limit they can exceed the burst.
    lent: u64,
    at_us: u64,
}

/// The result of asking a bucket for a number of tokens (the cost).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Level {
    /// Whether the bucket had enough tokens for the cost.
    pub holds: bool,
    /// Whole tokens in the bucket.
    pub tokens: u64,
    /// The bucket's debt in tokens, rounded up.
    pub owed: u64,
    /// Time until the bucket has enough tokens for the cost; zero if it has them now.
    pub until_held: Duration,
    /// Time until it is full.
    pub until_full: Duration,
}

impl Shape {
    /// Constants of a marker: a bucket whose only token is missing while a cost must not be applied
    /// again.
    pub(crate) const MARKER: Self = Self {
        units_per_token: RETRY_WINDOW.as_secs() * 1_000_000,
        units_per_micro: 1,
        burst: 1,
    };

    /// Constants of a bucket that health probes cannot exhaust.
    #[cfg(feature = "redis")]
    pub(crate) const PROBE: Self = Self {
        units_per_token: 1,
        units_per_micro: 1,
        burst: 1_000_000,
    };

    /// Converts a rate and a burst.
    ///
    /// # Errors
    /// [`InvalidLimit`] when a value is zero, the period is not an integral number of microseconds,
    /// or a bucket would take longer than [`MAX_FILL`] to fill or have 2^53 units or more.
    pub fn new(rate: Rate, burst: u64) -> Result<Self, InvalidLimit> {
        let period_us = u64::try_from(rate.period().as_micros()).unwrap_or(u64::MAX);
        if rate.tokens() == 0 || burst == 0 || period_us == 0 {
            return Err(InvalidLimit::Zero);
        }
        if rate.period() != Duration::from_micros(period_us) {
            return Err(InvalidLimit::Period);
        }
        let divisor = gcd(rate.tokens(), period_us);
        let shape = Self {
            units_per_token: period_us / divisor,
            units_per_micro: rate.tokens() / divisor,
            burst,
        };
        if u128::from(burst) * u128::from(shape.units_per_token) >= EXACT
            || u128::from(shape.units_per_micro) >= EXACT
        {
            return Err(InvalidLimit::Resolution);
        }
        if shape.micros_for(shape.full()) > MAX_FILL {
            return Err(InvalidLimit::Fill);
        }
        Ok(shape)
    }

    /// Tokens of a full bucket.
    #[must_use]
    pub fn burst(self) -> u64 {
        self.burst
    }

    /// Constants of buckets with more tokens; `None` on overflow.
    pub(crate) fn deeper(self, tokens: u64) -> Option<Self> {
        let burst = self.burst.checked_add(tokens)?;
        burst.checked_mul(self.units_per_token)?;
        Some(Self { burst, ..self })
    }

    /// One of `by` equal shares; `None` when it is out of bounds. The first shares have the
    /// remainder of the burst.
    pub(crate) fn divided(self, by: u64, which: u64) -> Option<Self> {
        let period = Duration::from_micros(self.units_per_token.checked_mul(by)?);
        let burst = self.burst / by + u64::from(which < self.burst % by);
        Self::new(Rate::new(self.units_per_micro, period), burst).ok()
    }

    /// Units per token.
    #[must_use]
    pub fn units_per_token(self) -> u64 {
        self.units_per_token
    }

    /// Units per microsecond.
    #[must_use]
    pub fn units_per_micro(self) -> u64 {
        self.units_per_micro
    }

    /// Returns how long a bucket takes to refill from `held` to `tokens` tokens; zero if it already
    /// has enough.
    #[must_use]
    pub fn time_for(self, tokens: u64, held: u64) -> Duration {
        let missing = tokens.min(self.burst).saturating_sub(held);
        self.micros_for(missing * self.units_per_token)
    }

    fn full(self) -> u64 {
        self.burst * self.units_per_token
    }

    /// Largest debt in units: the refill of [`MAX_DEBT`] or one burst, as far as the arithmetic
    /// stays exact.
    fn deepest(self) -> u64 {
        let refill = MAX_DEBT.as_micros() * u128::from(self.units_per_micro);
        let exact = (EXACT - 1).saturating_sub(self.full().into());
        u64::try_from(refill.max(self.full().into()).min(exact)).unwrap_or_default()
    }

    /// Constants from a store; `None` when no limit has them.
    #[cfg(feature = "store")]
    pub(crate) fn stored(units_per_token: u64, units_per_micro: u64, burst: u64) -> Option<Self> {
        burst.checked_mul(units_per_token)?;
        let is_valid = units_per_token > 0 && units_per_micro > 0 && burst > 0;
        is_valid.then_some(Self {
            units_per_token,
            units_per_micro,
            burst,
        })
    }

    /// Units of a cost; `None` when it is higher than the burst.
    fn units_of(self, cost: u64) -> Option<u64> {
        (cost <= self.burst).then(|| cost * self.units_per_token)
    }

    /// Time in which a number of units is added, rounded up to a microsecond.
    fn micros_for(self, units: u64) -> Duration {
        Duration::from_micros(units.div_ceil(self.units_per_micro))
    }
}

impl Bucket {
    /// A full bucket.
    #[must_use]
    pub fn full(shape: Shape, now_us: u64) -> Self {
        Self {
            units: shape.full(),
            debt: 0,
            lent: 0,
            at_us: now_us,
        }
    }

    /// An empty bucket.
    #[must_use]
    pub fn empty(now_us: u64) -> Self {
        Self {
            units: 0,
            debt: 0,
            lent: 0,
            at_us: now_us,
        }
    }

    /// A bucket from a store; `None` when it holds more than the shape allows.
    #[cfg(feature = "store")]
    pub(crate) fn stored(
        shape: Shape,
        units: u64,
        debt: u64,
        lent: u64,
        at_us: u64,
    ) -> Option<Self> {
        let bucket = Self {
            units,
            debt,
            lent,
            at_us,
        };
        (units <= bucket.ceiling(shape) && debt <= shape.deepest()).then_some(bucket)
    }

    /// Units below zero.
    #[cfg(feature = "store")]
    pub(crate) fn debt(self) -> u64 {
        self.debt
    }

    /// Content in units, and the moment to which it belongs.
    pub(crate) fn content(self) -> (u64, u64) {
        (self.units, self.at_us)
    }

    /// Converts the bucket after its limit's rate or burst has changed.
    ///
    /// It refills at the old rate until `now_us`. It then keeps its debt, or as many tokens as fit
    /// into the new burst minus the leased tokens. Fractions of a token carry over.
    #[must_use]
    pub fn in_shape(mut self, from: Shape, to: Shape, now_us: u64) -> Self {
        if from == to {
            return self;
        }
        self.fill(from, now_us);
        let old = from.units_per_token.into();
        let new = u128::from(to.units_per_token);
        let at_most = |units, most| u64::try_from(units).map_or(most, |units: u64| units.min(most));
        Self {
            debt: at_most((u128::from(self.debt) * new).div_ceil(old), to.deepest()),
            units: at_most(u128::from(self.units) * new / old, self.ceiling(to)),
            ..self
        }
    }

    /// Adds the tokens since the last call.
    pub(crate) fn fill(&mut self, shape: Shape, now_us: u64) {
        let elapsed = now_us.saturating_sub(self.at_us);
        self.add(shape, elapsed.saturating_mul(shape.units_per_micro));
        // After the clock stepped back, keeping the later moment would add nothing until the clock
        // reaches it again.
        self.at_us = now_us;
    }

    /// Adds units, which pay the debt first.
    fn add(&mut self, shape: Shape, units: u64) {
        let repaid = units.min(self.debt);
        self.debt -= repaid;
        self.units += (units - repaid).min(self.ceiling(shape) - self.units);
    }

    /// Takes a postpaid cost, even if that goes below zero. [`Level::holds`] is `true` if the
    /// bucket had at least one whole token before.
    pub fn charge(&mut self, shape: Shape, now_us: u64, cost: u64) -> Level {
        self.fill(shape, now_us);
        let was_empty = self.units < shape.units_per_token;
        let units = cost.saturating_mul(shape.units_per_token);
        let paid = units.min(self.units);
        self.units -= paid;
        self.debt = self.debt.saturating_add(units - paid).min(shape.deepest());
        self.level(shape, was_empty.into())
    }

    /// Tests whether the bucket has `cost` tokens, without taking them.
    #[must_use]
    pub fn peek(mut self, shape: Shape, now_us: u64, cost: u64) -> Level {
        self.fill(shape, now_us);
        self.level(shape, cost)
    }

    /// Takes `cost` tokens if the bucket has that many.
    pub fn take(&mut self, shape: Shape, now_us: u64, cost: u64) -> Level {
        self.fill(shape, now_us);
        let asked = self.level(shape, cost);
        if !asked.holds {
            return asked;
        }
        self.units -= shape.units_of(cost).unwrap_or_default();
        self.level(shape, 0)
    }

    /// Puts tokens back. They repay any debt first, and then fill the bucket up to its burst minus
    /// the leased tokens.
    pub fn refund(&mut self, shape: Shape, now_us: u64, tokens: u64) {
        self.fill(shape, now_us);
        self.add(shape, tokens.saturating_mul(shape.units_per_token));
    }

    /// Takes tokens for a lease if the bucket has that many.
    pub fn lend(&mut self, shape: Shape, now_us: u64, tokens: u64) -> Level {
        let asked = self.take(shape, now_us, tokens);
        if asked.holds {
            self.lent += tokens;
        }
        asked
    }

    /// Ends a lease of `tokens`. Its `unspent` tokens go back into the bucket, and it no longer
    /// limits how far the bucket refills.
    pub fn end(&mut self, shape: Shape, now_us: u64, tokens: u64, unspent: u64) {
        self.fill(shape, now_us);
        self.lent = self.lent.saturating_sub(tokens);
        self.refund(shape, now_us, unspent.min(tokens));
    }

    /// Whether the bucket can ever reach `cost` tokens while its current leases are active.
    #[must_use]
    pub fn may_hold(&self, shape: Shape, cost: u64) -> bool {
        let ceiling = self.ceiling(shape);
        shape.units_of(cost).is_some_and(|units| units <= ceiling)
    }

    /// Number of tokens that are out on lease.
    #[must_use]
    pub fn lent(&self) -> u64 {
        self.lent
    }

    /// Largest content beside the lent tokens, in units.
    fn ceiling(&self, shape: Shape) -> u64 {
        shape.burst.saturating_sub(self.lent) * shape.units_per_token
    }

    /// Whether the bucket is full, so that it can be removed.
    #[must_use]
    pub fn is_full(mut self, shape: Shape, now_us: u64) -> bool {
        self.fill(shape, now_us);
        self.units == shape.full()
    }

    fn level(self, shape: Shape, cost: u64) -> Level {
        let short = shape.units_of(cost).map(|units| match units {
            0 => 0,
            units => (units + self.debt).saturating_sub(self.units),
        });
        Level {
            holds: short == Some(0),
            tokens: self.units / shape.units_per_token,
            owed: self.debt.div_ceil(shape.units_per_token),
            until_held: short.map_or(Duration::MAX, |short| shape.micros_for(short)),
            until_full: shape.micros_for(shape.full() + self.debt - self.units),
        }
    }
}

fn gcd(a: u64, b: u64) -> u64 {
    if b == 0 { a } else { gcd(b, a % b) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn per_second(tokens: u64, burst: u64) -> Shape {
        Shape::new(Rate::per_second(tokens), burst).unwrap()
    }

    #[test]
    fn a_rate_is_reduced_so_that_large_bursts_stay_exact() {
        let shape = per_second(1_000_000, 1 << 40);
        assert_eq!((shape.units_per_token, shape.units_per_micro), (1, 1));
    }

    #[test]
    fn the_shares_of_a_burst_add_up_to_it() {
        let share = |which| per_second(1, 11).divided(3, which).unwrap().burst();
        assert_eq!([0, 1, 2].map(share), [4, 4, 3]);
    }

    #[test]
    fn a_debt_is_limited_to_a_day_and_to_exact_numbers() {
        let owed = |shape| Bucket::empty(0).charge(shape, 0, u64::MAX).owed;
        assert_eq!(owed(per_second(3, 1)), 3 * MAX_DEBT.as_secs());
        let burst = (1 << 53) - 100;
        assert_eq!(owed(per_second(1_000_000_000, burst)), 99);
    }

    #[test]
    fn only_costs_that_fit_beside_the_lent_tokens_may_be_held() {
        let shape = per_second(1, 10);
        let mut bucket = Bucket::full(shape, 0);
        bucket.lend(shape, 0, 4);
        assert_eq!(bucket.lent(), 4);
        assert!(bucket.may_hold(shape, 6) && !bucket.may_hold(shape, 7));
    }

    #[test]
    #[cfg(feature = "store")]
    fn impossible_stored_values_are_rejected() {
        for (per_token, per_micro, burst) in [(0, 1, 1), (1, 0, 1), (1, 1, 0)] {
            assert_eq!(Shape::stored(per_token, per_micro, burst), None);
        }
        let shape = Shape::stored(1, 1, 10).unwrap();
        let is_valid = |units, debt, lent| Bucket::stored(shape, units, debt, lent, 0).is_some();
        assert!(is_valid(6, 0, 4) && is_valid(0, shape.deepest(), 0));
        assert!(!is_valid(7, 0, 4) && !is_valid(0, shape.deepest() + 1, 0));
    }
}
