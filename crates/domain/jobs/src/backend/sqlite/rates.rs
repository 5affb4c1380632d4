//! Rates of the queues, and their token buckets.

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;

use crate::backend::bucket::Bucket;
use crate::backend::{MAX_RATES, micros, row};
use crate::model::{QueueName, Rate};

pub(super) const PUT: &str = include_str!("put_rate.sql");
const DELETE: &str = "DELETE FROM stanchion_jobs_rates WHERE queue = ?1";
const LIST: &str =
    "SELECT queue, tokens, period_us, burst FROM stanchion_jobs_rates ORDER BY queue";
pub(super) const BUCKET: &str = "SELECT burst * interval_us - max(full_at_us - ?2, 0), interval_us
    FROM stanchion_jobs_rates WHERE queue = ?1";
pub(super) const STORE: &str =
    "UPDATE stanchion_jobs_rates SET full_at_us = ?2 + burst * interval_us - ?3 WHERE queue = ?1";

pub(super) fn put(
    connection: &Connection,
    now: Timestamp,
    queue: &QueueName,
    rate: Rate,
) -> Result<bool, StoreError> {
    let changed = connection.prepare_cached(PUT)?.execute((
        queue.as_str(),
        rate.tokens(),
        micros(rate.period()),
        rate.burst(),
        micros(rate.interval()),
        MAX_RATES,
        now.as_micros(),
    ))?;
    Ok(changed > 0)
}

pub(super) fn delete(connection: &Connection, queue: &QueueName) -> Result<bool, StoreError> {
    let mut delete = connection.prepare_cached(DELETE)?;
    Ok(delete.execute([queue.as_str()])? > 0)
}

pub(super) fn list(connection: &Connection) -> Result<Vec<(QueueName, Rate)>, StoreError> {
    let mut list = connection.prepare_cached(LIST)?;
    list.query_and_then([], |row| row::rate(row))?.collect()
}

/// Returns the bucket of a queue; `None` if it has no rate.
pub(super) fn bucket(
    connection: &Connection,
    now: Timestamp,
    queue: &QueueName,
) -> Result<Option<Bucket>, StoreError> {
    let mut read = connection.prepare_cached(BUCKET)?;
    let found = read.query_row((queue.as_str(), now.as_micros()), |row| {
        Ok(Bucket {
            queue: queue.clone(),
            credit_us: row.get(0)?,
            interval_us: row.get(1)?,
        })
    });
    let mut found = found.optional()?;
    // The clock was set back. The bucket is empty, but the queue need not wait for the clock to
    // catch up.
    if let Some(bucket) = found.as_mut().filter(|bucket| bucket.credit_us < 0) {
        bucket.credit_us = 0;
        store(connection, now, bucket)?;
    }
    Ok(found)
}

/// Takes a token for each of these jobs.
pub(super) fn spend(
    connection: &Connection,
    now: Timestamp,
    bucket: &mut Bucket,
    jobs: usize,
) -> Result<(), StoreError> {
    if jobs > 0 {
        bucket.spend(jobs);
        store(connection, now, bucket)?;
    }
    Ok(())
}

fn store(connection: &Connection, now: Timestamp, bucket: &Bucket) -> Result<(), StoreError> {
    let mut store = connection.prepare_cached(STORE)?;
    store.execute((bucket.queue.as_str(), now.as_micros(), bucket.credit_us))?;
    Ok(())
}
