//! The events that have been read and not confirmed, and the choice of those to send next. No I/O.
//!
//! Only the oldest event of each subject is sent, which keeps the order. A failure can mean three
//! things:
//!
//! * **The event is the cause.** A receiver answers 400 to `product.*` and accepts the rest. A
//!   rejection therefore never delays the first attempt of another event. Once a later event has
//!   passed, the rejected one gets its remaining attempts and is set aside.
//! * **Everything is rejected**, for example after a wrong secret. It looks the same, except that
//!   no later event passes. So nothing is set aside, and the retries share one backoff.
//! * **The destination is down or overloaded.** The window backs off, and then grows again from one
//!   request.
//!
//! Receivers often treat the types of events differently, for example behind a gateway with one
//! dead backend. So while something fails, the types take turns, and only a request for a lower
//! rate pauses a type that has not failed itself.
//!
//! A window can start with `feed.gap`. All other events wait until it has passed, or until the
//! receiver evidently does not want it.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use stanchion_brokers::Event;
use stanchion_jobs::{Backoff, Jitter};
use stanchion_kernel::Timestamp;

use crate::cloud_event::QUANTITY_CHANGED;

const BACKOFF: Backoff = Backoff {
    base: Duration::from_millis(250),
    cap: Duration::from_mins(5),
    jitter: Jitter::None,
};
/// Number of attempts after which an event can be set aside.
const MAX_ATTEMPTS: u32 = 3;
/// Time for which an event must have failed in addition, if the destination has not rejected it. An
/// overload hits some requests and not others.
const OVERLOAD: Duration = Duration::from_secs(30);

/// Number of consecutive failures after which a type can hold up the events behind it.
const STREAK: u32 = 3;
/// Number of rejections after which `feed.gap` is treated like any other event. They take about two
/// minutes.
const MAX_GAP_REJECTIONS: u32 = 10;

/// Result of an attempt. In a batch, they are settled in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    /// The destination has asked for a lower rate, which is never the fault of the event.
    Throttled,
    /// No response, or one that suggests an overload.
    Unavailable,
    Rejected,
    Passed,
}

/// An event with its origin in the change feed.
pub(super) struct Item {
    pub(super) event: Event,
    /// Number of its entry; 0 for `feed.gap`.
    pub(super) seq: i64,
    pub(super) committed_at: Timestamp,
    /// Whether a [`Scout`](super::scout::Scout) has picked it as a sample. It is read again later,
    /// so a rejection just removes it.
    pub(super) is_probe: bool,
}

/// An event with the cursor `C` from which it would be read again.
struct Pending<C> {
    item: Item,
    cursor: Arc<C>,
    failures: u32,
    failing_since: Duration,
    /// Rejections since a later event has passed, and one for all before that.
    rejections: u32,
    is_rejected: bool,
    due: Duration,
    /// Whether the current attempt has started right after another event passed.
    follows_a_pass: bool,
}

/// The state of one type of event.
#[derive(Default)]
struct Lane {
    /// The events that are the first of their subject, and have had no attempt.
    untried: BTreeSet<u64>,
    /// Number of first attempts of all types when this one last had its turn.
    turn: u64,
    /// Number of failures since an event of this type has passed.
    failures: u32,
    /// Whether the last attempt has neither passed nor been rejected.
    is_unavailable: bool,
    paused_until: Duration,
}

pub(super) struct Window<C> {
    /// All events, numbered in the order of reading.
    events: BTreeMap<u64, Pending<C>>,
    next_number: u64,
    /// The numbers for each subject. The first is in flight, in its lane or in `failed`.
    subjects: HashMap<String, VecDeque<u64>>,
    lanes: BTreeMap<String, Lane>,
    turns: u64,
    /// By the time at which they are due, so that they take turns.
    failed: BTreeSet<(Duration, u64)>,
    in_flight: usize,
    /// Largest `in_flight`. Unavailability halves it, and every other response adds one.
    limit: usize,
    /// Highest `seq` that has passed.
    passed_seq: i64,
    has_just_passed: bool,
    /// Number of pauses since an event has passed.
    pauses: u32,
    /// End of the pause for retries.
    retry_at: Duration,
    /// End of the pause for all types.
    paused_until: Duration,
    /// The event that has last found the destination unavailable. As long as it is the only one, it
    /// can be the cause.
    last_unavailable: Option<u64>,
    /// Number of rejections of `feed.gap` while the other events waited for it.
    gap_rejections: u32,
}

impl<C> Window<C> {
    pub(super) fn new() -> Self {
        Self {
            events: BTreeMap::new(),
            next_number: 0,
            subjects: HashMap::new(),
            lanes: BTreeMap::new(),
            turns: 0,
            failed: BTreeSet::new(),
            in_flight: 0,
            limit: usize::MAX,
            passed_seq: 0,
            has_just_passed: true,
            pauses: 0,
            retry_at: Duration::ZERO,
            paused_until: Duration::ZERO,
            last_unavailable: None,
            gap_rejections: 0,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.events.len()
    }

    /// Returns the cursor of the oldest event.
    pub(super) fn cursor(&self) -> Option<&C> {
        self.events.values().next().map(|pending| &*pending.cursor)
    }

    /// Whether the last attempt has failed.
    pub(super) fn is_failing(&self) -> bool {
        !self.has_just_passed
    }

    /// Whether a failing type may hold up other events, and the other types have nothing to send.
    pub(super) fn is_held_up(&self) -> bool {
        let mut working = self.lanes.values().filter(|lane| lane.failures == 0);
        self.lanes.values().any(|lane| lane.failures >= STREAK)
            && working.all(|lane| lane.untried.is_empty())
    }

    /// Whether the last attempt with the type of an event has passed, or there was none.
    pub(super) fn is_promising(&self, event: &Event) -> bool {
        self.lanes
            .get(&event.r#type)
            .is_none_or(|lane| lane.failures == 0)
    }

    /// Whether an event would wait for its subject, or behind others of its type for the end of an
    /// outage.
    pub(super) fn would_wait(&self, event: &Event) -> bool {
        let is_down = |lane: &Lane| lane.is_unavailable && !lane.untried.is_empty();
        self.subjects.contains_key(&event.key) || self.lanes.get(&event.r#type).is_some_and(is_down)
    }

    /// Returns the waiting event that `item` makes unnecessary. After an hour's outage, a
    /// bestseller has 3,600 `quantity.changed` events, which all say the same. We keep the newer
    /// one, because the receiver may already know the older one's id and ignore it.
    fn superseded_by(&mut self, item: &Item) -> Option<&mut Item> {
        let can_merge = |item: &Item| item.event.r#type == QUANTITY_CHANGED && !item.is_probe;
        // The first event of a subject may be in flight.
        let subject = self
            .subjects
            .get(&item.event.key)
            .filter(|numbers| numbers.len() > 1)?;
        let last = &mut self.events.get_mut(subject.back()?)?.item;
        (can_merge(item) && can_merge(last) && last.seq < item.seq).then_some(last)
    }

    pub(super) fn push(&mut self, item: Item, cursor: &Arc<C>) {
        if let Some(waiting) = self.superseded_by(&item) {
            *waiting = item;
            return;
        }
        let number = self.next_number;
        self.next_number += 1;
        let subject = self.subjects.entry(item.event.key.clone()).or_default();
        let lane = self.lanes.entry(item.event.r#type.clone()).or_default();
        if subject.is_empty() {
            lane.untried.insert(number);
        }
        subject.push_back(number);
        let pending = Pending {
            item,
            cursor: Arc::clone(cursor),
            failures: 0,
            failing_since: Duration::ZERO,
            rejections: 0,
            is_rejected: false,
            due: Duration::ZERO,
            follows_a_pass: false,
        };
        self.events.insert(number, pending);
    }

    /// Returns the events to send now, with their numbers. At most `capacity` are in flight
    /// afterwards.
    pub(super) fn take(&mut self, now: Duration, capacity: usize) -> Vec<(u64, Event)> {
        self.limit = self.limit.min(capacity);
        if now < self.paused_until {
            return Vec::new();
        }
        let mut started = Vec::new();
        while self.in_flight < self.limit {
            // Neither kind can starve the other: a pass gives the turn to a retry, and a failure to
            // a new event.
            let next = if self.has_just_passed {
                self.next_retry(now).or_else(|| self.next_untried(now))
            } else {
                self.next_untried(now).or_else(|| self.next_retry(now))
            };
            let Some((number, pending)) =
                next.and_then(|number| Some((number, self.events.get_mut(&number)?)))
            else {
                break;
            };
            self.in_flight += 1;
            pending.follows_a_pass = self.has_just_passed;
            started.push((number, pending.item.event.clone()));
        }
        started
    }

    fn next_retry(&mut self, now: Duration) -> Option<u64> {
        let can_start = |pending: &Pending<C>| {
            (now >= self.retry_at || (pending.is_rejected && self.is_overtaken(pending)))
                && now >= self.lanes[&pending.item.event.r#type].paused_until
        };
        let mut due = self.failed.range(..=(now, u64::MAX)).copied();
        let next = due.find(|(_, number)| can_start(&self.events[number]))?;
        self.failed.take(&next).map(|(_, number)| number)
    }

    fn waits_for_gap(&self) -> bool {
        let is_gap = |pending: &Pending<C>| pending.item.seq == 0;
        self.gap_rejections < MAX_GAP_REJECTIONS && self.events.get(&0).is_some_and(is_gap)
    }

    /// Takes the oldest event, or while something fails, the oldest of the type whose turn it is.
    fn next_untried(&mut self, now: Duration) -> Option<u64> {
        // The first turn is that of the gap itself.
        if self.turns > 0 && self.waits_for_gap() {
            return None;
        }
        let take_turns = !self.failed.is_empty();
        let lanes = self.lanes.values_mut();
        let lane = lanes
            .filter(|lane| now >= lane.paused_until && !lane.untried.is_empty())
            .min_by_key(|lane| {
                (
                    take_turns.then_some(lane.turn),
                    lane.untried.first().copied(),
                )
            })?;
        self.turns += 1;
        lane.turn = self.turns;
        lane.untried.pop_first()
    }

    /// Records the result of an attempt. Returns the event if it has passed, or must be set aside.
    pub(super) fn settle(&mut self, now: Duration, number: u64, outcome: Outcome) -> Option<Item> {
        let is_overtaken = self.is_overtaken(self.events.get(&number)?);
        self.in_flight -= 1;
        if outcome == Outcome::Rejected && self.waits_for_gap() {
            self.gap_rejections += 1;
        }
        self.adapt(now, number, outcome, is_overtaken)?;
        let pending = self.events.get_mut(&number)?;
        if outcome == Outcome::Passed {
            self.passed_seq = self.passed_seq.max(pending.item.seq);
        } else if outcome == Outcome::Rejected && pending.item.is_probe {
            self.remove(number);
            return None;
        } else if !pending.fail(now, outcome, is_overtaken) {
            self.failed.insert((pending.due, number));
            return None;
        }
        self.remove(number)
    }

    /// Adapts the pauses and the limit to a result.
    fn adapt(
        &mut self,
        now: Duration,
        number: u64,
        outcome: Outcome,
        is_overtaken: bool,
    ) -> Option<()> {
        self.has_just_passed = outcome == Outcome::Passed;
        if self.has_just_passed {
            self.pauses = 0;
            self.retry_at = Duration::ZERO;
            self.last_unavailable = None;
        } else if now >= self.retry_at && !(outcome == Outcome::Rejected && is_overtaken) {
            // Concurrent requests fail together, and count once.
            self.retry_at = now + BACKOFF.pause(self.pauses, 0);
            self.pauses = self.pauses.saturating_add(1);
        }
        let lane = self
            .lanes
            .get_mut(&self.events.get(&number)?.item.event.r#type)?;
        lane.failures = if self.has_just_passed {
            0
        } else {
            lane.failures.saturating_add(1)
        };
        lane.is_unavailable = matches!(outcome, Outcome::Throttled | Outcome::Unavailable);
        if !lane.is_unavailable {
            self.limit = self.limit.saturating_add(1);
        } else if self.last_unavailable.replace(number) != Some(number) {
            self.limit = self.limit.div_ceil(2);
            match outcome {
                Outcome::Throttled => self.paused_until = self.retry_at,
                _ => lane.paused_until = self.retry_at,
            }
        }
        Some(())
    }

    fn is_overtaken(&self, pending: &Pending<C>) -> bool {
        pending.item.seq < self.passed_seq
    }

    /// Removes the first event of a subject, which lets the next one go.
    fn remove(&mut self, number: u64) -> Option<Item> {
        let item = self.events.remove(&number)?.item;
        let subject = self.subjects.get_mut(&item.event.key)?;
        subject.pop_front();
        if let Some(next) = subject.front() {
            let lane = self
                .lanes
                .get_mut(&self.events.get(next)?.item.event.r#type)?;
            lane.untried.insert(*next);
        } else {
            self.subjects.remove(&item.event.key);
        }
        Some(item)
    }
}

impl<C> Pending<C> {
    /// Records a failure, and returns whether the event is its cause.
    fn fail(&mut self, now: Duration, outcome: Outcome, is_overtaken: bool) -> bool {
        if self.failures == 0 {
            self.failing_since = now;
        }
        // Longer waits are up to the window, which ends them when another event passes.
        self.due = now + BACKOFF.pause(self.failures.min(2), 0);
        self.failures = self.failures.saturating_add(1);
        self.is_rejected = outcome == Outcome::Rejected;
        if self.is_rejected {
            self.rejections = if is_overtaken { self.rejections + 1 } else { 1 };
            return self.rejections >= MAX_ATTEMPTS;
        }
        outcome == Outcome::Unavailable
            && self.follows_a_pass
            && self.failures >= MAX_ATTEMPTS
            && now >= self.failing_since + OVERLOAD
    }
}

#[cfg(test)]
mod tests;
