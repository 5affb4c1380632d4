mod read;
#[cfg(test)]
mod tests;
mod write;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use rusqlite::Connection;
use stanchion_kernel::{Clock, Timestamp, Uuid};
use stanchion_store::{Reserved, Sqlite, Store, StoreError, Transaction};

use super::{DueSearch, ReservationScan, RowLock, StockStore, conflict, finding};
use crate::audit::Finding;
use crate::command::Batch;
use crate::config::StockConfig;
use crate::decide::{Plan, View, decide};
use crate::former_skus;
use crate::model::{FormerSku, LedgerEntry, Outcome, Reservation, StockRow};

const PRUNE: &str = include_str!("sqlite/prune.sql");
const AUDIT: &str = include_str!("sqlite/audit.sql");

/// The ledger on a SQLite file. SQLite has one writer at a time and no row locks.
#[derive(Debug)]
pub(crate) struct SqliteLedger {
    store: Store,
    sqlite: Sqlite,
    /// The same file for the reads of a sale.
    sales: Sqlite,
    clock: Clock,
    /// Longest wait for the lock of the file.
    lock_timeout: Duration,
    /// The application's query for uncounted SKUs.
    uncounted: Option<&'static str>,
    notes_changed_skus: bool,
}

impl SqliteLedger {
    pub(crate) fn new(store: Store, sqlite: Sqlite, config: &StockConfig) -> Self {
        let clock = store.clock().clone();
        Self {
            store,
            sales: sqlite.reserved(Reserved::Sales),
            sqlite,
            clock,
            lock_timeout: config.deadline,
            uncounted: config.uncounted.map(|query| query.sqlite),
            notes_changed_skus: config.notes_changed_skus,
        }
    }

    /// Runs a write, unless another process keeps the file locked. It returns whether to wake the
    /// consumers of the change feed.
    async fn write<T, F>(&self, name: &'static str, write: F) -> Result<T, StoreError>
    where
        T: Send + 'static,
        F: FnOnce(&Connection, Timestamp) -> Result<(T, bool), StoreError> + Send + 'static,
    {
        let clock = self.clock.clone();
        let is_decided = Arc::new(AtomicBool::new(false));
        let is_cancelled = Arc::clone(&is_decided);
        let write = move |connection: &Connection| {
            if is_cancelled.swap(true, Ordering::Relaxed) {
                return Err(locked());
            }
            write(connection, clock.now())
        };
        let mut write = Box::pin(self.sqlite.write_unhinted(name, write));
        let written = match tokio::time::timeout(self.lock_timeout, &mut write).await {
            Ok(written) => written,
            Err(_) if !is_decided.swap(true, Ordering::Relaxed) => Err(locked()),
            // The write has begun.
            Err(_) => write.await,
        };
        let (response, wakes_consumers) = written?;
        if wakes_consumers {
            self.store.hint();
        }
        Ok(response)
    }
}

fn locked() -> StoreError {
    StoreError::Busy("another process holds the write lock of the SQLite file")
}

/// Decides and writes. Returns the outcomes, and whether to wake the consumers of the change feed.
fn decide_on(
    connection: &Connection,
    now: Timestamp,
    batch: &Batch,
    uncounted: Option<&str>,
    notes_changed_skus: bool,
) -> Result<(Vec<Outcome>, bool), StoreError> {
    let view = read::view(connection, now, batch, uncounted)?;
    let (outcomes, plan) = decide(view, batch);
    write::write(connection, &plan, notes_changed_skus)?;
    Ok((outcomes, plan.wakes_consumers()))
}

#[async_trait]
impl StockStore for SqliteLedger {
    async fn view(&self, batch: &Batch) -> Result<View, StoreError> {
        let batch = batch.clone();
        let now = self.clock.now();
        let uncounted = self.uncounted;
        let read = move |connection: &Connection| read::view(connection, now, &batch, uncounted);
        self.sales.read("stock_view", read).await
    }

    async fn apply(&self, plan: Plan) -> Result<(), StoreError> {
        let notes_changed_skus = self.notes_changed_skus;
        let query = self.uncounted.filter(|_| !plan.uncounted.is_empty());
        self.write("stock_apply", move |connection, _| {
            if read::uncounted(connection, query, &plan.uncounted)? != plan.uncounted {
                return Err(conflict());
            }
            write::write(connection, &plan, notes_changed_skus)?;
            Ok(((), plan.wakes_consumers()))
        })
        .await
    }

    async fn decide(
        &self,
        tx: Option<&mut dyn Transaction>,
        batch: Batch,
    ) -> Result<Vec<Outcome>, StoreError> {
        let uncounted = self.uncounted;
        let notes_changed_skus = self.notes_changed_skus;
        let decide = move |connection: &Connection, now| {
            decide_on(connection, now, &batch, uncounted, notes_changed_skus)
        };
        let Some(tx) = tx else {
            return self.write("stock_decide", decide).await;
        };
        let (tx, clock) = tx.sqlite()?;
        let clock = clock.clone();
        let step = move |connection: &Connection| decide(connection, clock.now());
        let (outcomes, _) = tx.run(step).await?;
        Ok(outcomes)
    }

    async fn is_uncounted(&self, sku: &str) -> Result<bool, StoreError> {
        let sku = sku.to_owned();
        let query = self.uncounted;
        let read = move |connection: &Connection| read::uncounted(connection, query, [&sku]);
        let uncounted = self.sqlite.read("stock_reservations", read).await?;
        Ok(!uncounted.is_empty())
    }

    async fn row(&self, sku: &str) -> Result<Option<StockRow>, StoreError> {
        let sku = sku.to_owned();
        let read = move |connection: &Connection| read::row(connection, &sku);
        self.sqlite.read("stock_row", read).await
    }

    async fn rows(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        let read = move |connection: &Connection| read::rows(connection, &skus);
        self.sqlite.read("stock_levels", read).await
    }

    async fn rows_after(&self, sku: &str, limit: u32) -> Result<Vec<StockRow>, StoreError> {
        let sku = sku.to_owned();
        let read = move |connection: &Connection| read::rows_after(connection, &sku, limit);
        self.sqlite.read("stock_rows_after", read).await
    }

    async fn movements(
        &self,
        sku: &str,
        before: i64,
        limit: u32,
    ) -> Result<Vec<LedgerEntry>, StoreError> {
        let sku = sku.to_owned();
        let read = move |connection: &Connection| read::movements(connection, &sku, before, limit);
        self.sqlite.read("stock_movements", read).await
    }

    async fn reservations(
        &self,
        tx: Option<&mut dyn Transaction>,
        scan: ReservationScan,
    ) -> Result<Vec<Reservation>, StoreError> {
        let read = move |connection: &Connection| read::scan(connection, scan);
        match tx {
            None => self.sqlite.read("stock_reservations", read).await,
            Some(tx) => tx.sqlite()?.0.run(read).await,
        }
    }

    async fn rows_under_lock(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        let write = move |connection: &Connection| read::rows(connection, &skus);
        self.sqlite.write_unhinted("stock_locked_rows", write).await
    }

    async fn locked_by_others(&self, _skus: Vec<String>) -> Result<Vec<RowLock>, StoreError> {
        Err(locked())
    }

    async fn reservation(
        &self,
        tx: Option<&mut dyn Transaction>,
        id: Uuid,
    ) -> Result<Option<Reservation>, StoreError> {
        let read = move |connection: &Connection| read::reservation(connection, id);
        match tx {
            None => self.sales.read("stock_reservation", read).await,
            Some(tx) => tx.sqlite()?.0.run(read).await,
        }
    }

    async fn due(&self, search: DueSearch) -> Result<Vec<Reservation>, StoreError> {
        let now = self.clock.now();
        let read = move |connection: &Connection| read::due(connection, now, &search);
        self.sqlite.read("stock_due", read).await
    }

    async fn former_skus(&self, sku: &str) -> Result<Vec<FormerSku>, StoreError> {
        former_skus::of(&self.store, sku).await
    }

    async fn held_until(
        &self,
        tx: &mut dyn Transaction,
        sku: &str,
    ) -> Result<Option<Timestamp>, StoreError> {
        let (tx, _) = tx.sqlite()?;
        let sku = sku.to_owned();
        tx.run(move |connection: &Connection| read::held_until(connection, &sku))
            .await
    }

    async fn bundles_of(
        &self,
        tx: &mut dyn Transaction,
        sku: &str,
    ) -> Result<Vec<String>, StoreError> {
        let (tx, _) = tx.sqlite()?;
        let sku = sku.to_owned();
        tx.run(move |connection: &Connection| read::bundles_of(connection, &sku))
            .await
    }

    async fn prune_requests(&self) -> Result<u64, StoreError> {
        self.write("stock_prune", |connection, now| {
            let pruned = connection
                .prepare_cached(PRUNE)?
                .execute([now.as_micros()])?;
            Ok((u64::try_from(pruned).unwrap_or(u64::MAX), false))
        })
        .await
    }

    async fn audit(&self, limit: u32) -> Result<Vec<Finding>, StoreError> {
        let now = self.clock.now().as_micros();
        let survey = move |connection: &Connection| {
            let mut statement = connection.prepare(AUDIT)?;
            let rows = statement.query_map((limit, now), |row| {
                Ok((row.get(0)?, row.get(1)?, row.get(2)?))
            })?;
            rows.map(|row| finding(row?)).collect()
        };
        self.sqlite.survey("stock_audit", survey).await
    }
}
