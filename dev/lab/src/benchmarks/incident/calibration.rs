//! Compares the confidence that the binary reports with the share of its findings that are right.

use std::collections::BTreeMap;

use super::score::{About, Claim, Confidence};
use crate::report::Report;

/// Claims of all parts of the benchmark.
#[derive(Default)]
pub(super) struct Calibration {
    /// Names of the sets of cases, in the order of their first claim.
    sets: Vec<String>,
    classes: BTreeMap<(About, String), Class>,
}

/// Claims with the same strength of evidence.
#[derive(Default)]
struct Class {
    confidences: Vec<f64>,
    /// Whether each claim is right, by the name of its set.
    results: BTreeMap<String, Vec<bool>>,
}

impl Calibration {
    /// Counts claims. Those without a cause have no confidence, and are left out.
    pub(super) fn add<'a>(&mut self, set: &str, claims: impl IntoIterator<Item = &'a Claim>) {
        if !self.sets.iter().any(|known| known == set) {
            self.sets.push(set.to_owned());
        }
        for claim in claims {
            if let Some(confidence) = &claim.confidence {
                let class = self
                    .classes
                    .entry((claim.about, confidence.class()))
                    .or_default();
                class.confidences.push(confidence.value);
                class
                    .results
                    .entry(set.to_owned())
                    .or_default()
                    .push(claim.is_right);
            }
        }
    }

    pub(super) fn table(&self) -> String {
        let header =
            ["claim", "strength of the evidence", "reported confidence"].map(str::to_owned);
        let rows = self.classes.iter().map(|((about, strength), class)| {
            let [min, max] = [f64::min, f64::max].map(|pick| {
                class
                    .confidences
                    .iter()
                    .copied()
                    .reduce(pick)
                    .unwrap_or_default()
            });
            let reported = if min < max {
                format!("{min:.2} to {max:.2}")
            } else {
                format!("{min:.2}")
            };
            let counts = self.sets.iter().map(|set| {
                class.results.get(set).map_or_else(String::new, |results| {
                    let right = results.iter().filter(|is_right| **is_right).count();
                    format!("{right} of {}", results.len())
                })
            });
            [about.name().to_owned(), strength.clone(), reported]
                .into_iter()
                .chain(counts)
                .collect()
        });
        let table = super::table([[&header, &self.sets[..]].concat()].into_iter().chain(rows));
        format!(
            "Each cell says how many of the findings with that strength of evidence are right.\n\n{table}"
        )
    }
}

/// Adds a row that says whether high confidence is reliable, and whether most right claims have it.
pub(super) fn add_targets(report: &mut Report, name: &str, claims: &[&Claim]) {
    let count = |matches: fn(&Confidence, bool) -> bool| {
        let matches = |claim: &&&Claim| {
            claim
                .confidence
                .as_ref()
                .is_some_and(|confidence| matches(confidence, claim.is_right))
        };
        claims.iter().filter(matches).count()
    };
    let high = count(|confidence, _| confidence.is_high());
    let right = count(|_, is_right| is_right);
    let both = count(|confidence, is_right| confidence.is_high() && is_right);
    report.row(
        name,
        format!("{both} of {high} with high confidence are right"),
        format!("{both} of {right} right ones have high confidence"),
        "≥ 9 of 10; most",
        Some(both * 10 >= high * 9 && both * 2 > right),
    );
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::super::score::Truth;
    use super::*;

    #[test]
    fn claims_are_counted_by_strength_and_set() -> anyhow::Result<()> {
        let truth: Truth = from_value(json!({"service": "a", "kinds": ["errors"]}))?;
        let mut calibration = Calibration::default();
        for (set, kind) in [("old", "errors"), ("old", "slow-code"), ("new", "errors")] {
            let cause = json!({"service": "a", "kind": kind, "subject": "", "confidence": 0.8, "strength": "direct", "service_confidence": 0.9});
            calibration.add(set, &truth.score(&from_value(json!({"cause": cause}))?));
        }
        calibration.add("new", &truth.score(&from_value(json!({}))?));
        let table = calibration.table();
        let expected = "| old | new |\n|---|---|---|---|---|\n\
            | service | above 0.7 | 0.90 | 2 of 2 | 1 of 1 |\n\
            | cause | direct | 0.80 | 1 of 2 | 1 of 1 |\n";
        assert!(table.ends_with(expected), "{table}");
        Ok(())
    }
}
