use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, ManualClock, Timestamp};
use stanchion_limiter::backend::{Backend, Memory, MemoryConfig};
use stanchion_limiter::conformance::{
    Boxed, CASES, LENDER_CASES, LenderSubject, Sharing, Subject, examine,
};
use stanchion_limiter::{Limit, LimiterError, Rate};

use crate::calls::{allows, check, try_check};

pub(crate) type Pass = Arc<dyn Fn(Duration) -> Boxed<()> + Send + Sync>;

/// Lets time pass for a subject on a manual clock.
pub(crate) fn advancing(hand: ManualClock) -> Pass {
    Arc::new(move |time| {
        hand.advance(time);
        Box::pin(std::future::ready(()))
    })
}

/// Buckets that were created a day ago, so they are full.
pub(crate) fn subject() -> Subject {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let backend: Arc<dyn Backend> = Arc::new(Memory::new(MemoryConfig::default(), clock.clone()));
    hand.advance(Duration::from_hours(24));
    Subject {
        other: Arc::clone(&backend),
        backend,
        newborn: Arc::new(Memory::new(MemoryConfig::default(), clock.clone())),
        clock,
        pass: advancing(hand),
        sharing: Sharing::Exact,
    }
}

/// A lender with full buckets.
pub(crate) fn lender() -> LenderSubject {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let lender = Arc::new(Memory::new(MemoryConfig::default(), clock));
    hand.advance(Duration::from_hours(24));
    LenderSubject {
        lender,
        pass: advancing(hand),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn memory_lends() {
    examine(LENDER_CASES, async || lender()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn memory_conforms() {
    examine(CASES, async || subject()).await;
}

fn narrow(buckets: usize) -> (Memory, ManualClock) {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let config = MemoryConfig { buckets, shards: 1 };
    let memory = Memory::new(config, clock);
    hand.advance(Duration::from_hours(1));
    (memory, hand)
}

#[tokio::test]
async fn buckets_beyond_the_bound_are_rejected_until_others_are_full() {
    let (memory, hand) = narrow(100);
    let limit = Limit::new("bound", Rate::per_second(1), 10).unwrap();
    for n in 0..100 {
        assert!(allows(&memory, &limit, &format!("key-{n}")).await);
    }
    let one_more = try_check(&memory, &limit, "one more", 1).await;
    assert_eq!(one_more, Err(LimiterError::TooManyBuckets));
    assert_eq!(check(&memory, &limit, "key-7", 1).await.remaining, 8);
    hand.advance(Duration::from_secs(1));
    assert!(allows(&memory, &limit, "one more").await);
    assert_eq!(check(&memory, &limit, "key-7", 1).await.remaining, 8);
}
