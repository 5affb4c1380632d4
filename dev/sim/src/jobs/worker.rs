use std::time::Duration;

use stanchion_jobs::share::Shares;

use super::queue::{Job, Queue};

/// Number of jobs that a worker runs at once.
pub(super) const SLOTS: usize = 4;
/// Time that a worker needs to start, also after a crash.
const START_TIME: Duration = Duration::from_secs(3);

pub(super) struct Worker {
    shares: Shares,
    ready_at: Duration,
    pub(super) running: Vec<Attempt>,
}

pub(super) struct Attempt {
    pub(super) job: Job,
    pub(super) ends_at: Duration,
    pub(super) fails: bool,
}

impl Worker {
    pub(super) fn start(queue: &Queue, now: Duration) -> Self {
        Self {
            shares: queue.shares(),
            ready_at: now + START_TIME,
            running: Vec::new(),
        }
    }

    pub(super) fn is_ready(&self, now: Duration) -> bool {
        self.ready_at <= now
    }

    /// Claims jobs for the free slots.
    pub(super) fn claim(&mut self, queue: &mut Queue, now: Duration) -> Vec<Job> {
        let free = self.capacity() - self.running.len();
        queue.claim(&mut self.shares, free, now)
    }

    /// Claims the next suspect, if the worker holds few enough jobs for it.
    pub(super) fn claim_suspect(&self, queue: &mut Queue) -> Option<Job> {
        queue.suspects.pop_front_if(|suspect| {
            let limit = suspect.group_limit.unwrap_or(SLOTS);
            self.running.len() < self.capacity().min(limit)
        })
    }

    fn capacity(&self) -> usize {
        let limits = self.running.iter().filter_map(|one| one.job.group_limit);
        limits.min().unwrap_or(SLOTS)
    }
}
