//! The prices that shoppers have paid for a variant.
//!
//! A trigger keeps the regular price and the sale whenever an edit replaces them. The changes of
//! the paid price are derived from these periods. A sale that started and ended while no server was
//! running thus appears with its exact times, and a new variant costs no row.

use std::time::Duration;

use serde::Serialize;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError};
use utoipa::ToSchema;

use crate::model::price::amount_at;
use crate::query::fingerprint;
use crate::row::read_sale;
use crate::sql::statement;
use crate::{Catalog, CatalogError, LAST_TIME, Market, Money, Sale};

static CURRENT: Statement = statement(
    "variant_prices",
    "SELECT regular_price, sale_price, sale_starts_at, sale_ends_at, currency, created_at, updated_at, now() AS read_at
    FROM stanchion_catalog.variants WHERE id = $1",
);
pub(crate) static PREVIOUS: Statement =
    statement("variant_former_prices", include_str!("previous.sql"));
/// Number of previous periods that a page reads. Each has at most three changes.
const PERIODS: u16 = 100;
/// Number of changes on a page of a market's prices.
const MARKET_CHANGES: usize = 300;
pub(super) const TICK: Duration = Duration::from_micros(1);

/// A page of a variant's price history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct PriceHistory {
    /// Up to 300 changes, newest first. The oldest one is the price with which the variant was
    /// created.
    pub items: Vec<PriceChange>,
    /// `cursor` for the next page; `null` on the last page. Even an empty page can have a
    /// successor.
    pub next_cursor: Option<String>,
}

/// A change of the price that shoppers pay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct PriceChange {
    /// Time of the edit, of the start or end of a sale, or of the change to the market.
    #[schema(value_type = String, format = DateTime)]
    pub changed_at: Timestamp,
    /// The price from then on.
    #[serde(flatten)]
    pub price: Money,
}

/// The time between two edits of a variant's prices. It begins where the previous one ends.
#[derive(Clone, Copy)]
pub(super) struct Period {
    pub(super) regular_price: i64,
    pub(super) sale: Option<Sale>,
    pub(super) until: Timestamp,
}

/// A variant's current prices.
struct Current {
    period: Period,
    currency: String,
    created_at: Timestamp,
    updated_at: Timestamp,
}

impl Catalog {
    /// Reads a page of the changes of a variant's price.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`], [`CatalogError::InvalidCursor`], or [`CatalogError::Store`].
    pub async fn price_history(
        &self,
        id: Uuid,
        cursor: Option<&str>,
    ) -> Result<PriceHistory, CatalogError> {
        let current = self.current_prices(id).await?;
        let (mut periods, until) = match self.read_cursor::<Timestamp>(id.as_bytes(), cursor)? {
            Some(until) => (Vec::new(), until),
            // An edit may have followed since the variant was read.
            None => (vec![current.period], current.updated_at),
        };
        let previous = PREVIOUS
            .query()
            .bind(id)
            .bind_duration(until.since(Timestamp::default()))
            .bind(i64::from(PERIODS));
        let mut previous = previous.read(&self.store, Period::read).await?;
        // A restored variant starts again, because its last price before the deletion has no row.
        previous.retain(|period| period.until >= current.created_at);
        let next = previous.get(usize::from(PERIODS) - 1);
        let next_cursor = next.map(|period| self.cursors.write(id.as_bytes(), &period.until));
        periods.extend(previous);
        let created_at = next_cursor.is_none().then_some(current.created_at);
        let change = |(changed_at, amount)| PriceChange {
            changed_at,
            price: Money::new(amount, &current.currency),
        };
        Ok(PriceHistory {
            items: changes(&periods, created_at)
                .into_iter()
                .map(change)
                .collect(),
            next_cursor,
        })
    }

    /// Like [`Catalog::price_history`], in a market and in its currency. A time in which the
    /// variant had no price there has no item.
    pub async fn market_price_history(
        &self,
        id: Uuid,
        market: &Market,
        cursor: Option<&str>,
    ) -> Result<PriceHistory, CatalogError> {
        let found = self.variant(id).await?.ok_or(CatalogError::NotFound)?;
        // Without its entries, the variant would seem to have converted prices.
        if found.is_unreadable
            && let Some(product) = self.product(found.variant.product_id).await?
        {
            self.check_readable(&product)?;
        }
        let current = self.current_prices(id).await?;
        let fingerprint = fingerprint(&(id, &market.key));
        let until = self.read_cursor::<Timestamp>(&fingerprint, cursor)?;
        let mut variant = found.variant;
        variant.reprice(current.period.until.saturating_sub(TICK));
        let market = self.with_previous_values(market).await?;
        let timeline = self.whole_timeline(&variant, current.created_at).await?;
        let items: Vec<PriceChange> = timeline
            .changes(&market, &current.currency, until.unwrap_or(LAST_TIME))
            .take(MARKET_CHANGES)
            .map(|(changed_at, amount)| PriceChange {
                changed_at,
                price: Money::new(amount, &market.fields.currency),
            })
            .collect();
        let next_cursor = items
            .get(MARKET_CHANGES - 1)
            .map(|last| self.cursors.write(&fingerprint, &last.changed_at));
        Ok(PriceHistory { items, next_cursor })
    }

    async fn current_prices(&self, id: Uuid) -> Result<Current, CatalogError> {
        let mut rows = CURRENT
            .query()
            .bind(id)
            .read(&self.store, Current::read)
            .await?;
        rows.pop().ok_or(CatalogError::NotFound)
    }
}

impl Current {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            period: Period {
                regular_price: row.get("regular_price")?,
                sale: read_sale(row)?,
                until: row.time("read_at")?.saturating_add(TICK),
            },
            currency: row.get("currency")?,
            created_at: row.time("created_at")?,
            updated_at: row.time("updated_at")?,
        })
    }
}

impl Period {
    pub(super) fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            regular_price: row.get("regular_price")?,
            sale: read_sale(row)?,
            until: row.time("replaced_at")?,
        })
    }

    fn amount_at(&self, time: Timestamp) -> i64 {
        amount_at(self.regular_price, self.sale, time)
    }
}

/// Lists the times and new amounts of consecutive periods, both newest first. Without `created_at`,
/// the start of the last period is unknown, so it is left to the next page.
fn changes(periods: &[Period], created_at: Option<Timestamp>) -> Vec<(Timestamp, i64)> {
    let mut changes = Vec::new();
    for (at, period) in periods.iter().enumerate() {
        let previous = periods.get(at + 1);
        let Some(start) = previous.map(|previous| previous.until).or(created_at) else {
            break;
        };
        let boundaries = period
            .sale
            .into_iter()
            .flat_map(|sale| [sale.ends_at, sale.starts_at])
            .flatten()
            .filter(|time| start < *time && *time < period.until);
        for time in boundaries.chain([start]) {
            let before = if time == start {
                previous
            } else {
                Some(period)
            };
            let amount = period.amount_at(time);
            if before.is_none_or(|before| before.amount_at(time.saturating_sub(TICK)) != amount) {
                changes.push((time, amount));
            }
        }
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn period(regular_price: i64, sale: Option<(i64, i64, i64)>, until: i64) -> Period {
        let sale = sale.map(|(price, start, end)| Sale {
            price,
            starts_at: Some(Timestamp::from_micros(start)),
            ends_at: Some(Timestamp::from_micros(end)),
        });
        Period {
            regular_price,
            sale,
            until: Timestamp::from_micros(until),
        }
    }

    #[test]
    fn only_changes_of_the_paid_price_are_listed() {
        let periods = [
            // The next sale has not started yet.
            period(1_100, Some((500, 200, 300)), 100),
            // The regular price rises during the sale.
            period(1_100, Some((700, 30, 60)), 70),
            period(1_000, Some((700, 30, 60)), 40),
            period(1_000, None, 20),
        ];
        let list = |created_at: Option<i64>| -> Vec<_> {
            let found = changes(&periods, created_at.map(Timestamp::from_micros));
            let plain = |(time, amount): (Timestamp, i64)| (time.as_micros(), amount);
            found.into_iter().map(plain).collect()
        };
        assert_eq!(list(Some(10)), [(60, 1_100), (30, 700), (10, 1_000)]);
        assert_eq!(list(None), [(60, 1_100), (30, 700)]);
    }
}
