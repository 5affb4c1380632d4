use std::fmt;
use std::time::Duration;

/// Number of tokens per period, spread evenly over the period.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Rate {
    tokens: u64,
    period: Duration,
}

impl Rate {
    /// `tokens` per `period`. [`Limit::new`](crate::Limit::new) checks the bounds.
    #[must_use]
    pub const fn new(tokens: u64, period: Duration) -> Self {
        Self { tokens, period }
    }

    /// `tokens` per second.
    #[must_use]
    pub const fn per_second(tokens: u64) -> Self {
        Self::new(tokens, Duration::from_secs(1))
    }

    /// Tokens per period.
    #[must_use]
    pub const fn tokens(self) -> u64 {
        self.tokens
    }

    /// Returns the tokens that this rate adds in `time`, rounded up.
    #[must_use]
    pub fn given_in(self, time: Duration) -> u64 {
        let given = u128::from(self.tokens) * time.as_micros();
        u64::try_from(given.div_ceil(self.period.as_micros().max(1))).unwrap_or(u64::MAX)
    }

    /// The period.
    #[must_use]
    pub const fn period(self) -> Duration {
        self.period
    }
}

impl fmt::Debug for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {:?}", self.tokens, self.period)
    }
}
