//! Fusion of evidence.
//!
//! The score of a cause is the sum of its strongest observations from metrics, traces and logs. A cause with enough evidence of its
//! own also gets the score of its strongest symptom, so that it ranks before that symptom.

use std::collections::BTreeMap;

use crate::runbook::Observation;
use crate::verify::Measure;
use crate::{CauseKind, IncidentCause, Name};

/// Score of "none of these".
const NONE: f64 = 2.5;
/// Own score from which a cause explains a symptom completely.
const SUFFICIENT: f64 = 4.0;
/// Highest confidence, because the true cause can be outside the telemetry.
const MAX_CONFIDENCE: f64 = 0.97;
const MAX_CANDIDATES: usize = 10;

pub(crate) struct Ranking {
    pub(crate) cause: Option<IncidentCause>,
    pub(crate) candidates: Vec<IncidentCause>,
    pub(crate) services: Vec<String>,
    pub(crate) measures: Vec<Measure>,
    pub(crate) score: f64,
}

/// Ranks the causes of observations, which must be sorted by descending score. `quality` is a factor for all confidences.
pub(crate) fn rank(observations: &[Observation], quality: f64) -> Ranking {
    let scored = scores(observations);
    let score = scored.first().map_or(0.0, |(score, _)| *score);
    // Subtracting 1 gives no probability to a cause without evidence.
    let total = NONE.exp_m1() + scored.iter().map(|(score, _)| score.exp_m1()).sum::<f64>();
    let candidate = |(score, support): &(f64, Vec<&Observation>)| IncidentCause {
        kind: support[0].kind,
        service: support[0].service.to_string(),
        subject: support
            .iter()
            .map(|observation| observation.subject.to_string())
            .find(|subject| !subject.is_empty())
            .unwrap_or_default(),
        confidence: (score.exp_m1() / total * quality * MAX_CONFIDENCE * 1e3).round() / 1e3,
    };
    let mut services = Vec::new();
    for service in scored
        .iter()
        .map(|(_, support)| support[0].service.to_string())
    {
        if services.len() < MAX_CANDIDATES && !services.contains(&service) {
            services.push(service);
        }
    }
    let best = scored.first().filter(|_| score > NONE);
    Ranking {
        cause: best.map(candidate),
        candidates: scored.iter().take(MAX_CANDIDATES).map(candidate).collect(),
        services,
        measures: best
            .iter()
            .flat_map(|(_, support)| support)
            .filter_map(|observation| observation.measure.clone())
            .collect(),
        score,
    }
}

/// Returns the score and the observations of each cause, the highest score first.
fn scores(observations: &[Observation]) -> Vec<(f64, Vec<&Observation>)> {
    let mut strongest: BTreeMap<(&Name, CauseKind), Vec<&Observation>> = BTreeMap::new();
    for observation in observations
        .iter()
        .filter(|observation| observation.evidence.score > 0.0)
    {
        let known = strongest
            .entry((&observation.service, observation.kind))
            .or_default();
        if known.iter().all(|other| other.source != observation.source) {
            known.push(observation);
        }
    }
    let mut scored: Vec<(f64, Vec<&Observation>)> = Vec::new();
    for ((service, kind), support) in strongest {
        let own: f64 = support
            .iter()
            .map(|observation| observation.evidence.score)
            .sum();
        let earlier = scored
            .iter()
            .rev()
            .take_while(|(_, other)| other[0].service == *service);
        let symptom = earlier
            .filter(|(_, other)| kind.explains(other[0].kind))
            .map(|(score, _)| *score)
            .fold(0.0, f64::max);
        scored.push((own + (own / SUFFICIENT).min(1.0).powi(2) * symptom, support));
    }
    scored.sort_by(|one, other| other.0.total_cmp(&one.0));
    scored
}
