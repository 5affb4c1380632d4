use std::collections::HashSet;
use std::sync::OnceLock;
use std::time::Duration;

use super::server::Server;
use super::{Redis, following};
use crate::eventually;

const COUNT: usize = 3;
/// Name of the primary for clients.
const NAME: &str = "stanchion";
/// Time limit for one attempt of a failover. The next attempt begins after twice this time.
const FAILOVER_TIMEOUT_MS: u32 = 3_000;
const QUORUM: usize = 2;
const DEADLINE: Duration = Duration::from_secs(60);

/// Options of three Sentinels.
#[derive(Clone, Debug)]
pub struct SentinelsOptions {
    /// Loopback port of a proxy in front of the primary; `None` without a proxy.
    pub primary_port: Option<u16>,
    /// Time without a response after which a Sentinel considers a server down.
    pub down_after_ms: u32,
}

impl Default for SentinelsOptions {
    fn default() -> Self {
        Self {
            primary_port: None,
            down_after_ms: 1_000,
        }
    }
}

impl SentinelsOptions {
    fn lines(&self, primary: &Redis) -> String {
        let port = self.primary_port.unwrap_or_else(|| primary.port());
        let mut lines = format!(
            "sentinel monitor {NAME} 127.0.0.1 {port} {QUORUM}\n\
             sentinel down-after-milliseconds {NAME} {}\n\
             sentinel failover-timeout {NAME} {FAILOVER_TIMEOUT_MS}\n",
            self.down_after_ms,
        );
        if let Some(password) = primary.server.password() {
            lines.push_str(&format!("sentinel auth-pass {NAME} {password}\n"));
        }
        lines
    }
}

/// Three private Sentinels for one primary and its replicas. A failover needs two of them.
///
/// They end like [`Redis`]. The caller owns the monitored servers.
#[derive(Debug)]
pub struct Sentinels {
    sentinels: Vec<Server>,
}

impl Sentinels {
    /// Starts the Sentinels and waits until each knows the others and all current replicas of
    /// `primary`, which takes about 5 s.
    ///
    /// # Panics
    /// If Redis is not installed (the message contains the install command), if `primary` does not
    /// respond, or after 60 s.
    pub async fn start(primary: &Redis, options: SentinelsOptions) -> Self {
        let replicas = following(&primary.command(&["INFO", "replication"]).await);
        let lines = options.lines(primary);
        let mut sentinels = Vec::with_capacity(COUNT);
        for _ in 0..COUNT {
            let lines = || lines.clone();
            sentinels.push(Server::start("redis-sentinel", None, None, lines).await);
        }
        let started = Self { sentinels };
        eventually("the Sentinels know all servers", DEADLINE, || async {
            let mut known = true;
            for sentinel in &started.sentinels {
                known &= started.knows(sentinel, replicas).await;
            }
            known
        })
        .await;
        started
    }

    /// Name of the primary for clients.
    pub fn name(&self) -> &str {
        NAME
    }

    /// URLs of the Sentinels.
    pub fn urls(&self) -> Vec<String> {
        self.sentinels.iter().map(Server::url).collect()
    }

    /// Waits until all Sentinels agree on the primary, and returns its port.
    ///
    /// # Panics
    /// After 60 s.
    pub async fn primary(&self) -> u16 {
        self.agreed(None).await
    }

    /// Waits until all Sentinels agree on a primary with a port other than `old`, and returns its
    /// port.
    ///
    /// # Panics
    /// After 60 s.
    pub async fn primary_after(&self, old: u16) -> u16 {
        self.agreed(Some(old)).await
    }

    async fn agreed(&self, old: Option<u16>) -> u16 {
        let agreed = OnceLock::new();
        eventually("the Sentinels agree on a primary", DEADLINE, || async {
            let mut named = HashSet::new();
            for sentinel in &self.sentinels {
                named.insert(self.named_by(sentinel).await);
            }
            let mut named = named.into_iter();
            match (named.next().flatten(), named.next()) {
                (Some(port), None) if Some(port) != old => agreed.set(port).is_ok(),
                _ => false,
            }
        })
        .await;
        agreed.into_inner().expect("set before the wait ended")
    }

    async fn named_by(&self, sentinel: &Server) -> Option<u16> {
        let question = ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME];
        let address = sentinel.ask(&question).await.ok()?;
        address.lines().nth(1)?.parse().ok()
    }

    /// Whether `sentinel` knows the other Sentinels and has checked this number of replicas. It
    /// promotes only checked replicas.
    async fn knows(&self, sentinel: &Server, replicas: usize) -> bool {
        let primary = sentinel.ask(&["SENTINEL", "MASTER", NAME]).await;
        let others = (COUNT - 1).to_string();
        let follow = sentinel.ask(&["SENTINEL", "REPLICAS", NAME]).await;
        primary.is_ok_and(|fields| {
            values(&fields, "num-other-sentinels").any(|value| value == others)
                && values(&fields, "flags").any(|value| value == "master")
        }) && follow.is_ok_and(|fields| {
            let linked = values(&fields, "master-link-status").filter(|value| *value == "ok");
            linked.count() >= replicas
        })
    }
}

/// Returns the values of the field `name` from lists of names and values.
fn values<'a>(fields: &'a str, name: &'a str) -> impl Iterator<Item = &'a str> {
    let lines: Vec<&str> = fields.lines().collect();
    let pairs: Vec<(&str, &str)> = lines.chunks(2).filter_map(pair).collect();
    pairs
        .into_iter()
        .filter(move |(field, _)| *field == name)
        .map(|(_, value)| value)
}

fn pair<'a>(lines: &[&'a str]) -> Option<(&'a str, &'a str)> {
    let [name, value] = lines else { return None };
    Some((name, value))
}
