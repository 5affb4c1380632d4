//! Recordings of real OpenTelemetry SDKs. They are not in the repository, so `cargo xtask test`
//! runs these tests only with `STANCHION_DATA`. `CONTRIBUTING.md` says where they come from.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};
use stanchion_incident::ingest::otlp::read_json;
use stanchion_incident::*;
use stanchion_testkit::{assert_contains, small_or_large};

use crate::detection::Arrivals;
use crate::files::{explain_recording, recording};

/// Calls a function with the name, the label and the telemetry of each recording.
fn for_each_recording(set: &str, check: impl Fn(&str, &Value, Batch)) {
    let data = std::env::var_os("STANCHION_DATA")
        .expect("this test needs STANCHION_DATA; see \"Real data\" in CONTRIBUTING.md");
    let directory = PathBuf::from(data).join("rca").join(set);
    let labels = std::fs::read(directory.join("labels.json"))
        .unwrap_or_else(|error| panic!("cannot read the labels in {directory:?}: {error}"));
    for (name, label) in serde_json::from_slice::<BTreeMap<String, Value>>(&labels).unwrap() {
        let path = directory.join(format!("{name}.jsonl.xz"));
        let text = Command::new("xz").arg("-dc").arg(path).output().unwrap();
        let mut batch = Batch::default();
        assert!(read_json(&text.stdout[..], &mut batch).unwrap());
        check(&name, &label, batch);
    }
}

#[test]
#[ignore = "needs STANCHION_DATA and xz"]
fn each_recording_has_its_cause_with_and_without_the_onset() {
    for_each_recording("otel-shop", |name, label, batch| {
        let mut recording = recording(batch).unwrap();
        let Period { start, end } = recording.period;
        let onsets = match label["onset"].as_i64() {
            Some(onset) => vec![onset * SECOND],
            None => (1..12)
                .step_by(small_or_large(5, 1))
                .map(|step| start + (end - start) / 12 * step)
                .collect::<Vec<_>>(),
        };
        for onset in onsets.into_iter().map(Some).chain([None]) {
            recording.onset = onset;
            let incident = explain_recording(&recording);
            let text = format!("{name}: {}", report::plain(&incident));
            assert_eq!(json!(incident.cause)["service"], label["service"], "{text}");
            let Some(cause) = incident.cause else {
                continue;
            };
            assert_eq!(incident.causes.len(), 1, "{text}");
            let (kind, fact) = match name {
                "slow-instance" => (CauseKind::Slowdown, "| service.instance.id = orders-b"),
                "n-plus-one" => (CauseKind::RepeatedCalls, "| service.version = 2"),
                "leak" => (CauseKind::Slowdown, "Heap in use in pricing"),
                "retry-storm" => (CauseKind::Errors, "before a retry"),
                "service-down" => (CauseKind::FailedCalls, "ECONNREFUSED"),
                "table-lock" => (
                    CauseKind::SlowStatement,
                    "orders: SELECT name FROM customers",
                ),
                _ => (CauseKind::SlowStatement, "(high confidence)"),
            };
            assert_eq!(cause.kind, kind, "{text}");
            assert_contains(&text, fact);
        }
    });
}

#[test]
#[ignore = "needs STANCHION_DATA and xz"]
fn a_fault_without_a_rule_shows_its_fact_and_claims_no_cause() {
    for_each_recording("new-faults", |name, label, batch| {
        let incident = explain_recording(&recording(batch).unwrap());
        let text = report::plain(&incident);
        assert_eq!(
            json!(incident.cause)["service"],
            label["services"][0],
            "{text}"
        );
        let fact = match name {
            "expired-certificate" => "new error: CERT_HAS_EXPIRED",
            "short-timeout" => "although the callee succeeded",
            "feature-flag" => "| feature_flag.new-tax-engine = on",
            "sequential-calls" => "| Parallel calls of POST /orders",
            _ => "none found",
        };
        assert_contains(&text, fact);
        assert!(
            !text.contains("high confidence") && !text.contains("service.instance.id"),
            "{text}"
        );
    });
}

#[test]
#[ignore = "needs STANCHION_DATA and xz"]
fn each_recorded_fault_opens_one_incident() {
    for_each_recording("otel-shop", |name, label, batch| {
        let delays = small_or_large(vec![[0, 60]], vec![[0, 0], [12, 12], [0, 60], [60, 0]]);
        for [gateway, others] in delays {
            let mut arrivals = Arrivals::default();
            let mut at = 0;
            for span in &batch.spans {
                at = at.max((span.start + span.duration) / SECOND + 1);
                let is_gateway = &*span.operation.service == "gateway";
                arrivals.add(at + if is_gateway { gateway } else { others }, span.clone());
            }
            let (investigator, opened) = arrivals.replay(&[]);
            let onset = label["onset"].as_i64();
            let times: Vec<_> = opened.iter().map(|at| at - onset.unwrap_or(0)).collect();
            let titles: Vec<_> = investigator
                .incidents()
                .map(|incident| &incident.title)
                .collect();
            // While the table is locked, a third of the slots has no finished request.
            let in_time = 0..=if name == "table-lock" { 35 } else { 30 } + gateway.max(others);
            assert!(
                times.len() == onset.iter().len()
                    && times.iter().all(|time| in_time.contains(time)),
                "{name}, {gateway} and {others} s late: {titles:?} after {times:?} s"
            );
        }
    });
}
