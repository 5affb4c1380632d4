//! Wrappers around a backend.

use std::num::NonZeroU16;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::{Clock, ManualClock, Timestamp};
use stanchion_limiter::backend::{
    Backend, Memory, MemoryConfig, NearCache, NearCacheConfig, Shadow, WithFallback, WithLocal,
};
use stanchion_limiter::conformance::{CASES, Sharing, Subject, examine};
use stanchion_limiter::{Check, Decision, Fallback, Limit, LimiterError, Rate, ServerCount};

use crate::memory::advancing;

type Wrap = fn(Arc<dyn Backend>, &Clock) -> Arc<dyn Backend>;

const ALL: [(&str, Wrap); 4] = [
    ("local limits", |inner, clock| {
        let local = Memory::new(MemoryConfig::default(), clock.clone());
        Arc::new(WithLocal::new(Arc::new(local), inner))
    }),
    ("shadow", |inner, _| Arc::new(Shadow::new(inner))),
    ("fallback", |inner, clock| {
        let shares = MemoryConfig::default();
        let servers = ServerCount::default();
        Arc::new(WithFallback::new(inner, shares, servers, clock.clone()))
    }),
    ("near cache", |inner, clock| {
        let config = NearCacheConfig::default();
        Arc::new(NearCache::new(inner, config, clock.clone()))
    }),
];

/// Two servers, each with its own wrapper around the same buckets in memory.
fn subject(wrap: Wrap) -> Subject {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let memory =
        || -> Arc<dyn Backend> { Arc::new(Memory::new(MemoryConfig::default(), clock.clone())) };
    let buckets = memory();
    hand.advance(Duration::from_hours(24));
    Subject {
        backend: wrap(Arc::clone(&buckets), &clock),
        other: wrap(buckets, &clock),
        newborn: wrap(memory(), &clock),
        pass: advancing(hand),
        clock,
        sharing: Sharing::Exact,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_wrapper_conforms() {
    for (name, wrap) in ALL {
        eprintln!("{name}");
        examine(CASES, async || subject(wrap)).await;
    }
}

/// A store that counts calls and can be disconnected.
#[derive(Debug)]
struct RemoteStore {
    memory: Memory,
    calls: AtomicU32,
    is_disconnected: AtomicBool,
}

impl RemoteStore {
    fn new(clock: &Clock) -> Arc<Self> {
        Arc::new(Self {
            memory: Memory::new(MemoryConfig::default(), clock.clone()),
            calls: AtomicU32::new(0),
            is_disconnected: AtomicBool::new(false),
        })
    }
}

#[async_trait]
impl Backend for RemoteStore {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        self.calls.fetch_add(1, Ordering::SeqCst);
        if self.is_disconnected.load(Ordering::SeqCst) {
            return Err(LimiterError::Unavailable("disconnected".to_owned()));
        }
        self.memory.check(checks).await
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        self.check(&[]).await?;
        self.memory.charge(check).await
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        self.memory.refund(check).await
    }
}

fn remote() -> (Arc<RemoteStore>, Clock, ManualClock) {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let remote = RemoteStore::new(&clock);
    hand.advance(Duration::from_hours(24));
    (remote, clock, hand)
}

fn limit(burst: u64) -> Limit {
    Limit::new("limit", Rate::per_second(1), burst).expect("a limit")
}

async fn take(backend: &dyn Backend, limit: &Limit, cost: u64) -> Result<Decision, LimiterError> {
    let check = Check::new(limit, "key", cost)?;
    backend.check(&[check]).await.map(|decisions| decisions[0])
}

#[tokio::test]
async fn a_denial_is_cached_until_the_bucket_has_tokens() {
    let (remote, clock, hand) = remote();
    let near = NearCache::new(remote.clone(), NearCacheConfig::default(), clock);
    let limit = limit(2);
    assert!(take(&near, &limit, 2).await.unwrap().allowed);
    assert!(!take(&near, &limit, 1).await.unwrap().allowed);
    let calls = remote.calls.load(Ordering::SeqCst);
    hand.advance(Duration::from_millis(400));
    let denied = take(&near, &limit, 2).await.unwrap();
    assert_eq!(
        (denied.allowed, denied.retry_after),
        (false, Duration::from_millis(1600))
    );
    assert_eq!(remote.calls.load(Ordering::SeqCst), calls);
    hand.advance(Duration::from_millis(600));
    assert!(take(&near, &limit, 1).await.unwrap().allowed);
    // A refund takes effect immediately.
    assert!(!take(&near, &limit, 2).await.unwrap().allowed);
    near.refund(Check::new(&limit, "key", 2).unwrap())
        .await
        .unwrap();
    assert!(take(&near, &limit, 2).await.unwrap().allowed);
}

#[tokio::test]
async fn a_cached_denial_decides_a_call_with_several_checks() {
    let (remote, clock, _hand) = remote();
    let near = NearCache::new(remote.clone(), NearCacheConfig::default(), clock);
    let (empty, other) = (
        limit(1),
        Limit::new("other", Rate::per_second(1), 5).unwrap(),
    );
    assert!(take(&near, &empty, 1).await.unwrap().allowed);
    let both = [&other, &empty].map(|limit| Check::new(limit, "key", 1).unwrap());
    for _ in 0..3 {
        let denied = near.check(&both).await.unwrap();
        assert!(denied.iter().all(|decision| !decision.allowed));
        assert!(!denied[0].is_violated() && denied[1].is_violated());
        assert_eq!(remote.calls.load(Ordering::SeqCst), 2);
    }
    let twice = [both[1]; 2];
    assert_eq!(near.check(&twice).await, Err(LimiterError::DuplicateBucket));
}

#[tokio::test]
async fn denials_beyond_the_size_of_the_cache_remain_denials() {
    let (remote, clock, _hand) = remote();
    let config = NearCacheConfig {
        denials: 32,
        ..NearCacheConfig::default()
    };
    let near = NearCache::new(remote, config, clock);
    let limit = limit(1);
    for n in 0..1_000 {
        let key = n.to_string();
        let check = Check::new(&limit, &key, 1).unwrap();
        assert!(near.check(&[check]).await.unwrap()[0].allowed);
        assert!(!near.check(&[check]).await.unwrap()[0].allowed);
        assert!(!near.check(&[check]).await.unwrap()[0].allowed);
    }
}

#[tokio::test]
async fn a_limit_in_shadow_mode_never_denies_and_does_not_affect_other_limits() {
    let (remote, _clock, _hand) = remote();
    let shadow = Shadow::new(remote.clone());
    let (silent, strict) = (
        limit(1).in_shadow(true),
        Limit::new("strict", Rate::per_second(1), 3),
    );
    let strict = strict.unwrap();
    let both = [
        Check::new(&silent, "key", 1).unwrap(),
        Check::new(&strict, "key", 1).unwrap(),
    ];
    for left in [2, 1, 0] {
        let decisions = shadow.check(&both).await.unwrap();
        assert!(
            decisions
                .iter()
                .all(|decision| decision.allowed && !decision.is_violated())
        );
        assert_eq!(decisions[1].remaining, left);
    }
    let decisions = shadow.check(&both).await.unwrap();
    assert!(
        decisions.iter().all(|decision| !decision.allowed),
        "{decisions:?}"
    );
    assert!(decisions[1].is_violated() && !decisions[0].is_violated());
    remote.is_disconnected.store(true, Ordering::SeqCst);
    assert!(take(&shadow, &silent, 1).await.unwrap().allowed);
    assert!(take(&shadow, &strict, 1).await.is_err());
}

#[tokio::test]
async fn each_limit_has_its_own_fallback_during_an_outage() {
    let (remote, clock, hand) = remote();
    let shares = MemoryConfig::default();
    let servers = ServerCount::new(NonZeroU16::new(4).unwrap());
    let backend = WithFallback::new(remote.clone(), shares, servers, clock);
    let share = limit(9).with_fallback(Fallback::Share { servers: None });
    let open = limit(9).with_fallback(Fallback::Allow);
    remote.is_disconnected.store(true, Ordering::SeqCst);
    assert!(take(&backend, &limit(9), 1).await.is_err());
    let allowed = take(&backend, &open, 9).await.unwrap();
    assert_eq!((allowed.allowed, allowed.bound), (true, u64::MAX));
    // The share of one of four servers is empty at first, and fills at a quarter of the rate to a quarter of the burst.
    assert!(!take(&backend, &share, 1).await.unwrap().allowed);
    hand.advance(Duration::from_secs(100));
    let taken = take(&backend, &share, 2).await.unwrap();
    assert_eq!(
        (taken.allowed, taken.remaining, taken.bound),
        (true, 0, 100)
    );
    assert!(!take(&backend, &share, 1).await.unwrap().allowed);
    // The share is empty again at the start of the next outage.
    hand.advance(Duration::from_secs(100));
    remote.is_disconnected.store(false, Ordering::SeqCst);
    assert!(take(&backend, &share, 9).await.unwrap().allowed);
    remote.is_disconnected.store(true, Ordering::SeqCst);
    assert!(!take(&backend, &share, 1).await.unwrap().allowed);
}

#[tokio::test]
async fn a_cost_above_the_share_is_denied_and_takes_no_tokens() {
    let (remote, clock, hand) = remote();
    remote.is_disconnected.store(true, Ordering::SeqCst);
    let servers = ServerCount::new(NonZeroU16::new(4).unwrap());
    let backend = WithFallback::new(remote, MemoryConfig::default(), servers, clock);
    let share = limit(8).with_fallback(Fallback::Share { servers: None });
    assert!(!take(&backend, &share, 1).await.unwrap().allowed);
    hand.advance(Duration::from_secs(100));
    let both = [("key", 2), ("other", 3)].map(|(key, cost)| Check::new(&share, key, cost).unwrap());
    let denied = backend.check(&both).await.unwrap();
    assert!(denied.iter().all(|decision| !decision.allowed));
    assert!(!denied[0].is_violated() && denied[1].is_violated());
    assert!(take(&backend, &share, 2).await.unwrap().allowed);
}

#[tokio::test]
async fn a_response_during_an_outage_does_not_empty_the_shares() {
    let (remote, clock, hand) = remote();
    let (shares, servers) = (MemoryConfig::default(), ServerCount::default());
    let backend = WithFallback::new(remote.clone(), shares, servers, clock);
    let share = limit(100).with_fallback(Fallback::Share { servers: None });
    let mut admitted = 0;
    for is_disconnected in [true, false, true, false, true] {
        remote
            .is_disconnected
            .store(is_disconnected, Ordering::SeqCst);
        let allowed = take(&backend, &share, 4).await.unwrap().allowed;
        admitted += u32::from(allowed && is_disconnected);
        hand.advance(Duration::from_secs(4));
    }
    assert_eq!(admitted, 2);
}

#[tokio::test]
async fn local_and_shared_limits_of_one_call_take_all_tokens_or_none() {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let memory = || Arc::new(Memory::new(MemoryConfig::default(), clock.clone()));
    let (here, there) = (memory(), memory());
    hand.advance(Duration::from_hours(24));
    let backend = WithLocal::new(here.clone(), there.clone());
    let local = Limit::new("local", Rate::per_second(1), 3).unwrap();
    let (local, shared) = (local.kept_locally(true), limit(5));
    let checks = |costs: [u64; 2]| {
        let [first, second] = costs;
        let check = |limit, cost| Check::new(limit, "k", cost).unwrap();
        [check(&shared, first), check(&local, second)]
    };
    let allowed = async |costs| {
        let decisions = backend.check(&checks(costs)).await.unwrap();
        assert_eq!(decisions[0].allowed, decisions[1].allowed);
        decisions[0].allowed
    };
    let left = async || {
        let [shared, local] = checks([0, 0]);
        let left = (there.check(&[shared]).await, here.check(&[local]).await);
        (left.0.unwrap()[0].remaining, left.1.unwrap()[0].remaining)
    };
    assert!(allowed([4, 1]).await);
    assert_eq!(left().await, (1, 2));
    // First the shared limit denies, and then the local one.
    assert!(!allowed([2, 1]).await);
    assert!(!allowed([1, 3]).await);
    assert_eq!(left().await, (1, 2));
    backend.refund(checks([4, 1])[0]).await.unwrap();
    assert_eq!(left().await, (5, 2));
}

#[tokio::test]
async fn the_share_of_a_server_takes_postpaid_costs() {
    let (remote, clock, hand) = remote();
    remote.is_disconnected.store(true, Ordering::SeqCst);
    let backend = WithFallback::new(
        remote,
        MemoryConfig::default(),
        ServerCount::default(),
        clock,
    );
    let share = limit(10).with_fallback(Fallback::Share { servers: None });
    for (cost, allowed) in [(0, false), (20, true), (0, false), (0, true)] {
        let charged = backend.charge(Check::postpaid(&share, "key", cost).unwrap());
        assert_eq!(charged.await.unwrap().allowed, allowed);
        hand.advance(Duration::from_secs(10));
    }
}
