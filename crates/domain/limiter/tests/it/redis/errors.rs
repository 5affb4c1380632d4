//! Servers that are unreachable, reject the credentials, send invalid responses or are overloaded.

use std::time::Duration;

use stanchion_kernel::{Clock, Entropy};
use stanchion_limiter::backend::{Promise, Redis, RedisAddress, RedisConfig};
use stanchion_limiter::{Limit, LimiterError, Rate};
use stanchion_testkit::{Redis as Server, RedisOptions, assert_matches, eventually, free_port};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use super::failover::fleet::replica;
use super::{config, connect};
use crate::calls::try_check;

const DEADLINE: Duration = Duration::from_secs(10);

async fn check(redis: &Redis) -> Result<bool, LimiterError> {
    let limit = Limit::new("errors", Rate::per_second(1_000), 1_000).expect("a limit");
    Ok(try_check(redis, &limit, "key", 1).await?.allowed)
}

/// Waits until the server responds and the bucket has tokens.
async fn admits(redis: &Redis) {
    let is_allowed = || async { check(redis).await == Ok(true) };
    eventually("a call is admitted", DEADLINE, is_allowed).await;
}

fn with_short_timeout(url: String) -> RedisConfig {
    RedisConfig {
        reply_within: Duration::from_millis(200),
        ..RedisConfig::new(RedisAddress::Single(url))
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_wrong_password_is_an_error_at_the_start() {
    let server = Server::start(RedisOptions {
        password: Some("right".to_owned()),
        ..RedisOptions::default()
    })
    .await;
    for url in [
        format!("redis://127.0.0.1:{}/", server.port()),
        format!("redis://:wrong@127.0.0.1:{}/", server.port()),
    ] {
        let refused =
            Redis::connect(with_short_timeout(url), Clock::system(), &Entropy::system()).await;
        let error = refused.expect_err("an error");
        assert_matches!(error, LimiterError::Config(_));
        assert!(!error.to_string().contains("wrong@"), "{error}");
    }
    connect(config(&server, "right")).await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn the_error_for_an_invalid_address_does_not_contain_it() {
    let url = "nonsense://:secret@host".to_owned();
    let error = Redis::connect(with_short_timeout(url), Clock::system(), &Entropy::system())
        .await
        .expect_err("an error");
    assert_matches!(error, LimiterError::Config(_));
    assert!(!error.to_string().contains("secret"), "{error}");
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_server_can_start_after_the_limiter() {
    let port = free_port();
    let redis = connect(with_short_timeout(format!("redis://127.0.0.1:{port}/"))).await;
    assert_matches!(check(&redis).await, Err(LimiterError::Unavailable(_)));
    assert_eq!(redis.failover_status(), None);
    let options = RedisOptions {
        port: Some(port),
        ..RedisOptions::default()
    };
    let _server = Server::start(options).await;
    admits(&redis).await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_server_with_invalid_responses_is_unavailable() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let port = listener.local_addr().expect("an address").port();
    let server = tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                let mut request = [0; 4_096];
                while stream.read(&mut request).await.is_ok_and(|read| read > 0) {
                    let garbage = b"+OK\r\n*1\r\n$3\r\nfoo\r\n\x00garbage";
                    let _closed = stream.write_all(garbage).await;
                }
            });
        }
    });
    let redis = connect(with_short_timeout(format!("redis://127.0.0.1:{port}/"))).await;
    for _ in 0..5 {
        let response = check(&redis).await;
        assert_matches!(response, Err(LimiterError::Unavailable(_)));
    }
    server.abort();
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_suspended_server_causes_a_timeout_and_is_used_again_later() {
    let server = Server::start(RedisOptions::default()).await;
    let redis = connect(config(&server, "silent")).await;
    admits(&redis).await;
    server.pause().await;
    let response = check(&redis).await;
    assert_matches!(response, Err(LimiterError::Unavailable(_)));
    server.resume();
    admits(&redis).await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn calls_beyond_the_queue_fail_immediately() {
    let server = Server::start(RedisOptions::default()).await;
    let redis = connect(RedisConfig {
        queue: 4,
        connections: 1,
        ..config(&server, "crowd")
    })
    .await;
    admits(&redis).await;
    server.pause().await;
    let asked = futures_util::future::join_all((0..20).map(|_| check(&redis))).await;
    let full = asked.iter().filter(
        |response| matches!(response, Err(LimiterError::Unavailable(why)) if why.contains("too many")),
    );
    assert!(full.count() >= 15, "{asked:?}");
    server.resume();
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_writable_replica_is_not_used() {
    let primary = Server::start(RedisOptions::default()).await;
    let writable = vec![("replica-read-only".to_owned(), "no".to_owned())];
    let replica = replica(primary.port(), writable).await;
    primary.wait_for_replicas(1).await;
    let redis = connect(config(&replica, "open")).await;
    let response = check(&redis).await;
    assert!(
        matches!(&response, Err(LimiterError::Unavailable(why)) if why.contains("primary")),
        "{response:?}"
    );
    assert_eq!(redis.failover_status(), None);
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn occasional_checks_do_not_wait_for_a_redis_that_hangs() {
    let server = Server::start(RedisOptions::default()).await;
    let redis = connect(config(&server, "hangs")).await;
    admits(&redis).await;
    server.pause().await;
    let failed = futures_util::future::join_all((0..10).map(|_| check(&redis))).await;
    assert!(failed.iter().all(Result::is_err));
    let clock = Clock::system();
    // Within this time the breaker permits several trials. A caller that waits for one gets a
    // timeout instead.
    let until = clock.monotonic() + Duration::from_secs(1);
    while clock.monotonic() < until {
        let error = check(&redis).await.expect_err("no response").to_string();
        assert!(error.contains("circuit breaker"), "{error}");
    }
    server.resume();
    admits(&redis).await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn the_probe_fails_while_redis_rejects_checks() {
    let server = Server::start(RedisOptions::default()).await;
    let redis = connect(config(&server, "probed")).await;
    let works = || async { redis.probe().await.is_ok() };
    for ([command, verb, subject], broken, repaired) in [
        (["CONFIG", "SET", "maxmemory"], "1", "0"),
        (["CONFIG", "SET", "min-replicas-to-write"], "1", "0"),
        (["ACL", "SETUSER", "default"], "-set", "+set"),
        (["ACL", "SETUSER", "default"], "-get", "+get"),
        (["ACL", "SETUSER", "default"], "-evalsha", "+evalsha"),
    ] {
        server.command(&[command, verb, subject, broken]).await;
        assert!(!works().await, "{subject} {broken}");
        server.command(&[command, verb, subject, repaired]).await;
        eventually("the probe succeeds", DEADLINE, works).await;
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn the_acl_of_the_handbook_is_sufficient() {
    let chapter = include_str!("../../../../../../docs/distributed-limits.md");
    let acl = chapter.lines().find(|line| line.starts_with("ACL SETUSER"));
    let acl: Vec<_> = acl.expect("an ACL").split(' ').collect();
    let server = Server::start(RedisOptions::default()).await;
    let _replica = replica(server.port(), Vec::new()).await;
    server.wait_for_replicas(1).await;
    server.command(&acl).await;
    let url = format!("redis://limiter:PASSWORD@127.0.0.1:{}/1", server.port());
    let redis = connect(RedisConfig {
        acknowledged_by: 1,
        ..RedisConfig::from(url)
    })
    .await;
    admits(&redis).await;
    let status = redis.failover_status().expect("the settings were read");
    assert_eq!(status.promise, Promise::Exact, "{status:?}");
}
