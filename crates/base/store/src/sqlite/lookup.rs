use std::sync::{Mutex, MutexGuard, PoisonError, TryLockError};
use std::time::Duration;

use rusqlite::Connection;
use stanchion_kernel::Clock;

use super::connection::{Deadline, bound_time, fail_when_locked, was_locked};
use crate::{StoreConfig, StoreError};

/// Connections for short reads on the calling thread. They never wait for a connection or a lock.
#[derive(Debug)]
pub(super) struct Lookups {
    /// `None` after [`Lookups::close`].
    connections: Vec<Mutex<Option<Connection>>>,
    deadline: Deadline,
    clock: Clock,
    statement_timeout: Duration,
}

impl Lookups {
    pub(super) fn new(
        connections: Vec<Connection>,
        config: &StoreConfig,
        clock: &Clock,
    ) -> Result<Self, StoreError> {
        let deadline = Deadline::default();
        for connection in &connections {
            fail_when_locked(connection)?;
            bound_time(connection, clock.clone(), deadline.clone())?;
        }
        Ok(Self {
            connections: connections.into_iter().map(Some).map(Mutex::new).collect(),
            deadline,
            clock: clock.clone(),
            statement_timeout: config.statement_timeout,
        })
    }

    /// Returns a free connection.
    fn free(&self) -> Option<MutexGuard<'_, Option<Connection>>> {
        self.connections
            .iter()
            .find_map(|connection| match connection.try_lock() {
                Ok(connection) => Some(connection),
                // A read that panicked leaves nothing behind.
                Err(TryLockError::Poisoned(poisoned)) => Some(PoisonError::into_inner(poisoned)),
                Err(TryLockError::WouldBlock) => None,
            })
    }

    /// Runs `read`; `None` if no connection is free or the file is locked.
    pub(super) fn run<T, E>(
        &self,
        read: impl FnOnce(&Connection) -> Result<T, E>,
    ) -> Option<Result<T, E>> {
        let connection = self.free()?;
        let connection = connection.as_ref()?;
        // The connections share the deadline. A later read can only extend it.
        let now = self.clock.monotonic();
        self.deadline
            .set(now.saturating_add(self.statement_timeout));
        let result = read(connection);
        (result.is_ok() || !was_locked()).then_some(result)
    }

    /// Waits for running reads and closes the connections.
    pub(super) fn close(&self) {
        for connection in &self.connections {
            let mut connection = connection.lock().unwrap_or_else(PoisonError::into_inner);
            drop(connection.take());
        }
    }
}
