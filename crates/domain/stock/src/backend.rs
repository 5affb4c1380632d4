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

/// A database for the ledger.
///
/// A [`Plan`] is written in one transaction, and the call returns after the commit. Rows are locked in the order of their
/// SKUs, and after them reservations in the order of their ids. Every reservation is returned after [`Reservation::follow_renames`].
///
/// After [`StoreError::CommitUnknown`] the effect may exist and has to be looked up. After every other error nothing was
/// stored: [`StoreError::Conflict`] and [`StoreError::Unavailable`] allow a retry, and [`StoreError::Duplicate`] means that
/// another call or a lost one stored an effect with the same id or key.
#[async_trait]
pub trait StockStore: Send + Sync + fmt::Debug {
    /// Reads the values that a batch needs, without locks.
    async fn view(&self, batch: &Batch) -> Result<View, StoreError>;

    /// Reads only the stored outcomes of a [view](StockStore::view).
    async fn outcomes(&self, batch: &Batch) -> Result<Vec<Known>, StoreError> {
        Ok(self.view(batch).await?.known)
    }

    /// Writes a plan. Fails with [`StoreError::Conflict`] if a row or a reservation does not have the expected version, if
    /// a [restocked](Plan::restocked) location is gone or has changed, or if an [uncounted](Plan::uncounted) SKU is counted by now.
    async fn apply(&self, plan: Plan) -> Result<(), StoreError>;

    /// Locks the rows and reservations of a batch, decides it with [`crate::decide::decide`] and writes the plan: in the caller's
    /// transaction, or in one of its own.
    async fn decide(
        &self,
        tx: Option<&mut dyn Transaction>,
        batch: Batch,
    ) -> Result<Vec<Outcome>, StoreError>;

    /// Decides a batch for [`Stock::change_behind`](crate::Stock::change_behind).
    #[doc(hidden)]
    async fn decide_behind(
        &self,
        _tx: &mut Tx,
        _lock: PgQuery,
        _batch: Batch,
    ) -> Result<Option<Vec<Outcome>>, StoreError> {
        Err(StoreError::Config("this call needs PostgreSQL".to_owned()))
    }

    /// Waits for the writes that rely on these SKUs being [uncounted](Plan::uncounted), and makes later ones wait for the caller's
    /// transaction. The default is for databases with one writer at a time.
    async fn lock_switches(
        &self,
        _tx: &mut dyn Transaction,
        _skus: &[String],
    ) -> Result<(), StoreError> {
        Ok(())
    }

    /// Whether two transactions can write different rows at the same time. A busy queue then decides two batches at once.
    fn has_concurrent_writers(&self) -> bool {
        false
    }

    /// Returns, once, how long the last decision has waited for its locks; `None` if no other server competes for its rows. The queue then
    /// starts its next batch later, with more commands.
    fn take_lock_wait(&self) -> Option<Duration> {
        None
    }

    /// Reserves the single line of a batch with one conditional statement, if it is counted, has units only at the default location, and
    /// stays above the low-stock threshold. `None` means that nothing was changed, and that [`StockStore::decide`] has to decide the batch.
    async fn take(&self, _batch: &Batch) -> Result<Option<Reservation>, StoreError> {
        Ok(None)
    }

    /// Returns whether a SKU is sold without counting. The default is an error.
    async fn is_uncounted(&self, _sku: &str) -> Result<bool, StoreError> {
        Err(cannot_list())
    }

    /// Reads the row of a SKU.
    async fn row(&self, sku: &str) -> Result<Option<StockRow>, StoreError>;

    /// Reads the rows of those SKUs that have one, in any order. The default reads one after another.
    async fn rows(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError> {
        let mut rows = Vec::new();
        for sku in &skus {
            rows.extend(self.row(sku).await?);
        }
        Ok(rows)
    }

    /// Reads up to `limit` rows after a SKU, in the order of their SKUs. The default is an error.
    async fn rows_after(&self, _sku: &str, _limit: u32) -> Result<Vec<StockRow>, StoreError> {
        Err(cannot_list())
    }

    /// Reads up to `limit` movements of a SKU below a version, newest first. The default is an error.
    async fn movements(
        &self,
        _sku: &str,
        _before: i64,
        _limit: u32,
    ) -> Result<Vec<LedgerEntry>, StoreError> {
        Err(cannot_list())
    }

    /// Reads reservations without locks, in the caller's transaction if there is one. The default is an error.
    async fn reservations(
        &self,
        _tx: Option<&mut dyn Transaction>,
        _scan: ReservationScan,
    ) -> Result<Vec<Reservation>, StoreError> {
        Err(cannot_list())
    }

    /// Waits for the locks of rows, and reads the rows under them.
    async fn rows_under_lock(&self, skus: Vec<String>) -> Result<Vec<StockRow>, StoreError>;

    /// Finds the rows that another transaction has locked or may be about to add, without waiting. Fails if the database has
    /// no row locks.
    async fn locked_by_others(&self, skus: Vec<String>) -> Result<Vec<RowLock>, StoreError>;

    /// Reads a reservation, in the caller's transaction if there is one.
    async fn reservation(
        &self,
        tx: Option<&mut dyn Transaction>,
        id: Uuid,
    ) -> Result<Option<Reservation>, StoreError>;

    /// Finds held reservations that have expired by the database's clock, in the order of expiry and id. May leave out those
    /// that another server is ending. A reservation whose stored lines cannot be read has no lines.
    async fn due(&self, search: DueSearch) -> Result<Vec<Reservation>, StoreError>;

    /// Lists up to 100 previous SKUs of the product that has a SKU now, the latest first. The default is for databases without renames.
    async fn former_skus(&self, _sku: &str) -> Result<Vec<FormerSku>, StoreError> {
        Ok(Vec::new())
    }

    /// Finds the time at which the last held reservation with units of this SKU expires, in the caller's transaction. If there are more than
    /// 10,000 later reservations, it returns a later time. The default is for databases without shared transactions.
    async fn held_until(
        &self,
        _tx: &mut dyn Transaction,
        _sku: &str,
    ) -> Result<Option<Timestamp>, StoreError> {
        Ok(None)
    }

    /// Lists the SKUs of the bundles that contain a SKU, in order. The default is an error.
    async fn bundles_of(
        &self,
        _tx: &mut dyn Transaction,
        _sku: &str,
    ) -> Result<Vec<String>, StoreError> {
        Err(cannot_list())
    }

    /// Deletes expired outcomes of keyed requests. Returns their number.
    async fn prune_requests(&self) -> Result<u64, StoreError>;

    /// Recomputes the ledger. Returns up to `limit` broken invariants.
    async fn audit(&self, limit: u32) -> Result<Vec<Finding>, StoreError>;
}

/// A search for expired reservations.
#[derive(Clone, Debug, Default)]
pub struct DueSearch {
    /// Largest number of reservations.
    pub limit: u32,
    /// Expiry and id of the last reservation before the result.
    pub after: (Timestamp, Uuid),
    /// SKUs that another client has locked. Reservations with one of them are left out.
    pub except: Vec<String>,
}

/// A bounded set of reservations that an existing index finds.
#[derive(Clone, Debug)]
pub enum ReservationScan {
    /// The reservations with these ids, in any order.
    Ids(Vec<Uuid>),
    /// A range of reservations by descending id.
    Newest {
        /// The reference of all reservations in the range.
        reference: Option<String>,
        /// The last reservation before the range.
        after: Uuid,
        /// Largest number of reservations.
        limit: u32,
    },
    /// A range of the reservations that a search for a reference finds, by descending id.
    Matching {
        /// The text whose ASCII letters are compared without regard to case. It can be any part of a reference.
        text: String,
        /// Number of the newest reservations, of the newest confirmed ones and of the held ones in which to look for it.
        window: u32,
        /// Whole references that match at any age.
        spellings: [String; 3],
        /// The last reservation before the range.
        after: Uuid,
        /// Largest number of reservations.
        limit: u32,
    },
    /// A range of held reservations, by descending expiry and id.
    Held {
        /// Expiry and id of the last reservation before the range.
        after: (Timestamp, Uuid),
        /// Largest number of reservations.
        limit: u32,
    },
    /// A range of confirmed reservations, by the time of their confirmation and their id.
    Confirmed {
        /// Time and id of the last reservation before the range.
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
    /// A number that identifies the transaction, if it is known. The row then counts as locked until this transaction ends,
    /// and otherwise for a moment.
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
