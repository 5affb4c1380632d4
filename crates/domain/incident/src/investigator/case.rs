mod merge;
mod mitigation;

use std::collections::{BTreeMap, BTreeSet};

use stanchion_kernel::{Timestamp, Uuid};

use super::{ActiveMitigation, Command, InvestigatorConfig};
use crate::detect::Symptom;
use crate::runbook::{self, Context, Measure};
use crate::sketch::Sketch;
use crate::suggest::{Guardrail, suggest};
use crate::verify::{Baseline, Health, Limits, VERIFICATION};
use crate::{
    Incident, IncidentEvent, IncidentEventKind as Kind, IncidentStatus, Micros, Name, Operation,
    Period, Question, RecoveryCheck, SECOND, Window, report,
};

/// Interval and number of repeated investigations, which include late metrics.
const REVIEW_INTERVAL: Micros = 30 * SECOND;
const REVIEWS: u32 = 3;
/// Time without a mitigation after which the observation ends: in any case, and without requests.
const MAX_AGE: Micros = 7_200 * SECOND;
const MAX_IDLE: Micros = 900 * SECOND;
/// Longest extension of a verification for a flapping symptom.
const MAX_HOLD: Micros = 66 * SECOND;

/// An incident with the state of its observation.
#[derive(Debug)]
pub(super) struct Case {
    pub(super) incident: Incident,
    pub(super) endpoint: Operation,
    /// Whether the detector has opened the incident in the trusted copy of the window, which is
    /// then its only evidence.
    pub(super) is_trusted: bool,
    /// Services in the traces of the endpoint.
    pub(super) services: BTreeSet<Name>,
    /// Other affected endpoints.
    others: BTreeMap<Operation, Limits>,
    question: Question,
    baseline: Baseline,
    measures: Vec<Measure>,
    reviews_left: u32,
    /// Requests to the service from the onset until `counted`.
    requests: Sketch,
    counted: Micros,
    last_request: Micros,
    /// Time from which [`MAX_AGE`] counts: the onset, a relapse, or the end of the last mitigation.
    unaided_since: Micros,
    /// Start of the healthy period of a recovery after which a relapse continues the incident.
    recovered: Option<Micros>,
    /// Time for which the checks must keep passing, so that a pause of a flapping symptom is no
    /// recovery.
    hold: Micros,
    /// End of the last verification that has failed.
    last_failure: Micros,
    mitigations: Vec<ActiveMitigation>,
    /// Time of the last start or end of a mitigation.
    changed: Option<Micros>,
    trial: Option<mitigation::Trial>,
    /// Guardrails of the suggested mitigation.
    guardrails: Vec<Guardrail>,
    /// Description of the loss for which the automatic mitigation was ended.
    harm: Option<String>,
    /// Whether further mitigations are left to an operator, even after a relapse.
    is_manual: bool,
    attempts: u32,
    next_attempt: Micros,
}

/// Runs the runbook, and chooses a mitigation.
fn examine(
    config: &InvestigatorConfig,
    window: &Window,
    question: &Question,
) -> Option<(Incident, Baseline, Vec<Measure>, Vec<Guardrail>)> {
    let context = Context::new(window, question);
    let endpoint = question.endpoint.as_ref()?;
    let (mut incident, measures) = runbook::run(&context, config.slo);
    let own_cause = incident
        .cause
        .iter()
        .find(|cause| cause.service == *config.service);
    let suggested = own_cause.and_then(|cause| suggest(&context, cause, config));
    let (suggestion, guardrails) = suggested.unzip();
    incident.suggestion = suggestion;
    incident.status = IncidentStatus::Open;
    let min_shift = config
        .detector
        .min_shift_of(window.endpoints.get(endpoint)?);
    let baseline = Baseline::new(&context, endpoint, measures.first(), min_shift);
    Some((incident, baseline, measures, guardrails.unwrap_or_default()))
}

impl Case {
    pub(super) fn open(
        id: Uuid,
        config: &InvestigatorConfig,
        window: &Window,
        is_trusted: bool,
        question: Question,
        now: Micros,
    ) -> Option<Self> {
        let window = window.select(is_trusted);
        let (incident, baseline, measures, guardrails) = examine(config, window, &question)?;
        let onset = question.incident.start;
        let endpoint = question.endpoint.clone()?;
        let event = Symptom::of(window, &question).event();
        let mut case = Self {
            services: BTreeSet::from([endpoint.service.clone()]),
            is_trusted,
            others: BTreeMap::new(),
            incident: Incident { id, ..incident },
            endpoint,
            // The detection has needed three episodes, so that a pause is shorter than half of its
            // time.
            hold: ((question.incident.end - onset) / 2 - VERIFICATION).clamp(0, MAX_HOLD),
            last_failure: question.incident.end,
            question,
            baseline,
            measures,
            reviews_left: REVIEWS,
            requests: Sketch::default(),
            counted: onset,
            last_request: now,
            unaided_since: onset,
            recovered: None,
            mitigations: Vec::new(),
            changed: None,
            trial: None,
            guardrails,
            harm: None,
            is_manual: false,
            attempts: 0,
            next_attempt: now,
        };
        case.add_services(window);
        case.note(onset, Kind::Onset, format!("{event}."));
        let cause = report::verdict(&case.incident);
        let text = format!("The shift was detected. Cause: {cause}.");
        case.incident
            .announce(IncidentEvent::new(now, Kind::Detected, text));
        Some(case)
    }

    fn add_services(&mut self, window: &Window) {
        let context = Context::new(window, &self.question);
        self.services
            .extend(context.related_services().into_iter().cloned());
    }

    /// Returns the time up to which the requests of all related services have arrived. It never
    /// moves backwards.
    pub(super) fn watermark(&self, window: &Window, now: Micros) -> Micros {
        let watermarks = self
            .services
            .iter()
            .map(|service| window.watermark(service, now));
        watermarks
            .fold(now, Micros::min)
            .max(self.question.incident.end.max(self.counted))
    }

    pub(super) fn is_open(&self) -> bool {
        !self.incident.status.is_final()
    }

    fn check_others(&self, window: &Window, end: Micros) -> Option<RecoveryCheck> {
        let period = end - VERIFICATION..end;
        let others = self.others.iter();
        let symptoms =
            others.filter_map(|(endpoint, limits)| limits.symptom(window, endpoint, &period));
        let bad = symptoms.count();
        let all = self.others.len();
        (all > 0).then(|| RecoveryCheck {
            text: format!("Other affected endpoints: {bad} of {all} are slow, failing or silent"),
            passed: bad == 0,
        })
    }

    pub(super) fn note(&mut self, at: Micros, kind: Kind, text: String) {
        self.incident.record(IncidentEvent::new(at, kind, text));
    }

    /// Updates the incident. `delay` is the period from the end of the complete telemetry until
    /// now.
    pub(super) fn update(
        &mut self,
        config: &InvestigatorConfig,
        window: &Window,
        delay: Period,
        mitigations: &[ActiveMitigation],
    ) -> Option<Command> {
        let end = delay.start;
        let now = delay.end;
        let mut health = self.baseline.verify(window, end);
        health.checks.extend(self.check_others(window, end));
        self.follow(mitigations, now);
        if health.symptom.is_some()
            && self.changed.is_none()
            && self.reviews_left > 0
            && end >= self.question.incident.end + REVIEW_INTERVAL
        {
            self.review(config, window, &delay);
        }
        self.requests
            .merge(&window.requests(&self.endpoint.service, &(self.counted..end)));
        self.counted = end;
        self.incident.impact = config.slo.impact(&self.requests, self.baseline.goodput);
        self.incident.updated_at = Timestamp::from_micros(now);
        let whole = Question {
            incident: self.question.incident.start..end,
            ..self.question.clone()
        };
        let charts = runbook::charts(window, &whole, &self.measures);
        runbook::extend_charts(&mut self.incident.charts, charts);
        self.update_status(&health, &delay);
        self.check_guardrails(config, window)
            .or_else(|| self.judge_trial(&health, now))
            .or_else(|| self.renew(config, &health, now))
            .or_else(|| self.mitigate(config, window, &health, &delay))
    }

    fn review(&mut self, config: &InvestigatorConfig, window: &Window, delay: &Period) {
        self.reviews_left -= 1;
        self.question.incident.end = delay.start;
        let Some((incident, baseline, measures, guardrails)) =
            examine(config, window, &self.question)
        else {
            return;
        };
        let cause = |incident: &Incident| {
            incident
                .cause
                .clone()
                .map(|cause| (cause.kind, cause.service))
        };
        let has_changed = cause(&self.incident) != cause(&incident);
        let timeline = std::mem::take(&mut self.incident.timeline);
        self.incident = Incident {
            id: self.incident.id,
            timeline,
            ..incident
        };
        self.baseline = baseline;
        self.measures = measures;
        self.guardrails = guardrails;
        if has_changed {
            let cause = report::verdict(&self.incident);
            self.note(
                delay.end,
                Kind::CauseChanged,
                format!("New evidence changed the cause: {cause}."),
            );
        }
    }

    /// Whether a whole verification has passed since the last start or end of a mitigation.
    fn is_settled(&self, end: Micros) -> bool {
        self.changed
            .is_none_or(|changed| end - VERIFICATION >= changed)
    }

    fn update_status(&mut self, health: &Health, delay: &Period) {
        let is_healthy = health.checks.iter().all(|check| check.passed);
        let now = delay.end;
        if !is_healthy {
            self.last_failure = delay.start;
        }
        let is_unaided = self.mitigations.is_empty()
            && self.is_settled(delay.start)
            && (self.hold == 0 || delay.start - self.last_failure >= self.hold);
        let seconds = (VERIFICATION + self.hold) / SECOND;
        self.incident.checks.clone_from(&health.checks);
        self.incident.checks.push(RecoveryCheck {
            text: format!("No relapse for {seconds} seconds without a mitigation"),
            passed: is_healthy && is_unaided,
        });
        // A mitigation can reject all requests of the endpoint, and it hides a fault that would
        // otherwise return as a new incident.
        if !self.mitigations.is_empty() {
            self.unaided_since = now;
            self.last_request = now;
        } else if health.p95 > 0.0 || health.symptom.is_some() {
            self.last_request = now;
        }
        let is_expired = now - self.unaided_since > MAX_AGE || now - self.last_request > MAX_IDLE;
        let relapse = health
            .symptom
            .map(|symptom| format!("{} again.", symptom.event()));
        let (status, kind, text) = match self.incident.status {
            _ if is_healthy && is_unaided => {
                self.recovered = Some(delay.start - VERIFICATION);
                (
                    IncidentStatus::Recovered,
                    Kind::Recovered,
                    "The recovery is verified.",
                )
            }
            _ if is_expired => (
                IncidentStatus::Unverified,
                Kind::Unverified,
                "The observation ended without a verified recovery.",
            ),
            IncidentStatus::Open if is_healthy && !self.mitigations.is_empty() => (
                IncidentStatus::Mitigated,
                Kind::Mitigated,
                "All checks passed with the mitigation.",
            ),
            IncidentStatus::Mitigated if let Some(text) = &relapse => {
                (IncidentStatus::Open, Kind::Relapse, text.as_str())
            }
            _ => return,
        };
        self.incident.status = status;
        let event = IncidentEvent::new(now, kind, text);
        if status.is_final() {
            self.incident.announce(event);
        } else {
            self.incident.record(event);
        }
    }
}
