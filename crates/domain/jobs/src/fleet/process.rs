//! Supervision of one worker process.

use std::io;
use std::process::ExitStatus;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use tokio::process::Child;
use tokio_util::sync::CancellationToken;

/// Time that the system has to remove a killed process.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval at which a stopping process gets SIGTERM.
const SIGNAL_INTERVAL: Duration = Duration::from_secs(1);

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

/// Waits for the end of a process. After `stop` it gets SIGTERM, and is killed if it has not ended
/// after `stop_timeout`.
pub(super) async fn supervise(
    mut child: Child,
    stop: CancellationToken,
    stop_timeout: Duration,
) -> End {
    tokio::select! {
        ended = child.wait() => return End::Died(describe(ended)),
        () = stop.cancelled() => {}
    }
    if let Ok(ended) = tokio::time::timeout(stop_timeout, terminate(&mut child)).await {
        return End::Stopped(describe(ended));
    }
    let killed = tokio::time::timeout(KILL_TIMEOUT, child.kill()).await;
    if killed.is_err() {
        tracing::error!(pid = child.id(), "a killed worker has not exited");
    }
    End::Killed
}

/// Sends SIGTERM until the process has ended. One signal is not enough, because a process that has
/// just started can lose it between the installation of its handler and its subscription.
async fn terminate(child: &mut Child) -> io::Result<ExitStatus> {
    loop {
        // Until the process was waited for, its id cannot belong to another one.
        let pid = child.id().and_then(|id| i32::try_from(id).ok());
        if let Some(pid) = pid.and_then(Pid::from_raw) {
            let _has_ended_already = kill_process(pid, Signal::TERM);
        }
        if let Ok(ended) = tokio::time::timeout(SIGNAL_INTERVAL, child.wait()).await {
            return ended;
        }
    }
}

/// Text for the log.
fn describe(ended: io::Result<ExitStatus>) -> String {
    ended.map_or_else(|error| error.to_string(), |status| status.to_string())
}

#[cfg(test)]
mod tests {
    use std::process::Stdio;

    use tokio::io::AsyncReadExt as _;
    use tokio::process::Command;

    use super::*;

    #[tokio::test]
    async fn a_worker_that_loses_the_first_signal_is_not_killed() {
        let script = r#"trap 'trap "exit 0" TERM' TERM; echo; while :; do sleep 0.1; done"#;
        let mut command = Command::new("sh");
        command.args(["-c", script]).stdout(Stdio::piped());
        let mut child = command.kill_on_drop(true).spawn().unwrap();
        child.stdout.as_mut().unwrap().read_u8().await.unwrap();
        let stop = CancellationToken::new();
        stop.cancel();
        let end = supervise(child, stop, Duration::from_secs(30)).await;
        assert!(matches!(end, End::Stopped(_)), "{end:?}");
    }
}
