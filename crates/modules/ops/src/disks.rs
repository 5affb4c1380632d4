//! Free space of the disks that contain files of this process.

use std::path::PathBuf;
use std::time::Duration;

use metrics::gauge;

/// Interval at which the free space is measured.
const INTERVAL: Duration = Duration::from_secs(10);

/// A directory with its label in the metrics.
pub type Directory = (&'static str, PathBuf);

/// Updates the metrics of the free space.
pub(crate) async fn watch(directories: Vec<Directory>) {
    let mut ticks = tokio::time::interval(INTERVAL);
    loop {
        ticks.tick().await;
        let directories = directories.clone();
        // The call blocks while a network file system does not respond.
        let measured = tokio::task::spawn_blocking(move || directories.iter().for_each(measure));
        if measured.await.is_err() {
            return;
        }
    }
}

fn measure((name, path): &Directory) {
    // The metrics keep their last values if the directory disappears.
    let Ok(disk) = rustix::fs::statvfs(path) else {
        return;
    };
    let bytes = |blocks: u64| blocks.saturating_mul(disk.f_frsize) as f64;
    gauge!("stanchion_disk_available_bytes", "directory" => *name).set(bytes(disk.f_bavail));
    gauge!("stanchion_disk_size_bytes", "directory" => *name).set(bytes(disk.f_blocks));
}
