//! Investigations that an alert of another system starts.

use serde::Serialize;
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::{Case, Investigator};
use crate::detect::{MIN_DURATION, MIN_REQUESTS, Symptom, silence};
use crate::verify::MIN_RISE;
use crate::window::{SLOT, floor};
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
    /// Investigates the service of an alert from its start. Returns the outcome, and the incident that covers the alert.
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
        // A fault is always older than its alert.
        let onset = floor(start.min(end - MIN_DURATION), SLOT);
        let mut question = Question {
            endpoint: None,
            baseline: onset - BASELINE..onset,
            incident: onset..end,
            is_searched: false,
        };
        // A failure counts as one second. If nothing has changed, the busiest endpoint is first.
        let added_time = |(endpoint, _): &(&Operation, _)| {
            let [old, new] = window.latencies(endpoint, &question);
            let errors = new.errors().value() - old.errors().value();
            let added = (new.p95() - old.p95() + errors * SECOND as f64) * new.total();
            (
                old.total() >= MIN_REQUESTS,
                added as i64,
                old.total() as i64,
            )
        };
        let worst = window.endpoints_of(service).max_by_key(added_time);
        let (endpoint, requests) = worst.ok_or(AlertOutcome::UnknownService)?;
        let [old, new] = window.latencies(endpoint, &question);
        if old.total() < MIN_REQUESTS {
            return Err(AlertOutcome::NoBaseline);
        }
        if !self.has_room(service) {
            return Err(AlertOutcome::TooManyIncidents);
        }
        // Rates must not include the time before the first request.
        let first = requests.slots.keys().next().copied().unwrap_or_default();
        question.baseline.start = question.baseline.start.max(first);
        question.endpoint = Some(endpoint.clone());
        let symptom = Symptom::of(window, &question);
        // A service can be quiet without a fault.
        if symptom == Symptom::Silence && silence(window, service, &(0..end)).is_none() {
            return Err(AlertOutcome::NoFinding);
        }
        let has_symptom = symptom != Symptom::Latency || new.p95() >= MIN_RISE * old.p95();
        let case = Case::open(self.ids.next(), &self.config, window, question, now);
        case.filter(|case| has_symptom || case.incident.cause.is_some())
            .ok_or(AlertOutcome::NoFinding)
    }
}
