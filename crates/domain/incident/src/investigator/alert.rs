//! Investigations that an alert of another system starts.

use serde::Serialize;
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::{Case, Investigator};
use crate::detect::{Symptom, silence};
use crate::verify::MIN_RISE;
use crate::window::{SLOT, floor};
use crate::{Micros, Name, Operation, Question, SECOND, Window};

const BASELINE: Micros = 1_800 * SECOND;
/// Shortest period that is investigated. A fault is always older than its alert.
const MIN_PERIOD: Micros = 20 * SECOND;
/// Smallest number of requests in the baseline.
const MIN_REQUESTS: f64 = 20.0;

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
            Ok(mut case) => {
                case.note(
                    now,
                    format!("The alert {} started the investigation.", alert.name),
                );
                let id = case.incident.id;
                self.cases.push(case);
                (AlertOutcome::Opened, Some(id))
            }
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
        let onset = floor(start.min(end - MIN_PERIOD), SLOT);
        let periods = [onset - BASELINE..onset, onset..end];
        let sketches = |endpoint: &Operation| {
            periods
                .each_ref()
                .map(|period| window.latency(endpoint, period))
        };
        // A failure counts as one second. If nothing has changed, the busiest endpoint is first.
        let added_time = |endpoint: &&Operation| {
            let [old, new] = sketches(endpoint);
            let each = new.p95() - old.p95()
                + (new.errors().value() - old.errors().value()) * SECOND as f64;
            (
                old.total() >= MIN_REQUESTS,
                (each * new.total()) as i64,
                old.total() as i64,
            )
        };
        let endpoints = window.endpoints_of(service).map(|(endpoint, _)| endpoint);
        let endpoint = endpoints
            .max_by_key(added_time)
            .ok_or(AlertOutcome::UnknownService)?;
        let [old, new] = sketches(endpoint);
        if old.total() < MIN_REQUESTS {
            return Err(AlertOutcome::NoBaseline);
        }
        if !self.has_room(service) {
            return Err(AlertOutcome::TooManyIncidents);
        }
        // Rates must not include the time before the first request.
        let slots = window
            .endpoints
            .get(endpoint)
            .and_then(|it| it.slots.keys().next());
        let [baseline, incident] = periods;
        let question = Question {
            endpoint: Some(endpoint.clone()),
            baseline: baseline.start.max(slots.copied().unwrap_or_default())..onset,
            incident,
            is_searched: false,
        };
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
