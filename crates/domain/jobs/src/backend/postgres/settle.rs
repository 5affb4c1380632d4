use std::collections::{BTreeSet, HashSet};
use std::time::Duration;

use stanchion_kernel::{Clock, Timestamp, Uuid};
use stanchion_store::postgres::{
    Executor, InTransaction, PgQuery, PgRow, query, query_as, query_scalar, script,
};
use stanchion_store::{Statement, StoreError};
use tracing::field::display;

use super::claim::{columns, renew};
use super::convert::{committed, uuids};
use crate::backend::ending::{Ending, POSTPONE, by_fence, is_rejection, kept_scope, verdicts};
use crate::backend::{
    Cancelled, CompletionReport, Heartbeat, RescueRules, RescueScope, Rescued, RunningAttempt,
    Verdict, dependencies, micros, row,
};
use crate::model::{Fence, JobId, JobResult, Kind, QueueName, Reason, Settlement};
use crate::states::State;

pub(super) static SETTLE: Statement = Statement::new("jobs_settle", include_str!("settle.sql"));
pub(super) static COMPLETE: Statement =
    Statement::new("jobs_complete", include_str!("complete.sql"));
pub(super) const EXPIRED: &str = include_str!("expired.sql");
const RESCUE_TIMEOUT: &str = include_str!("rescue_timeout.sql");
pub(super) const PROLONG: &str = include_str!("prolong.sql");
pub(super) const UNPARK: &str = include_str!("unpark.sql");
pub(super) static CANCEL: Statement = Statement::new("jobs_cancel", include_str!("cancel.sql"));
pub(super) const DISCARD: &str = include_str!("discard.sql");
pub(super) const STATE: &str = "SELECT state FROM stanchion_jobs.jobs WHERE id = $1
    UNION ALL
    SELECT state FROM stanchion_jobs.history WHERE id = $1";

/// Time for the isolation of rejected jobs. Each rejection can take the timeout of a lock, and the
/// whole call has a timeout, too.
const MAX_SPLITTING: Duration = Duration::from_secs(1);
/// Maximum number of attempts to cancel a job that other calls change at the same time.
const CANCEL_ATTEMPTS: usize = 10;

/// Results of a call that ends attempts.
pub(super) struct Settled<T> {
    pub(super) results: Vec<T>,
    /// Whether a slot of a concurrency key was freed, or an end was announced.
    pub(super) needs_hint: bool,
    /// Names for that hint.
    pub(super) queues: BTreeSet<String>,
}

impl<T> Settled<T> {
    fn read(
        rows: &[PgRow],
        result: impl Fn(&PgRow) -> Result<T, StoreError>,
    ) -> Result<Self, StoreError> {
        let mut needs_hint = false;
        let mut queues = BTreeSet::new();
        let mut results = Vec::with_capacity(rows.len());
        for row in rows {
            let is_freed: bool = row.try_get("frees_slot")?;
            let is_announced: bool = row.try_get("is_announced")?;
            needs_hint |= is_freed || is_announced;
            if is_announced {
                queues.insert(dependencies::HINT.to_owned());
            }
            queues.insert(row.try_get("queue")?);
            results.push(result(row)?);
        }
        Ok(Self {
            results,
            needs_hint,
            queues,
        })
    }
}

/// Ends attempts, and returns one verdict for each settlement.
pub(super) async fn settle(
    connection: &mut dyn Executor,
    settlements: Vec<Settlement>,
) -> Result<Settled<Verdict>, StoreError> {
    let (fences, mut endings) = by_fence(settlements)?;
    let first = apply(&mut *connection, &endings, false).await?;
    // If a cancellation was requested while the statement waited for the job, only a new statement
    // sees it.
    let done: HashSet<Fence> = first.results.iter().copied().collect();
    endings.retain(|ending| !ending.state.is_final() && !done.contains(&ending.fence));
    let second = apply(connection, &endings, false).await?;
    Ok(Settled {
        results: verdicts(&fences, done.into_iter().chain(second.results)),
        needs_hint: first.needs_hint || second.needs_hint,
        queues: first.queues.into_iter().chain(second.queues).collect(),
    })
}

/// Ends the attempts whose jobs are not locked. The others have no verdict.
pub(super) async fn try_settle(
    connection: &mut dyn Executor,
    settlements: Vec<Settlement>,
) -> Result<Settled<Option<Verdict>>, StoreError> {
    let (fences, endings) = by_fence(settlements)?;
    let valid = apply(&mut *connection, &endings, true).await?;
    let mut locked = HashSet::new();
    if valid.results.len() < endings.len() {
        // The statement has skipped every attempt that is still running. After an error here, the
        // others have ended nevertheless.
        let running = super::read::running(connection, &fences).await;
        let running = running.map_err(|error| StoreError::CommitUnknown(error.to_string()))?;
        locked.extend(running.iter().map(|attempt| attempt.fence));
    }
    let verdicts = verdicts(&fences, valid.results).into_iter().zip(&fences);
    let verdict = |(verdict, fence)| (!locked.contains(fence)).then_some(verdict);
    Ok(Settled {
        results: verdicts.map(verdict).collect(),
        needs_hint: valid.needs_hint,
        queues: valid.queues,
    })
}

/// Completes the jobs that are not locked, and returns their attempts.
pub(super) async fn complete(
    connection: &mut dyn Executor,
    mut reports: Vec<CompletionReport>,
) -> Result<Settled<RunningAttempt>, StoreError> {
    reports.sort_by_key(|report| report.fence);
    reports.dedup_by_key(|report| report.fence);
    let (ids, attempts, leases) = columns(reports.iter().map(|report| report.fence));
    let mut results = Vec::new();
    let mut messages = Vec::new();
    let mut queues = Vec::new();
    for report in &reports {
        results.push(report.result.as_ref().and_then(JobResult::stored));
        messages.push(report.result.as_ref().and_then(JobResult::why_dropped));
        queues.push(report.within.as_ref().map(|within| {
            let names: Vec<&str> = within.iter().map(QueueName::as_str).collect();
            names.join(" ")
        }));
    }
    let query = query(COMPLETE.postgres(&["skip_locked"]).sql)
        .bind(ids)
        .bind(attempts)
        .bind(leases)
        .bind(results)
        .bind(messages)
        .bind(queues)
        .bind(kept_scope(State::Completed));
    let rows = committed(query.fetch_all(connection).await)?;
    Settled::read(&rows, row::running)
}

/// Applies the changes to jobs that [`expired`] has locked. A job that the database rejects is
/// postponed, and so are the other jobs of its part after `MAX_SPLITTING`.
pub(super) async fn rescue(
    tx: &mut dyn InTransaction,
    clock: &Clock,
    mut lost: Vec<(Ending, Rescued)>,
) -> Result<Vec<Rescued>, StoreError> {
    if lost.is_empty() {
        return Ok(Vec::new());
    }
    tx.defer(script(RESCUE_TIMEOUT).into()).await?;
    lost.sort_by_key(|(ending, _)| ending.fence);
    let mut all = Vec::with_capacity(lost.len());
    // A rejected part is split, to isolate the rejected job.
    let split_until = clock.monotonic() + MAX_SPLITTING;
    let mut parts = vec![lost];
    while let Some(mut part) = parts.pop() {
        let endings: Vec<Ending> = part.iter().map(|(ending, _)| ending.clone()).collect();
        let mut savepoint = tx.savepoint().await?;
        let error = match apply(savepoint.transaction(), &endings, false).await {
            Ok(_) => {
                savepoint.release().await?;
                all.extend(part.into_iter().map(|(_, rescued)| rescued));
                continue;
            }
            Err(error) if is_rejection(&error) => error,
            Err(error) => return Err(error),
        };
        savepoint.rollback().await?;
        if part.len() > 1 && clock.monotonic() < split_until {
            let rest = part.split_off(part.len() / 2);
            parts.extend([rest, part]);
            continue;
        }
        let job = part.first().map(|(ending, _)| display(ending.fence.job));
        tracing::error!(job, jobs = part.len(), %error, "cannot requeue jobs with expired leases");
        let heartbeat = |(ending, _): &(Ending, Rescued)| Heartbeat {
            fence: ending.fence,
            progress: None,
        };
        let postponed: Vec<Heartbeat> = part.iter().map(heartbeat).collect();
        renew(tx, &postponed, POSTPONE).await?;
    }
    Ok(all)
}

/// Applies the changes whose fences are valid, and returns those fences.
async fn apply(
    connection: &mut dyn Executor,
    endings: &[Ending],
    skip_locked: bool,
) -> Result<Settled<Fence>, StoreError> {
    if endings.is_empty() {
        return Settled::read(&[], row::fence);
    }
    let flags: &[&str] = if skip_locked { &["skip_locked"] } else { &[] };
    let query = if endings
        .iter()
        .all(|ending| ending.state == State::Completed)
    {
        complete_query(endings, flags)
    } else {
        settle_query(endings, flags)
    };
    let rows = committed(query.fetch_all(connection).await)?;
    Settled::read(&rows, row::fence)
}

fn complete_query(endings: &[Ending], flags: &[&'static str]) -> PgQuery {
    let (ids, attempts, leases) = columns(endings.iter().map(|ending| ending.fence));
    let any_queue = vec![None::<String>; endings.len()];
    query(COMPLETE.postgres(flags).sql)
        .bind(ids)
        .bind(attempts)
        .bind(leases)
        .bind(all(endings, |ending| ending.result.clone()))
        .bind(all(endings, |ending| ending.message.clone()))
        .bind(any_queue)
        .bind(kept_scope(State::Completed))
}

fn settle_query(endings: &[Ending], flags: &[&'static str]) -> PgQuery {
    let (ids, attempts, leases) = columns(endings.iter().map(|ending| ending.fence));
    query(SETTLE.postgres(flags).sql)
        .bind(ids)
        .bind(attempts)
        .bind(leases)
        .bind(all(endings, |ending| ending.state.as_str()))
        .bind(all(endings, |ending| ending.delay.map(micros)))
        .bind(all(endings, |ending| ending.is_failure))
        .bind(all(endings, |ending| ending.is_lost))
        .bind(all(endings, |ending| ending.reason.map(Reason::as_str)))
        .bind(all(endings, |ending| ending.message.clone()))
        .bind(all(endings, |ending| ending.is_crash))
        .bind(all(endings, |ending| i64::from(ending.crashes)))
        .bind(all(endings, |ending| ending.clears_input))
        .bind(all(endings, Ending::kept_scope))
        .bind(all(endings, |ending| i64::from(ending.group_limit)))
        .bind(all(endings, |ending| ending.is_lone_loss))
        .bind(all(endings, |ending| ending.result.clone()))
        .bind(kept_scope(State::Cancelled))
}

fn all<C>(endings: &[Ending], of: impl Fn(&Ending) -> C) -> Vec<C> {
    endings.iter().map(of).collect()
}

/// Locks jobs with expired leases. Returns the time of the search, by the database's clock, and the
/// change of each job.
pub(super) async fn expired(
    connection: &mut dyn Executor,
    scope: &RescueScope,
    rules: RescueRules,
    from: Timestamp,
    limit: u32,
) -> Result<(Timestamp, Vec<(Ending, Rescued)>), StoreError> {
    let searched_at = super::read::now(&mut *connection).await?;
    let queues = scope.queues.as_ref();
    let queues: Option<Vec<&str>> = queues.map(|all| all.iter().map(QueueName::as_str).collect());
    let query = query(EXPIRED)
        .bind(from.to_datetime())
        .bind(i64::from(limit))
        .bind(micros(scope.uptime))
        .bind(queues);
    let rows = query.fetch_all(&mut *connection).await?;
    let lost: Result<_, StoreError> = rows.iter().map(|row| row::lost_lease(row, rules)).collect();
    Ok((searched_at, lost?))
}

pub(super) async fn prolong(
    connection: &mut dyn Executor,
    from: Timestamp,
    lease: Duration,
    limit: u32,
) -> Result<u64, StoreError> {
    let query = query(PROLONG)
        .bind(from.to_datetime())
        .bind(micros(lease))
        .bind(i64::from(limit));
    committed(query.execute(connection).await)
}

pub(super) async fn unpark(
    connection: &mut dyn Executor,
    queues: &[QueueName],
    kinds: &[Kind],
    limit: u32,
) -> Result<u64, StoreError> {
    let queues: Vec<&str> = queues.iter().map(QueueName::as_str).collect();
    let kinds: Vec<&str> = kinds.iter().map(Kind::as_str).collect();
    let query = query(UNPARK)
        .bind(kinds)
        .bind(queues)
        .bind(i64::from(limit));
    committed(query.execute(connection).await)
}

/// Cancels a job. The search is repeated if the job is requeued in the meantime.
pub(super) async fn cancel(
    connection: &mut dyn Executor,
    id: JobId,
) -> Result<Cancelled, StoreError> {
    for _ in 0..CANCEL_ATTEMPTS {
        match cancel_unfinished(connection, &[id], None, &[]).await?.pop() {
            Some((_, false)) => return Ok(Cancelled::Now),
            Some((_, true)) => return Ok(Cancelled::Requested),
            None => {}
        }
        let state = query_scalar(STATE).bind(id.0);
        let state: Option<String> = state.fetch_optional(&mut *connection).await?;
        let Some(state) = state else {
            return Ok(Cancelled::NoJob);
        };
        let state = row::state(&state)?;
        if state.is_final() {
            return Ok(Cancelled::Ended(state));
        }
    }
    Err(StoreError::Conflict(
        "the job repeatedly died and was requeued while it was being cancelled".to_owned(),
    ))
}

/// Cancels the jobs that are not locked, and returns them.
pub(super) async fn cancel_all(
    connection: &mut dyn Executor,
    ids: &[JobId],
) -> Result<Vec<JobId>, StoreError> {
    let cancelled = cancel_unfinished(connection, ids, None, &["skip_locked"]).await?;
    Ok(cancelled.into_iter().map(|(id, _)| JobId(id)).collect())
}

/// Returns each job that had not ended, and whether a worker holds it.
pub(super) async fn cancel_unfinished(
    connection: &mut dyn Executor,
    ids: &[JobId],
    message: Option<&str>,
    features: &[&'static str],
) -> Result<Vec<(Uuid, bool)>, StoreError> {
    let cancel = query_as(CANCEL.postgres(features).sql)
        .bind(uuids(ids))
        .bind(message)
        .bind(kept_scope(State::Cancelled));
    committed(cancel.fetch_all(connection).await)
}

pub(super) async fn discard(
    connection: &mut dyn Executor,
    ids: &[JobId],
) -> Result<Vec<JobId>, StoreError> {
    let discard = query_scalar(DISCARD)
        .bind(uuids(ids))
        .bind(kept_scope(State::Cancelled));
    let discarded: Vec<Uuid> = committed(discard.fetch_all(connection).await)?;
    Ok(discarded.into_iter().map(JobId).collect())
}
