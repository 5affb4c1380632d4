//! Runs the drills, and compares their incidents with the injected faults.

use std::time::Duration;

use anyhow::bail;
use clap::ValueEnum;
use futures_util::future::join_all;
use stanchion_kernel::{Clock, Timestamp};
use tokio::time::{sleep, timeout};

use super::score::{Finding, Truth};
use super::shop::Shop;
use super::{Options, faults};
use crate::report::Report;
use crate::server::Binary;

/// Duration of the ordinary traffic before a fault, as in `stanchion drill`.
const BASELINE: Duration = Duration::from_secs(40);
const TIMEOUT: Duration = Duration::from_secs(75);

/// A fault. It has the name of the expected cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, ValueEnum)]
pub(super) enum Drill {
    SlowStatement,
    LockPileUp,
    QueueBacklog,
    PoolExhaustion,
    ColdCache,
    SlowDependency,
    NetworkDelay,
    // The following drills load the CPUs.
    HotSku,
    GreedyClient,
    PoisonJobs,
    CpuLoad,
    ExpensiveFeature,
    MemoryPressure,
    LogStorm,
    GarbageCollection,
}

impl Drill {
    pub(super) fn name(self) -> String {
        self.to_possible_value()
            .map(|value| value.get_name().to_owned())
            .unwrap_or_default()
    }

    fn truth(self) -> Truth {
        let service = match self {
            Self::MemoryPressure | Self::LogStorm | Self::GarbageCollection => "storefront",
            _ => "stanchion",
        };
        Truth {
            service: Some(service.to_owned()),
            kinds: vec![self.name()],
            ..Truth::default()
        }
    }
}

/// First incident after a fault.
pub(super) struct Detection {
    finding: Finding,
    /// The server's report in Markdown.
    report: String,
    delay: Duration,
}

pub(super) type Found = anyhow::Result<Detection>;

pub(super) async fn measure(
    binary: &Binary,
    options: &Options,
    report: &mut Report,
) -> anyhow::Result<()> {
    let drills = if options.drills.is_empty() {
        Drill::value_variants()
    } else {
        &options.drills
    };
    let mut right = 0;
    let mut delays = Vec::new();
    for group in drills.chunk_by(|one, other| *one < Drill::HotSku && *other < Drill::HotSku) {
        let results = join_all(
            group
                .iter()
                .map(|drill| Box::pin(faults::run(*drill, binary))),
        )
        .await;
        for (drill, found) in group.iter().zip(results) {
            let name = drill.name();
            let truth = drill.truth();
            let (measured, beside) = match found {
                Ok(found) => {
                    right += usize::from(truth.score(&found.finding).is_right);
                    delays.push(found.delay.as_secs_f64());
                    if let Some(directory) = &options.reports {
                        std::fs::create_dir_all(directory)?;
                        std::fs::write(directory.join(format!("{name}.md")), found.report)?;
                    }
                    let delay = format!("detected after {} s", found.delay.as_secs());
                    (truth.describe(&found.finding), delay)
                }
                Err(error) => (format!("{error:#}"), String::new()),
            };
            report.note(&format!("drill {name} (training)"), measured, beside);
        }
    }
    summarize(report, drills.len(), right, &delays);
    Ok(())
}

fn summarize(report: &mut Report, drills: usize, right: usize, delays: &[f64]) {
    report.row(
        "drills: right cause (training)",
        format!("{right} of {drills}"),
        String::new(),
        "all",
        Some(right == drills),
    );
    let slowest = delays.iter().copied().fold(0.0, f64::max);
    let is_met = slowest <= 60.0 && delays.len() == drills;
    report.row(
        "drills: slowest detection (training)",
        format!("{slowest:.0} s"),
        format!("{} detected", delays.len()),
        "≤ 60 s",
        Some(is_met),
    );
}

/// Starts a drill of the server, runs `fault` after the baseline, and waits for the incident.
pub(super) async fn observe(
    shop: &Shop,
    drill: &str,
    fault: impl Future<Output = anyhow::Result<()>>,
) -> Found {
    shop.call("PUT", "/v1/drill", &format!(r#"{{"fault":"{drill}"}}"#))
        .await?;
    sleep(BASELINE).await;
    tokio::select! {
        Err(error) = fault => Err(error),
        found = timeout(TIMEOUT, first_incident(shop, Clock::system().now())) => match found {
            Ok(found) => found,
            Err(_) => bail!("no incident within {} s", TIMEOUT.as_secs()),
        },
    }
}

async fn first_incident(shop: &Shop, onset: Timestamp) -> Found {
    loop {
        sleep(Duration::from_secs(1)).await;
        let page = shop.call("GET", "/v1/incidents", "").await?;
        if let Some(id) = page["items"]
            .as_array()
            .and_then(|items| items.last()?["id"].as_str())
        {
            let path = format!("/v1/incidents/{id}");
            let delay = Clock::system().now().since(onset);
            let finding: Finding = serde_json::from_value(shop.call("GET", &path, "").await?)?;
            anyhow::ensure!(
                finding
                    .onset
                    .is_some_and(|found| onset.since(found).as_secs() <= 10),
                "an incident before the fault: {}",
                finding.title
            );
            let report = shop
                .server
                .call("GET", &format!("{path}/report"), &shop.key, "")
                .await?;
            return Ok(Detection {
                finding,
                report,
                delay,
            });
        }
    }
}
