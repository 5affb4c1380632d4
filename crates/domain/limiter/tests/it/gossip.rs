mod counter;

use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use stanchion_kernel::{Clock, ManualClock, Timestamp};
use stanchion_limiter::backend::{Backend, Gossip, GossipConfig, Strictness};
use stanchion_limiter::conformance::{Admission, CASES, History, Sharing, Subject, examine};
use stanchion_limiter::{Limit, LimiterError, Rate, ServerCount};
use stanchion_testkit::{Network, assert_matches, eventually, free_address, hold};

use crate::calls::{allows, check, left, try_check};
use crate::memory::advancing;

const DEADLINE: Duration = Duration::from_secs(30);
const INTERVAL: Duration = Duration::from_millis(30);

struct Cluster {
    network: Network,
    listen: Vec<SocketAddr>,
    nodes: Vec<Arc<Gossip>>,
}

fn name(node: usize) -> String {
    format!("node-{node}")
}

impl Cluster {
    async fn start(nodes: usize, clock: &Clock, change: fn(&mut GossipConfig)) -> Self {
        let network = Network::default();
        let listen: Vec<_> = (0..nodes).map(|_| free_address()).collect();
        let mut addresses = Vec::new();
        for node in &listen {
            addresses.push(network.reach(*node).await);
        }
        let mut started = Vec::new();
        for (node, address) in listen.iter().enumerate() {
            let seeds = addresses.iter().map(SocketAddr::to_string).collect();
            let mut config = GossipConfig {
                advertise: addresses[node],
                interval: INTERVAL,
                ..GossipConfig::new(&name(node), *address, seeds)
            };
            change(&mut config);
            let gossip = Gossip::start(config, clock.clone()).await;
            started.push(Arc::new(gossip.expect("a node")));
        }
        Self {
            network,
            listen,
            nodes: started,
        }
    }
}

/// Waits until each node has received a later round of every other node.
async fn synchronize(nodes: Vec<Arc<Gossip>>) {
    let due: Vec<u64> = nodes.iter().map(|node| node.rounds() + 1).collect();
    let has_heard = |node: usize, other: usize| {
        let round = nodes[node].received_rounds().get(&name(other)).copied();
        node == other || round.is_some_and(|round| round >= due[other])
    };
    let is_current = |node| (0..nodes.len()).all(|other| has_heard(node, other));
    let are_current = async || (0..nodes.len()).all(is_current);
    eventually("the nodes receive all updates", DEADLINE, are_current).await;
}

/// Starts nodes on a manual clock, and lets a day pass.
async fn day_old_cluster(nodes: usize, change: fn(&mut GossipConfig)) -> (Cluster, ManualClock) {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let cluster = Cluster::start(nodes, &clock, change).await;
    hand.advance(Duration::from_hours(24));
    synchronize(cluster.nodes.clone()).await;
    (cluster, hand)
}

/// Two of three nodes that started a day ago, and a new one.
async fn subject() -> Subject {
    let (clock, hand) = Clock::manual(Timestamp::default());
    let cluster = Cluster::start(3, &clock, |_| {}).await;
    hand.advance(Duration::from_hours(24));
    let nodes = cluster.nodes;
    synchronize(nodes.clone()).await;
    let newborn = Cluster::start(1, &clock, |_| {}).await;
    Subject {
        backend: Arc::clone(&nodes[0]) as Arc<dyn Backend>,
        other: Arc::clone(&nodes[1]) as Arc<dyn Backend>,
        newborn: Arc::clone(&newborn.nodes[0]) as Arc<dyn Backend>,
        pass: advancing(hand),
        clock,
        sharing: Sharing::Late {
            servers: 2,
            synchronize: Arc::new(move || Box::pin(synchronize(nodes.clone()))),
        },
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gossip_conforms() {
    examine(CASES, subject).await;
}

/// Admissions of a node, the largest age of its data about other nodes, and the largest stated
/// bound.
#[derive(Default)]
struct Driven {
    admissions: Vec<Admission>,
    oldest: Duration,
    bound: u64,
}

/// Takes tokens from a node until `stop` is true.
async fn drive(
    node: Arc<Gossip>,
    limit: Limit,
    clock: Clock,
    stop: tokio::sync::watch::Receiver<bool>,
) -> Driven {
    let mut driven = Driven::default();
    let mut pace = tokio::time::interval(Duration::from_millis(4));
    pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    while !*stop.borrow() {
        pace.tick().await;
        let sent = clock.monotonic();
        let decision = check(&*node, &limit, "k", 1).await;
        driven.bound = driven.bound.max(decision.bound);
        if decision.allowed {
            driven.oldest = driven.oldest.max(node.oldest_view());
            driven.admissions.push(Admission {
                sent,
                decided: clock.monotonic(),
                cost: 1,
            });
        }
    }
    driven
}

/// Takes tokens from all nodes while `during` runs.
async fn demand(
    cluster: &Cluster,
    limit: &Limit,
    clock: &Clock,
    during: impl Future<Output = ()>,
) -> Vec<Driven> {
    let (stop, stopped) = tokio::sync::watch::channel(false);
    let drive = |node: &Arc<Gossip>| {
        let node = Arc::clone(node);
        tokio::spawn(drive(node, limit.clone(), clock.clone(), stopped.clone()))
    };
    let drivers: Vec<_> = cluster.nodes.iter().map(drive).collect();
    during.await;
    stop.send(true).expect("drivers");
    try_join_all(drivers).await.expect("no panic")
}

fn oldest(all: &[Driven]) -> Duration {
    let oldest = all.iter().map(|driven| driven.oldest);
    oldest.max().expect("a node")
}

/// Largest number of tokens that all nodes admitted beyond the limit.
fn excess(limit: &Limit, all: &[Driven]) -> u64 {
    let history = History::default();
    let admissions = all.iter().flat_map(|driven| &driven.admissions);
    admissions.for_each(|admission| history.add(*admission));
    history.excess(limit).tokens
}

/// Largest number of tokens that a node admitted in a time window of this length.
fn max_within(driven: &Driven, time: Duration) -> u64 {
    let within = |first: &Admission| -> u64 {
        let end = first.decided + time;
        let all = driven.admissions.iter();
        let inside = all.filter(|one| one.sent <= end && one.decided >= first.sent);
        inside.map(|one| one.cost).sum()
    };
    let counts = driven.admissions.iter().map(within);
    counts.max().unwrap_or_default()
}

/// Starts three nodes on a real clock, and waits until their buckets are full.
async fn full_cluster(limit: &Limit, clock: &Clock) -> Cluster {
    let cluster = Cluster::start(3, clock, |_| {}).await;
    synchronize(cluster.nodes.clone()).await;
    eventually("all buckets are full", DEADLINE, || async {
        left(&*cluster.nodes[2], limit, "k").await == limit.burst()
    })
    .await;
    cluster
}

/// Tokens that a single node may admit in a time window of this length.
fn alone(limit: &Limit, time: Duration) -> u64 {
    let micros = u64::try_from(time.as_micros()).expect("a time");
    limit.burst() + (limit.rate().tokens() * micros).div_ceil(1_000_000)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_excess_over_the_limit_is_within_the_stated_bound() {
    let clock = Clock::system();
    let limit = Limit::new("limit", Rate::per_second(100), 30).unwrap();
    let cluster = full_cluster(&limit, &clock).await;
    let time = hold("demand on all nodes", Duration::from_secs(3));
    let all = demand(&cluster, &limit, &clock, time).await;
    let age = oldest(&all);
    let largest = all.iter().map(|driven| max_within(driven, age)).max();
    let bound = 2 * largest.unwrap().min(alone(&limit, age));
    let excess = excess(&limit, &all);
    let stated = all.iter().map(|driven| driven.bound).max().unwrap();
    eprintln!("excess {excess} of {bound}, stated {stated}, views up to {age:?} old");
    assert!(excess <= bound, "{excess} of {bound}");
    let admitted: usize = all.iter().map(|driven| driven.admissions.len()).sum();
    assert!(admitted >= 30 && stated > 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_side_of_a_partition_admits_the_limit_once() {
    let clock = Clock::system();
    let limit = Limit::new("limit", Rate::per_second(20), 30).unwrap();
    let cluster = full_cluster(&limit, &clock).await;
    let sides: Vec<_> = cluster.listen.chunks(1).collect();
    cluster.network.divide(&sides);
    let mut bursts = Vec::new();
    for node in &cluster.nodes {
        let sent = clock.monotonic();
        assert!(check(&**node, &limit, "k", 30).await.allowed);
        bursts.push(Admission {
            sent,
            decided: clock.monotonic(),
            cost: 30,
        });
    }
    let mut all = demand(&cluster, &limit, &clock, async {
        hold("the partition", Duration::from_millis(1500)).await;
        cluster.network.heal();
        synchronize(cluster.nodes.clone()).await;
        hold("the healed network", Duration::from_millis(500)).await;
    })
    .await;
    // The data about other nodes is slightly older than the partition.
    let bound = 2 * alone(&limit, oldest(&all));
    all[0].admissions.extend(bursts);
    let excess = excess(&limit, &all);
    assert!(excess <= bound, "{excess} of {bound}");
    assert!(excess > 0, "the network was not divided");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_nodes_count_the_admissions_of_both_sides_after_a_partition() {
    let (cluster, hand) = day_old_cluster(3, |_| {}).await;
    let limit = Limit::new("limit", Rate::new(1, Duration::from_mins(1)), 10).unwrap();
    let (one, others) = cluster.listen.split_at(1);
    cluster.network.divide(&[one, others]);
    assert!(check(&*cluster.nodes[0], &limit, "k", 9).await.allowed);
    assert!(check(&*cluster.nodes[1], &limit, "k", 8).await.allowed);
    cluster.network.heal();
    synchronize(cluster.nodes.clone()).await;
    for node in &cluster.nodes {
        assert_eq!(left(&**node, &limit, "k").await, 0);
    }
    // Both sides admitted 17 tokens, which is a debt of 7. After nine minutes, two tokens are
    // available.
    hand.advance(Duration::from_mins(9));
    for node in &cluster.nodes {
        assert_eq!(left(&**node, &limit, "k").await, 2);
    }
}

fn strict(servers: u16, age: Duration) -> Strictness {
    let servers = ServerCount::new(NonZeroU16::new(servers).expect("servers"));
    Strictness { servers, age }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn strict_nodes_deny_calls_while_their_views_are_old() {
    const AGE: Duration = Duration::from_millis(300);
    let clock = Clock::system();
    let cluster = Cluster::start(3, &clock, |config| {
        config.strict = Some(strict(3, AGE));
    })
    .await;
    let limit = Limit::new("limit", Rate::per_second(10_000), 10).unwrap();
    let all = async |allowed: bool| {
        for node in &cluster.nodes {
            let decision = check(&**node, &limit, "k", 1).await;
            assert_eq!(decision.bound, 2 * alone(&limit, AGE));
            if decision.allowed != allowed {
                return false;
            }
        }
        true
    };
    eventually("all views are recent", DEADLINE, || all(true)).await;
    let (one, others) = cluster.listen.split_at(1);
    cluster.network.divide(&[one, others]);
    eventually("each node has an old view", DEADLINE, || all(false)).await;
    cluster.network.heal();
    eventually("all views are recent again", DEADLINE, || all(true)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_buckets_are_removed_and_counted_from_zero_again() {
    let (cluster, hand) = day_old_cluster(2, |_| {}).await;
    let limit = Limit::new("limit", Rate::per_second(1), 10).unwrap();
    for _ in 0..3 {
        assert!(check(&*cluster.nodes[0], &limit, "k", 10).await.allowed);
        synchronize(cluster.nodes.clone()).await;
        assert_eq!(left(&*cluster.nodes[1], &limit, "k").await, 0);
        hand.advance(Duration::from_secs(11));
        // The counter is deleted after 10 rounds. The bucket is removed when both nodes have
        // received the deletion.
        for _ in 0..13 {
            synchronize(cluster.nodes.clone()).await;
        }
        assert_eq!(left(&*cluster.nodes[1], &limit, "k").await, 10);
    }
}

#[tokio::test]
async fn an_invalid_configuration_is_rejected() {
    let changes: [fn(&mut GossipConfig); 7] = [
        |config| config.name = String::new(),
        |config| config.name = "A node".to_owned(),
        |config| config.nodes = 0,
        |config| config.nodes = 65,
        |config| config.buckets = 0,
        |config| config.interval = Duration::ZERO,
        |config| config.strict = Some(strict(3, DEADLINE)),
    ];
    for change in changes {
        let mut config = GossipConfig::new("node", free_address(), Vec::new());
        change(&mut config);
        let refused = Gossip::start(config, Clock::system()).await;
        assert_matches!(refused, Err(LimiterError::Config(_)));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn updates_larger_than_a_datagram_arrive_before_the_heartbeat() {
    let (cluster, _hand) = day_old_cluster(2, |config| {
        // Long enough for several datagrams on a busy machine.
        config.interval = Duration::from_millis(200);
    })
    .await;
    let limit = Limit::new("limit", Rate::new(1, Duration::from_mins(1)), 10).unwrap();
    let keys: Vec<String> = (0..3_000).map(|n| format!("key-{n}")).collect();
    for key in &keys {
        assert!(check(&*cluster.nodes[0], &limit, key, 4).await.allowed);
    }
    synchronize(cluster.nodes.clone()).await;
    for key in &keys {
        assert_eq!(left(&*cluster.nodes[1], &limit, key).await, 6, "{key}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bucket_without_room_counts_as_empty_and_leaves_other_limits_alone() {
    let (cluster, hand) = day_old_cluster(2, |config| {
        config.buckets = if config.name == name(0) { 2 } else { 1 };
    })
    .await;
    let limit = Limit::new("limit", Rate::new(1, Duration::from_mins(1)), 10).unwrap();
    for key in ["a", "b"] {
        assert!(check(&*cluster.nodes[0], &limit, key, 10).await.allowed);
    }
    synchronize(cluster.nodes.clone()).await;
    for key in ["a", "b"] {
        assert_eq!(left(&*cluster.nodes[1], &limit, key).await, 0, "{key}");
    }
    let crowded = try_check(&*cluster.nodes[0], &limit, "c", 1).await;
    assert_eq!(crowded, Err(LimiterError::TooManyBuckets));
    let other = Limit::new("other", limit.rate(), 10).unwrap();
    assert!(allows(&*cluster.nodes[1], &other, "c").await);
    hand.advance(Duration::from_hours(1));
    let has_room = async || try_check(&*cluster.nodes[0], &limit, "c", 1).await.is_ok();
    eventually("full buckets make room", DEADLINE, has_room).await;
}
