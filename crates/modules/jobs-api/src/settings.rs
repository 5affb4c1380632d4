//! The settings of jobs. Their defaults are those of `stanchion-jobs`.

use std::ops::RangeInclusive;
use std::time::Duration;

use stanchion_jobs::autoscale::Rules;
use stanchion_jobs::backend::Retention;
use stanchion_jobs::fleet::FleetConfig;
use stanchion_jobs::remote::RemoteConfig;
use stanchion_jobs::{QueueName, Weight, Worker, WorkerConfig};
use stanchion_kernel::settings::millis;

/// Time between the end of a stopping worker's grace periods and the kill of its process.
const KILL_MARGIN: Duration = Duration::from_secs(5);
/// Shortest time over which the autoscaler averages the arrival rate.
const MIN_SMOOTHING: Duration = Duration::from_secs(1);

stanchion_kernel::section! {
    /// `[jobs]`: the job queue, its workers and the autoscaler.
    [jobs] JobsSection {
        /// Duration of a job's lease. The jobs of a dead worker are retried at most 2 seconds after
        /// their leases expire.
        lease_ms: u64 = millis(worker().lease), Integer(1_000..=600_000);
        /// Interval at which an idle worker, or one of a queue's waiting claims, looks for jobs
        /// when no notification arrives. A delayed job, or one from the SQL function, starts at
        /// most this late.
        poll_ms: u64 = millis(worker().poll), Integer(10..=10_000);
        /// Maximum number of concurrent jobs of a worker.
        concurrency: usize = worker().concurrency, Integer(1..=10_000);
        /// CPU time for the concurrent jobs of a worker, in thousandths of a core. A job that needs
        /// more runs alone.
        cpu_millis: u32 = worker().capacity.cpu_millis, Integer(1..=1_000_000);
        /// Memory for the concurrent jobs of a worker, in MiB. A job that needs more runs alone.
        memory_mb: u64 = worker().capacity.memory_bytes >> 20, Integer(1..=1_048_576);
        /// Time for running jobs to finish when a worker stops. Jobs that are still running then
        /// are released.
        grace_ms: u64 = millis(worker().grace), Integer(0..=600_000);
        /// How long completed and cancelled jobs are kept.
        retention_seconds: u64 = Retention::default().done.as_secs(), Integer(60..=31_536_000);
        /// How long dead letters are kept.
        dead_retention_seconds: u64 = Retention::default().dead.as_secs(), Integer(60..=31_536_000);
        /// Maximum waiting time of a claim over HTTP. It is limited to three quarters of
        /// `server.request_timeout_ms`.
        claim_wait_ms: u64 = millis(RemoteConfig::default().longest_wait), Integer(0..=60_000);
        /// Maximum number of waiting claims over HTTP, and likewise of requests that wait for the
        /// end of a job. Further ones get 503 with `Retry-After`. A single API key can use at most
        /// three quarters of the slots that other keys leave free.
        max_waiting: usize = 256, Integer(1..=100_000);
        /// Whether `stanchion serve` runs jobs too. If not, it still retries the jobs of dead
        /// workers, deletes old jobs and collects metrics.
        embedded_worker: bool = true, Boolean;
        /// Recurring jobs, with the fields of `PUT /v1/schedules/{name}`.
        schedules: Vec<ScheduleEntry> = Vec::new(), Tables("`name`, `cron` and `job`");
        /// Autoscaler: number of concurrent jobs of a worker process.
        slots: u32 = Rules::default().slots, Integer(1..=10_000);
        /// Autoscaler: target time for working off a backlog. Below a minute, the autoscaler also
        /// reacts sooner to a change of the load.
        drain_seconds: u64 = Rules::default().drain.as_secs(), Integer(1..=86_400);
        /// Autoscaler: time of lower load after which workers are stopped.
        scale_down_delay_seconds: u64 = Rules::default().scale_down_after.as_secs(), Integer(0..=86_400);
    }
}

/// An item of `jobs.schedules`.
#[derive(Clone, Debug, PartialEq, serde::Deserialize, serde::Serialize)]
pub struct ScheduleEntry {
    pub(crate) name: String,
    #[serde(flatten)]
    pub(crate) definition: serde_json::Value,
}

/// Returns the defaults of a worker.
fn worker() -> WorkerConfig {
    WorkerConfig::new(Worker::new("any").expect("a valid name"), Vec::new())
}

impl JobsSection {
    /// Returns the settings of a supervisor that runs this number of worker processes for these
    /// queues.
    pub fn fleet_config(
        &self,
        workers: RangeInclusive<u32>,
        queues: Vec<QueueName>,
    ) -> FleetConfig {
        // A worker that is told to stop ends by itself within this time.
        let longest = Duration::from_millis(self.grace_ms + self.lease_ms) + worker().cancel_grace;
        let defaults = FleetConfig::new(queues);
        // To work off a backlog in a short time, the autoscaler must also notice it sooner.
        let drain = Duration::from_secs(self.drain_seconds);
        let smoothing = (drain / 2).clamp(MIN_SMOOTHING, defaults.rules.smoothing);
        let interval = (drain / 10).min(defaults.interval);
        FleetConfig {
            rules: Rules {
                min: *workers.start(),
                max: *workers.end(),
                slots: self.slots,
                drain,
                smoothing,
                scale_down_after: Duration::from_secs(self.scale_down_delay_seconds),
                ..Rules::default()
            },
            interval,
            stop_timeout: longest + KILL_MARGIN,
            ..defaults
        }
    }

    pub(crate) fn worker_config(&self, name: Worker, queues: Vec<QueueName>) -> WorkerConfig {
        let defaults = WorkerConfig::new(name, queues);
        let lease = Duration::from_millis(self.lease_ms);
        WorkerConfig {
            concurrency: self.concurrency,
            capacity: Weight {
                cpu_millis: self.cpu_millis,
                memory_bytes: self.memory_mb << 20,
            },
            lease,
            // A short lease speeds up recovery only if its expiry is noticed soon.
            scan: (lease / 4).min(defaults.scan),
            poll: Duration::from_millis(self.poll_ms),
            grace: Duration::from_millis(self.grace_ms),
            retention: Retention {
                done: Duration::from_secs(self.retention_seconds),
                dead: Duration::from_secs(self.dead_retention_seconds),
                ..Retention::default()
            },
            ..defaults
        }
    }

    pub(crate) fn remote_config(&self) -> RemoteConfig {
        RemoteConfig {
            lease: Duration::from_millis(self.lease_ms),
            poll: Duration::from_millis(self.poll_ms),
            longest_wait: Duration::from_millis(self.claim_wait_ms),
            ..RemoteConfig::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_supervisor_has_the_defaults_of_the_autoscaler() {
        let config = JobsSection::default().fleet_config(1..=8, Vec::new());
        let defaults = FleetConfig::new(Vec::new());
        assert_eq!(config.rules, defaults.rules);
        assert_eq!(config.interval, defaults.interval);
        assert!(config.stop_timeout > Duration::from_secs(33));
    }

    #[test]
    fn a_short_drain_time_makes_the_autoscaler_react_sooner() {
        let section = JobsSection {
            drain_seconds: 4,
            ..JobsSection::default()
        };
        let config = section.fleet_config(1..=8, Vec::new());
        assert_eq!(config.rules.smoothing, Duration::from_secs(2));
        assert_eq!(config.interval, Duration::from_millis(400));
    }

    #[test]
    fn only_a_short_lease_changes_the_scan_interval() {
        for (lease_ms, scan_ms) in [(1_000, 250), (8_000, 2_000), (600_000, 2_000)] {
            let section = JobsSection {
                lease_ms,
                ..JobsSection::default()
            };
            let config = section.worker_config(worker().name, Vec::new());
            assert_eq!(config.scan, Duration::from_millis(scan_ms));
        }
    }
}
