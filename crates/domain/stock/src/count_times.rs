//! The times of a SKU's last counts, for a caller that takes a count back.
//!
//! Three tents ship at 9:00, a wrong file sets the stock at 10:00, and the merchant undoes it. The
//! shipment is reported at noon. If the shelf still seemed to be counted at 10:00, the three tents
//! would stay on sale. So the earlier time returns with the earlier quantity.

use std::collections::BTreeMap;

use stanchion_kernel::Timestamp;
use stanchion_store::query::{Query, Row};
use stanchion_store::{StoreError, Tx};

use crate::{Stock, StockRow};

pub(crate) const READ: &str =
    "SELECT location, counted_at FROM stanchion_stock.last_counts WHERE sku = $1 AND epoch = $2";
const REPLACE: &str = "INSERT INTO stanchion_stock.last_counts (sku, epoch, location, counted_at)
    VALUES ($1, $2, $3, timestamptz 'epoch' + $4)
    ON CONFLICT (sku, epoch, location) DO UPDATE SET counted_at = excluded.counted_at";

/// The time of the last count, by location. The Unix epoch stands for a location that was never
/// counted.
pub type CountTimes = BTreeMap<String, Timestamp>;

impl Stock {
    /// Overwrites when SKUs were last counted at the given locations, even with earlier times, for
    /// example to undo a count. Returns the previous times of each. The transaction must have
    /// locked the rows.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn replace_count_times(
        &self,
        changes: &[(&StockRow, &CountTimes)],
        tx: &mut Tx,
    ) -> Result<Vec<CountTimes>, StoreError> {
        let rows: Vec<_> = changes.iter().map(|(row, _)| *row).collect();
        let stored = read(&rows, tx).await?;
        let mut writes = Vec::new();
        let mut previous = Vec::new();
        for (&(row, times), current) in changes.iter().zip(stored) {
            let mut replaced = CountTimes::new();
            for (location, time) in times {
                let write = Query::new("stock_count_times", REPLACE)
                    .bind(row.sku.clone())
                    .bind(row.epoch)
                    .bind(location.clone())
                    .bind_duration(time.since(Timestamp::default()));
                writes.push(write);
                let before = current.get(location).copied().unwrap_or_default();
                replaced.insert(location.clone(), before);
            }
            previous.push(replaced);
        }
        Query::run_all_in(writes, tx, |_| Ok(())).await?;
        Ok(previous)
    }
}

/// Reads when each SKU was last counted at each location, ignoring counts under its previous SKUs.
/// The transaction must have locked the rows.
pub(crate) async fn read(rows: &[&StockRow], tx: &mut Tx) -> Result<Vec<CountTimes>, StoreError> {
    let queries = rows
        .iter()
        .map(|row| {
            Query::new("stock_count_times", READ)
                .bind(row.sku.clone())
                .bind(row.epoch)
        })
        .collect();
    let found = Query::run_all_in(queries, tx, read_time).await?;
    Ok(found
        .into_iter()
        .map(|times| times.into_iter().collect())
        .collect())
}

pub(crate) fn read_time(row: &Row<'_>) -> Result<(String, Timestamp), StoreError> {
    let time = row.optional_time("counted_at")?;
    Ok((row.get("location")?, time.unwrap_or_default()))
}
