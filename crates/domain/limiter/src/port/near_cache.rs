use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::Clock;

use super::{Backend, all_differ};
use crate::bucket::Shape;
use crate::{Ask, Decision, LimitName, LimiterError};

/// Configuration of [`NearCache`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NearCacheConfig {
    /// Largest number of cached denials, 1 or more.
    pub denials: usize,
    /// Longest time for which a denial is cached. Until then, a refund on another server has no effect here.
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

/// Caches denials until the bucket has tokens again, so that an exhausted key causes few calls to the backend. A cached denial also
/// answers a call with several questions.
///
/// It never allows a call by itself, so it keeps the promise of the backend behind it.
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

    fn shard(&self, ask: &Ask<'_>) -> MutexGuard<'_, Denials> {
        let hash = self.hasher.hash_one((ask.limit().name(), ask.key()));
        let at = usize::try_from(hash % (SHARDS as u64)).unwrap_or_default();
        self.shards[at]
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// The cached denial for a question.
    fn known(&self, ask: &Ask<'_>) -> Option<Decision> {
        let denial = self.shard(ask).get(ask)?;
        let now = self.clock.monotonic();
        let holds = denial.version == version(ask) && ask.cost() >= denial.cost;
        if !holds || now >= denial.until {
            return None;
        }
        let since = now.saturating_sub(denial.at);
        let decision = denial.decision;
        let more = ask.limit().shape().time_for(ask.cost(), denial.cost);
        Some(Decision {
            retry_after: decision
                .retry_after
                .saturating_sub(since)
                .saturating_add(more),
            reset_after: decision.reset_after.saturating_sub(since),
            ..decision
        })
    }

    fn remember(&self, ask: &Ask<'_>, decision: &Decision) {
        if !decision.is_violated() || ask.cost() == 0 {
            return;
        }
        let at = self.clock.monotonic();
        let denial = Denial {
            version: version(ask),
            cost: ask.cost(),
            at,
            until: at.saturating_add(decision.retry_after.min(self.config.longest)),
            decision: *decision,
        };
        let room = self.config.denials.div_ceil(SHARDS).max(1);
        self.shard(ask).put(ask, denial, room, at);
    }
}

fn version(ask: &Ask<'_>) -> (Shape, u64) {
    (ask.limit().shape(), ask.limit().origin().since_us())
}

impl Denials {
    fn get(&self, ask: &Ask<'_>) -> Option<Denial> {
        self.limits.get(ask.limit().name())?.get(ask.key()).copied()
    }

    fn put(&mut self, ask: &Ask<'_>, denial: Denial, room: usize, now: Duration) {
        if self.count >= room {
            self.forget(room, now);
        }
        let keys = self.limits.entry(ask.limit().name().clone()).or_default();
        if keys.insert(ask.key().into(), denial).is_none() {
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

    fn remove(&mut self, ask: &Ask<'_>) {
        if let Some(keys) = self.limits.get_mut(ask.limit().name())
            && keys.remove(ask.key()).is_some()
        {
            self.count -= 1;
        }
    }
}

#[async_trait]
impl Backend for NearCache {
    async fn check(&self, asks: &[Ask<'_>]) -> Result<Vec<Decision>, LimiterError> {
        all_differ(asks)?;
        let known: Vec<_> = asks.iter().map(|ask| self.known(ask)).collect();
        if known.iter().any(Option::is_some) {
            let decide = |(ask, denied): (&Ask<'_>, Option<Decision>)| {
                denied.unwrap_or_else(|| Decision::not_asked(ask))
            };
            return Ok(asks.iter().zip(known).map(decide).collect());
        }
        let decisions = self.inner.check(asks).await?;
        for (ask, decision) in asks.iter().zip(&decisions) {
            self.remember(ask, decision);
        }
        Ok(decisions)
    }

    fn check_now(&self, ask: &Ask<'_>) -> Option<Result<Decision, LimiterError>> {
        match self.known(ask) {
            Some(denied) => Some(Ok(denied)),
            None => self.inner.check_now(ask),
        }
    }

    async fn charge(&self, ask: Ask<'_>) -> Result<Decision, LimiterError> {
        self.inner.charge(ask).await
    }

    async fn refund(&self, ask: Ask<'_>) -> Result<(), LimiterError> {
        let refunded = self.inner.refund(ask).await;
        self.shard(&ask).remove(&ask);
        refunded
    }
}
