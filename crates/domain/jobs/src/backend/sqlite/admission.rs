//! Gives the free slots of a concurrency key to the first jobs on its wait list.

use std::collections::BTreeSet;

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;

use crate::model::JobId;

pub(super) const SLOTS: &str = include_str!("slots.sql");
pub(super) const WAIT_LIST: &str = include_str!("wait_list.sql");
pub(super) const NEXT_KEY: &str = include_str!("next_key.sql");
const STRANDED: &str = include_str!("stranded.sql");
pub(super) const ADMIT: &str =
    "UPDATE stanchion_jobs_jobs SET run_at_us = ?2, concurrency_since_us = ?2 WHERE id = ?1";
pub(super) const KEY: &str = "SELECT queue, concurrency_key FROM stanchion_jobs_jobs WHERE id = ?1 AND concurrency_key IS NOT NULL";
const REQUEST: &str =
    "INSERT INTO stanchion_jobs_admission_requests (queue, key, due_at_us) VALUES (?1, ?2, ?3)";
pub(super) const DELETE_REQUESTS: &str =
    "DELETE FROM stanchion_jobs_admission_requests WHERE queue = ?1 AND key = ?2";
pub(super) const DUE_REQUESTS: &str = "SELECT queue, key FROM stanchion_jobs_admission_requests
    WHERE due_at_us <= ?1 ORDER BY due_at_us LIMIT ?2";

/// Number of wait lists that one sweep checks, which takes a few milliseconds.
const WAIT_LISTS_PER_SWEEP: usize = 250;

/// A queue and a concurrency key.
pub(super) type Key = (String, String);

/// The jobs at the front of a wait list for which there are slots.
#[derive(Default)]
struct Front {
    due: Vec<[u8; 16]>,
    /// Time at which the next one is due, if a slot is left for it.
    next_due_at_us: Option<i64>,
}

/// Admits as many jobs of a key as it has free slots, and returns whether there were any. If a slot is left for a delayed job, the sweep
/// is asked to come back then.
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

/// Admits the first jobs of all wait lists in which no job has a slot, in a SQLite file that no store has opened.
///
/// Call it before the file's rows are copied to PostgreSQL. Release 0.2 can have left such wait lists, and only SQLite's sweep looks for them.
///
/// # Errors
/// Errors of the database.
pub fn admit_offline(connection: &Connection, now: Timestamp) -> Result<(), StoreError> {
    let mut stranded = connection.prepare(STRANDED)?;
    let keys = stranded.query_map([], |row| Key::try_from(row))?;
    for (queue, key) in keys.collect::<Result<Vec<_>, _>>()? {
        admit(connection, now, &queue, &key)?;
    }
    Ok(())
}

/// Finds up to `limit` keys for a sweep: those whose requests are due, and those that have a due job beside a free slot.
///
/// The latter are left by release 0.2, which ends a job without admitting the next. A trigger could report them, but would slow down all
/// jobs by 7 %. So each sweep checks the wait lists after `cursor`, and returns where the next one goes on.
pub(super) fn keys_to_sweep(
    connection: &Connection,
    now: Timestamp,
    mut cursor: Key,
    limit: u32,
) -> Result<(BTreeSet<Key>, Key), StoreError> {
    let mut requests = connection.prepare_cached(DUE_REQUESTS)?;
    let keys = requests.query_map((now.as_micros(), limit), |row| Key::try_from(row))?;
    let mut keys: BTreeSet<Key> = keys.collect::<Result<_, _>>()?;
    let mut next_key = connection.prepare_cached(NEXT_KEY)?;
    for _ in 0..WAIT_LISTS_PER_SWEEP.min(limit as usize - keys.len()) {
        let next = next_key.query_row(cursor, |row| Key::try_from(row));
        let Some((queue, key)) = next.optional()? else {
            return Ok((keys, Key::default()));
        };
        let is_stranded = !front(connection, now, &queue, &key)?.due.is_empty();
        cursor = (queue, key);
        if is_stranded {
            keys.insert(cursor.clone());
        }
    }
    Ok((keys, cursor))
}
