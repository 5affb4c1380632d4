//! Runs the drills, and compares their incidents with the injected faults.

use std::time::Duration;

use anyhow::bail;
use clap::ValueEnum;
use futures_util::future::join_all;
use stanchion_incident::{CauseKind, Incident, report};
use stanchion_kernel::{Clock, Timestamp};
use tokio::time::{sleep, timeout};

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
}

/// First incident after a fault, and the time until its detection.
pub(super) type Found = anyhow::Result<(Incident, Duration)>;

pub(super) async fn measure(options: &Options, report: &mut Report) -> anyhow::Result<()> {
    let binary = Binary::build()?;
    let drills = if options.drills.is_empty() {
        Drill::value_variants()
    } else {
        &options.drills
    };
    let (mut places, mut delays) = (Vec::new(), Vec::new());
    for group in drills.chunk_by(|one, other| *one < Drill::HotSku && *other < Drill::HotSku) {
        let results = join_all(
            group
                .iter()
                .map(|drill| Box::pin(faults::run(*drill, &binary))),
        )
        .await;
        for (name, found) in group.iter().map(|drill| drill.name()).zip(results) {
            let expected: CauseKind = serde_json::from_value(name.as_str().into())?;
            let (measured, beside) = match found {
                Ok((incident, delay)) => {
                    let place = incident
                        .candidates
                        .iter()
                        .position(|candidate| candidate.kind == expected);
                    places.extend(place.filter(|_| incident.cause.is_some()));
                    delays.push(delay.as_secs_f64());
                    if let Some(directory) = &options.reports {
                        std::fs::write(
                            directory.join(format!("{name}.md")),
                            report::markdown(&incident),
                        )?;
                    }
                    let place = place.map_or("not listed".to_owned(), |place| {
                        format!("in place {}", place + 1)
                    });
                    (
                        report::verdict(&incident),
                        format!("true cause {place}, detected after {} s", delay.as_secs()),
                    )
                }
                Err(error) => (format!("{error:#}"), String::new()),
            };
            report.note(
                &format!("drill {name} (training)"),
                measured.replace("<*>", "…"),
                beside,
            );
        }
    }
    summarize(report, drills.len(), &places, &delays);
    Ok(())
}

fn summarize(report: &mut Report, drills: usize, places: &[usize], delays: &[f64]) {
    for (name, within, misses, target) in [
        ("drills: true cause first (training)", 1, 2, "≥ 13 of 15"),
        (
            "drills: true cause among the first three (training)",
            3,
            0,
            "all",
        ),
    ] {
        let count = places.iter().filter(|place| **place < within).count();
        report.row(
            name,
            format!("{count} of {drills}"),
            String::new(),
            target,
            Some(count + misses >= drills),
        );
    }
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
            let incident: Incident = serde_json::from_value(
                shop.call("GET", &format!("/v1/incidents/{id}"), "").await?,
            )?;
            anyhow::ensure!(
                onset.since(incident.onset).as_secs() <= 10,
                "an incident before the fault: {}",
                incident.title
            );
            return Ok((incident, Clock::system().now().since(onset)));
        }
    }
}
