//! Metrics.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, LazyLock, PoisonError, RwLock};
use std::time::Duration;

use metrics::{counter, gauge, histogram};
use stanchion_store::StoreError;

use crate::backend::{QueueDepth, Rescued};
use crate::fleet::Workers;
use crate::model::{Claimed, Outcome, Priority, QueueName, Reason};
use crate::states::State;

/// Maximum number of queues with their own label. Producers can create queues, and each label value
/// stays in memory.
const MAX_LABELS: usize = 100;
/// Label of all other queues; it is not a valid name of a queue.
const OTHERS: &str = "(other)";

/// Values of the label `call`.
const CALLS: [&str; 14] = [
    "admit",
    "claim",
    "claim_suspected",
    "depth",
    "fire",
    "grace",
    "prune",
    "renew",
    "requeue_skipped",
    "rescue",
    "rewind",
    "settle",
    "start",
    "unpark",
];

/// Reasons that lead to a retry.
const RETRIED: [Reason; 5] = [
    Reason::Error,
    Reason::Panic,
    Reason::Timeout,
    Reason::OutOfMemory,
    Reason::Crash,
];

/// Creates the counters of rare events with the value 0, because `rate()` ignores the first
/// increment of a new counter.
pub(crate) fn worker() {
    for call in CALLS {
        counter!("stanchion_jobs_failures_total", "call" => call).increment(0);
    }
    for reason in RETRIED {
        counter!("stanchion_jobs_retries_total", "reason" => reason.as_str()).increment(0);
    }
}

/// `stanchion_jobs_failures_total`: failed database calls by name, and `grace` for workers whose
/// jobs outlived the grace period.
pub(crate) fn failed(call: &'static str) {
    counter!("stanchion_jobs_failures_total", "call" => call).increment(1);
}

/// Counts and logs the failure of a maintenance task.
pub(crate) fn log_failure<T>(task: &'static str, result: Result<T, StoreError>) -> Option<T> {
    let result = result.inspect_err(|error| {
        failed(task);
        tracing::warn!(%error, task, "queue maintenance failed");
    });
    result.ok()
}

/// `stanchion_jobs_claim_seconds` and `stanchion_jobs_claim_jobs`: duration of a claim and number
/// of its jobs; `stanchion_jobs_wait_seconds`: time from [`Claimed::waiting_since`] to the claim.
pub(crate) fn claimed(took: Duration, jobs: &[Claimed]) {
    histogram!("stanchion_jobs_claim_seconds").record(took);
    let count = u32::try_from(jobs.len()).unwrap_or(u32::MAX);
    histogram!("stanchion_jobs_claim_jobs").record(f64::from(count));
    for job in jobs {
        let wait = job.claimed_at.since(job.waiting_since);
        let labels = labels(&job.queue, job.priority);
        histogram!("stanchion_jobs_wait_seconds", &labels).record(wait);
    }
}

/// `stanchion_jobs_ended_total`: ended attempts by outcome; `stanchion_jobs_retries_total` and
/// `stanchion_jobs_dead_total`: failures by reason; `stanchion_jobs_run_seconds`: run time of the
/// handler; `stanchion_jobs_end_to_end_seconds`: time from the enqueue to the completion;
/// `stanchion_jobs_publish_to_completion_seconds`: the same with the time in a broker;
/// `stanchion_jobs_attempts_total`: ended attempts by queue.
pub(crate) fn settled(
    (queue, priority): (&QueueName, Priority),
    outcome: &Outcome,
    ran: Option<Duration>,
    since_enqueue: Duration,
    in_broker: Option<Duration>,
) {
    let labels = labels(queue, priority);
    counter!("stanchion_jobs_ended_total", "outcome" => outcome.event().as_str()).increment(1);
    let has_failed = matches!(
        outcome,
        Outcome::Retry { .. } | Outcome::Outage { .. } | Outcome::Dead { .. }
    );
    counter!("stanchion_jobs_attempts_total", "queue" => LABELS.label(queue), "failed" => if has_failed { "true" } else { "false" }).increment(1);
    if let Some(ran) = ran {
        histogram!("stanchion_jobs_run_seconds", &labels).record(ran);
    }
    match outcome {
        Outcome::Completed(_) => {
            histogram!("stanchion_jobs_end_to_end_seconds", &labels).record(since_enqueue);
            if let Some(in_broker) = in_broker {
                histogram!("stanchion_jobs_publish_to_completion_seconds", &labels)
                    .record(in_broker + since_enqueue);
            }
        }
        Outcome::Retry { reason, .. } => {
            counter!("stanchion_jobs_retries_total", "reason" => reason.as_str()).increment(1);
        }
        Outcome::Outage { .. } => {
            counter!("stanchion_jobs_retries_total", "reason" => Reason::Error.as_str())
                .increment(1);
        }
        Outcome::Dead { reason, .. } => dead(queue, *reason),
        Outcome::Snooze { .. } | Outcome::GiveBack | Outcome::Park | Outcome::Cancelled => {}
    }
}

fn dead(queue: &QueueName, reason: Reason) {
    let queue = LABELS.label(queue);
    let reason = reason.as_str();
    counter!("stanchion_jobs_dead_total", "queue" => queue, "reason" => reason).increment(1);
}

fn lease_lost(queue: &QueueName, seen_by: &'static str) {
    let queue = LABELS.label(queue);
    counter!("stanchion_jobs_lease_losses_total", "queue" => queue, "seen_by" => seen_by)
        .increment(1);
}

/// `stanchion_jobs_lease_losses_total`: expired leases, by the observer: the holder, or the worker
/// that rescued the job.
pub(crate) fn lost(queue: &QueueName) {
    lease_lost(queue, "holder");
}

/// Counts rescued jobs as [`lost`] does, and the dead letters among them.
pub(crate) fn rescued(jobs: &[Rescued]) {
    for job in jobs {
        lease_lost(&job.queue, "rescuer");
        if let (State::Dead, Some(reason)) = (job.state, job.reason) {
            dead(&job.queue, reason);
        }
    }
}

/// `stanchion_jobs_forgotten_total`: ended jobs whose history was deleted.
pub(crate) fn deleted(jobs: u64) {
    counter!("stanchion_jobs_forgotten_total").increment(jobs);
}

/// `stanchion_jobs_ticks_total`: jobs that schedules enqueued here.
pub(crate) fn fired() {
    counter!("stanchion_jobs_ticks_total").increment(1);
}

/// Creates the counters of a fleet, as [`worker`] does.
pub(crate) fn fleet() {
    for call in ["throughput", "holders"] {
        counter!("stanchion_jobs_failures_total", "call" => call).increment(0);
    }
    for outcome in ["died", "killed", "not_started"] {
        counter!("stanchion_jobs_worker_deaths_total", "outcome" => outcome).increment(0);
    }
}

/// `stanchion_jobs_worker_deaths_total`: worker processes that died, were killed because they did
/// not stop, or could not be started.
pub(crate) fn died(outcome: &'static str) {
    counter!("stanchion_jobs_worker_deaths_total", "outcome" => outcome).increment(1);
}

/// `stanchion_jobs_workers`: worker processes of this fleet, by state.
pub(crate) fn workers(workers: Workers) {
    let states = [
        ("wanted", workers.wanted),
        ("running", workers.running),
        ("draining", workers.draining),
    ];
    for (state, count) in states {
        gauge!("stanchion_jobs_workers", "state" => state).set(f64::from(count));
    }
}

/// The first [`MAX_LABELS`] queues, which have their own label.
#[derive(Debug, Default)]
struct QueueLabels(RwLock<HashSet<QueueName>>);

/// Labels of this process.
static LABELS: LazyLock<Arc<QueueLabels>> = LazyLock::new(Arc::default);

impl QueueLabels {
    fn label(&self, queue: &QueueName) -> String {
        let known = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let mut is_known = known.contains(queue);
        let is_full = known.len() >= MAX_LABELS;
        drop(known);
        if !is_known && !is_full {
            let mut known = self.0.write().unwrap_or_else(PoisonError::into_inner);
            if known.len() < MAX_LABELS {
                known.insert(queue.clone());
            }
            is_known = known.contains(queue);
        }
        if is_known { queue.as_str() } else { OTHERS }.to_owned()
    }
}

/// Label of a queue, with a priority.
type Labels = (String, Priority);

/// Gauges of the queues. It remembers the labels, so that a gauge returns to 0 when its queue is
/// empty.
#[derive(Debug)]
pub(crate) struct QueueGauges {
    labels: Arc<QueueLabels>,
    shown: HashSet<Labels>,
}

impl Default for QueueGauges {
    fn default() -> Self {
        Self {
            labels: Arc::clone(&LABELS),
            shown: HashSet::new(),
        }
    }
}

const GAUGES: [&str; 10] = [
    "stanchion_jobs_backlog",
    "stanchion_jobs_oldest_age_seconds",
    "stanchion_jobs_scheduled",
    "stanchion_jobs_in_flight",
    "stanchion_jobs_parked",
    "stanchion_jobs_retrying",
    "stanchion_jobs_dead_letters",
    "stanchion_jobs_blocked",
    "stanchion_jobs_oldest_blocked_age_seconds",
    "stanchion_jobs_blocking_seconds",
];

impl QueueGauges {
    /// Sets the [`GAUGES`] by queue and priority.
    pub(crate) fn set(&mut self, depths: &[QueueDepth]) {
        let shown = std::mem::take(&mut self.shown).into_iter();
        let mut all: HashMap<Labels, [f64; 10]> = shown.map(|key| (key, [0.0; 10])).collect();
        for depth in depths {
            let key = (self.labels.label(&depth.queue), depth.priority);
            self.shown.insert(key.clone());
            let [
                backlog,
                oldest_age,
                scheduled,
                in_flight,
                parked,
                retrying,
                dead,
                blocked,
                oldest_blocked_age,
                blocking_age,
            ] = all.entry(key).or_default();
            *backlog += depth.backlog as f64;
            *oldest_age = oldest_age.max(depth.oldest_age.as_secs_f64());
            *scheduled += depth.scheduled as f64;
            *in_flight += depth.in_flight as f64;
            *parked += depth.parked as f64;
            *retrying += depth.retrying as f64;
            *dead += depth.dead as f64;
            *blocked += depth.blocked as f64;
            *oldest_blocked_age = oldest_blocked_age.max(depth.oldest_blocked_age.as_secs_f64());
            *blocking_age = blocking_age.max(depth.blocking_age.as_secs_f64());
        }
        for ((queue, priority), values) in all {
            let labels = [("queue", queue), ("priority", priority.to_string())];
            for (name, value) in GAUGES.into_iter().zip(values) {
                gauge!(name, &labels).set(value);
            }
        }
    }
}

fn labels(queue: &QueueName, priority: Priority) -> [(&'static str, String); 2] {
    [
        ("queue", LABELS.label(queue)),
        ("priority", priority.to_string()),
    ]
}

#[cfg(test)]
mod tests {
    use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusRecorder};

    use super::*;

    fn depth(name: &str, backlog: u64) -> QueueDepth {
        QueueDepth {
            backlog,
            oldest_age: Duration::from_secs(7),
            in_flight: 1,
            ..QueueDepth::empty(QueueName::new(name).unwrap(), Priority::NORMAL)
        }
    }

    /// Sets the gauges and checks lines of the exported text.
    fn shows(
        recorder: &PrometheusRecorder,
        gauges: &mut QueueGauges,
        depths: &[QueueDepth],
        lines: impl IntoIterator<Item = &'static str>,
    ) {
        metrics::with_local_recorder(recorder, || gauges.set(depths));
        let shown = recorder.handle().render();
        for line in lines {
            assert!(shown.contains(line), "{line}\n{shown}");
        }
    }

    fn gauges() -> QueueGauges {
        QueueGauges {
            labels: Arc::default(),
            shown: HashSet::new(),
        }
    }

    #[test]
    fn the_gauges_of_an_empty_queue_return_to_zero() {
        let recorder = PrometheusBuilder::new().build_recorder();
        let mut gauges = gauges();
        let first = [
            r#"stanchion_jobs_backlog{queue="a",priority="4"} 3"#,
            r#"stanchion_jobs_oldest_age_seconds{queue="b",priority="4"} 7"#,
        ];
        let depths = [depth("a", 3), depth("b", 4)];
        shows(&recorder, &mut gauges, &depths, first);
        let second = [
            r#"stanchion_jobs_backlog{queue="a",priority="4"} 0"#,
            r#"stanchion_jobs_backlog{queue="b",priority="4"} 5"#,
        ];
        shows(&recorder, &mut gauges, &[depth("b", 5)], second);
    }

    #[test]
    fn retrying_dead_and_blocked_jobs_have_their_own_gauges() {
        let recorder = PrometheusBuilder::new().build_recorder();
        let depth = QueueDepth {
            retrying: 2,
            dead: 5,
            blocked: 3,
            oldest_blocked_age: Duration::from_secs(11),
            blocking_age: Duration::from_secs(9),
            ..depth("a", 0)
        };
        let lines = [
            r#"stanchion_jobs_retrying{queue="a",priority="4"} 2"#,
            r#"stanchion_jobs_dead_letters{queue="a",priority="4"} 5"#,
            r#"stanchion_jobs_blocked{queue="a",priority="4"} 3"#,
            r#"stanchion_jobs_oldest_blocked_age_seconds{queue="a",priority="4"} 11"#,
            r#"stanchion_jobs_blocking_seconds{queue="a",priority="4"} 9"#,
        ];
        shows(&recorder, &mut gauges(), &[depth], lines);
    }

    #[test]
    fn queues_beyond_the_maximum_share_a_label() {
        let recorder = PrometheusBuilder::new().build_recorder();
        let many = (0..MAX_LABELS + 50).map(|n| depth(&format!("q{n}"), 1));
        let others = [
            r#"stanchion_jobs_backlog{queue="(other)",priority="4"} 50"#,
            r#"stanchion_jobs_oldest_age_seconds{queue="(other)",priority="4"} 7"#,
        ];
        shows(&recorder, &mut gauges(), &many.collect::<Vec<_>>(), others);
        let shown = recorder.handle().render();
        let backlogs = shown
            .lines()
            .filter(|line| line.starts_with("stanchion_jobs_backlog{"));
        assert_eq!(backlogs.count(), MAX_LABELS + 1);
    }
}
