use std::pin::pin;
use std::time::Duration;

use futures_util::future::poll_immediate;
use redis::aio::MultiplexedConnection;
use redis::{RedisError, RedisResult, Value};
use stanchion_kernel::Clock;
use stanchion_redis::Connector;

use super::{Responses, ScriptRun};
use crate::LimiterError;
use crate::backend::redis::config::RedisConfig;
use crate::backend::redis::failover_status::{SETTINGS, Settings};
use crate::backend::redis::script::{Script, failure, is_disabled, is_elsewhere, is_unknown};

/// First and longest pause after a failed attempt to connect.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);
/// Time without a command after which Redis or a firewall may have closed a connection.
const IDLE: Duration = Duration::from_secs(1);

/// A connection to the primary, which reconnects after failures.
pub(crate) struct Primary {
    connector: Connector,
    clock: Clock,
    connection: Option<MultiplexedConnection>,
    /// Earliest moment for the next attempt to connect, and the last error.
    down: Option<(Duration, LimiterError)>,
    pause: Duration,
    last_use: Duration,
    ping_within: Duration,
}

/// Reason for a missing reply.
enum Missed {
    Redis(RedisError),
    /// The connection was closed before the command.
    NotSent(RedisError),
    Known(LimiterError),
}

impl From<RedisError> for Missed {
    fn from(error: RedisError) -> Self {
        Self::Redis(error)
    }
}

impl Missed {
    fn error(self) -> LimiterError {
        match self {
            Self::Redis(error) | Self::NotSent(error) => failure(&error),
            Self::Known(error) => error,
        }
    }
}

impl Primary {
    pub(super) fn new(config: &RedisConfig, clock: Clock) -> Result<Self, LimiterError> {
        Ok(Self {
            connector: Connector::new(&config.place, config.timeouts())?,
            clock,
            connection: None,
            down: None,
            pause: FIRST_PAUSE,
            last_use: Duration::ZERO,
            ping_within: config.reply_within / 2,
        })
    }

    pub(super) async fn run_script(&mut self, script_run: &ScriptRun) -> Responses {
        self.drop_if_closed(!script_run.is_repeatable).await;
        let responses = match self.run_once(script_run).await {
            // The server did nothing, because it is not the primary. A new connection may find the
            // primary.
            Err(Missed::Redis(error)) if is_elsewhere(&error) => self.run_once(script_run).await,
            Err(Missed::NotSent(_)) if script_run.is_repeatable => self.run_once(script_run).await,
            responses => responses,
        };
        responses.map_err(Missed::error)
    }

    /// Closes the connection after an error: the outcome of the command is unknown, and another
    /// server may be the primary.
    async fn run_once(&mut self, script_run: &ScriptRun) -> Result<Vec<Value>, Missed> {
        let mut connection = self.take().await?;
        let commands = &script_run.commands;
        let mut responses: RedisResult<Vec<Value>> = {
            let mut query = pin!(commands.query_async(&mut connection));
            // A sent command has to wait for its result.
            match poll_immediate(&mut query).await {
                Some(Err(error)) if error.is_connection_dropped() => {
                    return Err(Missed::NotSent(error));
                }
                Some(responses) => responses,
                None => query.await,
            }
        };
        if responses.as_ref().is_err_and(is_unknown) {
            Script::load().query_async::<Value>(&mut connection).await?;
            responses = commands.query_async(&mut connection).await;
        }
        let responses = responses?;
        self.connection = Some(connection);
        Ok(responses)
    }

    /// Tests the connection with `PING` if it was idle, or `always`, because the loss of a script
    /// leaves its outcome unknown.
    async fn drop_if_closed(&mut self, always: bool) {
        let now = self.clock.monotonic();
        let idle = now.saturating_sub(std::mem::replace(&mut self.last_use, now));
        if let Some(connection) = &mut self.connection
            && (always || idle >= IDLE)
        {
            let ping = redis::cmd("PING");
            let response =
                tokio::time::timeout(self.ping_within, ping.exec_async(connection)).await;
            if !matches!(response, Ok(Ok(()))) {
                self.connection = None;
            }
        }
    }

    async fn take(&mut self) -> Result<MultiplexedConnection, Missed> {
        if let Some(connection) = self.connection.take() {
            return Ok(connection);
        }
        if let Some((until, error)) = &self.down
            && self.clock.monotonic() < *until
        {
            return Err(Missed::Known(error.clone()));
        }
        match self.connector.connect().await {
            Ok(connection) => {
                self.down = None;
                self.pause = FIRST_PAUSE;
                Ok(connection)
            }
            Err(error) => {
                self.down = Some((self.clock.monotonic() + self.pause, failure(&error)));
                self.pause = (self.pause * 2).min(LONGEST_PAUSE);
                Err(Missed::Redis(error))
            }
        }
    }

    /// Closes the connection if the server is no longer the primary, so that the next call looks it
    /// up again.
    pub(super) async fn settings(&mut self) -> Result<Vec<Settings>, LimiterError> {
        self.drop_if_closed(false).await;
        let mut connection = self.take().await.map_err(Missed::error)?;
        let settings = read(&mut connection)
            .await
            .map_err(|error| failure(&error))?;
        if settings.role != "master" {
            return Ok(Vec::new());
        }
        self.connection = Some(connection);
        Ok(vec![settings])
    }
}

async fn read(connection: &mut MultiplexedConnection) -> RedisResult<Settings> {
    let info: String = redis::cmd("INFO").query_async(connection).await?;
    let mut config = Vec::new();
    for name in SETTINGS {
        let mut command = redis::cmd("CONFIG");
        command.arg("GET").arg(name);
        match command
            .query_async::<Vec<(String, String)>>(connection)
            .await
        {
            Err(error) if is_disabled(&error) => return Ok(Settings::parse(&info, None)),
            found => config.extend(found?),
        }
    }
    Ok(Settings::parse(&info, Some(&config)))
}
