//! The newest entry for each mitigation and switch, without I/O.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Uuid;

use crate::backend::Applied;
use crate::last_minute::LastMinute;
use crate::{Action, Effect, Entry, GuardError, Mitigation, Origin, Scope, Switch, SwitchState};

const MAX_ACTIVE: usize = 100;
const MAX_PERMANENT: usize = 1_000;
const MAX_UNSTORED: usize = 1_000;
/// Number of entries that a server confirms.
const MAX_CONFIRMED: usize = 50;

/// An entry with its state on this server.
#[derive(Debug)]
pub(super) struct Held {
    pub(super) entry: Entry,
    /// End of its effect by the monotonic clock.
    until_us: u64,
    /// Requests in the scope of a limit.
    pub(super) requests: LastMinute,
    pub(super) changed: LastMinute,
}

#[derive(Debug, Default)]
pub(super) struct State {
    by_subject: BTreeMap<String, Arc<Held>>,
    /// Entries of this server that the database does not have yet, oldest first.
    pub(super) unstored: VecDeque<Arc<Held>>,
    /// Indexes of `by_subject` for the checks of requests.
    started: Vec<Arc<Held>>,
    permanent: BTreeMap<Switch, bool>,
}

impl Held {
    fn new(entry: Entry, remaining: Duration, now_us: u64) -> Arc<Self> {
        // The clock of the database can go back.
        let remaining = remaining.min(entry.action.lifetime());
        Arc::new(Self {
            entry,
            until_us: if remaining.is_zero() {
                0
            } else {
                now_us + remaining.as_micros() as u64
            },
            requests: LastMinute::default(),
            changed: LastMinute::default(),
        })
    }

    pub(super) fn remaining(&self, now_us: u64) -> Duration {
        Duration::from_micros(self.until_us.saturating_sub(now_us))
    }

    fn active(&self, now_us: u64) -> Option<&Mitigation> {
        match &self.entry.action {
            Action::Start(mitigation) if now_us < self.until_us => Some(mitigation),
            _ => None,
        }
    }
}

impl State {
    /// Mitigations in effect. Narrow limits come first, so that a rejected client does not use up
    /// the limit of its class.
    pub(super) fn active(&self, now_us: u64) -> impl Iterator<Item = (&Mitigation, &Held)> {
        self.started
            .iter()
            .filter_map(move |held| Some((held.active(now_us)?, &**held)))
    }

    /// Returns the value of a switch, and the mitigation that sets it. If two servers have accepted
    /// contradicting mitigations, the newer one decides.
    pub(super) fn switch(&self, switch: &Switch, now_us: u64) -> (SwitchState, Option<&Held>) {
        let permanent = self.permanent.get(switch).copied();
        let permanent = permanent.unwrap_or(switch.is_enabled_by_default());
        let newest = self
            .active(now_us)
            .find_map(|(mitigation, held)| match &mitigation.effect {
                Effect::Switch(set, value) if set == switch => {
                    Some((*value, &mitigation.name, held))
                }
                _ => None,
            });
        let state = SwitchState {
            is_enabled: newest.map_or(permanent, |(value, ..)| value),
            permanent,
            mitigation: newest.map(|(_, name, held)| (name.clone(), held.remaining(now_us))),
        };
        (state, newest.map(|(.., held)| held))
    }

    pub(super) fn set_switches(&self, now_us: u64) -> impl Iterator<Item = Switch> {
        let limited = self
            .active(now_us)
            .filter_map(|(mitigation, _)| match &mitigation.effect {
                Effect::Switch(switch, _) => Some(switch),
                Effect::Limit(..) => None,
            });
        limited.chain(self.permanent.keys()).cloned()
    }

    /// Whether an operator has set the switch or the scope of an effect, permanently or with a
    /// mitigation in effect.
    fn is_decided(&self, effect: &Effect, now_us: u64) -> bool {
        let mut entries = self.by_subject.values();
        matches!(effect, Effect::Switch(switch, _) if self.permanent.contains_key(switch))
            || entries.any(|held| {
                let active = held.active(now_us);
                !held.entry.origin.is_automatic()
                    && active.is_some_and(|mitigation| mitigation.effect.has_target_of(effect))
            })
    }

    /// Whether an operator has ended a mitigation in the last ten minutes, for which the database
    /// still returns its entry.
    fn has_recent_end(&self) -> bool {
        let mut entries = self.by_subject.values().map(|held| &held.entry);
        entries.any(|entry| matches!(entry.action, Action::End(_)) && !entry.origin.is_automatic())
    }

    pub(super) fn check(
        &self,
        action: &Action,
        origin: &Origin,
        now_us: u64,
    ) -> Result<(), GuardError> {
        let active = || self.active(now_us).map(|(mitigation, _)| mitigation);
        match action {
            // The number of these entries is bounded by the number of active mitigations.
            Action::End(name) if active().any(|other| other.name == *name) => Ok(()),
            Action::End(_) => Err(GuardError::NotFound),
            _ if self.unstored.len() >= MAX_UNSTORED => {
                Err(GuardError::Full("changes that wait for the database"))
            }
            Action::Start(new) if origin.is_automatic() && self.is_decided(&new.effect, now_us) => {
                Err(GuardError::Overruled("set this switch or limit"))
            }
            Action::Start(_) if origin.is_automatic() && self.has_recent_end() => Err(
                GuardError::Overruled("ended a mitigation in the last ten minutes"),
            ),
            Action::Start(new) => {
                let others = || {
                    let manual = self
                        .active(now_us)
                        .filter(|(_, held)| !held.entry.origin.is_automatic());
                    manual
                        .map(|(mitigation, _)| mitigation)
                        .filter(|other| other.name != new.name)
                };
                match others().find(|other| other.effect.contradicts(&new.effect)) {
                    Some(other) => Err(GuardError::Contradiction(other.name.clone())),
                    None if others().count() >= MAX_ACTIVE => Err(GuardError::Full("mitigations")),
                    None => Ok(()),
                }
            }
            Action::Set(switch, _)
                if self.permanent.len() >= MAX_PERMANENT
                    && !self.permanent.contains_key(switch)
                    && !Switch::FIXED.contains(switch) =>
            {
                Err(GuardError::Full("switches"))
            }
            Action::Set(..) => Ok(()),
        }
    }

    /// Adds an entry of this server, and returns it with its final id.
    pub(super) fn add(&mut self, mut entry: Entry, now_us: u64) -> Result<Entry, GuardError> {
        self.check(&entry.action, &entry.origin, now_us)?;
        let subject = entry.action.subject();
        if let Some(previous) = self.by_subject.get(&subject) {
            // The clock of another server can be ahead. The random step separates the entries of
            // two servers that are behind.
            let step = 1 + (entry.id.as_u128() & 0xffff_ffff);
            entry.id = entry.id.max(Uuid::from_u128(
                previous.entry.id.as_u128().saturating_add(step),
            ));
        }
        let held = Held::new(entry.clone(), entry.action.lifetime(), now_us);
        self.unstored.push_back(Arc::clone(&held));
        self.by_subject.insert(subject, held);
        self.index(now_us);
        Ok(entry)
    }

    /// Replaces the stored entries. Known entries keep their end, so that it does not depend on the
    /// clock of the database.
    pub(super) fn replace(&mut self, stored: Vec<(Entry, Duration)>, now_us: u64) {
        let known = std::mem::take(&mut self.by_subject);
        let stored =
            stored.into_iter().map(
                |(entry, remaining)| match known.get(&entry.action.subject()) {
                    Some(held) if held.entry.id == entry.id => Arc::clone(held),
                    _ => Held::new(entry, remaining, now_us),
                },
            );
        let mut all: Vec<_> = stored.chain(self.unstored.iter().cloned()).collect();
        all.sort_by_key(|held| held.entry.id);
        self.by_subject.extend(
            all.into_iter()
                .map(|held| (held.entry.action.subject(), held)),
        );
        self.index(now_us);
    }

    /// Returns the newest entries, as the confirmation of this server.
    pub(super) fn applied(&self) -> Applied {
        let mut all: Vec<_> = self.by_subject.iter().collect();
        all.sort_by_key(|(_, held)| Reverse(held.entry.id));
        let newest = all.into_iter().take(MAX_CONFIRMED);
        newest
            .map(|(subject, held)| (subject.clone(), held.entry.id))
            .collect()
    }

    fn index(&mut self, now_us: u64) {
        self.started.clear();
        self.permanent.clear();
        for held in self.by_subject.values() {
            if let Action::Set(switch, value) = &held.entry.action {
                self.permanent.insert(switch.clone(), *value);
            } else if held.active(now_us).is_some() {
                self.started.push(Arc::clone(held));
            }
        }
        // The operator can have decided later, or on another server at the same time.
        let mut started = std::mem::take(&mut self.started);
        started.retain(|held| {
            let is_decided = |mitigation: &Mitigation| self.is_decided(&mitigation.effect, now_us);
            !(held.entry.origin.is_automatic() && held.active(now_us).is_some_and(is_decided))
        });
        self.started = started;
        self.started.sort_by_key(|held| {
            let width = match held.active(now_us).map(|mitigation| &mitigation.effect) {
                Some(Effect::Limit(Scope::Class(_), _)) => 2,
                Some(Effect::Limit(Scope::Route(_), _)) => 1,
                _ => 0,
            };
            (width, Reverse(held.entry.id))
        });
    }
}
