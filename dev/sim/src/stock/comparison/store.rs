//! A stock backend without faults, which has the same round trips as the one for PostgreSQL.
//!
//! A transaction takes two of them. The first locks the rows and reads them, and the second writes
//! and commits. A row therefore stays locked for one round trip and a commit. An optimistic write
//! also locks first, and learns of its conflict in the second round trip. A batch with a single
//! order needs only one statement.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::Uuid;
use stanchion_stock::backend::{DueSearch, RowLock, StockStore};
use stanchion_stock::command::Batch;
use stanchion_stock::decide::{Plan, View, decide};
use stanchion_stock::{Finding, Outcome, Reservation, StockRow};
use stanchion_store::{StoreError, Transaction};

use crate::stock::database::{Database, Held};
use crate::time::both_ways;

/// Time in which a commit reaches the disk.
pub(super) const COMMIT_TIME: Duration = Duration::from_millis(1);

#[derive(Debug)]
pub(super) struct SteadyStore {
    database: Arc<Database>,
    round_trip_ms: u64,
    conflicts: AtomicU64,
}

impl SteadyStore {
    pub(super) fn new(database: &Arc<Database>, round_trip_ms: u64) -> Self {
        Self {
            database: Arc::clone(database),
            round_trip_ms,
            conflicts: AtomicU64::new(0),
        }
    }

    /// Returns the number of writes that lost against a concurrent one.
    pub(super) fn conflicts(&self) -> u64 {
        self.conflicts.load(Ordering::Relaxed)
    }

    /// Sends statements to the database, and waits for their response.
    async fn round_trip<T>(&self, statements: impl Future<Output = T>) -> T {
        let (request_time, response_time) = both_ways(self.round_trip_ms);
        self.database.time.pass(request_time).await;
        let result = statements.await;
        self.database.time.pass(response_time).await;
        result
    }

    /// Writes a plan and ends its transaction.
    async fn commit(&self, mut held: Held, plan: Plan) -> Result<(), StoreError> {
        if !plan.is_empty() {
            self.database.prepare(&mut held, &plan).await?;
            self.database.time.pass(COMMIT_TIME).await;
        }
        self.database.commit(plan, held, Vec::new());
        Ok(())
    }
}

#[async_trait]
impl StockStore for SteadyStore {
    async fn view(&self, batch: &Batch) -> Result<View, StoreError> {
        Ok(self
            .round_trip(async { self.database.see(batch) })
            .await
            .view)
    }

    async fn apply(&self, plan: Plan) -> Result<(), StoreError> {
        let mut held = Held::default();
        let skus: Vec<String> = plan.rows.iter().map(|(_, row)| row.sku.clone()).collect();
        self.round_trip(self.database.lock_rows(&mut held, &skus, None))
            .await?;
        let result = self.round_trip(self.commit(held, plan)).await;
        if matches!(result, Err(StoreError::Conflict(_))) {
            self.conflicts.fetch_add(1, Ordering::Relaxed);
        }
        result
    }

    async fn decide(
        &self,
        _tx: Option<&mut dyn Transaction>,
        batch: Batch,
    ) -> Result<Vec<Outcome>, StoreError> {
        let mut held = Held::default();
        let seen = self
            .round_trip(self.database.lock(&mut held, &batch))
            .await?;
        let (outcomes, plan) = decide(seen.view, &batch);
        self.round_trip(self.commit(held, plan)).await?;
        Ok(outcomes)
    }

    async fn take(&self, batch: &Batch) -> Result<Option<Reservation>, StoreError> {
        self.round_trip(async {
            let mut held = Held::default();
            let seen = self.database.lock(&mut held, batch).await?;
            let (mut outcomes, plan) = decide(seen.view, batch);
            let Some(Outcome::Reserved(reservation)) = outcomes.pop() else {
                return Ok(None);
            };
            self.commit(held, plan).await?;
            Ok(Some(reservation))
        })
        .await
    }

    async fn rows_under_lock(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        self.round_trip(async {
            let mut held = Held::default();
            self.database.lock_rows(&mut held, &skus, None).await?;
            Ok(self.database.rows_of(&skus))
        })
        .await
    }

    async fn locked_by_others(&self, skus: Vec<String>) -> Result<Vec<RowLock>, StoreError> {
        Ok(self.round_trip(async { self.database.locked(skus) }).await)
    }

    async fn row(&self, _sku: &str) -> Result<Option<StockRow>, StoreError> {
        Err(only_sells())
    }

    async fn reservation(
        &self,
        _tx: Option<&mut dyn Transaction>,
        _id: Uuid,
    ) -> Result<Option<Reservation>, StoreError> {
        Err(only_sells())
    }

    async fn due(&self, _search: DueSearch) -> Result<Vec<Reservation>, StoreError> {
        Err(only_sells())
    }

    async fn prune_requests(&self) -> Result<u64, StoreError> {
        Err(only_sells())
    }

    async fn audit(&self, _limit: u32) -> Result<Vec<Finding>, StoreError> {
        Err(only_sells())
    }
}

fn only_sells() -> StoreError {
    StoreError::Config("this simulation only reserves".to_owned())
}
