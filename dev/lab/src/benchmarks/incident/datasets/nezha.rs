//! Layout of the Nezha data set (Yu et al., FSE 2023).
//!
//! Its directories contain a whole day with a fault every few minutes. With a known onset, only the rows near it are read.

use std::path::Path;

use anyhow::Context as _;
use csv::StringRecord;
use stanchion_incident::ingest::files::Telemetry;
use stanchion_incident::{
    Batch, LogLine, Micros, Name, Operation, Period, Point, SECOND, SeriesKey, Span, SpanKind,
    Value,
};

use super::{cell, number, open, time};

const MINUTE: Micros = 60 * SECOND;
/// Periods that are read, relative to the onset.
const TRACES: Period = -2 * MINUTE..3 * MINUTE;
const METRICS: Period = -30 * MINUTE..3 * MINUTE;
/// Column, name of the metric, and factor for its unit.
const COLUMNS: [(&str, &str, f64); 5] = [
    ("CpuUsageRate(%)", "cpu_utilization", 0.01),
    ("MemoryUsageRate(%)", "memory_utilization", 0.01),
    ("PodServerLatencyP90(s)", "latency_p90_seconds", 1.0),
    ("PodWorkload(Ops)", "requests_per_second", 1.0),
    ("PodSuccessRate(%)", "success_share", 0.01),
];

/// Reads the fault at `onset` from the unpacked directories `faults` and `normal` of a day.
pub(crate) fn read(day: &Path, onset: Micros) -> anyhow::Result<Telemetry> {
    Ok(Telemetry {
        batch: read_directory(&day.join("faults"), Some(onset))?,
        baseline: read_directory(&day.join("normal"), None)?,
        onset: Some(onset),
        ..Telemetry::default()
    })
}

fn read_directory(directory: &Path, onset: Option<Micros>) -> anyhow::Result<Batch> {
    let mut batch = Batch::default();
    for signal in ["log", "metric", "trace"] {
        let mut paths = std::fs::read_dir(directory.join(signal))?
            .map(|entry| Ok(entry?.path()))
            .collect::<anyhow::Result<Vec<_>>>()?;
        paths.sort();
        for path in paths {
            match signal {
                "log" => logs(&path, onset, &mut batch)?,
                "trace" => spans(&path, onset, &mut batch)?,
                _ => metrics(&path, onset, &mut batch)?,
            }
        }
    }
    Ok(batch)
}

fn spans(path: &Path, onset: Option<Micros>, batch: &mut Batch) -> anyhow::Result<()> {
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
            let operation = Operation::new(&service(pod), name);
            let request = Span::request(id(trace), operation, start, end - start);
            batch.spans.push(Span {
                id: id(span) as u64,
                parent: id(parent) as u64,
                kind: SpanKind::Internal,
                ..request
            });
        }
    }
    Ok(())
}

fn logs(path: &Path, onset: Option<Micros>, batch: &mut Batch) -> anyhow::Result<()> {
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
            batch.logs.push(LogLine {
                service: service(pod),
                at,
                trace: id(trace),
                span: id(span) as u64,
                is_error: ["ERROR ", "WARN ", "\"error\""]
                    .iter()
                    .any(|level| line.contains(level)),
                text: field(&line, "message").unwrap_or(line).into(),
                weight: 1.0,
            });
        }
    }
    Ok(())
}

fn metrics(path: &Path, onset: Option<Micros>, batch: &mut Batch) -> anyhow::Result<()> {
    let (header, rows) = open(path)?;
    // Other files of metrics are not about a pod.
    if !header.iter().any(|name| name == "PodName") {
        return Ok(());
    }
    let [seconds, pod] = positions(&header, ["TimeStamp", "PodName"])?;
    let columns = COLUMNS.map(|(column, metric, factor)| {
        Some((
            positions(&header, [column]).ok()?,
            Name::from(metric),
            factor,
        ))
    });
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
            let key = SeriesKey {
                service: service(pod),
                metric: metric.clone(),
                labels: Name::default(),
                instance: pod.into(),
            };
            batch
                .points
                .extend(number(&row, *column).map(|value| Point {
                    key,
                    at,
                    value: Value::Gauge(value * factor),
                }));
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

fn is_near(onset: Option<Micros>, at: Micros, period: &Period) -> bool {
    onset.is_none_or(|onset| period.contains(&at.saturating_sub(onset)))
}

/// Removes the two suffixes that Kubernetes adds to the name of a deployment.
fn service(pod: &str) -> Name {
    pod.rsplitn(3, '-').nth(2).unwrap_or(pod).into()
}

fn field(json: &str, name: &str) -> Option<String> {
    serde_json::from_str::<serde_json::Value>(json).ok()?[name]
        .as_str()
        .map(str::to_owned)
}

fn id(hex: &str) -> u128 {
    u128::from_str_radix(hex, 16).unwrap_or_default()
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
        let batch = read_directory(directory.path(), Some(SECOND))?;
        let ([span], [line], [point]) = (&batch.spans[..], &batch.logs[..], &batch.points[..])
        else {
            panic!("{batch:?}");
        };
        assert_eq!(
            (&*span.operation.service, span.parent, span.duration),
            ("ts-shop", 1, 2)
        );
        assert_eq!((&*line.text, line.is_error), ("ERROR no cart", true));
        assert_eq!(point.value, Value::Gauge(0.5));
        Ok(())
    }
}
