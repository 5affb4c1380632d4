//! Runs the `stanchion` binary.

use std::path::Path;
use std::process::ExitStatus;
use std::time::Duration;

use stanchion_testkit::{
    GENEROUS_TIMEOUTS, Process, Running, Server, server_binary, small_or_large,
};

/// Timeout for each step. It only ends a test that hangs, so it is long enough for 16 tests at once
/// on two busy cores.
pub(crate) const DEADLINE: Duration = Duration::from_secs(240);

const MAX_CONNECTIONS: &str = "STANCHION_DATABASE__MAX_CONNECTIONS";

/// Path of the binary under test.
pub(crate) fn binary_path() -> &'static str {
    server_binary(env!("CARGO_BIN_EXE_stanchion"))
}

/// The binary with the SQLite database `shop.db` in `directory`, with generous timeouts, and
/// without rate limits or a delay of its shutdown.
pub(crate) fn stanchion(directory: &Path) -> Process {
    configured(Process::new(binary_path()), directory)
}

/// Adds the settings of [`stanchion`] to a process that starts the binary.
pub(crate) fn configured(process: Process, directory: &Path) -> Process {
    process
        .cwd(directory)
        .envs(GENEROUS_TIMEOUTS)
        // Nothing listens there, so every test also shows that requests for loopback bypass a
        // proxy.
        .env("ALL_PROXY", "http://127.0.0.1:1")
        .on_database("sqlite:shop.db")
        .env("STANCHION_LIMITER__ENABLED", "false")
        .env("STANCHION_SERVER__SHUTDOWN_DELAY_MS", "0")
}

/// Arguments and settings that many tests give to the binary.
pub(crate) trait Arguments {
    /// Runs a server on a free port.
    fn serving(self) -> Self;
    /// Uses the database at `url`.
    fn on_database(self, url: impl AsRef<str>) -> Self;
    /// Uses the database at `url`, and creates its tables.
    fn migrating(self, url: impl AsRef<str>) -> Self;
    /// Uses the timeouts of a new installation, for a test that waits for them or reads the
    /// configuration.
    fn with_default_timeouts(self) -> Self;
    /// Builds no search index, except in the large form of a test. It is for tests that write a lot
    /// and never search.
    fn without_search(self) -> Self;
    /// Serves the metrics on a free port, for a test that reads them without an API key.
    fn with_metrics_listener(self) -> Self;
}

impl Arguments for Process {
    fn serving(self) -> Self {
        self.args(["serve", "--listen", "127.0.0.1:0"])
    }

    fn on_database(self, url: impl AsRef<str>) -> Self {
        let is_sqlite = url.as_ref().starts_with("sqlite:");
        // Each connection to SQLite parses the schema, which is a large part of a short process's
        // work.
        let connections = small_or_large(is_sqlite.then_some((MAX_CONNECTIONS, "2")), None);
        self.env("STANCHION_DATABASE__URL", url.as_ref())
            .env_remove(MAX_CONNECTIONS)
            .envs(connections)
    }

    fn migrating(self, url: impl AsRef<str>) -> Self {
        self.on_database(url)
            .env("STANCHION_DATABASE__AUTO_MIGRATE", "true")
    }

    fn without_search(self) -> Self {
        self.env("STANCHION_SEARCH__ENABLED", small_or_large("false", "true"))
    }

    fn with_metrics_listener(self) -> Self {
        self.env("STANCHION_SERVER__METRICS_LISTEN", "127.0.0.1:0")
    }

    fn with_default_timeouts(mut self) -> Self {
        for (name, _) in GENEROUS_TIMEOUTS {
            self = self.env_remove(name);
        }
        self
    }
}

/// Runs a command until it exits.
pub(crate) async fn finish(process: Process) -> (ExitStatus, Running) {
    let running = process.start();
    let status = running.wait(DEADLINE).await;
    (status, running)
}

/// Waits until a process exits with this code.
pub(crate) async fn assert_exit(running: &Running, code: i32) {
    let status = running.wait(DEADLINE).await;
    let output = running.stdout() + &running.stderr();
    assert_eq!(status.code(), Some(code), "{status}\n{output}");
}

/// Runs a command, expects success and returns its standard output.
pub(crate) async fn succeed(process: Process) -> String {
    let running = process.start();
    assert_exit(&running, 0).await;
    running.stdout()
}

/// Imports products, also into a new database, and returns the summary.
pub(crate) async fn import(process: Process, lines: &[u8]) -> String {
    succeed(process.args(["import", "--create", "-"]).input(lines)).await
}

/// Stops a process with SIGTERM and expects exit code 0.
pub(crate) async fn terminate(running: &Running) {
    running.terminate();
    assert_exit(running, 0).await;
}

/// Creates an API key with these scopes. The short timeouts that a test has chosen for its server
/// do not apply.
pub(crate) async fn new_key(process: Process, scopes: &str) -> String {
    Server::create_key(process.envs(GENEROUS_TIMEOUTS), scopes).await
}

/// Runs a command, expects exit code 1 and returns its standard error.
pub(crate) async fn fail(process: Process) -> String {
    let running = process.start();
    assert_exit(&running, 1).await;
    running.stderr()
}
