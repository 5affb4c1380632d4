//! Recordings of real OpenTelemetry SDKs. They are not in the repository: without `STANCHION_DATA`, these tests check nothing.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};
use stanchion_incident::ingest::otlp::read_json;
use stanchion_incident::*;
use stanchion_testkit::assert_contains;

use crate::detection::Arrivals;
use crate::files::{explain_recording, recording};

/// Calls a function with the name, the label and the telemetry of each recording.
fn for_each_recording(check: impl Fn(&str, &Value, Batch)) {
    let Some(data) = std::env::var_os("STANCHION_DATA").map(PathBuf::from) else {
        return;
    };
    let labels = std::fs::read(data.join("rca/otel-shop/labels.json")).unwrap();
    for (name, label) in serde_json::from_slice::<BTreeMap<String, Value>>(&labels).unwrap() {
        let path = data.join(format!("rca/otel-shop/{name}.jsonl.xz"));
        let text = Command::new("xz").arg("-dc").arg(path).output().unwrap();
        let mut batch = Batch::default();
        assert!(read_json(&text.stdout[..], &mut batch).unwrap());
        check(&name, &label, batch);
    }
}

#[test]
#[ignore = "needs xz"]
fn each_recording_has_its_cause_with_and_without_the_onset() {
    for_each_recording(|name, label, batch| {
        let mut recording = recording(batch).unwrap();
        let Period { start, end } = recording.period;
        let onsets = match label["onset"].as_i64() {
            Some(onset) => vec![onset * SECOND],
            None => (1..12)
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
            let kinds = label["kinds"].as_array().unwrap();
            assert!(kinds.contains(&json!(cause.kind)), "{text}");
            assert!(
                cause.confidence > 0.7 && incident.causes.len() == 1,
                "{text}"
            );
            match name {
                "slow-instance" => assert_contains(&cause.subject, "orders-b"),
                "table-lock" => assert_contains(&cause.subject, "SELECT name FROM customers"),
                _ => {}
            }
        }
    });
}

#[test]
#[ignore = "needs xz"]
fn each_recorded_fault_opens_one_incident() {
    for_each_recording(|name, label, batch| {
        for [gateway, others] in [[0, 0], [12, 12], [0, 60], [60, 0]] {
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
