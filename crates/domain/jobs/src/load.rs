//! Load on the queues, for deciding how many workers there should be.
//!
//! The load is read from the database, so one process can decide for all workers, in any language.
//! A job that is retried counts as a new arrival.

use std::collections::BTreeMap;
use std::iter::Sum;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, Timestamp};
use stanchion_store::StoreError;

use crate::backend::{JobStore, QueueDepth, Throughput};
use crate::model::{QueueName, Rate};

/// Highest number of waiting jobs, and of jobs that ended since the last measurement, that is
/// counted.
const COUNT_TO: u32 = 100_000;
/// Period that the first measurement covers, so that the run time of jobs is known from the start.
const LOOK_BACK: Duration = Duration::from_mins(1);

/// Load on a queue since the previous measurement.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    /// Number of jobs that arrived; 0 in the first measurement, which has nothing to compare with.
    /// Jobs that only make a concurrency key's wait list longer are counted in `blocked` instead.
    pub arrived: u64,
    /// Number of jobs that completed or became dead letters.
    pub served: u64,
    /// Total run time of the last attempts of these jobs.
    pub service: Duration,
    /// Number of jobs that are due and wait for a worker. Blocked jobs are not among them.
    pub backlog: u64,
    /// Number of jobs that are due and wait for a slot of their concurrency key.
    pub blocked: u64,
    /// Number of worker slots that the blocked jobs can keep busy; see
    /// [`QueueDepth::contended_slots`].
    pub contended_slots: u64,
    /// Number of jobs that workers hold.
    pub in_flight: u64,
    /// Number of parked jobs. They keep one worker running, because only a running worker can tell
    /// whether it has a handler for their kind.
    pub parked: u64,
}

impl Sum for Load {
    fn sum<I: Iterator<Item = Self>>(loads: I) -> Self {
        loads.fold(Self::default(), |sum, load| Self {
            arrived: sum.arrived + load.arrived,
            served: sum.served + load.served,
            service: sum.service + load.service,
            backlog: sum.backlog + load.backlog,
            blocked: sum.blocked + load.blocked,
            contended_slots: sum.contended_slots + load.contended_slots,
            in_flight: sum.in_flight + load.in_flight,
            parked: sum.parked + load.parked,
        })
    }
}

/// Load on all queues in one measurement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueLoads {
    /// Monotonic time of the measurement.
    pub at: Duration,
    /// Load by queue. Queues without jobs in this and the previous measurement are left out.
    pub queues: BTreeMap<QueueName, Load>,
    /// Rates of the queues that have one.
    pub rates: BTreeMap<QueueName, Rate>,
}

/// Measures the load repeatedly.
#[derive(Debug)]
pub struct LoadMonitor {
    job_store: Arc<dyn JobStore>,
    clock: Clock,
    previous: Option<Previous>,
}

/// Result of the previous measurement.
#[derive(Debug)]
struct Previous {
    until: Timestamp,
    /// Load of the queues that had waiting, blocked or running jobs.
    present: BTreeMap<QueueName, Load>,
}

impl LoadMonitor {
    /// Creates a monitor without a previous measurement.
    #[must_use]
    pub fn new(job_store: Arc<dyn JobStore>, clock: Clock) -> Self {
        Self {
            job_store,
            clock,
            previous: None,
        }
    }

    /// Measures the load since the last successful call.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn measure(&mut self) -> Result<QueueLoads, StoreError> {
        let until = self.job_store.now().await?;
        let since = match &self.previous {
            Some(previous) => previous.until,
            None => until.saturating_sub(LOOK_BACK),
        };
        let passed = self.job_store.throughput(since, until, COUNT_TO).await?;
        let figures = self.job_store.depth(COUNT_TO).await?;
        let rates = self.job_store.rates().await?.into_iter().collect();
        let at = self.clock.monotonic();
        let queues = tally(self.previous.as_ref(), &figures, &passed);
        let mut present = queues.clone();
        present.retain(|_, load| load.backlog + load.blocked + load.in_flight > 0);
        self.previous = Some(Previous { until, present });
        Ok(QueueLoads { at, queues, rates })
    }
}

/// Calculates arrivals as the increase in due and running jobs, plus the jobs that ended.
fn tally(
    previous: Option<&Previous>,
    figures: &[QueueDepth],
    passed: &[Throughput],
) -> BTreeMap<QueueName, Load> {
    let mut loads: BTreeMap<QueueName, Load> = BTreeMap::new();
    for figures in figures.iter().filter(|depth| depth.unfinished() > 0) {
        let load = loads.entry(figures.queue.clone()).or_default();
        load.backlog += figures.backlog;
        // No number of workers can start a job that waits for other jobs.
        load.blocked += figures.blocked.saturating_sub(figures.dependent);
        load.contended_slots += figures.contended_slots;
        load.in_flight += figures.in_flight;
        load.parked += figures.parked;
    }
    for passed in passed {
        let load = loads.entry(passed.queue.clone()).or_default();
        load.served += passed.served;
        load.service += passed.ran;
        load.arrived += passed.served + passed.cancelled;
    }
    let Some(previous) = previous else {
        loads.values_mut().for_each(|load| load.arrived = 0);
        return loads;
    };
    for queue in previous.present.keys() {
        loads.entry(queue.clone()).or_default();
    }
    for (queue, load) in &mut loads {
        let before = previous.present.get(queue).copied().unwrap_or_default();
        // Jobs that have left a shrinking wait list were counted while they were blocked, so they
        // are no arrivals.
        let unblocked = before.blocked.saturating_sub(load.blocked);
        let was_present = before.backlog + before.in_flight + unblocked;
        let present = load.backlog + load.in_flight;
        load.arrived = (load.arrived + present).saturating_sub(was_present);
    }
    loads
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Priority;

    fn queue(name: &str) -> QueueName {
        QueueName::new(name).unwrap()
    }

    fn figures(name: &str, backlog: u64, in_flight: u64) -> QueueDepth {
        QueueDepth {
            queue: queue(name),
            priority: Priority::NORMAL,
            backlog,
            oldest_age: Duration::ZERO,
            scheduled: 7,
            in_flight,
            parked: 7,
            retrying: 7,
            dead: 7,
            blocked: 7,
            dependent: 0,
            oldest_blocked_age: Duration::ZERO,
            blocking_age: Duration::ZERO,
            contended_slots: 1,
        }
    }

    fn passed(name: &str, served: u64, cancelled: u64) -> Throughput {
        Throughput {
            queue: queue(name),
            served,
            ran: Duration::from_secs(served),
            cancelled,
        }
    }

    fn previous(present: &[(&str, u64)]) -> Previous {
        let with_backlog = |&(name, backlog)| {
            let load = Load {
                backlog,
                ..Load::default()
            };
            (queue(name), load)
        };
        Previous {
            until: Timestamp::from_micros(0),
            present: present.iter().map(with_backlog).collect(),
        }
    }

    #[test]
    fn arrivals_are_the_increase_of_jobs_plus_those_that_ended() {
        let previous = previous(&[("a", 10), ("gone", 3)]);
        let figures = [figures("a", 6, 2), figures("a", 1, 0), figures("new", 4, 0)];
        let passed = [passed("a", 5, 1), passed("gone", 3, 0)];
        let loads = tally(Some(&previous), &figures, &passed);
        let arrived: Vec<_> = loads
            .iter()
            .map(|(queue, load)| (queue.as_str(), load.arrived))
            .collect();
        assert_eq!(arrived, [("a", 5), ("gone", 0), ("new", 4)]);
        let a = loads[&queue("a")];
        assert_eq!((a.backlog, a.in_flight, a.served, a.parked), (7, 2, 5, 14));
        assert_eq!(a.service, Duration::from_secs(5));
    }

    #[test]
    fn jobs_arrive_only_as_fast_as_they_join_a_wait_list_and_leave_it() {
        // Five jobs have ended, and five others have taken their slots.
        let arrived = |blocked_before, blocked| {
            let depth = |blocked| QueueDepth {
                blocked,
                ..figures("a", 0, 5)
            };
            let previous = Previous {
                until: Timestamp::from_micros(0),
                present: tally(None, &[depth(blocked_before)], &[]),
            };
            tally(Some(&previous), &[depth(blocked)], &[passed("a", 5, 0)])[&queue("a")].arrived
        };
        assert_eq!(arrived(100, 95), 0);
        assert_eq!(arrived(100, 100), 5);
        assert_eq!(arrived(100, 900), 5);
    }

    #[test]
    fn the_first_measurement_has_no_arrivals() {
        let loads = tally(None, &[figures("a", 6, 2)], &[passed("a", 5, 0)]);
        let a = loads[&queue("a")];
        assert_eq!((a.arrived, a.served, a.backlog), (0, 5, 6));
    }

    #[test]
    fn a_queue_that_shrank_has_no_arrivals() {
        let loads = tally(Some(&previous(&[("a", 10)])), &[figures("a", 2, 0)], &[]);
        assert_eq!(loads[&queue("a")].arrived, 0);
    }
}
