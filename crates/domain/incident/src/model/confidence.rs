//! Confidence as the measured share of right findings.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Strength of the evidence for a finding. Its confidence is the share of findings with this strength that were correct in the benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Strength {
    /// The traces show the place, and the kind has evidence of its own.
    Confirmed,
    /// The traces show the place, and its metrics rule out the usual other causes.
    Excluded,
    /// The traces show the place, but nothing says why.
    Located,
    /// The traces show a symptom, but it is spread over many places, or they are incomplete.
    Unclear,
    /// Requests or messages have stopped, which lost spans can also feign.
    Absent,
    /// Only metrics or logs point to the service, clearly more than to any other.
    Correlated,
    /// Only metrics or logs point to the service, and they allow other explanations.
    Weak,
}

impl Strength {
    /// Returns the right and all findings of the service, and the same for the cause. They are the sums of the columns for the public
    /// cases and the training recordings in the table "Confidence" of `cargo lab incident`, from a run before the published one.
    ///
    /// Check the levels when you update them. Three right findings out of three make a class high, and so allow automatic mitigations.
    #[rustfmt::skip]
    fn measured(self) -> [[u32; 2]; 2] {
        match self {
            Self::Confirmed =>  [[0, 0], [47, 47]],
            Self::Excluded =>   [[0, 0], [4, 5]],
            Self::Located =>    [[55, 55], [1, 1]],
            Self::Unclear =>    [[0, 0], [0, 0]],
            Self::Absent =>     [[2, 2], [2, 2]],
            Self::Correlated => [[212, 224], [3, 5]],
            Self::Weak =>       [[44, 63], [5, 22]],
        }
    }

    pub(crate) fn service_confidence(self) -> f64 {
        estimate(self.measured()[0])
    }

    pub(crate) fn cause_confidence(self) -> f64 {
        estimate(self.measured()[1])
    }
}

/// Returns the share with two more right and two more wrong findings (Agresti and Coull, 1998), so that a few are no certainty.
fn estimate([right, all]: [u32; 2]) -> f64 {
    (100.0 * f64::from(right + 2) / f64::from(all + 4)).round() / 100.0
}

/// Confidence level, expressed as a word.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ConfidenceLevel {
    /// Above 0.7. Only such a cause can start an automatic mitigation.
    High,
    /// From 0.5 to 0.7.
    Medium,
    /// Below 0.5.
    Low,
}

impl ConfidenceLevel {
    pub(crate) fn of(confidence: f64) -> Self {
        match confidence {
            ..0.5 => Self::Low,
            ..=0.7 => Self::Medium,
            _ => Self::High,
        }
    }
}

impl fmt::Display for ConfidenceLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::High => "high",
            Self::Medium => "medium",
            Self::Low => "low",
        })
    }
}
