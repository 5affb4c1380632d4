use std::collections::{BTreeMap, BTreeSet};

use stanchion_kernel::Timestamp;
use stanchion_store::postgres::{Executor, Pipeline, query, query_as, query_scalar};
use stanchion_store::{Postgres, StoreError};

use super::{
    Counts, Loaded, PRUNE_STEP, Performed, keys, perform_all, prunable_at_us, read, used_until_us,
};
use crate::operation::{DurableBuckets, OVERFLOW, Operation, namespace};

pub(super) const LOAD: &str = include_str!("postgres/load.sql");
pub(super) const READ: &str = include_str!("postgres/read.sql");
pub(super) const UPDATE: &str = include_str!("postgres/update.sql");
pub(super) const INSERT: &str = include_str!("postgres/insert.sql");
pub(super) const LOCKED: &str = include_str!("postgres/locked.sql");
pub(super) const PRUNE: &str = "DELETE FROM stanchion_limiter.buckets WHERE id = ANY (ARRAY(
        SELECT id FROM stanchion_limiter.buckets WHERE full_at <= now() ORDER BY full_at LIMIT $1 FOR UPDATE SKIP LOCKED
    ))";
const CREATING: &str = include_str!("postgres/creating.sql");
const COUNT: &str = include_str!("postgres/count.sql");

/// Performs operations in one transaction, with one round trip to read and one to write.
///
/// # Errors
/// [`StoreError::Conflict`] when another server created one of the buckets at the same time,
/// [`StoreError::Busy`] when another client has locked one for too long.
pub(super) async fn perform(
    postgres: &Postgres,
    operations: &[Operation],
    room: Counts,
) -> Result<Performed, StoreError> {
    let run = async {
        let mut transaction = postgres.begin_with_reads().await?;
        let (rows, now_us) = match load(LOAD, &mut transaction, keys(operations)).await {
            Ok(loaded) => loaded,
            Err(error) => {
                // The server reports an error before it releases the locks. Without this wait, free
                // rows would seem to be locked.
                let _lost_connection = transaction.rollback().await;
                return Err(error);
            }
        };
        let mut buckets = DurableBuckets::new(rows).with_room(room);
        let replies = perform_all(&mut buckets, now_us, operations);
        if buckets.changed().next().is_none() {
            return Ok((replies, BTreeSet::new()));
        }
        transaction.commit_with(save(&buckets)).await?;
        Ok((replies, buckets.created().clone()))
    };
    // Not `timed_commit`, because checks of limits must not wait for writes that wait for locked
    // rows.
    postgres.timed("limit_buckets", run).await
}

/// Reads rows without locking them.
pub(super) async fn peek(
    postgres: &Postgres,
    keys: BTreeSet<String>,
) -> Result<Loaded, StoreError> {
    let run = load(READ, postgres.pool(), keys);
    postgres.timed("limit_buckets_read", run).await
}

/// Reads rows with [`LOAD`] or [`READ`].
async fn load(
    sql: &'static str,
    connection: impl Executor,
    keys: BTreeSet<String>,
) -> Result<Loaded, StoreError> {
    let wanted: Vec<_> = keys.into_iter().map(String::into_bytes).collect();
    let rows = query(sql).bind(wanted).fetch_all(connection).await?;
    let mut loaded = BTreeMap::new();
    let mut now = Timestamp::default();
    for row in &rows {
        now = now.max(Timestamp::from_datetime(row.try_get("now")?));
        if let Some(id) = row.try_get::<Option<Vec<u8>>, _>("id")? {
            let state: Vec<u8> = row.try_get("state")?;
            loaded.insert(key(id)?, read(&state)?);
        }
    }
    let now_us = u64::try_from(now.as_micros()).unwrap_or_default();
    Ok((loaded, now_us))
}

/// Returns the statements that store the changes. They fail if another server has created a row
/// that was missing.
fn save(buckets: &DurableBuckets) -> Pipeline {
    let mut pipeline = Pipeline::new();
    let created = buckets.created();
    if !created.is_empty() {
        let has_overflow = created.iter().any(|key| namespace(key).ends_with(OVERFLOW));
        pipeline.add(query(CREATING).bind(has_overflow));
    }
    let missing: Vec<_> = buckets.assumed_missing().map(String::as_bytes).collect();
    let conflict = || StoreError::Conflict("another server created the same bucket".to_owned());
    let (new, locked): (Vec<_>, Vec<_>) = buckets
        .changed()
        .partition(|(key, _)| created.contains(*key));
    for (sql, rows) in [(UPDATE, locked), (INSERT, new)] {
        if rows.is_empty() {
            continue;
        }
        let mut ids = Vec::new();
        let mut states = Vec::new();
        let mut full_at = Vec::new();
        let mut used_until = Vec::new();
        for (key, row) in &rows {
            ids.push(key.as_bytes());
            states.push(row.to_bytes());
            full_at.push(Timestamp::from_micros(prunable_at_us(row)).to_datetime());
            used_until.push(Timestamp::from_micros(used_until_us(row)).to_datetime());
        }
        let write = query(sql)
            .bind(ids)
            .bind(states)
            .bind(full_at)
            .bind(used_until)
            .bind(&missing);
        pipeline.add(write.expect_rows(rows.len(), conflict));
    }
    pipeline
}

fn key(id: Vec<u8>) -> Result<String, StoreError> {
    String::from_utf8(id).map_err(|_| StoreError::Corrupt("the id of a bucket".to_owned()))
}

/// Finds the buckets whose rows another client has locked.
pub(super) async fn locked(
    postgres: &Postgres,
    wanted: &BTreeSet<String>,
) -> Result<BTreeSet<String>, StoreError> {
    let wanted: Vec<_> = wanted.iter().map(String::as_bytes).collect();
    let locked = query_scalar(LOCKED).bind(wanted);
    let locked = locked.fetch_all(postgres.pool());
    let locked = postgres.timed("limit_buckets_locked", locked).await?;
    locked.into_iter().map(key).collect()
}

pub(super) async fn prune(postgres: &Postgres) -> Result<u64, StoreError> {
    let prune = query(PRUNE)
        .bind(i64::from(PRUNE_STEP))
        .execute(postgres.pool().for_writes());
    let deleted = postgres.timed("limit_buckets_prune", prune).await;
    deleted.map_err(StoreError::of_commit)
}

/// Counts the partly used buckets of each limit.
pub(super) async fn count(postgres: &Postgres) -> Result<Vec<(Vec<u8>, i64)>, StoreError> {
    let count = query_as(COUNT).fetch_all(postgres.pool());
    Ok(postgres.timed("limit_buckets_count", count).await?)
}
