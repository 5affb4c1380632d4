//! Clients that take tokens as quickly as possible, and the history of their admissions.

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Clock;
use stanchion_limiter::backend::{Backend as _, Promise, Redis, RedisAddress, RedisConfig};
use stanchion_limiter::conformance::{Admission, History};
use stanchion_limiter::{Check, Limit, Rate};
use stanchion_testkit::{Redis as Server, RedisOptions, Sentinels, eventually, hold};
use tokio::task::JoinSet;

/// Settings of Redis by name.
pub(crate) type Settings = Vec<(String, String)>;

pub(crate) const DEADLINE: Duration = Duration::from_secs(30);
/// Interval between the calls of a client. All clients together request several times the rate.
const PACE: Duration = Duration::from_millis(4);
const CLIENTS: usize = 4;

pub(crate) fn limit() -> Limit {
    Limit::new("faulty", Rate::per_second(200), 200).expect("a limit")
}

/// A limit whose exhausted bucket stays nearly empty during a test, so that a second burst is
/// visible.
pub(super) fn slow() -> Limit {
    Limit::new("slow", Rate::per_second(1), 200).expect("a limit")
}

/// Sufficient quarantine with one replica. A disconnected primary with a maximum lag of 1 s stops
/// writing earlier.
pub(super) const QUARANTINE: Duration = Duration::from_millis(3_700);

/// Settings of Redis for exact limits, with a number of replicas.
pub(super) fn fencing(replicas: u32) -> Settings {
    let setting = |name: &str, value: String| (name.to_owned(), value);
    vec![
        setting("min-replicas-to-write", replicas.to_string()),
        setting("min-replicas-max-lag", "1".to_owned()),
    ]
}

pub(super) async fn primary(settings: Settings) -> Server {
    Server::start(RedisOptions {
        settings,
        ..RedisOptions::default()
    })
    .await
}

pub(crate) async fn replica(of: u16, settings: Settings) -> Server {
    Server::start(RedisOptions {
        replica_of: Some(of),
        settings,
        ..RedisOptions::default()
    })
    .await
}

pub(super) fn fenced(place: RedisAddress) -> RedisConfig {
    RedisConfig {
        quarantine: Some(QUARANTINE),
        probe_every: Duration::from_millis(100),
        ..RedisConfig::new(place)
    }
}

pub(super) fn unfenced(place: RedisAddress) -> RedisConfig {
    RedisConfig {
        quarantine: None,
        ..fenced(place)
    }
}

/// Moves the start of the epoch so far back that all buckets are full. With `is_fenced`, a
/// promotion starts a new epoch.
pub(super) async fn fill(server: &Server, is_fenced: bool) {
    let info = server.command(&["INFO", "replication"]).await;
    let known = info
        .lines()
        .find_map(|line| line.strip_prefix("master_replid:"));
    let identity = known.filter(|_| is_fenced).unwrap_or_default().trim();
    // A few days after 1970, so that an hour can be subtracted.
    let epoch = format!("{identity}-1000000000000");
    server
        .command(&["SET", "stanchion:limiter:{0}:epoch", &epoch])
        .await;
}

pub(super) fn at(server: &Server) -> RedisAddress {
    RedisAddress::Single(server.url())
}

pub(crate) fn of(sentinels: &Sentinels) -> RedisAddress {
    RedisAddress::Sentinel {
        urls: sentinels.urls(),
        name: sentinels.name().to_owned(),
        username: None,
        password: None,
    }
}

/// All servers and clients of a test.
pub(crate) struct Fleet {
    limit: Limit,
    history: Arc<History>,
    clients: JoinSet<()>,
    backends: Vec<Arc<Redis>>,
}

impl Fleet {
    pub(crate) fn new(limit: Limit) -> Self {
        Self {
            limit,
            history: Arc::default(),
            clients: JoinSet::new(),
            backends: Vec::new(),
        }
    }

    /// Adds a server with its own clients.
    pub(crate) async fn join(&mut self, config: RedisConfig) -> Arc<Redis> {
        let redis = Arc::new(crate::redis::connect(config).await);
        for _ in 0..CLIENTS {
            let redis = Arc::clone(&redis);
            let history = Arc::clone(&self.history);
            self.clients
                .spawn(client(redis, self.limit.clone(), history));
        }
        self.backends.push(Arc::clone(&redis));
        redis
    }

    pub(crate) fn admitted(&self) -> u64 {
        self.history.admitted()
    }

    /// Waits until a number of further tokens are admitted.
    pub(crate) async fn admits(&self, more: u64) {
        let before = self.admitted();
        eventually("more is admitted", DEADLINE, || async {
            self.admitted() >= before + more
        })
        .await;
    }

    /// Waits until every server has read the settings of Redis, which do or do not guarantee the
    /// limit.
    pub(super) async fn is_exact(&self, is_exact: bool) {
        for redis in &self.backends {
            eventually("the promise is known", DEADLINE, || async {
                let status = redis.failover_status();
                status.is_some_and(|status| (status.promise == Promise::Exact) == is_exact)
            })
            .await;
        }
    }

    /// Lets a fault continue: for some time if the configuration is exact, and otherwise until the
    /// limit is clearly exceeded.
    pub(super) async fn keeps_limit_during(&self, fault: &str, time: Duration, is_exact: bool) {
        if is_exact {
            return hold(fault, time).await;
        }
        eventually("the limit is exceeded", DEADLINE, || async {
            self.history.excess(&self.limit).tokens > self.limit.burst() / 2
        })
        .await;
    }

    /// Stops all clients, and returns the largest number of tokens beyond the limit in any time
    /// window.
    pub(crate) async fn excess(mut self) -> u64 {
        self.clients.shutdown().await;
        let excess = self.history.excess(&self.limit);
        eprintln!("{} admitted, {excess:?}", self.history.admitted());
        excess.tokens
    }
}

async fn client(redis: Arc<Redis>, limit: Limit, history: Arc<History>) {
    let clock = Clock::system();
    let check = Check::new(&limit, "key", 1).expect("a check");
    let mut pace = tokio::time::interval(PACE);
    loop {
        pace.tick().await;
        let sent = clock.monotonic();
        let response = redis.check(&[check]).await;
        let decided = clock.monotonic();
        if response.is_ok_and(|decisions| decisions[0].allowed) {
            history.add(Admission {
                sent,
                decided,
                cost: 1,
            });
        }
    }
}
