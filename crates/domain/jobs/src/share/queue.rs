use std::cmp::Reverse;
use std::time::Duration;

use super::{FREE_PERMILLE, SHARES_PERMILLE};
use crate::backend::Quota;
use crate::model::{Priority, QueueName};

/// Increase of the pass by one job at a weight of one; large, so that rounding does not matter.
const WHOLE: u64 = 1 << 40;

/// Shares of the priorities of one queue.
#[derive(Clone, Debug)]
pub(super) struct QueueShares {
    pub(super) name: QueueName,
    /// Number of claimed jobs beyond the queue that has had the fewest.
    pub(super) pass: u64,
    /// Whether the queue's rate allowed no job in the last claim.
    pub(super) is_held_back: bool,
    priorities: [QueuePriority; 10],
}

/// State of one priority.
#[derive(Clone, Copy, Debug, Default)]
struct QueuePriority {
    /// Claimed jobs divided by the weight, beyond the priority that has had the least.
    pass: u64,
    /// Whether jobs are expected, because the last claim returned as many as requested.
    waiting: bool,
    /// Wait of the youngest job in the last claim, and the time of that claim. The next job has not
    /// waited longer.
    last: Option<(Duration, Duration)>,
}

impl QueuePriority {
    /// Returns how long the next job has waited at most.
    fn age(&self, now: Duration) -> Duration {
        self.last.map_or(Duration::ZERO, |(wait, at)| {
            wait.saturating_add(now.saturating_sub(at))
        })
    }
}

fn place(priority: Priority) -> usize {
    usize::from(priority.level())
}

impl QueueShares {
    pub(super) fn new(name: QueueName) -> Self {
        Self {
            name,
            pass: 0,
            is_held_back: false,
            priorities: Default::default(),
        }
    }

    pub(super) fn expects_any(&self) -> bool {
        self.priorities.iter().any(|priority| priority.waiting)
    }

    pub(super) fn expects(&self, priority: Priority) -> bool {
        self.priorities[place(priority)].waiting
    }

    fn expected(&self) -> impl Iterator<Item = (Priority, &QueuePriority)> {
        let all = Priority::all().zip(&self.priorities);
        all.filter(|(_, state)| state.waiting)
    }

    /// Returns the priority that gets the additional share: the most urgent one after aging, and
    /// the older one of equals.
    pub(super) fn favored(&self, now: Duration, aging: Duration) -> Option<usize> {
        let urgency = |(priority, state): &(Priority, &QueuePriority)| {
            let age = state.age(now);
            let steps = usize::try_from(age.as_nanos() / aging.as_nanos()).unwrap_or(usize::MAX);
            (place(*priority).saturating_sub(steps), Reverse(age))
        };
        let favored = self.expected().min_by_key(urgency);
        favored.map(|(priority, _)| place(priority))
    }

    /// Gives the next turn to the priority that has had the least.
    pub(super) fn next(&mut self, favored: Option<usize>) -> Option<Priority> {
        let (priority, _) = self.expected().min_by_key(|(_, state)| state.pass)?;
        self.charge(priority, 1, favored);
        Some(priority)
    }

    /// Counts claimed jobs.
    pub(super) fn charge(&mut self, priority: Priority, jobs: usize, favored: Option<usize>) {
        let at = place(priority);
        let jobs = u64::try_from(jobs).unwrap_or(u64::MAX);
        let free = if favored == Some(at) {
            FREE_PERMILLE
        } else {
            0
        };
        let stride = WHOLE / (SHARES_PERMILLE[at] + free);
        let state = &mut self.priorities[at];
        state.pass = state.pass.saturating_add(stride.saturating_mul(jobs));
        self.pass = self.pass.saturating_add(jobs);
    }

    /// Returns quotas for the priorities that are not expected to have jobs, each with whether it
    /// has had no more than the others. A quota is the share of `whole`, or all of it if `is_idle`.
    pub(super) fn probes(&self, whole: u32, is_idle: bool) -> Vec<(Quota, bool)> {
        let all = Priority::all().zip(&self.priorities);
        let probe = |(priority, state): (Priority, &QueuePriority)| {
            let share = SHARES_PERMILLE[place(priority)] * u64::from(whole) / 1000;
            let share = u32::try_from(share).unwrap_or(whole).max(1);
            let quota = Quota {
                queue: self.name.clone(),
                priority,
                jobs: if is_idle { whole } else { share },
            };
            (quota, state.pass == 0)
        };
        all.filter(|(_, state)| !state.waiting).map(probe).collect()
    }

    /// Returns the lead of a priority over its share in jobs, including the lead of the queue.
    #[cfg(test)]
    pub(super) fn lead(&self, priority: Priority) -> u64 {
        let share = SHARES_PERMILLE[place(priority)];
        (self.priorities[place(priority)].pass * share).div_ceil(WHOLE)
            + (self.pass * share).div_ceil(1000)
    }

    pub(super) fn has_jobs(&mut self, priority: Priority, wait: Duration, now: Duration) {
        let state = &mut self.priorities[place(priority)];
        state.waiting = true;
        state.last = Some((wait, now));
    }

    pub(super) fn is_empty(&mut self, priority: Priority) {
        let state = &mut self.priorities[place(priority)];
        state.waiting = false;
        state.last = None;
    }

    /// Counts the passes of the priorities from the lowest one again.
    pub(super) fn normalize(&mut self) {
        let passes = self.expected().map(|(_, state)| state.pass);
        let lowest = passes.min().unwrap_or(u64::MAX);
        for state in &mut self.priorities {
            state.pass = state.pass.saturating_sub(lowest);
        }
    }
}
