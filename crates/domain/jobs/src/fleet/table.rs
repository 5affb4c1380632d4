//! State of each worker of a fleet, and the decision which ones start or stop. Pure.

use std::cmp::Reverse;
use std::time::Duration;

use stanchion_kernel::{Backoff, Jitter};

use super::Restarts;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Free,
    Running {
        since: Duration,
    },
    Stopping,
}

#[derive(Clone, Copy, Debug, Default)]
struct Entry {
    state: State,
    /// Number of workers in a row that died soon after their start.
    deaths: u32,
    /// Time before which no worker starts here.
    paused_until: Duration,
}

/// One entry for each worker that may run.
#[derive(Clone, Debug)]
pub(super) struct Table {
    entries: Vec<Entry>,
    restarts: Restarts,
}

impl Table {
    pub(super) fn new(size: u32, restarts: Restarts) -> Self {
        Self {
            entries: vec![Entry::default(); size as usize],
            restarts,
        }
    }

    /// Returns the number of running workers and of stopping ones.
    pub(super) fn counts(&self) -> (u32, u32) {
        let count = |is_counted: fn(State) -> bool| {
            let counted = self.entries.iter().filter(|entry| is_counted(entry.state));
            u32::try_from(counted.count()).unwrap_or(u32::MAX)
        };
        (
            count(|state| matches!(state, State::Running { .. })),
            count(|state| state == State::Stopping),
        )
    }

    /// Returns the number of running workers beyond `wanted`.
    pub(super) fn surplus(&self, wanted: u32) -> u32 {
        self.counts().0.saturating_sub(wanted)
    }

    /// Marks surplus workers as stopping and returns their indices. Those with the fewest jobs are
    /// first, and the youngest of equals. `jobs` returns the number of jobs that a worker holds.
    pub(super) fn shrink(&mut self, wanted: u32, jobs: impl Fn(u32) -> u64) -> Vec<u32> {
        let mut running: Vec<(u64, Reverse<Duration>, u32)> = Vec::new();
        for (index, entry) in (0..).zip(&self.entries) {
            if let State::Running { since } = entry.state {
                running.push((jobs(index), Reverse(since), index));
            }
        }
        running.sort_unstable();
        running.truncate(self.surplus(wanted) as usize);
        let stopped: Vec<u32> = running.into_iter().map(|(.., index)| index).collect();
        for index in &stopped {
            self.entries[*index as usize].state = State::Stopping;
        }
        stopped
    }

    /// Marks missing workers as running and returns their indices. A worker that died is missing
    /// until its pause is over; no other one starts instead.
    pub(super) fn grow(&mut self, wanted: u32, now: Duration) -> Vec<u32> {
        let missing = wanted.saturating_sub(self.counts().0) as usize;
        let entries = (0..).zip(&mut self.entries);
        let free = entries.filter(|(_, entry)| entry.state == State::Free);
        let mut started = Vec::new();
        for (index, entry) in free.take(missing) {
            if entry.paused_until <= now {
                entry.state = State::Running { since: now };
                started.push(index);
            }
        }
        started
    }

    /// Returns the end of the next pause.
    pub(super) fn next_restart(&self, now: Duration) -> Option<Duration> {
        let free = self
            .entries
            .iter()
            .filter(|entry| entry.state == State::Free);
        let paused = free.filter(|entry| entry.paused_until > now);
        paused.map(|entry| entry.paused_until).min()
    }

    /// Records the end of a worker. Returns the pause before the next start if the worker was not
    /// told to stop.
    pub(super) fn ended(&mut self, index: u32, now: Duration) -> Option<Duration> {
        let entry = self.entries.get_mut(index as usize)?;
        let State::Running { since } = std::mem::take(&mut entry.state) else {
            entry.deaths = 0;
            return None;
        };
        if now.saturating_sub(since) >= self.restarts.reset_after {
            entry.deaths = 0;
        }
        let pauses = Backoff {
            base: self.restarts.first_pause,
            cap: self.restarts.longest_pause,
            jitter: Jitter::None,
        };
        let pause = pauses.pause(entry.deaths, 0);
        entry.deaths = entry.deaths.saturating_add(1);
        entry.paused_until = now + pause;
        Some(pause)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    const NONE: [u32; 0] = [];

    fn table(size: u32) -> Table {
        let restarts = Restarts {
            first_pause: SECOND,
            longest_pause: 8 * SECOND,
            reset_after: 60 * SECOND,
        };
        Table::new(size, restarts)
    }

    #[test]
    fn missing_workers_start_at_the_first_free_indices() {
        let mut table = table(4);
        assert_eq!(table.grow(2, SECOND), [0, 1]);
        assert_eq!(table.grow(2, SECOND), NONE);
        assert_eq!(table.grow(9, SECOND), [2, 3], "no more than the maximum");
        assert_eq!(table.counts(), (4, 0));
    }

    #[test]
    fn the_least_busy_workers_stop_first_and_the_youngest_of_equals() {
        let mut table = table(4);
        table.grow(2, SECOND);
        table.grow(4, 2 * SECOND);
        let jobs = |index: u32| u64::from(index == 3);
        assert_eq!(table.shrink(2, jobs), [2, 0]);
        assert_eq!(table.counts(), (2, 2));
        assert_eq!(table.shrink(2, jobs), NONE);
    }

    #[test]
    fn a_stopping_worker_keeps_its_index_until_it_has_ended() {
        let mut table = table(2);
        table.grow(2, SECOND);
        table.shrink(1, |_| 0);
        assert_eq!(table.grow(2, SECOND), NONE);
        assert_eq!(table.ended(0, SECOND), None);
        assert_eq!(table.grow(2, SECOND), [0]);
    }

    #[test]
    fn a_worker_that_keeps_dying_is_restarted_after_growing_pauses() {
        let mut table = table(2);
        let mut now = SECOND;
        let mut pauses = Vec::new();
        for _ in 0..6 {
            assert_eq!(table.grow(1, now), [0]);
            let pause = table.ended(0, now).unwrap();
            pauses.push(pause.as_secs());
            // No other worker starts instead.
            assert_eq!(table.grow(1, now + pause / 2), NONE);
            assert_eq!(table.next_restart(now), Some(now + pause));
            now += pause;
        }
        assert_eq!(pauses, [1, 2, 4, 8, 8, 8]);
        // After a long life the pauses start again.
        table.grow(1, now);
        assert_eq!(table.ended(0, now + 60 * SECOND), Some(SECOND));
    }

    proptest! {
        #[test]
        fn there_are_never_too_many_processes_and_finally_as_many_as_wanted(
            steps in proptest::collection::vec((0..8_u32, 0..6_u32, 0..3_u32), 1..200),
        ) {
            let mut table = table(6);
            let mut alive = [false; 6];
            let mut now = Duration::ZERO;
            for (wanted, index, action) in steps {
                now += SECOND / 3;
                if action == 0 && alive[index as usize] {
                    // The worker ends, with or without a request.
                    alive[index as usize] = false;
                    table.ended(index, now);
                } else {
                    for stopped in table.shrink(wanted, |index| u64::from(index % 3)) {
                        prop_assert!(alive[stopped as usize]);
                    }
                    for started in table.grow(wanted, now) {
                        prop_assert!(!std::mem::replace(&mut alive[started as usize], true));
                    }
                    prop_assert!(table.counts().0 <= wanted);
                }
                let (running, stopping) = table.counts();
                let living = alive.iter().filter(|alive| **alive).count();
                prop_assert_eq!((running + stopping) as usize, living);
            }
            now += 60 * SECOND;
            for (index, alive) in (0..).zip(alive) {
                if alive {
                    table.ended(index, now);
                }
            }
            table.grow(3, now + 60 * SECOND);
            prop_assert_eq!(table.counts(), (3, 0));
        }
    }
}
