//! Unblocks or cancels the jobs that wait for other jobs.

use std::collections::BTreeSet;

use stanchion_kernel::Uuid;
use stanchion_store::postgres::{Executor, InTransaction, query, query_as, query_scalar};
use stanchion_store::{StoreError, Tx};

use super::convert::uuids;
use super::enqueue::ADMIT;
use super::settle::cancel_unfinished;
use crate::backend::dependencies::why_cancelled;
use crate::backend::row;
use crate::model::{JobId, NewJob};

const ADD: &str = "INSERT INTO stanchion_jobs.dependencies (awaited, job) SELECT * FROM unnest($1::uuid[], $2::uuid[])";
pub(super) const IS_ANY_DUE: &str =
    "SELECT coalesce(min(due_at) <= statement_timestamp(), false) FROM stanchion_jobs.dependencies";
/// Two transactions that each remove one of a job's last dependencies would both leave it blocked.
const LOCK: &str =
    "SELECT pg_try_advisory_xact_lock(hashtextextended('stanchion dependencies', 0))";
/// The rows are locked before a later statement reads their jobs. Otherwise an end could mark a row
/// in between, and the check would postpone it without seeing that end.
pub(super) const LOCK_DUE: &str = "SELECT awaited, job FROM stanchion_jobs.dependencies
    WHERE due_at <= statement_timestamp() ORDER BY due_at LIMIT $1 FOR UPDATE SKIP LOCKED";
pub(super) const CHECK: &str = include_str!("check_dependencies.sql");
pub(super) const UNBLOCK: &str = include_str!("unblock.sql");

/// Stores the dependencies of new jobs. They are due, because their jobs may have ended already.
pub(super) async fn add(tx: &mut dyn InTransaction, jobs: &[NewJob]) -> Result<(), StoreError> {
    let pairs = |job: &NewJob| {
        let id = job.id.0;
        job.awaited().into_iter().map(move |one| (one.0, id))
    };
    let (awaited, ids): (Vec<Uuid>, Vec<Uuid>) = jobs.iter().flat_map(pairs).unzip();
    if !ids.is_empty() {
        tx.defer(query(ADD).bind(awaited).bind(ids).into()).await?;
    }
    Ok(())
}

pub(super) async fn is_any_due(connection: &mut dyn Executor) -> Result<bool, StoreError> {
    Ok(query_scalar(IS_ANY_DUE).fetch_one(connection).await?)
}

/// Returns the number of checked dependencies, and the queues that now have a job to claim. It
/// leaves the work to another server that is already doing it.
pub(super) async fn resolve(
    tx: &mut dyn InTransaction,
    limit: u32,
) -> Result<(u64, BTreeSet<String>), StoreError> {
    let is_locked: bool = query_scalar(LOCK).fetch_one(&mut *tx).await?;
    if !is_locked {
        return Ok((0, BTreeSet::new()));
    }
    // In a deadlock with a cancellation, this transaction is the one that fails.
    tx.defer(Tx::short_lock_timeout().into()).await?;
    let due = query_as(LOCK_DUE).bind(i64::from(limit));
    let due: Vec<(Uuid, Uuid)> = due.fetch_all(&mut *tx).await?;
    let (awaited, ids): (Vec<Uuid>, Vec<Uuid>) = due.into_iter().unzip();
    let check = query(CHECK).bind(i64::from(limit)).bind(awaited).bind(ids);
    let mut checked: i64 = 0;
    let mut freed = Vec::new();
    for found in check.fetch_all(&mut *tx).await? {
        checked = found.try_get("checked")?;
        let awaited: Option<Uuid> = found.try_get("awaited")?;
        let Some(awaited) = awaited else {
            break;
        };
        let state: Option<&str> = found.try_get("state")?;
        let jobs: Vec<Uuid> = found.try_get("jobs")?;
        let jobs: Vec<JobId> = jobs.into_iter().map(JobId).collect();
        match why_cancelled(JobId(awaited), state.map(row::state).transpose()?) {
            Some(why) => drop(cancel_unfinished(&mut *tx, &jobs, Some(&why), &[]).await?),
            None => freed.extend(jobs),
        }
    }
    let unblock = query_as(UNBLOCK).bind(uuids(&freed));
    let unblocked: Vec<(String, Option<String>)> = unblock.fetch_all(&mut *tx).await?;
    let (queues, keys): (Vec<&str>, Vec<&str>) = unblocked
        .iter()
        .filter_map(|(queue, key)| Some((queue.as_str(), key.as_deref()?)))
        .unzip();
    if !keys.is_empty() {
        tx.defer(query(ADMIT).bind(queues).bind(keys).into())
            .await?;
    }
    let queues = unblocked.into_iter().map(|(queue, _)| queue).collect();
    Ok((checked.unsigned_abs(), queues))
}
