//! The low-stock threshold of SKUs that have none of their own.
//!
//! Each row has a copy of it. A sale therefore reads nothing but its rows, and the level of a row changes only with its version, which is
//! what the change feed announces. In return, a new default has to be copied to all rows.

use std::time::Duration;

use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};

use crate::error::{Invalid, StockError};
use crate::model::{MAX_ON_HAND, StockRow};
use crate::stock::Stock;

pub(crate) const VALUE: &str = "SELECT low_stock FROM stanchion_stock.settings WHERE id = 1";
const GET: &str =
    "SELECT low_stock, version, is_applied, coalesce(recheck_at <= now(), false) AS is_due
    FROM stanchion_stock.settings WHERE id = 1";
const SET: &str = "INSERT INTO stanchion_stock.settings AS s (id, low_stock, version, is_applied, recheck_at) VALUES (1, $1, 1, false, now() + $2)
    ON CONFLICT (id) DO UPDATE SET low_stock = excluded.low_stock, version = s.version + 1, is_applied = false, recheck_at = excluded.recheck_at
    WHERE s.low_stock <> excluded.low_stock";
const FINISH: &str = "UPDATE stanchion_stock.settings SET is_applied = true, recheck_at = CASE WHEN $2 THEN NULL ELSE recheck_at END
    WHERE id = 1 AND version = $1";

/// Number of rows in a transaction. Buyers of these SKUs wait for it.
const CHUNK: u32 = 200;
/// Time after a change at which the rows are checked again. A transaction that has read the old default may add its row in between.
const RECHECK_DELAY: Duration = Duration::from_secs(60);

/// The default low-stock threshold in a database with the tables of [`MIGRATIONS`](crate::MIGRATIONS). Cheap to clone.
#[derive(Clone, Debug)]
pub struct DefaultThreshold {
    store: Store,
    stock: Stock,
}

/// The state of a [`DefaultThreshold`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Threshold {
    /// Largest number of available units that is announced as low.
    pub low_stock: i64,
    /// Whether it has reached the existing SKUs.
    pub is_applied: bool,
    version: i64,
    is_recheck_due: bool,
}

impl DefaultThreshold {
    /// Opens the default of the `stock` in a store.
    #[must_use]
    pub fn new(store: &Store, stock: &Stock) -> Self {
        Self {
            store: store.clone(),
            stock: stock.clone(),
        }
    }

    /// Reads the default, which is 0 until it is set.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn get(&self) -> Result<Threshold, StockError> {
        let stored = Query::new("stock_default_threshold", GET).read(&self.store, threshold);
        Ok(stored.await?.pop().unwrap_or(Threshold {
            low_stock: 0,
            is_applied: true,
            version: 0,
            is_recheck_due: false,
        }))
    }

    /// Stores a new default. New SKUs get it at once, and existing ones from [`DefaultThreshold::apply`].
    ///
    /// # Errors
    /// [`StockError::Invalid`] or [`StockError::Store`].
    pub async fn set(&self, low_stock: i64) -> Result<(), StockError> {
        if !(0..=MAX_ON_HAND).contains(&low_stock) {
            return Err(Invalid::Threshold.into());
        }
        let set = Query::new("stock_set_default_threshold", SET)
            .bind(low_stock)
            .bind_duration(RECHECK_DELAY);
        Ok(set.execute(&self.store).await?)
    }

    /// Copies a changed default to the SKUs that follow it. Each gets a movement, and is announced if its level changes.
    ///
    /// Call it every few seconds: it costs one read if there is nothing to do. It can be cancelled, and several servers can run it at the
    /// same time. Rows that another client has locked are left to the next call.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn apply(&self) -> Result<(), StockError> {
        let default = self.get().await?;
        if default.is_applied && !default.is_recheck_due {
            return Ok(());
        }
        let is_outdated = |row: &StockRow| {
            !row.has_own_low_stock
                && row.components.is_empty()
                && row.low_stock != default.low_stock
        };
        let mut after = String::new();
        let mut is_complete = true;
        loop {
            let rows = self.stock.rows_after(&after, CHUNK).await?;
            let Some(last) = rows.last() else { break };
            after.clone_from(&last.sku);
            let outdated: Vec<_> = rows
                .into_iter()
                .filter(is_outdated)
                .map(|row| row.sku)
                .collect();
            if !outdated.is_empty() {
                is_complete &= self.stock.copy_default_threshold(outdated).await?;
            }
        }
        if is_complete {
            // The version keeps a newer default from being marked as applied.
            let finish = Query::new("stock_finish_default_threshold", FINISH)
                .bind(default.version)
                .bind(default.is_recheck_due);
            finish.execute(&self.store).await?;
        }
        Ok(())
    }
}

fn threshold(row: &Row<'_>) -> Result<Threshold, StoreError> {
    Ok(Threshold {
        low_stock: row.get("low_stock")?,
        is_applied: row.get("is_applied")?,
        version: row.get("version")?,
        is_recheck_due: row.get("is_due")?,
    })
}
