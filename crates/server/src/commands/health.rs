use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use clap::Args;

use super::serve::{own_url, reachable};
use super::{Session, print};
use crate::config::Config;
use crate::database::{self, IfMissing};
use crate::modules::MIGRATIONS;

/// Check the health of a running server or worker, for container health checks
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion health --url http://127.0.0.1:8080/readyz")]
pub(crate) struct Arguments {
    /// Health endpoint URL; defaults to /readyz on the configured server
    #[arg(long)]
    url: Option<String>,
    /// Check this process, with the options on its command line; in a container, use 1 (Linux only)
    #[arg(long, conflicts_with = "url")]
    pub(crate) pid: Option<u32>,
    /// Timeout in milliseconds
    #[arg(long, default_value_t = 3_000)]
    timeout_ms: u64,
}

/// The kind of process to check.
pub(crate) enum Target {
    Server(Config),
    /// A worker, with the address of its probes if it has any.
    Worker(Config, Option<SocketAddr>),
    /// A command that ends by itself, such as `backup`. Its exit code reports failures.
    Task,
}

/// Checks `url`, or else the process that `target` returns.
pub(crate) async fn run(
    arguments: &Arguments,
    target: impl FnOnce() -> anyhow::Result<Target>,
) -> anyhow::Result<ExitCode> {
    let timeout = Duration::from_millis(arguments.timeout_ms);
    if let Some(url) = &arguments.url {
        get(url, false, timeout).await?;
    } else {
        check(target()?, timeout).await?;
    }
    print("ok")?;
    Ok(ExitCode::SUCCESS)
}

async fn check(target: Target, timeout: Duration) -> anyhow::Result<()> {
    let base = match target {
        Target::Server(config) => own_url(&config.server),
        Target::Worker(_, Some(address)) if address.port() != 0 => {
            format!("http://{}", reachable(address))
        }
        Target::Worker(config, _) => {
            let session = Session::new(config, None);
            let checked = tokio::time::timeout(timeout, check_database(&session)).await;
            session.end().await;
            return checked.context("no response from the database")?;
        }
        Target::Task => return Ok(()),
    };
    get(&format!("{base}/readyz"), true, timeout).await
}

/// Checks the database as a worker's `/readyz` does.
async fn check_database(session: &Session) -> anyhow::Result<()> {
    let store = database::connect(session, IfMissing::Fail).await?;
    store.check_schema(&MIGRATIONS).await?;
    ensure!(store.is_writable().await?, "the database is read-only");
    Ok(())
}

async fn get(url: &str, is_own: bool, timeout: Duration) -> anyhow::Result<()> {
    let client = super::servers::client(url, is_own)
        .timeout(timeout)
        .build()?;
    let response = client.get(url).send().await;
    let response = response.with_context(|| format!("no response from {url}"))?;
    if !response.status().is_success() {
        bail!("{url} returned {}", response.status());
    }
    Ok(())
}
