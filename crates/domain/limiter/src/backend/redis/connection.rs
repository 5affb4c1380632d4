//! Connections to a primary or to the nodes of a cluster.

mod cluster;
mod primary;

use redis::{Pipeline, Value};
use stanchion_kernel::Clock;
use stanchion_redis::RedisAddress;

use super::config::RedisConfig;
use super::failover_status::Settings;
use crate::LimiterError;
use cluster::Cluster;
use primary::Primary;

/// A run of the script for one hash tag.
pub(super) struct ScriptRun {
    /// The script by its hash, and `WAIT`.
    pub(super) commands: Pipeline,
    /// Key of the epoch, which determines the slot.
    pub(super) epoch_key: String,
    /// Whether it may be sent again when its outcome is unknown.
    pub(super) is_repeatable: bool,
}

/// One reply for each command.
pub(super) type Responses = Result<Vec<Value>, LimiterError>;

pub(super) enum Connection {
    Primary(Box<Primary>),
    Cluster(Box<Cluster>),
}

impl Connection {
    /// # Errors
    /// [`LimiterError::Config`] when an address is invalid.
    pub(super) fn new(config: &RedisConfig, clock: &Clock) -> Result<Self, LimiterError> {
        Ok(match &config.place {
            RedisAddress::Single(_) | RedisAddress::Sentinel { .. } => {
                Self::Primary(Box::new(Primary::new(config, clock.clone())?))
            }
            RedisAddress::Cluster { urls } => Self::Cluster(Box::new(Cluster::new(urls, config)?)),
        })
    }

    /// Another connection to the same servers. Connections to a cluster are shared.
    pub(super) fn another(
        &self,
        config: &RedisConfig,
        clock: &Clock,
    ) -> Result<Self, LimiterError> {
        match self {
            Self::Primary(_) => Self::new(config, clock),
            Self::Cluster(cluster) => Ok(Self::Cluster(cluster.clone())),
        }
    }

    /// Runs the script and returns the replies.
    pub(super) async fn run_script(&mut self, script_run: &ScriptRun) -> Responses {
        match self {
            Self::Primary(primary) => primary.run_script(script_run).await,
            Self::Cluster(cluster) => cluster.run_script(script_run).await,
        }
    }

    /// Reads the settings of all primaries.
    ///
    /// # Errors
    /// [`LimiterError::Config`] when they reject the credentials, [`LimiterError::Unavailable`]
    /// when they cannot be reached.
    pub(super) async fn settings(&mut self) -> Result<Vec<Settings>, LimiterError> {
        match self {
            Self::Primary(primary) => primary.settings().await,
            Self::Cluster(cluster) => cluster.settings().await,
        }
    }
}
