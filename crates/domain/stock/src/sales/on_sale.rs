//! For how long each SKU was on sale.
//!
//! A mug that sells 20 units in two days, and is then sold out for five, has a demand of ten a day
//! and not of three. So a rate of sales divides by the time on sale, which the ledger knows.
//! Reading the ledger for each report would be too slow, so we keep the result of the last
//! [`RATE_DAYS`] days on sale, however long ago they were. A best seller that has been sold out for
//! months then still has its rate.

use std::collections::{BTreeMap, HashMap};

use serde_json::json;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError};

use super::calendar::seconds;
use super::{Calendar, Day, SalesProgress};
use crate::retention::MIN_RETENTION;

/// Number of days in stock over which a SKU's sales rate is measured. Four weeks give each weekday
/// the same weight.
pub const RATE_DAYS: i64 = 28;
/// Largest number of days that are kept for a SKU which is on sale only for moments.
const MAX_DAYS: u8 = 90;
/// Age in days from which on no further movements are read. Only the first run meets such old ones.
const HORIZON_DAYS: i64 = 366;
const DAY_SECONDS: i64 = 86_400;
/// Number of stock rows or movements in one read.
const PAGE: u16 = 500;

const LAST_OF_PAGE: &str = "SELECT max(sku) AS sku
    FROM (SELECT sku FROM stanchion_stock.stock WHERE sku > $1 ORDER BY sku LIMIT $2) AS page";
const SMALLEST_SALES: &str = include_str!("smallest_sales.sql");
const CHANGED: &str = include_str!("changed_stock.sql");
pub(super) const MOVEMENTS: &str = include_str!("movements.sql");
const SAVE: &str = include_str!("save_times.sql");

/// The recent periods in which a SKU was on sale. Times are seconds since 1970.
#[derive(Debug, Default, PartialEq, Eq)]
struct TimeOnSale {
    /// The seconds of finished periods for each day. A day's key is its first second on sale, which
    /// no time zone changes.
    days: BTreeMap<i64, i64>,
    /// The start of the current period; `None` while the SKU is sold out.
    since: Option<i64>,
}

impl TimeOnSale {
    /// Records the state from a time on.
    fn set(&mut self, at: i64, is_on_sale: bool, calendar: &Calendar) {
        if is_on_sale {
            self.since.get_or_insert(at);
        } else if let Some(since) = self.since.take() {
            let start = since.max(at - i64::from(MAX_DAYS) * DAY_SECONDS);
            for day in calendar.day_of_second(start).0..=calendar.day_of_second(at).0 {
                let from = calendar.start_of(Day(day)).max(start);
                let to = calendar.start_of(Day(day + 1)).min(at);
                let same_day = self
                    .days
                    .keys()
                    .next_back()
                    .copied()
                    .filter(|first| calendar.day_of_second(*first).0 == day);
                *self.days.entry(same_day.unwrap_or(from)).or_default() += (to - from).max(0);
            }
        }
    }

    /// Drops the oldest days that a rate does not need. It drops only whole days, because the sales
    /// are counted by days.
    fn trim(&mut self, now: i64) {
        let mut total = self.seconds() + self.since.map_or(0, |since| now - since);
        while let Some((_, oldest)) = self.days.first_key_value()
            && (total - oldest >= RATE_DAYS * DAY_SECONDS || self.days.len() > MAX_DAYS.into())
        {
            total -= oldest;
            self.days.pop_first();
        }
    }

    fn seconds(&self) -> i64 {
        self.days.values().sum()
    }

    fn first_second(&self) -> Option<i64> {
        self.days.keys().next().copied().or(self.since)
    }
}

/// The numbers that decide whether a SKU is on sale. Carts are ignored: they hold the last unit
/// only for minutes.
#[derive(Clone, Copy)]
struct Supply {
    unsold: i64,
    backorder_limit: i64,
    /// The current one, because the ledger does not record it.
    safety_stock: i64,
    /// The fewest units that a customer buys. The last wheel is of no use if wheels sell only in a
    /// kit that needs two.
    smallest_sale: i64,
}

impl Supply {
    fn is_on_sale(self) -> bool {
        if self.backorder_limit > 0 {
            self.unsold + self.backorder_limit >= self.smallest_sale
        } else {
            self.unsold - self.safety_stock >= self.smallest_sale
        }
    }
}

/// A stock row with movements that have not been read.
struct Changed {
    sku: String,
    version: i64,
    /// The last movement that was read, or that belongs to an earlier product.
    known_version: i64,
    first_sku: String,
    first_epoch: i64,
    supply: Supply,
    time: TimeOnSale,
}

struct Movement {
    version: i64,
    at: i64,
    unsold_delta: i64,
    limit_delta: i64,
}

pub(super) async fn trace(store: &Store, progress: &SalesProgress) -> Result<(), StoreError> {
    let smallest_sales = Query::new("sales_smallest", SMALLEST_SALES)
        .read(store, |row| Ok((row.lossy_text("sku")?, row.get("units")?)))
        .await?;
    let smallest_sales: HashMap<String, i64> = smallest_sales.into_iter().collect();
    let mut after = String::new();
    loop {
        let last = Query::new("sales_stock_page", LAST_OF_PAGE)
            .bind(after.clone())
            .bind(i64::from(PAGE))
            .read(store, |row| row.get::<Option<String>>("sku"))
            .await?;
        let Some(last) = last.into_iter().flatten().next() else {
            return Ok(());
        };
        let mut page = Query::new("sales_changed_stock", CHANGED)
            .bind(after)
            .bind(last.clone())
            .read(store, changed)
            .await?;
        for row in &mut page {
            if let Some(units) = smallest_sales.get(&row.sku) {
                row.supply.smallest_sale = *units;
            }
        }
        if !page.is_empty() {
            update(store, page, progress).await?;
        }
        after = last;
    }
}

/// Each row is saved with the version that it describes. If it replaces a newer one of another
/// server, the next run reads the gap again.
async fn update(
    store: &Store,
    page: Vec<Changed>,
    progress: &SalesProgress,
) -> Result<(), StoreError> {
    let calendar = &progress.calendar;
    let mut rows = Vec::new();
    for mut row in page {
        for (at, is_on_sale) in states(store, &row, progress).await?.into_iter().rev() {
            row.time.set(at, is_on_sale, calendar);
        }
        row.time.trim(seconds(progress.now));
        rows.push(json!([
            row.first_sku,
            row.first_epoch,
            row.sku,
            row.version,
            row.time.since,
            json!(row.time.days).to_string(),
            row.time.seconds(),
            row.time.first_second(),
        ]));
    }
    Query::new("sales_save_times", SAVE)
        .bind(json!(rows).to_string())
        .execute(store)
        .await
}

/// Undoes the new movements one by one, and returns the times from which the SKU was on sale or
/// sold out, the latest first.
async fn states(
    store: &Store,
    row: &Changed,
    progress: &SalesProgress,
) -> Result<Vec<(i64, bool)>, StoreError> {
    let horizon = seconds(progress.now) - HORIZON_DAYS * DAY_SECONDS;
    let mut states: Vec<(i64, bool)> = Vec::new();
    let mut supply = row.supply;
    let mut version = row.version;
    while version > row.known_version {
        let page = Query::new("sales_movements", MOVEMENTS)
            .bind(row.sku.clone())
            .bind(row.known_version)
            .bind(version)
            .bind(i64::from(PAGE))
            .read(store, movement)
            .await?;
        if page.is_empty() {
            // The retention has removed the others, so the last of them was at least this old.
            let removed_at = seconds(progress.now.saturating_sub(MIN_RETENTION));
            let at = states
                .last()
                .map_or(removed_at, |(at, _)| removed_at.min(*at));
            states.push((at, supply.is_on_sale()));
            break;
        }
        for movement in page {
            let is_on_sale = supply.is_on_sale();
            states.pop_if(|(_, later)| *later == is_on_sale);
            states.push((movement.at, is_on_sale));
            if movement.at < horizon {
                return Ok(states);
            }
            supply.unsold -= movement.unsold_delta;
            supply.backorder_limit -= movement.limit_delta;
            version = movement.version - 1;
        }
    }
    Ok(states)
}

fn changed(row: &Row<'_>) -> Result<Changed, StoreError> {
    let days: Option<String> = row.get("days")?;
    Ok(Changed {
        sku: row.lossy_text("sku")?,
        version: row.get("version")?,
        known_version: row.get("known_version")?,
        first_sku: row.lossy_text("first_sku")?,
        first_epoch: row.get("first_epoch")?,
        supply: Supply {
            unsold: row.get("unsold")?,
            backorder_limit: row.get("backorder_limit")?,
            safety_stock: row.get("safety_stock")?,
            smallest_sale: 1,
        },
        time: TimeOnSale {
            days: days
                .and_then(|days| serde_json::from_str(&days).ok())
                .unwrap_or_default(),
            since: row.get("since")?,
        },
    })
}

fn movement(row: &Row<'_>) -> Result<Movement, StoreError> {
    Ok(Movement {
        version: row.get("version")?,
        at: seconds(row.time("moved_at")?),
        unsold_delta: row.get("unsold_delta")?,
        limit_delta: row.get("limit_delta")?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600;

    fn time_of(periods: impl IntoIterator<Item = (i64, i64)>, now: i64) -> TimeOnSale {
        let calendar = Calendar::named("UTC").unwrap();
        let mut time = TimeOnSale::default();
        for (start, end) in periods {
            time.set(start, true, &calendar);
            time.set(end, false, &calendar);
        }
        time.trim(now);
        time
    }

    #[test]
    fn a_period_is_split_at_midnight() {
        let time = time_of([(22 * HOUR, 49 * HOUR), (50 * HOUR, 52 * HOUR)], 60 * HOUR);
        let days = [
            (22 * HOUR, 2 * HOUR),
            (24 * HOUR, 24 * HOUR),
            (48 * HOUR, 3 * HOUR),
        ];
        assert_eq!(time.days, days.into());
    }

    #[test]
    fn the_last_weeks_on_sale_stay_however_old_they_are() {
        let time = time_of([(0, 400 * DAY_SECONDS + HOUR)], 900 * DAY_SECONDS);
        assert_eq!(time.seconds(), RATE_DAYS * DAY_SECONDS + HOUR);
        assert_eq!(time.first_second(), Some((400 - RATE_DAYS) * DAY_SECONDS));
    }

    #[test]
    fn short_periods_cannot_pile_up() {
        let periods = (0..500).map(|day| (day * DAY_SECONDS, day * DAY_SECONDS + 1));
        let time = time_of(periods, 500 * DAY_SECONDS);
        assert_eq!(time.days.len(), usize::from(MAX_DAYS));
    }
}
