//! Announces the ends of jobs, and unblocks or cancels the jobs that wait for them.

use std::collections::BTreeSet;

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;
use stanchion_store::feed::{Change, Kind as ChangeKind, append_sqlite};

use super::admission::admit_key_of;
use super::read::standings;
use super::settle::cancel_with_message;
use crate::backend::dependencies::why_cancelled;
use crate::backend::{CANCELLED_TOPIC, COMPLETED_TOPIC};
use crate::model::{JobId, NewJob};
use crate::states::State;

const ADD: &str = "INSERT INTO stanchion_jobs_dependencies (awaited, job) VALUES (?1, ?2)";
pub(super) const NOTICE: &str =
    "SELECT state = 'completed', attempt, queue || ' ' || coalesce(producer, '')
    FROM stanchion_jobs_history WHERE id = ?1 AND notify";
/// One due row stands for all dependencies on a job. It is the last one, because they are resolved
/// in order.
pub(super) const MARK: &str = "UPDATE stanchion_jobs_dependencies SET due_at_us = 0
    WHERE awaited = ?1 AND job = (SELECT max(job) FROM stanchion_jobs_dependencies WHERE awaited = ?1)";
pub(super) const DUE: &str =
    "SELECT awaited, job FROM stanchion_jobs_dependencies WHERE due_at_us >= 0 LIMIT ?1";
pub(super) const UNMARK: &str =
    "UPDATE stanchion_jobs_dependencies SET due_at_us = NULL WHERE awaited = ?1 AND job = ?2";
pub(super) const DEPENDENTS: &str =
    "SELECT job FROM stanchion_jobs_dependencies WHERE awaited = ?1 ORDER BY job LIMIT ?2";
pub(super) const REMOVE: &str =
    "DELETE FROM stanchion_jobs_dependencies WHERE awaited = ?1 AND job = ?2";
pub(super) const UNBLOCK: &str = "UPDATE stanchion_jobs_jobs
    SET is_dependent = 0, state = iif(concurrency_key IS NULL, 'waiting', 'blocked'), run_at_us = max(run_at_us, ?2)
    WHERE id = ?1 AND is_dependent AND NOT EXISTS (SELECT 1 FROM stanchion_jobs_dependencies WHERE job = ?1)
    RETURNING queue";

/// Stores the dependencies of a new job. They are due, because their jobs may have ended already.
pub(super) fn add(connection: &Connection, job: &NewJob) -> Result<(), StoreError> {
    for awaited in job.awaited() {
        let mut add = connection.prepare_cached(ADD)?;
        add.execute((awaited.0.as_bytes(), job.id.0.as_bytes()))?;
    }
    Ok(())
}

/// Announces that a job is completed, cancelled or deleted: in the change feed if its history asks
/// for that, and to the jobs that wait for it.
pub(super) fn announce(
    connection: &Connection,
    now: Timestamp,
    id: JobId,
) -> Result<(), StoreError> {
    let mut notice = connection.prepare_cached(NOTICE)?;
    let notice = notice.query_row([id.0.as_bytes()], |row| {
        <(bool, i64, String)>::try_from(row)
    });
    if let Some((is_completed, attempt, readers)) = notice.optional()? {
        let topic = if is_completed {
            COMPLETED_TOPIC
        } else {
            CANCELLED_TOPIC
        };
        let change = Change {
            topic: topic.into(),
            key: id.0.to_string(),
            version: attempt,
            kind: ChangeKind::Updated,
            state: Some(readers.into()),
        };
        append_sqlite(connection, now, &[change])?;
    }
    connection
        .prepare_cached(MARK)?
        .execute([id.0.as_bytes()])?;
    Ok(())
}

pub(super) fn is_any_due(connection: &Connection) -> Result<bool, StoreError> {
    Ok(connection.prepare_cached(DUE)?.exists([1])?)
}

/// Returns the number of checked dependencies, and the queues that now have a job to claim.
///
/// Only one transaction writes at a time, so no end can be missed, and a dependency needs no second
/// check.
pub(super) fn resolve(
    connection: &Connection,
    now: Timestamp,
    limit: u32,
) -> Result<(u64, BTreeSet<String>), StoreError> {
    let due: Vec<([u8; 16], [u8; 16])> = connection
        .prepare_cached(DUE)?
        .query_map([limit], |row| row.try_into())?
        .collect::<Result<_, _>>()?;
    let mut checked = 0;
    let mut queues = BTreeSet::new();
    for (awaited, job) in due {
        let id = JobId(Uuid::from_bytes(awaited));
        let state = standings(connection, &[id])?.pop().map(|found| found.state);
        if state.is_some_and(|state| !matches!(state, State::Completed | State::Cancelled)) {
            connection.prepare_cached(UNMARK)?.execute((awaited, job))?;
            checked += 1;
            continue;
        }
        let dependents: Vec<[u8; 16]> = connection
            .prepare_cached(DEPENDENTS)?
            .query_map((awaited, limit.saturating_sub(checked)), |row| row.get(0))?
            .collect::<Result<_, _>>()?;
        let why_cancelled = why_cancelled(id, state);
        for job in dependents {
            connection.prepare_cached(REMOVE)?.execute((awaited, job))?;
            let job = JobId(Uuid::from_bytes(job));
            match &why_cancelled {
                Some(why) => {
                    cancel_with_message(connection, now, job, Some(why))?;
                }
                None => queues.extend(unblock(connection, now, job)?),
            }
            checked += 1;
        }
    }
    Ok((checked.into(), queues))
}

/// Unblocks a job unless it has further dependencies, and returns its queue.
fn unblock(
    connection: &Connection,
    now: Timestamp,
    id: JobId,
) -> Result<Option<String>, StoreError> {
    let queue = connection
        .prepare_cached(UNBLOCK)?
        .query_row((id.0.as_bytes(), now.as_micros()), |row| row.get(0))
        .optional()?;
    if queue.is_some() {
        admit_key_of(connection, now, id)?;
    }
    Ok(queue)
}
