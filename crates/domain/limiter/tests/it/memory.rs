use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, ManualClock, Timestamp};
use stanchion_limiter::backend::{Backend, Memory, MemoryConfig};
use stanchion_limiter::conformance::{
    Boxed, CASES, LENDER_CASES, LenderSubject, Sharing, Subject, examine,
};
use stanchion_limiter::{Check, Limit, LimiterError, Rate};

/// Lets time pass for a subject on a manual clock.
pub(crate) fn advancing(hand: ManualClock) -> Arc<dyn Fn(Duration) -> Boxed<()> + Send + Sync> {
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
        let key = format!("key-{n}");
        let asked = memory.check(&[Check::new(&limit, &key, 1).unwrap()]).await;
        assert!(asked.unwrap()[0].allowed);
    }
    let one_more = [Check::new(&limit, "one more", 1).unwrap()];
    assert_eq!(
        memory.check(&one_more).await,
        Err(LimiterError::TooManyBuckets)
    );
    let known = [Check::new(&limit, "key-7", 1).unwrap()];
    assert_eq!(memory.check(&known).await.unwrap()[0].remaining, 8);
    hand.advance(Duration::from_secs(1));
    assert!(memory.check(&one_more).await.unwrap()[0].allowed);
    assert_eq!(memory.check(&known).await.unwrap()[0].remaining, 8);
}
