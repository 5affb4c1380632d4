use std::time::Duration;

/// Exponential backoff with jitter: delays between attempts that double up to a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    /// Largest delay after the first attempt.
    pub base: Duration,
    /// Largest delay after any attempt.
    pub cap: Duration,
    /// Random part of the delays.
    pub jitter: Jitter,
}

/// Random part of delays. Without it, clients that failed at the same time also retry at the same
/// time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Jitter {
    /// From zero to the limit of the attempt. It distributes the retries best.
    #[default]
    Full,
    /// From half of the limit to the limit.
    Equal,
    /// Always the limit.
    None,
}

impl Default for Backoff {
    /// From one second to one hour, with full jitter.
    fn default() -> Self {
        Self {
            base: Duration::from_secs(1),
            cap: Duration::from_hours(1),
            jitter: Jitter::Full,
        }
    }
}

impl Backoff {
    /// Calculates the delay after an attempt; the first attempt has the number 0.
    ///
    /// The delay is at most `base * 2^attempt` and at most `cap`. `random` is a uniformly
    /// distributed number for the jitter. The longest possible delay is 584 years.
    pub fn pause(&self, attempt: u32, random: u64) -> Duration {
        let doubled = 2_u128.saturating_pow(attempt);
        let max_nanos = self.base.as_nanos().saturating_mul(doubled);
        let max_nanos = max_nanos.min(self.cap.as_nanos());
        let max_nanos = u64::try_from(max_nanos).unwrap_or(u64::MAX);
        let pause = match self.jitter {
            Jitter::Full => share(max_nanos, random),
            Jitter::Equal => max_nanos / 2 + share(max_nanos - max_nanos / 2, random),
            Jitter::None => max_nanos,
        };
        Duration::from_nanos(pause)
    }
}

impl Jitter {
    /// Name of the jitter.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Full => "full",
            Self::Equal => "equal",
            Self::None => "none",
        }
    }

    /// Parses a name.
    pub fn parse(name: &str) -> Option<Self> {
        let mut all = [Self::Full, Self::Equal, Self::None].into_iter();
        all.find(|jitter| jitter.as_str() == name)
    }
}

/// Scales `random` from the range of `u64` to `0..whole`.
fn share(whole: u64, random: u64) -> u64 {
    let share = (u128::from(whole) * u128::from(random)) >> u64::BITS;
    u64::try_from(share).unwrap_or(whole)
}
