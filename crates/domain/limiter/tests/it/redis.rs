mod cluster;
mod errors;
mod failover;
mod managed;
mod recovery;
mod script;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy};
use stanchion_limiter::backend::{Backend, Promise, Redis, RedisAddress, RedisConfig};
use stanchion_limiter::conformance::{
    CASES, LENDER_CASES, LenderSubject, Sharing, Subject, examine,
};
use stanchion_limiter::{Limit, Rate};
use stanchion_testkit::{Redis as Server, RedisOptions};

use crate::calls::left;
use crate::memory::Pass;

/// Lets time pass for all buckets of a prefix by moving their times into the past.
pub(crate) const AGE: &str = include_str!("redis/age.lua");

/// A new prefix, so that there are no buckets.
pub(crate) fn prefix() -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    format!("test-{}", NEXT.fetch_add(1, Ordering::Relaxed))
}

pub(crate) fn config(server: &Server, prefix: &str) -> RedisConfig {
    RedisConfig {
        prefix: prefix.to_owned(),
        quarantine: Some(Duration::from_millis(700)),
        longest_lease: Duration::ZERO,
        ..RedisConfig::new(RedisAddress::Single(server.url()))
    }
}

pub(crate) async fn connect(config: RedisConfig) -> Redis {
    Redis::connect(config, Clock::system(), &Entropy::system())
        .await
        .expect("a supported server")
}

pub(crate) async fn age(server: &Server, prefix: &str, by: Duration) {
    let us = by.as_micros().to_string();
    let pattern = format!("{prefix}:*");
    server.command(&["EVAL", AGE, "0", &pattern, &us]).await;
}

/// Starts the epoch with a first call.
async fn start_epoch(backend: &dyn Backend) {
    let limit = Limit::new("first", Rate::per_second(1), 1).expect("a limit");
    left(backend, &limit, "first").await;
}

/// Returns a function that lets time pass for all buckets of a prefix.
fn aging(server: &Arc<Server>, prefix: String) -> Pass {
    let server = Arc::clone(server);
    Arc::new(move |time| {
        let server = Arc::clone(&server);
        let prefix = prefix.clone();
        Box::pin(async move { age(&server, &prefix, time).await })
    })
}

async fn subject(server: &Arc<Server>) -> Subject {
    let old = prefix();
    let new = prefix();
    let backend = Arc::new(connect(config(server, &old)).await);
    start_epoch(&*backend).await;
    age(server, &old, Duration::from_hours(24)).await;
    Subject {
        backend,
        other: Arc::new(connect(config(server, &old)).await),
        newborn: Arc::new(connect(config(server, &new)).await),
        pass: aging(server, old),
        clock: Clock::system(),
        sharing: Sharing::Exact,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn redis_conforms() {
    let server = Arc::new(Server::start(RedisOptions::default()).await);
    examine(CASES, async || subject(&server).await).await;
}

async fn lender(server: &Arc<Server>) -> LenderSubject {
    let prefix = prefix();
    let config = RedisConfig {
        longest_lease: stanchion_limiter::backend::MAX_LIFETIME,
        ..config(server, &prefix)
    };
    let lender = Arc::new(connect(config).await);
    start_epoch(&*lender).await;
    age(server, &prefix, Duration::from_hours(24)).await;
    let pass = aging(server, prefix);
    LenderSubject { lender, pass }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn redis_lends() {
    let server = Arc::new(Server::start(RedisOptions::default()).await);
    examine(LENDER_CASES, async || lender(&server).await).await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_server_without_replicas_is_exact() {
    let server = Server::start(RedisOptions::default()).await;
    let redis = connect(config(&server, "alone")).await;
    let status = redis.failover_status().expect("the settings were read");
    assert_eq!(status.promise, Promise::Exact, "{status:?}");
}
