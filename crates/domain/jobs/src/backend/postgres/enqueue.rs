use std::collections::{HashMap, HashSet};

use sqlx::postgres::PgArguments;
use sqlx::query::Query;
use sqlx::{PgConnection, Postgres, Row as _};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::{Barrier, Statement, StoreError};

use crate::backend::{jitter, micros};
use crate::error::corrupt;
use crate::model::{Enqueued, JobId, NewJob, RunAt, UniqueScope};

pub(super) static ENQUEUE: Statement = Statement::new("jobs_enqueue", include_str!("enqueue.sql"));
pub(super) const OWNERS: &str =
    "SELECT key, job FROM stanchion_jobs.uniques WHERE key = ANY ($1::bytea[])";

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

/// Enqueues jobs in the transaction of the connection.
pub(super) async fn enqueue(
    connection: &mut PgConnection,
    jobs: &[NewJob],
    wait: Wait,
) -> Result<Vec<Enqueued>, StoreError> {
    let mut results: HashMap<JobId, Enqueued> = HashMap::with_capacity(jobs.len());
    let mut left: Vec<&NewJob> = jobs.iter().collect();
    for _ in 0..ATTEMPTS {
        let inserted = insert(connection, &left, wait).await?;
        results.extend(inserted.iter().map(|id| (*id, Enqueued::New(*id))));
        left.retain(|job| !inserted.contains(&job.id));
        if !left.is_empty() {
            // A duplicate writes nothing, but the standby may still lack the job that it relies on.
            Barrier::at_commit(connection).await?;
            let owners = owners(connection, &left).await?;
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
            return results.ok_or_else(|| corrupt("a job was enqueued without a result"));
        }
    }
    Err(StoreError::Conflict(
        "a unique key was taken and freed repeatedly".to_owned(),
    ))
}

/// Enqueues jobs in a transaction that has other changes too.
///
/// A waiting job can start before those are committed. So a duplicate in the scope `Unstarted` is inserted as a spare, which the trigger
/// `drop_spare` removes at the commit unless it is needed.
pub(super) async fn enqueue_with_spares(
    connection: &mut PgConnection,
    jobs: &[NewJob],
) -> Result<Vec<Enqueued>, StoreError> {
    let results = enqueue(connection, jobs, Wait::Usual).await?;
    let mut spares = Vec::new();
    for (job, result) in jobs.iter().zip(&results) {
        let scope = job.unique.map(|unique| unique.scope);
        if result.id() != job.id && scope == Some(UniqueScope::Unstarted) {
            spares.push(job);
        }
    }
    if !spares.is_empty() {
        statement(&spares, &["spare"]).execute(connection).await?;
    }
    Ok(results)
}

async fn insert(
    connection: &mut PgConnection,
    jobs: &[&NewJob],
    wait: Wait,
) -> Result<HashSet<JobId>, StoreError> {
    let unique = jobs.iter().any(|job| job.unique.is_some());
    let features: &[&'static str] = match (unique, wait) {
        (false, _) => &[],
        (true, Wait::Usual) => &["unique"],
        (true, Wait::Brief) => &["unique", "brief"],
    };
    let query = statement(jobs, features);
    if !unique {
        // All jobs are inserted.
        query.execute(connection).await?;
        return Ok(jobs.iter().map(|job| job.id).collect());
    }
    let rows = query.fetch_all(connection).await?;
    let ids = rows.iter().map(|row| Ok(JobId(row.try_get(0)?)));
    ids.collect()
}

fn statement(jobs: &[&NewJob], features: &[&'static str]) -> Query<'static, Postgres, PgArguments> {
    sqlx::query(ENQUEUE.postgres(features).sql)
        .bind(all(jobs, |job| job.id.0))
        .bind(all(jobs, |job| job.queue.as_str().to_owned()))
        .bind(all(jobs, |job| job.kind.as_str().to_owned()))
        .bind(all(jobs, |job| i16::from(job.priority.level())))
        .bind(all(jobs, |job| job.args.as_str().to_owned()))
        .bind(all(jobs, |job| job.input.0))
        .bind(all(jobs, |job| match job.run_at {
            RunAt::At(at) => Some(at.to_datetime()),
            RunAt::Now | RunAt::After(_) => None,
        }))
        .bind(all(jobs, |job| match job.run_at {
            RunAt::After(delay) => Some(micros(delay)),
            RunAt::Now | RunAt::At(_) => None,
        }))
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
}

fn all<C>(jobs: &[&NewJob], of: impl Fn(&NewJob) -> C) -> Vec<C> {
    jobs.iter().map(|job| of(job)).collect()
}

/// Finds the jobs that have the unique keys of these jobs.
async fn owners(
    connection: &mut PgConnection,
    jobs: &[&NewJob],
) -> Result<HashMap<[u8; 32], JobId>, StoreError> {
    let keys = jobs.iter().filter_map(|job| job.unique);
    let keys: Vec<[u8; 32]> = keys.map(|unique| unique.key).collect();
    let rows = sqlx::query(OWNERS).bind(keys).fetch_all(connection).await?;
    let owner = |row: &sqlx::postgres::PgRow| -> Result<_, StoreError> {
        let key: &[u8] = row.try_get(0)?;
        let owner: Uuid = row.try_get(1)?;
        Ok((key.try_into().map_err(corrupt)?, JobId(owner)))
    };
    rows.iter().map(owner).collect()
}
