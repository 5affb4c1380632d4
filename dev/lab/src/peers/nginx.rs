use std::time::Duration;

use anyhow::ensure;
use stanchion_testkit::{Process, Running, free_port};
use tempfile::TempDir;

use crate::server::{get_body, wait_until_up};

/// nginx with a constant response.
pub(crate) struct Nginx {
    pub(crate) base: String,
    running: Running,
    _directory: TempDir,
}

impl Nginx {
    /// Starts a server that returns `body` from memory to all requests, without an access log.
    pub(crate) async fn start(body: &str) -> anyhow::Result<Self> {
        let directory = tempfile::tempdir()?;
        let listen = format!("127.0.0.1:{}", free_port());
        let escaped = body.replace('\\', "\\\\").replace('\'', "\\'");
        let config = include_str!("nginx.conf").replace("LISTEN", &listen);
        let file = directory.path().join("nginx.conf");
        std::fs::write(&file, config.replace("BODY", &escaped))?;
        let process = Process::new("/usr/sbin/nginx").args(["-e", "stderr", "-p"]);
        let running = process.arg(directory.path()).arg("-c").arg(file).start();
        wait_until_up(&listen, "/").await?;
        ensure!(
            get_body(&listen, "/").await? == body,
            "nginx returns other bytes"
        );
        Ok(Self {
            base: format!("http://{listen}"),
            running,
            _directory: directory,
        })
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        // SIGKILL would leave the worker processes running.
        self.running.terminate();
        tokio::task::block_in_place(|| self.running.wait_blocking(Duration::from_secs(10)));
    }
}
