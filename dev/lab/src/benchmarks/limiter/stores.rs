//! Private servers that store the buckets.

use stanchion_testkit::{Redis, RedisCluster, RedisOptions};

use super::plan::StoreAddress;
use super::ways::Way;

/// Servers for the buckets of a way.
pub(super) enum Stores {
    Single(Redis),
    Cluster(RedisCluster),
    /// The measured servers have the buckets in memory.
    None,
}

impl Stores {
    pub(super) async fn start(way: Way) -> Self {
        match way {
            Way::Central | Way::Leases => Self::Single(Redis::start(RedisOptions::default()).await),
            Way::Gossip => Self::None,
            Way::Cluster => Self::Cluster(RedisCluster::start().await),
        }
    }

    pub(super) fn address(&self) -> StoreAddress {
        match self {
            Self::Single(redis) => StoreAddress::Single(redis.url()),
            Self::Cluster(cluster) => StoreAddress::Cluster(cluster.urls()),
            Self::None => StoreAddress::None,
        }
    }

    /// Returns the number of commands that checked limits or read settings.
    pub(super) async fn commands(&self) -> u64 {
        let nodes = match self {
            Self::Single(redis) => std::slice::from_ref(redis),
            Self::Cluster(cluster) => cluster.nodes(),
            Self::None => &[],
        };
        let mut sum = 0;
        for node in nodes {
            sum += commands(&node.command(&["INFO", "commandstats"]).await);
        }
        sum
    }
}

/// Counts scripts, `WAIT`, and two commands for each reading of the settings. The second one is
/// `INFO`, whose own counter includes the calls within scripts.
fn commands(stats: &str) -> u64 {
    let calls = |command: &str| -> u64 {
        let start = format!("cmdstat_{command}:calls=");
        let line = stats.lines().find_map(|line| line.strip_prefix(&start));
        let number = line.and_then(|rest| rest.split(',').next()?.parse().ok());
        number.unwrap_or_default()
    };
    calls("evalsha") + calls("eval") + calls("wait") + 2 * calls("config|get")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_within_scripts_are_not_counted() {
        let stats = "# Commandstats\r\ncmdstat_evalsha:calls=10,usec=1\r\ncmdstat_get:calls=20,usec=1\r\n\
                     cmdstat_config|get:calls=3,usec=1\r\ncmdstat_info:calls=13,usec=1\r\n";
        assert_eq!(commands(stats), 16);
    }
}
