//! Gives the free slots of a concurrency key to the first jobs on its wait list.

use std::collections::BTreeSet;

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;

use crate::model::JobId;

pub(super) const SLOTS: &str = include_str!("slots.sql");
pub(super) const WAIT_LIST: &str = include_str!("wait_list.sql");
pub(super) const ADMIT: &str = "UPDATE stanchion_jobs_jobs SET state = 'waiting', run_at_us = ?2, concurrency_since_us = ?2 WHERE id = ?1";
pub(super) const KEY: &str = "SELECT queue, concurrency_key FROM stanchion_jobs_jobs WHERE id = ?1 AND concurrency_key IS NOT NULL";
const REQUEST: &str =
    "INSERT INTO stanchion_jobs_admission_requests (queue, key, due_at_us) VALUES (?1, ?2, ?3)";
pub(super) const DELETE_REQUESTS: &str =
    "DELETE FROM stanchion_jobs_admission_requests WHERE queue = ?1 AND key = ?2";
pub(super) const DUE_REQUESTS: &str = "SELECT queue, key FROM stanchion_jobs_admission_requests
    WHERE due_at_us <= ?1 ORDER BY due_at_us LIMIT ?2";

/// A queue and a concurrency key.
pub(super) type Key = (String, String);

/// The jobs at the front of a wait list for which there are slots.
#[derive(Default)]
struct Front {
    due: Vec<[u8; 16]>,
    /// Time at which the next one is due, if a slot is left for it.
    next_due_at_us: Option<i64>,
}

/// Admits as many jobs of a key as it has free slots, and returns whether there were any. If a slot
/// is left for a delayed job, the sweep is asked to come back then.
pub(super) fn admit(
    connection: &Connection,
    now: Timestamp,
    queue: &str,
    key: &str,
) -> Result<bool, StoreError> {
    let front = front(connection, now, queue, key)?;
    for id in &front.due {
        let mut admit = connection.prepare_cached(ADMIT)?;
        admit.execute((id, now.as_micros()))?;
    }
    let mut delete_requests = connection.prepare_cached(DELETE_REQUESTS)?;
    delete_requests.execute((queue, key))?;
    if let Some(due_at_us) = front.next_due_at_us {
        let mut request = connection.prepare_cached(REQUEST)?;
        request.execute((queue, key, due_at_us))?;
    }
    Ok(!front.due.is_empty())
}

fn front(
    connection: &Connection,
    now: Timestamp,
    queue: &str,
    key: &str,
) -> Result<Front, StoreError> {
    let mut slots = connection.prepare_cached(SLOTS)?;
    let limits = slots.query_map((queue, key), |row| row.get(0))?;
    let mut limits: Vec<u16> = limits.collect::<Result<_, _>>()?;
    let mut front = Front::default();
    let mut wait_list = connection.prepare_cached(WAIT_LIST)?;
    let mut wait_list = wait_list.query((queue, key, now.as_micros()))?;
    while limits
        .first()
        .is_none_or(|max| limits.len() < usize::from(*max))
        && let Some(job) = wait_list.next()?
    {
        let (id, max, due_at_us, is_due): (_, _, _, bool) = job.try_into()?;
        if !is_due {
            front.next_due_at_us = Some(due_at_us);
            break;
        }
        limits.push(max);
        front.due.push(id);
    }
    Ok(front)
}

/// Admits the jobs of the key that this job has, if it has one.
pub(super) fn admit_key_of(
    connection: &Connection,
    now: Timestamp,
    id: JobId,
) -> Result<(), StoreError> {
    let mut key = connection.prepare_cached(KEY)?;
    let key = key.query_row([id.0.as_bytes()], |row| Key::try_from(row));
    if let Some((queue, key)) = key.optional()? {
        admit(connection, now, &queue, &key)?;
    }
    Ok(())
}

/// Finds the keys of up to `limit` requests that are due.
pub(super) fn requested_keys(
    connection: &Connection,
    now: Timestamp,
    limit: u32,
) -> Result<BTreeSet<Key>, StoreError> {
    let mut requests = connection.prepare_cached(DUE_REQUESTS)?;
    let keys = requests.query_map((now.as_micros(), limit), |row| Key::try_from(row))?;
    Ok(keys.collect::<Result<_, _>>()?)
}
