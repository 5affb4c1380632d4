//! Ranks services by their metrics and logs. This decides only if the traces show no symptom.
//!
//! The surprise of a series is the logarithm of its change as a multiple of its usual changes. A
//! service has the surprise of its most changed symptom, plus that of its most changed resource,
//! plus that of its logs. Ten metrics that rise together count once.

use std::collections::BTreeMap;

use super::finding::Finding;
use super::{Context, Observation};
use crate::CauseKind::*;
use crate::{ConfidenceLevel, Name, RunbookStep};

/// Smallest surprise of a service for a finding, and that for an onset that is the best of several.
const MIN_SURPRISE: [f64; 2] = [2.5, 4.0];

/// A service with its strongest symptom, resource and change of the logs.
pub(super) struct Suspect<'a> {
    pub(super) service: &'a Name,
    pub(super) surprise: f64,
    evidence: Vec<&'a Observation>,
}

/// Lists the services with a surprising change, the most surprising first. The surprising
/// observations must be in that order too.
pub(super) fn suspects(observations: &[Observation]) -> Vec<Suspect<'_>> {
    let mut strongest: BTreeMap<&Name, [Option<&Observation>; 3]> = BTreeMap::new();
    for seen in observations
        .iter()
        .filter(|observation| observation.surprise > 0.0)
    {
        let group = match seen.step {
            RunbookStep::Logs => 2,
            _ => usize::from(!seen.is_symptom),
        };
        strongest.entry(&seen.service).or_default()[group].get_or_insert(seen);
    }
    let suspect = |(service, groups): (_, [Option<_>; 3])| {
        let mut evidence: Vec<&Observation> = groups.into_iter().flatten().collect();
        evidence.sort_by(|one, other| other.surprise.total_cmp(&one.surprise));
        Suspect {
            service,
            surprise: evidence
                .iter()
                .map(|observation| observation.surprise)
                .sum(),
            evidence,
        }
    };
    let mut suspects: Vec<_> = strongest.into_iter().map(suspect).collect();
    suspects.sort_by(|one, other| other.surprise.total_cmp(&one.surprise));
    suspects
}

/// Returns the finding for the first suspect, if users can have noticed its change.
pub(super) fn finding(
    context: &Context<'_>,
    suspects: &[Suspect<'_>],
    observations: &[Observation],
) -> Option<Finding> {
    let min_surprise = MIN_SURPRISE[usize::from(context.question.is_searched)];
    // Errors are usually so rare that their surprise is limited.
    let has_errors =
        |observation: &&Observation| observation.is_symptom && observation.kind == Errors;
    let is_enough = |suspect: &&Suspect<'_>| {
        suspect.surprise >= min_surprise || suspect.evidence.iter().any(has_errors)
    };
    let first = suspects.first().filter(is_enough)?;
    let strongest = *first.evidence.first()?;
    let mut symptoms = observations
        .iter()
        .filter(|observation| observation.is_symptom)
        .peekable();
    let is_known = symptoms.peek().is_some();
    let has_symptom = symptoms.any(|observation| observation.evidence.is_change);
    // Requests that are as fast and as successful as before can still skip their work, but no
    // metric can have harmed them.
    let is_skipped = (strongest.step, strongest.kind) == (RunbookStep::Logs, RelatedChange)
        && strongest.surprise >= min_surprise;
    if !is_skipped && (context.has_requests() || (is_known && !has_symptom)) {
        return None;
    }
    let is_label =
        |seen: &&Observation| seen.is_label && seen.service == *first.service && !is_skipped;
    let labels = observations.iter().filter(is_label);
    let label = labels.min_by_key(|label| std::cmp::Reverse(label.kind));
    let mut all = first.evidence.clone();
    let lead = label.unwrap_or(strongest);
    all.retain(|seen| seen.evidence.is_change && seen.evidence != lead.evidence);
    // A resource that has risen without reaching its limit is no cause.
    let mut lead = lead.clone();
    if !lead.is_label && !lead.is_symptom {
        lead.kind = RelatedChange;
    }
    all.insert(0, &lead);
    Finding::new(&all, ConfidenceLevel::Low)
}
