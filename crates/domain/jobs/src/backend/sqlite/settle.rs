use std::collections::BTreeSet;
use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _, Row, named_params};
use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;
use stanchion_store::feed::{Change, Kind as ChangeKind, append_sqlite};

use super::admission::{Key, admit};
use super::claim::{FREE_KEY, columns, renew};
use super::dependencies::announce;
use super::read::running;
use crate::backend::ending::{Ending, POSTPONE, by_fence, is_rejection, kept_scope, verdicts};
use crate::backend::page::sorted;
use crate::backend::row::{self, state};
use crate::backend::{
    Cancelled, CompletionReport, Heartbeat, RescueRules, RescueScope, Rescued, RunningAttempt,
    TOPIC, Verdict, dependencies, micros,
};
use crate::error::corrupt;
use crate::model::{Attempt, Fence, JobId, Kind, Outcome, QueueName, Reason, Settlement};
use crate::states::{Event, State};

pub(super) const VALID: &str =
    "SELECT input, alone, cancel_requested, unique_key, unique_scope, started_at_us IS NOT NULL,
    queue, concurrency_key, notify OR EXISTS (SELECT 1 FROM stanchion_jobs_dependencies WHERE awaited = ?1)
    FROM stanchion_jobs_jobs WHERE id = ?1 AND attempt = ?2 AND lease = ?3";
pub(super) const END_JOB: &str = include_str!("end_job.sql");
pub(super) const DELETE_JOB: &str = "DELETE FROM stanchion_jobs_jobs WHERE id = ?1";
pub(super) const REQUEUE: &str = include_str!("requeue.sql");
pub(super) const ATTEMPT: &str =
    "SELECT worker, started_at_us FROM stanchion_jobs_jobs WHERE id = ?1";
const ADD_CRASH: &str =
    "INSERT INTO stanchion_jobs_suspects (input, crashes, last_at_us) VALUES (?1, max(?3, 1), ?2)
    ON CONFLICT (input) DO UPDATE SET crashes = crashes + ?3, last_at_us = excluded.last_at_us";
pub(super) const CLEAR_INPUT: &str = "DELETE FROM stanchion_jobs_suspects WHERE input = ?1";
pub(super) const EXPIRED: &str = include_str!("expired.sql");
const RECORD_GROUPS: &str = include_str!("record_groups.sql");
pub(super) const PROLONG: &str = include_str!("prolong.sql");
pub(super) const UNPARK: &str = "UPDATE stanchion_jobs_jobs SET state = 'waiting'
    WHERE id IN (SELECT id FROM stanchion_jobs_jobs WHERE state = 'parked' AND kind = ?1 AND queue = ?2 LIMIT ?3)";
pub(super) const STATE: &str = "SELECT state, unique_key, unique_scope, queue, concurrency_key FROM stanchion_jobs_jobs WHERE id = ?1";
pub(super) const END_STATE: &str = "SELECT state FROM stanchion_jobs_history WHERE id = ?1";
pub(super) const REQUEST_CANCEL: &str =
    "UPDATE stanchion_jobs_jobs SET cancel_requested = 1 WHERE id = ?1";

/// A job with a valid fence.
struct HeldJob {
    input: [u8; 32],
    alone: bool,
    cancel_requested: bool,
    unique: Unique,
    has_started: bool,
    queue: String,
    concurrency_key: Option<Key>,
    /// Whether the change feed or another job waits for its end.
    is_awaited: bool,
}

/// A unique key with the number of its scope.
type Unique = Option<([u8; 32], i16)>;

/// Effects of ended attempts that concern workers.
#[derive(Default)]
pub(super) struct Effects {
    /// Whether a blocked job got a slot, or an end was announced.
    pub(super) needs_hint: bool,
    /// Names for that hint.
    pub(super) queues: BTreeSet<String>,
}

/// Ends attempts. Returns one verdict for each settlement, and their effects.
pub(super) fn settle(
    connection: &Connection,
    now: Timestamp,
    settlements: Vec<Settlement>,
) -> Result<(Vec<Verdict>, Effects), StoreError> {
    let (fences, endings) = by_fence(settlements)?;
    let (valid, effects) = apply(connection, now, &endings)?;
    Ok((verdicts(&fences, valid), effects))
}

/// Completes the jobs on which their workers may report. Returns their attempts, and the effects.
pub(super) fn complete(
    connection: &Connection,
    now: Timestamp,
    mut reports: Vec<CompletionReport>,
) -> Result<(Vec<RunningAttempt>, Effects), StoreError> {
    reports.sort_by_key(|report| report.fence);
    reports.dedup_by_key(|report| report.fence);
    let mut attempts = Vec::with_capacity(reports.len());
    let mut endings = Vec::with_capacity(reports.len());
    for report in reports {
        let is_within = |attempt: &RunningAttempt| {
            let within = report.within.as_ref();
            within.is_none_or(|queues| queues.contains(&attempt.queue))
        };
        if let Some(attempt) =
            running(connection, &[report.fence])?.pop_if(|found| is_within(found))
        {
            attempts.push(attempt);
            endings.push(Ending::of(Settlement {
                fence: report.fence,
                outcome: Outcome::Completed(report.result),
            })?);
        }
    }
    let (_, effects) = apply(connection, now, &endings)?;
    Ok((attempts, effects))
}

/// Applies the endings whose fences are valid. Returns those fences, and their effects.
fn apply(
    connection: &Connection,
    now: Timestamp,
    endings: &[Ending],
) -> Result<(Vec<Fence>, Effects), StoreError> {
    let mut effects = Effects::default();
    let mut freed = BTreeSet::new();
    let mut applied = Vec::with_capacity(endings.len());
    for ending in endings {
        let Some(job) = held_job(connection, &ending.fence)? else {
            continue;
        };
        if ending.state.is_final() {
            end(connection, now, ending, ending.reason, job.unique)?;
            freed.extend(job.concurrency_key);
        } else if job.cancel_requested {
            let cancelled = ending.cancelled();
            let reason = Some(Reason::Cancelled);
            end(connection, now, &cancelled, reason, job.unique)?;
            freed.extend(job.concurrency_key);
        } else {
            requeue(connection, now, ending)?;
        }
        let has_ended = ending.state.is_final() || job.cancel_requested;
        if job.is_awaited && has_ended && ending.state != State::Dead {
            announce(connection, now, ending.fence.job)?;
            effects.needs_hint = true;
            effects.queues.insert(dependencies::HINT.to_owned());
        }
        // Poison counts as a crash only if the attempt had started.
        if ending.is_crash && (job.has_started || ending.reason != Some(Reason::Poison)) {
            let mut add_crash = connection.prepare_cached(ADD_CRASH)?;
            add_crash.execute((job.input, now.as_micros(), ending.crashes))?;
        } else if job.alone && ending.clears_input {
            let mut clear_input = connection.prepare_cached(CLEAR_INPUT)?;
            clear_input.execute([job.input])?;
        }
        applied.push(ending.fence);
        effects.queues.insert(job.queue);
    }
    for (queue, key) in freed {
        effects.needs_hint |= admit(connection, now, &queue, &key)?;
    }
    Ok((applied, effects))
}

fn held_job(connection: &Connection, fence: &Fence) -> Result<Option<HeldJob>, StoreError> {
    let mut valid = connection.prepare_cached(VALID)?;
    let job = valid.query_row(columns(fence), |row| {
        Ok(HeldJob {
            input: row.get(0)?,
            alone: row.get(1)?,
            cancel_requested: row.get(2)?,
            unique: unique(row, 3)?,
            has_started: row.get(5)?,
            queue: row.get(6)?,
            concurrency_key: concurrency_key(row, 6)?,
            is_awaited: row.get(8)?,
        })
    });
    Ok(job.optional()?)
}

pub(super) fn unique(row: &Row<'_>, at: usize) -> Result<Unique, rusqlite::Error> {
    let key: Option<_> = row.get(at)?;
    let scope: Option<_> = row.get(at + 1)?;
    Ok(key.zip(scope))
}

/// Reads the columns `queue` and `concurrency_key`.
fn concurrency_key(row: &Row<'_>, at: usize) -> Result<Option<Key>, rusqlite::Error> {
    let key: Option<String> = row.get(at + 1)?;
    key.map(|key| Ok((row.get(at)?, key))).transpose()
}

/// Frees the unique key of a job if its scope is smaller than `kept_scope`.
pub(super) fn free_key(
    connection: &Connection,
    job: JobId,
    unique: Unique,
    kept_scope: i16,
) -> Result<(), StoreError> {
    if let Some((key, _)) = unique.filter(|(_, scope)| *scope < kept_scope) {
        let mut free_key = connection.prepare_cached(FREE_KEY)?;
        free_key.execute((key, job.0.as_bytes()))?;
    }
    Ok(())
}

/// Moves a job to the history. `reason` is that of the job, and can differ from that of its
/// attempt.
fn end(
    connection: &Connection,
    now: Timestamp,
    ending: &Ending,
    reason: Option<Reason>,
    unique: Unique,
) -> Result<(), StoreError> {
    let id = ending.fence.job.0.as_bytes();
    let attempt = match ending.reason {
        Some(reason) => Some(attempt(connection, now, ending, reason)?),
        None => None,
    };
    connection.prepare_cached(END_JOB)?.execute(named_params! {
        ":id": id,
        ":state": ending.state.as_str(),
        ":is_failure": ending.is_failure,
        ":is_lost": ending.is_lost,
        ":now": now.as_micros(),
        ":reason": reason.map(Reason::as_str),
        ":message": ending.message,
        ":attempt": attempt,
        ":result": ending.result,
    })?;
    connection.prepare_cached(DELETE_JOB)?.execute([id])?;
    if ending.state == State::Dead {
        let dead_letter = Change {
            topic: TOPIC.into(),
            key: ending.fence.job.0.to_string(),
            version: ending.fence.attempt.into(),
            kind: ChangeKind::Updated,
            state: None,
        };
        append_sqlite(connection, now, &[dead_letter])?;
    }
    free_key(connection, ending.fence.job, unique, ending.kept_scope())
}

fn requeue(connection: &Connection, now: Timestamp, ending: &Ending) -> Result<(), StoreError> {
    let reason = ending
        .reason
        .ok_or_else(|| corrupt("a job is requeued without a reason"))?;
    let run_at = ending.delay.map(|delay| now.saturating_add(delay));
    connection.prepare_cached(REQUEUE)?.execute(named_params! {
        ":id": ending.fence.job.0.as_bytes(),
        ":state": ending.state.as_str(),
        ":run_at": run_at.map(Timestamp::as_micros),
        ":is_failure": ending.is_failure,
        ":is_lost": ending.is_lost,
        ":is_crash": ending.is_crash,
        ":group_limit": ending.group_limit,
        ":is_lone_loss": ending.is_lone_loss,
        ":clears_input": ending.clears_input,
        ":attempt": attempt(connection, now, ending, reason)?,
    })?;
    Ok(())
}

/// Returns the ended attempt as JSON.
fn attempt(
    connection: &Connection,
    now: Timestamp,
    ending: &Ending,
    reason: Reason,
) -> Result<String, StoreError> {
    let mut attempt = connection.prepare_cached(ATTEMPT)?;
    let (worker, started_at): (Option<String>, Option<i64>) = attempt
        .query_row([ending.fence.job.0.as_bytes()], |row| {
            Ok((row.get(0)?, row.get(1)?))
        })?;
    let attempt = Attempt {
        number: ending.fence.attempt,
        worker: worker.unwrap_or_default(),
        started_at: started_at.map(Timestamp::from_micros),
        ended_at: now,
        reason,
        message: ending.message.clone().unwrap_or_default(),
    };
    serde_json::to_string(&attempt).map_err(corrupt)
}

/// Ends expired leases. A job that the database rejects is postponed.
pub(super) fn rescue(
    connection: &Connection,
    now: Timestamp,
    scope: &RescueScope,
    rules: RescueRules,
    limit: u32,
) -> Result<Vec<Rescued>, StoreError> {
    let mut lost = Vec::new();
    let mut expired = connection.prepare_cached(EXPIRED)?;
    let queues = scope.queues.as_ref().map(serde_json::to_string);
    let queues = queues.transpose().map_err(corrupt)?;
    let mut rows = expired.query((now.as_micros(), limit, micros(scope.uptime), queues))?;
    while let Some(row) = rows.next()? {
        lost.push(row::lost_lease(row, rules)?);
    }
    if !lost.is_empty() {
        let mut record = connection.prepare_cached(RECORD_GROUPS)?;
        record.execute([now.as_micros()])?;
    }
    let mut all = Vec::with_capacity(lost.len());
    for (ending, rescued) in lost {
        connection.execute_batch("SAVEPOINT rescue")?;
        match apply(connection, now, std::slice::from_ref(&ending)) {
            Ok(_) => {
                connection.execute_batch("RELEASE rescue")?;
                all.push(rescued);
            }
            Err(error) if is_rejection(&error) => {
                connection.execute_batch("ROLLBACK TO rescue; RELEASE rescue")?;
                let fence = ending.fence;
                let progress = None;
                tracing::error!(job = %fence.job, %error, "cannot requeue a job with an expired lease");
                renew(connection, now, POSTPONE, &[Heartbeat { fence, progress }])?;
            }
            Err(error) => return Err(error),
        }
    }
    Ok(all)
}

pub(super) fn prolong(
    connection: &Connection,
    now: Timestamp,
    lease: Duration,
    limit: u32,
) -> Result<u64, StoreError> {
    let until = now.saturating_add(lease);
    let mut prolong = connection.prepare_cached(PROLONG)?;
    let prolonged = prolong.execute((now.as_micros(), until.as_micros(), limit))?;
    Ok(u64::try_from(prolonged).unwrap_or(u64::MAX))
}

pub(super) fn unpark(
    connection: &Connection,
    queues: &[QueueName],
    kinds: &[Kind],
    limit: u32,
) -> Result<u64, StoreError> {
    let mut unpark = connection.prepare_cached(UNPARK)?;
    let mut left = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut unparked = 0;
    for kind in kinds {
        for queue in queues {
            let row_limit = i64::try_from(left).unwrap_or(i64::MAX);
            let rows = unpark.execute((kind.as_str(), queue.as_str(), row_limit))?;
            left = left.saturating_sub(rows);
            unparked += u64::try_from(rows).unwrap_or(u64::MAX);
        }
    }
    Ok(unparked)
}

pub(super) fn cancel_all(
    connection: &Connection,
    now: Timestamp,
    ids: &[JobId],
) -> Result<Vec<JobId>, StoreError> {
    let mut cancelled = Vec::new();
    for id in sorted(ids) {
        if let Cancelled::Now | Cancelled::Requested = cancel(connection, now, id)? {
            cancelled.push(id);
        }
    }
    Ok(cancelled)
}

/// Cancels a job like [`JobStore::cancel`](crate::backend::JobStore::cancel), also in a SQLite file
/// that no store has opened.
///
/// # Errors
/// Errors of the database.
pub fn cancel(connection: &Connection, now: Timestamp, id: JobId) -> Result<Cancelled, StoreError> {
    cancel_with_message(connection, now, id, None)
}

pub(super) fn cancel_with_message(
    connection: &Connection,
    now: Timestamp,
    id: JobId,
    message: Option<&str>,
) -> Result<Cancelled, StoreError> {
    let bytes = id.0.as_bytes();
    let mut found = connection.prepare_cached(STATE)?;
    let found = found.query_row([bytes], |row| {
        Ok((row.get(0)?, unique(row, 1)?, concurrency_key(row, 3)?))
    });
    let Some((text, unique, key)): Option<(String, _, _)> = found.optional()? else {
        let mut ended = connection.prepare_cached(END_STATE)?;
        let ended: Option<String> = ended.query_row([bytes], |row| row.get(0)).optional()?;
        return Ok(match ended {
            Some(text) => Cancelled::Ended(state(&text)?),
            None => Cancelled::NoJob,
        });
    };
    let Some(state) = state(&text)?.after(Event::Cancel) else {
        connection
            .prepare_cached(REQUEST_CANCEL)?
            .execute([bytes])?;
        return Ok(Cancelled::Requested);
    };
    connection.prepare_cached(END_JOB)?.execute(named_params! {
        ":id": bytes,
        ":state": state.as_str(),
        ":is_failure": false,
        ":is_lost": false,
        ":now": now.as_micros(),
        ":reason": Reason::Cancelled.as_str(),
        ":message": message,
        ":attempt": None::<&str>,
        ":result": None::<&str>,
    })?;
    connection.prepare_cached(DELETE_JOB)?.execute([bytes])?;
    free_key(connection, id, unique, kept_scope(state))?;
    announce(connection, now, id)?;
    if let Some((queue, key)) = key {
        admit(connection, now, &queue, &key)?;
    }
    Ok(Cancelled::Now)
}
