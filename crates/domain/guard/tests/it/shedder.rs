use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use stanchion_guard::{Class, ClientId, Overloaded, Shedder, ShedderConfig, Slot};
use stanchion_kernel::{Clock, ManualClock, Timestamp};
use stanchion_testkit::assert_matches;

type Waiting<'a> = BoxFuture<'a, Result<Slot<'a>, Overloaded>>;

fn shedder() -> (Shedder, ManualClock) {
    let (clock, time) = Clock::manual(Timestamp::default());
    let config = ShedderConfig {
        max_lists: 6,
        ..ShedderConfig::default()
    };
    (Shedder::new(&config, clock), time)
}

/// Sends requests of one client until one is rejected.
fn fill(shedder: &Shedder, class: Class) -> (Vec<Slot<'_>>, Vec<Waiting<'_>>) {
    let (mut running, mut waiting) = (Vec::new(), Vec::new());
    loop {
        let mut request = shedder.admit(class, ClientId::of("greedy")).boxed();
        match (&mut request).now_or_never() {
            Some(Ok(slot)) => running.push(slot),
            Some(Err(Overloaded)) => return (running, waiting),
            None => waiting.push(request),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_client_with_the_most_open_requests_is_rejected_first() {
    let (shedder, _) = shedder();
    let (running, mut waiting) = fill(&shedder, Class::Lists);
    assert!(shedder.check(Class::Lists, ClientId::of("greedy")).is_err());
    assert!(shedder.check(Class::Lists, ClientId::of("modest")).is_ok());
    let mut modest = shedder.admit(Class::Lists, ClientId::of("modest")).boxed();
    assert!((&mut modest).now_or_never().is_none());
    assert_matches!(waiting.pop().unwrap().now_or_never(), Some(Err(Overloaded)));
    drop((running, waiting));
    drop(modest.await.unwrap());
    let load = shedder.load(Class::Lists);
    assert_eq!((load.running, load.waiting, load.rejected), (0, 0, 3));
}

#[tokio::test(start_paused = true)]
async fn an_overloaded_class_affects_only_lower_classes() {
    let (shedder, time) = shedder();
    let client = ClientId::of("other");
    let _writes = fill(&shedder, Class::Writes);
    for class in [Class::Control, Class::Sales, Class::Reads] {
        assert!(shedder.admit(class, client).await.is_ok());
    }
    assert!(shedder.admit(Class::Bulk, client).await.is_err());
    assert!(fill(&shedder, Class::Lists).1.is_empty());
    time.advance(Duration::from_secs(1));
    assert!(shedder.admit(Class::Bulk, client).await.is_ok());
    assert!(!fill(&shedder, Class::Lists).1.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_queue_has_room_for_the_intended_wait_and_a_timeout() {
    let (shedder, time) = shedder();
    for _ in 0..100 {
        let slot = shedder.admit(Class::Lists, ClientId::of(1)).await.unwrap();
        time.advance(Duration::from_millis(20));
        slot.finish(true);
    }
    let (running, mut waiting) = fill(&shedder, Class::Lists);
    assert_eq!((running.len(), waiting.len()), (6, 6 * 250 / 20));
    assert!(waiting.remove(0).await.is_err());
    assert_eq!(shedder.load(Class::Lists).waiting, waiting.len());
}

#[tokio::test(start_paused = true)]
async fn only_late_cancellations_reduce_the_limit() {
    let (shedder, time) = shedder();
    for (millis, limit) in [(500, 6), (5_000, 2)] {
        for _ in 0..60 {
            let _cancelled = fill(&shedder, Class::Lists);
            time.advance(Duration::from_millis(millis));
        }
        assert_eq!(shedder.load(Class::Lists).limit, Some(limit));
    }
}
