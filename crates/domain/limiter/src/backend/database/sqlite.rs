use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::Clock;
use stanchion_store::{Sqlite, StoreError};

use super::{
    Counts, Loaded, PRUNE_STEP, Performed, keys, perform_all, prunable_at_us, read, used_until_us,
};
use crate::operation::{DurableBuckets, Operation};

pub(super) const LOAD: &str = "SELECT state FROM stanchion_limiter_buckets WHERE id = ?1";
const SAVE: &str = "INSERT INTO stanchion_limiter_buckets (id, state, full_at_us, used_until_us) VALUES (?1, ?2, ?3, ?4)
    ON CONFLICT (id) DO UPDATE SET state = excluded.state, full_at_us = excluded.full_at_us, used_until_us = excluded.used_until_us";
pub(super) const PRUNE: &str = "DELETE FROM stanchion_limiter_buckets WHERE id IN (
        SELECT id FROM stanchion_limiter_buckets WHERE full_at_us <= ?1 ORDER BY full_at_us LIMIT ?2
    )";
const COUNT: &str = include_str!("sqlite/count.sql");

/// Performs operations in one transaction.
pub(super) async fn perform(
    sqlite: &Sqlite,
    clock: &Clock,
    operations: Arc<[Operation]>,
    room: Counts,
) -> Result<Performed, StoreError> {
    let clock = clock.clone();
    let perform = move |connection: &Connection| -> Result<Performed, StoreError> {
        let (loaded, now_us) = load(connection, &clock, keys(&*operations))?;
        let mut buckets = DurableBuckets::new(loaded).with_room(room);
        let replies = perform_all(&mut buckets, now_us, &operations);
        let mut save = connection.prepare_cached(SAVE)?;
        for (key, row) in buckets.changed() {
            let prunable_us = prunable_at_us(row);
            let used_us = used_until_us(row);
            save.execute((key.as_bytes(), row.to_bytes(), prunable_us, used_us))?;
        }
        Ok((replies, buckets.created().clone()))
    };
    sqlite.write_unhinted("limit_buckets", perform).await
}

/// Reads rows without the writer.
pub(super) async fn peek(
    sqlite: &Sqlite,
    clock: &Clock,
    keys: BTreeSet<String>,
) -> Result<Loaded, StoreError> {
    let clock = clock.clone();
    let peek = move |connection: &Connection| load(connection, &clock, keys);
    sqlite.read("limit_buckets_read", peek).await
}

fn load(
    connection: &Connection,
    clock: &Clock,
    keys: BTreeSet<String>,
) -> Result<Loaded, StoreError> {
    let mut load = connection.prepare_cached(LOAD)?;
    let mut loaded = BTreeMap::new();
    for key in keys {
        let state = load.query_row([key.as_bytes()], |row| row.get::<_, Vec<u8>>(0));
        if let Some(state) = state.optional()? {
            loaded.insert(key, read(&state)?);
        }
    }
    let now_us = u64::try_from(clock.now().as_micros()).unwrap_or_default();
    Ok((loaded, now_us))
}

pub(super) async fn prune(sqlite: &Sqlite, clock: &Clock) -> Result<u64, StoreError> {
    let now_us = clock.now().as_micros();
    let prune = move |connection: &Connection| -> Result<u64, StoreError> {
        let deleted = connection.execute(PRUNE, (now_us, PRUNE_STEP))?;
        Ok(u64::try_from(deleted).unwrap_or(u64::MAX))
    };
    sqlite.write_unhinted("limit_buckets_prune", prune).await
}

/// Counts the partly used buckets of each limit.
pub(super) async fn count(
    sqlite: &Sqlite,
    clock: &Clock,
) -> Result<Vec<(Vec<u8>, i64)>, StoreError> {
    let now_us = clock.now().as_micros();
    let count = move |connection: &Connection| -> Result<Vec<_>, StoreError> {
        let mut count = connection.prepare_cached(COUNT)?;
        let counts = count.query_and_then([now_us], |row| Ok((row.get(0)?, row.get(1)?)))?;
        counts.collect()
    };
    sqlite.read("limit_buckets_count", count).await
}
