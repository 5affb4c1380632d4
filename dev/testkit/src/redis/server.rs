//! A process of Redis or Sentinel with its directory, port and configuration.

use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tempfile::TempDir;

use super::{INSTALL, client};
use crate::installed::find;
use crate::{Process, Running, eventually, free_port};

const DEADLINE: Duration = Duration::from_secs(20);
/// Name of the configuration file. Redis rewrites it after a command of a Sentinel.
const CONFIGURATION: &str = "redis.conf";

#[derive(Debug)]
pub(super) struct Server {
    binary: PathBuf,
    port: u16,
    password: Option<String>,
    // This field is in front of the directory, so that the process ends before the directory is
    // deleted.
    running: Mutex<Option<Arc<Running>>>,
    directory: TempDir,
}

impl Server {
    /// Starts `binary` with the configuration `lines`, on `port` or on a free port.
    pub(super) async fn start(
        binary: &str,
        port: Option<u16>,
        password: Option<String>,
        lines: impl Fn() -> String,
    ) -> Self {
        let mut server = Self {
            binary: find(binary, INSTALL),
            port: 0,
            password,
            running: Mutex::new(None),
            directory: TempDir::new().expect("a temporary directory can be made"),
        };
        // Another process can take the free port before the server starts.
        for _ in 0..4 {
            server.port = port.unwrap_or_else(free_port);
            server.configure(&lines());
            match server.launch().await {
                Ok(()) => return server,
                Err(log) if port.is_none() && log.contains("Address already in use") => {}
                Err(log) => panic!("{binary} does not start:\n{log}"),
            }
        }
        panic!("{binary} does not start: four ports were in use");
    }

    fn configure(&self, lines: &str) {
        let text = format!("port {}\nbind 127.0.0.1\n{lines}", self.port);
        fs::write(self.directory.path().join(CONFIGURATION), text)
            .expect("the server's directory is writable");
    }

    /// Starts the process and waits until it responds. The error contains its log.
    async fn launch(&self) -> Result<(), String> {
        let process = Process::new(&self.binary).arg(CONFIGURATION);
        let running = process.cwd(self.directory.path()).start();
        // Another server can respond on this port. The process id identifies our server.
        let ours = format!("process_id:{}", running.pid());
        eventually("a Redis server responds", DEADLINE, || async {
            let response = self.ask(&["INFO", "server"]).await;
            running.has_ended() || response.is_ok_and(|info| info.lines().any(|line| line == ours))
        })
        .await;
        if running.has_ended() {
            return Err(running.stdout() + &running.stderr());
        }
        *self.slot() = Some(Arc::new(running));
        Ok(())
    }

    pub(super) async fn start_again(&self) {
        assert!(self.pid().is_none(), "the server runs already");
        if let Err(log) = self.launch().await {
            panic!("Redis does not start again on port {}:\n{log}", self.port);
        }
    }

    pub(super) fn port(&self) -> u16 {
        self.port
    }

    pub(super) fn password(&self) -> Option<&str> {
        self.password.as_deref()
    }

    pub(super) fn url(&self) -> String {
        let port = self.port;
        match &self.password {
            Some(password) => format!("redis://:{password}@127.0.0.1:{port}/"),
            None => format!("redis://127.0.0.1:{port}/"),
        }
    }

    pub(super) fn pid(&self) -> Option<u32> {
        self.slot().as_ref().map(|running| running.pid())
    }

    pub(super) fn is_awake(&self) -> bool {
        let slot = self.slot();
        slot.as_ref().is_some_and(|running| !running.is_paused())
    }

    pub(super) fn running(&self) -> Arc<Running> {
        let running = self.slot().clone();
        running.expect("the server was started and not ended since")
    }

    pub(super) fn sigkill(&self) {
        self.running().sigkill();
        self.forget();
    }

    pub(super) async fn stop(&self) {
        let running = self.running();
        running.terminate();
        running.wait(DEADLINE).await;
        self.forget();
    }

    pub(super) async fn ask(&self, arguments: &[&str]) -> Result<String, String> {
        let port = self.port;
        let password = self.password.clone();
        let owned: Vec<String> = arguments.iter().map(|&word| word.to_owned()).collect();
        // The client blocks, and a paused server does not respond.
        tokio::task::spawn_blocking(move || client::ask(port, password.as_deref(), &owned))
            .await
            .expect("the client does not panic")
    }

    fn forget(&self) {
        let ended = self.slot().take();
        drop(ended);
    }

    fn slot(&self) -> std::sync::MutexGuard<'_, Option<Arc<Running>>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
