//! What sells, what the stock is worth, and what to reorder.
//!
//! The reports join the catalog with the totals of [`SalesTotals`], so their time does not grow
//! with the number of orders. Most of them read every variant, without locks.

pub(crate) mod items;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Pacer, Timestamp, Uuid};
use stanchion_stock::{Calendar, Day, RATE_DAYS, SalesTotals};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};
use tokio::sync::Semaphore;
use tracing::Instrument as _;

use self::items::{BestSeller, DailySales, Item, Reorder, StockTotals, StockValue, Unsold};

/// Joins the files of a statement.
macro_rules! statement {
    ($($file:literal),+) => {
        concat!($(include_str!(concat!("reports/", $file, ".sql"))),+)
    };
}

const SHOP_SALES: &str = "SELECT day, sold, returned FROM stanchion_stock.daily_sales
    WHERE sku = '' AND epoch = 0 AND day BETWEEN $1 AND $2";
const PRODUCT_SALES: &str = statement!("skus", "daily");
const BEST_SELLERS: &str = statement!("skus", "best_sellers", "page");
const UNSOLD: &str = concat!(
    statement!("skus", "parts", "unsold"),
    ", paged AS (\n",
    statement!("page"),
    ")\n",
    statement!("last_sale")
);
const STOCK_VALUE: &str = statement!("skus", "values", "stock_value", "page");
const STOCK_TOTALS: &str = statement!("skus", "values", "stock_totals");
const REORDER: &str = statement!("demand", "parts", "missed", "reorder", "page");

/// Time for which a report waits for its turn.
const MAX_WAIT: Duration = Duration::from_secs(10);

/// The reports of a shop.
pub(crate) struct Reports {
    store: Store,
    pub(crate) totals: SalesTotals,
    /// One for each statement that reads all variants, so that reports cannot take the connections
    /// that checkout needs.
    turns: Arc<Semaphore>,
    pacer: Pacer,
}

/// The part of a report that a caller wants.
pub(crate) struct Part {
    /// Whether it includes variants that shoppers cannot see.
    pub has_inactive: bool,
    pub after: Position,
    /// Largest number of items.
    pub limit: i64,
}

/// The place of an item in a report.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Position {
    place: i64,
    sku: String,
    /// The time of the first page. Rates change with the time, which would reorder the items
    /// between two pages.
    pub now: Timestamp,
}

impl Position {
    /// The place before the first item.
    pub(crate) fn start(now: Timestamp) -> Self {
        Self {
            place: i64::MIN,
            sku: String::new(),
            now,
        }
    }
}

/// The items of a [`Part`].
pub(crate) struct Listed<T> {
    pub items: Vec<T>,
    /// Number of items in the whole report.
    pub total: i64,
    /// The place of the last item, if more follow.
    pub next: Option<Position>,
}

impl Reports {
    pub(crate) fn new(store: &Store, pacer: Pacer) -> Self {
        let turns = if store.config().max_connections < 8 {
            1
        } else {
            2
        };
        Self {
            store: store.clone(),
            totals: SalesTotals::new(store),
            turns: Arc::new(Semaphore::new(turns)),
            pacer,
        }
    }

    /// Returns each day from `first` to `last`, for the shop or for a product and whether its
    /// inactive variants count.
    pub(crate) async fn sales(
        &self,
        (first, last): (Day, Day),
        product: Option<(Uuid, bool)>,
    ) -> Result<Vec<DailySales>, StoreError> {
        let query = match product {
            None => Query::new("report_sales", SHOP_SALES)
                .bind(first.0)
                .bind(last.0),
            Some((id, has_inactive)) => Query::new("report_product_sales", PRODUCT_SALES)
                .bind(has_inactive)
                .bind(first.0)
                .bind(last.0)
                .bind(id),
        };
        let convert =
            |row: &Row<'_>| Ok((row.get("day")?, (row.get("sold")?, row.get("returned")?)));
        let rows = query.read(&self.store, convert).await?;
        let found: HashMap<i64, (i64, i64)> = rows.into_iter().collect();
        let days = (first.0..=last.0).map(|day| {
            let (sold, returned) = found.get(&day).copied().unwrap_or_default();
            DailySales {
                date: Day(day),
                sold,
                returned,
            }
        });
        Ok(days.collect())
    }

    pub(crate) async fn best_sellers(
        &self,
        part: &Part,
        (first, last): (Day, Day),
    ) -> Result<Listed<BestSeller>, StoreError> {
        let query = part.query("report_best_sellers", BEST_SELLERS);
        self.list(part, query.bind(first.0).bind(last.0)).await
    }

    pub(crate) async fn unsold(
        &self,
        part: &Part,
        calendar: &Calendar,
        days: u32,
    ) -> Result<Listed<Unsold>, StoreError> {
        let today = calendar.day_of(part.after.now);
        let period = Duration::from_hours(24 * u64::from(days));
        let query = part
            .query("report_unsold", UNSOLD)
            .bind(today.0 - i64::from(days))
            .bind_duration(period)
            .bind(part.after.now.saturating_sub(period).as_millis() / 1_000);
        self.list(part, query).await
    }

    pub(crate) async fn stock_values(
        &self,
        part: &Part,
        only_without_cost: bool,
    ) -> Result<Listed<StockValue>, StoreError> {
        let query = part.query("report_stock_value", STOCK_VALUE);
        self.list(part, query.bind(only_without_cost)).await
    }

    pub(crate) async fn stock_totals(&self) -> Result<StockTotals, StoreError> {
        let query = Query::new("report_stock_totals", STOCK_TOTALS).bind(true);
        let mut rows = self.read_in_turn(query, StockTotals::read).await?;
        Ok(rows.pop().unwrap_or_default())
    }

    /// Lists what to order so that the stock lasts for this number of days.
    pub(crate) async fn reorder(
        &self,
        part: &Part,
        calendar: &Calendar,
        days: u32,
    ) -> Result<Listed<Reorder>, StoreError> {
        let today = calendar.day_of(part.after.now);
        let first = Day(today.0 - RATE_DAYS);
        let query = part
            .query("report_reorder", REORDER)
            .bind(i64::from(days))
            .bind(part.after.now.as_millis() / 1_000)
            .bind(today.0)
            .bind(calendar.start_of(first))
            .bind(first.0);
        self.list(part, query).await
    }

    async fn list<T: Item>(&self, part: &Part, query: Query) -> Result<Listed<T>, StoreError> {
        let convert = |row: &Row<'_>| {
            let place = (row.get("place")?, row.lossy_text("sku")?);
            Ok((T::read(row)?, place, row.get("total")?))
        };
        let mut rows = self.read_in_turn(query, convert).await?;
        let has_more = i64::try_from(rows.len()).is_ok_and(|found| found > part.limit);
        rows.truncate(rows.len() - usize::from(has_more));
        let last = rows.last();
        let next = last
            .filter(|_| has_more)
            .map(|(_, (place, sku), _)| Position {
                place: *place,
                sku: sku.clone(),
                now: part.after.now,
            });
        Ok(Listed {
            total: last.map_or(0, |(_, _, total)| *total),
            next,
            items: rows.into_iter().map(|(item, ..)| item).collect(),
        })
    }

    /// The database goes on with a statement whose client has gone, so the statement keeps the turn
    /// in a task of its own.
    async fn read_in_turn<T: Send + 'static>(
        &self,
        query: Query,
        convert: fn(&Row<'_>) -> Result<T, StoreError>,
    ) -> Result<Vec<T>, StoreError> {
        let turn = tokio::time::timeout(MAX_WAIT, Arc::clone(&self.turns).acquire_owned());
        let Ok(Ok(turn)) = turn.await else {
            return Err(StoreError::Busy("too many reports are waiting"));
        };
        let store = self.store.clone();
        let paced_turn = self.pacer.turn().await;
        let read = async move {
            let _turns = (turn, paced_turn);
            query.read(&store, convert).await
        };
        let rows = tokio::spawn(read.in_current_span()).await;
        rows.map_err(|error| StoreError::Unavailable(error.to_string()))?
    }
}

impl Part {
    /// Starts a query with the parameters of `skus.sql` and `page.sql`. It reads one more item, to
    /// see whether this is the last page.
    fn query(&self, name: &'static str, sql: &'static str) -> Query {
        Query::new(name, sql)
            .bind(self.has_inactive)
            .bind(self.after.place)
            .bind(self.after.sku.clone())
            .bind(self.limit.saturating_add(1))
    }
}

#[cfg(test)]
mod tests {
    use stanchion_store::query::for_sqlite;
    use stanchion_testkit::SqliteFile;

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn sqlite_looks_up_the_days_that_a_report_needs() {
        let file = SqliteFile::temporary();
        let store = Store::connect(&file.url()).await.unwrap();
        for migrations in [stanchion_catalog::MIGRATIONS, stanchion_stock::MIGRATIONS] {
            store.prepare(migrations, true).await.unwrap();
        }
        for sql in [SHOP_SALES, PRODUCT_SALES, BEST_SELLERS, UNSOLD, REORDER] {
            let plan = file.plan(for_sqlite(sql));
            // These two are intermediate results, for which an automatic index is SQLite's hash
            // join.
            let builds_index_of_table = plan.lines().any(|step| {
                step.contains("AUTOMATIC")
                    && !step.starts_with("SEARCH components ")
                    && !step.starts_with("SEARCH missed ")
            });
            assert!(
                plan.contains("USING PRIMARY KEY (sku=? AND epoch=?") && !builds_index_of_table,
                "{plan}"
            );
        }
        let plan = file.plan(for_sqlite(PRODUCT_SALES));
        assert!(!plan.contains("SCAN"), "{plan}");
    }
}
