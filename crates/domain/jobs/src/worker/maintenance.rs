//! Maintenance that every worker does: deletes old history, returns parked jobs, admits blocked
//! ones, runs schedules and measures the queues.

use std::time::Duration;

use stanchion_store::StoreError;

use super::shared::Shared;
use crate::backend::{QueueDepth, dependents_hint};
use crate::jobs::Jobs;
use crate::model::Kind;
use crate::observe::{self, QueueGauges, log_failure};
use crate::schedule::Schedule;

/// Maximum number of jobs that one call changes.
const BATCH: u32 = 1000;
/// Maximum number of calls in a row.
const MAX_CALLS: usize = 20;
/// If jobs are left, the pause is this many times the duration of the calls, which therefore take a
/// fifth of the time.
const PAUSE_FACTOR: u32 = 4;
const SHORTEST_PAUSE: Duration = Duration::from_millis(1);
/// Pause after a count, as a multiple of its duration. Beside an old snapshot on PostgreSQL a count
/// can take a second.
const MEASURE_PAUSE_FACTOR: u32 = 10;
const LONGEST_MEASURE_PAUSE: Duration = Duration::from_mins(5);
/// Highest number of waiting jobs that is counted.
const COUNT_TO: u32 = 10_000;

/// Runs forever.
pub(super) async fn run(shared: &Shared, schedules: Vec<Schedule>) {
    observe::worker();
    tokio::join!(
        clean_up(shared),
        requeue_skipped(shared),
        sweep(shared),
        resolve_dependencies(shared),
        run_schedules(shared, schedules),
        measure(shared)
    );
}

async fn clean_up(shared: &Shared) {
    let every = shared.config().maintenance.cleanup;
    let queues = &shared.config().queues;
    let kinds: Vec<Kind> = shared.runner.handlers.kinds().cloned().collect();
    loop {
        let began = shared.now();
        let unpark = || {
            shared
                .job_store()
                .unpark(queues.clone(), kinds.clone(), BATCH)
        };
        let unparked = log_failure("unpark", in_batches(unpark).await);
        let prune = || async {
            let retention = shared.config().retention;
            let deleted = shared.job_store().prune(retention, BATCH).await;
            deleted.inspect(|jobs| observe::deleted(*jobs))
        };
        let pruned = log_failure("prune", in_batches(prune).await);
        let pause = (shared.now() - began).saturating_mul(PAUSE_FACTOR);
        let is_left = unparked == Some(true) || pruned == Some(true);
        let pause = if is_left {
            pause.max(SHORTEST_PAUSE).min(every)
        } else {
            every
        };
        tokio::time::sleep(pause).await;
    }
}

/// Returns jobs to the queue that claims skipped. The job store limits the cost of the search.
async fn requeue_skipped(shared: &Shared) {
    loop {
        let requeue = || shared.job_store().requeue_skipped(BATCH);
        log_failure("requeue_skipped", in_batches(requeue).await);
        tokio::time::sleep(shared.config().scan).await;
    }
}

/// Admits the blocked jobs that wait for a sweep.
async fn sweep(shared: &Shared) {
    loop {
        let began = shared.now();
        let sweep = || shared.job_store().sweep(BATCH);
        let pause = match log_failure("admit", in_batches(sweep).await) {
            Some(true) => (shared.now() - began).min(shared.config().poll),
            Some(false) => shared.config().poll,
            None => shared.config().scan,
        };
        tokio::time::sleep(pause).await;
    }
}

/// Unblocks or cancels the jobs whose awaited jobs have ended. A call that finds work sends a hint,
/// which starts the next call.
async fn resolve_dependencies(shared: &Shared) {
    let mut hints = shared.job_store().listen(&dependents_hint());
    loop {
        let began = shared.now();
        log_failure(
            "admit",
            shared.job_store().resolve_dependencies(BATCH).await,
        );
        // The ends of a busy queue share a call.
        tokio::time::sleep((shared.now() - began).min(shared.config().poll)).await;
        hints.wait(shared.config().poll).await;
    }
}

async fn run_schedules(shared: &Shared, mut schedules: Vec<Schedule>) {
    let jobs = Jobs::new(shared.job_store().clone(), shared.runner.ids.clone());
    while !schedules.is_empty() {
        if let Some(now) = log_failure("fire", shared.job_store().now().await) {
            for schedule in &mut schedules {
                log_failure("fire", schedule.run(&jobs, now).await);
            }
        }
        tokio::time::sleep(shared.config().maintenance.schedules).await;
    }
}

async fn measure(shared: &Shared) {
    let every = shared.config().maintenance.metrics;
    let mut gauges = QueueGauges::default();
    let mut next_rewind = Duration::ZERO;
    loop {
        let began = shared.now();
        let depths = shared.job_store().depth(COUNT_TO).await;
        let depths = log_failure("depth", depths).inspect(|depths| gauges.set(depths));
        if began >= next_rewind {
            next_rewind = began.saturating_add(shared.config().maintenance.cleanup);
            rewind(shared, depths.unwrap_or_default()).await;
        }
        let pause = (shared.now() - began).saturating_mul(MEASURE_PAUSE_FACTOR);
        let pause = pause.clamp(Duration::from_millis(100), LONGEST_MEASURE_PAUSE);
        tokio::time::sleep(pause.max(every)).await;
    }
}

/// Corrects jobs that were changed while the clock was ahead.
async fn rewind(shared: &Shared, mut depths: Vec<QueueDepth>) {
    depths.retain(|depth| depth.scheduled + depth.retrying > 0);
    let rewind = || async {
        let queues = depths.iter().map(|one| (one.queue.clone(), one.priority));
        let jobs = shared.job_store().rewind(queues.collect(), BATCH).await?;
        if jobs > 0 {
            tracing::warn!(
                jobs,
                "the database clock was set back; corrected job timestamps"
            );
        }
        Ok(jobs)
    };
    log_failure("rewind", in_batches(rewind).await);
}

/// Repeats a call until it changes less than a full batch, up to a maximum. Returns whether there
/// may be more to do.
async fn in_batches<F: Future<Output = Result<u64, StoreError>>>(
    call: impl Fn() -> F,
) -> Result<bool, StoreError> {
    for _ in 0..MAX_CALLS {
        if call().await? < u64::from(BATCH) {
            return Ok(false);
        }
    }
    Ok(true)
}
