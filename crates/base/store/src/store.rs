use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use stanchion_kernel::{Clock, Entropy};

use crate::barrier::{Barrier, Barriers};
use crate::feed::{Audience, Hint, Listener, Start, position_at};
use crate::observe::Fault;
use crate::postgres::{query, query_scalar};
use crate::{Instance, Postgres, Reserved, Sqlite, StoreConfig, StoreError, Tx, TxKind};

/// A SQLite or PostgreSQL database. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Store(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    backend: Backend,
    barriers: Option<Barriers>,
    config: StoreConfig,
    clock: Clock,
    entropy: Entropy,
    hint: Hint,
    instance: OnceLock<Instance>,
    incarnation: AtomicU64,
}

/// The database of a [`Store`], for crates with different statements for each database.
#[derive(Clone, Debug)]
pub enum Backend {
    /// A SQLite file.
    Sqlite(Sqlite),
    /// A PostgreSQL database.
    Postgres(Postgres),
}

impl Backend {
    /// Returns a handle to the same database that uses the connection reserved for `work`.
    pub fn reserved(&self, work: Reserved) -> Self {
        match self {
            Self::Sqlite(sqlite) => Self::Sqlite(sqlite.reserved(work)),
            Self::Postgres(postgres) => Self::Postgres(postgres.reserved(work)),
        }
    }
}

const PING: &str = "SELECT 1";
const TOUCH_SQLITE: &str = "UPDATE stanchion_store_instance SET id = id";
const TOUCH_POSTGRES: &str = include_str!("instance/touch_postgres.sql");
const IS_WRITABLE: &str = include_str!("instance/is_writable_postgres.sql");

impl Store {
    /// Opens the database at `config.url`. Call [`Store::migrate`] or [`Store::check_schema`] next,
    /// then [`Store::ready`].
    ///
    /// # Errors
    /// [`StoreError::Config`] for an invalid URL, [`StoreError::Unavailable`] if the database
    /// cannot be reached.
    pub async fn open(
        config: StoreConfig,
        clock: Clock,
        entropy: Entropy,
    ) -> Result<Self, StoreError> {
        Fault::register();
        let (backend, hint, barriers) = match config.sqlite_path()? {
            Some(path) => {
                let hint = Hint::local();
                let sqlite = Sqlite::open(&path, &config, &clock, hint.clone())?;
                (Backend::Sqlite(sqlite), hint, None)
            }
            None => {
                let postgres = Postgres::open(&config, &clock).await?;
                let hint = Hint::postgres(&postgres);
                let barriers = Barriers::new(&postgres);
                (Backend::Postgres(postgres), hint, Some(barriers))
            }
        };
        let instance = OnceLock::new();
        Ok(Self(Arc::new(Inner {
            backend,
            barriers,
            config,
            clock,
            entropy,
            hint,
            instance,
            incarnation: AtomicU64::default(),
        })))
    }

    /// Opens a database like [`Store::open`], with the clock and the randomness of the system.
    /// `database` is a URL or a [`StoreConfig`].
    pub async fn connect(database: impl Into<StoreConfig>) -> Result<Self, StoreError> {
        Self::open(database.into(), Clock::system(), Entropy::system()).await
    }

    /// Reads the identity of the database. Call it once before use, with the schema of
    /// [`MIGRATIONS`](crate::MIGRATIONS).
    ///
    /// A read-only database is ready, too, if it has been used before. It has no
    /// [incarnation](Store::incarnation).
    pub async fn ready(&self) -> Result<(), StoreError> {
        let instance = self.read_instance().await?;
        // A standby has no position in the change feed, and a process that only reads the tables
        // needs none.
        if self.is_writable().await? {
            position_at(self, Start::Now).await?;
        }
        let _already_set = self.0.instance.set(instance);
        Ok(())
    }

    /// Like [`Store::ready`], for a process that does not follow the change feed. It gets no
    /// incarnation, and leaves a [new dump](Store::is_new_from_dump) as it is.
    pub async fn ready_without_feed(&self) -> Result<(), StoreError> {
        let _already_set = self.0.instance.set(self.read_instance().await?);
        Ok(())
    }

    /// Returns the database's *incarnation*, a number that identifies an unbroken history of
    /// commits. It changes whenever row versions may have gone backward: after a restore, after a
    /// failover that may have lost commits, or if the database is replaced. Every `ETag` includes
    /// it, so that a reused version number cannot match an old one. This process notices a change
    /// when it reads the change feed.
    pub fn incarnation(&self) -> u64 {
        self.0.incarnation.load(Ordering::Relaxed)
    }

    pub(crate) fn set_incarnation(&self, incarnation: u64) {
        self.0.incarnation.store(incarnation, Ordering::Relaxed);
    }

    /// Secret of the database.
    ///
    /// # Panics
    /// If [`Store::ready`] has not succeeded yet.
    pub fn instance(&self) -> &Instance {
        self.0
            .instance
            .get()
            .expect("`Store::ready` must be called before use")
    }

    /// Begins a transaction that several crates can share.
    ///
    /// # Errors
    /// [`StoreError::Busy`] if no connection or write lock is available in time.
    pub async fn begin(&self) -> Result<Tx, StoreError> {
        let mut tx = self.begin_with_reads().await?;
        if let TxKind::Postgres(tx) = tx.kind() {
            Box::pin(tx.begin()).await?;
        }
        Ok(tx)
    }

    /// Like [`Store::begin`], for a transaction that reads or locks before it writes. On PostgreSQL
    /// that saves a round trip, see [`Postgres::begin_with_reads`].
    pub async fn begin_with_reads(&self) -> Result<Tx, StoreError> {
        let (kind, permit) = match &self.0.backend {
            Backend::Sqlite(sqlite) => {
                let clock = self.0.clock.clone();
                (TxKind::Sqlite(sqlite.begin().await?, clock), None)
            }
            Backend::Postgres(postgres) => {
                let permit = postgres.write_permit().await?;
                (
                    TxKind::Postgres(postgres.begin_with_reads().await?),
                    Some(permit),
                )
            }
        };
        Ok(Tx::new(kind, self.clone(), permit))
    }

    /// Creates a [`Barrier`]. Do this before an operation that may turn out to be a retry of a
    /// write that is already done.
    pub fn barrier(&self) -> Barrier {
        let barriers = self.0.barriers.as_ref();
        barriers.map(Barriers::take).unwrap_or_default()
    }

    /// Whether this process may write. A standby, a read-only file and a role without privileges
    /// can only be read.
    pub async fn is_writable(&self) -> Result<bool, StoreError> {
        match &self.0.backend {
            Backend::Sqlite(sqlite) => {
                let read = |connection: &rusqlite::Connection| -> Result<bool, StoreError> {
                    Ok(!connection.is_readonly(rusqlite::MAIN_DB)?)
                };
                sqlite.read("is_writable", read).await
            }
            Backend::Postgres(postgres) => {
                let read = query_scalar(IS_WRITABLE).fetch_one(postgres.pool());
                Ok(postgres.timed("is_writable", read).await?)
            }
        }
    }

    /// Checks that the database accepts writes, by making one that changes nothing. Call it once at
    /// startup, so that a server that cannot write fails immediately.
    ///
    /// Do not call it for readiness: a full disk would remove all servers from the load balancer,
    /// although reads succeed.
    ///
    /// # Errors
    /// [`StoreError::NotWritable`] with the file and its owner, [`StoreError::ReadOnly`] on a
    /// standby, or other errors of the database.
    pub async fn check_writable(&self) -> Result<(), StoreError> {
        match &self.0.backend {
            Backend::Sqlite(sqlite) => {
                let touch = |connection: &rusqlite::Connection| -> Result<(), StoreError> {
                    connection.execute(TOUCH_SQLITE, [])?;
                    Ok(())
                };
                let touched = sqlite.write_unhinted("touch", touch).await;
                touched.map_err(|error| sqlite.explain(error))
            }
            Backend::Postgres(postgres) => {
                let touch = query(TOUCH_POSTGRES).execute(postgres.pool().for_writes());
                postgres.timed("touch", touch).await?;
                Ok(())
            }
        }
    }

    /// Checks that the database responds.
    pub async fn ping(&self) -> Result<(), StoreError> {
        match &self.0.backend {
            Backend::Sqlite(sqlite) => {
                let read = |connection: &rusqlite::Connection| -> Result<(), StoreError> {
                    Ok(connection.query_row(PING, [], |_| Ok(()))?)
                };
                sqlite.read("ping", read).await
            }
            Backend::Postgres(postgres) => {
                postgres
                    .timed("ping", query(PING).execute(postgres.pool()))
                    .await?;
                Ok(())
            }
        }
    }

    /// Closes a SQLite file, so that the last process leaves one complete file without a log. Later
    /// calls fail.
    ///
    /// Call it before the process exits. The connections of PostgreSQL stay open.
    pub async fn close(&self) {
        if let Backend::Sqlite(sqlite) = &self.0.backend {
            sqlite.close().await;
        }
    }

    /// The database.
    pub fn backend(&self) -> &Backend {
        &self.0.backend
    }

    /// Settings of the store.
    pub fn config(&self) -> &StoreConfig {
        &self.0.config
    }

    /// Clock for metrics, and for SQLite, which does not have its own clock.
    pub fn clock(&self) -> &Clock {
        &self.0.clock
    }

    /// Tells consumers that the feed may have new entries. [`Tx::commit`] does this itself, so you
    /// need it only after appending entries in a transaction that sends no notification. Do not
    /// call it without new entries, because a hint costs a commit on PostgreSQL.
    pub fn hint(&self) {
        self.0.hint.give(Audience::Feed);
    }

    /// Like [`Store::hint`], but also tells the workers of these queues that there may be jobs to
    /// claim. Names must have no spaces.
    pub fn hint_jobs(&self, queues: BTreeSet<String>) {
        self.0.hint.give(Audience::Queues(queues));
    }

    /// Like [`Store::hint_jobs`], after a commit that has added nothing to the feed.
    pub fn hint_workers(&self, queues: BTreeSet<String>) {
        self.0.hint.give(Audience::OnlyWorkers(queues));
    }

    /// Like [`Store::hint_jobs`], for a rare change whose queues are unknown.
    pub fn hint_all_queues(&self) {
        self.0.hint.give(Audience::AllQueues);
    }

    /// Subscribes to hints of all processes.
    pub fn listen(&self) -> Listener {
        Listener::new(self.0.hint.subscribe())
    }

    /// Like [`Store::listen`], but only for hints about the jobs of these queues.
    pub fn listen_for_jobs(&self, queues: BTreeSet<String>) -> Listener {
        Listener::new(self.0.hint.subscribe_to_jobs(queues))
    }

    /// Source of randomness for secrets and ids.
    pub fn entropy(&self) -> &Entropy {
        &self.0.entropy
    }

    pub(crate) fn hints(&self) -> &Hint {
        &self.0.hint
    }
}

impl StoreConfig {
    /// Returns the path of the SQLite file in `url`; `None` for PostgreSQL.
    ///
    /// # Errors
    /// [`StoreError::Config`] for an invalid URL.
    pub fn sqlite_path(&self) -> Result<Option<PathBuf>, StoreError> {
        // The name of a directory can contain `?`.
        let is_query = |rest: &str| rest.contains('=') || !rest.contains('/');
        match self.url.split_once(':') {
            Some(("sqlite", path)) if path.split('?').skip(1).any(is_query) => {
                Err(StoreError::Config(
                    "a SQLite URL takes no parameters: remove `?` and everything after it"
                        .to_owned(),
                ))
            }
            // For SQLite these are an in-memory database and a URI, but here they would become file
            // names.
            Some(("sqlite", path))
                if !["", ":memory:"].contains(&path) && !path.starts_with("file:") =>
            {
                let path = path.strip_prefix("//").unwrap_or(path);
                Ok(Some(PathBuf::from(path)))
            }
            Some(("postgres" | "postgresql", _)) => Ok(None),
            _ => Err(StoreError::Config(
                "the database URL must start with `sqlite:` and a path, or with `postgres://`"
                    .to_owned(),
            )),
        }
    }
}
