//! Keeps one problem in one incident, although it reaches endpoints at different times, or returns
//! after a recovery.

use stanchion_kernel::Timestamp;

use super::Case;
use crate::detect::Symptom;
use crate::verify::Limits;
use crate::{
    Detector, IncidentEvent, IncidentEventKind as Kind, IncidentStatus, Micros, Operation,
    Question, SECOND, Window, report,
};

/// Largest distance between the onsets of two endpoints that are one incident whatever their
/// causes.
const SAME_ONSET: Micros = 40 * SECOND;
/// Longest pause after which the same fault continues a recovered incident.
const MAX_PAUSE: Micros = 600 * SECOND;
/// Largest number of further endpoints that join an incident because of their cause.
const MAX_OTHERS: usize = 128;

impl Case {
    fn covers(&self, endpoint: &Operation) -> bool {
        *endpoint == self.endpoint || self.others.contains_key(endpoint)
    }

    /// Adds the endpoint of a shift if it began with this incident. The end of a mitigation can
    /// cause a relapse of other endpoints.
    pub(in crate::investigator) fn absorb(
        &mut self,
        detector: Detector,
        window: &Window,
        shift: &Question,
    ) -> bool {
        let Some(operation) = &shift.endpoint else {
            return false;
        };
        let is_near = |at: Micros| (shift.incident.start - at).abs() <= SAME_ONSET;
        if !self.covers(operation)
            && window.endpoints.contains_key(operation)
            && (is_near(self.question.incident.start) || self.changed.is_some_and(is_near))
        {
            // The spans of a late service were missing when the incident was opened.
            self.add_services(window);
            if self.services.contains(&operation.service) {
                self.include(detector, window, operation, shift);
                if Symptom::of(window, shift) != Symptom::Latency {
                    let title = Symptom::title(window, shift);
                    self.note(shift.incident.start, Kind::Spread, format!("{title}."));
                }
            }
        }
        self.covers(operation)
    }

    /// Makes the recovery depend on another endpoint. The trusted copy lacks those of other
    /// services, which then always pass.
    fn include(
        &mut self,
        detector: Detector,
        window: &Window,
        operation: &Operation,
        shift: &Question,
    ) {
        if self.covers(operation) {
            return;
        }
        let usual = window.latency(operation, &shift.baseline).p95();
        let endpoint = window.endpoints.get(operation);
        let min_shift = endpoint.map_or(0.0, |endpoint| detector.min_shift_of(endpoint));
        let limits = Limits::new(
            window,
            shift,
            operation,
            (2.0 * usual).max(usual + min_shift),
        );
        self.others.insert(operation.clone(), limits);
        self.services.insert(operation.service.clone());
    }

    /// Whether a new case shows the problem of this one.
    pub(in crate::investigator) fn is_continued_by(&self, new: &Self) -> bool {
        let [cause, new_cause] = [self, new].map(|case| {
            let cause = case.incident.cause.as_ref();
            cause.map(|cause| (cause.kind, &cause.service, &cause.subject))
        });
        if self.is_open() {
            return self.covers(&new.endpoint)
                || (cause.is_some() && cause == new_cause && self.others.len() < MAX_OTHERS);
        }
        // An alert or another service must not reopen an incident that can start a mitigation.
        self.recovered
            .is_some_and(|since| new.question.incident.start - since <= MAX_PAUSE)
            && (new.is_trusted || !self.is_trusted)
            && self.covers(&new.endpoint)
            && cause == new_cause
    }

    /// Merges a case for which [`Case::is_continued_by`] holds.
    pub(in crate::investigator) fn merge(
        &mut self,
        detector: Detector,
        window: &Window,
        mut new: Self,
        now: Micros,
    ) {
        let onset = new.question.incident.start;
        if let Some(since) = self.recovered.take() {
            let event = Symptom::of(window.select(new.is_trusted), &new.question).event();
            let text = format!("{event} again, with the same cause.");
            self.incident
                .announce(IncidentEvent::new(now, Kind::Relapse, text));
            self.incident.status = IncidentStatus::Open;
            self.incident
                .suggestion
                .clone_from(&new.incident.suggestion);
            self.guardrails.clone_from(&new.guardrails);
            // The next pause of the same length must not count as a recovery.
            self.hold = self.hold.max(2 * (onset - since)).min(MAX_PAUSE);
            self.unaided_since = now;
            self.last_request = now;
            self.last_failure = now;
            self.reviews_left = 0;
            self.attempts = 0;
        } else if !self.covers(&new.endpoint) {
            self.note(onset, Kind::Spread, format!("{}.", new.incident.title));
        }
        if new.is_trusted && !self.is_trusted {
            // Only the new evidence can justify a mitigation, so it replaces the old one under the
            // known id.
            std::mem::swap(self, &mut new);
            self.incident.id = new.incident.id;
            self.incident.timeline = std::mem::take(&mut new.incident.timeline);
            self.mitigations = std::mem::take(&mut new.mitigations);
            self.changed = new.changed;
            self.is_manual = new.is_manual;
            self.hold = self.hold.max(new.hold);
            let cause = report::verdict(&self.incident);
            let text =
                format!("The server's own measurements confirm the incident. Cause: {cause}.");
            self.note(now, Kind::CauseChanged, text);
        }
        self.include(
            detector,
            window.select(self.is_trusted),
            &new.endpoint,
            &new.question,
        );
        self.incident.updated_at = Timestamp::from_micros(now);
    }

    pub(in crate::investigator) fn rule_out_relapse(&mut self) {
        self.recovered = None;
    }
}
