//! Comparison of findings with the injected faults.

use serde::Deserialize;

use crate::report::Report;

/// Confidence from which the server may mitigate a cause by itself.
const CONFIDENT: f64 = 0.7;

/// An injected fault.
#[derive(Debug, Deserialize)]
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

/// The causes in the JSON of an incident. The types are loose, so that `LAB_SERVER_BINARY` can name another version.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Finding {
    pub(super) cause: Option<Cause>,
    #[serde(default)]
    causes: Vec<Cause>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Cause {
    kind: String,
    service: String,
    subject: String,
    confidence: f64,
    service_confidence: Option<f64>,
}

/// A statement about the service or the cause.
#[derive(Clone, Copy, Debug)]
pub(super) struct Claim {
    /// `None` for "none of these".
    pub(super) confidence: Option<f64>,
    pub(super) is_right: bool,
}

impl Cause {
    pub(super) fn service_confidence(&self) -> f64 {
        self.service_confidence.unwrap_or(self.confidence)
    }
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
        let claim = |confidence, matches: fn(&Self, &Cause) -> bool| Claim {
            confidence,
            is_right: cause.map_or(self.service.is_none(), |cause| {
                self.faults().any(|fault| matches(fault, cause))
            }),
        };
        [
            claim(cause.map(Cause::service_confidence), Self::has_service),
            claim(cause.map(|cause| cause.confidence), Self::is),
        ]
    }

    /// Describes a finding, and says whether it is right.
    pub(super) fn describe(&self, finding: &Finding) -> String {
        let verdict = match self.score(finding).map(|claim| claim.is_right) {
            [_, true] => "right",
            [true, false] => "only the service is right",
            [false, false] => "wrong",
        };
        let Some(cause) = &finding.cause else {
            return format!("no cause: {verdict}");
        };
        let (service, kind) = (cause.service_confidence() * 100.0, cause.confidence * 100.0);
        let mut text = format!(
            "{} ({service:.0} %), {} ({kind:.0} %): {verdict}",
            cause.service, cause.kind
        );
        if self.also.is_some() {
            let is_named = |fault: &&Self| {
                finding
                    .causes
                    .iter()
                    .chain([cause])
                    .any(|cause| fault.is(cause))
            };
            text += &format!(
                "; {} of 2 faults named",
                self.faults().filter(is_named).count()
            );
        }
        text
    }
}

/// Adds the share of the confident claims that are right, and the share of the right claims that are confident.
pub(super) fn add_calibration(
    report: &mut Report,
    name: &str,
    claims: impl Iterator<Item = Claim>,
) {
    let (mut confident, mut right, mut both) = (0, 0, 0);
    for claim in claims {
        let Some(confidence) = claim.confidence else {
            continue;
        };
        confident += u32::from(confidence > CONFIDENT);
        right += u32::from(claim.is_right);
        both += u32::from(claim.is_right && confidence > CONFIDENT);
    }
    report.row(
        name,
        format!("{both} of {confident} above 70 % are right"),
        format!("{both} of {right} right ones are above 70 %"),
        "≥ 9 of 10; most",
        Some(both * 10 >= confident * 9 && both * 2 > right),
    );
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
            let cause =
                json!({"service": service, "kind": kind, "subject": subject, "confidence": 0.9});
            let claims = truth.score(&from_value(json!({"cause": cause}))?);
            assert_eq!(claims.map(|claim| claim.is_right), expected, "{cause}");
        }
        assert_eq!(truth.describe(&Finding::default()), "no cause: wrong");
        Ok(())
    }
}
