//! Timeouts for a server that disappears without closing its connections. TCP alone would wait for about 15 minutes.
//!
//! The same checks replace read-only connections, which would stay on the former primary after a switchover.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use sqlx::pool::PoolConnectionMetadata;
use sqlx::postgres::PgConnection;
use stanchion_kernel::Clock;
use tokio::sync::watch;

use super::ServerState;
use crate::StoreConfig;

/// Timeout for the check of a connection.
const PING: Duration = Duration::from_secs(1);
/// Idle time after which a connection is checked before its next use.
const PING_AFTER: Duration = Duration::from_secs(1);
/// Lifetime of a read-only connection. A command that reads a standby must not reconnect for each statement.
const READ_ONLY_LIFETIME: Duration = Duration::from_secs(1);
/// Additional time for the network.
const NETWORK: Duration = Duration::from_secs(1);
/// Time after an aborted statement or a read-only connection during which connections are checked before they return to the pool.
const CHECK_PERIOD: Duration = Duration::from_mins(1);

/// Timeout for statements, and the end of the period in which connections are checked.
#[derive(Clone, Debug)]
pub(super) struct Timeouts {
    clock: Clock,
    limit: Duration,
    check_until: Arc<AtomicU64>,
    /// Last second in which a connection was checked as a sample.
    sampled: Arc<AtomicU64>,
    /// Time of the last change of the host.
    moved_at: Arc<AtomicU64>,
    /// Result of the last check.
    pub(super) server: watch::Sender<ServerState>,
}

impl Timeouts {
    /// The timeout is longer than those of the server, so that it applies only if the server does not respond.
    pub(super) fn new(config: &StoreConfig, clock: &Clock) -> Self {
        Self {
            clock: clock.clone(),
            limit: config.statement_timeout + config.acquire_timeout + NETWORK,
            check_until: Arc::default(),
            sampled: Arc::new(AtomicU64::new(u64::MAX)),
            moved_at: Arc::default(),
            server: watch::Sender::default(),
        }
    }

    /// Runs `run` with the timeout; `lost` creates its error.
    ///
    /// After a timeout or an abort, the connection may still wait for a response. The pool would wait for it, too. Therefore the check
    /// period starts before the connection returns to the pool.
    pub(super) async fn wait<T, E>(
        &self,
        run: impl Future<Output = Result<T, E>>,
        lost: impl FnOnce() -> E,
    ) -> Result<T, E> {
        let run = std::pin::pin!(tokio::time::timeout(self.limit, run));
        // Declared after `run`, so that it is dropped first.
        let mut unanswered = Unanswered(Some(self));
        match run.await {
            Ok(response) => {
                unanswered.0 = None;
                response
            }
            Err(_) => Err(lost()),
        }
    }

    /// Ends the use of all open connections, because another host has become the primary.
    pub(super) fn retire_connections(&self) {
        self.moved_at
            .store(micros(self.clock.monotonic()), Ordering::Relaxed);
    }

    /// Whether a free connection can be used.
    pub(super) async fn lends(
        &self,
        connection: &mut PgConnection,
        meta: PoolConnectionMetadata,
    ) -> Result<bool, sqlx::Error> {
        let opened_at = micros(self.clock.monotonic().saturating_sub(meta.age));
        Ok(opened_at >= self.moved_at.load(Ordering::Relaxed)
            && (meta.idle_for <= PING_AFTER || self.check(connection, meta.age).await?))
    }

    /// Whether a connection can return to the pool. One in each second is checked, because those of a busy pool are never idle.
    pub(super) async fn accepts(
        &self,
        connection: &mut PgConnection,
        age: Duration,
    ) -> Result<bool, sqlx::Error> {
        let now = self.clock.monotonic();
        let is_sample = self.sampled.swap(now.as_secs(), Ordering::Relaxed) != now.as_secs();
        if !is_sample && micros(now) > self.check_until.load(Ordering::Relaxed) {
            return Ok(true);
        }
        self.check(connection, age).await
    }

    /// Checks that the server responds, and returns whether the connection is kept.
    async fn check(
        &self,
        connection: &mut PgConnection,
        age: Duration,
    ) -> Result<bool, sqlx::Error> {
        let response = tokio::time::timeout(PING, ServerState::read(connection)).await;
        let server = response.map_err(|_| timed_out())??;
        self.server.send_replace(server);
        if server.is_read_only {
            self.start_check_period();
        }
        Ok(!server.is_read_only || age < READ_ONLY_LIFETIME)
    }

    fn start_check_period(&self) {
        let until = self.clock.monotonic() + CHECK_PERIOD;
        self.check_until.store(micros(until), Ordering::Relaxed);
    }
}

/// Error of a timeout.
pub(super) fn timed_out() -> sqlx::Error {
    sqlx::Error::Io(std::io::ErrorKind::TimedOut.into())
}

struct Unanswered<'a>(Option<&'a Timeouts>);

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if let Some(timeouts) = self.0 {
            timeouts.start_check_period();
        }
    }
}

fn micros(moment: Duration) -> u64 {
    u64::try_from(moment.as_micros()).unwrap_or(u64::MAX)
}
