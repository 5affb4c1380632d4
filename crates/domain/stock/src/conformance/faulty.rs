use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::Uuid;
use stanchion_store::{StoreError, Transaction};
use tokio::sync::Semaphore;

use crate::Finding;
use crate::backend::{DueSearch, RowLock, StockStore};
use crate::command::Batch;
use crate::decide::{Plan, View};
use crate::model::{Outcome, Reservation, StockRow};

/// A fault of writes.
#[derive(Debug)]
pub enum Fault {
    /// The responses of this many writes are lost after their commit.
    LosesResponses(AtomicU32),
    /// This many writes are lost on the way to the database, with an unknown result.
    LosesRequests(AtomicU32),
    /// Every write fails with a conflict.
    Conflicts,
    /// Every write is committed, and then fails with a conflict.
    ConflictsAfterCommit,
    /// Every write waits at a gate.
    Waits(Arc<Gate>),
    /// The database rejects every write to this SKU.
    RejectsSku(String),
}

/// Time after which a write panics at a closed gate, so that a wrong test fails and does not hang.
const LONGEST_WAIT: Duration = Duration::from_secs(60);

/// A gate that lets a number of writes pass.
#[derive(Debug)]
pub struct Gate {
    permits: Semaphore,
    arrived: AtomicU32,
}

impl Default for Gate {
    fn default() -> Self {
        Self {
            permits: Semaphore::new(0),
            arrived: AtomicU32::new(0),
        }
    }
}

impl Gate {
    /// Lets this many waiting or later writes pass.
    pub fn open(&self, writes: usize) {
        self.permits.add_permits(writes);
    }

    /// Number of writes that have arrived, waiting ones included.
    #[must_use]
    pub fn arrived(&self) -> u32 {
        self.arrived.load(Ordering::SeqCst)
    }

    async fn pass(&self) {
        self.arrived.fetch_add(1, Ordering::SeqCst);
        let permit = tokio::time::timeout(LONGEST_WAIT, self.permits.acquire());
        let permit = permit.await.expect("the gate was not opened in time");
        permit.expect("never closed").forget();
    }
}

/// A backend whose writes have a fault.
#[derive(Debug)]
pub struct Faulty {
    inner: Arc<dyn StockStore>,
    fault: Fault,
}

impl Faulty {
    /// Adds a fault to a backend.
    #[must_use]
    pub fn new(inner: Arc<dyn StockStore>, fault: Fault) -> Arc<Self> {
        Arc::new(Self { inner, fault })
    }

    async fn before(&self, skus: Vec<String>) -> Result<(), StoreError> {
        match &self.fault {
            Fault::LosesRequests(count) if is_left(count) => Err(lost()),
            Fault::Conflicts => Err(conflict()),
            Fault::Waits(gate) => {
                gate.pass().await;
                Ok(())
            }
            Fault::RejectsSku(sku) if skus.contains(sku) => {
                Err(StoreError::Database("a fault".to_owned()))
            }
            _ => Ok(()),
        }
    }

    fn after<T>(&self, done: Result<T, StoreError>) -> Result<T, StoreError> {
        match &self.fault {
            Fault::LosesResponses(count) if done.is_ok() && is_left(count) => Err(lost()),
            Fault::ConflictsAfterCommit if done.is_ok() => Err(conflict()),
            _ => done,
        }
    }
}

fn is_left(count: &AtomicU32) -> bool {
    let less = |left: u32| left.checked_sub(1);
    count
        .fetch_update(Ordering::SeqCst, Ordering::SeqCst, less)
        .is_ok()
}

fn conflict() -> StoreError {
    StoreError::Conflict("a fault".to_owned())
}

fn lost() -> StoreError {
    StoreError::CommitUnknown("a fault".to_owned())
}

#[async_trait]
impl StockStore for Faulty {
    async fn view(&self, batch: &Batch) -> Result<View, StoreError> {
        self.inner.view(batch).await
    }

    async fn apply(&self, plan: Plan) -> Result<(), StoreError> {
        let skus = plan.rows.iter().map(|(_, row)| row.sku.clone());
        self.before(skus.collect()).await?;
        self.after(self.inner.apply(plan).await)
    }

    async fn decide(
        &self,
        tx: Option<&mut dyn Transaction>,
        batch: Batch,
    ) -> Result<Vec<Outcome>, StoreError> {
        self.before(batch.skus()).await?;
        self.after(self.inner.decide(tx, batch).await)
    }

    async fn take(&self, batch: &Batch) -> Result<Option<Reservation>, StoreError> {
        // A command passes a gate once, in `decide`.
        if matches!(self.fault, Fault::Waits(_)) {
            return Ok(None);
        }
        self.before(batch.skus()).await?;
        match self.inner.take(batch).await {
            // Nothing was written.
            Ok(None) => Ok(None),
            taken => self.after(taken),
        }
    }

    async fn lock_switches(
        &self,
        tx: &mut dyn Transaction,
        skus: &[String],
    ) -> Result<(), StoreError> {
        self.inner.lock_switches(tx, skus).await
    }

    fn has_concurrent_writers(&self) -> bool {
        self.inner.has_concurrent_writers()
    }

    async fn row(&self, sku: &str) -> Result<Option<StockRow>, StoreError> {
        self.inner.row(sku).await
    }

    async fn rows_under_lock(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        self.inner.rows_under_lock(skus).await
    }

    async fn locked_by_others(&self, skus: Vec<String>) -> Result<Vec<RowLock>, StoreError> {
        self.inner.locked_by_others(skus).await
    }

    async fn reservation(
        &self,
        tx: Option<&mut dyn Transaction>,
        id: Uuid,
    ) -> Result<Option<Reservation>, StoreError> {
        self.inner.reservation(tx, id).await
    }

    async fn due(&self, search: DueSearch) -> Result<Vec<Reservation>, StoreError> {
        self.inner.due(search).await
    }

    async fn prune_requests(&self) -> Result<u64, StoreError> {
        self.inner.prune_requests().await
    }

    async fn audit(&self, limit: u32) -> Result<Vec<Finding>, StoreError> {
        self.inner.audit(limit).await
    }
}
