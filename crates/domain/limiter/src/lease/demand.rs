use std::time::Duration;

use super::micros;
use crate::backend::MAX_LEASES;
use crate::{Limit, ServerCount};

/// Smallest number of tokens in a lease.
pub const LEAST_CHUNK: u64 = 50;
/// Largest number of tokens in a lease.
pub const MAX_CHUNK: u64 = (1 << 48) - 1;
/// Smallest burst for each server of a limit that is leased. One lease has at most a quarter of a
/// server's part, and a lease of fewer than [`LEAST_CHUNK`] tokens would save too few calls.
const LEAST_BURST: u64 = 4 * LEAST_CHUNK;
/// A limit that allows leases of this size is *ample*. No server will miss the few tokens that a
/// lease for a quiet key holds back.
const AMPLE_CHUNK: u64 = 10 * LEAST_CHUNK;
/// Recent spending from which an ample limit is leased. A lease takes two calls, to get it and to
/// return it, so it only pays off from the third check.
const LEAST_RECENT_TOKENS: u64 = 3;

/// Settings that decide when a server leases tokens, and how many.
#[derive(Clone, Debug)]
pub struct Terms {
    /// Number of servers that share a limit.
    pub servers: ServerCount,
    /// Time that one lease should cover. With one second, a server that has been spending 300
    /// tokens a second asks for 300.
    pub horizon: Duration,
    /// Lifetime of a lease.
    pub lifetime: Duration,
    /// Minimum wait before asking the store again after it has refused a lease, unless the tokens
    /// are due sooner.
    pub pause: Duration,
}

impl Terms {
    /// Whether a limit can use leases. That takes a burst of at least 200 tokens per server, and at
    /// most 32 servers, because each can hold two leases. A quota is never leased, because a lease
    /// could outlast its period.
    #[must_use]
    pub fn lease(&self, limit: &Limit) -> bool {
        let servers = self.servers.get().get();
        limit.quota().is_none()
            && 2 * usize::from(servers) <= MAX_LEASES
            && limit.burst() >= LEAST_BURST.saturating_mul(servers.into())
    }

    /// Largest number of tokens in one lease. With two leases each, all servers together hold at
    /// most half of the burst.
    #[must_use]
    pub fn largest(&self, limit: &Limit) -> u64 {
        let largest = limit.burst() / (4 * u64::from(self.servers.get().get()));
        largest.min(MAX_CHUNK)
    }

    /// Returns the size of the next lease, based on this server's recent spending. Returns `None`
    /// if even the smallest lease would expire before it is used up, unless it saves calls and the
    /// limit is so large that no other server will miss its tokens.
    ///
    /// The size does not depend on the tokens left in the bucket, because under overload those are
    /// always close to zero. Sized by spending, the leases of all servers then add up to the
    /// limit's rate.
    #[must_use]
    pub fn lease_size(&self, limit: &Limit, demand: &Demand, now_us: u64) -> Option<u64> {
        let spent = demand.within(self.horizon, now_us);
        let in_a_life = within(spent, self.horizon, self.lifetime);
        let is_worthwhile = in_a_life >= LEAST_CHUNK
            || self.can_abandon(limit, LEAST_CHUNK)
            || self.leases_quiet_key(limit, demand.recent(self.horizon, now_us));
        is_worthwhile.then(|| spent.max(LEAST_CHUNK).min(self.largest(limit)))
    }

    /// Whether a key that has recently `spent` these tokens gets a lease that it will not use up.
    pub(super) fn leases_quiet_key(&self, limit: &Limit, spent: u64) -> bool {
        self.is_ample(limit) && spent >= LEAST_RECENT_TOKENS
    }

    /// Whether a lease of `tokens` can expire without being returned, because the limit replaces
    /// them within one [`Terms::pause`]. Such a lease takes one call, as a check does.
    pub(crate) fn can_abandon(&self, limit: &Limit, tokens: u64) -> bool {
        tokens <= LEAST_CHUNK
            && self.is_ample(limit)
            && limit.shape().time_for(LEAST_CHUNK, 0) <= self.pause
    }

    fn is_ample(&self, limit: &Limit) -> bool {
        self.largest(limit) >= AMPLE_CHUNK
    }
}

/// A measurement of how fast this server spends a bucket's tokens, in windows as long as
/// [`Terms::horizon`].
#[derive(Clone, Copy, Debug)]
pub struct Demand {
    since_us: u64,
    tokens: u64,
    /// Tokens of the previous window.
    before: u64,
}

impl Demand {
    /// Starts a measurement with no tokens spent.
    #[must_use]
    pub fn new(now_us: u64) -> Self {
        Self {
            since_us: now_us,
            tokens: 0,
            before: 0,
        }
    }

    /// Adds spent tokens.
    pub fn add(&mut self, horizon: Duration, now_us: u64, tokens: u64) {
        let elapsed = now_us.saturating_sub(self.since_us);
        if elapsed >= micros(horizon) {
            self.before = self.within(horizon, now_us);
            self.tokens = 0;
            self.since_us = now_us;
        }
        self.tokens = self.tokens.saturating_add(tokens);
    }

    /// Whether the current window began at least `after` ago, which means that the bucket has gone
    /// idle.
    #[must_use]
    pub fn is_over(&self, after: Duration, now_us: u64) -> bool {
        // The first token after a window starts the next one, so an old window had none since.
        now_us.saturating_sub(self.since_us) >= micros(after)
    }

    /// Returns the tokens of the current window and the previous one.
    fn recent(mut self, horizon: Duration, now_us: u64) -> u64 {
        self.add(horizon, now_us, 0);
        self.tokens.saturating_add(self.before)
    }

    /// Estimates the tokens spent per `horizon`, from the previous window or the current one,
    /// whichever is higher.
    ///
    /// The current window counts as at least a quarter of the horizon, so that a first call does
    /// not look like a flood.
    #[must_use]
    pub fn within(&self, horizon: Duration, now_us: u64) -> u64 {
        let elapsed = now_us.saturating_sub(self.since_us);
        let horizon_us = micros(horizon).max(1);
        let age = Duration::from_micros(elapsed.max(horizon_us / 4));
        let now = within(self.tokens, age, horizon);
        if elapsed < horizon_us {
            now.max(self.before)
        } else {
            now
        }
    }
}

/// Converts `tokens` per `time` to tokens per `other` time.
fn within(tokens: u64, time: Duration, other: Duration) -> u64 {
    let scaled = u128::from(tokens) * u128::from(micros(other));
    u64::try_from(scaled / u128::from(micros(time).max(1))).unwrap_or(u64::MAX)
}
