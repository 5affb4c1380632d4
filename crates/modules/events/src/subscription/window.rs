//! The events that have been read and not confirmed, and the choice of those to send next. No I/O.
//!
//! Only the oldest event of each key is sent, which keeps the order. A failure can mean two things. If nothing passes, the destination is
//! down, and the whole window backs off. If an event keeps failing while others pass, that event is the cause, and it is set aside.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use stanchion_brokers::{BrokerError, Event};
use stanchion_jobs::{Backoff, Jitter};
use stanchion_kernel::Timestamp;

const BACKOFF: Backoff = Backoff {
    base: Duration::from_millis(250),
    cap: Duration::from_mins(5),
    jitter: Jitter::None,
};
/// Time after its first failure from which an event is retried as soon as another one has passed.
const BRIEF_FAILURE: Duration = Duration::from_millis(750);
/// Number of failures after which an event can be set aside.
const MAX_FAILURES: u32 = 3;
/// Time for which an event must have failed in addition, if the destination has not rejected it. A rate limit or an overload hits some
/// requests and not others.
const OVERLOAD: Duration = Duration::from_secs(30);

/// An event with the cursor `C` from which it would be read again.
pub(super) struct Pending<C> {
    pub(super) event: Event,
    pub(super) committed_at: Timestamp,
    cursor: Arc<C>,
    failures: u32,
    failing_since: Duration,
    due: Duration,
    /// Whether another event has passed since this one first failed, without a sign of an outage afterwards.
    is_overtaken: bool,
}

pub(super) struct Window<C> {
    events: BTreeMap<u64, Pending<C>>,
    next_number: u64,
    /// Batches in a row in which nothing has passed.
    failed_batches: u32,
    /// Those of them with a new event. After only one, the cause can still be that event, so the next new one does not wait.
    failed_trials: u32,
    paused_until: Duration,
    /// An event to send at once, although an older one with its key is failing. It is the only way to tell the two kinds of failure apart
    /// if there is no other key.
    probe: Option<u64>,
}

/// Events that have left the window.
pub(super) struct Settled<C> {
    pub(super) delivered: Vec<Pending<C>>,
    pub(super) set_aside: Vec<Pending<C>>,
}

impl<C> Window<C> {
    pub(super) fn new() -> Self {
        Self {
            events: BTreeMap::new(),
            next_number: 0,
            failed_batches: 0,
            failed_trials: 0,
            paused_until: Duration::ZERO,
            probe: None,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.events.len()
    }

    /// Returns the cursor of the oldest event.
    pub(super) fn cursor(&self) -> Option<&C> {
        self.events.values().next().map(|pending| &*pending.cursor)
    }

    pub(super) fn push(&mut self, event: Event, committed_at: Timestamp, cursor: &Arc<C>) {
        let (cursor, zero) = (Arc::clone(cursor), Duration::ZERO);
        let pending = Pending {
            event,
            committed_at,
            cursor,
            failures: 0,
            failing_since: zero,
            due: zero,
            is_overtaken: false,
        };
        self.events.insert(self.next_number, pending);
        self.next_number += 1;
    }

    /// Returns up to `size` events to send now, with their numbers.
    pub(super) fn batch(&self, now: Duration, size: usize) -> (Vec<u64>, Vec<Event>) {
        let mut keys = HashSet::new();
        let is_paused = |pending: &Pending<C>| {
            now < self.paused_until && (pending.failures > 0 || self.failed_trials != 1)
        };
        let oldest = self
            .events
            .iter()
            .filter(|(_, pending)| keys.insert(&pending.event.key));
        let due = oldest.filter(|(_, pending)| pending.due <= now && !is_paused(pending));
        let mut batch: Vec<_> = match (self.probe, self.failed_batches) {
            (Some(probe), _) => self.events.range(probe..=probe).collect(),
            (None, 0) => due.take(size).collect(),
            (None, _) => due.collect(),
        };
        // While nothing passes, the events take turns, because the first ones could all be bad.
        batch.sort_by_key(|(_, pending)| pending.failures);
        let batch = batch.into_iter().take(size);
        batch
            .map(|(number, pending)| (*number, pending.event.clone()))
            .unzip()
    }

    /// Records the results of a batch.
    pub(super) fn settle(
        &mut self,
        now: Duration,
        batch: &[u64],
        results: &[Result<(), BrokerError>],
    ) -> Settled<C> {
        let (mut delivered, mut failed) = (Vec::new(), Vec::new());
        for (number, result) in batch.iter().zip(results) {
            match (result, self.events.get_mut(number)) {
                (Err(error), Some(pending)) => {
                    pending.fail(now);
                    failed.push((*number, matches!(error, BrokerError::Rejected(_))));
                }
                _ => delivered.extend(self.events.remove(number)),
            }
        }
        let was_probe = self.probe.take().is_some();
        let has_passed = !delivered.is_empty();
        if has_passed {
            (self.failed_batches, self.failed_trials, self.paused_until) = (0, 0, Duration::ZERO);
            for pending in self
                .events
                .values_mut()
                .filter(|pending| pending.failures > 0)
            {
                pending.is_overtaken = true;
                pending.due = pending.due.min(pending.failing_since + BRIEF_FAILURE);
            }
        }
        let is_unavailable = failed.iter().any(|(_, is_rejected)| !is_rejected);
        let is_bad =
            |(number, is_rejected): &mut (u64, bool)| self.events[number].is_bad(now, *is_rejected);
        let bad: Vec<_> = failed.extract_if(.., is_bad).collect();
        let set_aside = bad
            .iter()
            .filter_map(|(number, _)| self.events.remove(number))
            .collect();
        if !has_passed {
            self.back_off(now, &failed, is_unavailable, was_probe);
        } else if is_unavailable {
            // The destination is overloaded.
            self.paused_until = now + BACKOFF.base;
        }
        Settled {
            delivered,
            set_aside,
        }
    }

    /// Handles a batch in which nothing has passed. `failed` has the number of each remaining event, and whether it was rejected.
    fn back_off(
        &mut self,
        now: Duration,
        failed: &[(u64, bool)],
        is_unavailable: bool,
        was_probe: bool,
    ) {
        let has_new = failed
            .iter()
            .any(|(number, _)| self.events[number].failures == 1);
        // An outage that begins within a batch makes its first victims look like bad events.
        if has_new || is_unavailable {
            self.events
                .values_mut()
                .for_each(|pending| pending.is_overtaken = false);
        }
        let failed = failed
            .iter()
            .map(|(number, is_rejected)| (*number, &self.events[number], *is_rejected));
        if was_probe || failed.clone().all(|(_, pending, _)| pending.is_overtaken) {
            return;
        }
        self.paused_until = now + BACKOFF.pause(self.failed_batches, 0);
        self.failed_batches = self.failed_batches.saturating_add(1);
        // The failure of an old event counts as the first trial too.
        self.failed_trials = self.failed_trials.saturating_add(has_new.into()).max(1);
        let mut stubborn = failed
            .filter(|(_, pending, is_rejected)| *is_rejected && pending.failures > MAX_FAILURES);
        self.probe = stubborn.find_map(|(number, pending, _)| {
            let later = self
                .events
                .range(number + 1..)
                .filter(|(_, later)| later.event.key == pending.event.key);
            later
                .min_by_key(|(_, later)| later.failures)
                .map(|(number, _)| *number)
        });
    }
}

impl<C> Pending<C> {
    fn fail(&mut self, now: Duration) {
        if self.failures == 0 {
            self.failing_since = now;
        }
        self.due = now + BACKOFF.pause(self.failures, 0);
        self.failures = self.failures.saturating_add(1);
    }

    fn is_bad(&self, now: Duration, is_rejected: bool) -> bool {
        self.is_overtaken
            && self.failures >= MAX_FAILURES
            && (is_rejected || now >= self.failing_since + OVERLOAD)
    }
}

#[cfg(test)]
mod tests;
