//! Public cases, by the definitions of RCAEval.

use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use serde::Serialize;
use serde_json::Value;
use stanchion_incident::ingest::files::{Recording, Telemetry};
use stanchion_incident::{Detector, SECOND, Slo, investigate};
use stanchion_kernel::{Clock, Timestamp};
use tempfile::TempDir;

use super::datasets;
use super::score::{Claim, Finding, add_calibration};
use crate::report::Report;
use crate::tool;

const SETS: [(&str, f64, f64); 5] = [
    ("Train Ticket", 0.9, 0.8),
    ("PetShop train latency", 0.65, 0.0),
    ("PetShop train availability", 0.65, 0.0),
    ("PetShop test latency", 0.65, 0.0),
    ("PetShop test availability", 0.65, 0.0),
];
const ONSETS: [&str; 3] = ["true onset", "onset 60 s late", "estimated onset"];

struct Case {
    set: String,
    name: String,
    truth: String,
    /// Reads the telemetry. Only one case at a time is in memory.
    read: Box<dyn Fn() -> anyhow::Result<Telemetry>>,
}

#[derive(Serialize)]
struct Ranked {
    set: String,
    case: String,
    onset: &'static str,
    /// Place of the true service from 0.
    place: Option<usize>,
    baro_place: Option<usize>,
    /// Confidence of the service; `None` for "none of these".
    confidence: Option<f64>,
    milliseconds: f64,
}

pub(super) fn measure(report: &mut Report) -> anyhow::Result<()> {
    let Some(data) = super::data() else {
        report.note(
            "public cases",
            "not measured: STANCHION_DATA is not set".to_owned(),
            String::new(),
        );
        return Ok(());
    };
    let (unpacked, mut results) = (TempDir::new()?, Vec::new());
    for case in nezha(&data, unpacked.path())?
        .into_iter()
        .chain(petshop(&data)?)
    {
        results.extend(rank(&case)?);
    }
    add_accuracy(report, &results);
    let claims = results.iter().map(|result| Claim {
        confidence: result.confidence,
        is_right: result.place == Some(0),
    });
    let none = claims
        .clone()
        .filter(|claim| claim.confidence.is_none())
        .count();
    add_calibration(
        report,
        "public cases, all onsets: confidence of the service (training)",
        claims,
    );
    report.note(
        "public cases, all onsets: \"none of these\" (training)",
        format!("{none} of {}", results.len()),
        String::new(),
    );
    let slowest = results
        .iter()
        .map(|result| result.milliseconds)
        .fold(0.0, f64::max);
    report.row(
        "slowest investigation after loading",
        format!("{slowest:.1} ms"),
        String::new(),
        "< 100 ms",
        Some(slowest < 100.0),
    );
    report.data("cases", results)
}

fn add_accuracy(report: &mut Report, results: &[Ranked]) {
    for (set, min_average, min_first) in SETS {
        for onset in ONSETS {
            let results: Vec<_> = results
                .iter()
                .filter(|result| result.set == set && result.onset == onset)
                .collect();
            let [ours, baro] = [
                |result: &&Ranked| result.place,
                |result: &&Ranked| result.baro_place,
            ]
            .map(|place| accuracy(&results.iter().map(place).collect::<Vec<_>>()));
            let text =
                |(first, average): (f64, f64)| format!("Avg@5 {average:.3}, AC@1 {first:.3}");
            let is_met =
                (onset == ONSETS[0]).then_some(ours.0 >= min_first && ours.1 >= min_average);
            let target = is_met
                .map(|_| format!("Avg@5 ≥ {min_average}, AC@1 ≥ {min_first}"))
                .unwrap_or_default();
            let name = format!("{set}, {} cases, {onset} (training)", results.len());
            report.row(
                &name,
                text(ours),
                format!("BARO: {}", text(baro)),
                target.trim_end_matches(", AC@1 ≥ 0"),
                is_met,
            );
        }
    }
}

/// Returns AC@1 and Avg@5.
fn accuracy(places: &[Option<usize>]) -> (f64, f64) {
    let within = |k: usize| {
        places.iter().flatten().filter(|place| **place < k).count() as f64 / places.len() as f64
    };
    (within(1), (1..=5).map(within).sum::<f64>() / 5.0)
}

fn rank(case: &Case) -> anyhow::Result<Vec<Ranked>> {
    let (mut recording, clock) = (Recording::new((case.read)()?)?, Clock::system());
    let onsets = [
        recording.onset,
        recording.onset.map(|onset| onset + 60 * SECOND),
        None,
    ];
    let rank = |(onset, at)| {
        recording.onset = at;
        let question = recording.question(Detector::default());
        let started = clock.monotonic();
        let incident = investigate(&recording.window, &question, Slo::default());
        let milliseconds = (clock.monotonic() - started).as_secs_f64() * 1e3;
        let series = recording
            .window
            .values(&question.baseline)
            .zip(recording.window.values(&question.incident));
        let mut scores: Vec<_> = series
            .filter_map(|((key, before), (_, after))| Some((baro(before, &after)?, &*key.service)))
            .collect();
        scores.sort_by(|one, other| other.0.total_cmp(&one.0));
        let mut seen = std::collections::BTreeSet::new();
        scores.retain(|(_, service)| seen.insert(*service));
        let finding: Finding = serde_json::from_value(serde_json::to_value(&incident)?)?;
        Ok(Ranked {
            set: case.set.clone(),
            case: case.name.clone(),
            onset,
            place: incident
                .services
                .iter()
                .position(|service| *service == case.truth),
            baro_place: scores
                .iter()
                .position(|(_, service)| *service == case.truth),
            confidence: finding.cause.map(|cause| cause.service_confidence()),
            milliseconds,
        })
    };
    ONSETS.into_iter().zip(onsets).map(rank).collect()
}

/// Returns the score of BARO (Pham, Ha and Zhang, FSE 2024).
fn baro(mut before: Vec<f64>, after: &[f64]) -> Option<f64> {
    before.sort_by(f64::total_cmp);
    let quartile = |number: usize| before.get(before.len() * number / 4);
    let range = Some(quartile(3)? - quartile(1)?).filter(|range| *range > 0.0);
    Some((after.iter().copied().reduce(f64::max)? - quartile(2)?) / range.unwrap_or(1.0))
}

fn nezha(data: &Path, unpacked: &Path) -> anyhow::Result<Vec<Case>> {
    let day = data.join("nezha-train-ticket-2023-01-29");
    for part in ["faults", "normal"] {
        std::fs::create_dir(unpacked.join(part))?;
        let archive = day.join(format!("{part}.tar.xz"));
        let mut tar = Command::new("tar");
        tar.arg("xf")
            .arg(archive)
            .arg("-C")
            .arg(unpacked.join(part));
        tool::text(&mut tar, "tar")?;
    }
    let hours = json(&day.join("fault_list.json"))?;
    let case = |fault: &Value| {
        let time = format!("{}Z", fault["inject_time"].as_str()?.replace(' ', "T"));
        let onset = time.parse::<Timestamp>().ok()?.as_micros();
        let unpacked = unpacked.to_owned();
        Some(Case {
            set: SETS[0].0.to_owned(),
            name: format!("{time} {}", fault["inject_type"].as_str()?),
            truth: fault["inject_pod"]
                .as_str()?
                .rsplitn(3, '-')
                .last()?
                .to_owned(),
            read: Box::new(move || datasets::nezha::read(&unpacked, onset)),
        })
    };
    let faults = hours
        .as_object()
        .context("invalid fault list")?
        .values()
        .filter_map(Value::as_array)
        .flatten();
    faults
        .map(case)
        .collect::<Option<_>>()
        .context("invalid fault")
}

fn petshop(data: &Path) -> anyhow::Result<Vec<Case>> {
    let case = |(traffic, part, number): (&str, &str, u32)| {
        let name = format!("{traffic}_traffic/{part}/issue_{number}");
        let scenario = data.join(format!("petshop/{traffic}_traffic"));
        let directory = data.join("petshop").join(&name);
        let file = json(&directory.join("target.json"))?;
        let symptom = file["target"]["metric"]
            .as_str()
            .context("no metric")?
            .to_owned();
        let onset = file["target"]["timestamp"].as_f64().context("no time")?;
        Ok(Case {
            set: format!("PetShop {part} {symptom}"),
            name,
            truth: file["root_cause"]["node"]
                .as_str()
                .context("no cause")?
                .to_owned(),
            read: Box::new(move || datasets::petshop::read(&scenario, &directory, &symptom, onset)),
        })
    };
    let cases = [
        ("low", "train", 8),
        ("high", "train", 8),
        ("low", "test", 18),
    ]
    .into_iter()
    .flat_map(|(traffic, part, count)| (0..count).map(move |number| (traffic, part, number)));
    cases.map(case).collect()
}

pub(super) fn json(path: &Path) -> anyhow::Result<Value> {
    Ok(serde_json::from_slice(&std::fs::read(path).with_context(
        || format!("cannot read {}", path.display()),
    )?)?)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_missing_rank_is_a_miss() {
        assert_eq!(
            super::accuracy(&[Some(0), Some(2), Some(5), None]),
            (0.25, 0.4)
        );
    }
}
