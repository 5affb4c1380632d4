use std::time::Duration;

use crate::PausedQueues;
use crate::backend::{RescueRules, Retention};
use crate::model::{QueueName, Traceparent, Worker as Name};
use crate::work::Weight;

/// Links the span of an attempt to the trace context of the producer.
pub type LinkTrace = fn(&tracing::Span, &Traceparent);

/// Settings of a worker.
#[derive(Clone, Debug)]
pub struct WorkerConfig {
    /// Name of the worker, unique among all processes. The database counts leases by it.
    pub name: Name,
    /// Queues to claim from. Those with waiting jobs get equal shares of the claimed jobs.
    pub queues: Vec<QueueName>,
    /// Queues that are skipped now.
    pub paused: PausedQueues,
    /// Maximum number of running jobs, at least 1.
    pub concurrency: usize,
    /// Resources for running jobs. A job that needs more than all of them runs alone.
    pub capacity: Weight,
    /// Lease of a job. It is renewed four times in this period.
    pub lease: Duration,
    /// Interval of the search for expired leases and skipped jobs. Jobs of a dead worker return to
    /// the queue within `lease` plus `scan`.
    pub scan: Duration,
    /// Interval at which an idle worker looks for jobs, in addition to notifications. It limits how
    /// late a delayed job starts, and is also the interval of the [sweep](crate::JobStore::sweep)
    /// for blocked jobs.
    pub poll: Duration,
    /// Longest time that a busy worker waits for more of its jobs to finish before it claims again,
    /// so that it can claim a larger batch.
    pub linger: Duration,
    /// Maximum number of results that are stored in one call, at least 1.
    pub settle_batch: usize,
    /// Time that running jobs have to finish when the worker stops.
    pub grace: Duration,
    /// Time after a stop request until the handler is dropped.
    pub cancel_grace: Duration,
    /// Time after which a waiting job counts as one priority more urgent.
    pub aging: Duration,
    /// Rules for jobs whose lease has expired.
    pub rules: RescueRules,
    /// Whether the worker also ends expired leases of other queues. Switch it off if the workers of
    /// those queues renew their leases through another process, such as an HTTP server. This worker
    /// would not notice an outage of that process, and would take jobs away from healthy workers.
    pub rescues_all_queues: bool,
    /// Time for which ended jobs are kept.
    pub retention: Retention,
    /// Intervals of the maintenance.
    pub maintenance: Maintenance,
    /// Links attempts to the traces of their producers; `None` starts new traces.
    pub link_trace: Option<LinkTrace>,
}

/// Intervals of the maintenance that every worker does.
#[derive(Clone, Copy, Debug)]
pub struct Maintenance {
    /// Deletion of old history, and return of parked jobs whose kind is known.
    pub cleanup: Duration,
    /// Check of the schedules.
    pub schedules: Duration,
    /// Measurement of the queues.
    pub metrics: Duration,
    /// Search for suspected jobs.
    pub suspected: Duration,
}

impl Default for Maintenance {
    fn default() -> Self {
        Self {
            cleanup: Duration::from_secs(30),
            schedules: Duration::from_secs(1),
            metrics: Duration::from_secs(5),
            suspected: Duration::from_secs(1),
        }
    }
}

impl WorkerConfig {
    /// Creates the default settings: 100 running jobs on one core and 1 GB, a lease of 8 s and a
    /// scan every 2 s.
    #[must_use]
    pub fn new(name: Name, queues: Vec<QueueName>) -> Self {
        Self {
            name,
            queues,
            paused: PausedQueues::default(),
            concurrency: 100,
            capacity: Weight {
                cpu_millis: 1000,
                memory_bytes: 1 << 30,
            },
            lease: Duration::from_secs(8),
            scan: Duration::from_secs(2),
            poll: Duration::from_millis(250),
            linger: Duration::from_millis(2),
            settle_batch: 500,
            grace: Duration::from_secs(20),
            cancel_grace: Duration::from_secs(5),
            aging: Duration::from_mins(1),
            rules: RescueRules::default(),
            rescues_all_queues: true,
            retention: Retention::default(),
            maintenance: Maintenance::default(),
            link_trace: None,
        }
    }

    /// Returns the queues that are not paused.
    pub(crate) fn open_queues(&self) -> Vec<QueueName> {
        self.paused.others(&self.queues)
    }

    /// Returns the interval at which leases are renewed.
    pub(crate) fn renew_every(&self) -> Duration {
        self.lease / 4
    }
}
