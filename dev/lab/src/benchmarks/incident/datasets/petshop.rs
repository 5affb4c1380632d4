//! Layout of the PetShop data set (Hardt et al., CLeaR 2024).

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Context as _;
use stanchion_incident::ingest::files::Telemetry;
use stanchion_incident::{Batch, Micros, Name, Point, SECOND, SeriesKey, Value};

use super::{cell, number, open, time};

/// Half the interval between two rows. A row has the time of its interval's start.
const HALF_INTERVAL: Micros = 150 * SECOND;

/// Reads the directory `case` of a scenario such as `low_traffic`. `symptom` is the metric of the alert, and `onset` is in Unix seconds.
pub(crate) fn read(
    scenario: &Path,
    case: &Path,
    symptom: &str,
    onset: f64,
) -> anyhow::Result<Telemetry> {
    Ok(Telemetry {
        batch: metrics(&case.join("metrics.csv"), symptom)?,
        baseline: metrics(&scenario.join("noissue/metrics.csv"), symptom)?,
        onset: Some(time(onset)),
        is_anomalous: false,
        calls: graph(&scenario.join("graph.csv"))?,
    })
}

/// Reads the counts, and the means of `symptom`. The file has header rows for node, metric and statistic.
fn metrics(path: &Path, symptom: &str) -> anyhow::Result<Batch> {
    let (nodes, mut rows) = open(path)?;
    let mut header = || rows.next().context("a header row is missing");
    let (metrics, statistics) = (header()??, header()??);
    let is_used = |column: &usize| match cell(&statistics, *column) {
        "Average" => cell(&metrics, *column) == symptom,
        statistic => statistic == "Sum",
    };
    let key = |column| SeriesKey {
        service: cell(&nodes, column).into(),
        metric: cell(&metrics, column).into(),
        ..SeriesKey::default()
    };
    let series: Vec<_> = (1..nodes.len())
        .filter(is_used)
        .map(|column| (column, key(column)))
        .collect();
    let mut batch = Batch::default();
    for row in rows {
        let row = row?;
        batch
            .points
            .extend(series.iter().filter_map(|(column, key)| {
                Some(Point {
                    key: key.clone(),
                    at: time(number(&row, 0)?) + HALF_INTERVAL,
                    value: Value::Gauge(number(&row, *column)?),
                })
            }));
    }
    Ok(batch)
}

/// Reads a call graph from an adjacency matrix with one row for each caller.
fn graph(path: &Path) -> anyhow::Result<BTreeSet<(Name, Name)>> {
    let (callees, rows) = open(path)?;
    let mut calls = BTreeSet::new();
    for row in rows {
        let row = row?;
        let called = (1..callees.len())
            .filter(|column| number(&row, *column).is_some_and(|value| value > 0.0));
        calls.extend(called.map(|column| (cell(&row, 0).into(), cell(&callees, column).into())));
    }
    Ok(calls)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_case_has_the_means_of_its_symptom_and_the_call_graph() -> anyhow::Result<()> {
        let directory = tempfile::tempdir()?;
        let path = directory.path();
        let table = "microservice,site,site\nmetric,latency,availability\nstatistic,Average,Average\nunix_timestamp,,\n300,7,99\n";
        std::fs::create_dir(path.join("noissue"))?;
        std::fs::write(path.join("noissue/metrics.csv"), table)?;
        std::fs::write(path.join("metrics.csv"), table)?;
        std::fs::write(
            path.join("graph.csv"),
            ",site,search\nsite,0,1\nsearch,0,0\n",
        )?;
        let telemetry = read(path, path, "latency", 300.0)?;
        let [point] = &telemetry.batch.points[..] else {
            panic!("{telemetry:?}");
        };
        assert_eq!((&*point.key.metric, point.at), ("latency", 450 * SECOND));
        assert_eq!(telemetry.baseline, telemetry.batch);
        assert_eq!(telemetry.calls, [("site".into(), "search".into())].into());
        Ok(())
    }
}
