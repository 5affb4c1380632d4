//! Comparison of findings with the injected faults.

use std::path::Path;

use anyhow::Context as _;
use serde::Deserialize;
use stanchion_kernel::Timestamp;

use crate::server::Binary;

/// A confidence above this value is high, and can start an automatic mitigation.
const HIGH: f64 = 0.7;

/// An injected fault.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Truth {
    /// `None` for a healthy system.
    pub(super) service: Option<String>,
    /// Acceptable kinds of the cause.
    pub(super) kinds: Vec<String>,
    /// Text that the subject of the cause must contain.
    #[serde(default)]
    pub(super) subject: String,
    /// A second fault at the same time.
    pub(super) also: Option<Box<Truth>>,
}

/// The JSON of an incident. The types are loose, so that `LAB_SERVER_BINARY` can name another version.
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
    subject: String,
    confidence: f64,
    confidence_level: Option<String>,
    strength: Option<String>,
    service_confidence: f64,
    service_strength: Option<String>,
}

/// The two parts of a finding, which have separate confidences.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum About {
    Service,
    Cause,
}

/// A statement about the service or the cause.
#[derive(Clone, Debug)]
pub(super) struct Claim {
    pub(super) about: About,
    /// `None` for "no cause".
    pub(super) confidence: Option<Confidence>,
    pub(super) is_right: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Confidence {
    pub(super) value: f64,
    strength: Option<String>,
}

impl About {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Service => "service",
            Self::Cause => "cause",
        }
    }
}

impl Claim {
    pub(super) fn is_confidently_wrong(&self) -> bool {
        !self.is_right && self.confidence.as_ref().is_some_and(Confidence::is_high)
    }
}

impl Confidence {
    pub(super) fn is_high(&self) -> bool {
        self.value > HIGH
    }

    /// Returns the strength of the evidence, or a range of the confidence if the binary reports no strength.
    pub(super) fn class(&self) -> String {
        let side = if self.is_high() { "above" } else { "up to" };
        self.strength
            .clone()
            .unwrap_or_else(|| format!("{side} {HIGH}"))
    }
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
        self.has_service(cause)
            && self.kinds.contains(&cause.kind)
            && cause.subject.contains(&self.subject)
    }

    /// Scores the service and the cause. Of two faults, either may come first.
    pub(super) fn score(&self, finding: &Finding) -> [Claim; 2] {
        let cause = finding.cause.as_ref();
        let claim = |about, confidence, matches: fn(&Self, &Cause) -> bool| Claim {
            about,
            confidence,
            is_right: cause.map_or(self.service.is_none(), |cause| {
                self.faults().any(|fault| matches(fault, cause))
            }),
        };
        let of_service = cause.map(|cause| Confidence {
            value: cause.service_confidence,
            strength: cause.service_strength.clone(),
        });
        let of_cause = cause.map(|cause| Confidence {
            value: cause.confidence,
            strength: cause.strength.clone(),
        });
        [
            claim(About::Service, of_service, Self::has_service),
            claim(About::Cause, of_cause, Self::is),
        ]
    }

    /// Describes a finding for a table. A wrong one is bold, and says what the binary named.
    pub(super) fn describe(&self, finding: &Finding) -> String {
        let [_, claim] = self.score(finding);
        let mut text = match (&finding.cause, claim.is_right) {
            (_, true) => "right".to_owned(),
            (Some(cause), false) => format!("**{} in {}**", cause.kind, cause.service),
            (None, false) => "**no cause**".to_owned(),
        };
        let Some(cause) = &finding.cause else {
            return text;
        };
        let number = format!("{:.2}", cause.confidence);
        text += &format!(" ({})", cause.confidence_level.as_ref().unwrap_or(&number));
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
    fn a_cause_is_right_only_with_the_service_kind_and_subject_of_one_fault() -> anyhow::Result<()>
    {
        let also = json!({"service": "b", "kinds": ["slow-instance"], "subject": "b-2"});
        let truth: Truth = from_value(json!({"service": "a", "kinds": ["errors"], "also": also}))?;
        for (service, kind, subject, expected) in [
            ("a", "errors", "", [true, true]),
            ("b", "slow-instance", "b-2", [true, true]),
            ("b", "slow-instance", "b-1", [true, false]),
            ("b", "errors", "b-2", [true, false]),
            ("c", "errors", "", [false, false]),
        ] {
            let cause = json!({"service": service, "kind": kind, "subject": subject, "confidence": 0.9, "service_confidence": 0.9});
            let claims = truth.score(&from_value(json!({"cause": cause}))?);
            assert_eq!(claims.map(|claim| claim.is_right), expected, "{cause}");
        }
        assert_eq!(truth.describe(&Finding::default()), "**no cause**");
        Ok(())
    }
}
