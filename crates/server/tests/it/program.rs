//! Runs the `stanchion` binary.

use std::path::Path;
use std::process::ExitStatus;
use std::time::Duration;

use serde_json::Value;
use stanchion_testkit::{Program, Running, TempDir};

/// Timeout for each step. It is long enough for a busy machine.
pub(crate) const DEADLINE: Duration = Duration::from_secs(60);

/// The binary with the SQLite database `shop.db` in `directory`, without rate limits and without a delay of its shutdown.
pub(crate) fn stanchion(directory: &Path) -> Program {
    configured(Program::new(env!("CARGO_BIN_EXE_stanchion")), directory)
}

/// Adds the settings of [`stanchion`] to a program that starts the binary.
pub(crate) fn configured(program: Program, directory: &Path) -> Program {
    program
        .cwd(directory)
        .env("STANCHION_DATABASE__URL", "sqlite:shop.db")
        .env("STANCHION_LIMITER__ENABLED", "false")
        .env("STANCHION_SERVER__SHUTDOWN_DELAY_MS", "0")
}

/// Creates a directory with the empty database `shop.db`.
pub(crate) async fn directory_with_database() -> TempDir {
    let directory = TempDir::new().expect("a directory");
    succeed(stanchion(directory.path()).arg("migrate")).await;
    directory
}

/// Runs a command until it exits.
pub(crate) async fn finish(program: Program) -> (ExitStatus, Running) {
    let running = program.start();
    let status = running.wait(DEADLINE).await;
    (status, running)
}

/// Runs a command, expects success and returns its standard output.
pub(crate) async fn succeed(program: Program) -> String {
    let (status, running) = finish(program).await;
    assert!(
        status.success(),
        "{status}\n{}{}",
        running.stdout(),
        running.stderr()
    );
    running.stdout()
}

/// Creates an API key with these scopes.
pub(crate) async fn new_key(program: Program, scopes: &str) -> String {
    let program = program.args(["key", "create", "--name", "t", "--json", "--scopes", scopes]);
    let made: Value = serde_json::from_str(&succeed(program).await).expect("JSON");
    made["key"].as_str().expect("a key").to_owned()
}

/// Runs a command, expects exit code 1 and returns its standard error.
pub(crate) async fn fail(program: Program) -> String {
    let (status, running) = finish(program).await;
    assert_eq!(
        status.code(),
        Some(1),
        "{}{}",
        running.stdout(),
        running.stderr()
    );
    running.stderr()
}
