//! The rows of the limiter's database backend, in memory.

use std::collections::BTreeMap;
use std::sync::Mutex;

use async_trait::async_trait;
use stanchion_limiter::LimiterError;
use stanchion_limiter::backend::BucketStore;
use stanchion_limiter::operation::{BucketRef, DurableBuckets, Operation, Response, Row};

use crate::lock;

/// Faulty databases that the simulation must reject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wrong {
    /// A key's usage is deleted as soon as its period ends.
    PrunesAtMidnight,
    /// A receipt is not marked as used.
    KeepsReceipts,
    /// The clock is an hour behind, as if it had missed daylight saving time.
    ResetsLate,
}

#[derive(Debug)]
pub(super) struct Database {
    /// Whether only one key gets a row of its own.
    overflows: bool,
    wrong: Option<Wrong>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    now_us: u64,
    rows: BTreeMap<String, Vec<u8>>,
}

impl Database {
    pub(super) fn new(overflows: bool, wrong: Option<Wrong>) -> Self {
        Self {
            overflows,
            wrong,
            state: Mutex::default(),
        }
    }

    pub(super) fn set_clock_and_prune(&self, mut now_us: u64) {
        if self.wrong == Some(Wrong::ResetsLate) {
            now_us -= 3_600_000_000;
        }
        let mut state = lock(&self.state);
        state.now_us = now_us;
        state.rows.retain(|_, bytes| match self.wrong {
            Some(Wrong::PrunesAtMidnight) => read(bytes).used_until_us() > now_us,
            _ => read(bytes).kept_until_us() > now_us,
        });
    }
}

fn read(bytes: &[u8]) -> Row {
    Row::from_bytes(bytes).expect("a valid row")
}

#[async_trait]
impl BucketStore for Database {
    async fn perform(&self, operation: Operation) -> Result<Response, LimiterError> {
        let State { now_us, rows } = &mut *lock(&self.state);
        let keys = operation.buckets().flat_map(BucketRef::rows);
        let loaded = keys.filter_map(|key| Some((key.clone(), read(rows.get(&key)?))));
        let mut room = BTreeMap::new();
        for bucket in operation.buckets().filter(|_| self.overflows) {
            let (namespace, _) = bucket.key.split_once(':').unwrap_or_default();
            let prefix = format!("{namespace}:");
            let is_full = rows.iter().any(|(key, bytes)| {
                key.starts_with(&prefix) && read(bytes).used_until_us() > *now_us
            });
            room.insert(namespace.to_owned(), usize::from(!is_full));
        }
        let mut buckets = DurableBuckets::new(loaded.collect()).with_room(room);
        let response = buckets.perform(*now_us, &operation);
        for (key, row) in buckets.changed() {
            let is_used_receipt = matches!(row, Row::Receipt(_)) && rows.contains_key(key);
            if !(is_used_receipt && self.wrong == Some(Wrong::KeepsReceipts)) {
                rows.insert(key.clone(), row.to_bytes());
            }
        }
        Ok(response)
    }
}
