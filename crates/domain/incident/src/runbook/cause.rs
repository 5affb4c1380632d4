//! Ranks the possible causes of an incident by their evidence.
//!
//! The strongest signal is often a symptom. Suppose that transactions pile up behind a lock. The traces show a slow statement with a
//! score of 6, and the metrics show lock waits with a score of 4. Sorting by score would blame the statement, and send the operator
//! to a query plan that has not changed.
//!
//! A cause therefore inherits the score of the strongest symptom that it can explain in the same service (see
//! [`CauseKind::explains`]). The lock pile-up scores 4 + 6 = 10 and ranks first. To keep a weak signal from taking the credit, the
//! inherited share grows with the square of the cause's own score, and is complete at [`SUFFICIENT`]. Lock waits with a score of 1
//! would inherit only a sixteenth, and the slow statement would stay on top.
//!
//! Scores are log-likelihood ratios, so independent evidence adds up. Ten metrics that rise together are not ten independent
//! findings, however. A cause's own score counts only its strongest observation from each source: metrics, traces and logs.
//!
//! Finally, the scores become confidences. Each candidate competes with the others and with "none of these", which has the fixed
//! score [`NONE`]. If no candidate beats it, the incident has no known cause. Two services can also fail at once, so another service
//! with a large symptom of its own is reported as a further cause, and does not lower the confidence of the first.

use std::collections::BTreeMap;

use super::{Measure, Observation};
use crate::{CauseKind, IncidentCause, Name};

/// Score of "none of these".
pub(super) const NONE: f64 = 2.5;
/// Additional score of "none of these" for a searched onset. It is a Bonferroni correction for four tests, because neighboring onsets
/// share most of their data.
const SEARCH: f64 = 1.4;
/// Own score from which a cause explains a symptom completely.
const SUFFICIENT: f64 = 4.0;
/// Highest confidence, because the true cause can be outside the telemetry.
const MAX_CONFIDENCE: f64 = 0.97;
const MAX_CANDIDATES: usize = 10;
pub(super) const MAX_CAUSES: usize = 3;

/// A kind of cause in a service.
struct Scored<'a> {
    service: &'a Name,
    kind: CauseKind,
    score: f64,
    /// The strongest observation of each source.
    support: Vec<&'a Observation>,
}

pub(super) struct Ranking {
    pub(super) causes: Vec<IncidentCause>,
    pub(super) candidates: Vec<IncidentCause>,
    pub(super) services: Vec<String>,
    pub(super) measures: Vec<Measure>,
    pub(super) score: f64,
}

/// Ranks the causes of observations, which must be sorted by descending score. `quality` is a factor for all confidences.
pub(super) fn rank(observations: &[Observation], quality: f64, is_searched: bool) -> Ranking {
    let scored = scores(observations);
    let none = NONE + if is_searched { SEARCH } else { 0.0 };
    let causes = independent(&scored, observations, none);
    let is_cause = |service: &Name| causes.iter().any(|cause| cause.service == service);
    // Subtracting 1 gives no probability to a cause without evidence.
    let odds = |is_included: &dyn Fn(&Name) -> bool| {
        let included = scored.iter().filter(|it| is_included(it.service));
        included.map(|it| it.score.exp_m1()).sum::<f64>()
    };
    let candidate = |cause: &Scored<'_>| {
        let (service, support) = (cause.service, cause.support.iter());
        // Independent causes do not compete.
        let competes = |other: &Name| other == service || !is_cause(other) || !is_cause(service);
        let total = none.exp_m1() + odds(&competes);
        let confidence = |odds: f64| (odds / total * quality * MAX_CONFIDENCE * 1e3).round() / 1e3;
        let certainty = support.clone().map(|it| it.certainty).fold(0.0, f64::max);
        let mut subjects = support.map(|seen| seen.subject.to_string());
        IncidentCause {
            kind: cause.kind,
            service: service.to_string(),
            subject: subjects.find(|it| !it.is_empty()).unwrap_or_default(),
            confidence: confidence(cause.score.exp_m1() * certainty),
            service_confidence: confidence(odds(&|other| other == service)),
        }
    };
    let mut services = Vec::new();
    for service in scored.iter().map(|cause| cause.service.to_string()) {
        if services.len() < MAX_CANDIDATES && !services.contains(&service) {
            services.push(service);
        }
    }
    let support = causes.iter().take(1).flat_map(|cause| &cause.support);
    Ranking {
        causes: causes.iter().copied().map(candidate).collect(),
        candidates: scored.iter().take(MAX_CANDIDATES).map(candidate).collect(),
        services,
        measures: support.filter_map(|seen| seen.measure.clone()).collect(),
        score: scored.first().map_or(0.0, |cause| cause.score),
    }
}

/// Returns the best cause, and the best one of each other service that has a large symptom of its own.
fn independent<'a>(
    scored: &'a [Scored<'a>],
    all: &[Observation],
    none: f64,
) -> Vec<&'a Scored<'a>> {
    let mut causes: Vec<&Scored<'_>> = Vec::new();
    for cause in scored.iter().filter(|cause| cause.score > none) {
        let is_symptom = |seen: &Observation| seen.is_independent && seen.service == *cause.service;
        let is_new = causes.iter().all(|known| known.service != cause.service);
        if causes.is_empty() || (causes.len() < MAX_CAUSES && is_new && all.iter().any(is_symptom))
        {
            causes.push(cause);
        }
    }
    causes
}

/// Returns all causes with evidence, the highest score first.
fn scores(observations: &[Observation]) -> Vec<Scored<'_>> {
    let mut strongest: BTreeMap<(&Name, CauseKind), Vec<&Observation>> = BTreeMap::new();
    for seen in observations.iter().filter(|seen| seen.score() > 0.0) {
        let known = strongest.entry((&seen.service, seen.kind)).or_default();
        if known.iter().all(|other| other.source != seen.source) {
            known.push(seen);
        }
    }
    let mut scored: Vec<Scored<'_>> = Vec::new();
    for ((service, kind), support) in strongest {
        let own: f64 = support.iter().map(|seen| seen.score()).sum();
        let earlier = scored.iter().rev().take_while(|it| it.service == service);
        let symptoms = earlier.filter(|other| kind.explains(other.kind));
        let symptom = symptoms.map(|other| other.score).fold(0.0, f64::max);
        scored.push(Scored {
            service,
            kind,
            score: own + (own / SUFFICIENT).min(1.0).powi(2) * symptom,
            support,
        });
    }
    scored.sort_by(|one, other| other.score.total_cmp(&one.score));
    scored
}
