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

pub(crate) const READ: &str = "SELECT location, CASE WHEN counted_at = stopped_at THEN shelf_counted_at ELSE counted_at END AS counted_at
    FROM stanchion_stock.last_counts WHERE sku = $1 AND epoch = $2";
/// `counted_at` is the later one of the two times.
const REPLACE: &str = "INSERT INTO stanchion_stock.last_counts AS c (sku, epoch, location, shelf_counted_at, counted_at)
    VALUES ($1, $2, $3, timestamptz 'epoch' + $4, timestamptz 'epoch' + $4)
    ON CONFLICT (sku, epoch, location) DO UPDATE
    SET shelf_counted_at = excluded.counted_at,
        counted_at = CASE WHEN c.stopped_at > excluded.counted_at THEN c.stopped_at ELSE excluded.counted_at END";

/// The time of the last count, by location. The Unix epoch stands for a location that was never
/// counted.
pub type CountTimes = BTreeMap<String, Timestamp>;

impl Stock {
    /// Reads when a SKU was last counted at each location, ignoring counts under its previous SKUs.
    /// The transaction must have locked the row.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn count_times(&self, row: &StockRow, tx: &mut Tx) -> Result<CountTimes, StoreError> {
        let query = Query::new("stock_count_times", READ)
            .bind(row.sku.clone())
            .bind(row.epoch);
        Ok(query.run_in(tx, read_time).await?.into_iter().collect())
    }

    /// Overwrites when a SKU was last counted at these locations, even with earlier times, for
    /// example to undo a count. Returns the previous times. The transaction must have locked the
    /// row.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn replace_count_times(
        &self,
        row: &StockRow,
        times: &CountTimes,
        tx: &mut Tx,
    ) -> Result<CountTimes, StoreError> {
        let current = self.count_times(row, tx).await?;
        let mut replaced = CountTimes::new();
        for (location, time) in times {
            let query = Query::new("stock_count_times", REPLACE)
                .bind(row.sku.clone())
                .bind(row.epoch)
                .bind(location.clone())
                .bind_duration(time.since(Timestamp::default()));
            query.run_in(tx, |_| Ok(())).await?;
            let before = current.get(location).copied().unwrap_or_default();
            replaced.insert(location.clone(), before);
        }
        Ok(replaced)
    }
}

fn read_time(row: &Row<'_>) -> Result<(String, Timestamp), StoreError> {
    let time = row.optional_time("counted_at")?;
    Ok((row.get("location")?, time.unwrap_or_default()))
}
