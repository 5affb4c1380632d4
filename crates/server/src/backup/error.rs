use std::path::{Path, PathBuf};

use stanchion_store::objects::ObjectsError;
use stanchion_store::{Incompatible, Release, StoreError};

/// Errors of backups and restores.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ArchiveError {
    /// The location of a new backup is not empty.
    #[error(
        "the backup location is not empty ({0} exists): choose a new or empty directory or prefix"
    )]
    NotEmpty(String),
    /// The collection of objects could not be paused for the whole time.
    #[error(
        "the backup is incomplete, because the database was unavailable for too long: delete it and run the backup again"
    )]
    Interrupted,
    /// The versions of the schema changed during the backup.
    #[error("the database was migrated during the backup: run the backup again")]
    Migrated,
    /// There is no complete backup at the location.
    #[error("there is no complete backup: `manifest.json` is missing")]
    NoManifest,
    /// The backup has a format that only a newer release can restore.
    #[error(
        "the backup comes from Stanchion {release}, and has the unknown format {format}: restore it with that release or a newer one"
    )]
    Newer {
        /// Release that can restore it.
        release: Release,
        /// Version of the format.
        format: u32,
    },
    /// This binary can neither use nor migrate the backup's schema.
    #[error("the backup {0}")]
    Incompatible(Incompatible),
    /// An object is different from the one that was backed up.
    #[error("the backup is damaged: {0} is missing or has the wrong checksum")]
    Damaged(String),
    /// The database of the backup has the right checksum, but this binary would not have written
    /// it.
    #[error("the backup was modified or has invalid data ({0}): restore another backup")]
    Invalid(String),
    /// The API keys of the backup need another secret.
    #[error("{0}, or revoke its API keys with `--end keys`")]
    Secret(String),
    /// An object exists, but cannot be read.
    #[error("cannot read {object}: {error}")]
    Unreadable {
        /// Path of the object.
        object: String,
        /// Error of the object store.
        error: ObjectsError,
    },
    /// The target of a restore contains data.
    #[error("cannot restore to {0}: it is in use or contains data")]
    TargetInUse(String),
    /// The disk of a directory is full.
    #[error("no space left on the disk of {}", .0.display())]
    Full(PathBuf),
    /// Error of an object store.
    #[error(transparent)]
    Objects(#[from] ObjectsError),
    /// Error of a database.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl ArchiveError {
    /// Converts an error of the copy of an untrusted file. Its text can contain names from that
    /// file.
    pub(super) fn invalid(error: StoreError) -> Self {
        match error {
            StoreError::Corrupt(reason)
            | StoreError::Damaged(reason)
            | StoreError::Database(reason)
            | StoreError::Duplicate(reason) => Self::Invalid(reason.replace(char::is_control, " ")),
            error => error.into(),
        }
    }

    /// Adds the directory to the error of a full disk. `self` is the error of an operation that
    /// writes only there.
    pub(super) fn in_directory(self, directory: &Path) -> Self {
        let is_full = match &self {
            Self::Store(StoreError::Full(_)) => true,
            Self::Objects(error) => error.is_full_disk(),
            _ => false,
        };
        if is_full {
            return Self::Full(std::path::absolute(directory).unwrap_or(directory.to_owned()));
        }
        self
    }
}

impl From<object_store::Error> for ArchiveError {
    fn from(error: object_store::Error) -> Self {
        Self::Objects(error.into())
    }
}

impl From<std::io::Error> for ArchiveError {
    fn from(error: std::io::Error) -> Self {
        Self::Objects(error.into())
    }
}

impl From<rusqlite::Error> for ArchiveError {
    fn from(error: rusqlite::Error) -> Self {
        Self::Store(error.into())
    }
}

#[cfg(test)]
mod tests {
    use std::io::{self, Write as _};

    use super::*;

    /// `/dev/full` fails like a file on a full disk.
    fn full_disk() -> io::Error {
        let file = std::fs::File::options().write(true).open("/dev/full");
        file.unwrap().write_all(b"x").unwrap_err()
    }

    #[test]
    fn a_full_disk_is_named_by_its_directory() {
        let object = object_store::Error::Generic {
            store: "LocalFileSystem",
            source: Box::new(full_disk()),
        };
        let database = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_FULL);
        let database = rusqlite::Error::SqliteFailure(database, None);
        for error in [object.into(), full_disk().into(), database.into()] {
            let error: ArchiveError = error;
            let shown = error.in_directory(Path::new("/backups")).to_string();
            assert_eq!(shown, "no space left on the disk of /backups");
        }
        let missing = ArchiveError::from(io::Error::from(io::ErrorKind::NotFound));
        let shown = missing.in_directory(Path::new("/backups")).to_string();
        assert!(!shown.contains("no space left"), "{shown}");
    }
}
