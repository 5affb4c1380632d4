use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;

use super::admission::{admit, admit_key_of};
use super::dependencies;
use crate::backend::{jitter, micros};
use crate::model::{Concurrency, Enqueued, JobId, NewJob, RunAt, Traceparent};

const INSERT: &str = include_str!("insert.sql");
pub(super) const KEY_OWNER: &str = "SELECT job FROM stanchion_jobs_uniques WHERE key = ?1";
pub(super) const EXPEDITE: &str =
    "UPDATE stanchion_jobs_jobs SET run_at_us = min(run_at_us, ?2), priority = min(priority, ?3)
    WHERE id = ?1 AND attempt = 0 AND producer IS ?4 AND (run_at_us > ?2 OR priority > ?3)";
const TAKE_KEY: &str = "INSERT INTO stanchion_jobs_uniques (key, job) VALUES (?1, ?2)";

pub(super) fn enqueue(
    connection: &Connection,
    now: Timestamp,
    jobs: &[NewJob],
) -> Result<Vec<Enqueued>, StoreError> {
    let enqueued = jobs.iter().map(|job| insert(connection, now, job));
    enqueued.collect()
}

fn insert(connection: &Connection, now: Timestamp, job: &NewJob) -> Result<Enqueued, StoreError> {
    if let Some(unique) = job.unique {
        let mut owner = connection.prepare_cached(KEY_OWNER)?;
        let owner = owner.query_row([unique.key], |row| row.get(0)).optional()?;
        if let Some(owner) = owner {
            let of = JobId(Uuid::from_bytes(owner));
            if job.expedite {
                expedite(connection, now, of, job)?;
            }
            return Ok(Enqueued::Duplicate { of });
        }
        let mut take_key = connection.prepare_cached(TAKE_KEY)?;
        take_key.execute((unique.key, job.id.0.as_bytes()))?;
    }
    let policy = &job.policy;
    let priority = job.priority.level();
    connection
        .prepare_cached(INSERT)?
        .execute(rusqlite::params![
            job.id.0.as_bytes(),
            job.queue.as_str(),
            job.kind.as_str(),
            priority,
            job.args.as_str(),
            job.input.0,
            policy.max_attempts,
            policy.max_lost_leases,
            micros(policy.timeout),
            micros(policy.backoff.base),
            micros(policy.backoff.cap),
            jitter::name(policy.backoff.jitter),
            job.traceparent.as_ref().map(Traceparent::as_str),
            job.unique.map(|unique| unique.key),
            job.unique.map(|unique| unique.scope.number()),
            now.as_micros(),
            run_at(job.run_at, now).as_micros(),
            job.published_at.map(Timestamp::as_micros),
            job.producer,
            job.concurrency.as_ref().map(Concurrency::key),
            job.concurrency.as_ref().map(Concurrency::max),
            job.notify,
            !job.after.is_empty(),
        ])?;
    dependencies::add(connection, job)?;
    if let Some(concurrency) = &job.concurrency {
        admit(connection, now, job.queue.as_str(), concurrency.key())?;
    }
    Ok(Enqueued::New(job.id))
}

/// Gives a job the start and the priority of its duplicate, as far as they are more urgent.
fn expedite(
    connection: &Connection,
    now: Timestamp,
    id: JobId,
    duplicate: &NewJob,
) -> Result<(), StoreError> {
    connection.prepare_cached(EXPEDITE)?.execute((
        id.0.as_bytes(),
        run_at(duplicate.run_at, now).as_micros(),
        duplicate.priority.level(),
        &duplicate.producer,
    ))?;
    admit_key_of(connection, now, id)
}

/// Returns the time at which a job is due. A time in the past becomes the current time.
fn run_at(run_at: RunAt, now: Timestamp) -> Timestamp {
    match run_at {
        RunAt::Now => now,
        RunAt::After(delay) => now.saturating_add(delay),
        RunAt::At(at) => at.max(now),
    }
}
