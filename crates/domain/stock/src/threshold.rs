//! The low-stock threshold and the safety stock of SKUs that have none of their own.
//!
//! Each row has a copy of both. A sale therefore reads nothing but its rows, and the level of a row
//! changes only with its version, which is what the change feed announces. In return, a new default
//! has to be copied to all rows.

use std::time::Duration;

use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};

use crate::error::{Invalid, StockError};
use crate::model::{MAX_ON_HAND, StockRow};
use crate::stock::Stock;

pub(crate) const VALUE: &str =
    "SELECT low_stock, safety_stock FROM stanchion_stock.settings WHERE id = 1";
const GET: &str =
    "SELECT low_stock, safety_stock, version, is_applied, coalesce(recheck_at <= now(), false) AS is_due
    FROM stanchion_stock.settings WHERE id = 1";
/// Repeating a safety stock copies it again, which repairs the rows that the audit finds without
/// it.
const SET: &str = "INSERT INTO stanchion_stock.settings AS s (id, low_stock, safety_stock, version, is_applied, recheck_at)
    VALUES (1, $1, coalesce($3, 0), 1, false, now() + $2)
    ON CONFLICT (id) DO UPDATE SET low_stock = excluded.low_stock, safety_stock = coalesce($3, s.safety_stock),
        version = s.version + 1, is_applied = false, recheck_at = excluded.recheck_at
    WHERE s.low_stock <> excluded.low_stock OR s.safety_stock <> $3 OR ($3 IS NOT NULL AND s.is_applied)";
const FINISH: &str = "UPDATE stanchion_stock.settings SET is_applied = true, recheck_at = CASE WHEN $2 THEN NULL ELSE recheck_at END
    WHERE id = 1 AND version = $1";

/// Number of rows in a transaction. Buyers of these SKUs wait for it.
const CHUNK: u32 = 200;
/// Time after a change at which the rows are checked again. A transaction that has read the old
/// default may add its row in between.
const RECHECK_DELAY: Duration = Duration::from_secs(60);

/// The settings of SKUs that have none of their own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Defaults {
    /// See [`StockRow::low_stock`].
    pub low_stock: i64,
    /// See [`StockRow::safety_stock`].
    pub safety_stock: i64,
}

/// The default low-stock threshold and safety stock in a database with the tables of
/// [`MIGRATIONS`](crate::MIGRATIONS). Cheap to clone.
#[derive(Clone, Debug)]
pub struct DefaultThreshold {
    store: Store,
    stock: Stock,
}

/// The stored defaults, and whether they have been applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Threshold {
    /// The stored values.
    pub defaults: Defaults,
    /// Whether [`DefaultThreshold::apply`] has copied them to all existing SKUs.
    pub is_applied: bool,
    version: i64,
    is_recheck_due: bool,
}

impl DefaultThreshold {
    /// Creates a handle to the defaults of `stock`, which are kept in `store`.
    #[must_use]
    pub fn new(store: &Store, stock: &Stock) -> Self {
        Self {
            store: store.clone(),
            stock: stock.clone(),
        }
    }

    /// Reads the defaults, which are 0 until they are set.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn get(&self) -> Result<Threshold, StockError> {
        let stored = Query::new("stock_default_threshold", GET).read(&self.store, threshold);
        Ok(stored.await?.pop().unwrap_or(Threshold {
            defaults: Defaults::default(),
            is_applied: true,
            version: 0,
            is_recheck_due: false,
        }))
    }

    /// Stores new defaults; `None` keeps the safety stock. New SKUs get them at once, and existing
    /// ones from [`DefaultThreshold::apply`].
    ///
    /// # Errors
    /// [`StockError::Invalid`] or [`StockError::Store`].
    pub async fn set(&self, low_stock: i64, safety_stock: Option<i64>) -> Result<(), StockError> {
        if !(0..=MAX_ON_HAND).contains(&low_stock) {
            return Err(Invalid::Threshold.into());
        }
        if safety_stock.is_some_and(|units| !(0..=MAX_ON_HAND).contains(&units)) {
            return Err(Invalid::SafetyStock.into());
        }
        let set = Query::new("stock_set_default_threshold", SET)
            .bind(low_stock)
            .bind_duration(RECHECK_DELAY)
            .bind(safety_stock);
        Ok(set.execute(&self.store).await?)
    }

    /// Copies changed defaults to all SKUs that have no values of their own. Each gets a movement,
    /// and the change feed announces any change of its level.
    ///
    /// Call it every few seconds: it costs one read if there is nothing to do. It can be canceled,
    /// and several servers can run it at the same time. Rows that another client has locked are
    /// left to the next call.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn apply(&self) -> Result<(), StockError> {
        let default = self.get().await?;
        if default.is_applied && !default.is_recheck_due {
            return Ok(());
        }
        let Defaults {
            low_stock,
            safety_stock,
        } = default.defaults;
        let is_outdated = |row: &StockRow| {
            let has_old_threshold = !row.has_own_low_stock && row.low_stock != low_stock;
            let has_old_safety_stock =
                !row.has_own_safety_stock && row.safety_stock != safety_stock;
            row.components.is_empty() && (has_old_threshold || has_old_safety_stock)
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

pub(crate) fn defaults(row: &Row<'_>) -> Result<Defaults, StoreError> {
    Ok(Defaults {
        low_stock: row.get("low_stock")?,
        safety_stock: row.get("safety_stock")?,
    })
}

fn threshold(row: &Row<'_>) -> Result<Threshold, StoreError> {
    Ok(Threshold {
        defaults: defaults(row)?,
        is_applied: row.get("is_applied")?,
        version: row.get("version")?,
        is_recheck_due: row.get("is_due")?,
    })
}
