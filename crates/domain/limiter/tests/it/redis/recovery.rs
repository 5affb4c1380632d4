//! First calls after a restart, a promotion or a closed connection.

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy, Ids, Timestamp};
use stanchion_limiter::backend::{
    Backend as _, Leased, LeasedConfig, MemoryConfig, Redis, RedisAddress, RedisConfig,
    WithFallback,
};
use stanchion_limiter::{Check, Fallback, Initial, Limit, LimitHistory, Rate, ServerCount};
use stanchion_testkit::{
    Proxy, Redis as Server, RedisOptions, Sentinels, SentinelsOptions, eventually,
};

use super::failover::fleet::{self, DEADLINE};
use super::{config, connect};
use crate::calls::{allows, check, left, try_check};

/// A quarantine that outlasts the test.
pub(super) fn fenced(server: &Server) -> RedisConfig {
    RedisConfig {
        quarantine: Some(Duration::from_mins(5)),
        reply_within: Duration::from_secs(10),
        longest_lease: Duration::from_secs(5),
        ..config(server, "recovery")
    }
}

fn acknowledged(server: &Server) -> RedisConfig {
    RedisConfig {
        quarantine: None,
        acknowledged_by: 1,
        ..fenced(server)
    }
}

/// Creates a limit of one token per day, after the start of the epoch.
pub(super) async fn new_limit(redis: &Redis) -> Limit {
    redis.probe().await.expect("an epoch");
    let limit = Limit::new("daily", Rate::new(1, Duration::from_hours(24)), 1).expect("a limit");
    let history = LimitHistory::new(Clock::system().now(), limit.shape());
    limit.with_history(Some(history))
}

async fn replica(primary: &Server) -> Server {
    let replica = fleet::replica(primary.port(), Vec::new()).await;
    primary.wait_for_replicas(1).await;
    replica
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn an_acknowledged_debit_is_not_granted_again_after_a_restart_from_a_snapshot() {
    for is_promoted_afterwards in [false, true] {
        let primary = Server::start(RedisOptions::default()).await;
        let other = replica(&primary).await;
        let redis = connect(acknowledged(&primary)).await;
        let limit = new_limit(&redis).await;
        primary
            .command(&["CONFIG", "SET", "rdb-del-sync-files", "no"])
            .await;
        primary.command(&["SAVE"]).await;
        assert!(allows(&redis, &limit, "a").await);
        primary.sigkill();
        primary.start_again().await;
        let has_only_the_epoch = async |server: &Server| {
            let keys = server.try_command(&["KEYS", "*"]).await;
            keys.is_ok_and(|keys| keys.contains("epoch") && !keys.contains("daily"))
        };
        assert!(has_only_the_epoch(&primary).await);
        eventually("the replica has lost the debit too", DEADLINE, || {
            has_only_the_epoch(&other)
        })
        .await;
        let (current, _replica) = if is_promoted_afterwards {
            other.command(&["REPLICAOF", "NO", "ONE"]).await;
            (&other, Some(replica(&other).await))
        } else {
            primary.wait_for_replicas(1).await;
            (&primary, None)
        };
        assert!(!allows(&connect(acknowledged(current)).await, &limit, "a").await);
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn an_acknowledged_promotion_keeps_all_buckets() {
    let old = Server::start(RedisOptions::default()).await;
    let new = replica(&old).await;
    let redis = connect(acknowledged(&old)).await;
    let limit = new_limit(&redis).await;
    assert!(allows(&redis, &limit, "a").await);
    new.command(&["REPLICAOF", "NO", "ONE"]).await;
    let _replica = replica(&new).await;
    let redis = connect(acknowledged(&new)).await;
    assert!(!allows(&redis, &limit, "a").await);
    assert!(allows(&redis, &limit, "b").await);
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn only_a_limit_that_starts_full_continues_after_a_planned_restart() {
    let server = Server::start(RedisOptions::default()).await;
    let redis = connect(fenced(&server)).await;
    let strict = new_limit(&redis).await;
    let full = strict.clone().with_initial(Initial::Full);
    assert!(allows(&redis, &full, "a").await);
    server.command(&["SAVE"]).await;
    server.stop().await;
    server.start_again().await;
    assert!(!allows(&redis, &full, "a").await);
    assert!(allows(&redis, &full, "b").await);
    assert!(!allows(&redis, &strict, "c").await);
    // During the quarantine, an old primary could also serve a new limit.
    assert!(!allows(&redis, &new_limit(&redis).await, "d").await);
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn the_fallback_applies_during_the_quarantine() {
    let server = Server::start(RedisOptions::default()).await;
    let redis = Arc::new(connect(fenced(&server)).await);
    let (clock, hand) = Clock::manual(Timestamp::default());
    let ids = Ids::new(clock.clone(), Entropy::system());
    let leased = Leased::new(redis, LeasedConfig::default(), clock.clone(), ids).unwrap();
    let backend = WithFallback::new(
        Arc::new(leased),
        MemoryConfig::default(),
        ServerCount::default(),
        clock,
    );
    for (fallback, expected) in [
        (Fallback::Deny, [false; 2]),
        (Fallback::Allow, [true; 2]),
        (Fallback::Share { servers: None }, [false, true]),
    ] {
        let limit = Limit::new("large", Rate::per_second(1), 1_000)
            .unwrap()
            .with_fallback(fallback);
        let key = format!("{fallback:?}");
        for expected in expected {
            assert_eq!(allows(&backend, &limit, &key).await, expected, "{key}");
            hand.advance(Duration::from_secs(1));
        }
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn no_call_fails_after_redis_has_closed_its_connections() {
    let server = Server::start(RedisOptions::default()).await;
    let mut config = fenced(&server);
    config.connections = 1;
    let redis = connect(config).await;
    let limit = new_limit(&redis).await;
    let close = async || {
        server.command(&["CLIENT", "KILL", "TYPE", "normal"]).await;
        // The client must notice the end of its connection. Commands run on another thread and may
        // never let this runtime poll its sockets, so it gets a few turns for that and for the
        // woken tasks.
        server.command(&["PING"]).await;
        for _ in 0..4 {
            tokio::task::yield_now().await;
        }
    };
    for _ in 0..2 {
        close().await;
        assert!(allows(&redis, &limit, "a").await);
        close().await;
        redis
            .refund(Check::new(&limit, "a", 1).unwrap())
            .await
            .unwrap();
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn the_sentinels_tell_when_a_node_counts_as_lost() {
    let server = Server::start(RedisOptions::default()).await;
    let options = SentinelsOptions {
        down_after_ms: 7_000,
        ..SentinelsOptions::default()
    };
    let sentinels = Sentinels::start(&server, options).await;
    let mut config = fenced(&server);
    config.place = fleet::of(&sentinels);
    let monitored = connect(config).await;
    assert_eq!(
        monitored.detection_time().await,
        Some(Duration::from_secs(7))
    );
    assert_eq!(connect(fenced(&server)).await.detection_time().await, None);
}

/// Asserts that Redis still knows the debit of the bucket `spent`, and that an unused bucket is
/// full.
async fn assert_kept(redis: &Redis, limit: &Limit) {
    assert_eq!(left(redis, limit, "spent").await, 0);
    assert_eq!(left(redis, limit, "unused").await, 1);
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_new_replication_id_without_a_promotion_keeps_all_buckets() {
    let server = Server::start(RedisOptions::default()).await;
    let redis = connect(fenced(&server)).await;
    let limit = new_limit(&redis).await;
    assert!(allows(&redis, &limit, "spent").await);
    // `redis-cli --rdb` also connects as a replica.
    let backup = replica(&server).await;
    assert_kept(&redis, &limit).await;
    backup.sigkill();
    server
        .command(&["CONFIG", "SET", "repl-backlog-ttl", "1"])
        .await;
    eventually("the backlog is freed", DEADLINE, || async {
        let info = server.command(&["INFO", "replication"]).await;
        info.contains("repl_backlog_active:0")
    })
    .await;
    assert_kept(&redis, &limit).await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_backup_keeps_all_buckets_after_the_settings_have_become_readable() {
    let server = Server::start(RedisOptions::default()).await;
    server
        .command(&["ACL", "SETUSER", "default", "-config"])
        .await;
    let limit = new_limit(&connect(fenced(&server)).await).await;
    server
        .command(&["ACL", "SETUSER", "default", "+config"])
        .await;
    let redis = connect(fenced(&server)).await;
    assert!(allows(&redis, &limit, "spent").await);
    let _backup = replica(&server).await;
    assert_kept(&redis, &limit).await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_primary_that_was_a_replica_between_two_checks_grants_nothing_twice() {
    let server = Server::start(RedisOptions::default()).await;
    let other = replica(&server).await;
    let unprobed = RedisConfig {
        probe_every: Duration::from_hours(1),
        ..fenced(&server)
    };
    let redis = connect(unprobed).await;
    let limit = new_limit(&redis).await;
    knows(&other, "@node").await;
    other.command(&["REPLICAOF", "NO", "ONE"]).await;
    other.command(&["SET", "marker", ""]).await;
    assert!(allows(&redis, &limit, "spent").await);
    let port = other.port().to_string();
    server.command(&["REPLICAOF", "127.0.0.1", &port]).await;
    knows(&server, "marker").await;
    server.command(&["REPLICAOF", "NO", "ONE"]).await;
    server
        .command(&["CONFIG", "SET", "repl-backlog-ttl", "1"])
        .await;
    eventually("Redis has forgotten its promotion", DEADLINE, || async {
        let info = server.command(&["INFO", "replication"]).await;
        info.contains("master_replid2:0000000000")
    })
    .await;
    assert!(!allows(&redis, &limit, "spent").await);
}

/// Waits until a replica has a key that contains a text.
async fn knows(replica: &Server, text: &str) {
    eventually("the key is replicated", DEADLINE, || async {
        let keys = replica.try_command(&["KEYS", "*"]).await;
        keys.is_ok_and(|keys| keys.contains(text))
    })
    .await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_managed_redis_keeps_its_buckets_in_a_failover_and_states_the_bound() {
    let old = Server::start(RedisOptions::default()).await;
    let renamed = vec![("rename-command".to_owned(), "CONFIG hidden".to_owned())];
    let new = fleet::replica(old.port(), renamed).await;
    old.command(&["ACL", "SETUSER", "default", "-config"]).await;
    let redis = connect(fenced(&old)).await;
    let limit = new_limit(&redis).await;
    assert!(allows(&redis, &limit, "spent").await);
    knows(&new, "spent").await;
    new.command(&["REPLICAOF", "NO", "ONE"]).await;
    check_before_the_first_probe(&new, &limit).await;
    let redis = connect(fenced(&new)).await;
    assert_kept(&redis, &limit).await;
    assert!(check(&redis, &limit, "spent", 0).await.bound >= limit.burst());
    new.command(&["FLUSHALL"]).await;
    assert!(!allows(&redis, &limit, "spent").await);
}

/// Starts a backend while Redis is unreachable, and lets a check reach Redis before the settings
/// are known.
async fn check_before_the_first_probe(server: &Server, limit: &Limit) {
    let proxy = Proxy::start(("127.0.0.1", server.port()));
    proxy.cut();
    let config = RedisConfig {
        place: RedisAddress::Single(format!("redis://{}", proxy.addr())),
        probe_every: Duration::from_hours(1),
        ..fenced(server)
    };
    let redis = connect(config).await;
    assert_eq!(redis.failover_status(), None);
    proxy.heal();
    eventually("the script refuses the check", DEADLINE, || async {
        let checked = try_check(&redis, limit, "unused", 1).await;
        let error = checked.expect_err("no decision");
        error.to_string().contains("settings have not been read")
    })
    .await;
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn a_limit_that_was_created_while_the_clock_was_ahead_fills() {
    let server = Server::start(RedisOptions::default()).await;
    crate::calls::assert_limit_from_the_future_fills(&connect(config(&server, "ahead")).await)
        .await;
}
