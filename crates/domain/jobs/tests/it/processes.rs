//! Worker processes for tests. The test binary starts itself again with the name of a single test,
//! which runs the worker. Without the variables of a worker process, this test does nothing.

use stanchion_testkit::Process;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// Returns this binary with the arguments to run one test.
pub(crate) fn process(test: &str) -> Process {
    Process::new(std::env::current_exe().unwrap()).args(arguments(test))
}

pub(crate) fn arguments(test: &str) -> [&str; 3] {
    ["--exact", test, "--nocapture"]
}

/// Returns a variable that is set in worker processes only.
pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

pub(crate) fn stop_on_sigterm() -> CancellationToken {
    let mut terminated = signal(SignalKind::terminate()).unwrap();
    let stop = CancellationToken::new();
    let stopping = stop.clone();
    tokio::spawn(async move {
        terminated.recv().await;
        stopping.cancel();
    });
    stop
}
