//! Constructors with default settings, for applications that use this crate as a library.

use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_store::{Store, StoreConfig, StoreError};

use crate::{Handlers, Invalid, Jobs, MIGRATIONS, Runner, Worker, WorkerConfig};

/// Builder of [`Jobs`] with default settings, from [`Jobs::builder`].
#[derive(Clone, Debug)]
pub struct JobsBuilder {
    migrate: bool,
}

impl Jobs {
    /// Starts a builder with default settings.
    #[must_use]
    pub fn builder() -> JobsBuilder {
        JobsBuilder { migrate: true }
    }

    /// Creates a worker for the queues of `handlers`, with a unique name and the defaults of
    /// [`WorkerConfig::new`]. [`Runner::configure`] changes them.
    ///
    /// # Errors
    /// [`Invalid::Queue`] if a kind names an invalid queue.
    pub fn runner(&self, handlers: Handlers) -> Result<Runner, Invalid> {
        let name = Worker::new(&format!("worker-{}", self.next_id()))?;
        let config = WorkerConfig::new(name, handlers.queues()?);
        let job_store = self.job_store().clone();
        Runner::new(
            job_store,
            handlers,
            config,
            Clock::system(),
            Entropy::system(),
        )
    }
}

impl JobsBuilder {
    /// Sets whether missing migrations are applied; default `true`. Without this, an outdated
    /// schema is an error, and the database role needs no privilege to create tables.
    #[must_use]
    pub fn migrate(self, migrate: bool) -> Self {
        Self { migrate }
    }

    /// Connects with a pool of its own. `database` is a [`StoreConfig`] or a URL:
    /// `postgres://user@host/database` or `sqlite:PATH`.
    ///
    /// # Errors
    /// [`StoreError::Config`] for an invalid URL, [`StoreError::Unavailable`] if the database
    /// cannot be reached, and the errors of [`JobsBuilder::open`].
    pub async fn connect(self, database: impl Into<StoreConfig>) -> Result<Jobs, StoreError> {
        self.open(&Store::connect(database).await?).await
    }

    /// Uses an open store, to share its connections and its [transactions](Store::begin).
    ///
    /// # Errors
    /// [`StoreError::SchemaTooOld`] if migrations are missing and may not be applied; other errors
    /// of the database.
    pub async fn open(self, store: &Store) -> Result<Jobs, StoreError> {
        store.prepare(MIGRATIONS, self.migrate).await?;
        let ids = Ids::new(store.clock().clone(), Entropy::system());
        Ok(Jobs::new(crate::open(store), ids))
    }
}
