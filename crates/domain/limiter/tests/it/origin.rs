//! Content of unused buckets, by the history of their limit.

use std::time::Duration;

use stanchion_kernel::{Clock, Timestamp};
use stanchion_limiter::Initial::{Auto, Empty, Full};
use stanchion_limiter::backend::{Backend, Memory, MemoryConfig, RedisConfig};
use stanchion_limiter::{Limit, LimitHistory, Rate};
use stanchion_testkit::{Redis as Server, RedisOptions};

use crate::calls::{check, left};
use crate::redis::{age, config, connect};

const AGE: Duration = Duration::from_mins(630);

/// A limit with a burst of 100. Each version has its age in hours and its tokens per day.
fn limit(now: Timestamp, versions: &[(i64, u64)]) -> Limit {
    let mut history: Option<LimitHistory> = None;
    let mut latest = None;
    for (hours, tokens) in versions {
        let limit = Limit::new("daily", Rate::new(*tokens, Duration::from_hours(24)), 100)
            .expect("a limit");
        let at = Timestamp::from_micros(now.as_micros() - hours * 3_600_000_000);
        history = match history {
            Some(history) => history.changed(at, limit.shape()),
            None => Some(LimitHistory::new(at, limit.shape())),
        };
        latest = Some(limit);
    }
    latest.expect("a version").with_history(history)
}

/// Checks a backend that started [`AGE`] ago.
async fn assert_unused_buckets(backend: &dyn Backend, now: Timestamp) {
    let often = [(99, 2_400), (6, 1), (5, 2), (4, 1), (3, 2), (2, 1)];
    let twice = [(99, 24), (4, 48), (1, 1)];
    let early = [(99, 2_400), (11, 24)];
    for (case, initial, versions, tokens) in [
        ("younger than the backend", Auto, &[(1, 1)][..], 100),
        ("older than the backend", Auto, &[(99, 24)], 10),
        ("always full", Full, &[(99, 24)], 100),
        ("empty at its creation", Empty, &[(3, 20)], 2),
        ("full at the change", Auto, &[(99, 2_400), (1, 1)], 100),
        ("partly filled at two changes", Auto, &twice, 12),
        ("changed before the start", Auto, &early, 10),
        ("changed often", Auto, &often, 100),
    ] {
        let limit = limit(now, versions).with_initial(initial);
        let decision = check(backend, &limit, case, 1).await;
        assert!(decision.allowed, "{case}");
        assert_eq!(decision.remaining, tokens - 1, "{case}");
        assert_eq!(decision.bound >= 100, initial == Full, "{case}");
    }
}

#[tokio::test]
async fn unused_buckets_in_memory_follow_the_history() {
    let (clock, hand) = Clock::manual(Clock::system().now());
    let memory = Memory::new(MemoryConfig::default(), clock.clone());
    hand.advance(AGE);
    assert_unused_buckets(&memory, clock.now()).await;
    let whole = limit(clock.now(), &[(99, 24), (4, 48), (1, 1)]);
    let half = whole.in_parts(2).unwrap().part(0).unwrap();
    assert_eq!(left(&memory, &half, "half").await, 6);
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn unused_buckets_in_redis_follow_the_history() {
    let server = Server::start(RedisOptions::default()).await;
    let patient = RedisConfig {
        reply_within: Duration::from_secs(10),
        quarantine: Some(Duration::from_secs(20)),
        ..config(&server, "origin")
    };
    let redis = connect(patient).await;
    redis.probe().await.unwrap();
    age(&server, "origin", AGE).await;
    assert_unused_buckets(&redis, Clock::system().now()).await;
}
