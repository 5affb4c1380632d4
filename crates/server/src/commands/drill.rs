use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;
use clap::builder::PossibleValue;
use indicatif::ProgressBar;
use reqwest::Method;
use serde_json::json;
use stanchion_incident::Incident;
use stanchion_kernel::Timestamp;

use super::investigate::{Output, fetch, newest_id};
use super::servers::{ServerArguments, Servers};
use super::{Session, print};

const NO_FAULT: &str = "no-fault";
const FAULTS: [(&str, &str); 6] = [
    (
        "slow-statement",
        "The statement that lists products takes 300 ms longer",
    ),
    (
        "lock-pile-up",
        "A transaction repeatedly locks the stock of popular products",
    ),
    ("hot-sku", "Hundreds of buyers reserve one SKU"),
    (
        "queue-backlog",
        "A producer enqueues more jobs than the worker finishes",
    ),
    (
        "greedy-client",
        "One API key sends hundreds of concurrent lookups",
    ),
    (NO_FAULT, "End the fault and continue with normal traffic"),
];
/// Largest error of an estimated onset.
const ONSET_TOLERANCE: Duration = Duration::from_secs(4);
/// Longest wait for the incident.
const TIMEOUT: Duration = Duration::from_mins(3);

/// Inject a fault into a server that runs with --demo, and print the incident
///
/// The server sends normal traffic to itself for 12 minutes. The fault starts once this traffic has
/// run without a fault for 40 seconds, and ends after five minutes.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion drill slow-statement")]
pub(crate) struct Arguments {
    /// Fault
    #[arg(value_parser = FAULTS.map(|(name, help)| PossibleValue::new(name).help(help)))]
    fault: String,
    /// Do not wait for the incident
    #[arg(long, conflicts_with = "report")]
    no_wait: bool,
    #[command(flatten)]
    server: ServerArguments,
    #[command(flatten)]
    output: Output,
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let server = arguments.server.connect(session)?;
    let request = json!({"fault": arguments.fault});
    server.call(Method::PUT, "drill", Some(&request)).await?;
    let drill = server.call(Method::GET, "drill", None).await?;
    let time = |name: &str| serde_json::from_value::<Option<Timestamp>>(drill[name].clone());
    let start =
        time("started_at")?.context("the drill failed; see the server log for the reason")?;
    let delay = time("fault_starts_at")?.unwrap_or(start).since(start);
    let started = match arguments.fault.as_str() {
        NO_FAULT => "The server has normal traffic without a fault.".to_owned(),
        _ => format!(
            "The fault starts after {} seconds of normal traffic. Detecting it takes about 30 more.",
            delay.as_secs()
        ),
    };
    if arguments.no_wait || arguments.fault == NO_FAULT {
        print(if arguments.output.json {
            request.to_string()
        } else {
            started
        })?;
        return Ok(ExitCode::SUCCESS);
    }
    eprintln!("{started}");
    let incident = tokio::time::timeout(TIMEOUT, next_incident(&server, start, delay))
        .await
        .ok();
    let missing = "no new incident within three minutes: an earlier one is still open, or the p95 rose by less than `incident.min_shift_ms`";
    arguments.output.write(&incident.context(missing)??)
}

async fn next_incident(
    server: &Servers,
    start: Timestamp,
    delay: Duration,
) -> anyhow::Result<Incident> {
    let progress = ProgressBar::new(delay.as_secs() + 30);
    loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
        progress.inc(1);
        if let Some(id) = newest_id(server).await?
            && let incident = fetch(server, &id).await?
            && incident.onset
                >= start
                    .saturating_add(delay / 2)
                    .saturating_sub(ONSET_TOLERANCE)
        {
            return Ok(incident);
        }
    }
}
