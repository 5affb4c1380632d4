//! Redis Cluster: the same guarantee over many nodes, while slots and primaries move.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use stanchion_limiter::backend::{Promise, Redis, RedisAddress, RedisConfig};
use stanchion_limiter::conformance::{CASES, Sharing, Subject, examine};
use stanchion_limiter::{Check, Limit, LimiterError, Rate};
use stanchion_testkit::{RedisCluster, assert_matches, eventually};

use super::failover::fleet::{Fleet, limit};
use super::{AGE, connect, prefix};
use crate::calls::{allows, check, left, try_check};

const QUARANTINE: Duration = Duration::from_millis(700);
const DEADLINE: Duration = Duration::from_secs(30);

fn config(cluster: &RedisCluster, prefix: &str) -> RedisConfig {
    RedisConfig {
        prefix: prefix.to_owned(),
        quarantine: Some(QUARANTINE),
        tags: 16,
        ..RedisConfig::new(RedisAddress::Cluster {
            urls: cluster.urls(),
        })
    }
}

/// Lets time pass for all buckets of a prefix.
async fn age(cluster: &RedisCluster, prefix: &str, by: Duration) {
    let us = by.as_micros().to_string();
    for tag in 0..16 {
        let pattern = format!("{prefix}:{{{tag}}}:*");
        let slot = cluster.slot_of(&format!("{{{tag}}}")).await;
        let node = cluster.primary_of(slot).await;
        let first = format!("{prefix}:{{{tag}}}:epoch");
        node.command(&["EVAL", AGE, "1", &first, &pattern, &us])
            .await;
    }
}

async fn subject(cluster: &Arc<RedisCluster>) -> Subject {
    let old = prefix();
    let new = prefix();
    let backend = Arc::new(connect(config(cluster, &old)).await);
    // A first call for each hash tag starts its epoch.
    let limit = Limit::new("first", Rate::per_second(1), 1).expect("a limit");
    for n in 0..200 {
        left(&*backend, &limit, &n.to_string()).await;
    }
    age(cluster, &old, Duration::from_hours(24)).await;
    let aged = Arc::clone(cluster);
    Subject {
        backend,
        other: Arc::new(connect(config(cluster, &old)).await),
        newborn: Arc::new(connect(config(cluster, &new)).await),
        pass: Arc::new(move |time| {
            let cluster = Arc::clone(&aged);
            let prefix = old.clone();
            Box::pin(async move { age(&cluster, &prefix, time).await })
        }),
        clock: stanchion_kernel::Clock::system(),
        sharing: Sharing::Exact,
    }
}

/// Tests without faults, which share one cluster.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_cluster_conforms_and_spreads_a_hot_key() {
    let cluster = Arc::new(RedisCluster::start().await);
    examine(CASES, async || subject(&cluster).await).await;
    let redis = connect(config(&cluster, "seen")).await;
    let status = redis.failover_status().expect("the settings were read");
    let unbounded = Promise::Twice { overlap: None };
    assert_eq!(status.promise, unbounded, "{status:?}");
    all_parts_together_admit_the_limit(&cluster).await;
    keys_with_different_hash_tags_are_all_or_nothing(&cluster).await;
    assert!(!status.is_managed);
    for node in cluster.nodes() {
        node.command(&["ACL", "SETUSER", "default", "-config"])
            .await;
    }
    eventually("the cluster counts as managed", DEADLINE, || async {
        redis
            .failover_status()
            .is_some_and(|status| status.is_managed)
    })
    .await;
}

async fn all_parts_together_admit_the_limit(cluster: &Arc<RedisCluster>) {
    let subject = subject(cluster).await;
    let limit = Limit::new("hot", Rate::new(1, Duration::from_mins(10)), 50)
        .and_then(|limit| limit.in_parts(8))
        .expect("a limit");
    let backend = &*subject.backend;
    let mut admitted = 0;
    for _ in 0..200 {
        admitted += u64::from(allows(backend, &limit, "hot").await);
    }
    assert_eq!(admitted, 50);
    // The next part may have been used last, so the caller must wait for a whole token of a part.
    (subject.pass)(Duration::from_mins(70)).await;
    let denied = check(backend, &limit, "hot", 1).await;
    assert_eq!(denied.retry_after, Duration::from_mins(80));
    let refused = try_check(backend, &limit, "hot", 20).await;
    // Parts have six tokens or seven.
    assert_matches!(
        refused,
        Err(LimiterError::CostAboveBurst {
            cost: 20,
            burst: 6 | 7
        })
    );
}

async fn keys_with_different_hash_tags_are_all_or_nothing(cluster: &Arc<RedisCluster>) {
    let subject = subject(cluster).await;
    let limit = Limit::new("pairs", Rate::new(1, Duration::from_mins(10)), 5).expect("a limit");
    let keys: Vec<String> = (0..8).map(|n| format!("key-{n}")).collect();
    let backend = &*subject.backend;
    // One bucket is empty, so no token is taken from the others.
    check(backend, &limit, &keys[5], 5).await;
    let one = |key| Check::new(&limit, key, 1).expect("a check");
    let all: Vec<_> = keys.iter().map(String::as_str).map(one).collect();
    let decisions = backend.check(&all).await.expect("a result");
    assert!(
        decisions.iter().all(|decision| !decision.allowed),
        "{decisions:?}"
    );
    for (n, key) in keys.iter().enumerate() {
        let expected = if n == 5 { 0 } else { 5 };
        assert_eq!(left(backend, &limit, key).await, expected, "{key}");
    }
}

/// Slot of the key that the fleet uses.
async fn slot(cluster: &RedisCluster, prefix: &str) -> u16 {
    let mut slots = BTreeSet::new();
    for node in cluster.nodes() {
        let found = node
            .command(&["KEYS", &format!("{prefix}:*:faulty:key")])
            .await;
        for key in found.lines().filter(|key| !key.is_empty()) {
            slots.insert(cluster.slot_of(key).await);
        }
    }
    assert_eq!(slots.len(), 1, "one bucket: {slots:?}");
    slots.pop_first().expect("a slot")
}

/// A migration of the slot fails, because its target is killed. The second migration succeeds. Then
/// the new primary is killed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn moving_slots_and_primaries_grant_nothing_twice() {
    let cluster = RedisCluster::start().await;
    let mut fleet = Fleet::new(limit());
    for _ in 0..2 {
        fleet.join(config(&cluster, "moving")).await;
    }
    fleet.admits(300).await;
    let slot = slot(&cluster, "moving").await;
    let source = cluster.primary_of(slot).await.port();
    let others = cluster.nodes().iter();
    let mut targets = Vec::new();
    for node in others.filter(|node| node.port() != source) {
        if node.command(&["ROLE"]).await.starts_with("master") {
            targets.push(node);
        }
    }
    let first = targets[0];
    let second = targets[1];
    cluster.begin_migration(slot, first).await;
    fleet.admits(50).await;
    first.sigkill();
    first.start_again().await;
    // The operator cancels the migration on both sides.
    let back = ["CLUSTER", "SETSLOT", &slot.to_string(), "STABLE"];
    first.command(&back).await;
    cluster.primary_of(slot).await.command(&back).await;
    fleet.admits(100).await;
    cluster.migrate(slot, second).await;
    fleet.admits(300).await;
    second.sigkill();
    cluster.primary_after(slot, second).await;
    fleet.admits(300).await;
    assert_eq!(fleet.excess().await, 0);
}

/// Returns a key whose bucket is on a node, and the keys with buckets on other nodes.
async fn apart(
    node: &stanchion_testkit::Redis,
    prefix: &str,
    keys: &[String],
) -> (String, Vec<String>) {
    let held = node.command(&["KEYS", &format!("{prefix}:*")]).await;
    let is_held = |key: &&String| held.lines().any(|name| name.ends_with(&format!(":{key}")));
    let (there, elsewhere): (Vec<_>, Vec<_>) = keys.iter().partition(is_held);
    let one = there.first().expect("the node holds a bucket");
    let elsewhere = elsewhere.into_iter().cloned().collect();
    ((*one).clone(), elsewhere)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn a_suspended_node_delays_only_its_own_buckets() {
    let cluster = RedisCluster::start().await;
    let mut config = config(&cluster, "still");
    config.reply_within = Duration::from_secs(1);
    let redis = connect(config).await;
    let limit = Limit::new("spread", Rate::per_second(1_000), 1_000).expect("a limit");
    let keys: Vec<String> = (0..40).map(|n| format!("key-{n}")).collect();
    let check = async |key: &str| try_check(&redis, &limit, key, 1).await;
    eventually("all buckets have tokens", DEADLINE, || async {
        let mut admitted = 0;
        for key in &keys {
            admitted += usize::from(check(key).await.is_ok_and(|response| response.allowed));
        }
        admitted == keys.len()
    })
    .await;
    let slot = cluster.slot_of("{0}").await;
    let suspended = cluster.primary_of(slot).await;
    let (stuck, others) = apart(suspended, "still", &keys).await;
    assert!(!others.is_empty(), "all buckets are on one node");
    suspended.pause().await;
    // The cluster does not detect the failure within this second.
    let waiting = check(&stuck);
    let working = async {
        for key in &others {
            let response = check(key).await;
            assert!(response.is_ok_and(|response| response.allowed), "{key}");
        }
    };
    let (stuck, ()) = tokio::join!(waiting, working);
    assert_matches!(stuck, Err(LimiterError::Unavailable(_)));
    suspended.resume();
}

/// Concurrent calls on closed connections make the client reconnect and read the slots at the same
/// time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis"]
async fn calls_continue_after_the_nodes_have_closed_their_connections() {
    let cluster = RedisCluster::start().await;
    let redis = connect(RedisConfig {
        prefix: "closed".to_owned(),
        ..RedisConfig::new(RedisAddress::Cluster {
            urls: cluster.urls()[..1].to_vec(),
        })
    })
    .await;
    let limit = Limit::new("closed", Rate::per_second(1), 1).expect("a limit");
    let responses = || async { redis.probe().await.is_ok() };
    eventually("all hash tags respond", DEADLINE, responses).await;
    for round in 0..20 {
        for node in cluster.nodes() {
            node.command(&["CLIENT", "KILL", "TYPE", "normal"]).await;
        }
        if round % 2 == 0 {
            let key = round.to_string();
            eventually("one bucket responds again", DEADLINE, || async {
                try_check(&redis, &limit, &key, 0).await.is_ok()
            })
            .await;
        }
        eventually("all hash tags respond again", DEADLINE, responses).await;
    }
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn an_unreachable_cluster_is_unavailable() {
    let port = stanchion_testkit::free_port();
    let unreachable = RedisConfig {
        reply_within: Duration::from_millis(300),
        ..RedisConfig::new(RedisAddress::Cluster {
            urls: vec![format!("redis://127.0.0.1:{port}/")],
        })
    };
    let redis: Redis = connect(unreachable).await;
    let limit = Limit::new("none", Rate::per_second(1), 1).expect("a limit");
    let response = try_check(&redis, &limit, "none", 1).await;
    assert_matches!(response, Err(LimiterError::Unavailable(_)));
}
