//! Fusion of evidence.
//!
//! The score of a cause is the sum of its strongest observations from metrics, traces and logs. A cause with enough evidence of its
//! own also gets the score of its strongest symptom, so that it ranks before that symptom.

use std::collections::BTreeMap;

use crate::runbook::Observation;
use crate::verify::Measure;
use crate::{CauseKind, IncidentCause, Name};

/// Score of "none of these".
pub(crate) const NONE: f64 = 2.5;
/// Additional score of "none of these" for a searched onset. It is a Bonferroni correction for four tests, because neighboring onsets
/// share most of their data.
const SEARCH: f64 = 1.4;
/// Own score from which a cause explains a symptom completely.
const SUFFICIENT: f64 = 4.0;
/// Highest confidence, because the true cause can be outside the telemetry.
const MAX_CONFIDENCE: f64 = 0.97;
const MAX_CANDIDATES: usize = 10;
pub(crate) const MAX_CAUSES: usize = 3;

/// Score and observations of a cause.
type Scored<'a> = (f64, Vec<&'a Observation>);

pub(crate) struct Ranking {
    pub(crate) causes: Vec<IncidentCause>,
    pub(crate) candidates: Vec<IncidentCause>,
    pub(crate) services: Vec<String>,
    pub(crate) measures: Vec<Measure>,
    pub(crate) score: f64,
}

/// Ranks the causes of observations, which must be sorted by descending score. `quality` is a factor for all confidences.
pub(crate) fn rank(observations: &[Observation], quality: f64, is_searched: bool) -> Ranking {
    let scored = scores(observations);
    let score = scored.first().map_or(0.0, |(score, _)| *score);
    let none = NONE + if is_searched { SEARCH } else { 0.0 };
    let causes = independent(&scored, observations, none);
    let candidate = |(score, support): &Scored<'_>| {
        let service = &support[0].service;
        // Independent causes do not compete. Subtracting 1 gives no probability to a cause without evidence.
        let is_cause =
            |service: &Name| causes.iter().any(|(_, cause)| cause[0].service == *service);
        let odds = |is_included: &dyn Fn(&Name) -> bool| {
            let included = scored
                .iter()
                .filter(|(_, other)| is_included(&other[0].service));
            included.map(|(score, _)| score.exp_m1()).sum::<f64>()
        };
        let total = none.exp_m1()
            + odds(&|other| other == service || !is_cause(other) || !is_cause(service));
        let confidence = |odds: f64| (odds / total * quality * MAX_CONFIDENCE * 1e3).round() / 1e3;
        let mut subjects = support
            .iter()
            .map(|observation| observation.subject.to_string());
        let certainty = support
            .iter()
            .map(|observation| observation.certainty)
            .fold(0.0, f64::max);
        IncidentCause {
            kind: support[0].kind,
            service: service.to_string(),
            subject: subjects
                .find(|subject| !subject.is_empty())
                .unwrap_or_default(),
            confidence: confidence(score.exp_m1() * certainty),
            service_confidence: confidence(odds(&|other| other == service)),
        }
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
    Ranking {
        causes: causes.iter().copied().map(candidate).collect(),
        candidates: scored.iter().take(MAX_CANDIDATES).map(candidate).collect(),
        services,
        measures: causes
            .iter()
            .take(1)
            .flat_map(|(_, support)| support)
            .filter_map(|observation| observation.measure.clone())
            .collect(),
        score,
    }
}

/// Returns the best cause, and the best one of each other service that has a large symptom of its own.
fn independent<'a, 'b>(
    scored: &'a [Scored<'b>],
    observations: &[Observation],
    none: f64,
) -> Vec<&'a Scored<'b>> {
    let has_symptom = |service: &Name| {
        observations
            .iter()
            .any(|seen| seen.is_independent && seen.service == *service)
    };
    let mut causes: Vec<&Scored<'_>> = Vec::new();
    for cause in scored.iter().filter(|(score, _)| *score > none) {
        let service = &cause.1[0].service;
        let is_new = causes.iter().all(|(_, known)| known[0].service != *service);
        if causes.is_empty() || (causes.len() < MAX_CAUSES && is_new && has_symptom(service)) {
            causes.push(cause);
        }
    }
    causes
}

/// Returns the score and the observations of each cause, the highest score first.
fn scores(observations: &[Observation]) -> Vec<Scored<'_>> {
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
    let mut scored: Vec<Scored<'_>> = Vec::new();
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
