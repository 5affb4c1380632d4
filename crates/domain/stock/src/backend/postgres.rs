mod read;
mod take;
#[cfg(test)]
mod tests;
mod write;

use async_trait::async_trait;
use sqlx::{Connection as _, PgConnection};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::{Barrier, Postgres, Reserved, SharedReads, Store, StoreError, Transaction};

use super::{DueSearch, ReservationScan, RowLock, StickyConnection, StockStore, finding};
use crate::audit::Finding;
use crate::batch_queue::BUSY;
use crate::command::Batch;
use crate::config::StockConfig;
use crate::decide::{Known, Plan, View, decide};
use crate::former_skus;
use crate::model::{FormerSku, LedgerEntry, Outcome, Reservation, StockRow};

const PRUNE: &str = include_str!("postgres/prune.sql");
const UNBOUNDED: &str = "SET LOCAL statement_timeout = 0; SET LOCAL enable_seqscan = on";
const LOCK_TIMEOUT: &str = "SELECT current_setting('lock_timeout')";
const SET_LOCK_TIMEOUT: &str = "SELECT set_config('lock_timeout', $1, true)";
const AUDIT: &str = include_str!("postgres/audit.sql");

/// Number of retries of a command in the caller's transaction, each under a savepoint of its own.
const ATTEMPTS_WITHIN: u32 = 3;

/// The ledger on a PostgreSQL database.
#[derive(Debug)]
pub(crate) struct PostgresLedger {
    store: Store,
    postgres: Postgres,
    /// The same database for the statements of a sale.
    sales: Postgres,
    /// The application's query for uncounted SKUs.
    uncounted: Option<&'static str>,
    /// Reads of single reservations, with which each of their steps begins.
    reservations: SharedReads<Uuid, Option<Reservation>, StoreError>,
}

impl PostgresLedger {
    pub(crate) fn new(store: Store, postgres: Postgres, config: &StockConfig) -> Self {
        let sales = postgres.reserved(Reserved::Sales);
        let shared = sales.clone();
        let read = move |ids| reservations_by_id(shared.clone(), ids);
        Self {
            reservations: SharedReads::new("stock_reservation", read, |error| Some(error)),
            store,
            postgres,
            sales,
            uncounted: config.uncounted.map(|query| query.postgres),
        }
    }

    async fn decide_alone(
        &self,
        sticky: &mut StickyConnection,
        batch: &Batch,
    ) -> Result<Vec<Outcome>, StoreError> {
        let (outcomes, announced);
        if batch.commands.len() >= BUSY || sticky.has_begun() {
            // Another batch will follow, which then does not have to wait for its `BEGIN`.
            let mut tx = sticky.begin(&self.sales).await?;
            (outcomes, announced) = decide_on(&mut tx, batch, self.uncounted).await?;
            sticky.commit_and_chain(&self.sales, tx).await?;
        } else {
            let mut connection = sticky.take(&self.sales).await?;
            let mut tx = connection.begin().await?;
            (outcomes, announced) = decide_on(&mut tx, batch, self.uncounted).await?;
            self.sales.commit(tx).await?;
            sticky.keep(&self.sales, connection).await?;
        }
        if announced {
            self.store.hint();
        }
        Ok(outcomes)
    }

    async fn apply_alone(&self, plan: &Plan) -> Result<(), StoreError> {
        let mut tx = self.sales.begin().await?;
        // The update locks a single row. Several rows must be locked in order before it.
        if plan.rows.len() > 1 {
            let skus: Vec<String> = plan.rows.iter().map(|(_, row)| row.sku.clone()).collect();
            read::rows(&mut tx, &skus, true, None, None).await?;
        }
        write::write(&mut tx, plan).await?;
        self.commit(tx, !plan.changes.is_empty()).await
    }

    /// Commits, and wakes the consumers of the change feed if it has grown.
    async fn commit(
        &self,
        tx: sqlx::Transaction<'_, sqlx::Postgres>,
        announced: bool,
    ) -> Result<(), StoreError> {
        self.sales.commit(tx).await?;
        if announced {
            self.store.hint();
        }
        Ok(())
    }
}

/// Reads the reservation with each id.
async fn reservations_by_id(
    sales: Postgres,
    ids: Vec<Uuid>,
) -> Result<Vec<Option<Reservation>>, StoreError> {
    let mut connection = sales.acquire().await?;
    let found = read::reservations(&mut connection, ids.clone(), false);
    let (_, found) = sales.timed("stock_reservation", found).await?;
    let with_id = |id| found.iter().find(|found| found.id == id).cloned();
    Ok(ids.into_iter().map(with_id).collect())
}

/// Locks, decides and writes in the open transaction of a connection. Returns the outcomes, and whether the change feed
/// has grown.
async fn decide_on(
    connection: &mut PgConnection,
    batch: &Batch,
    uncounted: Option<&str>,
) -> Result<(Vec<Outcome>, bool), StoreError> {
    let view = read::view(connection, batch, true, uncounted).await?;
    let is_replay = may_replay(batch, &view);
    let (outcomes, plan) = decide(view, batch);
    if !plan.is_empty() {
        write::write(connection, &plan).await?;
    } else if is_replay {
        Barrier::at_commit(connection).await?;
    }
    Ok((outcomes, !plan.changes.is_empty()))
}

/// Whether a batch may get the outcome of an earlier attempt, whose commit the standby need not have confirmed.
fn may_replay(batch: &Batch, view: &View) -> bool {
    batch.is_retry || !view.known.is_empty()
}

/// Decides in the caller's transaction, under a savepoint, so that a failed attempt leaves nothing.
async fn decide_within(
    connection: &mut PgConnection,
    batch: &Batch,
    uncounted: Option<&str>,
) -> Result<Vec<Outcome>, StoreError> {
    let mut timeout: Option<String> = None;
    if batch.lock_wait.is_some() {
        timeout = Some(
            sqlx::query_scalar(LOCK_TIMEOUT)
                .fetch_one(&mut *connection)
                .await?,
        );
    }
    let mut attempts = 1..=ATTEMPTS_WITHIN;
    loop {
        let mut savepoint = connection.begin().await?;
        let decided = decide_on(&mut savepoint, batch, uncounted).await;
        match (decided, attempts.next()) {
            // The next attempt needs more rows. It must not have these yet, so that it can lock all of them in order.
            (Ok((outcomes, _)), _)
                if matches!(outcomes[..], [Outcome::Stale | Outcome::Unexpanded(_)]) =>
            {
                savepoint.rollback().await?;
                return Ok(outcomes);
            }
            (Ok((outcomes, _)), _) => {
                // The lock timeout of the batch would outlast the savepoint.
                if let Some(timeout) = timeout {
                    sqlx::query(SET_LOCK_TIMEOUT)
                        .bind(timeout)
                        .execute(&mut *savepoint)
                        .await?;
                }
                savepoint.commit().await?;
                return Ok(outcomes);
            }
            (Err(StoreError::Duplicate(_) | StoreError::Conflict(_)), Some(_)) => {
                savepoint.rollback().await?;
            }
            // The locks that were taken before the timeout are released at once.
            (Err(error @ StoreError::Busy(_)), _) => {
                savepoint.rollback().await?;
                return Err(error);
            }
            (Err(error), _) => return Err(error),
        }
    }
}

#[async_trait]
impl StockStore for PostgresLedger {
    async fn view(&self, batch: &Batch) -> Result<View, StoreError> {
        let mut connection = self.sales.acquire().await?;
        let barrier = self.store.barrier();
        let view = read::view(&mut connection, batch, false, self.uncounted);
        let view = self.sales.timed("stock_view", view).await?;
        drop(connection);
        if may_replay(batch, &view) {
            barrier.wait().await?;
        }
        Ok(view)
    }

    async fn outcomes(&self, batch: &Batch) -> Result<Vec<Known>, StoreError> {
        let mut connection = self.sales.acquire().await?;
        let barrier = self.store.barrier();
        let known = read::known(&mut connection, batch);
        let known = self.sales.timed("stock_view", known).await?;
        drop(connection);
        if !known.is_empty() {
            barrier.wait().await?;
        }
        Ok(known)
    }

    async fn apply(&self, plan: Plan) -> Result<(), StoreError> {
        let apply = self.apply_alone(&plan);
        self.sales.timed_commit("stock_apply", apply).await
    }

    async fn decide(
        &self,
        tx: Option<&mut dyn Transaction>,
        batch: Batch,
    ) -> Result<Vec<Outcome>, StoreError> {
        match tx {
            Some(tx) => decide_within(tx.postgres()?, &batch, self.uncounted).await,
            None => {
                self.decide_next(&mut StickyConnection::default(), batch)
                    .await
            }
        }
    }

    async fn decide_next(
        &self,
        connection: &mut StickyConnection,
        batch: Batch,
    ) -> Result<Vec<Outcome>, StoreError> {
        connection.make_room(&self.sales);
        let decide = self.decide_alone(connection, &batch);
        self.sales.timed_commit("stock_decide", decide).await
    }

    async fn take(
        &self,
        sticky: &mut StickyConnection,
        batch: &Batch,
    ) -> Result<Option<Reservation>, StoreError> {
        sticky.make_room(&self.sales);
        let take = async {
            let mut connection = sticky.take(&self.sales).await?;
            let taken = take::take(&mut connection, batch, self.uncounted).await?;
            sticky.keep(&self.sales, connection).await?;
            Ok(taken)
        };
        self.sales.timed_commit("stock_take", take).await
    }

    async fn row(&self, sku: &str) -> Result<Option<StockRow>, StoreError> {
        let mut connection = self.postgres.acquire().await?;
        let row = read::row(&mut connection, sku);
        self.postgres.timed("stock_row", row).await
    }

    async fn rows(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        let mut connection = self.postgres.acquire().await?;
        let rows = read::rows(&mut connection, &skus, false, None, None);
        Ok(self.postgres.timed("stock_levels", rows).await?.rows)
    }

    async fn rows_after(&self, sku: &str, limit: u32) -> Result<Vec<StockRow>, StoreError> {
        let mut connection = self.postgres.acquire().await?;
        let rows = read::rows_after(&mut connection, sku, limit);
        self.postgres.timed("stock_rows_after", rows).await
    }

    async fn movements(
        &self,
        sku: &str,
        before: i64,
        limit: u32,
    ) -> Result<Vec<LedgerEntry>, StoreError> {
        let mut connection = self.postgres.acquire().await?;
        let entries = read::movements(&mut connection, sku, before, limit);
        self.postgres.timed("stock_movements", entries).await
    }

    async fn reservations(
        &self,
        tx: Option<&mut dyn Transaction>,
        scan: ReservationScan,
    ) -> Result<Vec<Reservation>, StoreError> {
        if let Some(tx) = tx {
            return read::scan(tx.postgres()?, scan).await;
        }
        let mut connection = self.postgres.acquire().await?;
        let found = read::scan(&mut connection, scan);
        self.postgres.timed("stock_reservations", found).await
    }

    async fn rows_under_lock(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        let _permit = self.sales.write_permit().await?;
        let read = async {
            let mut tx = self.sales.begin().await?;
            let rows = read::rows(&mut tx, &skus, true, None, None).await?.rows;
            tx.rollback().await?;
            Ok(rows)
        };
        self.sales.timed("stock_locked_rows", read).await
    }

    async fn locked_by_others(&self, skus: Vec<String>) -> Result<Vec<RowLock>, StoreError> {
        let mut connection = self.sales.acquire().await?;
        let locked = read::locked(&mut connection, skus);
        self.sales.timed("stock_locked", locked).await
    }

    async fn reservation(
        &self,
        tx: Option<&mut dyn Transaction>,
        id: Uuid,
    ) -> Result<Option<Reservation>, StoreError> {
        let Some(tx) = tx else {
            return Ok(self.reservations.read(vec![id]).await?.pop().flatten());
        };
        let (_, found) = read::reservations(tx.postgres()?, vec![id], false).await?;
        Ok(found.into_iter().next())
    }

    async fn due(&self, search: DueSearch) -> Result<Vec<Reservation>, StoreError> {
        let mut connection = self.postgres.acquire().await?;
        let due = read::due(&mut connection, search);
        self.postgres.timed("stock_due", due).await
    }

    async fn former_skus(&self, sku: &str) -> Result<Vec<FormerSku>, StoreError> {
        former_skus::of(&self.store, sku).await
    }

    async fn held_until(
        &self,
        tx: &mut dyn Transaction,
        sku: &str,
    ) -> Result<Option<Timestamp>, StoreError> {
        read::held_until(tx.postgres()?, sku).await
    }

    async fn bundles_of(
        &self,
        tx: &mut dyn Transaction,
        sku: &str,
    ) -> Result<Vec<String>, StoreError> {
        let bundles = sqlx::query_scalar(read::BUNDLES_OF).bind(sku);
        Ok(bundles.fetch_all(tx.postgres()?).await?)
    }

    async fn prune_requests(&self) -> Result<u64, StoreError> {
        let prune = sqlx::query(PRUNE).execute(self.postgres.pool());
        let pruned = self.postgres.timed("stock_prune", prune).await;
        Ok(pruned.map_err(StoreError::of_commit)?.rows_affected())
    }

    async fn audit(&self, limit: u32) -> Result<Vec<Finding>, StoreError> {
        let mut tx = self.postgres.begin().await?;
        // The audit reads all rows, and the settings of the connection are meant for requests.
        sqlx::raw_sql(UNBOUNDED).execute(&mut *tx).await?;
        let rows: Vec<(String, String, String)> = sqlx::query_as(AUDIT)
            .bind(i64::from(limit))
            .fetch_all(&mut *tx)
            .await?;
        tx.rollback().await?;
        rows.into_iter().map(finding).collect()
    }
}
