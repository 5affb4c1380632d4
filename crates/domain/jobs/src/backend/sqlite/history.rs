use rusqlite::{Connection, OptionalExtension as _, params};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;

use super::admission::admit_key_of;
use super::claim::FREE_KEY;
use super::dependencies::announce;
use super::settle::{free_key, unique};
use crate::backend::ending::kept_scope;
use crate::backend::page::sorted;
use crate::backend::requeue::{DeadLetter, RequeuedLetter, plan};
use crate::backend::row;
use crate::backend::{Changed, Requeue, Retention, micros};
use crate::model::JobId;
use crate::states::State;

pub(super) const DEAD: &str = include_str!("dead.sql");
pub(super) const DISCARD: &str =
    "UPDATE stanchion_jobs_history SET state = 'cancelled', finished_at_us = ?2
    WHERE id = ?1 AND state = 'dead' RETURNING unique_key, unique_scope";
/// A job that is no longer stored would cancel those that still wait for it.
pub(super) const OLD_COMPLETED: &str = "SELECT id, unique_key FROM stanchion_jobs_history
    WHERE state = 'completed' AND finished_at_us < ?1
        AND NOT EXISTS (SELECT 1 FROM stanchion_jobs_dependencies WHERE awaited = id)
    LIMIT ?2";
pub(super) const OLD_UNSUCCESSFUL: &str = "SELECT id, unique_key FROM stanchion_jobs_history
    WHERE state = ?3 AND state <> 'completed' AND finished_at_us < ?1 LIMIT ?2";
pub(super) const REQUEUE_DEAD: &str = include_str!("requeue_dead.sql");
pub(super) const RESET_CRASHES: &str = include_str!("reset_crashes.sql");
pub(super) const RETAKE_KEY: &str = "INSERT INTO stanchion_jobs_uniques (key, job)
    SELECT unique_key, id FROM stanchion_jobs_history WHERE id = ?1 AND unique_key IS NOT NULL AND unique_scope < ?2";
pub(super) const DELETE_ENDED: &str = "DELETE FROM stanchion_jobs_history WHERE id = ?1";
pub(super) const PRUNE_SUSPECTED: &str = "DELETE FROM stanchion_jobs_suspects
    WHERE input IN (SELECT input FROM stanchion_jobs_suspects WHERE last_at_us < ?1 LIMIT ?2)";

pub(super) fn requeue(
    connection: &Connection,
    now: Timestamp,
    requeue: &Requeue,
) -> Result<Changed, StoreError> {
    let mut dead = connection.prepare_cached(DEAD)?;
    let mut letters: Vec<DeadLetter> = Vec::new();
    for id in sorted(&requeue.ids) {
        if let Some(row) = dead.query([id.0.as_bytes()])?.next()? {
            letters.push(row::dead_letter(row)?);
        }
    }
    let (requeues, requeued) = plan(letters, requeue)?;
    for job in &requeues {
        requeue_letter(connection, now, job)?;
    }
    Ok(requeued)
}

pub(super) fn discard(
    connection: &Connection,
    now: Timestamp,
    ids: &[JobId],
) -> Result<Vec<JobId>, StoreError> {
    let mut discard = connection.prepare_cached(DISCARD)?;
    let mut discarded = Vec::new();
    for id in sorted(ids) {
        let found = discard.query_row((id.0.as_bytes(), now.as_micros()), |row| unique(row, 0));
        if let Some(unique) = found.optional()? {
            free_key(connection, id, unique, kept_scope(State::Cancelled))?;
            announce(connection, now, id)?;
            discarded.push(id);
        }
    }
    Ok(discarded)
}

/// Deletes up to `limit` old jobs, and returns their number. Also deletes old suspected inputs.
pub(super) fn prune(
    connection: &Connection,
    now: Timestamp,
    keep: Retention,
    limit: u32,
) -> Result<u64, StoreError> {
    let before = |keep| now.as_micros().saturating_sub(micros(keep));
    let mut pruned = 0;
    for (state, keep) in keep.by_state() {
        let rest = u64::from(limit).saturating_sub(pruned);
        pruned += prune_state(connection, now, state, before(keep), rest)?;
    }
    let mut suspected = connection.prepare_cached(PRUNE_SUSPECTED)?;
    suspected.execute((before(keep.suspected), limit))?;
    Ok(pruned)
}

fn prune_state(
    connection: &Connection,
    now: Timestamp,
    state: State,
    before: i64,
    limit: u64,
) -> Result<u64, StoreError> {
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    let (sql, values) = if state == State::Completed {
        (OLD_COMPLETED, params![before, limit])
    } else {
        (OLD_UNSUCCESSFUL, params![before, limit, state.as_str()])
    };
    let mut old = connection.prepare_cached(sql)?;
    let mut rows = old.query(values)?;
    let mut found: Vec<([u8; 16], Option<Vec<u8>>)> = Vec::new();
    while let Some(row) = rows.next()? {
        found.push((row.get(0)?, row.get(1)?));
    }
    for (id, key) in &found {
        connection.prepare_cached(DELETE_ENDED)?.execute([id])?;
        if let Some(key) = key {
            connection.prepare_cached(FREE_KEY)?.execute((key, id))?;
        }
        if state == State::Dead {
            announce(connection, now, JobId(Uuid::from_bytes(*id)))?;
        }
    }
    Ok(u64::try_from(found.len()).unwrap_or(u64::MAX))
}

fn requeue_letter(
    connection: &Connection,
    now: Timestamp,
    job: &RequeuedLetter,
) -> Result<(), StoreError> {
    let id = job.id.0.as_bytes();
    let args = job.args.as_str();
    let input = job.input.0;
    let mut requeue = connection.prepare_cached(REQUEUE_DEAD)?;
    requeue.execute((id, args, input, now.as_micros()))?;
    connection
        .prepare_cached(RESET_CRASHES)?
        .execute((id, now.as_micros()))?;
    connection
        .prepare_cached(RETAKE_KEY)?
        .execute((id, kept_scope(State::Dead)))?;
    connection.prepare_cached(DELETE_ENDED)?.execute([id])?;
    admit_key_of(connection, now, job.id)
}
