//! Layout of the Nezha data set (Yu et al., FSE 2023).
//!
//! Its directories contain a whole day with a fault every few minutes. With a known onset, only the rows near it are read.

use csv::StringRecord;

use super::MINUTE;
use super::loader::{Failure, Loader, Rows, cell, number, places};
use super::tables::time;
use crate::{LogLine, Micros, Name, Operation, Period, Point, SeriesKey, Span, SpanKind, Value};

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

pub(super) fn spans(
    header: &StringRecord,
    rows: Rows<'_>,
    loader: &mut Loader,
) -> Result<(), Failure> {
    let columns = places(
        header,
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
        let [trace, span, parent, pod, name, start, end] = columns.map(|place| cell(&row, place));
        if let (Some(start), Some(end)) = (micros(start), micros(end))
            && is_near(loader, start, &TRACES)
        {
            let operation = Operation {
                service: service(pod),
                name: name.into(),
            };
            let request = Span::request(id(trace), operation, start, end - start);
            loader.batch.spans.push(Span {
                id: id(span) as u64,
                parent: id(parent) as u64,
                kind: SpanKind::Internal,
                ..request
            });
        }
        loader.check_size()?;
    }
    Ok(())
}

pub(super) fn logs(
    header: &StringRecord,
    rows: Rows<'_>,
    loader: &mut Loader,
) -> Result<(), Failure> {
    let columns = places(
        header,
        ["TraceID", "SpanID", "PodName", "TimeUnixNano", "Log"],
    )?;
    for row in rows {
        let row = row?;
        let [trace, span, pod, at, json] = columns.map(|place| cell(&row, place));
        if let Some(at) = micros(at)
            && is_near(loader, at, &TRACES)
        {
            let line = field(json, "log").unwrap_or_else(|| json.to_owned());
            loader.batch.logs.push(LogLine {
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
        loader.check_size()?;
    }
    Ok(())
}

pub(super) fn metrics(
    header: &StringRecord,
    rows: Rows<'_>,
    loader: &mut Loader,
) -> Result<(), Failure> {
    let [seconds, pod] = places(header, ["TimeStamp", "PodName"])?;
    let columns = COLUMNS.map(|(column, metric, factor)| {
        Some((places(header, [column]).ok()?, Name::from(metric), factor))
    });
    for row in rows {
        let row = row?;
        let Some(at) = number(&row, seconds)
            .and_then(time)
            .filter(|at| is_near(loader, *at, &METRICS))
        else {
            continue;
        };
        let pod = cell(&row, pod);
        for ([place], metric, factor) in columns.iter().flatten() {
            let key = SeriesKey {
                service: service(pod),
                metric: metric.clone(),
                labels: Name::default(),
                instance: pod.into(),
            };
            loader
                .batch
                .points
                .extend(number(&row, *place).map(|value| Point {
                    key,
                    at,
                    value: Value::Gauge(value * factor),
                }));
        }
        loader.check_size()?;
    }
    Ok(())
}

fn is_near(loader: &Loader, at: Micros, period: &Period) -> bool {
    loader
        .onset
        .is_none_or(|onset| period.contains(&at.saturating_sub(onset)))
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
