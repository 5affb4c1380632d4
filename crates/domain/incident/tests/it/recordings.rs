//! Recordings of real OpenTelemetry SDKs. They are read only if `STANCHION_DATA` is set.

use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;
use stanchion_incident::ingest::files::{Recording, Sources};
use stanchion_incident::*;
use stanchion_testkit::{TempDir, assert_contains};

#[test]
#[ignore = "needs xz"]
fn each_recording_has_its_cause_with_and_without_the_onset() {
    let Some(data) = std::env::var_os("STANCHION_DATA").map(PathBuf::from) else {
        return;
    };
    let (data, directory) = (data.join("rca/otel-shop"), TempDir::new().unwrap());
    let labels: Value =
        serde_json::from_slice(&std::fs::read(data.join("labels.json")).unwrap()).unwrap();
    for (name, label) in labels.as_object().unwrap() {
        let (path, packed) = (
            directory.path().join("a.jsonl"),
            data.join(format!("{name}.jsonl.xz")),
        );
        let text = Command::new("xz").arg("-dc").arg(packed).output().unwrap();
        std::fs::write(&path, text.stdout).unwrap();
        let mut recording = Recording::load(&Sources {
            paths: vec![path],
            ..Sources::default()
        })
        .unwrap();
        let Period { start, end } = recording.period;
        let onsets = match label["onset"].as_i64() {
            Some(onset) => vec![onset * SECOND],
            None => (1..12)
                .map(|step| start + (end - start) / 12 * step)
                .collect(),
        };
        for onset in onsets.into_iter().map(Some).chain([None]) {
            recording.onset = onset;
            let question = recording.question(Detector::default());
            let incident = investigate(&recording.window, &question, Slo::default());
            let (cause, text) = (
                serde_json::to_value(&incident.cause).unwrap(),
                report::plain(&incident),
            );
            assert_eq!(cause["service"], label["service"], "{name}: {text}");
            let Some(found) = incident.cause else {
                continue;
            };
            assert!(
                label["kinds"].as_array().unwrap().contains(&cause["kind"]),
                "{name}: {text}"
            );
            assert!(
                found.confidence > 0.7 && incident.causes.len() == 1,
                "{name}: {text}"
            );
            match name.as_str() {
                "slow-instance" => assert_contains(&found.subject, "orders-b"),
                "table-lock" => assert_contains(&found.subject, "SELECT name FROM customers"),
                _ => {}
            }
        }
    }
}
