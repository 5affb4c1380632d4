//! Temporary files and directories beside their final path.

use std::fs::{self, DirEntry, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::Path;

/// Prefix of their names.
pub const PREFIX: &str = ".stanchion-";

/// Checks that this process may create files in `directory`, or create the directory if it is
/// missing. Leaves nothing behind.
///
/// A full disk passes, because it is no mistake in the configuration, and a server can still serve
/// reads.
pub fn check_writable(directory: &Path) -> io::Result<()> {
    let existing = directory.ancestors().find(|path| path.exists());
    let created = tempfile::tempfile_in(existing.unwrap_or(Path::new(".")));
    match created {
        Err(error)
            if !matches!(
                error.kind(),
                ErrorKind::StorageFull | ErrorKind::QuotaExceeded
            ) =>
        {
            Err(error)
        }
        _ => Ok(()),
    }
}

/// Locks a temporary file or directory, so that other processes do not delete it. The lock ends
/// with the returned file.
///
/// # Errors
/// Another process has locked it, or the file system has no locks. The latter is safe, because
/// nothing is deleted then.
pub fn lock(path: &Path) -> Result<File, TryLockError> {
    let file = File::open(path).map_err(TryLockError::Error)?;
    file.try_lock()?;
    Ok(file)
}

/// Deletes the temporary files and directories of killed processes from `directory`. Entries that
/// cannot be deleted are skipped.
pub fn remove_unused(directory: &Path) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if is_ours(&entry)
            && let Ok(_unused) = lock(&path)
        {
            let _is_deleted = if path.is_dir() {
                fs::remove_dir_all(path)
            } else {
                fs::remove_file(path)
            };
        }
    }
}

fn is_ours(entry: &DirEntry) -> bool {
    let name = entry.file_name();
    let kind = entry.file_type();
    name.as_encoded_bytes().starts_with(PREFIX.as_bytes())
        && kind.is_ok_and(|kind| kind.is_file() || kind.is_dir())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_temporary_files_without_a_process_are_deleted() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        for name in [".stanchion-killed", ".stanchion-running", "directory"] {
            fs::create_dir(at(name)).unwrap();
            fs::write(at(name).join("content"), "x").unwrap();
        }
        fs::write(at(".stanchion-file"), "x").unwrap();
        let running = lock(&at(".stanchion-running")).unwrap();
        remove_unused(directory.path());
        assert!(!at(".stanchion-killed").exists() && !at(".stanchion-file").exists());
        assert!(at(".stanchion-running").join("content").exists());
        drop(running);
        remove_unused(directory.path());
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }
}
