//! Public cases, by the definitions of RCAEval.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use serde::Serialize;
use serde_json::Value;
use stanchion_kernel::{Clock, Timestamp};
use tempfile::TempDir;

use super::datasets::{Telemetry, nezha, petshop};
use super::score::investigate;
use super::{Micros, SECOND, read_json};
use crate::report::Report;
use crate::server::Binary;
use crate::tool;

/// Name, and the targets for Avg@5 and AC@1.
const SETS: [(&str, f64, f64); 7] = [
    ("Train Ticket", 0.9, 0.8),
    ("PetShop train latency", 0.65, 0.0),
    ("PetShop train availability", 0.65, 0.0),
    ("PetShop train with both metrics", 0.65, 0.0),
    ("PetShop test latency", 0.65, 0.0),
    ("PetShop test availability", 0.65, 0.0),
    ("PetShop test with both metrics", 0.65, 0.0),
];
const ONSETS: [&str; 3] = ["true onset", "onset 60 s late", "estimated onset"];

/// An entry of `labels.json` in the directory of the converted files.
#[derive(Serialize)]
struct Case {
    set: String,
    /// Name of the file.
    file: String,
    /// Name of the file for `--baseline`.
    baseline: String,
    /// Start of the fault in Unix seconds.
    onset: i64,
    /// The true service.
    service: String,
}

struct Ranked {
    set: String,
    onset: &'static str,
    /// Place of the true service from 0.
    place: Option<usize>,
    baro_place: Option<usize>,
    seconds: f64,
}

/// Converts and investigates the cases. Only one case at a time is in memory.
struct Run<'a> {
    binary: &'a Binary,
    directory: &'a Path,
    /// Baselines by the name of their file.
    baselines: BTreeMap<String, Telemetry>,
    cases: Vec<Case>,
    results: Vec<Ranked>,
}

/// Writes the converted files to `directory`, and scores the binary on them.
pub(super) async fn measure(
    binary: &Binary,
    directory: &Path,
    report: &mut Report,
) -> anyhow::Result<()> {
    let Some(data) = super::data() else {
        report.note(
            "public cases",
            "not measured: STANCHION_DATA is not set".to_owned(),
            String::new(),
        );
        return Ok(());
    };
    std::fs::create_dir_all(directory)?;
    let mut run = Run {
        binary,
        directory,
        baselines: BTreeMap::new(),
        cases: Vec::new(),
        results: Vec::new(),
    };
    run.train_ticket(&data.join("nezha-train-ticket-2023-01-29"))
        .await?;
    for (traffic, part, count) in [
        ("low", "train", 8),
        ("high", "train", 8),
        ("low", "test", 18),
    ] {
        for number in 0..count {
            run.petshop(&data.join("petshop"), traffic, part, number)
                .await?;
        }
    }
    std::fs::write(
        directory.join("labels.json"),
        serde_json::to_string_pretty(&run.cases)?,
    )?;
    let results = run.results;
    add_accuracy(report, &results);
    add_petshop_test(report, &results);
    let slowest = results
        .iter()
        .map(|result| result.seconds)
        .fold(0.0, f64::max);
    report.note(
        "public cases: slowest run, including reading the files",
        format!("{slowest:.1} s"),
        String::new(),
    );
    Ok(())
}

/// Counts the first places in the 18 cases of `low_traffic/test`.
fn add_petshop_test(report: &mut Report, results: &[Ranked]) {
    for (input, sets) in [
        ("the symptom's metric", &SETS[4..6]),
        ("both metrics", &SETS[6..]),
    ] {
        let results = results.iter().filter(|result| {
            result.onset == ONSETS[0] && sets.iter().any(|(set, ..)| *set == result.set)
        });
        let first = results
            .clone()
            .filter(|result| result.place == Some(0))
            .count();
        let baro = results
            .clone()
            .filter(|result| result.baro_place == Some(0))
            .count();
        report.row(
            &format!("PetShop `low_traffic/test` with {input}, true onset (training)"),
            format!("ranked first in {first} of {}", results.count()),
            format!("BARO: {baro}"),
            "≥ 16",
            Some(first >= 16),
        );
    }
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

impl Run<'_> {
    async fn train_ticket(&mut self, day: &Path) -> anyhow::Result<()> {
        let unpack = |name: &str| {
            let directory = TempDir::new()?;
            let mut tar = Command::new("tar");
            tar.arg("xf")
                .arg(day.join(name))
                .arg("-C")
                .arg(directory.path());
            tool::text(&mut tar, "tar").map(|_| directory)
        };
        let faults = unpack("faults.tar.xz")?;
        let normal = unpack("normal.tar.xz")?;
        let case = |fault: &Value| {
            let time = fault["inject_time"].as_str()?.replace(' ', "T");
            let kind = fault["inject_type"].as_str()?;
            Some(Case {
                set: SETS[0].0.to_owned(),
                file: format!("train-ticket-{}-{kind}.jsonl", time.replace(':', "")),
                baseline: "train-ticket-baseline.jsonl".to_owned(),
                onset: format!("{time}Z").parse::<Timestamp>().ok()?.as_micros() / SECOND,
                service: nezha::service(fault["inject_pod"].as_str()?),
            })
        };
        let hours: BTreeMap<String, Vec<Value>> = read_json(&day.join("fault_list.json"))?;
        for fault in hours.values().flatten() {
            let case = case(fault).context("invalid fault")?;
            let telemetry = nezha::read(faults.path(), Some(case.onset * SECOND))?;
            self.rank(case, &telemetry, || nezha::read(normal.path(), None))
                .await?;
        }
        Ok(())
    }

    /// Investigates a case with only the metric of its alert, and with both metrics.
    async fn petshop(
        &mut self,
        data: &Path,
        traffic: &str,
        part: &str,
        number: u32,
    ) -> anyhow::Result<()> {
        let scenario = data.join(format!("{traffic}_traffic"));
        let issue = format!("{part}/issue_{number}");
        let label: Value = read_json(&scenario.join(&issue).join("target.json"))?;
        let symptom = label["target"]["metric"].as_str().context("no metric")?;
        let onset = label["target"]["timestamp"].as_f64().context("no time")? as i64;
        let service = label["root_cause"]["node"].as_str().context("no cause")?;
        for (input, symptoms) in [
            (symptom, &[symptom][..]),
            ("with both metrics", &["latency", "availability"]),
        ] {
            let metrics = symptoms.join("-");
            let case = Case {
                set: format!("PetShop {part} {input}"),
                file: format!("petshop-{traffic}-{part}-{number}-{metrics}.jsonl"),
                baseline: format!("petshop-{traffic}-baseline-{metrics}.jsonl"),
                onset,
                service: service.to_owned(),
            };
            let read = |directory| petshop::read(&scenario, directory, symptoms);
            self.rank(case, &read(&issue)?, || read("noissue")).await?;
        }
        Ok(())
    }

    async fn rank(
        &mut self,
        case: Case,
        telemetry: &Telemetry,
        read_baseline: impl FnOnce() -> anyhow::Result<Telemetry>,
    ) -> anyhow::Result<()> {
        let [file, baseline_file] =
            [&case.file, &case.baseline].map(|name| self.directory.join(name));
        std::fs::write(&file, telemetry.to_otlp())?;
        if !self.baselines.contains_key(&case.baseline) {
            let baseline = read_baseline()?;
            std::fs::write(&baseline_file, baseline.to_otlp())?;
            self.baselines.insert(case.baseline.clone(), baseline);
        }
        let clock = Clock::system();
        for (name, onset) in ONSETS
            .into_iter()
            .zip([Some(case.onset), Some(case.onset + 60), None])
        {
            let started = clock.monotonic();
            let finding = investigate(self.binary, &file, Some(&baseline_file), onset).await?;
            let seconds = (clock.monotonic() - started).as_secs_f64();
            let estimate = finding.onset.context("no onset")?.as_micros();
            let onset = onset.map_or(estimate, |onset| onset * SECOND);
            let baro = rank_by_baro(&self.baselines[&case.baseline], telemetry, onset);
            self.results.push(Ranked {
                set: case.set.clone(),
                onset: name,
                place: finding
                    .services
                    .iter()
                    .position(|service| *service == case.service),
                baro_place: baro.iter().position(|service| *service == case.service),
                seconds,
            });
        }
        self.cases.push(case);
        Ok(())
    }
}

/// Ranks the services by their metric with the highest score.
fn rank_by_baro<'a>(baseline: &Telemetry, case: &'a Telemetry, onset: Micros) -> Vec<&'a str> {
    let mut scores = Vec::new();
    for (series, points) in &case.gauges {
        let earlier = points.iter().filter(|(at, _)| *at < onset);
        let before = baseline
            .gauges
            .get(series)
            .into_iter()
            .flatten()
            .chain(earlier);
        let after = points.iter().filter(|(at, _)| *at >= onset);
        let score = baro(
            before.map(|(_, value)| *value).collect(),
            &after.map(|(_, value)| *value).collect::<Vec<_>>(),
        );
        scores.extend(score.map(|score| (score, series.service.as_str())));
    }
    scores.sort_by(|one, other| other.0.total_cmp(&one.0));
    let mut seen = BTreeSet::new();
    let services = scores.into_iter().map(|(_, service)| service);
    services.filter(|service| seen.insert(*service)).collect()
}

/// Returns the score of BARO (Pham, Ha and Zhang, FSE 2024).
fn baro(mut before: Vec<f64>, after: &[f64]) -> Option<f64> {
    before.sort_by(f64::total_cmp);
    let quartile = |number: usize| before.get(before.len() * number / 4);
    let range = Some(quartile(3)? - quartile(1)?).filter(|range| *range > 0.0);
    Some((after.iter().copied().reduce(f64::max)? - quartile(2)?) / range.unwrap_or(1.0))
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
