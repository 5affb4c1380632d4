use std::path::PathBuf;
use std::time::Duration;

use crate::migrate::{Incompatible, MAX_WAIT, Release};
use crate::observe::Fault;

/// The reason in [`StoreError::Busy`] after PostgreSQL's `lock_timeout`.
pub(crate) const LOCK_TIMED_OUT: &str = "timeout for a row lock";

/// Errors of the database.
///
/// After any error except [`StoreError::CommitUnknown`], nothing of the transaction is stored.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// The database URL or a setting is invalid.
    #[error("database configuration: {0}")]
    Config(String),
    /// There is no SQLite database at this absolute path, and
    /// [`StoreConfig::create`](crate::StoreConfig::create) is not set.
    #[error(
        "there is no Stanchion database at {}: correct `database.url`, or create a database with `stanchion migrate`",
        .0.display()
    )]
    Missing(PathBuf),
    /// The SQLite file at this absolute path has tables, but none of this application.
    #[error("{} belongs to another application: correct `database.url`", .0.display())]
    Foreign(PathBuf),
    /// A restore to this database is running or was interrupted. The text says what the operator
    /// can do instead of repeating the restore.
    #[error("the restore to this database is incomplete: repeat `stanchion restore`, or {0}")]
    IncompleteRestore(String),
    /// The wait for a lock, for a connection or for room in an internal queue has timed out. A
    /// retry can succeed.
    #[error("the database is busy: {0}")]
    Busy(&'static str),
    /// The database cannot be reached, or closed the connection before the commit. A retry can
    /// succeed.
    #[error("the database is unavailable: {0}")]
    Unavailable(String),
    /// PostgreSQL is a standby, or `default_transaction_read_only` is set. Tables can be read, and
    /// a retry succeeds after a promotion.
    #[error("the database is read-only: {0}")]
    ReadOnly(String),
    /// The disk is full, or the file has its largest size.
    #[error("the database has no space left: {0}")]
    Full(String),
    /// The statement took longer than `statement_timeout`.
    #[error("the statement took longer than `statement_timeout`")]
    StatementTimeout,
    /// The transaction conflicts with another one (40001, 40P01). Retry the whole transaction.
    #[error("the transaction conflicts with another one: {0}")]
    Conflict(String),
    /// A row with the same key exists.
    #[error("a row with the same key exists: {0}")]
    Duplicate(String),
    /// The connection or the disk failed during a commit. The transaction may or may not have been
    /// committed. To find out, take the same locks again, which waits for a commit that is still in
    /// progress, and then check whether its changes are there.
    #[error("the connection was lost during a commit; its outcome is unknown: {0}")]
    CommitUnknown(String),
    /// The schema is too old for this binary.
    #[error(
        "the schema of `{component}` is at version {found}, this binary needs {needed}: run `stanchion migrate`{}",
        or_keep_using(.release.as_ref())
    )]
    SchemaTooOld {
        /// Crate of the tables.
        component: &'static str,
        /// Version in the database; 0 if there is no schema.
        found: i64,
        /// Required version.
        needed: i64,
        /// Release that last migrated the database; `None` if it is empty.
        release: Option<Release>,
    },
    /// This binary can neither use nor migrate the schema.
    #[error("the database {0}")]
    Incompatible(Incompatible),
    /// A migration did not get its locks in time. The text describes their holder.
    #[error(
        "the migration gave up after waiting {minutes} minutes for {0}: let it finish or end it, then run `stanchion migrate` again",
        minutes = MAX_WAIT.as_secs() / 60
    )]
    MigrationBlocked(String),
    /// Nothing was migrated, because processes with these names use the old schema.
    #[error(
        "cannot migrate while an earlier release uses the database ({0}): stop all its servers and workers, make a backup, and try again"
    )]
    InUse(String),
    /// The SQLite file could not be copied before an upgrade, so it was not migrated.
    #[error(
        "cannot copy the database to {} before its upgrade ({reason}): nothing was migrated, so check the directory's free space and \
         permissions, and try again",
        .path.display()
    )]
    CopyFailed {
        /// Path of the copy.
        path: PathBuf,
        /// Error of the file system or of SQLite.
        reason: String,
    },
    /// The SQLite file, or a table or index of PostgreSQL, is damaged. It has to be repaired or
    /// restored.
    #[error("the database is damaged: {0}")]
    Damaged(String),
    /// This process may not write a file of the SQLite database.
    #[error("{0}")]
    NotWritable(String),
    /// The database contains a value that this binary cannot read.
    #[error("unexpected data in the database: {0}")]
    Corrupt(String),
    /// Any other error of the database.
    #[error("database error: {0}")]
    Database(String),
}

fn or_keep_using(release: Option<&Release>) -> String {
    release
        .map(|release| format!(", or keep using Stanchion {release}"))
        .unwrap_or_default()
}

impl From<Incompatible> for StoreError {
    fn from(reason: Incompatible) -> Self {
        Self::Incompatible(reason)
    }
}

impl StoreError {
    /// Time after which a retry of the same call can succeed; `None` if it cannot.
    pub fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Busy(_)
            | Self::Unavailable(_)
            | Self::ReadOnly(_)
            | Self::Conflict(_)
            | Self::CommitUnknown(_) => Some(Duration::from_secs(1)),
            _ => None,
        }
    }

    /// Whether the error is transient: it is caused by the state of the database and not by the
    /// request. Besides the errors with [`StoreError::retry_after`], these are a full disk and a
    /// statement timeout.
    pub fn is_transient(&self) -> bool {
        self.retry_after().is_some() || matches!(self, Self::Full(_) | Self::StatementTimeout)
    }
}

impl From<rusqlite::Error> for StoreError {
    fn from(error: rusqlite::Error) -> Self {
        Self::from_sqlite(&error)
    }
}

impl StoreError {
    /// Like `From`, for an error that several callers get.
    pub(crate) fn from_sqlite(error: &rusqlite::Error) -> Self {
        use rusqlite::ErrorCode;
        match error.sqlite_error_code() {
            Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked) => {
                Self::Busy("another process holds the write lock of the SQLite file")
            }
            Some(ErrorCode::DiskFull) => Self::Full(Fault::Full.report(error)),
            Some(ErrorCode::ReadOnly) => Self::Database(Fault::ReadOnly.report(error)),
            Some(ErrorCode::OperationInterrupted) => Self::StatementTimeout,
            Some(ErrorCode::CannotOpen | ErrorCode::SystemIoFailure) => {
                Self::Unavailable(Fault::Disk.report(error))
            }
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => {
                Self::Damaged(Fault::Damaged.report(error))
            }
            Some(ErrorCode::ConstraintViolation) if is_duplicate(error) => {
                Self::Duplicate(error.to_string())
            }
            _ => Self::Database(error.to_string()),
        }
    }

    /// Like `From`, for a commit. After an I/O error the log can contain the transaction.
    pub(crate) fn of_sqlite_commit(error: &rusqlite::Error) -> Self {
        match Self::from_sqlite(error) {
            Self::Unavailable(reason) => Self::CommitUnknown(reason),
            other => other,
        }
    }
}

fn is_duplicate(error: &rusqlite::Error) -> bool {
    use rusqlite::ffi::{SQLITE_CONSTRAINT_PRIMARYKEY, SQLITE_CONSTRAINT_UNIQUE};
    let extended = error.sqlite_error().map(|inner| inner.extended_code);
    matches!(
        extended,
        Some(SQLITE_CONSTRAINT_PRIMARYKEY | SQLITE_CONSTRAINT_UNIQUE)
    )
}

#[cfg(test)]
mod tests {
    use rusqlite::ffi;

    use super::*;

    fn failure(code: i32) -> rusqlite::Error {
        rusqlite::Error::SqliteFailure(ffi::Error::new(code), None)
    }

    #[test]
    fn a_disk_error_makes_only_a_commit_unknown() {
        for code in [ffi::SQLITE_IOERR_FSYNC, ffi::SQLITE_IOERR_WRITE] {
            let before = StoreError::from_sqlite(&failure(code));
            assert!(matches!(before, StoreError::Unavailable(_)), "{before}");
            let during = StoreError::of_sqlite_commit(&failure(code));
            assert!(matches!(during, StoreError::CommitUnknown(_)), "{during}");
        }
        let full = StoreError::of_sqlite_commit(&failure(ffi::SQLITE_FULL));
        assert!(matches!(full, StoreError::Full(_)), "{full}");
        assert!(full.is_transient() && full.retry_after().is_none());
        assert!(!StoreError::Database("no such table".to_owned()).is_transient());
    }

    #[test]
    fn a_lost_connection_makes_only_a_commit_unknown() {
        let lost = || crate::postgres::PgError::lost("connection reset");
        let before = StoreError::from(lost());
        assert!(matches!(before, StoreError::Unavailable(_)), "{before}");
        let during = StoreError::of_commit(lost());
        assert!(matches!(during, StoreError::CommitUnknown(_)), "{during}");
        let never_begun = StoreError::of_commit(StoreError::Busy("no connection").into());
        assert!(matches!(never_begun, StoreError::Busy(_)), "{never_begun}");
        let unreachable = StoreError::of_commit(StoreError::Unavailable("refused".into()).into());
        assert!(
            matches!(unreachable, StoreError::Unavailable(_)),
            "{unreachable}"
        );
    }
}
