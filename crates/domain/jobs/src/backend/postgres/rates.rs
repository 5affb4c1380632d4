//! Rates of the queues. Claims wait for the lock of a rate, so it is taken in the pipeline that
//! commits.

use stanchion_store::postgres::{Executor, Pipeline, query};
use stanchion_store::{Postgres, StoreError};

use crate::backend::{MAX_RATES, micros, row};
use crate::model::{QueueName, Rate};

/// Concurrent calls would count the same rates, and exceed the bound together.
const LOCK_ALL: &str = "SELECT pg_advisory_xact_lock(hashtextextended('stanchion rates', 0))";
const PUT: &str = include_str!("put_rate.sql");
const LOCK: &str = "SELECT FROM stanchion_jobs.lock_rate($1)";
const DELETE: &str = "DELETE FROM stanchion_jobs.rates WHERE queue = $1";
const LIST: &str =
    "SELECT queue, tokens, period_us, burst FROM stanchion_jobs.rates ORDER BY queue";

pub(super) async fn put(
    postgres: &Postgres,
    queue: &QueueName,
    rate: Rate,
) -> Result<bool, StoreError> {
    let mut writes = Pipeline::new();
    writes.add(query(LOCK_ALL));
    let put = query(PUT)
        .bind(queue.as_str())
        .bind(i64::from(rate.tokens()))
        .bind(micros(rate.period()))
        .bind(i64::from(rate.burst()))
        .bind(micros(rate.interval()))
        .bind(i64::from(MAX_RATES));
    let put = writes.add(put);
    let responses = postgres.begin().await?.commit_with(writes).await?;
    Ok(responses.rows_affected(&put) > 0)
}

pub(super) async fn delete(postgres: &Postgres, queue: &QueueName) -> Result<bool, StoreError> {
    let mut writes = Pipeline::new();
    writes.add(query(LOCK).bind(queue.as_str()));
    let delete = writes.add(query(DELETE).bind(queue.as_str()));
    let responses = postgres.begin().await?.commit_with(writes).await?;
    Ok(responses.rows_affected(&delete) > 0)
}

pub(super) async fn list(
    connection: &mut dyn Executor,
) -> Result<Vec<(QueueName, Rate)>, StoreError> {
    let rows = query(LIST).fetch_all(connection).await?;
    rows.iter().map(row::rate).collect()
}
