//! Limits that several servers share, and the rate limit service for Envoy.

use std::path::Path;
use std::time::Duration;

use serde_json::json;
use stanchion_kernel::Clock;
use stanchion_testkit::{
    Fetch as _, Postgres, Process, Redis, RedisOptions, assert_contains, assert_lacks, eventually,
    free_port, http_builder,
};

use crate::process::{Arguments as _, DEADLINE, fail, stanchion, succeed};
use crate::server::{Server, serve};
use crate::site::Site;

fn on_redis(process: Process, redis: &Redis) -> Process {
    process
        .env("STANCHION_LIMITER__BACKEND", "redis")
        .env("STANCHION_LIMITER__REDIS_URLS", redis.url())
        .env("STANCHION_LIMITER__QUARANTINE_MS", "700")
}

async fn put_limit(server: &Server, name: &str, fallback: &str) {
    let mut body = json!({"rate": {"tokens": 4, "period_seconds": 1}, "burst": 20});
    body["fallback"] = json!(fallback);
    if fallback == "share" {
        body["servers"] = json!(2);
    }
    let path = format!("/v1/limits/{name}");
    server.put(&path, body).await;
}

/// Checks a limit. Returns the status and whether the check was allowed.
async fn check(server: &Server, key: &str, limit: &str, cost: u64) -> (u16, bool) {
    let asked = server.post_as(key, "/v1/limits/check");
    let asked = asked.json(&json!({"limit": limit, "key": "k", "cost": cost}));
    let (status, said) = asked.status_and_json().await;
    (status, said["allowed"] == true)
}

/// Returns the remaining tokens of a limit on a server; `None` if the server does not know the
/// limit yet.
#[cfg(feature = "gossip")]
async fn remaining(server: &Server, key: &str, limit: &str) -> Option<u64> {
    let asked = server.post_as(key, "/v1/limits/check");
    let asked = asked.json(&json!({"limit": limit, "key": "k", "cost": 0}));
    let said: serde_json::Value = asked.send().await.ok()?.json().await.ok()?;
    said["remaining"].as_u64()
}

/// Starts two servers. `configure` gets the number of the server.
async fn two_servers(
    directory: &Path,
    configure: impl Fn(Process, usize) -> Process,
) -> (Server, Server) {
    let first = Server::with_key(configure(serve(directory), 0)).await;
    let second = Server::start(configure(serve(directory), 1)).await;
    (first, second)
}

/// Lets two servers share buckets by gossip.
#[cfg(feature = "gossip")]
fn with_gossip() -> impl Fn(Process, usize) -> Process {
    let peers = [free_port(), free_port()].map(|port| format!("127.0.0.1:{port}"));
    move |process, number| {
        process
            .env("STANCHION_LIMITER__BACKEND", "gossip")
            .env("STANCHION_LIMITER__PEER_LISTEN", &peers[number])
            .env("STANCHION_LIMITER__PEERS", peers.join(","))
    }
}

/// Starts two servers, and checks that together they admit at most the limit.
async fn assert_shared(configure: impl Fn(Process) -> Process) {
    let site = Site::on_sqlite().await;
    let (first, second) = &two_servers(site.path(), |process, _| configure(process)).await;
    put_limit(first, "shared", "deny").await;
    let key = &first.key;
    eventually("the bucket is full for both", DEADLINE, || async {
        check(second, key, "shared", 0).await.0 == 200 && check(first, key, "shared", 20).await.1
    })
    .await;
    let clock = Clock::system();
    let began = clock.monotonic();
    let mut admitted = 0;
    for n in 0..40 {
        let server = if n % 2 == 0 { first } else { second };
        admitted += u32::from(check(server, key, "shared", 1).await.1);
    }
    let seconds = (clock.monotonic() - began).as_secs_f64();
    let given = 4.0 * (seconds + 1.0);
    assert!(f64::from(admitted) <= given, "{admitted} in {seconds} s");
    first.stop().await;
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn two_servers_over_one_redis_share_a_limit() {
    let redis = Redis::start(RedisOptions::default()).await;
    assert_shared(|process| on_redis(process, &redis)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn two_servers_on_one_postgres_share_a_limit_without_redis() {
    let database = Postgres::shared().await.empty_database().await;
    assert_shared(|process| process.migrating(database.url())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_servers_on_one_file_share_a_limit() {
    assert_shared(|process| process).await;
}

#[cfg(feature = "gossip")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn servers_exchange_admitted_tokens_by_gossip() {
    let site = Site::on_sqlite().await;
    let (first, second) = two_servers(site.path(), with_gossip()).await;
    put_limit(&first, "shared", "deny").await;
    let key = &first.key;
    let full = async |server| remaining(server, key, "shared").await == Some(20);
    eventually("the bucket is full for both", DEADLINE, || async {
        full(&first).await && full(&second).await
    })
    .await;
    assert_eq!(check(&first, key, "shared", 20).await, (200, true));
    eventually("the other server has fewer tokens", DEADLINE, || async {
        remaining(&second, key, "shared").await < Some(20)
    })
    .await;
    first.stop().await;
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn each_limit_uses_its_fallback_while_redis_is_unreachable() {
    let site = Site::on_sqlite().await;
    let redis = Redis::start(RedisOptions::default()).await;
    let server = Server::with_key(on_redis(site.serve(), &redis)).await;
    for fallback in ["deny", "share"] {
        put_limit(&server, fallback, fallback).await;
    }
    let key = &server.key;
    eventually("the bucket has tokens", DEADLINE, || async {
        check(&server, key, "deny", 1).await.1
    })
    .await;
    redis.sigkill();
    eventually("the failure of Redis is detected", DEADLINE, || async {
        check(&server, key, "deny", 1).await.0 == 503
    })
    .await;
    eventually("the share of this server has tokens", DEADLINE, || async {
        check(&server, key, "share", 1).await == (200, true)
    })
    .await;
    assert_eq!(check(&server, key, "deny", 1).await.0, 503);
    redis.start_again().await;
    server.logs("Redis has lost its rate limit buckets").await;
    server
        .wait_for_metric("stanchion_limiter_bucket_losses_total 1\n")
        .await;
    eventually("Redis is used again", DEADLINE, || async {
        check(&server, key, "deny", 1).await == (200, true)
    })
    .await;
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_check_reports_the_effect_of_a_redis_failover() {
    let site = Site::new();
    let redis = Redis::start(RedisOptions::default()).await;
    let check = || {
        on_redis(stanchion(site.path()), &redis)
            .with_default_timeouts()
            .args(["serve", "--check"])
    };
    let printed = succeed(check().env("STANCHION_LIMITER__LEASES", "false")).await;
    assert_contains(&printed, "# a Redis failover admits nothing beyond");
    let _replica = Redis::start(RedisOptions {
        replica_of: Some(redis.port()),
        ..RedisOptions::default()
    })
    .await;
    redis.wait_for_replicas(1).await;
    let printed = succeed(check()).await;
    assert_contains(&printed, "TWICE");
    assert_contains(&printed, "min-replicas-to-write");
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_redis_without_free_memory_is_down_and_fails_the_check() {
    let site = Site::on_sqlite().await;
    let redis = Redis::start(RedisOptions::default()).await;
    let server = Server::with_key(on_redis(site.serve(), &redis)).await;
    let up = |state: u8| format!("stanchion_dependency_up{{dependency=\"redis\"}} {state}\n");
    server.wait_for_metric(&up(1)).await;
    redis.command(&["CONFIG", "SET", "maxmemory", "1"]).await;
    server.wait_for_metric(&up(0)).await;
    let check = on_redis(stanchion(site.path()), &redis).args(["serve", "--check"]);
    assert_contains(&fail(check).await, "maxmemory");
    redis.command(&["CONFIG", "SET", "maxmemory", "0"]).await;
    server.wait_for_metric(&up(1)).await;
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_wrong_password_for_redis_is_reported_at_the_start() {
    let site = Site::on_sqlite().await;
    let redis = Redis::start(RedisOptions {
        password: Some("right".to_owned()),
        ..RedisOptions::default()
    })
    .await;
    let url = format!("redis://:wrong@127.0.0.1:{}/", redis.port());
    let wrong = on_redis(site.serve(), &redis).env("STANCHION_LIMITER__REDIS_URLS", url);
    let complaint = fail(wrong).await;
    assert_contains(&complaint, "Redis returned an error");
    assert_lacks(&complaint, "wrong@");
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_durable_limit_outlasts_the_loss_of_redis() {
    let site = Site::on_sqlite().await;
    let redis = Redis::start(RedisOptions::default()).await;
    let server = Server::with_key(on_redis(site.serve(), &redis)).await;
    let rate = json!({"tokens": 1, "period_seconds": 86_400});
    let quota = json!({"rate": rate, "burst": 2, "durable": true});
    server.put("/v1/limits/quota", quota).await;
    assert_eq!(check(&server, &server.key, "quota", 1).await, (200, true));
    redis.sigkill();
    assert_eq!(check(&server, &server.key, "quota", 1).await, (200, true));
    assert_eq!(check(&server, &server.key, "quota", 1).await, (200, false));
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs Envoy"]
async fn the_service_for_envoy_listens_on_its_configured_address() {
    let site = Site::on_sqlite().await;
    let address = format!("127.0.0.1:{}", free_port());
    let process = site
        .serve()
        .env("STANCHION_LIMITER__ENVOY_LISTEN", &address)
        .env(
            "STANCHION_LIMITER__ENVOY_RULES",
            "[{ domain = 'shop', entries = [{ key = 'remote_address' }], limit = 'anonymous' }]",
        );
    let server = Server::start(process).await;
    let client = http_builder()
        .http2_prior_knowledge()
        .timeout(Duration::from_secs(10));
    let client = client.build().expect("a client");
    let path = "envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit";
    // An empty message is a request without a domain, which is invalid.
    let response = client
        .post(format!("http://{address}/{path}"))
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .body(vec![0_u8; 5])
        .fetch()
        .await;
    assert_eq!(response.headers()["grpc-status"], "3");
    server.stop().await;
}
