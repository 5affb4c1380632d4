use super::Limit;
use crate::LimiterError;

/// Longest key, in bytes.
pub const MAX_KEY: usize = 256;
/// Postpaid cost that leaves every bucket with its largest debt.
const MAX_COST: u64 = 1 << 53;

/// A check whether one bucket of a limit has `cost` tokens.
#[derive(Clone, Copy, Debug)]
pub struct Check<'a> {
    limit: &'a Limit,
    key: &'a str,
    cost: u64,
    is_postpaid: bool,
}

impl<'a> Check<'a> {
    /// Creates a check for `cost` tokens of the bucket of `key`. A cost of 0 takes nothing and reads the state.
    ///
    /// # Errors
    /// [`LimiterError::InvalidKey`] when the key is empty or too long, [`LimiterError::CostAboveBurst`] when the cost
    /// is higher than the burst.
    pub fn new(limit: &'a Limit, key: &'a str, cost: u64) -> Result<Self, LimiterError> {
        if key.is_empty() || key.len() > MAX_KEY {
            return Err(LimiterError::InvalidKey);
        }
        if cost > limit.burst() {
            let burst = limit.burst();
            return Err(LimiterError::CostAboveBurst { cost, burst });
        }
        Ok(Self {
            limit,
            key,
            cost,
            is_postpaid: false,
        })
    }

    /// Reports a cost that has already arisen, also one above the burst. [`Limiter::check`](crate::Limiter::check) passes it to
    /// [`Backend::charge`](crate::backend::Backend::charge).
    ///
    /// # Errors
    /// [`LimiterError::InvalidKey`] when the key is empty or too long.
    pub fn postpaid(limit: &'a Limit, key: &'a str, cost: u64) -> Result<Self, LimiterError> {
        Ok(Self {
            cost: cost.min(MAX_COST),
            is_postpaid: true,
            ..Self::new(limit, key, 0)?
        })
    }

    /// Whether the cost is taken even if the call is denied.
    #[must_use]
    pub fn is_postpaid(&self) -> bool {
        self.is_postpaid
    }

    /// The limit.
    #[must_use]
    pub fn limit(&self) -> &'a Limit {
        self.limit
    }

    /// The key.
    #[must_use]
    pub fn key(&self) -> &'a str {
        self.key
    }

    /// Number of tokens.
    #[must_use]
    pub fn cost(&self) -> u64 {
        self.cost
    }
}
