use std::cell::Cell;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags, limits::Limit};
use stanchion_kernel::Clock;

use crate::{StoreConfig, StoreError};

/// Purpose of a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Reader,
    Writer,
}

/// Page cache of a reader in KiB. It is small, because readers also use the page cache of the
/// system.
const READER_CACHE_KIB: i32 = 4 * 1024;
const WRITER_CACHE_KIB: i32 = 64 * 1024;
/// Size of the log, in pages of 4 KiB, at which it is copied to the file. With a larger log, pages
/// that change often are copied less often.
const CHECKPOINT_PAGES: i64 = 8_192;
/// Size to which a larger log is truncated once it has been copied. It is twice the usual size,
/// because overwriting a file is faster than extending it.
const KEPT_LOG_BYTES: i64 = 2 * CHECKPOINT_PAGES * 4_096;
/// Interval at which a waiting writer tries to get the lock. It is short, so that other writes
/// succeed between two batches of an import.
pub(super) const LOCK_POLL: Duration = Duration::from_millis(1);
/// Number of steps of the SQLite virtual machine between two checks of the deadline, about 100 µs.
const STEPS_PER_CHECK: i32 = 20_000;
/// Number of prepared statements in the cache of a connection.
const STATEMENT_CACHE: usize = 128;

/// Opens a connection with settings for durability and limits. `name` is a path or a
/// [`Source::name`](super::content::Source::name).
pub(super) fn open(
    name: &Path,
    config: &StoreConfig,
    role: Role,
) -> Result<Connection, StoreError> {
    let mut flags = OpenFlags::SQLITE_OPEN_READ_WRITE
        | OpenFlags::SQLITE_OPEN_URI
        | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    flags.set(OpenFlags::SQLITE_OPEN_CREATE, config.create);
    let connection = Connection::open_with_flags(name, flags)?;
    connection.busy_handler(Some(poll_again))?;
    // With WAL, readers and the writer do not block each other. With FULL, a commit survives a
    // power failure.
    connection.pragma_update(None, "journal_mode", "WAL")?;
    connection.pragma_update(None, "synchronous", "FULL")?;
    connection.pragma_update(None, "foreign_keys", true)?;
    connection.pragma_update(None, "temp_store", "MEMORY")?;
    connection.pragma_update(None, "trusted_schema", false)?;
    // Otherwise SQLite prepares a cached statement again whenever it gets other values.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    let cache = if role == Role::Writer {
        WRITER_CACHE_KIB
    } else {
        READER_CACHE_KIB
    };
    connection.pragma_update(None, "cache_size", -cache)?;
    connection.pragma_update_and_check(None, "wal_autocheckpoint", CHECKPOINT_PAGES, |_| Ok(()))?;
    connection.pragma_update_and_check(None, "journal_size_limit", KEPT_LOG_BYTES, |_| Ok(()))?;
    connection.set_prepared_statement_cache_capacity(STATEMENT_CACHE);
    // These limits bound the cost of malicious values. All statements are compile-time constants.
    connection.set_limit(Limit::SQLITE_LIMIT_LENGTH, 64 * 1024 * 1024)?;
    connection.set_limit(Limit::SQLITE_LIMIT_EXPR_DEPTH, 256)?;
    if role == Role::Writer {
        bound_size(&connection, config.max_bytes)?;
    } else {
        connection.pragma_update(None, "query_only", true)?;
    }
    Ok(connection)
}

fn bound_size(connection: &Connection, max_bytes: u64) -> Result<(), StoreError> {
    if max_bytes == 0 {
        return Ok(());
    }
    let page: i64 = connection.pragma_query_value(None, "page_size", |row| row.get(0))?;
    let byte_limit = i64::try_from(max_bytes).unwrap_or(i64::MAX);
    let pages = (byte_limit / page.max(1)).max(1);
    connection.pragma_update_and_check(None, "max_page_count", pages, |_| Ok(()))?;
    Ok(())
}

thread_local! {
    /// Number of attempts to get a lock on this thread. It is thread-local, because the handler of
    /// SQLite has no state.
    static LOCK_POLLS: Cell<i32> = const { Cell::new(5_000) };
}

/// Sets the lock timeout for connections on this thread.
pub(super) fn wait_for_locks_up_to(deadline: Duration) {
    let polls = deadline.as_millis() / LOCK_POLL.as_millis();
    LOCK_POLLS.set(i32::try_from(polls).unwrap_or(i32::MAX));
}

/// Waits before the next attempt to get a lock. The handler of SQLite waits up to 100 ms, so that a
/// busy import would nearly always get the lock first.
#[expect(
    clippy::disallowed_methods,
    reason = "SQLite calls this handler on a thread that may block"
)]
fn poll_again(polls: i32) -> bool {
    std::thread::sleep(LOCK_POLL);
    polls < LOCK_POLLS.get()
}

thread_local! {
    /// Whether a read on this thread failed at a lock.
    static LOCKED: Cell<bool> = const { Cell::new(false) };
}

/// Makes a connection fail at a lock instead of waiting. [`was_locked`] reports it.
pub(super) fn fail_when_locked(connection: &Connection) -> Result<(), StoreError> {
    Ok(connection.busy_handler(Some(|_| {
        LOCKED.set(true);
        false
    }))?)
}

/// Whether a read on this thread failed at a lock since the last call.
pub(super) fn was_locked() -> bool {
    LOCKED.take()
}

/// Monotonic time at which the running statement of a connection is interrupted.
#[derive(Clone, Debug, Default)]
pub(super) struct Deadline(Arc<AtomicU64>);

impl Deadline {
    pub(super) fn never() -> Self {
        Self(Arc::new(AtomicU64::new(u64::MAX)))
    }

    pub(super) fn set(&self, at: Duration) {
        self.0.store(
            u64::try_from(at.as_micros()).unwrap_or(u64::MAX),
            Ordering::Relaxed,
        );
    }

    fn passed(&self, now: Duration) -> bool {
        now.as_micros() > u128::from(self.0.load(Ordering::Relaxed))
    }
}

/// Interrupts statements on `connection` after `deadline`.
pub(super) fn bound_time(
    connection: &Connection,
    clock: Clock,
    deadline: Deadline,
) -> Result<(), StoreError> {
    connection.progress_handler(
        STEPS_PER_CHECK,
        Some(move || deadline.passed(clock.monotonic())),
    )?;
    Ok(())
}
