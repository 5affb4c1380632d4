use std::collections::BTreeMap;
use std::sync::Arc;

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::Clock;
use stanchion_store::{Sqlite, StoreError};

use super::{PRUNE_STEP, Reply, keys, perform_all, prunable_at_us, read};
use crate::operation::{DurableBuckets, Operation};

pub(super) const LOAD: &str = include_str!("sqlite/load.sql");
const SAVE: &str = include_str!("sqlite/save.sql");
pub(super) const PRUNE: &str = include_str!("sqlite/prune.sql");
const COUNT: &str = include_str!("sqlite/count.sql");

/// Performs operations in one transaction, and returns the number of new rows, at most `room`.
pub(super) async fn perform(
    sqlite: &Sqlite,
    clock: &Clock,
    operations: Arc<[Operation]>,
    room: usize,
) -> Result<(Vec<Reply>, usize), StoreError> {
    let clock = clock.clone();
    let perform = move |connection: &Connection| -> Result<(Vec<Reply>, usize), StoreError> {
        let mut load = connection.prepare_cached(LOAD)?;
        let mut loaded = BTreeMap::new();
        for key in keys(&*operations) {
            let state = load.query_row([key.as_bytes()], |row| row.get::<_, Vec<u8>>(0));
            if let Some(state) = state.optional()? {
                loaded.insert(key.to_owned(), read(&state)?);
            }
        }
        let now_us = u64::try_from(clock.now().as_micros()).unwrap_or_default();
        let mut buckets = DurableBuckets::new(loaded);
        let replies = perform_all(&mut buckets, now_us, &operations, room);
        let mut save = connection.prepare_cached(SAVE)?;
        for (key, lending) in buckets.changed() {
            save.execute((key.as_bytes(), lending.to_bytes(), prunable_at_us(lending)))?;
        }
        Ok((replies, buckets.created().len()))
    };
    sqlite.write_unhinted("limit_buckets", perform).await
}

pub(super) async fn prune(sqlite: &Sqlite, clock: &Clock) -> Result<u64, StoreError> {
    let now_us = clock.now().as_micros();
    let prune = move |connection: &Connection| -> Result<u64, StoreError> {
        let deleted = connection.execute(PRUNE, (now_us, PRUNE_STEP))?;
        Ok(u64::try_from(deleted).unwrap_or(u64::MAX))
    };
    sqlite.write_unhinted("limit_buckets_prune", prune).await
}

/// Counts the rows up to `most`.
pub(super) async fn count(sqlite: &Sqlite, most: i64) -> Result<i64, StoreError> {
    let count = move |connection: &Connection| -> Result<i64, StoreError> {
        Ok(connection.query_row(COUNT, [most], |row| row.get(0))?)
    };
    sqlite.read("limit_buckets_count", count).await
}
