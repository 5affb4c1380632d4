use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_guard::Switch;
use stanchion_jobs::queue_stats::{Quantiles, QueueStats};
use stanchion_jobs::{Priority, QueueName};
use stanchion_web::auth::Caller;
use stanchion_web::extract::{Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use super::rate::RatedQueue;
use crate::api::{JobsApi, only_queues};
use crate::problems::to_problem;
use crate::worker_demand::Target;

/// Waiting jobs are counted up to this number.
const COUNT_TO: u32 = 10_000;
/// Number of completed jobs that the durations are calculated from.
const SAMPLES: u32 = 1000;

/// State of the queues.
#[derive(Serialize, ToSchema)]
pub(crate) struct QueueList {
    /// Number of jobs that can be claimed now.
    backlog: u64,
    /// Number of jobs that are running.
    in_flight: u64,
    /// Number of workers that the load requires, with the given `drain_seconds` and `slots`. It is
    /// not rounded. It is 0 if no job has arrived, waited or run for 30 seconds. Parked jobs count
    /// as one running job. Blocked jobs count as far as their concurrency keys let them run, and
    /// not at all while they wait for the jobs in their `after`. A queue with a rate needs no more
    /// workers than the rate keeps busy.
    workers_wanted: f64,
    /// Queues with waiting, blocked, running, parked, dead or recently completed jobs, one item for
    /// each queue and priority.
    items: Vec<QueueView>,
    /// Queues that have a rate, with or without jobs.
    rates: Vec<RatedQueue>,
    /// Queues from which no jobs are claimed, by name. A queue that its own switch pauses is listed
    /// with or without jobs.
    paused: Vec<PausedQueue>,
}

/// Queue from which no jobs are claimed. Jobs can still be enqueued.
#[derive(Serialize, ToSchema)]
pub(crate) struct PausedQueue {
    queue: String,
    /// Switch that pauses the queue: `queue.NAME`, or `read-only` for a queue whose jobs write to
    /// the catalog.
    switch: String,
}

/// State of the jobs of one priority in a queue.
#[derive(Serialize, ToSchema)]
#[schema(as = Queue)]
pub(crate) struct QueueView {
    queue: String,
    /// Priority from 0 (highest) to 9.
    #[schema(value_type = u8, minimum = 0, maximum = 9)]
    priority: Priority,
    /// Number of jobs that can be claimed now, counted up to 10,000.
    backlog: u64,
    /// Time since the oldest of them became available.
    oldest_age_seconds: f64,
    /// Number of jobs that are scheduled for later and have not failed, counted up to 10,000.
    scheduled: u64,
    /// Number of jobs that have failed and wait for the time of their retry, counted up to 10,000.
    retrying: u64,
    /// Number of dead letters, counted up to 10,000.
    dead: u64,
    /// Number of jobs that are running.
    in_flight: u64,
    /// Number of jobs without a worker that supports their kind, counted up to 10,000.
    parked: u64,
    /// Number of jobs that are due but wait for a slot of their concurrency key or for the jobs in
    /// their `after`, counted up to 10,000. They are not part of `backlog`.
    blocked: u64,
    /// Time since the oldest of them became due. It also grows while a long wait list is moving.
    oldest_blocked_age_seconds: f64,
    /// Longest time for which one job has kept its slot while another waited for it. It stays short
    /// while a long wait list is moving.
    blocking_seconds: f64,
    /// Number of completed jobs that `wait_seconds` and `run_seconds` are calculated from, at most
    /// 1,000.
    samples: u32,
    /// Time from available to claimed.
    wait_seconds: Option<QuantilesView>,
    /// Duration of the last attempt.
    run_seconds: Option<QuantilesView>,
}

/// Quantiles in seconds.
#[derive(Serialize, ToSchema)]
#[schema(as = Quantiles)]
pub(crate) struct QuantilesView {
    p50: f64,
    p95: f64,
    p99: f64,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct QueuesQuery {
    /// Return only this queue
    #[param(value_type = Option<String>, pattern = "^[a-z][a-z0-9._-]{0,63}$")]
    queue: Option<QueueName>,
    /// Time in which a backlog should be processed; default 60
    #[param(minimum = 1, maximum = 86400)]
    drain_seconds: Option<u32>,
    /// Number of jobs that a worker runs at the same time; default 1
    #[param(minimum = 1, maximum = 10000)]
    slots: Option<u32>,
}

impl QueryParameters for QueuesQuery {}

/// List queues
///
/// Returns the number of jobs by priority, and the number of workers that an autoscaler should
/// start. Every server reports on the whole database. Credentials that are limited to specific
/// queues see only those queues.
#[utoipa::path(get, path = "/v1/queues", tag = "jobs",
    params(QueuesQuery),
    responses((status = 200, description = "State of the queues", body = QueueList)))]
pub(crate) async fn list_queues(
    State(api): State<Arc<JobsApi>>,
    caller: Caller,
    Query(query): Query<QueuesQuery>,
) -> Result<Json<QueueList>, Problem> {
    if let Some(queue) = &query.queue {
        caller.require_queue(queue.as_str())?;
    }
    let drain_seconds = in_range("drain_seconds", query.drain_seconds.unwrap_or(60), 86_400)?;
    let slots = in_range("slots", query.slots.unwrap_or(1), 10_000)?;
    let requested = query.queue.map(|queue| vec![queue]);
    let target = Target {
        queues: requested.or_else(|| only_queues(&caller)),
        drain: Duration::from_secs(drain_seconds.into()),
    };
    let mut queues = api
        .jobs
        .queue_stats(COUNT_TO, SAMPLES)
        .await
        .map_err(to_problem)?;
    let mut rates = api.jobs.job_store().rates().await?;
    let mut paused = pausing_switches(&api, &queues);
    if let Some(wanted) = &target.queues {
        paused.retain(|(queue, _)| wanted.contains(queue));
        rates.retain(|(queue, _)| wanted.contains(queue));
        queues.retain(|stats| wanted.contains(&stats.depth.queue));
    }
    let sum = |of: fn(&QueueStats) -> u64| queues.iter().map(of).sum();
    Ok(Json(QueueList {
        backlog: sum(|stats| stats.depth.backlog),
        in_flight: sum(|stats| stats.depth.in_flight),
        workers_wanted: api.worker_demand.concurrent_jobs(target).await? / f64::from(slots),
        items: queues.iter().map(view).collect(),
        rates: rates.into_iter().map(RatedQueue::from).collect(),
        paused: paused
            .into_iter()
            .map(|(queue, switch)| PausedQueue {
                queue: queue.to_string(),
                switch: switch.to_string(),
            })
            .collect(),
    }))
}

/// Finds the paused queues among those that have jobs or a switch, each with the switch that pauses
/// it.
fn pausing_switches(api: &JobsApi, with_jobs: &[QueueStats]) -> Vec<(QueueName, Switch)> {
    let mitigations = &api.host.guard.mitigations;
    let mut names: BTreeSet<String> = with_jobs
        .iter()
        .map(|stats| stats.depth.queue.to_string())
        .collect();
    for switch in mitigations.switches() {
        if let Switch::Queue(name) = switch {
            names.insert(name.to_string());
        }
    }
    let paused = names.into_iter().filter_map(|name| {
        let queue: QueueName = name.parse().ok()?;
        let own = Switch::Queue(name.parse().ok()?);
        if !mitigations.switch(&own).is_enabled {
            return Some((queue, own));
        }
        let stopping = api
            .own_kinds
            .stopping_switches(&queue)
            .find(|switch| mitigations.switch(switch).is_enabled)?
            .clone();
        Some((queue, stopping))
    });
    paused.collect()
}

fn in_range(name: &str, value: u32, max: u32) -> Result<u32, Problem> {
    if !(1..=max).contains(&value) {
        let detail = format!("`{name}` must be from 1 to {max}");
        return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail));
    }
    Ok(value)
}

fn view(stats: &QueueStats) -> QueueView {
    let depth = &stats.depth;
    QueueView {
        queue: depth.queue.to_string(),
        priority: depth.priority,
        backlog: depth.backlog,
        oldest_age_seconds: depth.oldest_age.as_secs_f64(),
        scheduled: depth.scheduled,
        retrying: depth.retrying,
        dead: depth.dead,
        in_flight: depth.in_flight,
        parked: depth.parked,
        blocked: depth.blocked,
        oldest_blocked_age_seconds: depth.oldest_blocked_age.as_secs_f64(),
        blocking_seconds: depth.blocking_age.as_secs_f64(),
        samples: stats.samples,
        wait_seconds: stats.wait.map(quantiles),
        run_seconds: stats.run.map(quantiles),
    }
}

fn quantiles(times: Quantiles) -> QuantilesView {
    QuantilesView {
        p50: times.p50.as_secs_f64(),
        p95: times.p95.as_secs_f64(),
        p99: times.p99.as_secs_f64(),
    }
}
