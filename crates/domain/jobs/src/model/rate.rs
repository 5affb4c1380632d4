use std::time::Duration;

use crate::error::Invalid;

/// Highest number of tokens in a period, and highest burst.
pub const MAX_RATE_TOKENS: u32 = 1_000_000;

/// Rate at which the jobs of a queue start, across all workers.
///
/// Each claimed job takes a token from a bucket that holds `burst` tokens and earns `tokens` in
/// each `period`. In any interval, at most `burst + tokens × interval / period` jobs are therefore
/// claimed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    tokens: u32,
    period: Duration,
    burst: u32,
}

impl Rate {
    /// Creates a rate. `tokens` and `burst` are from 1 to [`MAX_RATE_TOKENS`], and `period` is
    /// whole seconds, from one to a day.
    ///
    /// # Errors
    /// [`Invalid::RateTokens`], [`Invalid::RatePeriod`], [`Invalid::RateBurst`].
    pub fn new(tokens: u32, period: Duration, burst: u32) -> Result<Self, Invalid> {
        if !(1..=MAX_RATE_TOKENS).contains(&tokens) {
            return Err(Invalid::RateTokens);
        }
        if period.subsec_nanos() > 0 || !(1..=86_400).contains(&period.as_secs()) {
            return Err(Invalid::RatePeriod);
        }
        if !(1..=MAX_RATE_TOKENS).contains(&burst) {
            return Err(Invalid::RateBurst);
        }
        Ok(Self {
            tokens,
            period,
            burst,
        })
    }

    /// Returns the number of tokens in each period.
    #[must_use]
    pub fn tokens(self) -> u32 {
        self.tokens
    }

    /// Returns the period.
    #[must_use]
    pub fn period(self) -> Duration {
        self.period
    }

    /// Returns the number of jobs that can start at once after a pause.
    #[must_use]
    pub fn burst(self) -> u32 {
        self.burst
    }

    /// Returns the number of tokens per second.
    #[must_use]
    pub fn per_second(self) -> f64 {
        f64::from(self.tokens) / self.period.as_secs_f64()
    }

    /// Returns the time that a token takes to earn. It is rounded up to a microsecond, so that the
    /// rate is never exceeded.
    pub(crate) fn interval(self) -> Duration {
        let period_us = self.period.as_secs() * 1_000_000;
        Duration::from_micros(period_us.div_ceil(self.tokens.into()))
    }
}
