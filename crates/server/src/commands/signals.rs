//! Handling of SIGINT, SIGTERM and SIGHUP.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use stanchion_web::{Draining, Host};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// The exit code that shells expect after an interrupt.
const INTERRUPTED: u8 = 130;
/// Time for the end of an interrupted command. It can be blocked, for example by a reader of its
/// output.
const END_TIMEOUT: Duration = Duration::from_secs(20);

/// Effect of a second signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SecondSignal {
    /// The process exits immediately.
    Exits,
    /// It is ignored, because a supervisor repeats its signal.
    Ignored,
}

/// Returns a token that is cancelled immediately after SIGINT, and `delay` after SIGTERM.
/// `draining` begins with either signal.
pub(super) fn stop_on_signals(
    second: SecondSignal,
    draining: Draining,
    delay: Duration,
) -> anyhow::Result<CancellationToken> {
    let listen = |kind| signal(kind).context("cannot listen for signals");
    let mut interrupt = listen(SignalKind::interrupt())?;
    let mut terminate = listen(SignalKind::terminate())?;
    let stop = CancellationToken::new();
    let cancelled = stop.clone();
    tokio::spawn(async move {
        let delay = tokio::select! {
            _ = interrupt.recv() => Duration::ZERO,
            _ = terminate.recv() => delay,
        };
        draining.begin();
        tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            cancelled.cancel();
        });
        if second == SecondSignal::Exits {
            either(&mut interrupt, &mut terminate).await;
            std::process::exit(INTERRUPTED.into());
        }
    });
    Ok(stop)
}

/// Runs a command until a signal. The command is then dropped, so that it removes its temporary
/// files.
pub(crate) async fn until_signal(
    command: impl Future<Output = anyhow::Result<ExitCode>>,
) -> anyhow::Result<ExitCode> {
    let stop = stop_on_signals(SecondSignal::Exits, Draining::default(), Duration::ZERO)?;
    let stopped = stop.clone();
    tokio::spawn(async move {
        stopped.cancelled().await;
        tokio::time::sleep(END_TIMEOUT).await;
        std::process::exit(INTERRUPTED.into());
    });
    let result = stop.run_until_cancelled(command).await;
    result.unwrap_or_else(|| Ok(ExitCode::from(INTERRUPTED)))
}

/// Ends a server or a worker whose start a signal has interrupted. `host` is `None` if the start
/// had not got that far.
pub(super) async fn stop_during_start(host: Option<Host>) -> ExitCode {
    if let Some(host) = host {
        host.close().await;
    }
    tracing::info!("stopped during startup");
    ExitCode::SUCCESS
}

/// Keeps SIGHUP from ending a service, because supervisors send it to request a reload.
pub(super) fn survive_hangup() -> anyhow::Result<()> {
    // The handler stays installed after its receiver is dropped.
    let handler = signal(SignalKind::hangup());
    handler.map(drop).context("cannot listen for signals")
}

async fn either(interrupt: &mut Signal, terminate: &mut Signal) {
    tokio::select! {
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
    }
}
