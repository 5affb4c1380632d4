//! Removes the files of interrupted uploads from a local directory.

use std::fs::DirEntry;
use std::path::Path;
use std::time::Duration;

use super::ObjectKey;

/// Separates key and number in the names of temporary files. Keys do not contain it.
const UNFINISHED: char = '#';

/// Removes temporary files that were last changed before `older_than`, and returns their number.
///
/// # Errors
/// If a directory cannot be read. Files that cannot be removed are skipped.
pub(super) fn remove(directory: &Path, older_than: Duration) -> std::io::Result<u64> {
    let mut removed = 0;
    let mut directories = vec![directory.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in std::fs::read_dir(directory)? {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                directories.push(entry.path());
            } else if is_unfinished(&entry) && is_older(&entry, older_than) {
                match std::fs::remove_file(entry.path()) {
                    Ok(()) => removed += 1,
                    Err(error) => {
                        let path = entry.path();
                        tracing::debug!(%error, path = %path.display(), "cannot remove the file of an interrupted upload");
                    }
                }
            }
        }
    }
    Ok(removed)
}

fn is_unfinished(entry: &DirEntry) -> bool {
    let name = entry.file_name();
    let name = name.to_string_lossy();
    let parts = name.rsplit_once(UNFINISHED);
    parts.is_some_and(|(key, number)| {
        key.parse::<ObjectKey>().is_ok() && number.parse::<u64>().is_ok()
    })
}

/// Whether a file was last changed longer ago than `than`, by the clock of the file system.
fn is_older(entry: &DirEntry, than: Duration) -> bool {
    let modified = entry.metadata().and_then(|metadata| metadata.modified());
    modified.is_ok_and(|modified| modified.elapsed().is_ok_and(|age| age > than))
}
