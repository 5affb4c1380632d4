//! The lowest price of the 30 days before a sale began, which the EU calls the prior price (Directive 98/6/EC, Article 6a).
//!
//! It is derived on each read from the former prices and the time of publication. Triggers write both, so the result is right even if an
//! older release has made the change.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;
use stanchion_store::query::Row;

use super::history::{Period, TICK};
use crate::sql::{Sql, json};
use crate::{Catalog, LAST_TIME, Money, Variant};

const WINDOW: Duration = Duration::from_hours(30 * 24);
/// Number of former prices at which a read gives up.
const MAX_PERIODS: u16 = 50_000;

pub(crate) static PERIODS: Sql = Sql::new("variant_prior_prices", include_str!("prior.sql"));

/// The lowest price of the 30 days before a sale, by variant id.
pub type PriorPrices = HashMap<Uuid, Money>;

/// A variant with one of its former periods.
struct Found {
    id: Uuid,
    version: i64,
    public_since: Timestamp,
    period: Option<Period>,
}

impl Catalog {
    /// Reads the prior prices of those variants that are on sale, and needs no query if there are none. A variant is missing from the
    /// result if it has not been public since 30 days before its sale began, or if it has been edited since the caller read it.
    pub async fn prior_prices(
        &self,
        mut variants: Vec<&Variant>,
    ) -> Result<PriorPrices, StoreError> {
        variants.retain(|variant| variant.current_sale().is_some());
        if variants.is_empty() {
            return Ok(PriorPrices::new());
        }
        let ids: Vec<Uuid> = variants.iter().map(|variant| variant.id).collect();
        let query = PERIODS
            .query(&self.store)
            .bind(json(&ids))
            .bind_duration(WINDOW)
            .bind(i64::from(MAX_PERIODS));
        let rows = query.read(&self.store, Found::read).await?;
        if rows.len() == usize::from(MAX_PERIODS) {
            tracing::warn!(
                "`lowest_prior_price` is left out, because these variants have too many former prices"
            );
            return Ok(PriorPrices::new());
        }
        let mut found: HashMap<Uuid, Vec<Found>> = HashMap::new();
        for row in rows {
            found.entry(row.id).or_default().push(row);
        }
        let prices = variants.into_iter().filter_map(|variant| {
            let amount = prior_price(variant, found.remove(&variant.id)?)?;
            Some((variant.id, Money::new(amount, &variant.price.currency)))
        });
        Ok(prices.collect())
    }
}

impl Found {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        let has_period = row.optional_time("replaced_at")?.is_some();
        let published_at = row.optional_time("published_at")?.unwrap_or_default();
        Ok(Self {
            id: row.get("id")?,
            version: row.get("version")?,
            public_since: row.time("created_at")?.max(published_at),
            period: has_period.then(|| Period::read(row)).transpose()?,
        })
    }
}

fn prior_price(variant: &Variant, rows: Vec<Found>) -> Option<i64> {
    let public_since = rows
        .first()
        .filter(|row| row.version == variant.edited.version)?
        .public_since;
    let mut periods: Vec<Period> = rows.into_iter().filter_map(|row| row.period).collect();
    periods.push(Period {
        regular_price: variant.fields.regular_price,
        sale: variant.fields.sale,
        until: LAST_TIME,
    });
    periods.sort_by_key(|period| Reverse(period.until));
    lowest_before_sale(&periods, public_since)
}

/// Takes consecutive periods, newest first. The sale of the first one is in effect.
fn lowest_before_sale(periods: &[Period], public_since: Timestamp) -> Option<i64> {
    let start_of = |at: usize| {
        periods
            .get(at + 1)
            .map_or(public_since, |previous| previous.until)
    };
    let mut sale = periods.first()?.sale?;
    let mut began = start_of(0).max(sale.starts_at.unwrap_or_default());
    // An edit of the regular price or of the end date starts a new period, but the sale goes on.
    for (at, period) in periods.iter().enumerate().skip(1) {
        match period.sale {
            Some(earlier)
                if began == period.until
                    && earlier.price == sale.price
                    && earlier.is_in_effect(period.regular_price, began.saturating_sub(TICK)) =>
            {
                sale = earlier;
            }
            _ => break,
        }
        began = start_of(at).max(sale.starts_at.unwrap_or_default());
    }
    let window_start = began.saturating_sub(WINDOW);
    if window_start < public_since {
        return None;
    }
    let mut amounts = Vec::new();
    for (at, period) in periods.iter().enumerate() {
        let overlap = start_of(at).max(window_start)..period.until.min(began);
        // Within a period, the price falls only when its sale starts.
        let times = [
            Some(overlap.start),
            period.sale.and_then(|sale| sale.starts_at),
        ];
        amounts.extend(
            times
                .into_iter()
                .flatten()
                .filter(|time| overlap.contains(time))
                .map(|time| period.amount_at(time)),
        );
    }
    amounts.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Sale;

    fn day(number: i64) -> Timestamp {
        Timestamp::from_micros(number * 86_400_000_000)
    }

    /// Each period has its regular price, its sale's price, start and end, and its own end.
    fn lowest(periods: &[(i64, Option<[i64; 3]>, i64)]) -> Option<i64> {
        let periods = periods.iter().map(|&(regular_price, sale, until)| Period {
            regular_price,
            sale: sale.map(|[price, start, end]| Sale {
                price,
                starts_at: Some(day(start)),
                ends_at: Some(day(end)),
            }),
            until: day(until),
        });
        lowest_before_sale(&periods.collect::<Vec<_>>(), day(0))
    }

    #[test]
    fn the_window_is_the_30_days_before_the_sale() {
        let present = (150, Some([80, 100, 999]), 999);
        assert_eq!(lowest(&[present, (100, None, 71)]), Some(100));
        assert_eq!(lowest(&[present, (100, None, 70)]), Some(150));
        assert_eq!(lowest(&[present, (150, Some([60, 75, 77]), 90)]), Some(60));
        // This sale was canceled before it started.
        assert_eq!(lowest(&[present, (150, Some([60, 95, 97]), 90)]), Some(150));
    }

    #[test]
    fn only_another_sale_price_or_a_pause_begins_a_new_sale() {
        let earlier = (100, Some([80, 50, 70]), 60);
        assert_eq!(
            lowest(&[(120, Some([80, 50, 999]), 999), earlier]),
            Some(100)
        );
        assert_eq!(
            lowest(&[(100, Some([70, 50, 999]), 999), earlier]),
            Some(80)
        );
        assert_eq!(
            lowest(&[(100, Some([80, 61, 999]), 999), earlier]),
            Some(80)
        );
    }

    #[test]
    fn a_shorter_history_gives_no_price() {
        assert_eq!(lowest(&[(100, Some([80, 29, 999]), 999)]), None);
        assert_eq!(lowest(&[(100, Some([80, 30, 999]), 999)]), Some(100));
    }
}
