//! What has sold on each day, and for how long each SKU was on sale. Reports are built from these
//! two.
//!
//! The daily totals come from the orders, because the ledger has no movement for an untracked
//! variant, for a bundle, or for a return that was not restocked. A sale writes nothing for them.
//! Instead, each order remembers what it has added to the totals, and as of which version. An index
//! lists the orders whose version has risen since, and [`SalesTotals::update`] adds the difference.
//! So the orders from before the first run count too.

mod calendar;
mod on_sale;
mod tally;

use jiff::tz::TimeZone;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};

pub use self::calendar::{Calendar, Day};
pub use self::on_sale::RATE_DAYS;
use crate::backend::corrupt;
use crate::error::{Invalid, StockError};

const PROGRESS: &str = include_str!("sales/progress.sql");
/// Repeating the current time zone changes nothing.
const SET_TIME_ZONE: &str =
    "INSERT INTO stanchion_stock.sales_settings AS s (id, time_zone, redate_after) VALUES (1, $1, $2)
    ON CONFLICT (id) DO UPDATE SET time_zone = excluded.time_zone, redate_after = excluded.redate_after
    WHERE s.time_zone <> excluded.time_zone";
const IDS: &str = "SELECT id FROM stanchion_stock.reservations WHERE id > $1 ORDER BY id LIMIT $2";
const ADVANCE: &str = "UPDATE stanchion_stock.sales_settings SET redate_after = $3
    WHERE time_zone = $1 AND redate_after = $2";

/// The statements that run all the time, each with the index that it has to use on PostgreSQL.
#[cfg(test)]
pub(crate) const INDEXED: [(&str, &str); 7] = [
    (PROGRESS, "reservations_untallied"),
    (IDS, "reservations_pkey"),
    (tally::IN_RANGE, "reservations_pkey"),
    (tally::UNTALLIED, "reservations_untallied"),
    (tally::FIRST_SKUS, "former_skus_by_present"),
    (tally::SAVE, "reservations_pkey"),
    (on_sale::MOVEMENTS, "stock_movements_pkey"),
];

/// Number of orders in one transaction. A shipment of one of them waits for it.
const BATCH: u16 = 200;

/// Daily sales totals for each SKU, computed from the orders. The database needs the tables of
/// [`MIGRATIONS`](crate::MIGRATIONS). Cheap to clone.
#[derive(Clone, Debug)]
pub struct SalesTotals(Store);

/// How up to date the [`SalesTotals`] are.
#[derive(Clone, Debug)]
pub struct SalesProgress {
    /// The time zone in which the shop's days begin.
    pub calendar: Calendar,
    /// The time of the read, by the database's clock.
    pub now: Timestamp,
    /// Number of orders with changes that the totals lack, up to 1,000.
    pending_orders: i64,
    /// The earliest confirmation time among the orders whose changes are not in the totals yet.
    pub oldest_pending: Option<Timestamp>,
    redate_after: Option<Uuid>,
}

impl SalesProgress {
    /// Returns a lower bound on the number of orders whose changes are not in the totals yet. It is
    /// 0 only if the totals are up to date.
    #[must_use]
    pub fn pending_orders(&self) -> i64 {
        self.pending_orders.max(self.redate_after.is_some().into())
    }
}

impl SalesTotals {
    /// Opens the totals of a store.
    #[must_use]
    pub fn new(store: &Store) -> Self {
        Self(store.clone())
    }

    /// Reads the time zone, and how many orders still have to be added to the totals.
    ///
    /// # Errors
    /// Those of the database.
    pub async fn progress(&self) -> Result<SalesProgress, StoreError> {
        let mut rows = Query::new("sales_progress", PROGRESS)
            .read(&self.0, progress)
            .await?;
        rows.pop().ok_or_else(|| corrupt("a count has no row"))
    }

    /// Sets the IANA time zone in which days begin, such as `Europe/Berlin`.
    /// [`SalesTotals::update`] then reassigns past sales to the new days, except for orders that
    /// the retention has already deleted.
    ///
    /// # Errors
    /// [`StockError::Invalid`] or [`StockError::Store`].
    pub async fn set_time_zone(&self, name: &str) -> Result<(), StockError> {
        let calendar = Calendar::named(name).ok_or(Invalid::TimeZone)?;
        let set = Query::new("sales_set_time_zone", SET_TIME_ZONE)
            .bind(calendar.time_zone().to_owned())
            .bind(Uuid::nil());
        Ok(set.execute(&self.0).await?)
    }

    /// Adds the changes of up to 200 orders to the totals, the newest first. Returns the number of
    /// rows that it has worked on.
    ///
    /// Call it about once a second, and sooner after a large result. It costs one read if there is
    /// nothing to do. It can be canceled, and several servers can run it at the same time.
    ///
    /// # Errors
    /// Those of the database.
    pub async fn update(&self) -> Result<usize, StoreError> {
        let progress = self.progress().await?;
        let mut rows = 0;
        if progress.pending_orders > 0 {
            let orders = tally::untallied(&self.0).await?;
            rows += tally::count(&self.0, &orders, &progress).await?;
        }
        if let Some(after) = progress.redate_after
            && progress.pending_orders < i64::from(BATCH)
        {
            rows += self.redate(&progress, after).await?;
        }
        Ok(rows)
    }

    /// Records when each SKU has sold out or come back in stock since the last call, so that sales
    /// rates can leave out the time without stock. It reads all stock rows, and the new movements.
    ///
    /// Call it a few times an hour. It can be canceled, and several servers can run it at the same
    /// time.
    ///
    /// # Errors
    /// Those of the database.
    pub async fn trace_times_on_sale(&self) -> Result<(), StoreError> {
        on_sale::trace(&self.0, &self.progress().await?).await
    }

    /// Counts the orders among the next reservations again, in the new time zone. If one of them is
    /// locked, the next call repeats them.
    async fn redate(&self, progress: &SalesProgress, after: Uuid) -> Result<usize, StoreError> {
        let ids = Query::new("sales_next_ids", IDS)
            .bind(after)
            .bind(i64::from(BATCH))
            .read(&self.0, |row| row.get::<Uuid>("id"))
            .await?;
        let last = ids.last().copied().unwrap_or(after);
        let orders = tally::in_range(&self.0, after, last).await?;
        if tally::count(&self.0, &orders, progress).await? < orders.len() {
            return Ok(0);
        }
        // A busy shop always has further reservations, but those are newer than the time zone.
        let next = (ids.len() == usize::from(BATCH)).then_some(last);
        Query::new("sales_advance_redate", ADVANCE)
            .bind(progress.calendar.time_zone().to_owned())
            .bind(after)
            .bind(next)
            .execute(&self.0)
            .await?;
        Ok(ids.len())
    }
}

fn progress(row: &Row<'_>) -> Result<SalesProgress, StoreError> {
    let calendar = match row.get::<Option<String>>("time_zone")? {
        Some(name) => Calendar::named(&name)
            .ok_or_else(|| corrupt(format_args!("the time zone `{name}` is unknown")))?,
        None => Calendar(TimeZone::UTC),
    };
    Ok(SalesProgress {
        calendar,
        now: row.time("read_at")?,
        pending_orders: row.get("pending_orders")?,
        oldest_pending: row.optional_time("oldest_at")?,
        redate_after: row.get("redate_after")?,
    })
}
