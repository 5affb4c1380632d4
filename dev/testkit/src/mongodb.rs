use std::time::Duration;

use tempfile::TempDir;

use crate::installed::{find_in, path, tools};
use crate::{Process, Running, free_port};

const INSTALL: &str =
    "micromamba create -p \"$STANCHION_TOOLS/mongodb\" -c conda-forge 'mongodb=8.*'";
const START: Duration = Duration::from_secs(120);

/// A private MongoDB server. It ends when this value is dropped or when the test process ends.
#[derive(Debug)]
pub struct MongoDb {
    // The process is in front of the directory, so that it ends before that is deleted.
    _running: Running,
    _directory: TempDir,
    port: u16,
}

impl MongoDb {
    /// Starts an empty server and waits until it is ready.
    ///
    /// # Panics
    /// If MongoDB is not installed (the message contains the install command) or is not ready
    /// within two minutes.
    pub async fn start() -> Self {
        let directories: Vec<_> = tools("mongodb/bin").into_iter().chain(path()).collect();
        let directory = TempDir::new().expect("a temporary directory can be made");
        let port = free_port();
        let running = Process::new(find_in(&directories, "mongod", INSTALL))
            .args(["--bind_ip", "127.0.0.1", "--port", &port.to_string()])
            .args(["--nounixsocket", "--wiredTigerCacheSizeGB", "0.25"])
            .arg("--dbpath")
            .arg(directory.path())
            .start();
        running
            .wait_for_line("Waiting for connections", START)
            .await;
        Self {
            _running: running,
            _directory: directory,
            port,
        }
    }

    /// Returns the URL of a database. MongoDB creates it at the first write.
    pub fn url(&self, database: &str) -> String {
        format!("mongodb://127.0.0.1:{}/{database}", self.port)
    }
}
