//! Ranks services by their metrics and logs. This decides only if the traces show no symptom.
//!
//! The surprise of a series is the logarithm of its change as a multiple of its usual changes. A service has the surprise of its most
//! changed symptom, plus that of its most changed resource, plus that of its logs. Ten metrics that rise together count once.

use std::collections::BTreeMap;

use super::finding::Finding;
use super::{Context, Observation};
use crate::CauseKind::*;
use crate::detect::MIN_RISE;
use crate::{Name, RunbookStep, Strength};

/// Smallest surprise of a service for a finding, and that for an onset that is the best of several.
const MIN_SURPRISE: [f64; 2] = [2.5, 4.0];

/// A service with its strongest symptom, resource and change of the logs.
pub(super) struct Suspect<'a> {
    pub(super) service: &'a Name,
    pub(super) surprise: f64,
    evidence: Vec<&'a Observation>,
}

/// Lists the services with a surprising change, the most surprising first.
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
        let known = &mut strongest.entry(&seen.service).or_default()[group];
        if known.is_none_or(|known| known.surprise < seen.surprise) {
            *known = Some(seen);
        }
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
    // Requests that are as fast and as successful as before can still skip their work, but no metric can have harmed them.
    let is_skipped = strongest.kind == SkippedCode && strongest.surprise >= min_surprise;
    if !is_skipped && (context.has_requests() || (is_known && !has_symptom)) {
        return None;
    }
    let leads = suspects
        .get(1)
        .is_none_or(|next| first.surprise >= MIN_RISE * next.surprise);
    let service = if leads && (has_symptom || is_skipped) {
        Strength::Correlated
    } else {
        Strength::Weak
    };
    let mut finding = Finding::new(strongest, [service, Strength::Weak]);
    let others = first.evidence[1..]
        .iter()
        .map(|observation| observation.evidence.clone());
    finding
        .evidence
        .extend(others.filter(|evidence| evidence.is_change));
    let labels = observations
        .iter()
        .filter(|observation| observation.is_label && observation.service == *first.service);
    if let Some(label) = labels
        .min_by_key(|observation| std::cmp::Reverse(observation.kind))
        .filter(|_| !is_skipped)
    {
        finding
            .evidence
            .retain(|evidence| *evidence != label.evidence);
        finding.label(label);
        finding.strengths[1] = service;
    }
    Some(finding)
}
