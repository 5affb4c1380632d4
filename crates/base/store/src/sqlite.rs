//! SQLite with reader threads and one writer thread.

mod connection;
mod content;
mod lookup;
mod owner;
mod reader;
mod session;
mod writer;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use rusqlite::Connection;
use stanchion_kernel::Clock;
use stanchion_kernel::calls::{self, CallKind};
use tokio::sync::Semaphore;

pub use content::restore_mark;
pub use session::SqliteTx;

use crate::feed::{Audience, Hint};
use crate::{Reserved, StoreConfig, StoreError, observe};
use connection::{Deadline, LOCK_POLL, Role, bound_time, open};
use content::Source;
use lookup::Lookups;
use reader::Readers;
use writer::{Job, Writer};

/// A SQLite file. Several processes on the same host can use it.
///
/// Reads run on reader threads, each with its own connection. Writes run on one writer thread.
/// Writes that wait during a commit share the next transaction (group commit). Each has its own
/// savepoint, so that an error undoes only one write. The result is returned after the commit is on
/// disk (`synchronous = FULL`).
#[derive(Clone, Debug)]
pub struct Sqlite(Arc<Inner>, Option<Reserved>);

#[derive(Debug)]
struct Inner {
    path: PathBuf,
    source: Source,
    config: StoreConfig,
    clock: Clock,
    lookups: Lookups,
    readers: Readers,
    /// One thread for each kind of [`Reserved`] work.
    reserved: Vec<Readers>,
    writer: Writer,
    hint: Hint,
    /// A permit for each reader thread and for each survey.
    in_use: Arc<Semaphore>,
    /// Interrupts surveys when the file is closed.
    survey_deadline: Deadline,
}

/// Number of connections for lookups. More would not help, because all connections of a process
/// share the locks of the log.
const LOOKUPS: u32 = 2;
/// Maximum number of surveys at the same time. Further ones wait.
const SURVEYS: u32 = 4;

/// Number of permits for the reader threads and surveys.
fn permits(config: &StoreConfig) -> u32 {
    config.max_connections.max(1) + Reserved::COUNT as u32 + SURVEYS
}

fn closed() -> StoreError {
    StoreError::Unavailable("the SQLite file is closed".to_owned())
}

impl Sqlite {
    /// Opens a file and starts the threads. With `config.create`, a missing file is created.
    ///
    /// # Errors
    /// [`StoreError::Missing`], [`StoreError::Foreign`], or another error if the file cannot be
    /// opened.
    pub(crate) fn open(
        path: &Path,
        config: &StoreConfig,
        clock: &Clock,
        hint: Hint,
    ) -> Result<Self, StoreError> {
        let path = std::path::absolute(path).map_err(|error| {
            StoreError::Config(format!("the path {} is invalid: {error}", path.display()))
        })?;
        Self::open_at(&path, config, clock, hint).map_err(|error| owner::explain(&path, error))
    }

    fn open_at(
        path: &Path,
        config: &StoreConfig,
        clock: &Clock,
        hint: Hint,
    ) -> Result<Self, StoreError> {
        content::check(path, config.create)?;
        if let Some(directory) = path.parent().filter(|_| config.create) {
            std::fs::create_dir_all(directory).map_err(|error| {
                StoreError::Unavailable(format!("cannot create {}: {error}", directory.display()))
            })?;
        }
        Self::start(path, Source::new(path)?, config, clock, hint)
    }

    fn start(
        path: &Path,
        source: Source,
        config: &StoreConfig,
        clock: &Clock,
        hint: Hint,
    ) -> Result<Self, StoreError> {
        let writer = open(&source.name, config, Role::Writer)?;
        let open_readers = |count| {
            let readers = (0..count).map(|_| open(&source.name, config, Role::Reader));
            readers.collect::<Result<Vec<_>, _>>()
        };
        let readers = open_readers(config.max_connections.max(1))?;
        let lookups = open_readers(LOOKUPS)?;
        let in_use = Arc::new(Semaphore::new(permits(config) as usize));
        let reserve = |_| Readers::start(open_readers(1)?, config, clock, &in_use);
        let inner = Inner {
            reserved: (0..Reserved::COUNT)
                .map(reserve)
                .collect::<Result<_, _>>()?,
            config: config.clone(),
            clock: clock.clone(),
            lookups: Lookups::new(lookups, config, clock)?,
            readers: Readers::start(readers, config, clock, &in_use)?,
            writer: Writer::start(writer, config, clock),
            hint,
            path: path.to_owned(),
            source,
            in_use,
            survey_deadline: Deadline::never(),
        };
        Ok(Self(Arc::new(inner), None))
    }

    /// Returns a handle to the same file that reads on the thread reserved for `work`.
    pub fn reserved(&self, work: Reserved) -> Self {
        Self(Arc::clone(&self.0), Some(work))
    }

    /// Waits for running reads and writes, and closes all connections. Later calls fail.
    ///
    /// The last process that closes the file copies the log into it and deletes the log.
    pub(crate) async fn close(&self) {
        let inner = &self.0;
        inner.lookups.close();
        inner.readers.close();
        inner.reserved.iter().for_each(Readers::close);
        inner.survey_deadline.set(Duration::ZERO);
        let _ended = inner.in_use.acquire_many(permits(&inner.config)).await;
        inner.in_use.close();
        // The writer is last, because a connection deletes the log only if it is the only one.
        inner.writer.close().await;
        // Two processes that close the file at the same moment see each other, so that both keep
        // the log.
        if self.wal_bytes().is_some() {
            drop(open(&inner.path, &inner.config, Role::Reader));
        }
    }

    /// Adds the owner of the files to an error, if it is the reason.
    pub(crate) fn explain(&self, error: StoreError) -> StoreError {
        owner::explain(&self.0.path, error)
    }

    /// Path of the file.
    pub fn path(&self) -> &Path {
        &self.0.path
    }

    /// Returns the size of the write-ahead log; `None` if it is missing or inaccessible.
    pub fn wal_bytes(&self) -> Option<u64> {
        let log = content::log_of(&self.0.path.canonicalize().ok()?);
        Some(log.metadata().ok()?.len())
    }

    /// Name of the file for `ATTACH`. Use it only within [`Sqlite::timed`].
    pub fn name(&self) -> &Path {
        &self.0.source.name
    }

    /// Runs `read` on a reader thread, in its own transaction.
    ///
    /// # Errors
    /// Errors of `read`, [`StoreError::Busy`] if the queue is full, or other errors of the
    /// database.
    pub async fn read<T, E, F>(&self, name: &'static str, read: F) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<StoreError> + Send + 'static,
        F: FnOnce(&Connection) -> Result<T, E> + Send + 'static,
    {
        let readers = self
            .1
            .map_or(&self.0.readers, |work| &self.0.reserved[work as usize]);
        self.timed(name, readers.run(read)).await
    }

    /// Runs `read`, which finds a few rows by their keys. It runs on the calling thread if a
    /// connection is free, because a change of threads would take longer than the read. Otherwise
    /// it runs on a reader thread.
    pub async fn look_up<T, E, F>(&self, name: &'static str, read: F) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<StoreError> + Send + 'static,
        F: Fn(&Connection) -> Result<T, E> + Send + 'static,
    {
        let started = self.0.clock.monotonic();
        let _call = calls::begin(CallKind::Statement, name);
        let Some(result) = self.0.lookups.run(&read) else {
            return self.read(name, read).await;
        };
        crate::delay::wait(name).await;
        self.finish(name, started, result)
    }

    /// Runs `write` on the writer thread, commits, and sends a hint to the consumers of the feed.
    ///
    /// An error of `write` undoes its own changes only.
    ///
    /// # Errors
    /// Errors of `write`, [`StoreError::Busy`] if the queue is full or another process holds the
    /// lock for longer than `acquire_timeout`, or other errors of the database.
    pub async fn write<T, E, F>(&self, name: &'static str, write: F) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<StoreError> + Send + 'static,
        F: FnOnce(&Connection) -> Result<T, E> + Send + 'static,
    {
        let result = self.write_unhinted(name, write).await;
        self.hint_after(result)
    }

    /// Like [`Sqlite::write`], for one of a series of large writes. It has a transaction of its
    /// own: within a savepoint, each statement takes longer than the one before it, because SQLite
    /// goes through the list of all changed pages.
    ///
    /// Before each write, it leaves the write lock free for a moment. Other processes poll for that
    /// lock, and would never get it if the series took it again immediately. Run only one series at
    /// a time, because two would fill each other's pauses.
    pub async fn write_many<T, E, F>(&self, name: &'static str, write: F) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<StoreError> + Send + 'static,
        F: FnOnce(&Connection) -> Result<T, E> + Send + 'static,
    {
        // The error `None` rolls back, because an empty commit would count as the end of a disk
        // fault.
        let probe = self.0.writer.run(Job::Alone, |_| Err::<(), _>(None));
        if let Err(Some::<StoreError>(error)) = probe.await {
            return Err(error.into());
        }
        tokio::time::sleep(5 * LOCK_POLL).await;
        let result = self.timed(name, self.0.writer.run(Job::Alone, write)).await;
        self.hint_after(result)
    }

    /// Like [`Sqlite::write`], but without a hint. Use it for writes without a change in the feed,
    /// or call [`Store::hint`](crate::Store::hint) later.
    pub async fn write_unhinted<T, E, F>(&self, name: &'static str, write: F) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<StoreError> + Send + 'static,
        F: FnOnce(&Connection) -> Result<T, E> + Send + 'static,
    {
        self.timed(name, self.0.writer.run(Job::Grouped, write))
            .await
    }

    /// Runs a read or write, and records its duration under `name`. If the file had to be opened
    /// without locks, as on a read-only disk, it also checks that no other process has changed the
    /// file.
    ///
    /// # Errors
    /// The error of the operation, or a [`StoreError`] if the file has changed.
    pub async fn timed<T, E: From<StoreError>>(
        &self,
        name: &'static str,
        run: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        let started = self.0.clock.monotonic();
        let _call = calls::begin(CallKind::Statement, name);
        crate::delay::wait(name).await;
        let result = run.await;
        self.finish(name, started, result)
    }

    fn finish<T, E: From<StoreError>>(
        &self,
        name: &'static str,
        started: Duration,
        result: Result<T, E>,
    ) -> Result<T, E> {
        let result = self.0.source.check().map_err(E::from).and(result);
        let took = self.0.clock.monotonic().saturating_sub(started);
        observe::statement(name, took, result.is_ok());
        result
    }

    fn hint_after<T, E>(&self, result: Result<T, E>) -> Result<T, E> {
        if result.is_ok() {
            self.0.hint.give(Audience::Feed);
        }
        result
    }

    /// Runs a long read on its own thread and connection, in one transaction and without a timeout.
    /// It sorts in temporary files, so that its memory is bounded.
    pub async fn survey<T, F>(&self, name: &'static str, read: F) -> Result<T, StoreError>
    where
        T: Send + 'static,
        F: FnOnce(&Connection) -> Result<T, StoreError> + Send + 'static,
    {
        let inner = Arc::clone(&self.0);
        let permit = Arc::clone(&inner.in_use).acquire_owned().await;
        let permit = permit.map_err(|_| closed())?;
        let survey = move || {
            // Dropped after the connection.
            let _permit = permit;
            let connection = open(&inner.source.name, &inner.config, Role::Reader)?;
            bound_time(
                &connection,
                inner.clock.clone(),
                inner.survey_deadline.clone(),
            )?;
            connection.pragma_update(None, "temp_store", "FILE")?;
            let snapshot = connection.unchecked_transaction()?;
            read(&snapshot)
        };
        let survey = async {
            let ended = tokio::task::spawn_blocking(survey).await;
            ended.unwrap_or_else(|error| Err(StoreError::Unavailable(error.to_string())))
        };
        self.timed(name, survey).await
    }

    /// Begins a transaction. Other writes wait until it ends.
    pub async fn begin(&self) -> Result<SqliteTx, StoreError> {
        let _wait = calls::begin(CallKind::Pool, "sqlite-write");
        self.0.writer.begin().await
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::time::UNIX_EPOCH;

    use super::*;

    async fn reads(file: &Sqlite) -> [Result<i64, StoreError>; 3] {
        let count = |connection: &Connection| -> Result<i64, StoreError> {
            Ok(connection.query_row("SELECT count(*) FROM products", [], |row| row.get(0))?)
        };
        [
            file.read("count", count).await,
            file.look_up("count", count).await,
            file.survey("count", count).await,
        ]
    }

    #[tokio::test]
    async fn a_read_without_locks_fails_if_another_process_uses_the_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().canonicalize().unwrap().join("shop.db");
        let server = || Connection::open(&path).unwrap();
        let create = "PRAGMA journal_mode = WAL; CREATE TABLE products (sku)";
        server().execute_batch(create).unwrap();
        let file = File::options().write(true).open(&path).unwrap();
        file.set_modified(UNIX_EPOCH).unwrap();
        let source = Source::unlocked(&path).unwrap();
        let config = StoreConfig::new("");
        let file = Sqlite::start(&path, source, &config, &Clock::system(), Hint::local()).unwrap();
        for read in reads(&file).await {
            assert_eq!(read.unwrap(), 0);
        }
        let mut running = Some(server());
        let insert = "INSERT INTO products VALUES ('TENT')";
        running.as_ref().unwrap().execute(insert, []).unwrap();
        for has_log in [true, false] {
            assert_eq!(content::log_of(&path).exists(), has_log);
            for read in reads(&file).await {
                let error = read.unwrap_err().to_string();
                assert!(error.contains("another process used"), "{error}");
            }
            // The last connection copies the log into the file and deletes it.
            drop(running.take());
        }
    }
}
