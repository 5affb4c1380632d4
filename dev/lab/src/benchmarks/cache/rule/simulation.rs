//! Simulation of servers that read and write products through their caches.

use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_cache::{Cache, CacheConfig, Need};
use stanchion_kernel::Entropy;
use tokio::task::JoinSet;

use super::database::Database;
use super::usual::{Entries, Usual};
use super::virtual_time::VirtualTime;
use crate::benchmarks::cache::history::{History, StaleReads};
use crate::benchmarks::cache::{current_feed, lock};
use crate::latencies::Latencies;
use crate::ranks::Ranks;

const SERVERS: usize = 4;
const CLIENTS_PER_SERVER: usize = 64;
const PRODUCTS: u32 = 10_000;
/// Share of requests that write.
const WRITES: f64 = 0.01;
/// Interval at which a server reads the change feed if a notification is lost.
const POLL: Duration = Duration::from_millis(250);
/// Share of lost messages in [`Run::loses_messages`].
const LOST: f64 = 0.01;

/// Way to cache products.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Design {
    /// Entries with a time to live in the memory of each server.
    InEachServer,
    /// Entries with a time to live in a Redis that all servers share.
    Shared,
    /// The crate `stanchion-cache`, which follows the change feed.
    Followed,
}

/// Settings of a simulation.
#[derive(Clone, Debug)]
pub(super) struct Run {
    pub(super) design: Design,
    pub(super) write_through: bool,
    pub(super) ttl: Duration,
    /// Requests per second of all servers.
    pub(super) rate: f64,
    pub(super) duration: Duration,
    /// Whether 1 % of the messages after a write are lost: commands for Redis, or notifications of the change feed.
    pub(super) loses_messages: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Outcome {
    pub(super) reads: u64,
    pub(super) loads: u64,
    pub(super) stale: StaleReads,
    pub(super) p99_ms: f64,
}

/// The cache of one server.
enum ServerCache {
    Usual(Usual),
    Followed(Cache<usize, usize, Infallible>),
}

struct Fleet {
    run: Run,
    database: Arc<Database>,
    caches: Vec<ServerCache>,
    popularity: Ranks,
    history: History,
    latencies: Mutex<Latencies>,
}

impl Run {
    /// Runs the simulation on this thread.
    pub(super) fn simulate(self) -> Outcome {
        let time = VirtualTime::new();
        let fleet = Arc::new(Fleet::new(self, &time));
        let servers = Arc::clone(&fleet);
        time.run(async move {
            let mut clients = JoinSet::new();
            for client in 0..SERVERS * CLIENTS_PER_SERVER {
                clients.spawn(Arc::clone(&servers).client(client % SERVERS));
            }
            clients.join_all().await;
        });
        let latencies = lock(&fleet.latencies);
        Outcome {
            reads: latencies.count(),
            loads: fleet.database.loads(),
            stale: fleet.history.stale(),
            p99_ms: latencies.ms(0.99),
        }
    }
}

impl Fleet {
    fn new(run: Run, time: &Arc<VirtualTime>) -> Self {
        let products = PRODUCTS as usize;
        let database = Arc::new(Database::new(time, products));
        let shared = Arc::<Entries>::default();
        let cache = |_| match run.design {
            Design::InEachServer => {
                let own = Arc::default();
                ServerCache::Usual(Usual::new(&database, &own, run.ttl))
            }
            Design::Shared => ServerCache::Usual(Usual::new(&database, &shared, run.ttl)),
            Design::Followed => ServerCache::Followed(followed(run.ttl, time)),
        };
        Self {
            caches: (0..SERVERS).map(cache).collect(),
            database,
            popularity: Ranks::new(PRODUCTS, 1.0),
            history: History::new(products, SERVERS),
            latencies: Mutex::new(Latencies::new()),
            run,
        }
    }

    async fn client(self: Arc<Self>, server: usize) {
        let clients = (SERVERS * CLIENTS_PER_SERVER) as f64;
        let pause = Duration::from_secs_f64(clients / self.run.rate);
        let time = Arc::clone(&self.database.time);
        loop {
            self.database.wait(pause).await;
            let began = time.now();
            if began >= self.run.duration {
                return;
            }
            let product = self.popularity.at(self.database.share());
            if self.database.share() <= WRITES {
                let version = self.write(server, product).await;
                self.history
                    .acknowledge(server, product, version, time.now());
            } else {
                let expected = self.history.begin(server, product, began);
                let version = self.read(server, product).await;
                lock(&self.latencies).record(time.now() - began);
                self.history.end(product, expected, version);
            }
        }
    }

    async fn read(&self, server: usize, product: usize) -> usize {
        match &self.caches[server] {
            ServerCache::Usual(cache) => {
                if matches!(self.run.design, Design::Shared) {
                    self.database.message().await;
                    self.database.message().await;
                }
                cache.read(product).await
            }
            ServerCache::Followed(cache) => {
                let cached = cache
                    .get(&product, Need::Current, || self.load(product))
                    .await;
                cached.map_or_else(|error| match *error {}, |cached| cached.value)
            }
        }
    }

    async fn write(self: &Arc<Self>, server: usize, product: usize) -> usize {
        let version = self.database.write(product).await;
        match &self.caches[server] {
            ServerCache::Usual(cache) => {
                let is_shared = matches!(self.run.design, Design::Shared);
                if is_shared {
                    self.database.message().await;
                }
                // The write succeeds even if Redis does not receive the command.
                let is_lost = is_shared && self.is_lost();
                if !is_lost {
                    if self.run.write_through {
                        cache.store(product, version, Duration::ZERO);
                    } else {
                        cache.remove(product);
                    }
                }
                if is_shared {
                    self.database.message().await;
                }
            }
            ServerCache::Followed(_) => {
                for other in (0..SERVERS).filter(|other| *other != server) {
                    let fleet = Arc::clone(self);
                    let is_lost = self.is_lost();
                    tokio::spawn(async move {
                        fleet.database.message().await;
                        if is_lost {
                            let until_poll = POLL.mul_f64(fleet.database.share());
                            fleet.database.time.sleep(until_poll).await;
                        }
                        fleet.follow(other, product).await;
                    });
                }
                // The write is acknowledged after this server has read the feed.
                self.follow(server, product).await;
            }
        }
        version
    }

    /// Reads the change feed and applies the change of a product.
    async fn follow(&self, server: usize, product: usize) {
        self.database.query(|| ()).await;
        if let ServerCache::Followed(cache) = &self.caches[server] {
            cache.forget(&product, 0);
            if self.run.write_through {
                cache.refresh(&product, || self.load(product));
            }
        }
    }

    fn load(&self, product: usize) -> impl Future<Output = Result<usize, Infallible>> + use<> {
        let database = Arc::clone(&self.database);
        async move { Ok(database.load(product).await) }
    }

    fn is_lost(&self) -> bool {
        self.run.loses_messages && self.database.share() <= LOST
    }
}

fn followed(ttl: Duration, time: &VirtualTime) -> Cache<usize, usize, Infallible> {
    let config = CacheConfig {
        name: "simulation",
        max_bytes: 64 << 20,
        ttl,
        max_outdated: Duration::ZERO,
        max_loads: 8,
    };
    let entropy = Entropy::seeded(2);
    Cache::new(config, |_, _| 16, current_feed(), time.clock(), entropy)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(design: Design) -> Outcome {
        let run = Run {
            design,
            write_through: false,
            ttl: Duration::from_mins(1),
            rate: 2_000.0,
            duration: Duration::from_secs(20),
            loses_messages: false,
        };
        run.simulate()
    }

    #[test]
    fn entries_with_a_time_to_live_are_stale_on_other_servers() {
        let stale = run(Design::InEachServer).stale;
        assert!(
            stale.elsewhere > 0 && stale.longest > Duration::from_secs(1),
            "{stale:?}"
        );
    }

    #[test]
    fn entries_that_follow_the_feed_are_current_after_its_delivery() {
        let stale = run(Design::Followed).stale;
        assert_eq!(stale.at_the_writer, 0);
        assert!(stale.longest < POLL, "{stale:?}");
    }
}
