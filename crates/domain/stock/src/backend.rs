//! The interface to the database, with one implementation for each backend.

#[cfg(test)]
pub(crate) mod plans;
pub(crate) mod postgres;
pub(crate) mod sqlite;
pub(crate) mod stored;

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::postgres::PgQuery;
use stanchion_store::query::Row;
use stanchion_store::{StoreError, Transaction, Tx};

use crate::audit::{Breach, Finding};
use crate::command::Batch;
use crate::decide::{Plan, View};
use crate::history::{History, LastCount, PastMovement};
use crate::model::{FormerSku, LedgerEntry, MovementKind, Outcome, Reservation, StockRow};

pub use crate::decide::Known;

/// The storage interface behind [`Stock`](crate::Stock), implemented for SQLite and PostgreSQL.
///
/// An implementation writes each [`Plan`] in one transaction, and returns after the commit. To
/// avoid deadlocks, it locks stock rows in SKU order, and then reservations in id order. It calls
/// [`Reservation::follow_renames`] on every reservation that it returns.
///
/// After [`StoreError::CommitUnknown`], the write may have succeeded, so the caller must look it
/// up. After any other error, nothing was stored. [`StoreError::Conflict`] and
/// [`StoreError::Unavailable`] can be retried. [`StoreError::Duplicate`] means that the reservation
/// id or idempotency key is already stored, by another call or by an attempt whose response was
/// lost.
#[async_trait]
pub trait StockStore: Send + Sync + fmt::Debug {
    /// Reads the values that a batch needs, without locks.
    async fn view(&self, batch: &Batch) -> Result<View, StoreError>;

    /// Reads only the stored outcomes of the batch's idempotency keys, without the rest of the
    /// [view](StockStore::view).
    async fn outcomes(&self, batch: &Batch) -> Result<Vec<Known>, StoreError> {
        Ok(self.view(batch).await?.known)
    }

    /// Writes a plan. Fails with [`StoreError::Conflict`] if a row or a reservation does not have
    /// the expected version, if a [restocked](Plan::restocked) location is gone or has changed, or
    /// if an [uncounted](Plan::uncounted) SKU is counted by now.
    async fn apply(&self, plan: Plan) -> Result<(), StoreError>;

    /// Locks a batch's rows and reservations, decides it with [`crate::decide::decide`], and writes
    /// the plan. It uses the caller's transaction if there is one, and otherwise its own.
    async fn decide(
        &self,
        tx: Option<&mut dyn Transaction>,
        batch: Batch,
    ) -> Result<Vec<Outcome>, StoreError>;

    /// Like [`StockStore::decide`], but only if the caller's locking statement returns a row; see
    /// [`Stock::change_behind`](crate::Stock::change_behind).
    #[doc(hidden)]
    async fn decide_behind(
        &self,
        _tx: &mut Tx,
        _lock: PgQuery,
        _batch: Batch,
    ) -> Result<Option<Vec<Outcome>>, StoreError> {
        Err(StoreError::Config("this call needs PostgreSQL".to_owned()))
    }

    /// Locks these SKUs and their products' previous ones, before the caller starts to track their
    /// stock.
    ///
    /// It waits for writes that assume the SKUs are [uncounted](Plan::uncounted), and blocks new
    /// ones until the caller's transaction ends. The default does nothing, which suits a database
    /// with one writer at a time.
    async fn lock_switches(
        &self,
        _tx: &mut dyn Transaction,
        _skus: &[String],
    ) -> Result<(), StoreError> {
        Ok(())
    }

    /// Whether two transactions can write different rows at the same time. A busy queue then
    /// decides two batches at once.
    fn has_concurrent_writers(&self) -> bool {
        false
    }

    /// Returns how long the last decision waited for its row locks, and clears that value. Returns
    /// `None` if no other server is competing for the rows.
    ///
    /// After a wait, the queue delays its next batch to collect more commands.
    fn take_lock_wait(&self) -> Option<Duration> {
        None
    }

    /// Tries to reserve a batch's only line with a single conditional statement.
    ///
    /// This fast path applies if the SKU is counted, has units only at the default location, and
    /// stays above its low-stock threshold. `None` means that nothing was changed, and the caller
    /// must use [`StockStore::decide`].
    async fn take(&self, _batch: &Batch) -> Result<Option<Reservation>, StoreError> {
        Ok(None)
    }

    /// Returns whether a SKU is sold without tracking its stock. The default implementation returns
    /// an error.
    async fn is_uncounted(&self, _sku: &str) -> Result<bool, StoreError> {
        Err(cannot_list())
    }

    /// Reads the row of a SKU.
    async fn row(&self, sku: &str) -> Result<Option<StockRow>, StoreError>;

    /// Reads the rows of those SKUs that have one, in any order. The default reads one after
    /// another.
    async fn rows(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        let mut rows = Vec::new();
        for sku in &skus {
            rows.extend(self.row(sku).await?);
        }
        Ok(rows)
    }

    /// Reads up to `limit` rows that sort after a SKU, in SKU order. The default implementation
    /// returns an error.
    async fn rows_after(&self, _sku: &str, _limit: u32) -> Result<Vec<StockRow>, StoreError> {
        Err(cannot_list())
    }

    /// Reads up to `limit` of a SKU's movements before a version, newest first. The default
    /// implementation returns an error.
    async fn movements(
        &self,
        _sku: &str,
        _before: i64,
        _limit: u32,
    ) -> Result<Vec<LedgerEntry>, StoreError> {
        Err(cannot_list())
    }

    /// Reads reservations without locks, in the caller's transaction if there is one. The default
    /// implementation returns an error.
    async fn reservations(
        &self,
        _tx: Option<&mut dyn Transaction>,
        _scan: ReservationScan,
    ) -> Result<Vec<Reservation>, StoreError> {
        Err(cannot_list())
    }

    /// Locks the rows of these SKUs, waiting if necessary, and reads them.
    async fn rows_under_lock(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError>;

    /// Finds the rows that another transaction has locked or may be about to add, without waiting.
    /// Fails if the database has no row locks.
    async fn locked_by_others(&self, skus: Vec<String>) -> Result<Vec<RowLock>, StoreError>;

    /// Reads a reservation, in the caller's transaction if there is one.
    async fn reservation(
        &self,
        tx: Option<&mut dyn Transaction>,
        id: Uuid,
    ) -> Result<Option<Reservation>, StoreError>;

    /// Finds held reservations that have expired by the database's clock, in the order of expiry
    /// and id. May leave out those that another server is ending. A reservation whose stored lines
    /// cannot be read has no lines.
    async fn due(&self, search: DueSearch) -> Result<Vec<Reservation>, StoreError>;

    /// Lists up to 100 previous SKUs of the product that currently has this SKU, the latest first.
    /// The default suits a database without renames.
    async fn former_skus(&self, _sku: &str) -> Result<Vec<FormerSku>, StoreError> {
        Ok(Vec::new())
    }

    /// Finds when the last cart that holds units of this SKU expires, in the caller's transaction.
    ///
    /// It searches only the 10,000 held reservations that expire last, so with more of them the
    /// result can be too late, but never too early. The default suits a database that cannot join a
    /// caller's transaction.
    async fn held_until(
        &self,
        _tx: &mut dyn Transaction,
        _sku: &str,
    ) -> Result<Option<Timestamp>, StoreError> {
        Ok(None)
    }

    /// Lists the SKUs of the bundles that contain a SKU, in order. The default implementation
    /// returns an error.
    async fn bundles_of(
        &self,
        _tx: &mut dyn Transaction,
        _sku: &str,
    ) -> Result<Vec<String>, StoreError> {
        Err(cannot_list())
    }

    /// Deletes expired idempotency keys with their outcomes, and returns how many it deleted.
    async fn prune_requests(&self) -> Result<u64, StoreError>;

    /// Recomputes the ledger. Returns up to `limit` broken invariants.
    async fn audit(&self, limit: u32) -> Result<Vec<Finding>, StoreError>;
}

/// A search for expired reservations.
#[derive(Clone, Debug, Default)]
pub struct DueSearch {
    /// Largest number of reservations.
    pub limit: u32,
    /// Cursor: the expiry and id of the last reservation on the previous page.
    pub after: (Timestamp, Uuid),
    /// SKUs that another client has locked. Reservations with one of them are left out.
    pub except: Vec<String>,
}

/// A query for a bounded number of reservations. Each kind is served by an existing index.
#[derive(Clone, Debug)]
pub enum ReservationScan {
    /// The reservations with these ids, in any order.
    Ids(Vec<Uuid>),
    /// A range of reservations by descending id.
    Newest {
        /// If it is set, only reservations with exactly this reference are returned.
        reference: Option<String>,
        /// Cursor: the id of the last reservation on the previous page.
        after: Uuid,
        /// Largest number of reservations.
        limit: u32,
    },
    /// A page of the reservations whose reference matches a search, by descending id.
    Matching {
        /// Text to find anywhere in a reference, ignoring ASCII case.
        text: String,
        /// How many reservations to search for `text` in each of three groups: the newest ones, the
        /// newest confirmed ones, and the held ones.
        window: u32,
        /// Complete references that also match outside of the `window`, however old the reservation
        /// is.
        spellings: [String; 3],
        /// Cursor: the id of the last reservation on the previous page.
        after: Uuid,
        /// Largest number of reservations.
        limit: u32,
    },
    /// A range of held reservations, by descending expiry and id.
    Held {
        /// Cursor: the expiry and id of the last reservation on the previous page.
        after: (Timestamp, Uuid),
        /// Largest number of reservations.
        limit: u32,
    },
    /// A range of confirmed reservations, by the time of their confirmation and their id.
    Confirmed {
        /// Cursor: the confirmation time and id of the last reservation on the previous page.
        after: (Timestamp, Uuid),
        /// Whether the order is descending.
        is_newest_first: bool,
        /// Largest number of reservations.
        limit: u32,
    },
}

/// A row lock of another transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowLock {
    /// The SKU of the row.
    pub sku: String,
    /// Id of the transaction that holds the lock, if it is known. The row is then treated as locked
    /// until that transaction ends, and otherwise only briefly.
    pub holder: Option<i64>,
}

/// A row or a reservation is not in the state that the plan expects.
fn conflict() -> StoreError {
    StoreError::Conflict("a concurrent writer changed the row".to_owned())
}

fn cannot_list() -> StoreError {
    StoreError::Config("this database cannot list its stock".to_owned())
}

pub(crate) fn movement_kind(name: String) -> Result<MovementKind, StoreError> {
    serde_json::from_value(name.into()).map_err(corrupt)
}

/// Adds a row of the statement for histories.
fn extend_history(history: &mut History, row: &Row<'_>) -> Result<(), StoreError> {
    history.last = LastCount {
        counted_at: row.optional_time("counted_at")?,
        stopped_at: row.optional_time("stopped_at")?,
    };
    if let Some(recorded_at) = row.optional_time("recorded_at")? {
        history.movements.push(PastMovement {
            recorded_at,
            occurred_at: row.time("occurred_at")?,
            moved: row.get("moved")?,
            unapplied: row.get("unapplied")?,
            shipped: row.get("shipped")?,
        });
    }
    Ok(())
}

fn known_key() -> StoreError {
    StoreError::Duplicate("the idempotency key has an outcome".to_owned())
}

pub(crate) fn corrupt(what: impl fmt::Display) -> StoreError {
    StoreError::Corrupt(what.to_string())
}

fn finding((breach, subject, detail): (String, String, String)) -> Result<Finding, StoreError> {
    let breach = Breach::parse(&breach).ok_or_else(|| corrupt(breach))?;
    Ok(Finding {
        breach,
        subject,
        detail,
    })
}
