//! A Redis primary and its replica, behind a network with a constant delay.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_limiter::LimiterError;
use stanchion_limiter::backend::{BucketStore, RedisConfig};
use stanchion_limiter::operation::{Operation, Response};

use crate::limiter::node::NodeConfig;
use crate::limiter::pair::{Pair, Which};
use crate::limiter::{Store, Wrong};
use crate::lock;
use crate::time::{TRUE_SPEED, Time, both_ways};

const BEFORE_PARTITION: Duration = Duration::from_secs(1);
/// Duration of the partition.
pub(super) const PARTITION: Duration = Duration::from_secs(5);
/// Time from the start of the partition until the replica is promoted.
pub(super) const DETECTION: Duration = Duration::from_secs(1);
const FIRST_PRIMARY: Which = 0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Protection {
    /// A primary continues without its replica, and a promoted replica trusts its data.
    Unfenced,
    /// A primary stops without its replica, and a promoted replica begins with a quarantine.
    Fenced,
}

#[derive(Debug)]
pub(super) struct Redis {
    time: Arc<Time>,
    round_trip_ms: u64,
    protection: Protection,
    pair: Mutex<Pair>,
    is_partitioned: AtomicBool,
    calls: AtomicU64,
}

#[derive(Debug)]
pub(super) struct Connection {
    redis: Arc<Redis>,
    server: usize,
}

impl Redis {
    pub(super) fn new(time: &Arc<Time>, round_trip_ms: u64, protection: Protection) -> Self {
        let (wrong, quarantine) = match protection {
            Protection::Unfenced => (Some(Wrong::KnowsNoEpoch), Duration::ZERO),
            Protection::Fenced => (None, RedisConfig::from("").quarantine_after_loss()),
        };
        let config = NodeConfig {
            store: Store::Redis,
            wrong,
            quarantine,
            tick: Duration::from_secs(1),
        };
        let clocks = [TRUE_SPEED; 2].map(|speed| time.clock_at(0, speed));
        Self {
            time: Arc::clone(time),
            round_trip_ms,
            protection,
            pair: Mutex::new(Pair::new(config, clocks)),
            is_partitioned: AtomicBool::new(false),
            calls: AtomicU64::new(0),
        }
    }

    pub(super) fn connect(self: &Arc<Self>, server: usize) -> Arc<Connection> {
        Arc::new(Connection {
            redis: Arc::clone(self),
            server,
        })
    }

    /// Returns the number of calls since it was last asked.
    pub(super) fn take_calls(&self) -> u64 {
        self.calls.swap(0, Ordering::Relaxed)
    }

    /// Cuts off the primary together with every second server, promotes the replica, and ends the
    /// partition.
    pub(super) async fn fail_over(self: Arc<Self>) {
        self.time.pass(BEFORE_PARTITION).await;
        self.is_partitioned.store(true, Ordering::Relaxed);
        lock(&self.pair).cut(self.time.elapsed(), Duration::ZERO, Duration::ZERO);
        if self.protection == Protection::Unfenced {
            // It accepts writes as if it still had a replica.
            lock(&self.pair).has_spare();
        }
        self.time.pass(DETECTION).await;
        lock(&self.pair).promote();
        lock(&self.pair).has_spare();
        self.time.pass(PARTITION - DETECTION).await;
        lock(&self.pair).follow(FIRST_PRIMARY);
        self.is_partitioned.store(false, Ordering::Relaxed);
    }

    /// Returns the node that a server reaches.
    fn node_of(&self, server: usize) -> Which {
        if self.is_partitioned.load(Ordering::Relaxed) {
            server % 2
        } else {
            lock(&self.pair).elected()
        }
    }
}

#[async_trait]
impl BucketStore for Connection {
    async fn perform(&self, operation: Operation) -> Result<Response, LimiterError> {
        let redis = &self.redis;
        let (request_time, response_time) = both_ways(redis.round_trip_ms);
        redis.time.pass(request_time).await;
        redis.calls.fetch_add(1, Ordering::Relaxed);
        let node = redis.node_of(self.server);
        let now = redis.time.elapsed();
        let response = lock(&redis.pair).respond(node, &operation, now, request_time);
        redis.time.pass(response_time).await;
        response.map_err(|refusal| LimiterError::Unavailable(format!("{refusal:?}")))
    }
}
