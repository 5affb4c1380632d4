mod prometheus;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use clap::{ArgGroup, Args};
use indicatif::ProgressBar;
use reqwest::Method;
use serde_json::json;
use stanchion_incident::ingest::files::{Recording, Sources};
use stanchion_incident::ingest::prometheus::Metrics;
use stanchion_incident::{Batch, Incident, IncidentStatus, Micros, SECOND, report};
use stanchion_kernel::{Clock, Timestamp, Uuid};
use stanchion_ops::IncidentSection;

use super::key::parse_lifetime;
use super::servers::{ServerArguments, Servers};
use super::{Session, print, print_json, printable};

/// Explain a running server's latest incident, or investigate recorded telemetry or Prometheus
/// metrics
///
/// The exit code is 0 even if no incident or no cause is found.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion investigate --report incident.html")]
#[command(group = ArgGroup::new("recorded").args(["files", "prometheus"]).multiple(true).conflicts_with_all(["server", "id", "wait"]))]
pub(crate) struct Arguments {
    /// Files or directories with OTLP, Jaeger or Tempo JSON, or CSV with a `time` column and one
    /// column for each metric
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Read metrics from this Prometheus server. The URL can contain a user and a password
    #[arg(long, value_name = "URL")]
    prometheus: Option<String>,
    /// Length of the period to read from Prometheus; it must begin before the fault [default: 30m]
    #[arg(long, value_name = "DURATION", requires = "prometheus", value_parser = parse_lifetime)]
    since: Option<Duration>,
    /// End of the period to read from Prometheus, in RFC 3339 or Unix seconds [default: now]
    #[arg(long, value_name = "TIME", requires = "prometheus", value_parser = parse_time)]
    until: Option<Micros>,
    /// Start of the fault, in RFC 3339 or Unix seconds. Without it, the onset is detected
    #[arg(long, value_name = "TIME", requires = "recorded", value_parser = parse_time)]
    onset: Option<Micros>,
    /// File or directory with additional telemetry from a healthy period; can be repeated
    #[arg(long, value_name = "FILE", requires = "files")]
    baseline: Vec<PathBuf>,
    /// Id of an earlier incident
    #[arg(long)]
    id: Option<Uuid>,
    /// Wait until the mitigation or the recovery is verified, or until the observation ends
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    server: ServerArguments,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Args)]
pub(super) struct Output {
    /// Also write the report to a file: HTML if the name ends with .html, otherwise Markdown
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(super) json: bool,
}

impl Output {
    pub(super) fn write(&self, incident: &Incident) -> anyhow::Result<ExitCode> {
        if let Some(path) = &self.report {
            let render = if path.extension().is_some_and(|end| {
                end.eq_ignore_ascii_case("html") || end.eq_ignore_ascii_case("htm")
            }) {
                report::html
            } else {
                report::markdown
            };
            std::fs::write(path, render(incident))
                .with_context(|| format!("cannot write {}", path.display()))?;
        }
        if self.json {
            print_json(incident)?;
        } else {
            print(
                report::plain(incident)
                    .lines()
                    .map(printable)
                    .collect::<Vec<_>>()
                    .join("\n"),
            )?;
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn parse_time(text: &str) -> Result<Micros, &'static str> {
    let unix = text
        .parse::<u32>()
        .map(|seconds| Micros::from(seconds) * SECOND);
    unix.or_else(|_| text.parse().map(Timestamp::as_micros))
        .map_err(|_| "must be a time such as 2023-01-29T08:43:04Z, or Unix seconds")
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let output = arguments.output;
    let progress = ProgressBar::new_spinner();
    let incident = if arguments.files.is_empty() && arguments.prometheus.is_none() {
        from_server(
            &arguments.server.connect(session)?,
            arguments.id,
            arguments.wait,
        )
        .await?
    } else {
        progress.enable_steady_tick(Duration::from_millis(200));
        let end = arguments
            .until
            .unwrap_or_else(|| Clock::system().now().as_micros());
        let length = arguments
            .since
            .map_or(1_800, |since| since.as_secs() as Micros)
            * SECOND;
        let metrics = match &arguments.prometheus {
            Some(url) => prometheus::read(url, &(end - length..end)).await?,
            None => Metrics::default(),
        };
        let sources = Sources {
            paths: arguments.files,
            baseline: arguments.baseline,
            onset: arguments.onset,
        };
        let config = session.config.incident.clone();
        Some(
            tokio::task::spawn_blocking(move || from_recording(&sources, metrics, &config))
                .await??,
        )
    };
    progress.finish_and_clear();
    match incident {
        Some(incident) => return output.write(&incident),
        None if output.json => print_json(&json!({"id": null, "cause": null}))?,
        None => print("The server has detected no incident.")?,
    }
    Ok(ExitCode::SUCCESS)
}

fn from_recording(
    sources: &Sources,
    Metrics { points, queries }: Metrics,
    config: &IncidentSection,
) -> anyhow::Result<Incident> {
    let mut recording = if sources.paths.is_empty() {
        let batch = points.into_iter().collect();
        Recording::new(batch, Batch::default(), sources.onset)
            .context("cannot investigate the metrics")?
    } else {
        Recording::load(sources, points)?
    };
    recording.window.queries = queries;
    let incident = recording.investigate(config.detector(), config.slo());
    incident.context("cannot investigate the telemetry")
}

async fn from_server(
    server: &Servers,
    id: Option<Uuid>,
    wait: bool,
) -> anyhow::Result<Option<Incident>> {
    let Some(id) = (match id {
        Some(id) => Some(id.to_string()),
        None => newest_id(server).await?,
    }) else {
        return Ok(None);
    };
    let mut seconds = 0;
    loop {
        let incident = fetch(server, &id).await?;
        let is_pending = match incident.status {
            IncidentStatus::Mitigated if wait => !has_mitigation(server, &incident).await?,
            status => wait && status == IncidentStatus::Open,
        };
        if !is_pending {
            return Ok(Some(incident));
        }
        if seconds % 15 == 0
            && let Some(check) = incident.checks.iter().find(|check| !check.passed)
        {
            eprintln!("Waiting. {}", printable(&check.text));
        }
        seconds += 1;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Whether a mitigation from after the onset is in effect.
async fn has_mitigation(server: &Servers, incident: &Incident) -> anyhow::Result<bool> {
    let list = server.call(Method::GET, "mitigations", None).await?;
    let items = list["items"].as_array().into_iter().flatten();
    let mut starts = items.filter_map(|item| item["at"].as_str()?.parse::<Timestamp>().ok());
    Ok(starts.any(|start| start >= incident.onset))
}

pub(super) async fn newest_id(server: &Servers) -> anyhow::Result<Option<String>> {
    let page = server.call(Method::GET, "incidents", None).await?;
    let id = page["items"][0]["id"].as_str().map(str::to_owned);
    anyhow::ensure!(
        id.is_some() || page["complete"] == true,
        "this server has detected no incident, and its database is unavailable"
    );
    Ok(id)
}

pub(super) async fn fetch(server: &Servers, id: &str) -> anyhow::Result<Incident> {
    let incident = server
        .call(Method::GET, &format!("incidents/{id}"), None)
        .await?;
    serde_json::from_value(incident)
        .context("cannot read the incident: use the same version as the server")
}
