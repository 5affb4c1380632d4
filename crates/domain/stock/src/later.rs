//! A summary of the ledger after a version, by which a caller can tell whether an earlier change is still safe to take back.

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

/// The movements of a SKU after one of its versions, under all products that have had the SKU. The counts are those at the requested
/// locations, and everything else is from all locations.
#[derive(Clone, Copy, Debug, Default)]
pub struct LaterMovements {
    /// The time of the last count. A count that changes nothing has no movement.
    pub counted_at: Option<Timestamp>,
    /// Whether counts and corrections have changed a quantity. A count and the correction that undoes it cancel out.
    pub is_recounted: bool,
    /// Whether the [retention](crate::Retention) has removed some of them.
    pub is_incomplete: bool,
    /// The earliest time at which a report says that its units moved.
    pub occurred_at: Option<Timestamp>,
    /// Number of movements that were not applied in full, because a count had seen them or they have stopped at 0.
    pub unapplied: i64,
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
    pub async fn read(
        store: &Store,
        sku: &str,
        version: i64,
        locations: &[&str],
    ) -> Result<Self, StoreError> {
        let mut rows = query(sku, version, locations).read(store, convert).await?;
        Ok(rows.pop().unwrap_or_default())
    }

    /// Reads them in a transaction. They stay the same if that has locked the SKU's row.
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
