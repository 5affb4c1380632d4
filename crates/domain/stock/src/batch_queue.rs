//! Natural batching: commands that arrive while a batch is being decided form the next batch.
//!
//! The queue itself has no clock, tasks or locks.

use std::collections::{HashSet, VecDeque};
use std::time::Duration;

/// Number of waiting commands from which a queue counts as busy.
pub(crate) const BUSY: usize = 8;

/// A bounded queue from which a single worker takes items in batches.
///
/// An item that arrives while the queue is idle is processed at once. The worker never waits for a
/// batch to fill up.
#[derive(Debug)]
pub struct BatchQueue<T> {
    waiting: VecDeque<Waiting<T>>,
    busy: bool,
    bounds: Bounds,
}

/// The bounds of a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// Largest number of waiting items, 1 or more.
    pub queue: usize,
    /// Largest number of lines in a batch. A larger item forms a batch of its own.
    pub batch_lines: usize,
}

#[derive(Debug)]
struct Waiting<T> {
    item: T,
    lines: usize,
    until: Duration,
}

/// The result of [`BatchQueue::offer`].
#[derive(Debug, PartialEq, Eq)]
pub enum Offer<T> {
    /// The queue was idle. The caller must now call [`BatchQueue::next`] until it returns `None`.
    Start,
    /// The item waits for the next batch.
    Wait,
    /// The queue is full.
    Full(T),
}

/// The items that leave the queue together, in order of arrival.
#[derive(Debug, PartialEq, Eq)]
pub struct Next<T> {
    /// Items to decide in one transaction.
    pub batch: Vec<T>,
    /// Items whose deadline has passed. They must not be decided.
    pub late: Vec<T>,
}

impl<T> BatchQueue<T> {
    /// Creates an idle queue.
    #[must_use]
    pub fn new(bounds: Bounds) -> Self {
        Self {
            waiting: VecDeque::new(),
            busy: false,
            bounds,
        }
    }

    /// Adds an item with this number of lines and the deadline `until`.
    pub fn offer(&mut self, item: T, lines: usize, until: Duration) -> Offer<T> {
        if self.waiting.len() >= self.bounds.queue.max(1) {
            return Offer::Full(item);
        }
        self.waiting.push_back(Waiting { item, lines, until });
        if std::mem::replace(&mut self.busy, true) {
            Offer::Wait
        } else {
            Offer::Start
        }
    }

    /// Removes the next batch. `None` means that the queue is empty, and idle from now on.
    pub fn next(&mut self, now: Duration) -> Option<Next<T>> {
        if self.waiting.is_empty() {
            self.busy = false;
            return None;
        }
        let mut batch = Vec::new();
        let mut late = Vec::new();
        let mut room = self.bounds.batch_lines;
        while let Some(first) = self.waiting.pop_front() {
            if first.until <= now {
                late.push(first.item);
            } else if batch.is_empty() || first.lines <= room {
                room = room.saturating_sub(first.lines);
                batch.push(first.item);
            } else {
                self.waiting.push_front(first);
                break;
            }
        }
        Some(Next { batch, late })
    }

    /// Removes a batch that can run beside one with the SKUs `in_use`, if it has at least [`BUSY`]
    /// items. No item overtakes an earlier one with which it shares a SKU.
    pub(crate) fn next_beside(
        &mut self,
        now: Duration,
        in_use: &HashSet<String>,
        skus_of: impl Fn(&T) -> Vec<&str>,
    ) -> Option<Vec<T>> {
        let mut awaited = HashSet::new();
        let mut chosen = Vec::new();
        let mut room = self.bounds.batch_lines;
        for (index, waiting) in self.waiting.iter().enumerate() {
            if waiting.lines > room {
                break;
            }
            let skus = skus_of(&waiting.item);
            if skus
                .iter()
                .any(|sku| in_use.contains(*sku) || awaited.contains(sku))
            {
                awaited.extend(skus);
            } else if waiting.until > now {
                room -= waiting.lines;
                chosen.push(index);
            }
        }
        if chosen.len() < BUSY {
            return None;
        }
        let mut batch = Vec::new();
        for (index, waiting) in std::mem::take(&mut self.waiting).into_iter().enumerate() {
            if chosen.binary_search(&index).is_ok() {
                batch.push(waiting.item);
            } else {
                self.waiting.push_back(waiting);
            }
        }
        Some(batch)
    }

    /// Removes the items whose deadline has passed, while a batch is in progress.
    pub fn take_late(&mut self, now: Duration) -> Vec<T> {
        let is_late = |waiting: &Waiting<T>| waiting.until <= now;
        let waiting = std::mem::take(&mut self.waiting).into_iter();
        let (late, in_time): (VecDeque<_>, VecDeque<_>) = waiting.partition(is_late);
        self.waiting = in_time;
        late.into_iter().map(|waiting| waiting.item).collect()
    }

    /// Removes all items and makes the queue idle, for a worker that ends early.
    pub fn abandon(&mut self) -> Vec<T> {
        self.busy = false;
        self.waiting.drain(..).map(|waiting| waiting.item).collect()
    }

    /// Number of waiting items.
    #[must_use]
    pub fn depth(&self) -> usize {
        self.waiting.len()
    }
}
