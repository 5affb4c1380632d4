//! A summary of the ledger after a version, by which a caller can tell whether an earlier change is
//! still safe to take back.

use serde_json::json;
use stanchion_kernel::Timestamp;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError, Tx};

pub(crate) const LATER: &str = "SELECT
    (SELECT max(CASE WHEN counted_at = stopped_at THEN shelf_counted_at ELSE counted_at END)
        FROM stanchion_stock.last_counts WHERE sku = $1 AND location {in texts $3}) AS counted_at,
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

impl LaterMovements {
    /// Summarizes a SKU's movements after `version`, without taking a lock.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn read(
        store: &Store,
        sku: &str,
        version: i64,
        locations: &[&str],
    ) -> Result<Self, StoreError> {
        let mut rows = query(sku, version, locations).read(store, convert).await?;
        Ok(rows.pop().unwrap_or_default())
    }

    /// Like [`LaterMovements::read`], in a transaction. The result stays valid while that
    /// transaction holds the lock on the SKU's row.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn read_in(
        tx: &mut Tx,
        sku: &str,
        version: i64,
        locations: &[&str],
    ) -> Result<Self, StoreError> {
        let mut rows = query(sku, version, locations).run_in(tx, convert).await?;
        Ok(rows.pop().unwrap_or_default())
    }
}

fn query(sku: &str, version: i64, locations: &[&str]) -> Query {
    Query::new("stock_later_movements", LATER)
        .bind(sku.to_owned())
        .bind(version)
        .bind(json!(locations).to_string())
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
