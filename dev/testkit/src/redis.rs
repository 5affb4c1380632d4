mod client;
mod cluster;
mod sentinels;
mod server;

use std::time::Duration;

use self::server::Server;
use crate::{eventually, free_port};

pub use self::cluster::RedisCluster;
pub use self::sentinels::{Sentinels, SentinelsOptions};

const DEADLINE: Duration = Duration::from_secs(20);
const INSTALL: &str =
    "apt-get install -y --no-install-recommends redis-server redis-sentinel redis-tools";

/// Options of a private Redis server. The default is an empty primary on a free port.
#[derive(Clone, Debug, Default)]
pub struct RedisOptions {
    /// Loopback port of the server; `None` for a free port.
    pub port: Option<u16>,
    /// Password for clients and replicas, with letters and digits only.
    pub password: Option<String>,
    /// Loopback port of the primary, or of a proxy in front of it. The server becomes its replica.
    pub replica_of: Option<u16>,
    /// Whether the server is a cluster node. A new node has no slots.
    pub cluster: bool,
    /// Further settings for `redis.conf`, as names and values. The last value of a name applies.
    pub settings: Vec<(String, String)>,
}

impl RedisOptions {
    fn lines(&self) -> String {
        let mut lines = String::from(
            "save \"\"\nappendonly no\nrdb-del-sync-files yes\nrepl-diskless-sync-delay 0\n\
             maxmemory-policy noeviction\n",
        );
        if let Some(password) = &self.password {
            lines.push_str(&format!("requirepass {password}\nmasterauth {password}\n"));
        }
        if let Some(port) = self.replica_of {
            lines.push_str(&format!("replicaof 127.0.0.1 {port}\n"));
        }
        if self.cluster {
            let bus = free_port();
            lines.push_str(&format!(
                "cluster-enabled yes\ncluster-port {bus}\ncluster-node-timeout 2000\n"
            ));
        }
        for (name, value) in &self.settings {
            lines.push_str(&format!("{name} {value}\n"));
        }
        lines
    }
}

/// A private Redis server on a loopback port, without persistence.
///
/// It ends when this value is dropped or when the test process ends, also if that process is
/// killed.
#[derive(Debug)]
pub struct Redis {
    server: Server,
}

impl Redis {
    /// Starts a server and waits until it responds, which takes about 50 ms. A replica may not have
    /// the primary's data yet.
    ///
    /// # Panics
    /// If Redis is not installed (the message contains the install command) or does not start (the
    /// message contains its log).
    pub async fn start(options: RedisOptions) -> Self {
        let password = options.password.clone();
        let is_plain = |word: &String| word.bytes().all(|byte| byte.is_ascii_alphanumeric());
        assert!(
            password.as_ref().is_none_or(is_plain),
            "the password must have letters and digits only"
        );
        let lines = || options.lines();
        let server = Server::start("redis-server", options.port, password, lines).await;
        Self { server }
    }

    /// Loopback port of the server. [`Redis::start_again`] does not change it.
    pub fn port(&self) -> u16 {
        self.server.port()
    }

    /// URL for clients, with the password.
    pub fn url(&self) -> String {
        self.server.url()
    }

    /// Process id; `None` after [`Redis::sigkill`] and [`Redis::stop`].
    pub fn pid(&self) -> Option<u32> {
        self.server.pid()
    }

    /// Runs one command on a new connection. Returns one line for each element of a list, and an
    /// empty text for nil.
    ///
    /// # Panics
    /// If the command fails or has no response within 5 s.
    pub async fn command(&self, arguments: &[&str]) -> String {
        match self.try_command(arguments).await {
            Ok(response) => response,
            Err(error) => panic!("{arguments:?} on port {}: {error}", self.port()),
        }
    }

    /// Runs one command like [`Redis::command`].
    ///
    /// # Errors
    /// The error of the server, which begins with its code, or the error of the connection.
    pub async fn try_command(&self, arguments: &[&str]) -> Result<String, String> {
        self.server.ask(arguments).await
    }

    /// Waits until at least `count` replicas have all data of the server.
    ///
    /// # Panics
    /// After 20 s.
    pub async fn wait_for_replicas(&self, count: usize) {
        eventually("the replicas follow", DEADLINE, || async {
            let replication = self.try_command(&["INFO", "replication"]).await;
            replication.is_ok_and(|text| following(&text) >= count)
        })
        .await;
    }

    /// Kills the server with SIGKILL.
    ///
    /// # Panics
    /// If the server is not running.
    pub fn sigkill(&self) {
        self.server.sigkill();
    }

    /// Stops the server. It waits for a few seconds until its replicas have all data.
    ///
    /// # Panics
    /// If the server is not running, or is paused.
    pub async fn stop(&self) {
        self.server.stop().await;
    }

    /// Starts the server again on the same port, without data. It keeps the role that it got from a
    /// Sentinel or the cluster.
    ///
    /// # Panics
    /// If the server is still running or does not start.
    pub async fn start_again(&self) {
        self.server.start_again().await;
    }

    /// Pauses the server. Connections stay open without responses.
    ///
    /// # Panics
    /// If the server is not running.
    pub async fn pause(&self) {
        self.server.running().pause().await;
    }

    /// Continues the server after [`Redis::pause`].
    ///
    /// # Panics
    /// If the server is not running.
    pub fn resume(&self) {
        self.server.running().resume();
    }
}

/// Number of replicas that `INFO replication` lists as online.
fn following(replication: &str) -> usize {
    let replicas = replication
        .lines()
        .filter(|line| line.starts_with("slave") && line.contains("state=online"));
    replicas.count()
}
