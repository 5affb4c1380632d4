//! Layout of the Nezha data set (Yu et al., FSE 2023).
//!
//! Its directories contain a whole day with a fault every few minutes. With a known onset, only the
//! rows near it are read.

use std::ops::Range;
use std::path::Path;

use anyhow::Context as _;
use csv::StringRecord;
use serde_json::json;

use super::{Micros, SECOND, Series, Telemetry, cell, nanos, number, open, time};

const MINUTE: Micros = 60 * SECOND;
/// Periods that are read, relative to the onset.
const TRACES: Range<Micros> = -2 * MINUTE..3 * MINUTE;
const METRICS: Range<Micros> = -30 * MINUTE..3 * MINUTE;
/// Values of OTLP. The data set has no kinds of spans, and no severity beside the text of a log
/// line.
const KIND_INTERNAL: u8 = 1;
const SEVERITY_INFO: u8 = 9;
const SEVERITY_WARN: u8 = 13;
/// Column, name of the metric, and factor for its unit.
const COLUMNS: [(&str, &str, f64); 5] = [
    ("CpuUsageRate(%)", "cpu_utilization", 0.01),
    ("MemoryUsageRate(%)", "memory_utilization", 0.01),
    ("PodServerLatencyP90(s)", "latency_p90_seconds", 1.0),
    ("PodWorkload(Ops)", "requests_per_second", 1.0),
    ("PodSuccessRate(%)", "success_share", 0.01),
];

/// Reads the fault at `onset` from an unpacked archive, or all of the archive without an onset.
pub(crate) fn read(directory: &Path, onset: Option<Micros>) -> anyhow::Result<Telemetry> {
    let mut telemetry = Telemetry::default();
    for signal in ["log", "metric", "trace"] {
        let mut paths = std::fs::read_dir(directory.join(signal))?
            .map(|entry| Ok(entry?.path()))
            .collect::<anyhow::Result<Vec<_>>>()?;
        paths.sort();
        for path in paths {
            match signal {
                "log" => logs(&path, onset, &mut telemetry)?,
                "trace" => spans(&path, onset, &mut telemetry)?,
                _ => metrics(&path, onset, &mut telemetry)?,
            }
        }
    }
    Ok(telemetry)
}

fn spans(path: &Path, onset: Option<Micros>, telemetry: &mut Telemetry) -> anyhow::Result<()> {
    let (header, rows) = open(path)?;
    let columns = positions(
        &header,
        [
            "TraceID",
            "SpanID",
            "ParentID",
            "PodName",
            "OperationName",
            "StartTimeUnixNano",
            "EndTimeUnixNano",
        ],
    )?;
    for row in rows {
        let row = row?;
        let [trace, span, parent, pod, name, start, end] = columns.map(|column| cell(&row, column));
        if let (Some(start), Some(end)) = (micros(start), micros(end))
            && is_near(onset, start, &TRACES)
        {
            telemetry
                .spans
                .entry(service(pod))
                .or_default()
                .push(json!({
                    "traceId": id(trace, 32),
                    "spanId": id(span, 16),
                    "parentSpanId": id(parent, 16),
                    "name": name,
                    "kind": KIND_INTERNAL,
                    "startTimeUnixNano": nanos(start),
                    "endTimeUnixNano": nanos(end),
                }));
        }
    }
    Ok(())
}

fn logs(path: &Path, onset: Option<Micros>, telemetry: &mut Telemetry) -> anyhow::Result<()> {
    let (header, rows) = open(path)?;
    let columns = positions(
        &header,
        ["TraceID", "SpanID", "PodName", "TimeUnixNano", "Log"],
    )?;
    for row in rows {
        let row = row?;
        let [trace, span, pod, at, json] = columns.map(|column| cell(&row, column));
        if let Some(at) = micros(at)
            && is_near(onset, at, &TRACES)
        {
            let line = field(json, "log").unwrap_or_else(|| json.to_owned());
            let is_error = ["ERROR ", "WARN ", "\"error\""]
                .iter()
                .any(|level| line.contains(level));
            telemetry.logs.entry(service(pod)).or_default().push(json!({
                "timeUnixNano": nanos(at),
                "traceId": id(trace, 32),
                "spanId": id(span, 16),
                "severityNumber": if is_error { SEVERITY_WARN } else { SEVERITY_INFO },
                "body": {"stringValue": field(&line, "message").unwrap_or(line)},
            }));
        }
    }
    Ok(())
}

fn metrics(path: &Path, onset: Option<Micros>, telemetry: &mut Telemetry) -> anyhow::Result<()> {
    let (header, rows) = open(path)?;
    // Other files of metrics are not about a pod.
    if !header.iter().any(|name| name == "PodName") {
        return Ok(());
    }
    let [seconds, pod] = positions(&header, ["TimeStamp", "PodName"])?;
    let columns = COLUMNS
        .map(|(column, metric, factor)| Some((positions(&header, [column]).ok()?, metric, factor)));
    for row in rows {
        let row = row?;
        let Some(at) = number(&row, seconds)
            .map(time)
            .filter(|at| is_near(onset, *at, &METRICS))
        else {
            continue;
        };
        let pod = cell(&row, pod);
        for ([column], metric, factor) in columns.iter().flatten() {
            if let Some(value) = number(&row, *column) {
                let series = Series {
                    service: service(pod),
                    instance: pod.to_owned(),
                    metric: (*metric).to_owned(),
                };
                telemetry
                    .gauges
                    .entry(series)
                    .or_default()
                    .push((at, value * factor));
            }
        }
    }
    Ok(())
}

/// Finds columns by their names.
fn positions<const N: usize>(
    header: &StringRecord,
    names: [&str; N],
) -> anyhow::Result<[usize; N]> {
    let mut positions = [0; N];
    for (position, name) in positions.iter_mut().zip(names) {
        *position = header
            .iter()
            .position(|column| column == name)
            .with_context(|| format!("the column `{name}` is missing"))?;
    }
    Ok(positions)
}

fn is_near(onset: Option<Micros>, at: Micros, period: &Range<Micros>) -> bool {
    onset.is_none_or(|onset| period.contains(&at.saturating_sub(onset)))
}

/// Removes the two suffixes that Kubernetes adds to the name of a deployment.
pub(crate) fn service(pod: &str) -> String {
    pod.rsplitn(3, '-').nth(2).unwrap_or(pod).into()
}

fn field(json: &str, name: &str) -> Option<String> {
    serde_json::from_str::<serde_json::Value>(json).ok()?[name]
        .as_str()
        .map(str::to_owned)
}

/// Pads a hexadecimal id. It is empty for other text, such as the parent `root`.
fn id(hex: &str, digits: usize) -> String {
    u128::from_str_radix(hex, 16).map_or_else(|_| String::new(), |id| format!("{id:0digits$x}"))
}

fn micros(nanos: &str) -> Option<Micros> {
    nanos
        .parse::<u64>()
        .ok()
        .map(|nanos| (nanos / 1_000) as Micros)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_near_the_onset_are_read_with_the_service_of_their_pod() -> anyhow::Result<()> {
        let directory = tempfile::tempdir()?;
        let spans = "TraceID,SpanID,ParentID,PodName,OperationName,StartTimeUnixNano,EndTimeUnixNano\n\
            a,2,1,ts-shop-6f-h5,find,1000,3000\nb,2,1,ts-shop-6f-h5,find,900000000000,900000003000";
        let logs = "TimeUnixNano,PodName,TraceID,SpanID,Log\n1000,ts-shop-6f-h5,a,2,\"{\"\"log\"\":\"\"ERROR no cart\"\"}\"";
        let metrics = "TimeStamp,PodName,CpuUsageRate(%)\n1,ts-shop-6f-h5,50";
        for (signal, table) in [("trace", spans), ("log", logs), ("metric", metrics)] {
            std::fs::create_dir(directory.path().join(signal))?;
            std::fs::write(directory.path().join(signal).join("a.csv"), table)?;
        }
        let telemetry = read(directory.path(), Some(SECOND))?;
        let ([span], [line]) = (
            &telemetry.spans["ts-shop"][..],
            &telemetry.logs["ts-shop"][..],
        ) else {
            panic!("{telemetry:?}");
        };
        assert_eq!(span["parentSpanId"], "0000000000000001");
        assert_eq!(span["endTimeUnixNano"], "3000");
        assert_eq!(line["body"]["stringValue"], "ERROR no cart");
        assert_eq!(line["severityNumber"], SEVERITY_WARN);
        assert_eq!(
            telemetry.gauges.into_values().collect::<Vec<_>>(),
            [[(SECOND, 0.5)]]
        );
        Ok(())
    }
}
