//! A summary of the ledger after a version, by which a caller can tell whether an earlier change is still safe to take back.

use stanchion_kernel::Timestamp;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError, Tx};

pub(crate) const LATER: &str = "SELECT
    (SELECT max(CASE WHEN counted_at = stopped_at THEN shelf_counted_at ELSE counted_at END)
        FROM stanchion_stock.last_counts WHERE sku = $1) AS counted_at,
    EXISTS (SELECT 1 FROM stanchion_stock.opening_balances WHERE sku = $1 AND version > $2) AS is_incomplete,
    count(*) FILTER (WHERE kind = 'counted') AS counts,
    count(*) FILTER (WHERE occurred_at IS NOT NULL OR unapplied_delta IS NOT NULL) AS late_reports,
    count(*) FILTER (WHERE on_hand_delta > 0) AS arrivals,
    count(limit_delta) AS new_limits
    FROM stanchion_stock.stock_movements WHERE sku = $1 AND version > $2";

/// The movements of a SKU after one of its versions, at all locations and under all products that have had the SKU.
#[derive(Clone, Copy, Debug, Default)]
pub struct LaterMovements {
    /// The time of the SKU's last count. A count that changes nothing has no movement.
    pub counted_at: Option<Timestamp>,
    /// Whether the [retention](crate::Retention) has removed some of them.
    pub is_incomplete: bool,
    /// Number of counts and corrections.
    pub counts: i64,
    /// Number of reports that were backdated, or have stopped at 0.
    pub late_reports: i64,
    /// Number of movements that have added units.
    pub arrivals: i64,
    /// Number of changes of the backorder limit.
    pub new_limits: i64,
}

impl LaterMovements {
    /// Reads them without a lock.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn read(store: &Store, sku: &str, version: i64) -> Result<Self, StoreError> {
        let mut rows = query(sku, version).read(store, convert).await?;
        Ok(rows.pop().unwrap_or_default())
    }

    /// Reads them in a transaction. They stay the same if that has locked the SKU's row.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn read_in(tx: &mut Tx, sku: &str, version: i64) -> Result<Self, StoreError> {
        let mut rows = query(sku, version).run_in(tx, convert).await?;
        Ok(rows.pop().unwrap_or_default())
    }
}

fn query(sku: &str, version: i64) -> Query {
    Query::new("stock_later_movements", LATER)
        .bind(sku.to_owned())
        .bind(version)
}

fn convert(row: &Row<'_>) -> Result<LaterMovements, StoreError> {
    Ok(LaterMovements {
        counted_at: row.optional_time("counted_at")?,
        is_incomplete: row.get("is_incomplete")?,
        counts: row.get("counts")?,
        late_reports: row.get("late_reports")?,
        arrivals: row.get("arrivals")?,
        new_limits: row.get("new_limits")?,
    })
}
