//! Comparison of findings with the injected faults.

use std::path::Path;

use anyhow::Context as _;
use serde::Deserialize;
use stanchion_kernel::Timestamp;

use crate::server::Binary;

/// An injected fault.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Truth {
    /// `None` for a healthy system.
    pub(super) service: Option<String>,
    /// Acceptable kinds of the cause.
    pub(super) kinds: Vec<String>,
    /// A second fault at the same time.
    pub(super) also: Option<Box<Truth>>,
}

/// The JSON of an incident. The types are loose, so that `LAB_SERVER_BINARY` can name another
/// version.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Finding {
    pub(super) title: String,
    pub(super) onset: Option<Timestamp>,
    pub(super) cause: Option<Cause>,
    causes: Vec<Cause>,
    /// Services by their rank.
    pub(super) services: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Cause {
    kind: String,
    service: String,
    confidence_level: String,
}

/// A finding compared with the truth.
pub(super) struct Score {
    pub(super) has_service: bool,
    /// Whether both the service and the kind are right.
    pub(super) is_right: bool,
    pub(super) is_confidently_wrong: bool,
}

/// Runs `stanchion investigate` on a file. The onset is in Unix seconds.
pub(super) async fn investigate(
    binary: &Binary,
    file: &Path,
    baseline: Option<&Path>,
    onset: Option<i64>,
) -> anyhow::Result<Finding> {
    let file = file.to_string_lossy();
    let baseline = baseline.map(|path| format!("--baseline={}", path.display()));
    let onset = onset.map(|onset| format!("--onset={onset}"));
    let mut arguments = vec!["investigate", "--json", &file];
    arguments.extend(baseline.iter().chain(&onset).map(String::as_str));
    let json = binary.run("sqlite:unused.db", &arguments).await;
    Ok(serde_json::from_str(
        &json.with_context(|| arguments.join(" "))?,
    )?)
}

impl Truth {
    fn faults(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(self.also.as_deref())
    }

    fn has_service(&self, cause: &Cause) -> bool {
        self.service.as_ref() == Some(&cause.service)
    }

    fn is(&self, cause: &Cause) -> bool {
        self.has_service(cause) && self.kinds.contains(&cause.kind)
    }

    /// Scores the service and the cause. Of two faults, either may come first.
    pub(super) fn score(&self, finding: &Finding) -> Score {
        let cause = finding.cause.as_ref();
        let any = |matches: fn(&Self, &Cause) -> bool| {
            cause.map_or(self.service.is_none(), |cause| {
                self.faults().any(|fault| matches(fault, cause))
            })
        };
        let is_right = any(Self::is);
        let is_high = cause.is_some_and(|cause| cause.confidence_level == "high");
        Score {
            has_service: any(Self::has_service),
            is_right,
            is_confidently_wrong: is_high && !is_right,
        }
    }

    /// Describes a finding for a table. A wrong one is bold, and says what the binary named.
    pub(super) fn describe(&self, finding: &Finding) -> String {
        let mut text = match (&finding.cause, self.score(finding).is_right) {
            (_, true) => "right".to_owned(),
            (Some(cause), false) => format!("**{} in {}**", cause.kind, cause.service),
            (None, false) => "**no cause**".to_owned(),
        };
        let Some(cause) = &finding.cause else {
            return text;
        };
        text += &format!(" ({})", cause.confidence_level);
        if self.also.is_some() {
            let is_named = |fault: &&Self| {
                finding
                    .causes
                    .iter()
                    .chain([cause])
                    .any(|cause| fault.is(cause))
            };
            text += &format!(", {} of 2 named", self.faults().filter(is_named).count());
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_cause_is_right_only_with_the_service_and_kind_of_one_fault() -> anyhow::Result<()> {
        let also = json!({"service": "b", "kinds": ["slowdown"]});
        let truth: Truth = from_value(json!({"service": "a", "kinds": ["errors"], "also": also}))?;
        for (service, kind, expected) in [
            ("a", "errors", [true, true]),
            ("b", "slowdown", [true, true]),
            ("b", "errors", [true, false]),
            ("c", "errors", [false, false]),
        ] {
            let cause = json!({"service": service, "kind": kind, "confidence_level": "high"});
            let score = truth.score(&from_value(json!({"cause": cause}))?);
            assert_eq!([score.has_service, score.is_right], expected, "{cause}");
        }
        assert_eq!(truth.describe(&Finding::default()), "**no cause**");
        Ok(())
    }
}
