//! Recognition of our own databases. It changes neither the file nor its log.

use std::fmt::Write as _;
use std::io::ErrorKind;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags};
use rustix::fs::{Access, access};

use crate::StoreError;

const HAS_OWN_TABLES: &str = "SELECT max(name GLOB 'stanchion_*_migrations') FROM sqlite_schema";

/// Checks that `path` is one of our databases, or that `create` allows to create it.
pub(super) fn check(path: &Path, create: bool) -> Result<(), StoreError> {
    match has_own_tables(path)? {
        Some(true) => return Ok(()),
        Some(false) => return Err(StoreError::Foreign(path.to_owned())),
        None => check_restored(path)?,
    }
    if create {
        return Ok(());
    }
    Err(StoreError::Missing(path.to_owned()))
}

/// Checks that a missing file is not the target of an incomplete restore.
fn check_restored(path: &Path) -> Result<(), StoreError> {
    let mark = restore_mark(path);
    if !mark.exists() {
        return Ok(());
    }
    Err(StoreError::IncompleteRestore(format!(
        "delete {} to create an empty database",
        mark.display()
    )))
}

/// Path of the file that marks an incomplete restore to `path`.
pub fn restore_mark(path: &Path) -> PathBuf {
    with_suffix(path, "-restore")
}

/// Whether the tables of a file are ours; `None` if there are no tables or no file.
fn has_own_tables(path: &Path) -> Result<Option<bool>, StoreError> {
    let path = match path.canonicalize() {
        Ok(path) => path,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => {
            let path = path.display();
            return Err(StoreError::Unavailable(format!(
                "cannot read {path}: {error}"
            )));
        }
    };
    if !path.is_file() {
        // Opening a pipe could take for ever.
        let path = path.display();
        return Err(StoreError::Config(format!("{path} is not a regular file")));
    }
    // SQLite opens an immutable file without locks and without its log. If there is a log, the file
    // alone can be incomplete, because another process copies the log into it or was killed
    // meanwhile.
    let has_log = log_of(&path).metadata().is_ok_and(|log| log.len() > 0);
    read(&uri(&path, if has_log { "" } else { "?immutable=1" }))
}

fn read(uri: &str) -> Result<Option<bool>, StoreError> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY
        | OpenFlags::SQLITE_OPEN_URI
        | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(uri, flags)?;
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    Ok(connection.query_row(HAS_OWN_TABLES, [], |row| row.get(0))?)
}

/// One of our databases, as SQLite can open it.
///
/// SQLite creates a log before it reads a file. If the directory is read-only, it can read a file
/// without a log only if the name states that the file does not change. It then uses no locks, so
/// that [`Source::check`] must follow each read.
#[derive(Debug)]
pub(super) struct Source {
    /// Path or URI for SQLite.
    pub(super) name: PathBuf,
    /// File that is read without locks, and its state before the first read.
    unlocked: Option<(PathBuf, State)>,
}

/// Size and time of the last change.
type State = (u64, SystemTime);

impl Source {
    pub(super) fn new(path: &Path) -> Result<Self, StoreError> {
        let file = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let directory = file.parent().unwrap_or(&file);
        if access(directory, Access::WRITE_OK).is_err() {
            // The state must be older than the check for a log.
            let source = Self::unlocked(&file)?;
            if !log_of(&file).exists() {
                return Ok(source);
            }
        }
        let name = path.to_owned();
        let unlocked = None;
        Ok(Self { name, unlocked })
    }

    /// A file that is read without locks. `file` must not be a symbolic link.
    pub(super) fn unlocked(file: &Path) -> Result<Self, StoreError> {
        Ok(Self {
            name: uri(file, "?immutable=1").into(),
            unlocked: Some((file.to_owned(), state(file)?)),
        })
    }

    /// Checks that no other process has used the file during a read without locks. The read can
    /// have returned a mixture of two states.
    pub(super) fn check(&self) -> Result<(), StoreError> {
        match &self.unlocked {
            Some((file, before)) if log_of(file).exists() || state(file)? != *before => {
                let file = file.display();
                Err(StoreError::Unavailable(format!(
                    "another process used {file} during the read: repeat the command"
                )))
            }
            _ => Ok(()),
        }
    }
}

fn state(file: &Path) -> Result<State, StoreError> {
    let state = file
        .metadata()
        .and_then(|found| Ok((found.len(), found.modified()?)));
    state.map_err(|error| {
        StoreError::Unavailable(format!("cannot read {}: {error}", file.display()))
    })
}

/// Path of the write-ahead log of a file. `path` must not be a symbolic link.
pub(super) fn log_of(path: &Path) -> PathBuf {
    with_suffix(path, "-wal")
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut path = path.as_os_str().to_owned();
    path.push(suffix);
    path.into()
}

/// URI of a file. All bytes with a meaning in a URI are escaped.
fn uri(path: &Path, query: &str) -> String {
    let mut uri = "file:".to_owned();
    for byte in path.as_os_str().as_bytes() {
        match byte {
            b'/' | b'.' | b'-' | b'_' => uri.push(char::from(*byte)),
            _ if byte.is_ascii_alphanumeric() => uri.push(char::from(*byte)),
            _ => drop(write!(uri, "%{byte:02X}")),
        }
    }
    uri + query
}
