//! Simulation of servers that read and write products through their caches.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_cache::{Cache, CacheConfig, FeedAge, Need};
use stanchion_kernel::Entropy;
use tokio::task::JoinSet;

use super::database::Database;
use super::history::{History, StaleReads};
use super::usual::{Entries, MAX_LOADS, Usual};
use super::virtual_time::VirtualTime;
use crate::recorder::Recorder;
use crate::report::percentile;
use crate::{Ranks, lock};

/// Interval at which a server reads the change feed if a notification is lost.
const POLL: Duration = Duration::from_millis(250);
/// Interval at which a write-back cache saves its changes.
pub(super) const SAVE_INTERVAL: Duration = Duration::from_secs(2);

/// Way to cache products.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Design {
    /// Entries with a time to live in the memory of each server.
    InEachServer,
    /// The same without protection against a stampede, so that every miss goes to the database.
    Unprotected,
    /// Entries with a time to live in a Redis that all servers share.
    Shared,
    /// The crate `stanchion-cache`, which follows the change feed.
    Followed,
}

/// Effect of a write on the cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Policy {
    /// The entry is removed after the commit.
    CacheAside,
    /// The entry is replaced after the commit.
    WriteThrough,
    /// The write goes only to Redis, and is saved later. This needs [`Design::Shared`].
    WriteBack,
}

impl Policy {
    /// Returns the usual name of the policy.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::CacheAside => "cache-aside",
            Self::WriteThrough => "write-through",
            Self::WriteBack => "write-back",
        }
    }
}

/// Settings of a simulation, which starts with empty caches and ends with their crash.
#[derive(Clone, Copy, Debug)]
pub struct Run {
    /// Seed of all random decisions.
    pub seed: u64,
    /// Kind of cache.
    pub design: Design,
    /// Effect of a write on the cache.
    pub policy: Policy,
    /// Time to live of an entry.
    pub ttl: Duration,
    /// Number of servers, 1 or more.
    pub servers: usize,
    /// Number of clients of all servers. Each waits for its response, and then pauses.
    pub clients: usize,
    /// Number of products, which are requested by Zipf's law.
    pub products: u32,
    /// Requests per second of all clients, if the responses take no time.
    pub rate: f64,
    /// Share of the requests that write, from 0 to 1.
    pub write_share: f64,
    /// Share of the messages after a commit that are lost: commands for Redis, or notifications of
    /// the change feed.
    pub lost_share: f64,
    /// Mean round trip to the database or to Redis.
    pub round_trip: Duration,
    /// Time that the database needs to load a product.
    pub load_time: Duration,
    /// Time until the crash.
    pub duration: Duration,
}

/// Result of a simulation.
#[derive(Clone, Copy, Debug)]
pub struct Outcome {
    /// Number of reads by clients.
    pub reads: u64,
    /// Number of products that were read from the database.
    pub loads: u64,
    /// Largest number of loads that ran or waited for a connection at the same time.
    pub peak_loads: u64,
    /// Number of acknowledged writes that the database lacks after the crash.
    pub lost_writes: u64,
    /// Reads that missed an acknowledged write.
    pub stale: StaleReads,
    /// 99th percentile of the duration of a read.
    pub p99: Duration,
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
    /// With write-back, the versions of products that only Redis has.
    unsaved: Mutex<BTreeMap<usize, usize>>,
    popularity: Ranks,
    history: History,
    latencies: Recorder<Duration>,
}

impl Run {
    /// Runs the simulation on this thread.
    ///
    /// # Panics
    /// Panics for write-back without a shared cache.
    pub fn simulate(self) -> Outcome {
        let writes_back = self.policy == Policy::WriteBack;
        assert!(!writes_back || self.design == Design::Shared);
        let time = VirtualTime::new();
        let fleet = Arc::new(Fleet::new(self, &time));
        let servers = Arc::clone(&fleet);
        time.run(async move {
            let mut tasks = JoinSet::new();
            for client in 0..self.clients {
                tasks.spawn(Arc::clone(&servers).client(client % self.servers));
            }
            if writes_back {
                tasks.spawn(servers.save_regularly());
            }
            tasks.join_all().await;
        });
        let latencies = fleet.latencies.take();
        let lost_writes: usize = (0..self.products as usize)
            .map(|product| fleet.history.newest(product) - fleet.database.version(product))
            .sum();
        Outcome {
            reads: latencies.len() as u64,
            loads: fleet.database.loads(),
            peak_loads: fleet.database.peak_loads(),
            lost_writes: lost_writes as u64,
            stale: fleet.history.stale(),
            p99: percentile(latencies, 99),
        }
    }
}

impl Fleet {
    fn new(run: Run, time: &Arc<VirtualTime>) -> Self {
        let database = Arc::new(Database::new(time, &run));
        let shared = Arc::<Entries>::default();
        let cache = |_| match run.design {
            Design::InEachServer | Design::Unprotected => {
                let own = Arc::default();
                ServerCache::Usual(Usual::new(&database, &own, run.ttl))
            }
            Design::Shared => ServerCache::Usual(Usual::new(&database, &shared, run.ttl)),
            Design::Followed => ServerCache::Followed(followed(&run, time)),
        };
        Self {
            caches: (0..run.servers).map(cache).collect(),
            database,
            unsaved: Mutex::default(),
            popularity: Ranks::new(run.products, 1.0),
            history: History::new(run.products as usize, run.servers),
            latencies: Recorder::new(),
            run,
        }
    }

    async fn client(self: Arc<Self>, server: usize) {
        let pause = Duration::from_secs_f64(self.run.clients as f64 / self.run.rate);
        let time = Arc::clone(&self.database.time);
        loop {
            self.database.wait(pause).await;
            let began = time.now();
            if began >= self.run.duration {
                return;
            }
            let product = self.popularity.at(self.database.share());
            if self.database.share() <= self.run.write_share {
                let version = self.write(server, product).await;
                self.history
                    .acknowledge(server, product, version, time.now());
            } else {
                let expected = self.history.begin(server, product, began);
                let version = self.read(server, product).await;
                self.latencies.record(time.now() - began);
                self.history.end(product, expected, version);
            }
        }
    }

    async fn read(&self, server: usize, product: usize) -> usize {
        match &self.caches[server] {
            ServerCache::Usual(cache) if self.run.design == Design::Unprotected => {
                cache.read_unprotected(product).await
            }
            ServerCache::Usual(cache) => {
                if matches!(self.run.design, Design::Shared) {
                    self.database.message().await;
                    self.database.message().await;
                }
                let unsaved = lock(&self.unsaved).get(&product).copied();
                match unsaved {
                    Some(version) => version,
                    None => cache.read(product).await,
                }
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
        if self.run.policy == Policy::WriteBack {
            return self.write_back(product).await;
        }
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
                    if self.run.policy == Policy::WriteThrough {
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
                for other in (0..self.run.servers).filter(|other| *other != server) {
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

    /// Writes a product only to Redis.
    async fn write_back(&self, product: usize) -> usize {
        self.database.message().await;
        let saved = self.database.version(product);
        let version = *lock(&self.unsaved)
            .entry(product)
            .and_modify(|version| *version += 1)
            .or_insert(saved + 1);
        self.database.message().await;
        version
    }

    /// Saves the changes of a write-back cache until the crash. A product that is written again
    /// meanwhile stays unsaved.
    async fn save_regularly(self: Arc<Self>) {
        let time = &self.database.time;
        while time.now() + SAVE_INTERVAL < self.run.duration {
            time.sleep(SAVE_INTERVAL).await;
            let saved = lock(&self.unsaved).clone();
            self.database.save(&saved).await;
            lock(&self.unsaved).retain(|product, version| saved.get(product) != Some(version));
            if let ServerCache::Usual(redis) = &self.caches[0] {
                for (product, version) in saved {
                    redis.store(product, version, Duration::ZERO);
                }
            }
        }
    }

    /// Reads the change feed and applies the change of a product.
    async fn follow(&self, server: usize, product: usize) {
        self.database.query(Duration::ZERO, || ()).await;
        if let ServerCache::Followed(cache) = &self.caches[server] {
            cache.forget(&product, 0);
            if self.run.policy == Policy::WriteThrough {
                cache.refresh(&product, || self.load(product));
            }
        }
    }

    fn load(&self, product: usize) -> impl Future<Output = Result<usize, Infallible>> + use<> {
        let database = Arc::clone(&self.database);
        async move { Ok(database.load(product).await) }
    }

    fn is_lost(&self) -> bool {
        self.run.lost_share > 0.0 && self.database.share() <= self.run.lost_share
    }
}

fn followed(run: &Run, time: &VirtualTime) -> Cache<usize, usize, Infallible> {
    let config = CacheConfig {
        name: "simulation",
        max_bytes: 64 << 20,
        ttl: run.ttl,
        max_outdated: Duration::ZERO,
        max_loads: MAX_LOADS,
    };
    // The feed always counts as current.
    let feed = FeedAge::new(Duration::MAX, Duration::ZERO);
    feed.confirm(Duration::ZERO);
    let entropy = Entropy::seeded(run.seed.wrapping_add(1));
    Cache::new(config, |_, _| 16, Arc::new(feed), time.clock(), entropy)
}
