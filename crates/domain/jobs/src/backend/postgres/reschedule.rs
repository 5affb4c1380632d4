//! Statements for jobs that would otherwise wait too long.

use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;
use stanchion_store::postgres::{Executor, query, query_scalar};

use super::convert::{committed, level};
use crate::backend::job_store::MAX_LEAD;
use crate::error::corrupt;
use crate::model::{JobId, Kind, Priority, QueueName};

pub(super) const REWIND_LEASES: &str = include_str!("rewind_leases.sql");
pub(super) const REWIND_WAITING: &str = include_str!("rewind_waiting.sql");
pub(super) const RUN_NOW: &str = include_str!("run_now.sql");
const SWEEP: &str = "SELECT stanchion_jobs.sweep($1)";
pub(super) const PARKED_KINDS: &str = "SELECT DISTINCT kind::text FROM stanchion_jobs.jobs WHERE state = 'parked' AND queue = $1 LIMIT $2";

pub(super) async fn rewind(
    connection: &mut dyn Executor,
    now: Timestamp,
    queues: &[(QueueName, Priority)],
    limit: u32,
) -> Result<u64, StoreError> {
    let ahead = now.saturating_add(MAX_LEAD).to_datetime();
    let query = |sql: &'static str| query(sql).bind(ahead).bind(i64::from(limit));
    let leases = query(REWIND_LEASES).execute(&mut *connection).await;
    let mut rewound = committed(leases)?;
    for (queue, priority) in queues {
        let waiting = query(REWIND_WAITING)
            .bind(queue.as_str())
            .bind(level(*priority));
        rewound += committed(waiting.execute(&mut *connection).await)?;
    }
    Ok(rewound)
}

pub(super) async fn run_now(connection: &mut dyn Executor, id: JobId) -> Result<bool, StoreError> {
    let query = query_scalar(RUN_NOW).bind(id.0);
    committed(query.fetch_one(connection).await)
}

pub(super) async fn sweep(connection: &mut dyn Executor, limit: u32) -> Result<u64, StoreError> {
    let query = query_scalar(SWEEP).bind(i64::from(limit));
    let requests: i64 = committed(query.fetch_one(connection).await)?;
    Ok(requests.unsigned_abs())
}

pub(super) async fn parked_kinds(
    connection: &mut dyn Executor,
    queue: &QueueName,
    limit: u32,
) -> Result<Vec<Kind>, StoreError> {
    let query = query_scalar(PARKED_KINDS)
        .bind(queue.as_str())
        .bind(i64::from(limit));
    let names: Vec<String> = query.fetch_all(connection).await?;
    names
        .iter()
        .map(|name| Kind::new(name).map_err(corrupt))
        .collect()
}
