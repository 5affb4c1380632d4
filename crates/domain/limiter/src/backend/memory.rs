mod shard;

use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use stanchion_kernel::Clock;

use super::{Backend, Epoch, LeaseRequest, LendResult, Lender, MAX_SETTLED, Settled, all_differ};
use crate::bucket::Level;
use crate::lease::{LeaseRecord, micros, store_end_us};
use crate::origin::{Start, unix_us};
use crate::{Check, Decision, Limit, LimiterError};
use shard::Shard;

/// Configuration of [`Memory`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryConfig {
    /// Largest number of buckets for each limit, 1 or more. Full buckets are removed to make room.
    /// If none is full, new keys share up to 256 overflow buckets in each shard, so a key may be
    /// denied early but never exceeds its limit.
    pub buckets: usize,
    /// Number of shards, 1 or more. Calls to different shards do not wait for each other.
    pub shards: usize,
}

impl Default for MemoryConfig {
    fn default() -> Self {
        Self {
            buckets: 1_000_000,
            shards: 64,
        }
    }
}

/// Buckets in the memory of one process, on its monotonic clock.
///
/// They are empty at first, so that a restarted process does not grant the bursts again.
/// [`Initial`](crate::Initial) describes the exceptions.
#[derive(Debug)]
pub struct Memory {
    shards: Box<[Mutex<Shard>]>,
    hasher: RandomState,
    clock: Clock,
    epoch: Epoch,
}

impl Memory {
    /// Creates a backend whose buckets start empty.
    #[must_use]
    pub fn new(config: MemoryConfig, clock: Clock) -> Self {
        let shards = config.shards.max(1);
        let room = config.buckets.div_ceil(shards).max(1);
        let start = Start {
            own_us: micros(clock.monotonic()),
            unix_us: unix_us(clock.now()),
        };
        let hasher = RandomState::new();
        // Random and different for each instance.
        let epoch = Epoch(format!("{:016x}", hasher.hash_one("epoch")).into());
        let shard = |_| Mutex::new(Shard::new(start, room));
        Self {
            shards: (0..shards).map(shard).collect(),
            hasher,
            clock,
            epoch,
        }
    }

    fn shard_of(&self, check: &Check<'_>) -> usize {
        let hash = self
            .hasher
            .hash_one((check.limit().namespace(), check.key()));
        let shards = u64::try_from(self.shards.len()).unwrap_or(u64::MAX);
        usize::try_from(hash % shards).unwrap_or_default()
    }

    fn now_us(&self) -> u64 {
        micros(self.clock.monotonic())
    }

    fn lock(&self, at: usize) -> MutexGuard<'_, Shard> {
        self.shards[at]
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Decides one check with one lock, and without an allocation for a known key.
    fn check_one(&self, check: &Check<'_>) -> Decision {
        let mut shard = self.lock(self.shard_of(check));
        let now_us = self.now_us();
        let asked = shard.peek(check, now_us);
        if !asked.holds {
            return decision(check, asked, false);
        }
        decision(check, shard.take(check, now_us), true)
    }

    fn check_all(&self, checks: &[Check<'_>]) -> Vec<Decision> {
        let at: Vec<usize> = checks.iter().map(|check| self.shard_of(check)).collect();
        // Locked in a fixed order, which prevents deadlocks.
        let mut order = at.clone();
        order.sort_unstable();
        order.dedup();
        let mut held: Vec<_> = order.iter().map(|at| self.lock(*at)).collect();
        let place = |at: &usize| order.binary_search(at).unwrap_or_default();
        let now_us = self.now_us();
        let mut levels = Vec::with_capacity(checks.len());
        for (check, at) in checks.iter().zip(&at) {
            levels.push(held[place(at)].peek(check, now_us));
        }
        let allowed = levels.iter().all(|level| level.holds);
        if allowed {
            for ((check, at), level) in checks.iter().zip(&at).zip(&mut levels) {
                *level = held[place(at)].take(check, now_us);
            }
        }
        let responses = checks.iter().zip(levels);
        responses
            .map(|(check, level)| decision(check, level, allowed))
            .collect()
    }
}

#[async_trait]
impl Backend for Memory {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        all_differ(checks)?;
        match checks {
            [check] => Ok(vec![self.check_one(check)]),
            checks => Ok(self.check_all(checks)),
        }
    }

    fn check_now(&self, check: &Check<'_>) -> Option<Result<Decision, LimiterError>> {
        Some(Ok(self.check_one(check)))
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        let mut shard = self.lock(self.shard_of(&check));
        let now_us = self.now_us();
        let check = shard.once(check, now_us)?;
        let level = shard.charge(&check, now_us);
        Ok(decision(&check, level, level.holds))
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        let mut shard = self.lock(self.shard_of(&check));
        let now_us = self.now_us();
        let check = shard.once(check, now_us)?;
        shard.refund(&check, now_us);
        Ok(())
    }
}

#[async_trait]
impl Lender for Memory {
    async fn lend(&self, request: &LeaseRequest<'_>) -> Result<LendResult, LimiterError> {
        let check = request.check()?;
        let mut shard = self.lock(self.shard_of(&check));
        let now_us = self.now_us();
        for settled in request
            .settled
            .iter()
            .filter(|settled| settled.epoch == self.epoch)
        {
            shard.settle(&check, now_us, settled);
        }
        let loan = LeaseRecord {
            id: request.id,
            tokens: request.tokens,
            ends_us: store_end_us(now_us, request.lifetime, self.drift()),
        };
        let level = shard.lend(&check, now_us, loan);
        let decision = decision(&check, level, level.holds);
        if level.holds {
            let epoch = self.epoch.clone();
            return Ok(LendResult::Granted { epoch, decision });
        }
        Ok(LendResult::Refused { decision })
    }

    async fn settle(
        &self,
        limit: &Limit,
        key: &str,
        settled: &[Settled],
    ) -> Result<(), LimiterError> {
        if settled.len() > MAX_SETTLED {
            return Err(LimiterError::InvalidLease);
        }
        let check = Check::new(limit, key, 0)?;
        let mut shard = self.lock(self.shard_of(&check));
        let now_us = self.now_us();
        for settled in settled.iter().filter(|settled| settled.epoch == self.epoch) {
            shard.settle(&check, now_us, settled);
        }
        Ok(())
    }
}

fn decision(check: &Check<'_>, level: Level, allowed: bool) -> Decision {
    Decision::new(check.limit(), level, allowed, check.limit().bound_of_loss())
}
