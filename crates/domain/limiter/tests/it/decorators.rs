//! Wrappers around a backend.

use std::num::NonZeroU16;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::{Clock, ManualClock, Timestamp};
use stanchion_limiter::backend::{
    Backend, Memory, MemoryConfig, NearCache, NearCacheConfig, Shadow, Split, WithFallback,
};
use stanchion_limiter::conformance::{CASES, Sharing, Subject, examine};
use stanchion_limiter::{
    Check, Decision, Fallback, Limit, LimiterError, Period, Quota, Rate, ServerCount,
};

use crate::calls::{allows, check, left, try_check};
use crate::memory::advancing;

type Wrap = fn(Arc<dyn Backend>, &Clock) -> Arc<dyn Backend>;

const ALL: [(&str, Wrap); 4] = [
    ("local limits", |inner, clock| {
        let local = Memory::new(MemoryConfig::default(), clock.clone());
        Arc::new(Split::new(Limit::is_local, Arc::new(local), inner))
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
pub(crate) struct RemoteStore {
    memory: Memory,
    calls: AtomicU32,
    is_disconnected: AtomicBool,
}

impl RemoteStore {
    pub(crate) fn set_disconnected(&self, is_disconnected: bool) {
        self.is_disconnected
            .store(is_disconnected, Ordering::SeqCst);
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

pub(crate) fn remote() -> (Arc<RemoteStore>, Clock, ManualClock) {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let remote = Arc::new(RemoteStore {
        memory: Memory::new(MemoryConfig::default(), clock.clone()),
        calls: AtomicU32::new(0),
        is_disconnected: AtomicBool::new(false),
    });
    hand.advance(Duration::from_hours(24));
    (remote, clock, hand)
}

fn limit(burst: u64) -> Limit {
    Limit::new("limit", Rate::per_second(1), burst).expect("a limit")
}

/// Gives each of `servers` servers its share of a limit while `remote` is disconnected.
fn with_shares(remote: &Arc<RemoteStore>, servers: u16, clock: Clock) -> WithFallback {
    let servers = ServerCount::new(NonZeroU16::new(servers).expect("servers"));
    WithFallback::new(remote.clone(), MemoryConfig::default(), servers, clock)
}

#[tokio::test]
async fn a_denial_is_cached_until_the_bucket_has_tokens() {
    let (remote, clock, hand) = remote();
    let near = NearCache::new(remote.clone(), NearCacheConfig::default(), clock);
    let limit = limit(2);
    assert!(check(&near, &limit, "key", 2).await.allowed);
    assert!(!allows(&near, &limit, "key").await);
    let calls = remote.calls.load(Ordering::SeqCst);
    hand.advance(Duration::from_millis(400));
    let denied = check(&near, &limit, "key", 2).await;
    assert!(!denied.allowed);
    assert_eq!(denied.retry_after, Duration::from_millis(1600));
    assert_eq!(remote.calls.load(Ordering::SeqCst), calls);
    hand.advance(Duration::from_millis(600));
    assert!(allows(&near, &limit, "key").await);
    // A refund takes effect immediately.
    assert!(!check(&near, &limit, "key", 2).await.allowed);
    near.refund(Check::new(&limit, "key", 2).unwrap())
        .await
        .unwrap();
    assert!(check(&near, &limit, "key", 2).await.allowed);
}

#[tokio::test]
async fn a_cached_denial_decides_a_call_with_several_checks() {
    let (remote, clock, _hand) = remote();
    let near = NearCache::new(remote.clone(), NearCacheConfig::default(), clock);
    let empty = limit(1);
    let other = Limit::new("other", Rate::per_second(1), 5).unwrap();
    assert!(allows(&near, &empty, "key").await);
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
        for is_allowed in [true, false, false] {
            assert_eq!(allows(&near, &limit, &n.to_string()).await, is_allowed);
        }
    }
}

#[tokio::test]
async fn a_limit_in_shadow_mode_never_denies_and_does_not_affect_other_limits() {
    let (remote, _clock, _hand) = remote();
    let shadow = Shadow::new(remote.clone());
    let silent = limit(1).in_shadow(true);
    let strict = Limit::new("strict", Rate::per_second(1), 3).unwrap();
    let both = [&silent, &strict].map(|limit| Check::new(limit, "key", 1).unwrap());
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
    remote.set_disconnected(true);
    assert!(allows(&shadow, &silent, "key").await);
    assert!(try_check(&shadow, &strict, "key", 1).await.is_err());
}

#[tokio::test]
async fn an_empty_share_does_not_claim_that_a_quota_is_used_up() {
    let (remote, clock, hand) = remote();
    let backend = with_shares(&remote, 1, clock);
    let quota = limit(9)
        .with_quota(Quota::new(Period::Day, "UTC").ok())
        .with_fallback(Fallback::Share { servers: None });
    remote.set_disconnected(true);
    let refused = try_check(&backend, &quota, "key", 1).await;
    assert!(refused.is_err_and(|error| error.is_unavailable()));
    hand.advance(Duration::from_secs(1));
    assert!(allows(&backend, &quota, "key").await);
}

#[tokio::test]
async fn each_limit_has_its_own_fallback_during_an_outage() {
    let (remote, clock, hand) = remote();
    let backend = with_shares(&remote, 4, clock);
    let share = limit(9).with_fallback(Fallback::Share { servers: None });
    let open = limit(9).with_fallback(Fallback::Allow);
    remote.set_disconnected(true);
    assert!(try_check(&backend, &limit(9), "key", 1).await.is_err());
    let allowed = check(&backend, &open, "key", 9).await;
    assert_eq!((allowed.allowed, allowed.bound), (true, u64::MAX));
    // The share of one of four servers is empty at first, and fills at a quarter of the rate to a
    // quarter of the burst.
    assert!(!allows(&backend, &share, "key").await);
    hand.advance(Duration::from_secs(100));
    let taken = check(&backend, &share, "key", 2).await;
    assert_eq!(
        (taken.allowed, taken.remaining, taken.bound),
        (true, 0, 100)
    );
    assert!(!allows(&backend, &share, "key").await);
    // The share is empty again at the start of the next outage.
    hand.advance(Duration::from_secs(100));
    remote.set_disconnected(false);
    assert!(check(&backend, &share, "key", 9).await.allowed);
    remote.set_disconnected(true);
    assert!(!allows(&backend, &share, "key").await);
}

#[tokio::test]
async fn more_servers_than_tokens_still_divide_the_rate_of_a_limit_that_fails_open() {
    let (remote, clock, hand) = remote();
    remote.set_disconnected(true);
    let backend = with_shares(&remote, 10, clock);
    let share = limit(2).with_fallback(Fallback::Share { servers: None });
    let share = share.with_initial(stanchion_limiter::Initial::Full);
    for expected in [(true, 11), (false, 16), (true, 21)] {
        let decision = check(&backend, &share, "key", 1).await;
        assert_eq!((decision.allowed, decision.bound), expected);
        hand.advance(Duration::from_secs(5));
    }
}

#[tokio::test]
async fn a_cost_above_the_share_is_denied_and_takes_no_tokens() {
    let (remote, clock, hand) = remote();
    remote.set_disconnected(true);
    let backend = with_shares(&remote, 4, clock);
    let share = limit(8).with_fallback(Fallback::Share { servers: None });
    assert!(!allows(&backend, &share, "key").await);
    hand.advance(Duration::from_secs(100));
    let both = [("key", 2), ("other", 3)].map(|(key, cost)| Check::new(&share, key, cost).unwrap());
    let denied = backend.check(&both).await.unwrap();
    assert!(denied.iter().all(|decision| !decision.allowed));
    assert!(!denied[0].is_violated() && denied[1].is_violated());
    assert!(check(&backend, &share, "key", 2).await.allowed);
}

#[tokio::test]
async fn a_response_during_an_outage_does_not_empty_the_shares() {
    let (remote, clock, hand) = remote();
    let backend = with_shares(&remote, 1, clock);
    let share = limit(100).with_fallback(Fallback::Share { servers: None });
    let mut admitted = 0;
    for is_disconnected in [true, false, true, false, true] {
        remote.set_disconnected(is_disconnected);
        let allowed = check(&backend, &share, "key", 4).await.allowed;
        admitted += u32::from(allowed && is_disconnected);
        hand.advance(Duration::from_secs(4));
    }
    assert_eq!(admitted, 2);
}

#[tokio::test]
async fn local_and_shared_limits_of_one_call_take_all_tokens_or_none() {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let memory = || Arc::new(Memory::new(MemoryConfig::default(), clock.clone()));
    let here = memory();
    let there = memory();
    hand.advance(Duration::from_hours(24));
    let backend = Split::new(Limit::is_local, here.clone(), there.clone());
    let local = Limit::new("local", Rate::per_second(1), 3).unwrap();
    let local = local.kept_locally(true);
    let shared = limit(5);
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
        (
            left(&*there, &shared, "k").await,
            left(&*here, &local, "k").await,
        )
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
    remote.set_disconnected(true);
    let backend = with_shares(&remote, 1, clock);
    let share = limit(10).with_fallback(Fallback::Share { servers: None });
    for (cost, allowed) in [(0, false), (20, true), (0, false), (0, true)] {
        let charged = backend.charge(Check::postpaid(&share, "key", cost).unwrap());
        assert_eq!(charged.await.unwrap().allowed, allowed);
        hand.advance(Duration::from_secs(10));
    }
}

#[tokio::test]
async fn a_durable_limit_decides_while_the_other_store_is_down() {
    let (remote, clock, _hand) = remote();
    remote.set_disconnected(true);
    let second = Arc::new(Memory::new(MemoryConfig::default(), clock.clone()));
    let first = Arc::new(with_shares(&remote, 1, clock));
    let backend = Split::new(|limit| !limit.is_durable(), first, second);
    let fast = limit(10).with_fallback(Fallback::Allow);
    let slow = crate::calls::daily("slow", 1).kept_durably(true);
    let checks = [&fast, &slow].map(|limit| Check::new(limit, "k", 1).unwrap());
    for expected in [true, false] {
        let decisions = backend.check(&checks).await.unwrap();
        assert!(decisions.iter().all(|one| one.allowed == expected));
    }
}
