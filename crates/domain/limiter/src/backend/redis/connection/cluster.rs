use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use redis::cluster_routing::{
    MultipleNodeRoutingInfo, Route, RoutingInfo, SingleNodeRoutingInfo, SlotAddr,
};
use redis::{Cmd, ErrorKind, FromRedisValue, RedisError, RedisResult, Value};
use stanchion_redis::{ClusterClient, ClusterConnection};
use tokio::sync::Mutex;

use super::{Responses, ScriptRun};
use crate::LimiterError;
use crate::backend::redis::config::RedisConfig;
use crate::backend::redis::failover_status::{SETTINGS, Settings};
use crate::backend::redis::script::{Script, failure, is_disabled, is_unknown};

/// Attempts for a script while slots move to another node.
const RETRIES: u32 = 4;
/// Time for the client to replace a closed connection. It does not wait for the new connection
/// between its own attempts.
const RECONNECT: Duration = Duration::from_millis(50);
/// Keys with one slot in each quarter of the slots.
const SPREAD_KEYS: [&str; 4] = ["0", "1", "2", "3"];

/// Connections to all nodes of a cluster. Cheap to clone; all clones share the connections.
#[derive(Clone)]
pub(crate) struct Cluster {
    clients: Arc<Clients>,
    connections: Arc<Mutex<Option<Connections>>>,
    /// Allows one replacement of the connections at a time.
    replacing: Arc<Mutex<()>>,
}

struct Clients {
    following: ClusterClient,
    /// The client itself never repeats a command.
    once: ClusterClient,
}

#[derive(Clone)]
struct Connections {
    following: ClusterConnection,
    once: ClusterConnection,
}

impl Clients {
    async fn connect(&self) -> RedisResult<Connections> {
        Ok(Connections {
            following: self.following.connect().await?,
            once: self.once.connect().await?,
        })
    }
}

impl Cluster {
    pub(super) fn new(urls: &[String], config: &RedisConfig) -> Result<Self, LimiterError> {
        let client = |retries| ClusterClient::new(urls, config.timeouts(), retries);
        let clients = Clients {
            following: client(RETRIES)?,
            once: client(0)?,
        };
        Ok(Self {
            clients: Arc::new(clients),
            connections: Arc::default(),
            replacing: Arc::default(),
        })
    }

    async fn connections(&self) -> RedisResult<Connections> {
        let mut held = self.connections.lock().await;
        if let Some(connections) = &*held {
            return Ok(connections.clone());
        }
        let connections = self.clients.connect().await?;
        *held = Some(connections.clone());
        Ok(connections)
    }

    /// Replaces the connections if their client has stopped.
    ///
    /// The client of `redis` 1.8 can deadlock when it reads the slots during a reconnect. All its
    /// commands then time out for ever.
    async fn replace_if_stuck(&self) {
        let Ok(_one_at_a_time) = self.replacing.try_lock() else {
            return;
        };
        let Some(held) = self.connections.lock().await.clone() else {
            return;
        };
        if (is_stuck(held.following).await || is_stuck(held.once).await)
            && let Ok(connections) = self.clients.connect().await
        {
            *self.connections.lock().await = Some(connections);
        }
    }

    /// Converts the error of a command, and tests the connections after a timeout.
    async fn finish<T>(&self, result: RedisResult<T>) -> Result<T, LimiterError> {
        if result.as_ref().is_err_and(RedisError::is_timeout) {
            self.replace_if_stuck().await;
        }
        result.map_err(|error| failure(&error))
    }

    pub(super) async fn run_script(&self, script_run: &ScriptRun) -> Responses {
        let responses = async {
            let connections = self.connections().await?;
            let responses = run_script(&connections, script_run).await;
            if !script_run.is_repeatable || !responses.as_ref().is_err_and(is_closed) {
                return responses;
            }
            tokio::time::sleep(RECONNECT).await;
            run_script(&connections, script_run).await
        };
        self.finish(responses.await).await
    }

    pub(super) async fn settings(&self) -> Result<Vec<Settings>, LimiterError> {
        let read = async {
            let mut connection = self.connections().await?.following;
            let infos: HashMap<String, String> =
                check_all(&mut connection, redis::cmd("INFO")).await?;
            let configs = read_configs(&mut connection).await?;
            let settings = infos.iter();
            let settings = settings
                .map(|(node, info)| Settings::parse(info, configs.get(node).map(Vec::as_slice)));
            RedisResult::Ok(settings.collect())
        };
        self.finish(read.await).await
    }
}

/// Reads the settings of all primaries, by address. There are none if `CONFIG GET` is disabled.
async fn read_configs(
    connection: &mut ClusterConnection,
) -> RedisResult<HashMap<String, Vec<(String, String)>>> {
    let mut configs: HashMap<_, Vec<_>> = HashMap::new();
    for name in SETTINGS {
        let mut command = redis::cmd("CONFIG");
        command.arg("GET").arg(name);
        let found: HashMap<_, Vec<(String, String)>> = match check_all(connection, command).await {
            Err(error) if is_disabled(&error) => return Ok(HashMap::new()),
            found => found?,
        };
        for (node, setting) in found {
            configs.entry(node).or_default().extend(setting);
        }
    }
    Ok(configs)
}

/// Whether the client had no open connection to the node.
fn is_closed(error: &RedisError) -> bool {
    error.is_connection_dropped() || error.kind() == ErrorKind::ClusterConnectionNotFound
}

/// Whether `PING` times out for slots all over the cluster. A silent node affects only its own
/// slots.
async fn is_stuck(connection: ClusterConnection) -> bool {
    let mut pings = FuturesUnordered::new();
    for key in SPREAD_KEYS {
        let mut connection = connection.clone();
        let node = SingleNodeRoutingInfo::SpecificNode(Route::with_key(key, SlotAddr::Master));
        let route = RoutingInfo::SingleNode(node);
        pings.push(async move { connection.route_command(redis::cmd("PING"), route).await });
    }
    while let Some(response) = pings.next().await {
        if !response.is_err_and(|error| error.is_timeout()) {
            return false;
        }
    }
    true
}

/// Replies of all primaries, by address.
async fn check_all<T: FromRedisValue>(
    connection: &mut ClusterConnection,
    command: Cmd,
) -> RedisResult<HashMap<String, T>> {
    let all = RoutingInfo::MultiNode((MultipleNodeRoutingInfo::AllMasters, None));
    let responses = connection.route_command(command, all).await?;
    Ok(redis::from_redis_value(responses.extract_error()?)?)
}

async fn run_script(connections: &Connections, script_run: &ScriptRun) -> RedisResult<Vec<Value>> {
    let mut connection = if script_run.is_repeatable {
        connections.following.clone()
    } else {
        connections.once.clone()
    };
    let responses = send(&mut connection, script_run).await;
    if !responses.as_ref().is_err_and(is_unknown) {
        return responses;
    }
    let route = RoutingInfo::SingleNode(route(script_run));
    connection.route_command(Script::load(), route).await?;
    send(&mut connection, script_run).await
}

/// The primary with the slot of a script run.
fn route(script_run: &ScriptRun) -> SingleNodeRoutingInfo {
    SingleNodeRoutingInfo::SpecificNode(Route::with_key(&script_run.epoch_key, SlotAddr::Master))
}

async fn send(
    connection: &mut ClusterConnection,
    script_run: &ScriptRun,
) -> RedisResult<Vec<Value>> {
    let commands = &script_run.commands;
    let responses = connection
        .route_pipeline(commands.clone(), 0, commands.len(), route(script_run))
        .await?;
    responses.into_iter().map(Value::extract_error).collect()
}
