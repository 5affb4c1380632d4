//! Layout of the PetShop data set (Hardt et al., CLeaR 2024).

use std::path::Path;

use anyhow::Context as _;
use serde_json::json;

use super::{Micros, SECOND, Series, Telemetry, attributes, cell, nanos, number, open, time};

/// Half the interval between two rows. A row has the time of its interval's start.
const HALF_INTERVAL: Micros = 150 * SECOND;

/// Reads a directory of a scenario such as `low_traffic`: the request counts, the means of
/// `symptoms`, and the call graph.
pub(crate) fn read(
    scenario: &Path,
    directory: &str,
    symptoms: &[&str],
) -> anyhow::Result<Telemetry> {
    // The file has header rows for node, metric and statistic.
    let (nodes, mut rows) = open(&scenario.join(directory).join("metrics.csv"))?;
    let mut header = || rows.next().context("a header row is missing");
    let metrics = header()??;
    let statistics = header()??;
    let is_used = |column: &usize| match cell(&statistics, *column) {
        "Average" => symptoms.contains(&cell(&metrics, *column)),
        statistic => statistic == "Sum",
    };
    let mut telemetry = Telemetry::default();
    let mut times = Vec::new();
    for row in rows {
        let row = row?;
        let Some(at) = number(&row, 0).map(|seconds| time(seconds) + HALF_INTERVAL) else {
            continue;
        };
        times.push(at);
        for column in (1..nodes.len()).filter(is_used) {
            if let Some(value) = number(&row, column) {
                let series = Series {
                    service: cell(&nodes, column).to_owned(),
                    instance: String::new(),
                    metric: cell(&metrics, column).to_owned(),
                };
                telemetry
                    .gauges
                    .entry(series)
                    .or_default()
                    .push((at, value));
            }
        }
    }
    // The data set has no counts for its edges. A constant rate of one request per second says
    // nothing about the fault.
    for (client, server) in graph(&scenario.join("graph.csv"))? {
        let edge = attributes([("client", &client), ("server", &server)]);
        let point = |at: &Micros| json!({"attributes": edge, "timeUnixNano": nanos(*at), "asDouble": (at - times[0]) / SECOND});
        telemetry.calls.extend(times.iter().map(point));
    }
    Ok(telemetry)
}

/// Reads a call graph from an adjacency matrix with one row for each caller.
fn graph(path: &Path) -> anyhow::Result<Vec<(String, String)>> {
    let (callees, rows) = open(path)?;
    let mut calls = Vec::new();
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
        let table = "microservice,site,site\nmetric,latency,availability\nstatistic,Average,Average\nunix_timestamp,,\n300,7,99\n600,8,98\n";
        std::fs::write(path.join("metrics.csv"), table)?;
        std::fs::write(
            path.join("graph.csv"),
            ",site,search\nsite,0,1\nsearch,0,0\n",
        )?;
        let text = read(path, ".", &["latency"])?.to_otlp();
        let lines = text
            .lines()
            .map(serde_json::from_str)
            .collect::<Result<Vec<serde_json::Value>, _>>()?;
        let metrics = lines
            .iter()
            .map(|line| &line["resourceMetrics"][0]["scopeMetrics"][0]["metrics"][0]);
        let [latency, calls] = metrics.collect::<Vec<_>>()[..] else {
            panic!("{text}");
        };
        assert_eq!(latency["name"], "latency");
        assert_eq!(
            latency["gauge"]["dataPoints"][0],
            json!({"timeUnixNano": "450000000000", "asDouble": 7.0})
        );
        let edge = attributes([("client", "site"), ("server", "search")]);
        assert_eq!(
            calls["sum"]["dataPoints"][1],
            json!({"attributes": edge, "timeUnixNano": "750000000000", "asDouble": 300})
        );
        Ok(())
    }
}
