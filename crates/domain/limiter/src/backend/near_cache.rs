use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::Clock;

use super::{Backend, all_differ};
use crate::bucket::Shape;
use crate::{Check, Decision, LimitName, LimiterError};

/// Configuration of [`NearCache`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NearCacheConfig {
    /// Largest number of cached denials, 1 or more.
    pub denials: usize,
    /// Longest time for which a denial is cached. A refund on another server can take this long to
    /// have an effect here.
    pub longest: Duration,
}

impl Default for NearCacheConfig {
    fn default() -> Self {
        Self {
            denials: 100_000,
            longest: Duration::from_secs(1),
        }
    }
}

const SHARDS: usize = 16;

/// A wrapper that caches denials, so that a client who keeps retrying causes few calls to the
/// backend.
///
/// A denial is cached until the bucket should have enough tokens again. If a call has several
/// checks, one cached denial rejects it without asking the backend. The cache never allows a call,
/// so it cannot cause a limit to be exceeded.
#[derive(Debug)]
pub struct NearCache {
    inner: Arc<dyn Backend>,
    config: NearCacheConfig,
    clock: Clock,
    hasher: RandomState,
    shards: [Mutex<Denials>; SHARDS],
}

#[derive(Debug, Default)]
struct Denials {
    limits: HashMap<LimitName, HashMap<Box<str>, Denial>>,
    count: usize,
}

/// A denied cost. Higher costs are denied as well.
#[derive(Clone, Copy, Debug)]
struct Denial {
    /// Shape of the limit, and the moment of its last change.
    version: (Shape, u64),
    cost: u64,
    at: Duration,
    until: Duration,
    decision: Decision,
}

impl NearCache {
    /// Caches the denials of a backend.
    #[must_use]
    pub fn new(inner: Arc<dyn Backend>, config: NearCacheConfig, clock: Clock) -> Self {
        Self {
            inner,
            config,
            clock,
            hasher: RandomState::new(),
            shards: Default::default(),
        }
    }

    fn shard(&self, check: &Check<'_>) -> MutexGuard<'_, Denials> {
        let hash = self
            .hasher
            .hash_one((check.limit().namespace(), check.key()));
        let at = usize::try_from(hash % (SHARDS as u64)).unwrap_or_default();
        self.shards[at]
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// The cached denial for a check.
    fn known(&self, check: &Check<'_>) -> Option<Decision> {
        let denial = self.shard(check).get(check)?;
        let now = self.clock.monotonic();
        let holds = denial.version == version(check) && check.cost() >= denial.cost;
        if !holds || now >= denial.until {
            return None;
        }
        let since = now.saturating_sub(denial.at);
        let decision = denial.decision;
        let more = match check.limit().quota() {
            Some(_) => Duration::ZERO,
            None => check.limit().shape().time_for(check.cost(), denial.cost),
        };
        Some(Decision {
            retry_after: decision
                .retry_after
                .saturating_sub(since)
                .saturating_add(more),
            reset_after: decision.reset_after.saturating_sub(since),
            ..decision
        })
    }

    fn remember(&self, check: &Check<'_>, decision: &Decision) {
        if !decision.is_violated() || check.cost() == 0 {
            return;
        }
        let at = self.clock.monotonic();
        let denial = Denial {
            version: version(check),
            cost: check.cost(),
            at,
            until: at.saturating_add(decision.retry_after.min(self.config.longest)),
            decision: *decision,
        };
        let room = self.config.denials.div_ceil(SHARDS).max(1);
        self.shard(check).put(check, denial, room, at);
    }
}

fn version(check: &Check<'_>) -> (Shape, u64) {
    (check.limit().shape(), check.limit().origin().since_us())
}

impl Denials {
    fn get(&self, check: &Check<'_>) -> Option<Denial> {
        self.limits
            .get(check.limit().namespace())?
            .get(check.key())
            .copied()
    }

    fn put(&mut self, check: &Check<'_>, denial: Denial, room: usize, now: Duration) {
        if self.count >= room {
            self.forget(room, now);
        }
        let keys = self
            .limits
            .entry(check.limit().namespace().clone())
            .or_default();
        if keys.insert(check.key().into(), denial).is_none() {
            self.count += 1;
        }
    }

    /// Removes expired denials, or all denials if too few have expired.
    fn forget(&mut self, room: usize, now: Duration) {
        for keys in self.limits.values_mut() {
            keys.retain(|_, denial| denial.until > now);
        }
        self.count = self.limits.values().map(HashMap::len).sum();
        if self.count >= room {
            self.limits.clear();
            self.count = 0;
        }
    }

    fn remove(&mut self, check: &Check<'_>) {
        if let Some(keys) = self.limits.get_mut(check.limit().namespace())
            && keys.remove(check.key()).is_some()
        {
            self.count -= 1;
        }
    }
}

#[async_trait]
impl Backend for NearCache {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        all_differ(checks)?;
        let known: Vec<_> = checks.iter().map(|check| self.known(check)).collect();
        if known.iter().any(Option::is_some) {
            let decide = |(check, denied): (&Check<'_>, Option<Decision>)| {
                denied.unwrap_or_else(|| Decision::not_asked(check))
            };
            return Ok(checks.iter().zip(known).map(decide).collect());
        }
        let decisions = self.inner.check(checks).await?;
        for (check, decision) in checks.iter().zip(&decisions) {
            self.remember(check, decision);
        }
        Ok(decisions)
    }

    fn check_now(&self, check: &Check<'_>) -> Option<Result<Decision, LimiterError>> {
        match self.known(check) {
            Some(denied) => Some(Ok(denied)),
            None => self.inner.check_now(check),
        }
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        self.inner.charge(check).await
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        let refunded = self.inner.refund(check).await;
        self.shard(&check).remove(&check);
        refunded
    }
}
