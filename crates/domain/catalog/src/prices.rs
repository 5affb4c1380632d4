//! The shop's currency, and the passing of sale dates.
//!
//! The price that is paid is a column. The database generates it from the regular price and the
//! sale, as of the row's last write, together with the time at which it will change. When that time
//! has come, one server touches the variant and announces its product like any other change.
//! Nothing is scheduled in memory, so a boundary that passes during downtime, or after a backup was
//! taken, is not missed.
//!
//! Sales in markets are JSON, so the server computes their next date, `markets_change_at`.

pub(crate) mod history;
pub(crate) mod prior;
pub(crate) mod timeline;

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::BoxFuture;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Statement, StoreError, Tx};

pub use history::{PriceChange, PriceHistory};
pub use prior::{PartialPriorPrice, PriorPrice, PriorPrices};
pub use timeline::PriceTimeline;

use crate::model::{currency, next_sale_date};
use crate::row::read_id;
use crate::sql::{json, statement};
use crate::{Catalog, CatalogError, Variant};

pub(crate) static CURRENCY: Statement = statement(
    "shop_currency",
    "SELECT currency FROM stanchion_catalog.shop WHERE id = 1",
);
pub(crate) static FIRST_CURRENCY: Statement = statement(
    "shop_set_currency",
    "INSERT INTO stanchion_catalog.shop (id, currency) VALUES (1, $1) ON CONFLICT DO NOTHING",
);
pub(crate) const LOCK_SHOP: &str = "SELECT currency FROM stanchion_catalog.shop WHERE id = 1
    FOR UPDATE";
const SET_CURRENCY: &str = "INSERT INTO stanchion_catalog.shop (id, currency) VALUES (1, $1)
    ON CONFLICT (id) DO UPDATE SET currency = excluded.currency";
pub(crate) static USED_CURRENCY: Statement = statement(
    "product_currency",
    "SELECT currency FROM stanchion_catalog.variants ORDER BY sku LIMIT 1",
);
pub(crate) static ANY_DUE: Statement =
    statement("product_sale_due", include_str!("prices/any_due.sql"));
pub(crate) static LOCK_DUE: Statement =
    statement("product_lock_due", include_str!("prices/lock_due.sql"));
pub(crate) static REPRICE: Statement =
    statement("product_reprice", include_str!("prices/reprice.sql"));
pub(crate) static SCHEDULE_MARKETS: Statement = statement(
    "product_reprice",
    "UPDATE stanchion_catalog.variants SET markets_change_at = repriced_at + $2 WHERE id {in ids $1}",
);
const NOW: &str = "SELECT now() AS read_at";

impl Catalog {
    /// Reads the ISO 4217 code of the shop's currency; `None` until it is set, which the first
    /// product can do.
    pub async fn currency(&self) -> Result<Option<String>, CatalogError> {
        let query = CURRENCY.query();
        Ok(query.read(&self.store, read_currency).await?.pop())
    }

    /// Sets the shop's currency.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`] for an unknown code, or [`CatalogError::CurrencyInUse`] if
    /// products or markets depend on another.
    pub async fn set_currency(&self, code: &str) -> Result<(), CatalogError> {
        currency::check_known(code)?;
        let mut tx = self.store.begin().await?;
        // This waits for the transactions that create products or markets, because they lock the
        // row.
        let lock = Query::new("shop_lock", LOCK_SHOP);
        let current = lock.run_in(&mut tx, read_currency).await?.pop();
        if let Some(currency) = current.filter(|currency| currency != code)
            && !self.markets_in(&mut tx).await?.is_empty()
        {
            return Err(CatalogError::CurrencyInUse { currency });
        }
        let set = Query::new("shop_set_currency", SET_CURRENCY).bind(code.to_owned());
        set.run_in(&mut tx, |_| Ok(())).await?;
        let used = USED_CURRENCY.query();
        match used.run_in(&mut tx, read_currency).await?.pop() {
            Some(currency) if currency != code => Err(CatalogError::CurrencyInUse { currency }),
            _ => Ok(tx.commit().await?),
        }
    }

    /// Updates the prices of up to 1,000 products in which a sale has started or ended, and returns
    /// the number of those products.
    ///
    /// Each gets one new revision and one entry in the change feed, even if several servers call
    /// this at once. That is not an edit, so the preconditions of editors stay valid. A product
    /// that another client has locked is left for a later call.
    pub async fn apply_sale_dates(&self) -> Result<usize, CatalogError> {
        // Usually nothing is due, and a read does not compete with writers.
        let due = ANY_DUE.query();
        if due.read(&self.store, |_| Ok(())).await?.is_empty() {
            return Ok(0);
        }
        let mut tx = self.store.begin().await?;
        let mut locked = LOCK_DUE.query().run_in(&mut tx, read_id).await?;
        let in_markets = LOCK_DUE.query_with(&["markets"]);
        locked.extend(in_markets.run_in(&mut tx, read_id).await?);
        let reprice = REPRICE.query().bind(json(&locked));
        let repriced = reprice.run_in(&mut tx, Repriced::read).await?;
        if repriced.is_empty() {
            return Ok(0);
        }
        schedule_markets(&mut tx, &repriced).await?;
        let products: Vec<Uuid> = repriced.iter().map(|variant| variant.product_id).collect();
        let revisions = self.touch_all(&mut tx, &products).await?;
        tx.commit().await?;
        Ok(revisions.len())
    }

    /// Sets the `price` of variants by the database's clock, so that it is exact even if
    /// [`Catalog::apply_sale_dates`] is late. It needs no query unless a sale has yet to start or
    /// end.
    pub fn update_prices<'a>(
        &'a self,
        variants: impl Iterator<Item = &'a mut Variant>,
    ) -> BoxFuture<'a, Result<(), CatalogError>> {
        // The future does not contain the iterator, whose closures would keep the caller's future
        // from being `Send`.
        let changing = variants.filter(|variant| variant.awaits_sale_date());
        Box::pin(self.set_exact_prices(changing.collect()))
    }

    async fn set_exact_prices(&self, variants: Vec<&mut Variant>) -> Result<(), CatalogError> {
        if !variants.is_empty() {
            let now = self.database_time().await?;
            for variant in variants {
                variant.reprice(now);
            }
        }
        Ok(())
    }

    /// Reads the clock by which changes get their times.
    pub async fn database_time(&self) -> Result<Timestamp, CatalogError> {
        let query = Query::new("database_time", NOW);
        let mut times = query.read(&self.store, |row| row.time("read_at")).await?;
        Ok(times.pop().unwrap_or_default())
    }
}

/// A variant in which a sale has just started or ended.
struct Repriced {
    id: Uuid,
    product_id: Uuid,
    /// Whether its `markets_change_at` is no longer right.
    is_outdated: bool,
    /// Time until the next sale date in any market.
    next_in: Option<Duration>,
}

impl Repriced {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        // Damaged entries must not hold up other prices. The write that repairs them sets the date
        // again.
        let markets = serde_json::from_str(&row.lossy_text("markets")?).unwrap_or_default();
        let now = row.time("repriced_at")?;
        let next = next_sale_date(&markets, now);
        Ok(Self {
            id: row.get("id")?,
            product_id: row.get("product_id")?,
            is_outdated: next != row.optional_time("markets_change_at")?,
            next_in: next.map(|date| date.since(now)),
        })
    }
}

/// Moves `markets_change_at` to the next date. Sales that start together mostly end together, so
/// this needs few statements.
async fn schedule_markets(tx: &mut Tx, variants: &[Repriced]) -> Result<(), StoreError> {
    let mut groups: BTreeMap<Option<Duration>, Vec<Uuid>> = BTreeMap::new();
    for variant in variants.iter().filter(|variant| variant.is_outdated) {
        groups.entry(variant.next_in).or_default().push(variant.id);
    }
    for (next_in, ids) in groups {
        let schedule = SCHEDULE_MARKETS
            .query()
            .bind(json(&ids))
            .bind_duration(next_in);
        schedule.run_in(tx, |_| Ok(())).await?;
    }
    Ok(())
}

pub(crate) fn read_currency(row: &Row<'_>) -> Result<String, StoreError> {
    row.get("currency")
}
