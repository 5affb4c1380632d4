use std::collections::{BTreeSet, HashMap, HashSet};

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::postgres::{Executor, InTransaction, PgQuery, PgRow, query};
use stanchion_store::{Barrier, Statement, StoreError};
use time::OffsetDateTime;

use super::convert::level;
use super::dependencies;
use crate::backend::{jitter, micros};
use crate::error::corrupt;
use crate::model::{Enqueued, JobId, NewJob, RunAt, UniqueScope};

pub(super) const ENQUEUE: &str = include_str!("enqueue.sql");
pub(super) static ENQUEUE_UNIQUE: Statement =
    Statement::new("jobs_enqueue", include_str!("enqueue_unique.sql"))
        .with_placeholders(|_| vec![("{enqueue}", ENQUEUE.to_owned())]);
pub(super) const OWNERS: &str =
    "SELECT key, job FROM stanchion_jobs.uniques WHERE key = ANY ($1::bytea[])";
pub(super) const EXPEDITE: &str = include_str!("expedite.sql");
pub(super) const ADMIT: &str = "SELECT stanchion_jobs.admit($1, $2)";
const REQUEST_ADMISSION: &str = "INSERT INTO stanchion_jobs.admission_requests (queue, key) SELECT * FROM unnest($1::text[], $2::text[])";

/// Maximum number of attempts to get a unique key that its owner frees at the same time.
const ATTEMPTS: usize = 5;

/// How long to wait for another transaction that has taken a unique key.
#[derive(Clone, Copy)]
pub(super) enum Wait {
    /// For the lock timeout of the connection's transaction.
    Usual,
    /// For 50 ms, which then applies to the rest of the transaction.
    Brief,
}

/// Returns the statement that enqueues these jobs, and their results; `None` if they need a
/// transaction.
pub(super) fn as_one_statement(jobs: &[NewJob]) -> Option<(PgQuery, Vec<Enqueued>)> {
    let is_blocked = |job: &NewJob| job.concurrency.is_some() || !job.after.is_empty();
    if jobs.iter().any(is_blocked) {
        return None;
    }
    without_unique_keys(jobs)
}

/// Returns the statement that inserts these jobs, and their results; `None` if a job has a unique
/// key and so may be a duplicate.
fn without_unique_keys(jobs: &[NewJob]) -> Option<(PgQuery, Vec<Enqueued>)> {
    if jobs.iter().any(|job| job.unique.is_some()) {
        return None;
    }
    let jobs: Vec<&NewJob> = jobs.iter().collect();
    Some((
        bind(ENQUEUE, &jobs),
        all(&jobs, |job| Enqueued::New(job.id)),
    ))
}

/// Enqueues jobs in a transaction that commits next, and admits those whose concurrency key has a
/// free slot.
pub(super) async fn enqueue_and_admit(
    tx: &mut dyn InTransaction,
    jobs: &[NewJob],
    wait: Wait,
) -> Result<Vec<Enqueued>, StoreError> {
    let results = enqueue(tx, jobs, wait).await?;
    pass_concurrency_keys(tx, ADMIT, jobs).await?;
    Ok(results)
}

/// Adds a statement to the next pipeline, with the queues and concurrency keys of these jobs,
/// unless they have none.
async fn pass_concurrency_keys(
    tx: &mut dyn InTransaction,
    sql: &'static str,
    jobs: &[NewJob],
) -> Result<(), StoreError> {
    let distinct: BTreeSet<(&str, &str)> = jobs
        .iter()
        .filter_map(|job| Some((job.queue.as_str(), job.concurrency.as_ref()?.key())))
        .collect();
    if !distinct.is_empty() {
        let (queues, keys): (Vec<&str>, Vec<&str>) = distinct.into_iter().unzip();
        tx.defer(query(sql).bind(queues).bind(keys).into()).await?;
    }
    Ok(())
}

/// Enqueues jobs in a transaction. Without unique keys, they travel with its next pipeline.
async fn enqueue(
    tx: &mut dyn InTransaction,
    jobs: &[NewJob],
    wait: Wait,
) -> Result<Vec<Enqueued>, StoreError> {
    dependencies::add(tx, jobs).await?;
    if let Some((insert, results)) = without_unique_keys(jobs) {
        tx.defer(insert.into()).await?;
        return Ok(results);
    }
    let mut results: HashMap<JobId, Enqueued> = HashMap::with_capacity(jobs.len());
    let mut left: Vec<&NewJob> = jobs.iter().collect();
    for _ in 0..ATTEMPTS {
        let inserted = insert(tx, &left, wait).await?;
        results.extend(inserted.iter().map(|id| (*id, Enqueued::New(*id))));
        left.retain(|job| !inserted.contains(&job.id));
        if !left.is_empty() {
            // A duplicate writes nothing, but the standby may still lack the job that it relies on.
            tx.defer(Barrier::at_commit().into()).await?;
            let owners = owners(tx, &left).await?;
            left.retain(|job| {
                let key = job.unique.map(|unique| unique.key);
                let owner = key.and_then(|key| owners.get(&key));
                results.extend(owner.map(|of| (job.id, Enqueued::Duplicate { of: *of })));
                owner.is_none()
            });
        }
        if left.is_empty() {
            let result = |job: &NewJob| results.get(&job.id).copied();
            let results: Option<Vec<Enqueued>> = jobs.iter().map(result).collect();
            let results = results.ok_or_else(|| corrupt("a job was enqueued without a result"))?;
            expedite(tx, jobs, &results).await?;
            return Ok(results);
        }
    }
    Err(StoreError::Conflict(
        "a unique key was taken and freed repeatedly".to_owned(),
    ))
}

/// Expedites the owners of unique keys whose duplicates ask for that.
async fn expedite(
    tx: &mut dyn InTransaction,
    jobs: &[NewJob],
    results: &[Enqueued],
) -> Result<(), StoreError> {
    let (jobs, owners): (Vec<&NewJob>, Vec<Uuid>) = jobs
        .iter()
        .zip(results)
        .filter(|(job, result)| job.expedite && result.id() != job.id)
        .map(|(job, result)| (job, result.id().0))
        .unzip();
    if !jobs.is_empty() {
        let expedite = query(EXPEDITE)
            .bind(owners)
            .bind(all(&jobs, |job| job.producer.clone()))
            .bind(all(&jobs, |job| level(job.priority)))
            .bind(all(&jobs, start_time))
            .bind(all(&jobs, delay_us));
        tx.defer(expedite.into()).await?;
    }
    Ok(())
}

/// Enqueues jobs in a transaction that has other changes too.
///
/// A waiting job can start before those are committed. So a duplicate in the scope `Unstarted` is
/// inserted as a spare, which the trigger `drop_spare` removes at the commit unless it is needed.
pub(super) async fn enqueue_with_spares(
    tx: &mut dyn InTransaction,
    jobs: &[NewJob],
) -> Result<Vec<Enqueued>, StoreError> {
    let results = enqueue(tx, jobs, Wait::Usual).await?;
    let mut spares = Vec::new();
    for (job, result) in jobs.iter().zip(&results) {
        let scope = job.unique.map(|unique| unique.scope);
        if result.id() != job.id && scope == Some(UniqueScope::Unstarted) {
            spares.push(job);
        }
    }
    if !spares.is_empty() {
        let are_spares = true;
        let insert = bind(ENQUEUE_UNIQUE.postgres(&[]).sql, &spares).bind(are_spares);
        insert.execute(&mut *tx).await?;
    }
    // The transaction may stay open for long, so it locks no concurrency key.
    pass_concurrency_keys(tx, REQUEST_ADMISSION, jobs).await?;
    Ok(results)
}

async fn insert(
    connection: &mut dyn Executor,
    jobs: &[&NewJob],
    wait: Wait,
) -> Result<HashSet<JobId>, StoreError> {
    let statement = ENQUEUE_UNIQUE.postgres(match wait {
        Wait::Usual => &[],
        Wait::Brief => &["brief"],
    });
    let are_spares = false;
    let insert = bind(statement.sql, jobs).bind(are_spares);
    let rows = insert.fetch_all(connection).await?;
    let ids = rows.iter().map(|row| Ok(JobId(row.try_get(0)?)));
    ids.collect()
}

/// Binds the parameters of `enqueue.sql`.
fn bind(sql: &'static str, jobs: &[&NewJob]) -> PgQuery {
    query(sql)
        .bind(all(jobs, |job| job.id.0))
        .bind(all(jobs, |job| job.queue.as_str().to_owned()))
        .bind(all(jobs, |job| job.kind.as_str().to_owned()))
        .bind(all(jobs, |job| i16::from(job.priority.level())))
        .bind(all(jobs, |job| job.args.as_str().to_owned()))
        .bind(all(jobs, |job| job.input.0))
        .bind(all(jobs, start_time))
        .bind(all(jobs, delay_us))
        .bind(all(jobs, |job| i32::from(job.policy.max_attempts)))
        .bind(all(jobs, |job| i32::from(job.policy.max_lost_leases)))
        .bind(all(jobs, |job| micros(job.policy.timeout)))
        .bind(all(jobs, |job| micros(job.policy.backoff.base)))
        .bind(all(jobs, |job| micros(job.policy.backoff.cap)))
        .bind(all(jobs, |job| jitter::name(job.policy.backoff.jitter)))
        .bind(all(jobs, |job| {
            let trace = job.traceparent.as_ref();
            trace.map(|trace| trace.as_str().to_owned())
        }))
        .bind(all(jobs, |job| job.unique.map(|unique| unique.key)))
        .bind(all(jobs, |job| {
            job.unique.map(|unique| unique.scope.number())
        }))
        .bind(all(jobs, |job| {
            job.published_at.map(Timestamp::to_datetime)
        }))
        .bind(all(jobs, |job| job.producer.clone()))
        .bind(all(jobs, |job| {
            job.concurrency.as_ref().map(|limit| limit.key().to_owned())
        }))
        .bind(all(jobs, |job| {
            job.concurrency.as_ref().map(|limit| i32::from(limit.max()))
        }))
        .bind(all(jobs, |job| job.notify))
        .bind(all(jobs, |job| !job.after.is_empty()))
}

fn start_time(job: &NewJob) -> Option<OffsetDateTime> {
    match job.run_at {
        RunAt::At(at) => Some(at.to_datetime()),
        RunAt::Now | RunAt::After(_) => None,
    }
}

fn delay_us(job: &NewJob) -> Option<i64> {
    match job.run_at {
        RunAt::After(delay) => Some(micros(delay)),
        RunAt::Now | RunAt::At(_) => None,
    }
}

fn all<C>(jobs: &[&NewJob], of: impl Fn(&NewJob) -> C) -> Vec<C> {
    jobs.iter().map(|job| of(job)).collect()
}

/// Finds the jobs that have the unique keys of these jobs.
async fn owners(
    connection: &mut dyn Executor,
    jobs: &[&NewJob],
) -> Result<HashMap<[u8; 32], JobId>, StoreError> {
    let keys = jobs.iter().filter_map(|job| job.unique);
    let keys: Vec<[u8; 32]> = keys.map(|unique| unique.key).collect();
    let rows = query(OWNERS).bind(keys).fetch_all(connection).await?;
    let owner = |row: &PgRow| -> Result<_, StoreError> {
        let key: &[u8] = row.try_get(0)?;
        let owner: Uuid = row.try_get(1)?;
        Ok((key.try_into().map_err(corrupt)?, JobId(owner)))
    };
    rows.iter().map(owner).collect()
}
