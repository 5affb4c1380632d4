use std::fs::DirEntry;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use stanchion_kernel::Timestamp;

use super::Images;
use super::render::TRANSFER_TIMEOUT;

/// Prefix of directories with uploads. The working directory can be shared with other processes.
pub(super) const UPLOAD_PREFIX: &str = "stanchion-upload-";
/// Prefix of directories with renditions.
pub(super) const RENDER_PREFIX: &str = "stanchion-render-";
/// Interval for the directory of the object store, which can be very large.
const OBJECTS_INTERVAL: Duration = Duration::from_hours(6);

impl Images {
    /// Deletes incomplete files of killed processes from the directory of the object store,
    /// forever.
    pub async fn remove_unfinished_objects(&self) {
        if !self.settings.collect {
            return;
        }
        let mut ticks = tokio::time::interval(OBJECTS_INTERVAL);
        loop {
            ticks.tick().await;
            match self.objects.tidy(self.leftover_age()).await {
                Ok(0) => {}
                Ok(removed) => tracing::info!(removed, "incomplete objects were deleted"),
                Err(error) => tracing::warn!(%error, "cannot delete incomplete objects"),
            }
        }
    }

    /// Deletes files of killed processes from the working directory, forever. Run it in all
    /// processes that take uploads or render.
    pub async fn remove_leftovers(&self) {
        let min_age = self.leftover_age();
        let mut ticks = tokio::time::interval(min_age);
        loop {
            ticks.tick().await;
            let directory = self.settings.directory.clone();
            let now = self.store.clock().now();
            let remove = move || remove(&directory, min_age, now);
            let removed = tokio::task::spawn_blocking(remove).await;
            match removed.map_err(std::io::Error::other).flatten() {
                Ok(0) => {}
                Ok(removed) => {
                    tracing::info!(removed, "deleted files left behind by killed processes");
                }
                Err(error) => tracing::warn!(%error, "cannot read the directory `media.directory`"),
            }
        }
    }

    /// Age from which a file cannot be in use: twice the longest time for an upload and a
    /// rendering.
    fn leftover_age(&self) -> Duration {
        2 * (self.settings.upload_timeout + self.settings.render_timeout + TRANSFER_TIMEOUT)
    }
}

/// Deletes files and directories that are older than `min_age`, and returns their number.
///
/// # Errors
/// The directory cannot be read. A file that cannot be deleted is skipped.
fn remove(directory: &Path, min_age: Duration, now: Timestamp) -> std::io::Result<u64> {
    let mut removed = 0;
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        if is_ours(&entry) && age(&entry, now).is_some_and(|age| age > min_age) {
            let path = entry.path();
            let result = if path.is_dir() {
                std::fs::remove_dir_all(&path)
            } else {
                std::fs::remove_file(&path)
            };
            match result {
                Ok(()) => removed += 1,
                Err(error) => {
                    tracing::debug!(%error, path = %path.display(), "cannot delete a leftover file");
                }
            }
        }
    }
    Ok(removed)
}

fn is_ours(entry: &DirEntry) -> bool {
    let name = entry.file_name();
    let name = name.to_string_lossy();
    name.starts_with(UPLOAD_PREFIX) || name.starts_with(RENDER_PREFIX)
}

/// Time since the last write; `None` if it is unknown or in the future.
fn age(entry: &DirEntry, now: Timestamp) -> Option<Duration> {
    let modified = entry.metadata().ok()?.modified().ok()?;
    let since_epoch = modified.duration_since(UNIX_EPOCH).ok()?;
    let now = Duration::from_micros(u64::try_from(now.as_micros()).ok()?);
    now.checked_sub(since_epoch)
}

#[cfg(test)]
mod tests {
    use super::*;
    use stanchion_kernel::Clock;

    #[test]
    fn only_old_files_with_our_prefixes_are_deleted() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        std::fs::write(at("stanchion-upload-a"), b"x").unwrap();
        std::fs::create_dir(at("stanchion-render-b")).unwrap();
        std::fs::write(at("stanchion-render-b").join("original"), b"x").unwrap();
        std::fs::write(at("another-process"), b"x").unwrap();
        let now = Clock::system().now();
        let hour = Duration::from_hours(1);
        let later = now.saturating_add(2 * hour);
        assert_eq!(remove(directory.path(), hour, now).unwrap(), 0);
        assert_eq!(remove(directory.path(), hour, later).unwrap(), 2);
        assert!(at("another-process").exists());
        assert!(!at("stanchion-render-b").exists());
    }
}
