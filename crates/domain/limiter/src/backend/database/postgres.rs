use std::collections::{BTreeMap, BTreeSet};

use sqlx::Row as _;
use sqlx::postgres::PgConnection;
use stanchion_kernel::Timestamp;
use stanchion_store::{Postgres, StoreError};

use super::{
    Counts, PRUNE_STEP, Performed, Reply, keys, perform_all, prunable_at_us, read, used_until_us,
};
use crate::operation::{DurableBuckets, OVERFLOW, Operation, namespace};

pub(super) const LOAD: &str = include_str!("postgres/load.sql");
pub(super) const SAVE: &str = include_str!("postgres/save.sql");
pub(super) const LOCKED: &str = include_str!("postgres/locked.sql");
pub(super) const PRUNE: &str = "DELETE FROM stanchion_limiter.buckets WHERE id = ANY (ARRAY(
        SELECT id FROM stanchion_limiter.buckets WHERE full_at <= now() ORDER BY full_at LIMIT $1 FOR UPDATE SKIP LOCKED
    ))";
const CREATING: &str = include_str!("postgres/creating.sql");
const COUNT: &str = include_str!("postgres/count.sql");

/// Performs operations in one transaction.
///
/// # Errors
/// [`StoreError::Conflict`] when another server created one of the buckets at the same time, [`StoreError::Busy`] when another
/// client has locked one for too long.
pub(super) async fn perform(
    postgres: &Postgres,
    operations: &[Operation],
    room: Counts,
) -> Result<Performed, StoreError> {
    let run = async {
        let mut transaction = postgres.begin().await?;
        match change(&mut transaction, operations, room).await {
            Ok((replies, None)) => Ok((replies, BTreeSet::new())),
            Ok((replies, Some(created))) => {
                postgres.commit(transaction).await?;
                Ok((replies, created))
            }
            Err(error) => {
                // The server reports an error before it releases the locks. Without this wait, free rows would seem to be locked.
                let _lost_connection = transaction.rollback().await;
                Err(error)
            }
        }
    };
    // Not `timed_commit`, because checks of limits must not wait for writes that wait for locked rows.
    postgres.timed("limit_buckets", run).await
}

/// Performs operations in an open transaction, and returns the keys of the new rows; `None` when there is nothing to commit.
async fn change(
    transaction: &mut PgConnection,
    operations: &[Operation],
    room: Counts,
) -> Result<(Vec<Reply>, Option<BTreeSet<String>>), StoreError> {
    let wanted: Vec<_> = keys(operations)
        .into_iter()
        .map(String::into_bytes)
        .collect();
    let rows = sqlx::query(LOAD).bind(wanted);
    let rows = rows.fetch_all(&mut *transaction).await?;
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
    let mut buckets = DurableBuckets::new(loaded).with_room(room);
    let replies = perform_all(&mut buckets, now_us, operations);
    if buckets.changed().next().is_none() {
        return Ok((replies, None));
    }
    save(transaction, &buckets).await?;
    Ok((replies, Some(buckets.created().clone())))
}

/// Stores the changes, unless another server has created a row that was missing.
async fn save(transaction: &mut PgConnection, buckets: &DurableBuckets) -> Result<(), StoreError> {
    let created = buckets.created();
    if !created.is_empty() {
        let has_overflow = created.iter().any(|key| namespace(key).ends_with(OVERFLOW));
        let lock = sqlx::query(CREATING).bind(has_overflow);
        lock.execute(&mut *transaction).await?;
    }
    let mut ids = Vec::new();
    let mut states = Vec::new();
    let mut full_at = Vec::new();
    let mut used_until = Vec::new();
    let mut is_new = Vec::new();
    for (key, lending) in buckets.changed() {
        ids.push(key.as_bytes());
        states.push(lending.to_bytes());
        full_at.push(Timestamp::from_micros(prunable_at_us(lending)).to_datetime());
        used_until.push(Timestamp::from_micros(used_until_us(lending)).to_datetime());
        is_new.push(created.contains(key));
    }
    let missing: Vec<_> = buckets.assumed_missing().map(String::as_bytes).collect();
    let save = sqlx::query_scalar(SAVE)
        .bind(ids)
        .bind(states)
        .bind(full_at);
    let save = save.bind(used_until).bind(is_new).bind(missing);
    let is_valid: bool = save.fetch_one(transaction).await?;
    if !is_valid {
        let conflict = "another server created the same bucket".to_owned();
        return Err(StoreError::Conflict(conflict));
    }
    Ok(())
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
    let locked = sqlx::query_scalar(LOCKED).bind(wanted);
    let locked = locked.fetch_all(postgres.pool());
    let locked = postgres.timed("limit_buckets_locked", locked).await?;
    locked.into_iter().map(key).collect()
}

pub(super) async fn prune(postgres: &Postgres) -> Result<u64, StoreError> {
    let prune = sqlx::query(PRUNE)
        .bind(i64::from(PRUNE_STEP))
        .execute(postgres.pool());
    let deleted = postgres.timed("limit_buckets_prune", prune).await?;
    Ok(deleted.rows_affected())
}

/// Counts the partly used buckets of each limit.
pub(super) async fn count(postgres: &Postgres) -> Result<Vec<(Vec<u8>, i64)>, StoreError> {
    let count = sqlx::query_as(COUNT).fetch_all(postgres.pool());
    Ok(postgres.timed("limit_buckets_count", count).await?)
}
