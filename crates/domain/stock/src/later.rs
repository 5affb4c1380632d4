//! A summary of the ledger after a version, by which a caller can tell whether an earlier change is
//! still safe to take back.

use serde_json::json;
use stanchion_kernel::Timestamp;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError, Tx};

pub(crate) const LATER: &str = "SELECT
    (SELECT max(counted_at) FROM stanchion_stock.last_counts WHERE sku = $1 AND location {in texts $3}) AS counted_at,
    EXISTS (
        SELECT 1 FROM stanchion_stock.stock_movements
        WHERE sku = $1 AND version > $2 AND kind = 'counted' AND coalesce(location, 'default') {in texts $3}
        GROUP BY coalesce(location, 'default') HAVING sum(on_hand_delta) <> 0
    ) AS is_recounted,
    EXISTS (SELECT 1 FROM stanchion_stock.opening_balances WHERE sku = $1 AND version > $2) AS is_incomplete,
    min(occurred_at) AS occurred_at,
    count(unapplied_delta) AS unapplied,
    count(*) FILTER (WHERE on_hand_delta > 0) AS arrivals,
    count(limit_delta) AS new_limits
    FROM stanchion_stock.stock_movements WHERE sku = $1 AND version > $2";

/// A summary of what has happened to a SKU since a given version, to decide whether a change can
/// still be undone.
///
/// It covers every product that has had the SKU. `counted_at` and `is_recounted` refer to the
/// requested locations, and the other fields to all locations.
#[derive(Clone, Copy, Debug, Default)]
pub struct LaterMovements {
    /// The time of the last count, even if it changed nothing and so left no movement.
    pub counted_at: Option<Timestamp>,
    /// Whether counts and corrections have changed a quantity. A count and the correction that
    /// undoes it cancel out.
    pub is_recounted: bool,
    /// Whether the [retention](crate::Retention) has already removed some of these movements.
    pub is_incomplete: bool,
    /// The earliest [`occurred_at`](crate::Movement::occurred_at) of these movements.
    pub occurred_at: Option<Timestamp>,
    /// Number of movements that did not change `on_hand` by their full amount, because a count
    /// already included them or `on_hand` reached 0.
    pub unapplied: i64,
    /// Number of movements that have added units.
    pub arrivals: i64,
    /// Number of changes of the backorder limit.
    pub new_limits: i64,
}

/// The part of a SKU's ledger that [`LaterMovements`] summarizes.
#[derive(Clone, Debug)]
pub struct LedgerTail<'a> {
    /// The SKU.
    pub sku: &'a str,
    /// The version after which the part begins.
    pub version: i64,
    /// The codes of the locations whose counts matter.
    pub locations: Vec<&'a str>,
}

impl LaterMovements {
    /// Returns a summary for each of the `tails`, without taking a lock.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn read(store: &Store, tails: &[LedgerTail<'_>]) -> Result<Vec<Self>, StoreError> {
        let rows = Query::read_all(queries(tails), store, convert).await?;
        Ok(rows.into_iter().flatten().collect())
    }

    /// Like [`LaterMovements::read`], in a transaction. A summary stays valid while that
    /// transaction holds the lock on its SKU's row.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn read_in(tx: &mut Tx, tails: &[LedgerTail<'_>]) -> Result<Vec<Self>, StoreError> {
        let rows = Query::run_all_in(queries(tails), tx, convert).await?;
        Ok(rows.into_iter().flatten().collect())
    }
}

/// Each query is an aggregate, and so returns exactly one row.
fn queries(tails: &[LedgerTail<'_>]) -> Vec<Query> {
    tails
        .iter()
        .map(|tail| {
            Query::new("stock_later_movements", LATER)
                .bind(tail.sku.to_owned())
                .bind(tail.version)
                .bind(json!(tail.locations).to_string())
        })
        .collect()
}

fn convert(row: &Row<'_>) -> Result<LaterMovements, StoreError> {
    Ok(LaterMovements {
        counted_at: row.optional_time("counted_at")?,
        is_recounted: row.get("is_recounted")?,
        is_incomplete: row.get("is_incomplete")?,
        occurred_at: row.optional_time("occurred_at")?,
        unapplied: row.get("unapplied")?,
        arrivals: row.get("arrivals")?,
        new_limits: row.get("new_limits")?,
    })
}
