use std::collections::{BTreeMap, BTreeSet};

use stanchion_kernel::{Timestamp, Uuid};

use super::{ActiveMitigation, Command, InvestigatorConfig};
use crate::detect::Symptom;
use crate::runbook::{self, Context, Measure};
use crate::sketch::Sketch;
use crate::suggest::suggest;
use crate::verify::{Baseline, Health, Limits, VERIFICATION};
use crate::{
    Detector, Incident, IncidentEvent, IncidentStatus, Micros, Name, Operation, Period, Question,
    RecoveryCheck, SECOND, Suggestion, SuggestionKind, Window, report,
};

/// Largest distance between the onsets of two endpoints in the same incident.
const SAME_ONSET: Micros = 40 * SECOND;
/// Interval and number of repeated investigations, which include late metrics.
const REVIEW_INTERVAL: Micros = 30 * SECOND;
const REVIEWS: u32 = 3;
/// Time after which a mitigation must have an effect.
const TRIAL: Micros = 60 * SECOND;
/// Smallest confidence for an automatic mitigation.
const MIN_CONFIDENCE: f64 = 0.7;
/// Smallest share of failed and rejected requests for which a feature is turned off automatically. A slow feature is better than none.
const MIN_UNSERVED: f64 = 0.01;
/// Largest number of attempts to start an automatic mitigation, and their smallest interval.
const MAX_ATTEMPTS: u32 = 3;
const ATTEMPT_INTERVAL: Micros = 30 * SECOND;
/// Time after which the observation ends: in any case, and without requests.
const MAX_AGE: Micros = 7_200 * SECOND;
const MAX_IDLE: Micros = 900 * SECOND;
/// Longest extension of a verification for a flapping symptom.
const MAX_HOLD: Micros = 66 * SECOND;
const MAX_EVENTS: usize = 100;

/// An incident with the state of its observation.
#[derive(Debug)]
pub(super) struct Case {
    pub(super) incident: Incident,
    pub(super) endpoint: Operation,
    /// Whether the detector has opened the incident in the trusted copy of the window, which is then its only evidence.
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
    /// Time for which the checks must keep passing, so that a pause of a flapping symptom is no recovery.
    hold: Micros,
    /// End of the last verification that has failed.
    last_failure: Micros,
    mitigations: Vec<ActiveMitigation>,
    /// Time of the last start or end of a mitigation.
    changed: Option<Micros>,
    /// Highest p95 and backlog since the start of a mitigation whose effect is not yet known.
    trial: Option<(f64, f64)>,
    attempts: u32,
    next_attempt: Micros,
}

/// Runs the runbook, and chooses a mitigation.
fn examine(
    config: &InvestigatorConfig,
    window: &Window,
    question: &Question,
) -> Option<(Incident, Baseline, Vec<Measure>)> {
    let (context, endpoint) = (Context::new(window, question), question.endpoint.as_ref()?);
    let (mut incident, measures) = runbook::run(&context, config.slo);
    let own_cause = incident
        .cause
        .iter()
        .find(|it| it.service == *config.service);
    incident.suggestion = own_cause.and_then(|cause| {
        suggest(
            &context,
            cause,
            &config.service,
            &config.classes,
            config.ttl_seconds,
        )
    });
    incident.status = IncidentStatus::Open;
    let min_shift = config
        .detector
        .min_shift_of(window.endpoints.get(endpoint)?);
    let baseline = Baseline::new(&context, endpoint, measures.first(), min_shift);
    Some((incident, baseline, measures))
}

impl Case {
    pub(super) fn open(
        id: Uuid,
        config: &InvestigatorConfig,
        window: &Window,
        question: Question,
        now: Micros,
    ) -> Option<Self> {
        let (incident, baseline, measures) = examine(config, window, &question)?;
        let onset = question.incident.start;
        let endpoint = question.endpoint.clone()?;
        let event = Symptom::of(window, &question).event();
        let mut case = Self {
            services: BTreeSet::from([endpoint.service.clone()]),
            is_trusted: false,
            others: BTreeMap::new(),
            incident: Incident { id, ..incident },
            endpoint,
            // The detection has needed three episodes, so that a pause is shorter than half of its time.
            hold: ((question.incident.end - onset) / 2 - VERIFICATION).clamp(0, MAX_HOLD),
            last_failure: question.incident.end,
            question,
            baseline,
            measures,
            reviews_left: REVIEWS,
            requests: Sketch::default(),
            counted: onset,
            last_request: now,
            mitigations: Vec::new(),
            changed: None,
            trial: None,
            attempts: 0,
            next_attempt: now,
        };
        case.add_services(window);
        case.note(onset, format!("{event}."));
        let cause = report::verdict(&case.incident);
        case.note(now, format!("The shift was detected. Cause: {cause}."));
        Some(case)
    }

    fn add_services(&mut self, window: &Window) {
        let context = Context::new(window, &self.question);
        self.services
            .extend(context.related_services().into_iter().cloned());
    }

    /// Returns the time up to which the requests of all related services have arrived. It never moves backwards.
    pub(super) fn watermark(&self, window: &Window, now: Micros) -> Micros {
        let watermarks = self.services.iter().map(|it| window.watermark(it, now));
        watermarks
            .fold(now, Micros::min)
            .max(self.question.incident.end.max(self.counted))
    }

    pub(super) fn is_open(&self) -> bool {
        !self.incident.status.is_final()
    }

    /// Adds the endpoint of a shift if it is a part of this incident. The end of a mitigation can cause a relapse of other endpoints.
    pub(super) fn absorb(&mut self, detector: Detector, window: &Window, shift: &Question) -> bool {
        let known = |operation| window.endpoints.get_key_value(operation);
        let Some((operation, endpoint)) = shift.endpoint.as_ref().and_then(known) else {
            return false;
        };
        let is_near = |at: Micros| (shift.incident.start - at).abs() <= SAME_ONSET;
        if *operation != self.endpoint
            && !self.others.contains_key(operation)
            && (is_near(self.question.incident.start) || self.changed.is_some_and(is_near))
        {
            // The spans of a late service were missing when the incident was opened.
            self.add_services(window);
            if self.services.contains(&operation.service) {
                let usual = window.latency(operation, &shift.baseline).p95();
                let p95 = (2.0 * usual).max(usual + detector.min_shift_of(endpoint));
                let limits = Limits::new(window, shift, operation, p95);
                self.others.insert(operation.clone(), limits);
                if Symptom::of(window, shift) != Symptom::Latency {
                    let title = Symptom::title(window, shift);
                    self.note(shift.incident.start, format!("{title}."));
                }
            }
        }
        *operation == self.endpoint || self.others.contains_key(operation)
    }

    fn check_others(&self, window: &Window, end: Micros) -> Option<RecoveryCheck> {
        let period = end - VERIFICATION..end;
        let others = self.others.iter();
        let symptoms = others.filter_map(|(it, limits)| limits.symptom(window, it, &period));
        let (bad, all) = (symptoms.count(), self.others.len());
        (all > 0).then(|| RecoveryCheck {
            text: format!("Other affected endpoints: {bad} of {all} are slow, failing or silent"),
            passed: bad == 0,
        })
    }

    pub(super) fn note(&mut self, at: Micros, text: String) {
        let timeline = &mut self.incident.timeline;
        if timeline.len() == MAX_EVENTS {
            timeline.remove(MAX_EVENTS / 2);
        }
        timeline.push(IncidentEvent {
            at: Timestamp::from_micros(at),
            text,
        });
        timeline.sort_by_key(|event| event.at);
    }

    /// Updates the incident. `delay` is the period from the end of the complete telemetry until now.
    pub(super) fn update(
        &mut self,
        config: &InvestigatorConfig,
        window: &Window,
        delay: Period,
        mitigations: &[ActiveMitigation],
    ) -> Option<Command> {
        let (end, now) = (delay.start, delay.end);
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
        self.judge_trial(&health, now)
            .or_else(|| self.mitigate(config, &health, &delay))
    }

    fn review(&mut self, config: &InvestigatorConfig, window: &Window, delay: &Period) {
        self.reviews_left -= 1;
        self.question.incident.end = delay.start;
        let Some((incident, baseline, measures)) = examine(config, window, &self.question) else {
            return;
        };
        let cause = |it: &Incident| it.cause.clone().map(|cause| (cause.kind, cause.service));
        let has_changed = cause(&self.incident) != cause(&incident);
        let timeline = std::mem::take(&mut self.incident.timeline);
        self.incident = Incident {
            id: self.incident.id,
            timeline,
            ..incident
        };
        (self.baseline, self.measures) = (baseline, measures);
        if has_changed {
            let cause = report::verdict(&self.incident);
            self.note(
                delay.end,
                format!("New evidence changed the cause: {cause}."),
            );
        }
    }

    /// Records the starts and ends of mitigations since the onset.
    fn follow(&mut self, all: &[ActiveMitigation], now: Micros) {
        let mut active = all.to_vec();
        active.retain(|mitigation| mitigation.since >= self.question.incident.start);
        let known = std::mem::replace(&mut self.mitigations, active.clone());
        for ended in known.iter().filter(|it| !active.contains(it)) {
            self.note(now, format!("The mitigation {} ended.", ended.name));
            (self.changed, self.trial) = (Some(now), None);
        }
        for started in active.iter().filter(|it| !known.contains(it)) {
            let text = format!("The mitigation {} started.", started.name);
            self.note(started.since, text);
            (self.changed, self.trial) = (Some(now), Some((0.0, 0.0)));
        }
    }

    /// Whether a whole verification has passed since the last start or end of a mitigation.
    fn is_settled(&self, end: Micros) -> bool {
        self.changed
            .is_none_or(|changed| end - VERIFICATION >= changed)
    }

    fn update_status(&mut self, health: &Health, delay: &Period) {
        let (is_healthy, now) = (health.checks.iter().all(|check| check.passed), delay.end);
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
        if health.p95 > 0.0 || health.symptom.is_some() {
            self.last_request = now;
        }
        let is_expired =
            now - self.question.incident.start > MAX_AGE || now - self.last_request > MAX_IDLE;
        let relapse = health.symptom.map(|it| format!("{} again.", it.event()));
        let (status, text) = match self.incident.status {
            _ if is_healthy && is_unaided => {
                (IncidentStatus::Recovered, "The recovery is verified.")
            }
            _ if is_expired => (
                IncidentStatus::Unverified,
                "The observation ended without a verified recovery.",
            ),
            IncidentStatus::Open if is_healthy && !self.mitigations.is_empty() => (
                IncidentStatus::Mitigated,
                "All checks passed with the mitigation.",
            ),
            IncidentStatus::Mitigated if let Some(text) = &relapse => {
                (IncidentStatus::Open, text.as_str())
            }
            _ => return,
        };
        self.incident.status = status;
        self.note(now, text.to_owned());
    }

    /// Ends an automatic mitigation that has reduced neither the p95 nor the backlog.
    fn judge_trial(&mut self, health: &Health, now: Micros) -> Option<Command> {
        let (p95, backlog) = self.trial.take()?;
        if now - self.changed? < TRIAL || !self.is_settled(self.counted) {
            self.trial = Some((p95.max(health.p95), backlog.max(health.backlog)));
            return None;
        }
        if health.symptom.is_none() || health.p95 < 0.5 * p95 || health.backlog < 0.9 * backlog {
            return None;
        }
        self.note(
            now,
            "The mitigation has no effect and should end.".to_owned(),
        );
        let id = self.incident.id;
        self.mitigations
            .iter()
            .find(|mitigation| mitigation.incident == Some(id))?;
        self.attempts = MAX_ATTEMPTS;
        Some(Command::End(id))
    }

    fn mitigate(
        &mut self,
        config: &InvestigatorConfig,
        health: &Health,
        delay: &Period,
    ) -> Option<Command> {
        let is_allowed = |it: &&Suggestion| config.auto.contains(&it.kind);
        let suggestion = self.incident.suggestion.as_ref().filter(is_allowed)?;
        let is_needed = self.is_open()
            && health.symptom.is_some()
            && self.mitigations.is_empty()
            && self.is_settled(delay.start);
        if !is_needed || self.attempts >= MAX_ATTEMPTS || delay.end < self.next_attempt {
            return None;
        }
        self.attempts += 1;
        self.next_attempt = delay.end + ATTEMPT_INTERVAL;
        let served = self.requests.successes_within(f64::MAX);
        let obstacle = if !self.is_trusted {
            "an alert or the telemetry of another service has started this investigation"
        } else if self.incident.cause.as_ref()?.confidence < MIN_CONFIDENCE {
            "the confidence is too low"
        } else if suggestion.affected_share > config.max_share {
            "it would affect too many requests of one class"
        } else if suggestion.kind == SuggestionKind::Disable
            && served > (1.0 - MIN_UNSERVED) * self.requests.total()
        {
            "requests are slow but still succeed"
        } else {
            return Some(Command::Start(self.incident.id, suggestion.clone()));
        };
        let text = format!("The mitigation needs an operator, because {obstacle}.");
        self.note(delay.end, text);
        None
    }
}
