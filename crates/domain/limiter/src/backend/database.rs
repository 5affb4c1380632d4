mod backlog;
mod postgres;
mod shortages;
mod sqlite;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::breaker::BreakerConfig;
use stanchion_kernel::observe::breaker;
use stanchion_store::{Backend, Store, StoreError};

use self::backlog::Backlog;
use self::shortages::Shortages;
use super::BucketStore;
use super::calls::{
    CallQueue, PendingCall, ROW_LOCKED, Reply, WaitingCalls, breaker_config, reply, unavailable,
};
use crate::operation::{BucketRef, DurableBuckets, Operation, Response, Row, namespace};
use crate::{LimiterError, observe};

/// Most operations in the backlog, and most that can arrive during one transaction. Further ones
/// fail.
const MAX_WAITING: usize = 4_096;
/// Most operations of one transaction.
const MAX_BATCH: usize = 64;
/// Time limit for a response.
const REPLY_WITHIN: Duration = Duration::from_secs(1);
/// Attempts for a transaction that conflicts with that of another server.
const ATTEMPTS: usize = 5;
/// Largest number of rows that [`Database::prune`] deletes with one statement.
pub const PRUNE_STEP: u32 = 1_000;
/// Rows are kept until a multiple of this period, so that most updates leave the index alone.
const PRUNE_PERIOD_US: u64 = 600_000_000;

/// A backend that keeps its buckets in the service's own SQLite or PostgreSQL database, where all
/// servers share them.
///
/// Buckets survive a restart, and refill by the database's clock. This is the only backend that
/// supports [quotas](crate::Quota) and [receipts](crate::Receipt). Wrap it in
/// [`Leased`](super::Leased) to avoid most of the writes.
///
/// Operations that arrive while a transaction is running are batched into the next one, so a server
/// needs only one connection for them. If they do not all fit, the limits take turns. If another
/// client keeps a row locked, only the operations on that row fail.
///
/// A denial changes no row. Once the server has seen a bucket run short, a denial is a plain read.
///
/// Each limit can have a bounded number of buckets that are not full. Beyond that, new keys share
/// 256 overflow buckets, so a key may be denied early but never exceeds its limit. A server counts
/// the buckets of other servers only in [`Database::prune`], so the total can exceed the bound
/// between two such calls.
///
/// A failover to an asynchronous replica forgets the tokens that were taken within the replication
/// lag. A bucket may then admit them again, which adds at most one burst.
#[derive(Debug)]
pub struct Database {
    store: Store,
    calls: CallQueue,
    rows: Arc<Rows>,
}

/// Number of buckets by limit.
type Counts = BTreeMap<String, usize>;
/// The rows that exist by their keys, and the database's time in microseconds.
type Loaded = (BTreeMap<String, Row>, u64);
/// Results of a transaction, and the keys of its new rows.
type Performed = (Vec<Reply>, BTreeSet<String>);

/// Number of partly used buckets of each limit, and its bound.
#[derive(Debug)]
struct Rows {
    max_buckets: usize,
    /// Buckets at the last count, and those that this server has created since.
    counts: Mutex<Counts>,
}

impl Rows {
    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn room(&self, operations: &[Operation]) -> Counts {
        let counts = self.counts();
        let buckets = operations.iter().flat_map(Operation::buckets);
        let keys = buckets.flat_map(|bucket| {
            let records = bucket.marker.iter().chain(&bucket.receipt);
            records.chain([&bucket.key])
        });
        let room = |name: &str| {
            self.max_buckets
                .saturating_sub(*counts.get(name).unwrap_or(&0))
        };
        let names = keys.map(|key| namespace(key));
        names.map(|name| (name.to_owned(), room(name))).collect()
    }
}

impl Database {
    /// Creates a backend with at most `buckets` buckets for each limit. The store needs the tables
    /// of [`crate::registry::MIGRATIONS`]. Must be called within a Tokio runtime.
    #[must_use]
    pub fn new(store: &Store, buckets: usize) -> Self {
        // A late response is better than none, so only timeouts open the circuit breaker.
        let settings = BreakerConfig {
            slow_call: REPLY_WITHIN,
            ..breaker_config(REPLY_WITHIN)
        };
        let breaker = breaker("limit_buckets", settings, store.clock());
        let (calls, waiting) = CallQueue::new(MAX_WAITING, REPLY_WITHIN, breaker, store.clock());
        let rows = Arc::new(Rows {
            max_buckets: buckets,
            counts: Mutex::default(),
        });
        tokio::spawn(serve(store.clone(), waiting, Arc::clone(&rows)));
        let store = store.clone();
        Self { store, calls, rows }
    }

    /// Deletes the rows of full buckets, [`PRUNE_STEP`] at a time, and returns how many it deleted.
    /// Call it every minute.
    ///
    /// It also counts each limit's remaining buckets, to enforce the bound on their number.
    ///
    /// # Errors
    /// Those of the database.
    pub async fn prune(&self) -> Result<u64, StoreError> {
        let mut deleted = 0;
        loop {
            let step = match self.store.backend() {
                Backend::Sqlite(sqlite) => sqlite::prune(sqlite, self.store.clock()).await?,
                Backend::Postgres(postgres) => postgres::prune(postgres).await?,
            };
            deleted += step;
            if step < u64::from(PRUNE_STEP) {
                break;
            }
        }
        let counts = match self.store.backend() {
            Backend::Sqlite(sqlite) => sqlite::count(sqlite, self.store.clock()).await?,
            Backend::Postgres(postgres) => postgres::count(postgres).await?,
        };
        let count = |(name, count): (Vec<u8>, i64)| {
            Some((String::from_utf8(name).ok()?, usize::try_from(count).ok()?))
        };
        // Without checks, an open circuit breaker would never close.
        let _only_a_trial = self.calls.try_again().await;
        *self.rows.counts() = counts.into_iter().filter_map(count).collect();
        Ok(deleted)
    }
}

#[async_trait]
impl BucketStore for Database {
    async fn perform(&self, operation: Operation) -> Result<Response, LimiterError> {
        self.calls.call(operation).await
    }
}

/// Performs calls in batches until the [`Database`] is dropped.
async fn serve(store: Store, mut waiting: WaitingCalls, rows: Arc<Rows>) {
    let mut backlog = Backlog::default();
    let mut shortages = Shortages::default();
    loop {
        if backlog.is_empty() || !waiting.is_empty() {
            let Some(arrived) = waiting.next(MAX_WAITING).await else {
                return;
            };
            backlog.add(arrived, MAX_WAITING);
        }
        let now = store.clock().monotonic();
        let mut calls = backlog.take(MAX_BATCH, now);
        let is_read = |call: &mut PendingCall| shortages.expects_no_change(&call.operation, now);
        let reads = calls.extract_if(.., is_read).collect();
        calls.extend(answer_by_reading(&store, reads, &mut shortages).await);
        let mut performed = perform(&store, &calls, &rows).await;
        if let (Err(StoreError::Busy(_)), Backend::Postgres(postgres)) =
            (&performed, store.backend())
        {
            let locked = postgres::locked(postgres, &keys(operations(&calls))).await;
            let locked: BTreeSet<String> = locked.unwrap_or_default();
            let is_locked = |call: &mut PendingCall| {
                let mut rows = call.operation.buckets().flat_map(BucketRef::rows);
                rows.any(|key| locked.contains(&key))
            };
            let blocked: Vec<_> = calls.extract_if(.., is_locked).collect();
            if !blocked.is_empty() {
                reply(blocked, Err(unavailable(ROW_LOCKED)));
                performed = perform(&store, &calls, &rows).await;
            }
        }
        let now = store.clock().monotonic();
        for (operation, response) in operations(&calls).zip(performed.iter().flatten()) {
            if let Ok(response) = response {
                shortages.record(operation, response, now);
            }
        }
        reply(
            calls,
            performed.map_err(|error| unavailable(&error.to_string())),
        );
    }
}

/// Answers the calls that change no row, and returns the others.
async fn answer_by_reading(
    store: &Store,
    calls: Vec<PendingCall>,
    shortages: &mut Shortages,
) -> Vec<PendingCall> {
    if calls.is_empty() {
        return calls;
    }
    observe::batch(calls.len());
    let wanted = keys(operations(&calls));
    let loaded = match store.backend() {
        Backend::Sqlite(sqlite) => sqlite::peek(sqlite, store.clock(), wanted).await,
        Backend::Postgres(postgres) => postgres::peek(postgres, wanted).await,
    };
    let (rows, now_us) = match loaded {
        Ok(loaded) => loaded,
        Err(error) => {
            reply(calls, Err(unavailable(&error.to_string())));
            return Vec::new();
        }
    };
    let now = store.clock().monotonic();
    let mut writes = Vec::new();
    for call in calls {
        let own = call.operation.buckets().flat_map(BucketRef::rows);
        let own = own.filter_map(|key| rows.get(&key).map(|row| (key, row.clone())));
        let mut buckets = DurableBuckets::new(own.collect());
        let response = buckets.perform(now_us, &call.operation);
        if buckets.changed().next().is_some() {
            writes.push(call);
        } else {
            shortages.record(&call.operation, &response, now);
            reply(vec![call], Ok(vec![Ok(response)]));
        }
    }
    writes
}

fn operations(calls: &[PendingCall]) -> impl Iterator<Item = &Operation> {
    calls.iter().map(|call| &call.operation)
}

/// Performs calls in one transaction.
async fn perform(
    store: &Store,
    calls: &[PendingCall],
    rows: &Rows,
) -> Result<Vec<Reply>, StoreError> {
    if calls.is_empty() {
        return Ok(Vec::new());
    }
    observe::batch(calls.len());
    let operations: Arc<[Operation]> = operations(calls).cloned().collect();
    let mut attempt = 1;
    loop {
        let room = rows.room(&operations);
        let performed = match store.backend() {
            Backend::Sqlite(sqlite) => {
                sqlite::perform(sqlite, store.clock(), Arc::clone(&operations), room).await
            }
            Backend::Postgres(postgres) => postgres::perform(postgres, &operations, room).await,
        };
        match performed {
            Err(StoreError::Conflict(_)) if attempt < ATTEMPTS => attempt += 1,
            Ok((replies, created)) => {
                for key in &created {
                    *rows.counts().entry(namespace(key).to_owned()).or_default() += 1;
                }
                return Ok(replies);
            }
            Err(error) => return Err(error),
        }
    }
}

/// Performs operations on loaded buckets.
fn perform_all(buckets: &mut DurableBuckets, now_us: u64, operations: &[Operation]) -> Vec<Reply> {
    let perform = |operation| {
        if !buckets.may_perform(operation) {
            return Err(LimiterError::TooManyBuckets);
        }
        Ok(buckets.perform(now_us, operation))
    };
    operations.iter().map(perform).collect()
}

/// Keys of all rows of the operations, each once and in order.
fn keys<'a>(operations: impl IntoIterator<Item = &'a Operation>) -> BTreeSet<String> {
    let buckets = operations.into_iter().flat_map(Operation::buckets);
    buckets.flat_map(BucketRef::rows).collect()
}

/// The moment from which a row no longer counts.
fn used_until_us(row: &Row) -> i64 {
    i64::try_from(row.used_until_us()).unwrap_or(i64::MAX)
}

/// The moment from which a row may be deleted.
fn prunable_at_us(row: &Row) -> i64 {
    let prunable_at_us = row.kept_until_us().next_multiple_of(PRUNE_PERIOD_US);
    i64::try_from(prunable_at_us).unwrap_or(i64::MAX)
}

fn read(state: &[u8]) -> Result<Row, StoreError> {
    Row::from_bytes(state).ok_or_else(|| StoreError::Corrupt("the state of a bucket".to_owned()))
}
