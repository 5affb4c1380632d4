//! Errors for files of another user.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::fs::{Access, access};
use rustix::io::Errno;
use rustix::process::geteuid;

use super::content::log_of;
use crate::StoreError;

/// Names the first file that this process may not write. Returns `error` if there is none.
pub(super) fn explain(path: &Path, error: StoreError) -> StoreError {
    if !matches!(
        error,
        StoreError::Database(_) | StoreError::Unavailable(_) | StoreError::CommitUnknown(_)
    ) {
        return error;
    }
    let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    // SQLite also writes files beside the database, in the same directory.
    let directory = path.parent().map(Path::to_owned);
    let files = [Some(path.clone()), Some(log_of(&path)), directory];
    let foreign = files.into_iter().flatten().find_map(|path| foreign(&path));
    foreign.map_or(error, StoreError::NotWritable)
}

/// Describes the owner of an existing file that this process may not write.
fn foreign(path: &Path) -> Option<String> {
    let found = path.metadata().ok()?;
    let reason = match access(path, Access::WRITE_OK) {
        Ok(()) => return None,
        Err(Errno::ROFS) => "its file system is read-only".to_owned(),
        Err(_) => format!(
            "it belongs to user {} and has the mode {:o}, and this process runs as user {}",
            found.uid(),
            found.mode() & 0o777,
            geteuid().as_raw()
        ),
    };
    Some(format!("cannot write to {}: {reason}", path.display()))
}
