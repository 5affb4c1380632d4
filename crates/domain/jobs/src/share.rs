//! Decides how many jobs of each queue and priority the next claim asks for, so that none of them
//! starves. It does no I/O.
//!
//! Queues take turns evenly. Within a queue, each priority with waiting jobs gets at least its
//! share ([`SHARES_PERMILLE`]) of the claimed jobs. The rest ([`FREE_PERMILLE`]) goes to the most
//! urgent priority. For this choice, a priority counts as one level more urgent for each aging
//! period that its oldest job has waited. Aging therefore never reduces a share.
//!
//! The algorithm is stride scheduling. Each priority has a counter, its *pass*, and the priority
//! with the lowest pass is served next. Each claimed job advances the pass by a step that is
//! inversely proportional to the priority's share. A priority that returned fewer jobs than
//! requested is assumed to be empty. Later claims still check it for new jobs, but do not plan on
//! getting any.
//!
//! A queue that has reached its rate limit also returns fewer jobs than requested, but is not
//! treated as empty. Its priorities keep their passes, because otherwise the most urgent one would
//! get every token. While the queue is throttled, it does not reduce what other queues get, and it
//! earns no credit with which to catch up later.

mod queue;

use std::time::Duration;

use crate::backend::{Batch, Quota};
use crate::model::{Claimed, QueueName};
use queue::QueueShares;

/// Minimum share of each priority in the jobs that are claimed from its queue, in thousandths, the
/// most urgent first.
pub const SHARES_PERMILLE: [u64; 10] = [240, 160, 120, 80, 60, 40, 30, 30, 20, 20];
/// Additional share of the most urgent priority, in thousandths.
pub const FREE_PERMILLE: u64 = 200;

/// Shares of the queues that a worker claims from.
#[derive(Clone, Debug)]
pub struct Shares {
    queues: Vec<QueueShares>,
    aging: Duration,
}

/// Quotas of a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// Quotas in the order in which they are served. Their sum can exceed `max_jobs`.
    pub quotas: Vec<Quota>,
    /// Maximum number of jobs in total.
    pub max_jobs: u32,
    /// Priority of each queue that gets the additional share.
    favored: Vec<Option<usize>>,
}

impl Shares {
    /// Creates the shares of some queues. [`Duration::MAX`] disables aging; the minimum is one
    /// millisecond.
    #[must_use]
    pub fn new(queues: &[QueueName], aging: Duration) -> Self {
        Self {
            queues: queues.iter().cloned().map(QueueShares::new).collect(),
            aging: aging.max(Duration::from_millis(1)),
        }
    }

    /// Returns the quotas for a claim of at most `max_jobs` jobs. `now` is monotonic.
    #[must_use]
    pub fn request(&self, max_jobs: u32, now: Duration) -> Request {
        let queues = self.queues.iter();
        let favored: Vec<_> = queues.map(|one| one.favored(now, self.aging)).collect();
        let mut quotas = self.turns(max_jobs, &favored);
        let is_idle = quotas.is_empty();
        let count = u32::try_from(self.queues.len()).unwrap_or(u32::MAX).max(1);
        let mut queues: Vec<_> = self.queues.iter().collect();
        queues.sort_by_key(|queue| queue.pass);
        for queue in queues {
            // If no priority is known to have jobs, each one may fill the whole claim.
            let whole = if is_idle {
                max_jobs
            } else {
                max_jobs.div_ceil(count)
            };
            for (probe, is_owed) in queue.probes(whole, is_idle) {
                // A priority that has had no more than the others is probed before them.
                let place = if is_owed {
                    quotas
                        .iter()
                        .take_while(|quota| !self.expects(quota))
                        .count()
                } else {
                    quotas.len()
                };
                quotas.insert(place, probe);
            }
        }
        Request {
            quotas,
            max_jobs,
            favored,
        }
    }

    /// Records which jobs a claim returned. A claim can fall short because a priority was
    /// unexpectedly empty while others still have jobs. In that case this returns how many jobs to
    /// ask for in another claim right away, and otherwise 0.
    pub fn record(&mut self, request: &Request, batch: &Batch, now: Duration) -> u32 {
        let jobs = &batch.jobs;
        let is_throttled = |name: &QueueName| batch.throttled.iter().any(|one| one.queue == *name);
        let of = |quota: &Quota| {
            let queue = quota.queue.clone();
            let priority = quota.priority;
            let is_its = move |job: &&Claimed| job.priority == priority && job.queue == queue;
            jobs.iter().filter(is_its)
        };
        let total = u32::try_from(jobs.len()).unwrap_or(u32::MAX);
        let last = request
            .quotas
            .iter()
            .rposition(|quota| of(quota).next().is_some());
        for (place, quota) in request.quotas.iter().enumerate() {
            let Some(at) = self
                .queues
                .iter()
                .position(|queue| queue.name == quota.queue)
            else {
                continue;
            };
            let count = of(quota).count();
            let shortest_wait = of(quota).map(|job| job.claimed_at.since(job.run_at)).min();
            // If the claim was filled, quotas behind the last one with jobs were not tried.
            let mut was_tried = total < request.max_jobs || last.is_some_and(|last| place < last);
            // Neither were those behind the one that took the last token of their queue.
            if is_throttled(&quota.queue) {
                let mut later = request.quotas.iter().skip(place + 1);
                was_tried =
                    later.any(|next| next.queue == quota.queue && of(next).next().is_some());
            }
            let queue = &mut self.queues[at];
            queue.charge(quota.priority, count, request.favored[at]);
            if let Some(wait) = shortest_wait {
                queue.has_jobs(quota.priority, wait, now);
            }
            if count < quota.jobs as usize && was_tried {
                queue.is_empty(quota.priority);
            }
        }
        for queue in &mut self.queues {
            let has_jobs = jobs.iter().any(|job| job.queue == queue.name);
            queue.is_held_back = is_throttled(&queue.name) && !has_jobs;
        }
        self.normalize();
        let has_more = |queue: &QueueShares| queue.expects_any() && !is_throttled(&queue.name);
        if self.queues.iter().any(has_more) {
            request.max_jobs.saturating_sub(total)
        } else {
            0
        }
    }

    /// Returns the quotas of the priorities that are expected to have jobs, in the order of their
    /// turns.
    fn turns(&self, max_jobs: u32, favored: &[Option<usize>]) -> Vec<Quota> {
        let mut queues = self.queues.clone();
        let mut quotas: Vec<Quota> = Vec::new();
        // A queue that was held back will probably get few of its jobs, so its turns do not count
        // against those of the others.
        let mut shared_turns = max_jobs;
        let mut own_turns = vec![max_jobs; queues.len()];
        loop {
            let expected = queues.iter_mut().zip(favored).zip(&mut own_turns);
            let expected = expected.filter(|((queue, _), own_turns)| {
                queue.expects_any() && **own_turns > 0 && (queue.is_held_back || shared_turns > 0)
            });
            let next = expected.min_by_key(|((queue, _), _)| queue.pass);
            let Some(((queue, favored), own_turns)) = next else {
                break;
            };
            let Some(priority) = queue.next(*favored) else {
                break;
            };
            *own_turns -= 1;
            shared_turns -= u32::from(!queue.is_held_back);
            let mut known = quotas.iter_mut();
            match known.find(|quota| quota.priority == priority && quota.queue == queue.name) {
                Some(quota) => quota.jobs += 1,
                None => quotas.push(Quota {
                    queue: queue.name.clone(),
                    priority,
                    jobs: 1,
                }),
            }
        }
        quotas
    }

    fn expects(&self, quota: &Quota) -> bool {
        let mut queues = self.queues.iter();
        queues.any(|queue| queue.name == quota.queue && queue.expects(quota.priority))
    }

    /// Counts passes from the lowest one again, so that an idle queue or priority gains no
    /// advantage.
    fn normalize(&mut self) {
        self.queues.iter_mut().for_each(QueueShares::normalize);
        let expected = self
            .queues
            .iter()
            .filter(|queue| queue.expects_any() && !queue.is_held_back);
        let lowest = expected.map(|queue| queue.pass).min().unwrap_or(u64::MAX);
        for queue in &mut self.queues {
            queue.pass = queue.pass.saturating_sub(lowest);
        }
    }
}

#[cfg(test)]
mod tests;
