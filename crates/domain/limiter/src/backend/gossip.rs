//! Buckets that servers share by gossip. Each node decides with the data that it has received so
//! far, and publishes the tokens that it admits. [`crate::gossip`] has the counters and the bound
//! on the excess.
//!
//! The crate chitchat implements membership and replication: each node has a map of strings, and
//! the others fetch missing entries over UDP. `contributing/decisions/0018-gossip.md` explains this
//! choice.
//!
//! **The protocol is not authenticated.** A client that reaches the port can debit every bucket or
//! pretend to be a node, so the port belongs on a private network. Keys are sent as hashes.
//!
//! [`Decision::bound`] is (N − 1)·min(B + r·Δ, λ·Δ). N is the number of known nodes, including
//! those that were silent for up to [`GossipConfig::forget`]. Δ is the largest age of their
//! updates. λ is the rate at which *this* node admitted tokens in the last two rounds. The bound is
//! an estimate, because other nodes may be unknown or admit more than this one.
//!
//! With [`GossipConfig::strict`] the bound is (N − 1)·(B + r·Δ) for the configured age, and exact
//! while no node restarts. A restarted node has not published its last admissions, and admits
//! tokens again: up to B + 2·r·Δ for each restart.

mod message;
mod state;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use chitchat::transport::UdpTransport;
use chitchat::{
    ChitchatConfig, ChitchatHandle, ChitchatId, FailureDetectorConfig, KeyChangeEvent,
    ProtocolVersion, spawn_chitchat,
};
use stanchion_kernel::Clock;
use tokio::task::JoinHandle;

use self::message::{
    BucketId, COUNTERS, CounterUpdate, HEARTBEAT, Heartbeat, MAX_NAME, Member, counter_name,
    is_name, parse_name,
};
use self::state::{LINGER_ROUNDS, Round, State};
use super::{Backend, all_differ};
use crate::{Check, Decision, LimiterError, ServerCount, observe};

/// Largest number of nodes.
pub const MAX_MEMBERS: u16 = 64;

/// Intervals for which chitchat remembers a deleted counter.
const TOMBSTONE_ROUNDS: u32 = 100;

/// Configuration of [`Gossip`].
#[derive(Clone, Debug)]
pub struct GossipConfig {
    /// Unique name of this node: 1 to 64 lower-case letters, digits, `-`, `_` and `.`.
    pub name: String,
    /// Name of the cluster. Nodes of other clusters are ignored.
    pub cluster: String,
    /// Address on which this node listens.
    pub listen: SocketAddr,
    /// Address at which other nodes can reach this one.
    pub advertise: SocketAddr,
    /// Addresses of some other nodes, as `host:port`.
    pub seeds: Vec<String>,
    /// Time between two gossip rounds. In each round, the node publishes its updates and fetches
    /// those of up to three other nodes. With thousands of changed buckets, an interval far below
    /// 100 ms makes nodes fall behind.
    pub interval: Duration,
    /// Largest number of nodes, including this one: 1 to 64. Further ones are ignored.
    pub nodes: u16,
    /// Longest network partition whose excess tokens are fully repaid afterwards.
    ///
    /// Nodes that cannot reach each other admit too much, which becomes a debt when they reconnect.
    /// For each other node, that debt is capped at the burst plus the tokens that the rate adds in
    /// this time.
    pub horizon: Duration,
    /// Largest number of buckets for each limit, 1 or more. Full buckets are removed to make room,
    /// and if there are none, a new key gets [`LimiterError::TooManyBuckets`].
    ///
    /// One round publishes a few thousand changed buckets. If more have changed, their updates are
    /// delayed.
    pub buckets: usize,
    /// Time after which a silent node is removed.
    pub forget: Duration,
    /// Enables strict mode, in which a node denies calls while its updates from other nodes are too
    /// old.
    pub strict: Option<Strictness>,
}

/// Conditions that must hold for a node in strict mode to admit calls.
#[derive(Clone, Debug)]
pub struct Strictness {
    /// Expected number of nodes, including this one. Calls are denied while fewer have sent recent
    /// updates.
    pub servers: ServerCount,
    /// Maximum age of a node's updates for them to count as recent, at most 10 intervals. In normal
    /// operation, updates are up to three intervals old.
    pub age: Duration,
}

impl GossipConfig {
    /// Default configuration of a node.
    #[must_use]
    pub fn new(name: &str, listen: SocketAddr, seeds: Vec<String>) -> Self {
        Self {
            name: name.to_owned(),
            cluster: "stanchion-limiter".to_owned(),
            listen,
            advertise: listen,
            seeds,
            interval: Duration::from_millis(100),
            nodes: 16,
            horizon: Duration::from_secs(10),
            buckets: 10_000,
            forget: Duration::from_mins(10),
            strict: None,
        }
    }

    fn validate(&self) -> Result<(), LimiterError> {
        let wrong = if !is_name(&self.name) {
            format!(
                "a node name must have 1 to {MAX_NAME} lowercase letters, digits, `-`, `_` and `.`"
            )
        } else if self.interval.is_zero() || self.forget < self.interval * 10 {
            "`interval` must not be zero, and `forget` must be at least ten intervals".to_owned()
        } else if self.nodes == 0 || self.nodes > MAX_MEMBERS {
            format!("`nodes` must be 1 to {MAX_MEMBERS}")
        } else if self.buckets == 0 {
            "`buckets` must be 1 or more".to_owned()
        } else if matches!(&self.strict, Some(strict) if strict.age > self.interval * LINGER_ROUNDS)
        {
            format!("`strict.age` must be at most {LINGER_ROUNDS} intervals")
        } else {
            return Ok(());
        };
        Err(LimiterError::Config(wrong))
    }

    fn chitchat(&self, generation: u64) -> ChitchatConfig {
        ChitchatConfig {
            chitchat_id: ChitchatId::new(&*self.name, generation, self.advertise),
            cluster_id: self.cluster.clone(),
            gossip_interval: self.interval,
            listen_addr: self.listen,
            seed_nodes: self.seeds.clone(),
            failure_detector_config: FailureDetectorConfig {
                initial_interval: self.interval,
                dead_node_grace_period: self.forget,
                ..FailureDetectorConfig::default()
            },
            // A node that was disconnected for longer fetches all entries again, which saves memory
            // here.
            marked_for_deletion_grace_period: self.interval * TOMBSTONE_ROUNDS,
            catchup_callback: None,
            extra_liveness_predicate: None,
            protocol_version: ProtocolVersion::V0,
        }
    }
}

/// A backend whose servers share their buckets by gossip, without a central store. Dropping it
/// stops the gossip.
///
/// Each node decides with the updates that it has received so far, so together they can exceed a
/// limit. [`crate::gossip`] explains by how much. The protocol is not authenticated, so its port
/// belongs on a private network.
#[derive(Debug)]
pub struct Gossip {
    node: Arc<Node>,
    task: JoinHandle<()>,
}

#[derive(Debug)]
struct Node {
    config: GossipConfig,
    /// Start time of this node. It is greater than those of earlier starts.
    generation: u64,
    clock: Clock,
    state: Mutex<State>,
}

impl Gossip {
    /// Starts with empty buckets and joins the cluster.
    ///
    /// # Errors
    /// [`LimiterError::Config`] when the configuration is invalid or the address cannot be bound.
    pub async fn start(config: GossipConfig, clock: Clock) -> Result<Self, LimiterError> {
        config.validate()?;
        let generation = u64::try_from(clock.now().as_micros()).unwrap_or_default();
        let chitchat = config.chitchat(generation);
        let chitchat = spawn_chitchat(chitchat, Vec::new(), &UdpTransport).await;
        let chitchat = chitchat.map_err(|error| LimiterError::Config(error.to_string()))?;
        let node = Arc::new(Node {
            state: Mutex::new(State::new(config.clone(), generation, micros(&clock))),
            config,
            generation,
            clock,
        });
        for (prefix, receive) in [
            (COUNTERS, Node::receive as fn(&Node, KeyChangeEvent<'_>)),
            (HEARTBEAT, Node::receive_heartbeat),
        ] {
            let node = Arc::clone(&node);
            let subscribe = chitchat.chitchat();
            let subscribe = subscribe.lock().await;
            subscribe
                .subscribe_event(prefix, move |event| receive(&node, event))
                .forever();
        }
        let task = tokio::spawn(publish_rounds(Arc::clone(&node), chitchat));
        Ok(Self { node, task })
    }

    /// Number of gossip rounds that this node has started.
    #[must_use]
    pub fn rounds(&self) -> u64 {
        self.node.state().rounds()
    }

    /// For each other node, by name, the number of its last round that has arrived completely.
    #[must_use]
    pub fn received_rounds(&self) -> BTreeMap<String, u64> {
        self.node.state().received_rounds()
    }

    /// How far this node is behind the others: it knows about every call that they admitted longer
    /// ago than this.
    #[must_use]
    pub fn oldest_view(&self) -> Duration {
        self.node.state().oldest(micros(&self.node.clock))
    }
}

impl Drop for Gossip {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Publishes the updates of each round until it is aborted.
async fn publish_rounds(node: Arc<Node>, chitchat: ChitchatHandle) {
    let mut rounds = tokio::time::interval(node.config.interval);
    rounds.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut bounds: HashMap<String, u64> = HashMap::new();
    loop {
        rounds.tick().await;
        let mut round = node.state().round(micros(&node.clock));
        for limit in bounds
            .keys()
            .filter(|limit| !round.bounds.contains_key(limit.as_str()))
        {
            observe::bound(limit, 0);
        }
        bounds = std::mem::take(&mut round.bounds);
        for (limit, bound) in &bounds {
            observe::bound(limit, *bound);
        }
        observe::buckets(round.buckets);
        let (gone, known) = chitchat
            .with_chitchat(|chitchat| publish(&round, chitchat))
            .await;
        node.state().forget(&gone, &known, micros(&node.clock));
    }
}

/// Publishes a round. Returns the idle buckets without counters of any node, and the known nodes.
fn publish(round: &Round, chitchat: &mut chitchat::Chitchat) -> (Vec<BucketId>, HashSet<Member>) {
    let state = chitchat.self_node_state();
    for (name, text) in &round.counters {
        match text {
            Some(text) => state.set(name, text),
            None => state.delete(name),
        }
    }
    state.set(HEARTBEAT, &round.heartbeat);
    observe::view(
        chitchat.live_nodes().count().saturating_sub(1),
        round.oldest,
    );
    let is_published = |name: &str| {
        let mut states = chitchat.node_states().values();
        states.any(|state| state.contains_key(name))
    };
    let idle = round.idle.iter().copied();
    let gone = idle.filter(|id| !is_published(&counter_name(id))).collect();
    let known = chitchat.node_states().keys().map(member);
    (gone, known.collect())
}

fn member(id: &ChitchatId) -> Member {
    ((*id.node_id).into(), id.generation_id)
}

impl Node {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_other(&self, id: &ChitchatId) -> bool {
        (&*id.node_id, id.generation_id) != (&*self.config.name, self.generation)
    }

    fn receive(&self, event: KeyChangeEvent<'_>) {
        if !self.is_other(event.node) {
            return;
        }
        let update = parse_name(event.key).zip(CounterUpdate::parse(event.value));
        let received = update.ok_or("garbage").and_then(|update| {
            let now_us = micros(&self.clock);
            self.state().receive(&member(event.node), update, now_us)
        });
        if let Err(reason) = received {
            observe::gossip_dropped(reason);
        }
    }

    fn receive_heartbeat(&self, event: KeyChangeEvent<'_>) {
        // Counters of an earlier start of this node still matter, but its heartbeat does not.
        if *event.node.node_id == *self.config.name {
            return;
        }
        let nodes = usize::from(self.config.nodes);
        let heartbeat = Heartbeat::parse(event.value, nodes)
            .filter(|_| event.key.is_empty() && is_name(&event.node.node_id));
        let received = heartbeat.ok_or("garbage").and_then(|heartbeat| {
            self.state()
                .receive_heartbeat(&member(event.node), &heartbeat)
        });
        if let Err(reason) = received {
            observe::gossip_dropped(reason);
        }
    }

    fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        let checks: Vec<_> = checks.iter().map(|check| (id_of(check), *check)).collect();
        self.state().check(&checks, micros(&self.clock))
    }
}

#[async_trait]
impl Backend for Gossip {
    async fn check(&self, checks: &[Check<'_>]) -> Result<Vec<Decision>, LimiterError> {
        all_differ(checks)?;
        self.node.check(checks)
    }

    fn check_now(&self, check: &Check<'_>) -> Option<Result<Decision, LimiterError>> {
        let decisions = self.node.check(std::slice::from_ref(check));
        decisions
            .map(|decisions| decisions.first().copied())
            .transpose()
    }

    async fn charge(&self, check: Check<'_>) -> Result<Decision, LimiterError> {
        let id = bucket_without_marker(&check)?;
        let now_us = micros(&self.node.clock);
        self.node.state().charge(id, &check, now_us)
    }

    async fn refund(&self, check: Check<'_>) -> Result<(), LimiterError> {
        let id = bucket_without_marker(&check)?;
        let now_us = micros(&self.node.clock);
        self.node.state().refund(&id, &check, now_us)
    }
}

/// The bucket of a postpaid cost or a refund. A retry can reach another node before the news of the
/// first attempt.
fn bucket_without_marker(check: &Check<'_>) -> Result<BucketId, LimiterError> {
    match check.id() {
        Some(_) => Err(LimiterError::IdsUnsupported),
        None => Ok(id_of(check)),
    }
}

fn id_of(check: &Check<'_>) -> BucketId {
    message::bucket(check.limit().namespace().as_str(), check.key())
}

fn micros(clock: &Clock) -> u64 {
    u64::try_from(clock.monotonic().as_micros()).unwrap_or(u64::MAX)
}
