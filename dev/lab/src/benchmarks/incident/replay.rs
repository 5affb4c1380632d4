//! Sends recordings to servers at their original speed, and measures the time until the detection.

use std::time::Duration;

use futures_util::future::try_join_all;
use stanchion_kernel::Clock;
use stanchion_testkit::free_port;
use tempfile::TempDir;

use super::recordings::{Case, summarize};
use super::score::Finding;
use super::{Micros, SECOND};
use crate::connection::{Connection, request};
use crate::products::items;
use crate::report::Report;
use crate::server::Binary;

/// Delay of the spans in the second replay, as behind a collector.
const LATE_SECONDS: i64 = 12;
/// Interval of the detector, plus that of our polls and of the exports.
const TOLERANCE_SECONDS: i64 = 4;
/// End of the names of all fields that contain a time.
const TIME_FIELD: &str = "UnixNano\"";

/// A request of an exporter.
pub(super) struct Export<'a> {
    /// Time of its arrival. It is estimated as the newest time in the recording so far.
    pub(super) at: Micros,
    pub(super) line: &'a str,
}

#[derive(Default)]
struct Outcome {
    /// Number of incidents before the fault.
    false_alarms: usize,
    /// Seconds from the fault to its first incident. In a healthy recording, they count from its
    /// start.
    seconds: Option<i64>,
    finding: Finding,
}

/// Replays one draw and the recordings of `otel-shop`.
pub(super) async fn measure(
    binary: &Binary,
    cases: &[Case],
    draw: u32,
    report: &mut Report,
) -> anyhow::Result<()> {
    let cases: Vec<_> = cases
        .iter()
        .filter(|case| case.draw.is_none_or(|other| other == draw))
        .collect();
    let texts = cases
        .iter()
        .map(|case| case.text())
        .collect::<anyhow::Result<Vec<_>>>()?;
    let parsed: Vec<_> = texts.iter().map(|text| exports(text)).collect();
    let all = |delay| {
        let cases = cases.iter().zip(&parsed);
        try_join_all(cases.map(|(case, exports)| replay(binary, case, exports, delay)))
    };
    let punctual = all(0).await?;
    let late = all(LATE_SECONDS).await?;
    let mut scores = Vec::new();
    let mut failures = Vec::new();
    let mut delays = Vec::new();
    let mut quiet = Vec::new();
    for ((case, punctual), late) in cases.iter().zip(punctual).zip(late) {
        scores.push(case.score(&punctual.finding));
        if case.label.onset.is_none() {
            quiet.push(punctual.seconds.is_none());
            continue;
        }
        quiet.push(punctual.false_alarms == 0);
        if case.label.truth.kinds.iter().any(|kind| kind == "errors") {
            failures.push(punctual.seconds.is_some_and(|seconds| seconds <= 30));
        }
        if let Some(seconds) = punctual.seconds {
            let limit = seconds + LATE_SECONDS + TOLERANCE_SECONDS;
            delays.push(late.seconds.is_some_and(|seconds| seconds <= limit));
        }
    }
    summarize(report, "live", &scores);
    for (name, results) in [
        ("errors and dead services detected within 30 s", failures),
        ("late spans add only their delay", delays),
        ("no incident without a fault", quiet),
    ] {
        let met = results.iter().filter(|met| **met).count();
        let all = results.len();
        let name = format!("live, draw {draw} and otel-shop: {name}");
        let result = format!("{met} of {all}");
        report.row(&name, result, String::new(), "all", Some(met == all));
    }
    Ok(())
}

async fn replay(
    binary: &Binary,
    case: &Case,
    exports: &[Export<'_>],
    span_delay: i64,
) -> anyhow::Result<Outcome> {
    let directory = TempDir::new()?;
    let otlp = format!("127.0.0.1:{}", free_port());
    let database = format!("sqlite:{}/replay.db", directory.path().display());
    let variables = [("STANCHION_TELEMETRY__OTLP_LISTEN_HTTP", &*otlp)];
    let server = binary.serve_with(&database, &[], &variables).await?;
    let key = binary.create_key(&database, "ops,telemetry:write").await?;
    let get = async |path: &str| server.call("GET", path, &key, "").await;
    let schedule = |export: &Export<'_>| match export.line.split('"').nth(1) {
        Some("resourceSpans") => (export.at + span_delay * SECOND, "/v1/traces"),
        Some("resourceLogs") => (export.at, "/v1/logs"),
        _ => (export.at, "/v1/metrics"),
    };
    let mut queue: Vec<_> = exports
        .iter()
        .map(|export| (schedule(export), export.line))
        .collect();
    queue.sort_by_key(|((at, _), _)| *at);
    let now = || Clock::system().now().as_micros();
    let start = exports.first().map_or(0, |export| export.at);
    let offset = now() - start;
    let mut queue = queue.into_iter().peekable();
    let mut outcome = Outcome::default();
    // The replay ends with the recording, because the following silence is not a part of it.
    while queue.peek().is_some() && outcome.seconds.is_none() {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let mut connection = Connection::open(&otlp).await?;
        while let Some(((_, path), line)) = queue.next_if(|((at, _), _)| at + offset <= now()) {
            let export = request("POST", path, &key, &shift(line, offset));
            connection.send(&export).await?;
        }
        let incidents = items(&get("/v1/incidents").await?)?;
        let seconds = (now() - offset) / SECOND - case.label.onset.unwrap_or(start / SECOND);
        if seconds < 0 {
            outcome.false_alarms = incidents.len();
        } else if let Some(first) = incidents.iter().rev().nth(outcome.false_alarms) {
            let path = format!("/v1/incidents/{}", first["id"].as_str().unwrap_or_default());
            outcome.finding = serde_json::from_str(&get(&path).await?)?;
            outcome.seconds = Some(seconds);
        }
    }
    Ok(outcome)
}

/// Splits a recording into its requests.
pub(super) fn exports(text: &str) -> Vec<Export<'_>> {
    let mut at = 0;
    let export = |line| {
        let times = str::split(line, TIME_FIELD)
            .skip(1)
            .filter_map(|rest| leading_nanos(rest));
        at = times.fold(at, |at, (nanos, _)| at.max(nanos / 1_000));
        Export { at, line }
    };
    text.lines()
        .map(export)
        .filter(|export| export.at > 0)
        .collect()
}

/// Moves all times of a request, except 0 for an unknown time.
fn shift(line: &str, offset: Micros) -> String {
    let part = |part: &str| match leading_nanos(part) {
        Some((nanos @ 1.., rest)) => format!(":\"{}\"{rest}", nanos + offset * 1_000),
        _ => part.to_owned(),
    };
    line.split(TIME_FIELD)
        .map(part)
        .collect::<Vec<_>>()
        .join(TIME_FIELD)
}

/// Parses the value after the name of a field, and also returns the remaining text.
fn leading_nanos(text: &str) -> Option<(i64, &str)> {
    let value = text.strip_prefix(':')?;
    let (value, rest) = value.split_at(value.find([',', '}'])?);
    Some((value.trim_matches([' ', '"']).parse().ok()?, rest))
}

#[cfg(test)]
mod tests {
    #[test]
    fn known_times_are_moved_and_give_the_arrival() {
        let line = r#"{"aUnixNano": "5000","bUnixNano":"0","c":"7","dUnixNano":2000}"#;
        let moved = r#"{"aUnixNano":"6000","bUnixNano":"0","c":"7","dUnixNano":"3000"}"#;
        assert_eq!(super::shift(line, 1), moved);
        assert_eq!(super::exports(line)[0].at, 5);
    }
}
