//! Supervision of one worker process.

use std::io;
use std::process::ExitStatus;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use tokio::process::Child;
use tokio_util::sync::CancellationToken;

/// Time that the system has to remove a killed process.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

/// End of a worker process.
#[derive(Debug)]
pub(super) enum End {
    /// It ended without a request. Contains its exit status.
    Died(String),
    /// It stopped on request. Contains its exit status.
    Stopped(String),
    /// It did not stop in time and was killed.
    Killed,
}

/// Waits for the end of a process. After `stop` it gets SIGTERM, and is killed if it has not ended after `stop_timeout`.
pub(super) async fn supervise(
    mut child: Child,
    stop: CancellationToken,
    stop_timeout: Duration,
) -> End {
    tokio::select! {
        ended = child.wait() => return End::Died(describe(ended)),
        () = stop.cancelled() => {}
    }
    // Until the process was waited for, its id cannot belong to another one.
    let pid = child.id().and_then(|id| i32::try_from(id).ok());
    if let Some(pid) = pid.and_then(Pid::from_raw) {
        let _has_ended_already = kill_process(pid, Signal::TERM);
    }
    if let Ok(ended) = tokio::time::timeout(stop_timeout, child.wait()).await {
        return End::Stopped(describe(ended));
    }
    let killed = tokio::time::timeout(KILL_TIMEOUT, child.kill()).await;
    if killed.is_err() {
        tracing::error!(pid = child.id(), "a killed worker has not ended");
    }
    End::Killed
}

/// Text for the log.
fn describe(ended: io::Result<ExitStatus>) -> String {
    ended.map_or_else(|error| error.to_string(), |status| status.to_string())
}
