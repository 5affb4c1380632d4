//! Time in which the Sentinels or a cluster detect a lost node.

use std::collections::HashMap;
use std::time::Duration;

use stanchion_redis::{Connector, RedisAddress};

use super::RedisConfig;

const OF_SENTINELS: &str = "down-after-milliseconds";
const OF_CLUSTER: &str = "cluster-node-timeout";

/// Reads the setting from the first server that responds.
pub(super) async fn read(config: &RedisConfig) -> Option<Duration> {
    let (urls, [name, verb, subject], setting) = match &config.place {
        RedisAddress::Single(_) => return None,
        RedisAddress::Sentinel { urls, name, .. } => {
            (urls, ["SENTINEL", "MASTER", name.as_str()], OF_SENTINELS)
        }
        RedisAddress::Cluster { urls } => (urls, ["CONFIG", "GET", OF_CLUSTER], OF_CLUSTER),
    };
    let mut command = redis::cmd(name);
    command.arg(verb).arg(subject);
    for url in urls {
        let milliseconds = async {
            let server = RedisAddress::Single(url.clone());
            let mut connector = Connector::new(&server, config.timeouts()).ok()?;
            let mut connection = connector.connect().await.ok()?;
            let settings: HashMap<String, String> =
                command.query_async(&mut connection).await.ok()?;
            settings.get(setting)?.parse::<u64>().ok()
        };
        if let Some(milliseconds) = milliseconds.await {
            return Some(Duration::from_millis(milliseconds));
        }
    }
    None
}
