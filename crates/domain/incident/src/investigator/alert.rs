//! Investigations that an alert of another system starts.

use serde::Serialize;
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::{Case, Investigator};
use crate::detect::{MIN_DURATION, MIN_REQUESTS, MIN_RISE, Symptom, cost, likely_onset, silence};
use crate::sketch::Sketch;
use crate::window::{Endpoint, SLOT, floor};
use crate::{Micros, Name, Operation, Question, SECOND, Window};

const BASELINE: Micros = 1_800 * SECOND;

/// A firing alert.
#[derive(Clone, Debug)]
pub struct Alert {
    /// Name of the rule.
    pub name: Name,
    /// Affected service; `None` for the own service.
    pub service: Option<Name>,
    /// Time at which it began to fire.
    pub start: Micros,
}

/// Result of an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AlertOutcome {
    /// The investigation has opened an incident.
    Opened,
    /// An incident of the service is open, or ended after the start of the alert.
    Duplicate,
    /// The investigation has found neither a symptom nor a cause.
    NoFinding,
    /// The server has no spans of the service.
    UnknownService,
    /// The server has too few requests from before the alert.
    NoBaseline,
    /// The server has the largest number of open incidents.
    TooManyIncidents,
}

impl Investigator {
    /// Investigates the service of an alert from its start. Returns the outcome, and the incident
    /// that covers the alert.
    pub fn alert(
        &mut self,
        window: &Window,
        now: Micros,
        alert: &Alert,
    ) -> (AlertOutcome, Option<Uuid>) {
        let service = alert.service.as_ref().unwrap_or(&self.config.service);
        let covers = |case: &&Case| {
            case.services.contains(service)
                && (case.is_open() || alert.start <= case.incident.updated_at.as_micros())
        };
        if let Some(case) = self.cases.iter().rfind(covers) {
            return (AlertOutcome::Duplicate, Some(case.incident.id));
        }
        match self.open_case(window, now, service, alert.start) {
            Ok(case) => match self.admit(window, case, now) {
                (id, true) => {
                    let text = format!("The alert {} started the investigation.", alert.name);
                    self.note(id, now, crate::IncidentEventKind::Alert, text);
                    (AlertOutcome::Opened, Some(id))
                }
                (id, false) => (AlertOutcome::Duplicate, Some(id)),
            },
            Err(outcome) => (outcome, None),
        }
    }

    fn open_case(
        &self,
        window: &Window,
        now: Micros,
        service: &Name,
        start: Micros,
    ) -> Result<Case, AlertOutcome> {
        let end = window.watermark(service, now);
        // A fault is older than its alert by the rule's `for`, and by the time that the rule's
        // rates need to rise.
        let latest = floor(start.min(end - MIN_DURATION), SLOT);
        let question = |(operation, endpoint): (&Operation, &Endpoint)| {
            let onset = likely_onset(endpoint, &(latest - BASELINE..end), latest).unwrap_or(latest);
            // Rates must not include the time before the first request.
            let first = endpoint.slots.keys().next().copied().unwrap_or_default();
            let question = Question {
                endpoint: Some(operation.clone()),
                baseline: first.max(onset - BASELINE)..onset,
                incident: onset..end,
                is_searched: false,
            };
            (window.latencies(operation, &question), question)
        };
        // If nothing has changed, the busiest endpoint is first.
        let added_time = |([old, new], _): &([Sketch; 2], Question)| {
            let added = (cost(new) - cost(old)) * new.total();
            (
                old.total() >= MIN_REQUESTS,
                added as i64,
                old.total() as i64,
            )
        };
        let worst = window
            .endpoints_of(service)
            .map(question)
            .max_by_key(added_time);
        let ([old, new], question) = worst.ok_or(AlertOutcome::UnknownService)?;
        if old.total() < MIN_REQUESTS {
            return Err(AlertOutcome::NoBaseline);
        }
        if !self.has_room(service) {
            return Err(AlertOutcome::TooManyIncidents);
        }
        let symptom = Symptom::of(window, &question);
        // A service can be quiet without a fault.
        if symptom.is_absence() && silence(window, service, &(0..end)).is_none() {
            return Err(AlertOutcome::NoFinding);
        }
        let has_symptom = symptom != Symptom::Latency || new.p95() >= MIN_RISE * old.p95();
        let case = Case::open(self.ids.next(), &self.config, window, false, question, now);
        case.filter(|case| has_symptom || case.incident.cause.is_some())
            .ok_or(AlertOutcome::NoFinding)
    }
}
