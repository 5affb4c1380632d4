//! The ledger on PostgreSQL. A decision takes two pipelines, so its rows stay locked for one round
//! trip:
//!
//! ```text
//! BEGIN · lock the rows · lock the reservations · read the idempotency keys
//!     decide, without I/O
//! write the rows, reservations, movements and outcomes · append to the feed · COMMIT
//! ```

mod contention;
pub mod pipeline;
mod read;
mod take;
#[cfg(test)]
mod tests;
mod view;
mod write;

use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::postgres::{
    InTransaction, PgQuery, PgTransaction, Pipeline, query, query_as, query_scalar,
};
use stanchion_store::{
    Barrier, Postgres, Reserved, SharedReads, Store, StoreError, Transaction, Tx,
};

use super::{DueSearch, ReservationScan, RowLock, StockStore, finding};
use crate::audit::Finding;
use crate::command::Batch;
use crate::config::StockConfig;
use crate::decide::{Known, Plan, View, decide};
use crate::former_skus;
use crate::model::{FormerSku, LedgerEntry, Outcome, Reservation, StockRow};
use take::Shortcut;
use view::ViewReader;

const PRUNE: &str = include_str!("postgres/prune.sql");
const LOCK_TIMEOUT: &str = "SELECT current_setting('lock_timeout')";
const SET_LOCK_TIMEOUT: &str = "SELECT set_config('lock_timeout', $1, true)";
/// PostgreSQL treats these two levels alike.
const IS_READ_COMMITTED: &str = "SELECT WHERE current_setting('transaction_isolation') IN ('read committed', 'read uncommitted')";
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
    views: ViewReader,
    shortcut: Shortcut,
    notes_changed_skus: bool,
    /// Reads of single reservations, with which each of their steps begins.
    reservations: SharedReads<Uuid, Option<Reservation>, StoreError>,
}

impl PostgresLedger {
    pub(crate) fn new(store: Store, postgres: Postgres, config: &StockConfig) -> Self {
        let sales = postgres.reserved(Reserved::Sales);
        let shared = sales.clone();
        let read = move |ids| reservations_by_id(shared.clone(), ids);
        let uncounted = config.uncounted.map(|query| query.postgres);
        Self {
            reservations: SharedReads::new("stock_reservation", read, |error| Some(error)),
            store,
            postgres,
            sales,
            views: ViewReader::new(uncounted),
            shortcut: Shortcut::new(uncounted, config.notes_changed_skus),
            notes_changed_skus: config.notes_changed_skus,
        }
    }

    /// Decides a batch whose rows are locked.
    fn decision(&self, view: View, batch: &Batch) -> Result<Decision, StoreError> {
        let is_replay = may_replay(batch, &view);
        let has_read_counts = !view.histories.is_empty();
        let (outcomes, plan) = decide(view, batch);
        self.shortcut.learn(&plan);
        let writes = if !plan.is_empty() {
            write::pipeline(
                &plan,
                self.views.uncounted.as_deref(),
                self.notes_changed_skus,
            )?
        } else if is_replay {
            Barrier::at_commit().into()
        } else {
            Pipeline::new()
        };
        Ok(Decision {
            outcomes,
            writes,
            wakes_consumers: plan.wakes_consumers(),
            needs_latest_commits: has_read_counts || !plan.uncounted.is_empty(),
        })
    }

    async fn decide_alone(&self, batch: &Batch) -> Result<Vec<Outcome>, StoreError> {
        let mut tx = self.sales.begin_with_reads().await?;
        let (view, _) = self
            .views
            .read(&mut tx, Pipeline::new(), batch, true)
            .await?;
        let decision = self.decision(view, batch)?;
        self.commit(tx, decision.writes, decision.wakes_consumers)
            .await?;
        Ok(decision.outcomes)
    }

    async fn apply_alone(&self, plan: &Plan) -> Result<(), StoreError> {
        let writes = write::pipeline(
            plan,
            self.views.uncounted.as_deref(),
            self.notes_changed_skus,
        )?;
        let mut tx = self.sales.begin_with_reads().await?;
        // Even a single row is locked first. If the writes are delayed on their way, a caller that
        // looks for their effect can then wait for this lock.
        let skus = column(&plan.rows, |(_, row)| row.sku.clone());
        read::lock_rows(&skus, None).execute(&mut tx).await?;
        self.commit(tx, writes, plan.wakes_consumers()).await
    }

    /// Writes and commits, and wakes the consumers of the change feed if asked to.
    async fn commit(
        &self,
        tx: PgTransaction,
        writes: Pipeline,
        wakes_consumers: bool,
    ) -> Result<(), StoreError> {
        tx.commit_with(writes).await?;
        if wakes_consumers {
            self.store.hint();
        }
        Ok(())
    }

    /// Decides in the caller's transaction, under a savepoint, so that a failed or dropped attempt
    /// leaves nothing.
    async fn decide_within(
        &self,
        tx: &mut dyn InTransaction,
        batch: &Batch,
    ) -> Result<Vec<Outcome>, StoreError> {
        let mut attempts = 1..=ATTEMPTS_WITHIN;
        loop {
            let mut savepoint = tx.savepoint().await?;
            let decided = self.attempt_within(savepoint.transaction(), batch).await;
            match (decided, attempts.next()) {
                // The next attempt needs more rows. It must not have these yet, so that it can lock
                // all of them in order.
                (Ok(outcomes), _)
                    if matches!(outcomes[..], [Outcome::Stale | Outcome::Unexpanded(_)]) =>
                {
                    savepoint.rollback().await?;
                    return Ok(outcomes);
                }
                (Ok(outcomes), _) => {
                    savepoint.release().await?;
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

    async fn attempt_within(
        &self,
        tx: &mut dyn InTransaction,
        batch: &Batch,
    ) -> Result<Vec<Outcome>, StoreError> {
        let mut reads = Pipeline::new();
        let timeout = batch
            .lock_wait
            .map(|_| reads.add(query_scalar::<String>(LOCK_TIMEOUT)));
        let (view, mut responses) = self.views.read(tx, reads, batch, true).await?;
        let mut decision = self.decision(view, batch)?;
        if decision.needs_latest_commits {
            decision.writes.add(require_read_committed());
        }
        // The lock timeout of the batch would outlast the savepoint.
        if let Some(timeout) = timeout {
            let restore = query(SET_LOCK_TIMEOUT).bind(responses.one(timeout)?);
            decision.writes.add(restore);
        }
        tx.send(decision.writes).await?;
        Ok(decision.outcomes)
    }
}

/// The outcomes of a batch, and the statements that store them.
struct Decision {
    outcomes: Vec<Outcome>,
    writes: Pipeline,
    /// See [`Plan::wakes_consumers`].
    wakes_consumers: bool,
    /// Whether it depends on data that can change without a new version of a stock row: a SKU's
    /// switch, or the time of its last count.
    needs_latest_commits: bool,
}

/// Returns a statement that fails in a caller's transaction with a snapshot of its own. Most
/// changes then get a conflict from their stock rows. But the start of counting and a payment for
/// an uncounted SKU share no row, for example, so each would miss the other.
fn require_read_committed() -> PgQuery {
    let refusal = || {
        let reason =
            "this change of the stock needs a transaction with the isolation level READ COMMITTED";
        StoreError::Config(reason.to_owned())
    };
    query(IS_READ_COMMITTED).expect_rows(1, refusal)
}

/// Collects one value of each row, as an array for `unnest`.
fn column<R, V>(rows: impl IntoIterator<Item = R>, value: impl FnMut(R) -> V) -> Vec<V> {
    rows.into_iter().map(value).collect()
}

/// Reads the reservation with each id.
async fn reservations_by_id(
    sales: Postgres,
    ids: Vec<Uuid>,
) -> Result<Vec<Option<Reservation>>, StoreError> {
    let mut connection = sales.acquire().await?;
    let found = read::by_id(&mut connection, &ids);
    let found = sales.timed("stock_reservation", found).await?;
    let with_id = |id| found.iter().find(|found| found.id == id).cloned();
    Ok(ids.into_iter().map(with_id).collect())
}

/// Whether a batch may get the outcome of an earlier attempt, whose commit the standby need not
/// have confirmed.
fn may_replay(batch: &Batch, view: &View) -> bool {
    batch.is_retry || !view.known.is_empty()
}

#[async_trait]
impl StockStore for PostgresLedger {
    async fn view(&self, batch: &Batch) -> Result<View, StoreError> {
        let mut connection = self.sales.acquire().await?;
        let barrier = self.store.barrier();
        let view = self
            .views
            .read(&mut connection, Pipeline::new(), batch, false);
        let (view, _) = self.sales.timed("stock_view", view).await?;
        drop(connection);
        if may_replay(batch, &view) {
            barrier.wait().await?;
        }
        Ok(view)
    }

    async fn outcomes(&self, batch: &Batch) -> Result<Vec<Known>, StoreError> {
        let mut connection = self.sales.acquire().await?;
        let barrier = self.store.barrier();
        let known = async {
            let keys: Vec<_> = batch.keys().collect();
            let found = read::requests(&keys).fetch_all(&mut connection).await?;
            read::outcomes(&mut connection, found).await
        };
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
        if let Some(tx) = tx {
            return self.decide_within(tx.postgres()?, &batch).await;
        }
        self.sales
            .timed_commit("stock_decide", self.decide_alone(&batch))
            .await
    }

    async fn decide_behind(
        &self,
        tx: &mut Tx,
        lock: PgQuery,
        batch: Batch,
    ) -> Result<Option<Vec<Outcome>>, StoreError> {
        let tx = tx.postgres()?;
        let mut reads = Pipeline::new();
        let lock = reads.add(lock);
        let (view, responses) = self.views.read(tx, reads, &batch, true).await?;
        if responses.rows_affected(&lock) == 0 {
            return Ok(None);
        }
        let decision = self.decision(view, &batch)?;
        tx.defer(decision.writes).await?;
        Ok(Some(decision.outcomes))
    }

    async fn take(&self, batch: &Batch) -> Result<Option<Reservation>, StoreError> {
        let made = self.shortcut.take(&self.sales, batch).await?;
        if let Some(made) = &made {
            self.views.contention.record_own_change(made.created_at);
        }
        Ok(made)
    }

    async fn lock_switches(
        &self,
        tx: &mut dyn Transaction,
        skus: &[String],
    ) -> Result<(), StoreError> {
        let mut locks = Pipeline::new();
        locks.add(require_read_committed());
        // A payment locks its rows before the switches, so the opposite order would deadlock.
        locks.add(read::lock_rows(skus, None));
        let previous = locks.add(query_scalar::<String>(read::PREVIOUS_SKUS).bind(skus));
        let tx = tx.postgres()?;
        // A payment that has not seen a rename yet holds the switch of the old SKU.
        let mut switches = tx.send(locks).await?.all(previous)?;
        switches.extend_from_slice(skus);
        let lock = query(write::LOCK_SWITCHES).bind(&switches).bind(true);
        lock.execute(tx).await?;
        Ok(())
    }

    fn has_concurrent_writers(&self) -> bool {
        true
    }

    fn take_lock_wait(&self) -> Option<Duration> {
        self.views.contention.take_lock_wait()
    }

    async fn is_uncounted(&self, sku: &str) -> Result<bool, StoreError> {
        let Some(sql) = self.views.uncounted.clone() else {
            return Ok(false);
        };
        let connection = self.postgres.acquire().await?;
        let uncounted = query(sql)
            .bind(vec![sku.to_owned()])
            .named("stock_reservations");
        Ok(!uncounted.fetch_all(connection).await?.is_empty())
    }

    async fn row(&self, sku: &str) -> Result<Option<StockRow>, StoreError> {
        let mut connection = self.postgres.acquire().await?;
        let row = read::row(&mut connection, sku);
        self.postgres.timed("stock_row", row).await
    }

    async fn rows(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        let connection = self.postgres.acquire().await?;
        Ok(pipeline::levels(&skus).fetch_all(connection).await?)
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
            let mut tx = self.sales.begin_with_reads().await?;
            let rows = read::lock_rows(&skus, None).fetch_all(&mut tx).await?;
            tx.rollback().await?;
            read::existing_rows(&rows)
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
        Ok(read::by_id(tx.postgres()?, &[id]).await?.pop())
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
        let bundles = query_scalar(read::BUNDLES_OF).bind(sku);
        Ok(bundles.fetch_all(tx.postgres()?).await?)
    }

    async fn prune_requests(&self) -> Result<u64, StoreError> {
        let prune = query(PRUNE).execute(self.postgres.pool().for_writes());
        let pruned = self.postgres.timed("stock_prune", prune).await;
        pruned.map_err(StoreError::of_commit)
    }

    async fn audit(&self, limit: u32) -> Result<Vec<Finding>, StoreError> {
        let mut tx = self.postgres.begin_with_reads().await?;
        // The audit reads all rows, and the settings of the connection are meant for requests.
        tx.allow_long_work().await?;
        let rows: Vec<(String, String, String)> = query_as(AUDIT)
            .bind(i64::from(limit))
            .fetch_all(&mut tx)
            .await?;
        tx.rollback().await?;
        rows.into_iter().map(finding).collect()
    }
}
