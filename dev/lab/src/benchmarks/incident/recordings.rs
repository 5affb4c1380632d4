//! Findings of `stanchion investigate` for recordings of real systems.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use futures_util::future::{try_join, try_join_all};
use serde::Deserialize;
use tempfile::NamedTempFile;

use super::replay::exports;
use super::score::{Finding, Score, Truth, investigate};
use super::{Micros, SECOND, system};
use crate::report::Report;
use crate::server::Binary;
use crate::tool;

/// Number of draws on which the rules may be tuned.
const TRAINING_DRAWS: u32 = 2;

/// An entry of `labels.json`.
#[derive(Deserialize)]
pub(super) struct Label {
    #[serde(flatten)]
    pub(super) truth: Truth,
    /// Start of the fault in Unix seconds.
    pub(super) onset: Option<i64>,
}

pub(super) struct Case {
    fault: String,
    /// `None` for a recording of `otel-shop`.
    pub(super) draw: Option<u32>,
    pub(super) label: Label,
    path: PathBuf,
}

/// Recordings that are summarized together.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    Shop,
    Training,
    HeldOut,
}

/// A finding for a recording, compared with its label.
pub(super) struct Scored {
    fault: String,
    draw: Option<u32>,
    group: Group,
    finding: String,
    score: Score,
}

impl Group {
    fn name(self) -> &'static str {
        match self {
            Self::Shop => "otel-shop (training)",
            Self::Training => "training draws",
            Self::HeldOut => "held-out draws",
        }
    }
}

impl Case {
    /// Reads the OTLP JSON lines, which can be compressed with xz.
    pub(super) fn text(&self) -> anyhow::Result<String> {
        if self.path.exists() {
            return Ok(std::fs::read_to_string(&self.path)?);
        }
        let compressed = self.path.with_extension("jsonl.xz");
        tool::text(Command::new("xz").arg("-dc").arg(compressed), "xz")
    }

    pub(super) fn score(&self, finding: &Finding) -> Scored {
        self.compare(&self.label.truth, finding)
    }

    fn compare(&self, truth: &Truth, finding: &Finding) -> Scored {
        Scored {
            fault: self.fault.clone(),
            draw: self.draw,
            group: match self.draw {
                None => Group::Shop,
                Some(..=TRAINING_DRAWS) => Group::Training,
                Some(_) => Group::HeldOut,
            },
            finding: truth.describe(finding),
            score: truth.score(finding),
        }
    }
}

/// Lists the recordings in the `labels.json` of a directory.
pub(super) fn load(directory: &Path, draw: Option<u32>) -> anyhow::Result<Vec<Case>> {
    let labels: BTreeMap<String, Label> = super::read_json(&directory.join("labels.json"))?;
    let case = |(fault, mut label): (String, Label)| {
        // These labels name causes for which the investigator only shows the place.
        match (draw, fault.as_str()) {
            (None, "slow-instance" | "leak") => label.truth.kinds.push("slowdown".to_owned()),
            (None, "service-down") => label.truth.kinds.push("failed-calls".to_owned()),
            _ => {}
        }
        let path = directory.join(format!("{fault}.jsonl"));
        Case {
            fault,
            draw,
            label,
            path,
        }
    };
    Ok(labels.into_iter().map(case).collect())
}

pub(super) async fn measure(
    binary: &Binary,
    cases: &[Case],
    report: &mut Report,
) -> anyhow::Result<()> {
    let mut detected = Vec::new();
    let mut known = Vec::new();
    for case in cases {
        let text = case.text()?;
        let file = temporary(&text)?;
        let run = |onset| investigate(binary, file.path(), None, onset);
        let (finding, with_onset) = try_join(run(None), run(case.label.onset)).await?;
        detected.push(case.score(&finding));
        known.push(case.score(&with_onset));
    }
    summarize(report, "files", &detected);
    summarize(report, "files with the true onset", &known);
    report.section("All draws", &draws(&detected));
    Ok(())
}

pub(super) async fn measure_healthy(
    binary: &Binary,
    cases: &[Case],
    report: &mut Report,
) -> anyhow::Result<()> {
    let mut results = Vec::new();
    for case in cases {
        let (text, onsets) = healthy_part(&case.text()?, case.label.onset);
        let file = temporary(&text)?;
        let runs = onsets
            .into_iter()
            .map(|onset| investigate(binary, file.path(), None, onset));
        let findings = try_join_all(runs).await?;
        results.extend(
            findings
                .iter()
                .map(|finding| case.compare(&Truth::default(), finding)),
        );
    }
    for (group, results) in by_group(&results) {
        let wrong = count(&results, |score| !score.is_right);
        let high = count(&results, |score| score.is_confidently_wrong);
        report.row(
            &format!("healthy telemetry at many onsets, {}", group.name()),
            format!("a cause in {wrong} of {}", results.len()),
            format!("{high} with high confidence"),
            "none",
            Some(wrong == 0),
        );
    }
    Ok(())
}

/// Returns the telemetry before the fault. The onsets are the detected one, and one every five
/// seconds except near both ends.
fn healthy_part(text: &str, onset: Option<i64>) -> (String, Vec<Option<i64>>) {
    let onset = onset.map_or(Micros::MAX, |onset| onset * SECOND);
    let mut exports = exports(text);
    exports.retain(|export| export.at < onset);
    let [start, end] = [exports.first(), exports.last()]
        .map(|export| export.map_or(0, |export| export.at / SECOND));
    let onsets = (start + 20..end - 15).step_by(5).map(Some).chain([None]);
    let lines: Vec<_> = exports.iter().map(|export| export.line).collect();
    (lines.join("\n"), onsets.collect())
}

fn temporary(text: &str) -> anyhow::Result<NamedTempFile> {
    let file = NamedTempFile::new()?;
    std::fs::write(&file, text)?;
    Ok(file)
}

fn count(results: &[&Scored], matches: fn(&Score) -> bool) -> usize {
    results
        .iter()
        .filter(|result| matches(&result.score))
        .count()
}

fn by_group(results: &[Scored]) -> BTreeMap<Group, Vec<&Scored>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for result in results {
        groups.entry(result.group).or_default().push(result);
    }
    groups
}

/// Adds the accuracy, separately for training results.
pub(super) fn summarize(report: &mut Report, mode: &str, results: &[Scored]) {
    for (group, results) in by_group(results) {
        let name = format!("{mode}, {}", group.name());
        let all = results.len();
        let right_services = count(&results, |score| score.has_service);
        let right = count(&results, |score| score.is_right);
        let high = count(&results, |score| score.is_confidently_wrong);
        let (target, is_enough) = match group {
            Group::Shop => ("all", right == all),
            _ => ("≥ 9 of 10; none", right * 10 >= all * 9),
        };
        report.row(
            &format!("{name}: right finding"),
            format!("{right} of {all}; {high} wrong with high confidence"),
            format!("right service: {right_services} of {all}"),
            target,
            Some(is_enough && high == 0),
        );
    }
}

/// Returns a table with a row for each fault and a column for each draw, and a table for
/// `otel-shop`.
fn draws(results: &[Scored]) -> String {
    let mut text = "These are the findings for files without the onset, with the confidence in the cause. Wrong ones are bold.\n".to_owned();
    let (own, shop): (Vec<_>, Vec<_>) = results.iter().partition(|result| result.draw.is_some());
    for results in [own, shop]
        .into_iter()
        .filter(|results| !results.is_empty())
    {
        let columns: BTreeMap<_, _> = results
            .iter()
            .map(|result| (result.draw, result.group))
            .collect();
        let title = |(draw, group): (&Option<u32>, &Group)| {
            draw.map_or(group.name().to_owned(), |draw| {
                let load = if system::is_busy(draw) {
                    "busy"
                } else {
                    "quiet"
                };
                let set = if *group == Group::HeldOut {
                    "held out"
                } else {
                    "training"
                };
                format!("draw {draw} ({load}, {set})")
            })
        };
        let mut faults = BTreeMap::<_, BTreeMap<_, _>>::new();
        for result in results {
            faults
                .entry(&result.fault)
                .or_default()
                .insert(result.draw, result.finding.clone());
        }
        let header = ["fault".to_owned()]
            .into_iter()
            .chain(columns.iter().map(title));
        let rows = faults.into_iter().map(|(fault, mut findings)| {
            let cells = columns
                .keys()
                .map(|draw| findings.remove(draw).unwrap_or_default());
            [fault.clone()].into_iter().chain(cells).collect()
        });
        text += &format!(
            "\n{}",
            super::table([header.collect()].into_iter().chain(rows))
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn the_table_shows_every_draw_and_marks_the_later_ones_as_held_out() -> anyhow::Result<()> {
        let directory = tempfile::tempdir()?;
        let labels = json!({"outage": {"service": "cart", "kinds": ["errors"], "onset": 1}});
        std::fs::write(directory.path().join("labels.json"), labels.to_string())?;
        let mut results = Vec::new();
        for (draw, kind) in [(2, "errors"), (3, "slowdown")] {
            let cause = json!({"service": "cart", "kind": kind, "confidence_level": "high"});
            results.push(
                load(directory.path(), Some(draw))?[0].score(&from_value(json!({"cause": cause}))?),
            );
        }
        let table = draws(&results);
        let expected = "| fault | draw 2 (busy, training) | draw 3 (quiet, held out) |\n|---|---|---|\n\
            | outage | right (high) | **slowdown in cart** (high) |\n";
        assert!(table.ends_with(expected), "{table}");
        Ok(())
    }
}
