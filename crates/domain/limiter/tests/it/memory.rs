use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, ManualClock, Timestamp};
use stanchion_limiter::backend::{Backend, Memory, MemoryConfig};
use stanchion_limiter::conformance::{
    Boxed, CASES, LENDER_CASES, LenderSubject, Sharing, Subject, examine,
};

use crate::calls::assert_overflow_is_strict;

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

#[tokio::test]
async fn keys_beyond_the_bound_of_a_limit_share_a_bucket_until_others_are_full() {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let buckets = 3;
    let shards = 1;
    let memory = Memory::new(MemoryConfig { buckets, shards }, clock);
    assert_overflow_is_strict(&memory, async || hand.advance(Duration::from_secs(1))).await;
}

#[tokio::test]
async fn a_limit_that_was_created_while_the_clock_was_ahead_fills() {
    let memory = Memory::new(MemoryConfig::default(), Clock::system());
    crate::calls::assert_limit_from_the_future_fills(&memory).await;
}
