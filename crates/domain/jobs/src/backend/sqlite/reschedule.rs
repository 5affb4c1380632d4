//! Statements for jobs that would otherwise wait too long.

use rusqlite::Connection;
use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;

use super::admission::admit_key_of;
use crate::backend::job_store::MAX_LEAD;
use crate::error::corrupt;
use crate::model::{JobId, Kind, Priority, QueueName};

pub(super) const REWIND_LEASES: &str = include_str!("rewind_leases.sql");
pub(super) const REWIND_WAITING: &str = include_str!("rewind_waiting.sql");
pub(super) const RUN_NOW: &str = include_str!("run_now.sql");
pub(super) const PARKED_KINDS: &str =
    "SELECT DISTINCT kind FROM stanchion_jobs_jobs WHERE state = 'parked' AND queue = ?1 LIMIT ?2";

pub(super) fn rewind(
    connection: &Connection,
    now: Timestamp,
    queues: &[(QueueName, Priority)],
    limit: u32,
) -> Result<u64, StoreError> {
    let ahead = now.saturating_add(MAX_LEAD).as_micros();
    let now = now.as_micros();
    let mut leases = connection.prepare_cached(REWIND_LEASES)?;
    let mut rewound = leases.execute((ahead, limit, now))?;
    let mut waiting = connection.prepare_cached(REWIND_WAITING)?;
    for (queue, priority) in queues {
        rewound += waiting.execute((ahead, limit, now, queue.as_str(), priority.level()))?;
    }
    Ok(u64::try_from(rewound).unwrap_or(u64::MAX))
}

pub(super) fn run_now(
    connection: &Connection,
    now: Timestamp,
    id: JobId,
) -> Result<bool, StoreError> {
    let mut run_now = connection.prepare_cached(RUN_NOW)?;
    let is_due = run_now.execute((id.0.as_bytes(), now.as_micros()))? > 0;
    admit_key_of(connection, now, id)?;
    Ok(is_due)
}

pub(super) fn parked_kinds(
    connection: &Connection,
    queue: &QueueName,
    limit: u32,
) -> Result<Vec<Kind>, StoreError> {
    let mut kinds = connection.prepare_cached(PARKED_KINDS)?;
    let names = kinds.query_map((queue.as_str(), limit), |row| row.get::<_, String>(0))?;
    names
        .map(|name| Kind::new(&name?).map_err(corrupt))
        .collect()
}
