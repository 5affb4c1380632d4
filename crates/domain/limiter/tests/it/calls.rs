//! Calls of a backend for one bucket.

use std::time::Duration;

use stanchion_kernel::{Clock, Timestamp};
use stanchion_limiter::backend::Backend;
use stanchion_limiter::{Check, Decision, Initial, Limit, LimitHistory, LimiterError, Rate};
use stanchion_testkit::eventually;

pub(crate) async fn try_check(
    backend: &dyn Backend,
    limit: &Limit,
    key: &str,
    cost: u64,
) -> Result<Decision, LimiterError> {
    Ok(backend.check(&[Check::new(limit, key, cost)?]).await?[0])
}

pub(crate) async fn check(backend: &dyn Backend, limit: &Limit, key: &str, cost: u64) -> Decision {
    try_check(backend, limit, key, cost)
        .await
        .expect("a result")
}

/// Whether one token can be taken.
pub(crate) async fn allows(backend: &dyn Backend, limit: &Limit, key: &str) -> bool {
    check(backend, limit, key, 1).await.allowed
}

/// Returns the remaining tokens, and takes none.
pub(crate) async fn left(backend: &dyn Backend, limit: &Limit, key: &str) -> u64 {
    check(backend, limit, key, 0).await.remaining
}

/// A limit of one token a day whose buckets start full.
pub(crate) fn daily(name: &str, burst: u64) -> Limit {
    let limit = Limit::new(name, Rate::new(1, Duration::from_hours(24)), burst);
    limit.expect("a limit").with_initial(Initial::Full)
}

/// Floods a backend that has room for three buckets of each limit.
pub(crate) async fn assert_overflow_is_strict(backend: &dyn Backend, make_room: impl AsyncFn()) {
    let flooded = daily("flooded", 3);
    let other = daily("other", 3);
    let mut admitted = 0;
    for host in 0..20 {
        admitted += u32::from(allows(backend, &flooded, &format!("10.1.{host}.1")).await);
    }
    assert_eq!(admitted, 3 + 3, "own buckets, and one for the network");
    assert_eq!(left(backend, &flooded, "10.1.0.1").await, 2, "a known key");
    assert!(allows(backend, &other, "10.1.9.1").await, "another limit");
    let both = [("10.2.0.1", 2), ("10.2.0.2", 3)]
        .map(|(key, cost)| Check::new(&flooded, key, cost).expect("a check"));
    let decisions = backend.check(&both).await.expect("a result");
    assert!(decisions[0].allowed, "another network");
    backend.refund(both[0]).await.expect("a result");
    for key in ["10.1.0.1", "10.1.1.1", "10.1.2.1"] {
        let reset = Check::reset(&flooded, key).expect("a check");
        backend.refund(reset).await.expect("a result");
    }
    make_room().await;
    assert_eq!(left(backend, &flooded, "10.2.0.2").await, 0, "one burst");
    for key in ["10.3.0.0", "10.3.0.1"] {
        let decision = check(backend, &flooded, key, 3).await;
        assert!(decision.allowed, "full buckets take no room");
    }
}

/// Checks a limit that starts empty, and was created while the clock was two hours ahead.
pub(crate) async fn assert_limit_from_the_future_fills(backend: &dyn Backend) {
    let limit = Limit::new("ahead", Rate::per_second(5), 1).expect("a limit");
    let created = Timestamp::from_micros(Clock::system().now().as_micros() + 7_200_000_000);
    let history = LimitHistory::new(created, limit.shape());
    let limit = limit
        .with_initial(Initial::Empty)
        .with_history(Some(history));
    assert!(!allows(backend, &limit, "key").await);
    let has_token = || allows(backend, &limit, "key");
    eventually("the bucket fills", Duration::from_secs(30), has_token).await;
}
