//! Starts, judges and renews the automatic mitigation of an incident, and records all mitigations
//! in its timeline.

use super::Case;
use crate::verify::Health;
use crate::{
    ActiveMitigation, Command, ConfidenceLevel, IncidentEvent, IncidentEventKind as Kind,
    InvestigatorConfig, Micros, MitigationEnd, Period, SECOND, Suggestion, SuggestionKind, Window,
};

/// Time after which a mitigation must have an effect.
const TRIAL: Micros = 60 * SECOND;
/// Smallest share of failed and rejected requests for which a feature is turned off automatically.
/// A slow feature is better than none.
const MIN_UNSERVED: f64 = 0.01;
/// Largest number of attempts to start an automatic mitigation, and their smallest interval.
const MAX_ATTEMPTS: u32 = 3;
const ATTEMPT_INTERVAL: Micros = 30 * SECOND;
/// Time before its expiry from which a mitigation is renewed. It allows for several attempts.
const RENEWAL_LEAD: Micros = 12 * SECOND;
/// Longest duration of an automatic mitigation with all its renewals.
const MAX_DURATION: Micros = 3_600 * SECOND;

/// Observation of the mitigation that started last.
#[derive(Debug, Default)]
pub(super) struct Trial {
    /// Highest values in the first minute.
    p95: f64,
    backlog: f64,
    /// Whether it has helped after that minute; `None` until then.
    has_passed: Option<bool>,
}

impl Trial {
    fn shows_effect(&self, health: &Health) -> bool {
        health.symptom.is_none()
            || health.p95 < 0.5 * self.p95
            || health.backlog < 0.9 * self.backlog
    }
}

fn effect(suggestion: &Suggestion) -> String {
    let target = &suggestion.target;
    let rate = suggestion.per_second;
    match suggestion.kind {
        SuggestionKind::Shed | SuggestionKind::Limit => {
            format!("limits {target} to {rate} per second on each server")
        }
        SuggestionKind::Disable | SuggestionKind::Pause => format!("turns off {target}"),
        SuggestionKind::Degrade => format!("turns on {target}"),
    }
}

impl Case {
    fn own_mitigation(&self) -> Option<&ActiveMitigation> {
        let id = Some(self.incident.id);
        self.mitigations
            .iter()
            .find(|mitigation| mitigation.incident == id)
    }

    /// Records the starts and ends of mitigations since the onset, and announces those of its own.
    pub(super) fn follow(&mut self, all: &[ActiveMitigation], now: Micros) {
        let id = Some(self.incident.id);
        let mut active = all.to_vec();
        active.retain(|mitigation| {
            mitigation.incident == id || mitigation.since >= self.question.incident.start
        });
        let known = std::mem::replace(&mut self.mitigations, active.clone());
        let has_failed = self
            .trial
            .as_ref()
            .is_some_and(|trial| trial.has_passed == Some(false));
        for ended in known
            .iter()
            .filter(|old| !active.iter().any(|mitigation| mitigation.is(old)))
        {
            // Mitigations expire by another clock, which is coarse.
            let has_expired = ended.until <= now + SECOND;
            let end = if self.harm.is_some() {
                MitigationEnd::Harmful
            } else if has_failed {
                MitigationEnd::NoEffect
            } else if has_expired {
                MitigationEnd::Expired
            } else {
                MitigationEnd::Operator
            };
            let reason = (ended.incident == id).then_some(end);
            let mut event = IncidentEvent::mitigation_ended(now, &ended.name, reason);
            if reason.is_some() {
                event
                    .text
                    .extend(self.harm.take().map(|harm| format!(" {harm}")));
                self.incident.announce(event);
            } else {
                // Servers that investigate the same problem separately must not take turns at a
                // harmful mitigation.
                self.is_manual |= ended.name == ActiveMitigation::AUTOMATIC && !has_expired;
                self.incident.record(event);
            }
            self.changed = Some(now);
            self.trial = None;
        }
        for started in active
            .iter()
            .filter(|new| !known.iter().any(|mitigation| mitigation.is(new)))
        {
            let text = format!("The mitigation {} started.", started.name);
            let mut event = IncidentEvent::new(started.since, Kind::MitigationStarted, text);
            event.mitigation = Some(started.name.clone());
            if started.incident == id {
                let effect = self.incident.suggestion.as_ref().map(effect);
                event
                    .text
                    .extend(effect.map(|effect| format!(" It {effect}.")));
                self.incident.announce(event);
            } else {
                self.incident.record(event);
            }
            self.changed = Some(now);
            self.trial = Some(Trial::default());
        }
    }

    /// Ends an automatic mitigation that costs a class its goodput. This can begin at any time, as
    /// during a rolling deployment.
    pub(super) fn check_guardrails(
        &mut self,
        config: &InvestigatorConfig,
        window: &Window,
    ) -> Option<Command> {
        let period = self.own_mitigation()?.since..self.counted;
        let mut guardrails = self.guardrails.iter();
        let harm = guardrails.find_map(|rail| rail.breach(window, &config.service, &period))?;
        self.harm = Some(harm);
        self.is_manual = true;
        Some(Command::End(self.incident.id))
    }

    /// Ends an automatic mitigation that has reduced neither the p95 nor the backlog.
    pub(super) fn judge_trial(&mut self, health: &Health, now: Micros) -> Option<Command> {
        let is_over = now - self.changed? >= TRIAL && self.is_settled(self.counted);
        let trial = self
            .trial
            .as_mut()
            .filter(|trial| trial.has_passed.is_none())?;
        if !is_over {
            trial.p95 = trial.p95.max(health.p95);
            trial.backlog = trial.backlog.max(health.backlog);
            return None;
        }
        trial.has_passed = Some(trial.shows_effect(health));
        if trial.has_passed? {
            return None;
        }
        let text = "The mitigation has no effect and should end.";
        self.note(now, Kind::NoEffect, text.to_owned());
        self.own_mitigation()?;
        self.attempts = MAX_ATTEMPTS;
        Some(Command::End(self.incident.id))
    }

    /// Renews an automatic mitigation while it helps. An idle limit expires, because the load that
    /// it held back is gone. Any other mitigation hides whether its cause is gone, so that only its
    /// end after [`MAX_DURATION`] can tell.
    pub(super) fn renew(
        &self,
        config: &InvestigatorConfig,
        health: &Health,
        now: Micros,
    ) -> Option<Command> {
        let own = self.own_mitigation()?;
        let helps = match &self.trial {
            Some(trial) => trial
                .has_passed
                .is_none_or(|has_passed| has_passed && trial.shows_effect(health)),
            None => health.symptom.is_none(),
        };
        let duration = now - own.since + Micros::from(config.ttl_seconds) * SECOND;
        (own.until - now <= RENEWAL_LEAD && helps && !own.is_idle && duration <= MAX_DURATION)
            .then_some(Command::Renew(self.incident.id))
    }

    pub(super) fn mitigate(
        &mut self,
        config: &InvestigatorConfig,
        window: &Window,
        health: &Health,
        delay: &Period,
    ) -> Option<Command> {
        let is_allowed = |suggestion: &&Suggestion| config.auto.contains(&suggestion.kind);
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
        } else if self.incident.cause.as_ref()?.confidence_level != ConfidenceLevel::High {
            "the confidence is too low"
        } else if self.is_manual {
            "an automatic mitigation was ended early during this incident"
        } else if suggestion.affected_share > config.max_share {
            "it would affect too many requests of one class"
        } else if suggestion.kind == SuggestionKind::Disable
            && served > (1.0 - MIN_UNSERVED) * self.requests.total()
        {
            "requests are slow but still succeed"
        } else {
            for guardrail in &mut self.guardrails {
                guardrail.arm(window, &config.service, delay.start);
            }
            return Some(Command::Start(self.incident.id, suggestion.clone()));
        };
        let text = format!("The mitigation needs an operator, because {obstacle}.");
        self.note(delay.end, Kind::NeedsOperator, text);
        None
    }
}
