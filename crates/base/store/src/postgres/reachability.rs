//! Detection of an unreachable server. The pool alone retries refused connections until its
//! timeout, and does not return the reason.

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::breaker::Breaker;
use stanchion_kernel::observe::Dependency;
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;

use super::PgError;
use super::hosts::{Hosts, Selected};
use super::options::Options;
use super::pool::EXHAUSTED;
use crate::{StoreError, observe};

/// Interval of the checks.
const INTERVAL: Duration = Duration::from_secs(5);
/// Shortest pause between two checks. A busy pool requests checks continuously, and each one opens
/// a connection.
const PAUSE: Duration = Duration::from_millis(500);
/// Time in which a caller can get a free connection of an unreachable server. Afterwards it
/// requests a check.
const PROBE_DELAY: Duration = Duration::from_millis(50);

/// A process can have several pools for one database.
static DATABASE: Dependency = Dependency::new("database");

type Reason = Option<Arc<str>>;

/// Tells callers that wait for a connection when the server is unreachable.
pub(super) struct Reachability {
    reason: watch::Receiver<Reason>,
    wanted: Arc<Notify>,
    breaker: Breaker,
    /// Ends with this value.
    _task: JoinSet<()>,
}

impl Reachability {
    /// Starts regular checks of a reachable server. Each check makes a new connection. `moved` gets
    /// each new primary.
    pub(super) fn watch(
        hosts: Hosts,
        breaker: Breaker,
        moved: impl Fn(Options) + Send + 'static,
    ) -> Self {
        let (sender, reason) = watch::channel(None);
        let wanted = Arc::new(Notify::new());
        let mut task = JoinSet::new();
        task.spawn(check(hosts, moved, sender, Arc::clone(&wanted)));
        Self {
            reason,
            wanted,
            breaker,
            _task: task,
        }
    }

    /// Waits for a connection, but only while the server is reachable and the circuit breaker
    /// permits it.
    ///
    /// The breaker judges this wait and not the statements, so that it never interrupts a
    /// transaction. Statements that hang keep their connections, and the waits of later callers
    /// then open the breaker. A success counts only if it `reaches_server`.
    pub(super) async fn or_unreachable<T>(
        &self,
        connect: impl Future<Output = Result<T, PgError>>,
        reaches_server: bool,
    ) -> Result<T, PgError> {
        let permit = self.breaker.acquire().map_err(|_| self.rejection())?;
        let connected = self.without_breaker(connect).await;
        if reaches_server || connected.is_err() {
            permit.finish(connected.is_ok());
        }
        connected
    }

    /// Waits for a connection while the server is reachable.
    pub(super) async fn without_breaker<T>(
        &self,
        connect: impl Future<Output = Result<T, PgError>>,
    ) -> Result<T, PgError> {
        tokio::select! {
            // A free connection is used even if new connections fail.
            biased;
            connected = connect => connected,
            unreachable = self.unreachable() => Err(unreachable.into()),
        }
    }

    /// Returns the error that a caller would get after its wait.
    fn rejection(&self) -> StoreError {
        let reason = self.reason.borrow().clone();
        reason.map_or(EXHAUSTED, |reason| {
            StoreError::Unavailable(reason.to_string())
        })
    }

    async fn unreachable(&self) -> StoreError {
        let mut reason = self.reason.clone();
        // The pool checks a connection that was free for some time before it returns it.
        tokio::time::sleep(PROBE_DELAY).await;
        if reason.borrow().is_none() {
            self.wanted.notify_one();
        }
        let found = reason.wait_for(Option::is_some).await;
        match found.ok().and_then(|reason| reason.clone()) {
            Some(reason) => StoreError::Unavailable(reason.to_string()),
            // The runtime is shutting down.
            None => std::future::pending().await,
        }
    }
}

async fn check(
    mut hosts: Hosts,
    moved: impl Fn(Options),
    reason: watch::Sender<Reason>,
    wanted: Arc<Notify>,
) {
    // Unlike `stanchion_dependency_up`, it stays 0 while the pool is merely exhausted.
    let unreachable = metrics::gauge!("stanchion_db_unreachable");
    DATABASE.record(Ok(()));
    let mut was_accepted = true;
    let mut is_read_only = false;
    loop {
        tokio::time::sleep(PAUSE).await;
        if !is_read_only {
            let _wanted_or_timeout = tokio::time::timeout(INTERVAL, wanted.notified()).await;
        }
        let connected = loop {
            match hosts.select().await {
                Err(StoreError::Unavailable(error)) => {
                    DATABASE.record(Err(&error));
                    unreachable.set(1.0);
                    reason.send_replace(Some(error.into()));
                    tokio::time::sleep(PAUSE).await;
                }
                connected => break connected,
            }
        };
        if let Ok(selected) = connected {
            is_read_only = selected == Selected::ReadOnly;
            observe::read_only().set(u8::from(is_read_only));
            if selected == Selected::Moved {
                moved(hosts.current());
            }
        }
        // At the connection limit of the server, callers wait for the open connections.
        if let (true, Err(error)) = (was_accepted, &connected) {
            tracing::warn!(%error, "the database rejects new connections");
        }
        was_accepted = connected.is_ok();
        DATABASE.record(Ok(()));
        unreachable.set(0.0);
        reason.send_replace(None);
    }
}
