use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

use crate::{Incident, IncidentStatus, Micros};

const MAX_EVENTS: usize = 100;

/// Entry of the timeline.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
pub struct IncidentEvent {
    /// Time.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// Kind.
    pub kind: IncidentEventKind,
    /// Human-readable description. Its wording can change.
    pub text: String,
    /// Name of the mitigation that started or ended.
    pub mitigation: Option<String>,
    /// Why the automatic mitigation of this incident ended.
    pub end_reason: Option<MitigationEnd>,
    /// `data.version` of the event that announces this entry to webhooks; `null` if it is not
    /// announced.
    pub announcement: Option<u32>,
}

/// Kind of an entry of the timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum IncidentEventKind {
    /// The symptom began.
    Onset,
    /// The server opened the incident.
    Detected,
    /// An alert started the investigation.
    Alert,
    /// Another endpoint became a part of the incident.
    Spread,
    /// New evidence changed the cause.
    CauseChanged,
    /// A mitigation started.
    MitigationStarted,
    /// A mitigation ended.
    MitigationEnded,
    /// A mitigation has not helped within a minute.
    NoEffect,
    /// The server may not start the suggested mitigation itself.
    NeedsOperator,
    /// The server could not start, renew or end its mitigation.
    ActionFailed,
    /// All checks passed with a mitigation.
    Mitigated,
    /// The symptom returned.
    Relapse,
    /// All checks passed without a mitigation.
    Recovered,
    /// The observation ended without a verified recovery.
    Unverified,
}

/// Reason for the end of an automatic mitigation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MitigationEnd {
    /// The server did not renew it.
    Expired,
    /// The server ended it, because it did not help.
    NoEffect,
    /// The server ended it, because fewer requests succeeded with it than without it.
    Harmful,
    /// An operator ended or overruled it.
    Operator,
}

impl IncidentEvent {
    /// Creates an entry that names no mitigation.
    pub fn new(at: Micros, kind: IncidentEventKind, text: impl Into<String>) -> Self {
        Self {
            at: Timestamp::from_micros(at),
            kind,
            text: text.into(),
            mitigation: None,
            end_reason: None,
            announcement: None,
        }
    }

    pub(crate) fn mitigation_ended(at: Micros, name: &str, reason: Option<MitigationEnd>) -> Self {
        let why = match reason {
            None => "",
            Some(MitigationEnd::Expired) => ", because it expired",
            Some(MitigationEnd::NoEffect) => ", because it had no effect",
            Some(MitigationEnd::Harmful) => ", because fewer requests succeeded with it",
            Some(MitigationEnd::Operator) => ", because an operator ended or overruled it",
        };
        let text = format!("The mitigation {name} ended{why}.");
        Self {
            mitigation: Some(name.to_owned()),
            end_reason: reason,
            ..Self::new(at, IncidentEventKind::MitigationEnded, text)
        }
    }
}

impl Incident {
    /// Adds an entry to the timeline, unless it repeats the last one, as a failure that is retried
    /// does.
    pub(crate) fn record(&mut self, event: IncidentEvent) {
        let timeline = &mut self.timeline;
        if event.announcement.is_none()
            && timeline.last().is_some_and(|last| last.text == event.text)
        {
            return;
        }
        if timeline.len() >= MAX_EVENTS {
            let mut middle = MAX_EVENTS / 4..MAX_EVENTS * 3 / 4;
            let silent = middle.find(|place| timeline[*place].announcement.is_none());
            timeline.remove(silent.unwrap_or(MAX_EVENTS / 4));
        }
        timeline.push(event);
        timeline.sort_by_key(|event| event.at);
    }

    /// Adds an entry that [`save`](crate::backend::save) also sends to webhooks.
    pub fn announce(&mut self, mut event: IncidentEvent) {
        let last = self
            .timeline
            .iter()
            .filter_map(|event| event.announcement)
            .max();
        event.announcement = Some(last.unwrap_or(0) + 1);
        self.record(event);
    }

    /// Ends an incident whose server has stopped. Call it when no automatic mitigation is in
    /// effect.
    pub fn abandon(&mut self, now: Micros) {
        let mut announced = self
            .timeline
            .iter()
            .filter(|event| event.announcement.is_some());
        let last = announced.next_back();
        let started = last.filter(|event| event.kind == IncidentEventKind::MitigationStarted);
        if let Some(name) = started.and_then(|event| event.mitigation.clone()) {
            let reason = Some(MitigationEnd::Expired);
            self.announce(IncidentEvent::mitigation_ended(now, &name, reason));
        }
        let text = "The observation ended, because its server stopped.";
        self.announce(IncidentEvent::new(now, IncidentEventKind::Unverified, text));
        self.status = IncidentStatus::Unverified;
    }
}
