//! Gives the free places of a concurrency key to the jobs that are next in line.

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;

use crate::model::JobId;

pub(super) const PLACES: &str = include_str!("places.sql");
pub(super) const LINE: &str = include_str!("line.sql");
pub(super) const ADMIT: &str =
    "UPDATE stanchion_jobs_jobs SET run_at_us = ?2, concurrency_since_us = ?2 WHERE id = ?1";
pub(super) const KEY: &str = "SELECT queue, concurrency_key FROM stanchion_jobs_jobs WHERE id = ?1 AND concurrency_key IS NOT NULL";
const REQUEST: &str =
    "INSERT INTO stanchion_jobs_admission_requests (queue, key, due_at_us) VALUES (?1, ?2, ?3)";
pub(super) const DELETE_REQUESTS: &str =
    "DELETE FROM stanchion_jobs_admission_requests WHERE queue = ?1 AND key = ?2";
pub(super) const DUE_REQUESTS: &str = "SELECT queue, key FROM stanchion_jobs_admission_requests WHERE due_at_us <= ?1 ORDER BY due_at_us LIMIT ?2";

/// A queue and a concurrency key.
pub(super) type Key = (String, String);

/// Admits as many jobs of a key as it has free places, and returns whether there were any. If a place is left for a delayed job, the sweep
/// is asked to come back then.
pub(super) fn admit(
    connection: &Connection,
    now: Timestamp,
    queue: &str,
    key: &str,
) -> Result<bool, StoreError> {
    let mut delete_requests = connection.prepare_cached(DELETE_REQUESTS)?;
    delete_requests.execute((queue, key))?;
    let next = next_jobs(connection, now, queue, key)?;
    for id in &next {
        let mut admit = connection.prepare_cached(ADMIT)?;
        admit.execute((id, now.as_micros()))?;
    }
    Ok(!next.is_empty())
}

/// Returns the due jobs for which there is a place, and requests the admission of the first delayed one.
fn next_jobs(
    connection: &Connection,
    now: Timestamp,
    queue: &str,
    key: &str,
) -> Result<Vec<[u8; 16]>, StoreError> {
    let mut places = connection.prepare_cached(PLACES)?;
    let limits = places.query_map((queue, key), |row| row.get(0))?;
    let mut limits: Vec<u16> = limits.collect::<Result<_, _>>()?;
    let mut next = Vec::new();
    let mut line = connection.prepare_cached(LINE)?;
    let mut line = line.query((queue, key, now.as_micros()))?;
    while limits
        .first()
        .is_none_or(|max| limits.len() < usize::from(*max))
        && let Some(job) = line.next()?
    {
        let (id, max, due_at_us, is_due): (_, _, i64, bool) = job.try_into()?;
        if !is_due {
            let mut request = connection.prepare_cached(REQUEST)?;
            request.execute((queue, key, due_at_us))?;
            break;
        }
        limits.push(max);
        next.push(id);
    }
    Ok(next)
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

/// Returns the keys of up to `limit` requests that are due.
pub(super) fn due_requests(
    connection: &Connection,
    now: Timestamp,
    limit: u32,
) -> Result<Vec<Key>, StoreError> {
    let mut due = connection.prepare_cached(DUE_REQUESTS)?;
    let keys = due.query_map((now.as_micros(), limit), |row| Key::try_from(row))?;
    Ok(keys.collect::<Result<_, _>>()?)
}

pub(super) fn sweep(
    connection: &Connection,
    now: Timestamp,
    limit: u32,
) -> Result<u64, StoreError> {
    let keys = due_requests(connection, now, limit)?;
    for (queue, key) in &keys {
        admit(connection, now, queue, key)?;
    }
    Ok(keys.len() as u64)
}
