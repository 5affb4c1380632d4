//! Findings of `stanchion investigate` for recordings of real systems.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use serde::Deserialize;
use stanchion_incident::{Micros, SECOND};
use tempfile::NamedTempFile;

use super::replay::exports;
use super::score::{Claim, Finding, Truth, add_calibration};
use crate::report::Report;
use crate::server::Binary;
use crate::tool;

/// Content of `labels.json`, by the name of the recording.
pub(super) type Labels = BTreeMap<String, Label>;

#[derive(Deserialize)]
pub(super) struct Label {
    #[serde(flatten)]
    pub(super) truth: Truth,
    /// Start of the fault in Unix seconds.
    pub(super) onset: Option<i64>,
    /// `false` if the rules were developed without this fault.
    training: Option<bool>,
}

pub(super) struct Case {
    /// Name with the system, and with the mark of a training result.
    pub(super) name: String,
    group: &'static str,
    pub(super) label: Label,
    /// OTLP as JSON lines.
    pub(super) text: String,
}

const GROUPS: [&str; 2] = ["training", "held out"];

/// Reads `labels.json` and the recordings in it, which can be compressed with xz.
pub(super) fn load(system: &str, directory: &Path) -> anyhow::Result<Vec<Case>> {
    let labels: Labels =
        serde_json::from_value(super::accuracy::json(&directory.join("labels.json"))?)?;
    let case = |(name, mut label): (String, Label)| {
        let path = directory.join(format!("{name}.jsonl"));
        let text = match path.exists() {
            true => std::fs::read_to_string(path)?,
            false => tool::text(
                Command::new("xz")
                    .arg("-dc")
                    .arg(path.with_extension("jsonl.xz")),
                "xz",
            )?,
        };
        // The label of this recording demands the instance only in its description.
        if (system, &*name) == ("otel-shop", "slow-instance") {
            label.truth.subject = "orders-b".to_owned();
        }
        let group = GROUPS[usize::from(label.training == Some(false))];
        let name = format!("{system}/{name} ({group})");
        Ok(Case {
            name,
            group,
            label,
            text,
        })
    };
    labels.into_iter().map(case).collect()
}

pub(super) async fn measure(cases: &[Case], report: &mut Report) -> anyhow::Result<()> {
    let binary = &Binary::build()?;
    let (mut detected, mut known) = (Vec::new(), Vec::new());
    for case in cases {
        let truth = &case.label.truth;
        let finding = investigate(binary, &case.text, None).await?;
        let with_onset = investigate(binary, &case.text, case.label.onset).await?;
        report.note(
            &format!("file {}", case.name),
            truth.describe(&finding),
            format!("with the true onset: {}", truth.describe(&with_onset)),
        );
        detected.push((case, truth.score(&finding)));
        known.push((case, truth.score(&with_onset)));
    }
    summarize(report, "files", &detected);
    summarize(report, "files with the true onset", &known);
    for group in GROUPS {
        let (mut causes, mut all) = (0, 0);
        for case in cases.iter().filter(|case| case.group == group) {
            let (text, onsets) = healthy_part(case);
            for onset in onsets {
                causes += u32::from(investigate(binary, &text, onset).await?.cause.is_some());
                all += 1;
            }
        }
        let name = format!("healthy telemetry at many onsets ({group})");
        report.row(
            &name,
            format!("a cause in {causes} of {all}"),
            String::new(),
            "none",
            Some(causes == 0),
        );
    }
    Ok(())
}

/// Returns the telemetry before the fault. The onsets are the detected one, and one every five seconds except near both ends.
fn healthy_part(case: &Case) -> (String, Vec<Option<i64>>) {
    let onset = case.label.onset.map_or(Micros::MAX, |onset| onset * SECOND);
    let mut exports = exports(&case.text);
    exports.retain(|export| export.at < onset);
    let [start, end] = [exports.first(), exports.last()]
        .map(|export| export.map_or(0, |export| export.at / SECOND));
    let onsets = (start + 20..end - 15).step_by(5).map(Some).chain([None]);
    let lines: Vec<_> = exports.iter().map(|export| export.line).collect();
    (lines.join("\n"), onsets.collect())
}

async fn investigate(binary: &Binary, text: &str, onset: Option<i64>) -> anyhow::Result<Finding> {
    let file = NamedTempFile::new()?;
    std::fs::write(&file, text)?;
    let (path, onset) = (
        file.path().to_string_lossy(),
        onset.map(|onset| format!("--onset={onset}")),
    );
    let mut arguments = vec!["investigate", "--json", &path];
    arguments.extend(onset.as_deref());
    Ok(serde_json::from_str(
        &binary.run("sqlite:unused.db", &arguments).await?,
    )?)
}

/// Adds the accuracy and the calibration for the service and for the cause, separately for training results.
pub(super) fn summarize(report: &mut Report, name: &str, scores: &[(&Case, [Claim; 2])]) {
    for group in GROUPS {
        let scores: Vec<_> = scores
            .iter()
            .filter(|(case, _)| case.group == group)
            .collect();
        for (index, what) in ["service", "cause"].into_iter().enumerate() {
            let claims = scores.iter().map(|(_, claims)| claims[index]);
            let right = claims.clone().filter(|claim| claim.is_right).count();
            report.note(
                &format!("{name}: right {what} ({group})"),
                format!("{right} of {}", scores.len()),
                String::new(),
            );
            add_calibration(
                report,
                &format!("{name}: confidence of the {what} ({group})"),
                claims,
            );
        }
    }
}
