use std::error::Error;
use std::io::{self, ErrorKind};
use std::time::Duration;

use super::root::MissingRoot;
use crate::StoreError;

/// Errors of the object store.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ObjectsError {
    /// The URL or a setting of the object store is invalid.
    #[error("object store configuration: {0}")]
    Config(String),
    /// The object does not exist.
    #[error("object not found")]
    NotFound,
    /// The bucket, container or directory does not exist. Treat this as an outage, and not as proof
    /// that the object is gone. The text names the setting to check.
    #[error("{0}")]
    NoStore(String),
    /// The object has no byte in the requested range.
    #[error("the object has only {bytes} bytes")]
    Range {
        /// Size of the object.
        bytes: u64,
    },
    /// The disk of a local object store is full.
    #[error("the disk of the object store is full: {0}")]
    Full(String),
    /// The object store is unreachable or rejected the request. A retry can succeed.
    #[error("the object store is unavailable: {0}")]
    Unavailable(String),
    /// Another database owns the store. This one can read and write objects, but deletes none.
    #[error(
        "the object store belongs to another database ({owner}), so this one deletes no objects; run `stanchion \
         media adopt` only if this database has permanently replaced the other one"
    )]
    NotOwner {
        /// Text that identifies the owner.
        owner: String,
    },
    /// The database that owns the store is still in use.
    #[error(
        "another database owns the object store and was active {} s ago, so it could lose images: give this database its own \
         `media.store`; to replace the owner, stop its servers and workers, wait two minutes and run `stanchion media adopt`, or add \
         `--force` if you know that they have stopped",
        age.as_secs()
    )]
    OwnerAlive {
        /// Age of its last heartbeat.
        age: Duration,
    },
    /// This is not the store with the database's objects. Another server uses another store, or the
    /// objects are lost. Treat this as an outage.
    #[error(
        "the object store does not have this shop's images: set `media.store` to the store of the other servers; if the images \
         are lost, run `stanchion media adopt`"
    )]
    OtherStore,
    /// A local file cannot be read.
    #[error("cannot read a file: {0}")]
    File(#[from] std::io::Error),
    /// Error of the database.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl ObjectsError {
    /// Whether a full disk caused the error, in the object store or in a local file.
    pub fn is_full_disk(&self) -> bool {
        match self {
            Self::Full(_) => true,
            Self::File(error) => is_full_disk(error),
            _ => false,
        }
    }
}

impl From<object_store::Error> for ObjectsError {
    fn from(error: object_store::Error) -> Self {
        if let Some(missing) = MissingRoot::of(&error) {
            return Self::NoStore(missing.to_string());
        }
        match error {
            object_store::Error::NotFound { .. } => Self::NotFound,
            error if is_full(&error) => Self::Full(error.to_string()),
            error => Self::Unavailable(error.to_string()),
        }
    }
}

/// Whether an error of a local object store was caused by a full disk.
fn is_full(error: &object_store::Error) -> bool {
    let mut cause: Option<&(dyn Error + 'static)> = Some(error);
    while let Some(error) = cause {
        if error.downcast_ref().is_some_and(is_full_disk) {
            return true;
        }
        cause = error.source();
    }
    false
}

fn is_full_disk(error: &io::Error) -> bool {
    use ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};
    matches!(error.kind(), FileTooLarge | QuotaExceeded | StorageFull)
}
