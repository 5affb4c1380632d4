//! Servers that share a limit in one of several ways.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use stanchion_kernel::Ids;
use stanchion_limiter::backend::{Backend, Leased, LeasedConfig, Memory, MemoryConfig};
use stanchion_limiter::{Check, Limit, ServerCount};

use super::Scenario;
use super::gossip::{self, Peer};
use super::redis::{Protection, Redis};
use crate::random::Random;
use crate::time::{TRUE_SPEED, Time};

const CLUSTER_NODES: usize = 4;
/// Number of parts into which a cluster divides the bucket.
const PARTS: u16 = 8;
/// Time after which the first quarantine has ended and all buckets are full.
const WARM_UP: Duration = Duration::from_secs(10);

/// Way to share a limit.
#[derive(Clone, Copy, Debug)]
pub(super) enum Way {
    Local,
    Redis,
    Cluster,
    Leases,
    Gossip,
    /// One Redis, which fails over.
    FailingRedis(Protection),
}

pub(super) struct Fleet {
    pub(super) time: Arc<Time>,
    servers: Vec<Server>,
    nodes: Vec<Arc<Redis>>,
}

enum Server {
    /// Checks the parts of the bucket in rotation. Only a cluster has more than one.
    Buckets {
        parts: Vec<Part>,
        turn: AtomicUsize,
    },
    Gossip(Arc<Peer>),
}

struct Part {
    key: String,
    limit: Limit,
    backend: Arc<dyn Backend>,
}

impl Fleet {
    /// Starts the servers, and waits until their buckets are full.
    pub(super) async fn start(way: Way, scenario: &Scenario) -> Self {
        let time = Arc::new(Time::begin());
        let random = Random::new(scenario.seed);
        let (node_count, protection) = match way {
            Way::Local | Way::Gossip => (0, Protection::Fenced),
            Way::Redis | Way::Leases => (1, Protection::Fenced),
            Way::Cluster => (CLUSTER_NODES, Protection::Fenced),
            Way::FailingRedis(protection) => (1, protection),
        };
        let nodes: Vec<_> = (0..node_count)
            .map(|_| Arc::new(Redis::new(&time, scenario.round_trip_ms, protection)))
            .collect();
        let clock = time.clock_at(0, TRUE_SPEED).0;
        let limit = &scenario.limit;
        let server = |number| match way {
            Way::Local => {
                let memory = Memory::new(MemoryConfig::default(), clock.clone());
                Server::whole(limit, Arc::new(memory))
            }
            Way::Redis | Way::FailingRedis(_) => Server::whole(limit, nodes[0].connect(number)),
            Way::Cluster => Server::of_cluster(limit, &nodes, number),
            Way::Leases => {
                let mut config = LeasedConfig::default();
                config.terms.servers = ServerCount::new(scenario.servers);
                let ids = Ids::new(clock.clone(), random.fork());
                let leased = Leased::new(nodes[0].connect(number), config, clock.clone(), ids);
                Server::whole(limit, Arc::new(leased.expect("the defaults are valid")))
            }
            Way::Gossip => Server::Gossip(Arc::new(Peer::new(number, &time, limit))),
        };
        let servers: Vec<_> = (0..scenario.servers.get().into()).map(server).collect();
        let peers = servers.iter().filter_map(Server::peer).collect();
        gossip::start(&peers, scenario.round_trip_ms, &random);

        let fleet = Self {
            time,
            servers,
            nodes,
        };
        // A node's first call starts its epoch.
        for _ in 0..PARTS {
            fleet.admits(0).await;
        }
        fleet.time.pass(WARM_UP).await;
        for node in &fleet.nodes {
            node.take_calls();
            if matches!(way, Way::FailingRedis(_)) {
                tokio::spawn(Arc::clone(node).fail_over());
            }
        }
        fleet
    }

    /// Asks a server for one token. It fails closed.
    pub(super) async fn admits(&self, server: usize) -> bool {
        match &self.servers[server] {
            Server::Buckets { parts, turn } => {
                let part = &parts[turn.fetch_add(1, Ordering::Relaxed) % parts.len()];
                let check = Check::new(&part.limit, &part.key, 1).expect("a valid check");
                let decisions = part.backend.check(&[check]).await;
                decisions.is_ok_and(|decisions| decisions[0].allowed)
            }
            Server::Gossip(peer) => peer.admits(),
        }
    }

    pub(super) fn busiest_node_calls(&self) -> u64 {
        let calls = self.nodes.iter().map(|node| node.take_calls());
        calls.max().unwrap_or(0)
    }
}

impl Server {
    fn whole(limit: &Limit, backend: Arc<dyn Backend>) -> Self {
        let part = Part {
            key: "whole".to_owned(),
            limit: limit.clone(),
            backend,
        };
        Self::Buckets {
            parts: vec![part],
            turn: AtomicUsize::new(0),
        }
    }

    fn of_cluster(limit: &Limit, nodes: &[Arc<Redis>], server: usize) -> Self {
        let divided = limit.clone().in_parts(PARTS).expect("a large burst");
        let part = |number: u16| Part {
            key: number.to_string(),
            limit: divided.part(number).expect("a large burst"),
            backend: nodes[usize::from(number) % nodes.len()].connect(server),
        };
        Self::Buckets {
            parts: (0..PARTS).map(part).collect(),
            turn: AtomicUsize::new(0),
        }
    }

    fn peer(&self) -> Option<Arc<Peer>> {
        match self {
            Self::Gossip(peer) => Some(Arc::clone(peer)),
            Self::Buckets { .. } => None,
        }
    }
}
