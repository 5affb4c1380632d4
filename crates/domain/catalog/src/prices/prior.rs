//! The lowest price of the 30 days before a sale began, which the EU calls the prior price
//! (Directive 98/6/EC, Article 6a).
//!
//! It is derived on each read from the previous prices and the times of publication. Triggers write
//! both, so the result is right even after a change through SQL.
//!
//! This file reads those rows, and [`PriceTimeline::prior_price`] computes the result. It treats
//! the shop as a market that has always been public and has the rate 1.
//!
//! The 30 days end when the sale begins, and not now. So the result changes only together with the
//! product's version, and caches and the search index can keep it like any other field. That does
//! not hold in a market, for which they keep a [`PriceTimeline`].

use std::collections::HashMap;
use std::ops::Range;
use std::time::Duration;

use serde::Serialize;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::postgres::{PgQuery, PgRow};
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError};
use utoipa::ToSchema;

use super::history::Period;
use super::timeline::read::PublicVariant;
use crate::sql::{json, statement};
use crate::{Catalog, LAST_TIME, Market, Money, PriceTimeline, Product, Variant};

pub(super) const WINDOW: Duration = Duration::from_hours(30 * 24);
/// Number of previous prices at which a read gives up. A build without optimizations needs seconds
/// to read that many.
pub(super) const MAX_PERIODS: u16 = if cfg!(test) { 100 } else { 50_000 };
/// The same for a pipeline, in which other products would have to wait for them.
const MAX_PIPELINE_PERIODS: u16 = MAX_PERIODS / 10;

pub(crate) static PERIODS: Statement = statement("variant_prior_prices", include_str!("prior.sql"));

/// The prior prices of variants that are on sale.
#[derive(Debug, Default)]
pub struct PriorPrices {
    in_shop: HashMap<Uuid, PriorPrice>,
    timelines: HashMap<Uuid, PriceTimeline>,
}

/// A variant's prior price in the shop or in a market.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PriorPrice {
    /// Shoppers have been able to buy it since 30 days before its sale.
    Complete(Money),
    /// They could buy it for only a part of that time.
    Partial(PartialPriorPrice),
}

/// The lowest price at which a variant could be bought before its sale, if it was public for only a
/// part of those 30 days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct PartialPriorPrice {
    /// The price.
    #[serde(flatten)]
    pub price: Money,
    /// Start of the time that the price covers, at most 30 days before the sale began.
    #[schema(value_type = String, format = DateTime)]
    pub since: Timestamp,
}

/// The rows of [`PERIODS`] by variant.
pub(crate) struct PreviousPrices(HashMap<Uuid, Vec<Found>>);

/// A variant with one of its previous periods.
struct Found {
    id: Uuid,
    version: i64,
    created_at: Timestamp,
    own: Publication,
    product: Publication,
    shop_has_markets: bool,
    period: Option<Period>,
}

/// The times at which a product was active, or a variant enabled. A pause of less than a week does
/// not interrupt them.
struct Publication {
    /// The time before the last pause; empty if none is known.
    previous: Range<Timestamp>,
    current: Range<Timestamp>,
}

impl PriorPrice {
    /// Returns the price if it covers all 30 days.
    pub fn complete(&self) -> Option<Money> {
        match self {
            Self::Complete(price) => Some(price.clone()),
            Self::Partial(_) => None,
        }
    }

    /// Returns the price if it covers only a part of the 30 days.
    pub fn partial(&self) -> Option<PartialPriorPrice> {
        match self {
            Self::Complete(_) => None,
            Self::Partial(price) => Some(price.clone()),
        }
    }
}

impl PriorPrices {
    /// Returns the lowest price of the 30 days before a variant's sale, if the variant has been
    /// public since the start of those days.
    pub fn complete(&self, variant: Uuid) -> Option<Money> {
        self.in_shop.get(&variant)?.complete()
    }

    /// Returns the timeline of a variant that may be on sale in a market, even in one that does not
    /// exist yet.
    pub fn timeline(&self, variant: Uuid) -> Option<&PriceTimeline> {
        self.timelines.get(&variant)
    }

    /// Returns a variant's prior price in a market, or else in the shop.
    pub fn get(&self, variant: &Variant, market: Option<&Market>) -> Option<PriorPrice> {
        match market {
            Some(market) => self
                .timeline(variant.id)?
                .prior_price(market, &variant.price.currency),
            None => self.in_shop.get(&variant.id).cloned(),
        }
    }
}

impl Catalog {
    /// Reads the prior prices of those variants that are on sale, and needs no query if there are
    /// none. A variant is missing from the result if it is not public, or if it has been edited
    /// since the caller read it. All are missing if they have 50,000 previous prices.
    pub async fn prior_prices(&self, variants: Vec<&Variant>) -> Result<PriorPrices, StoreError> {
        let prices = self.try_prior_prices(variants).await?;
        if prices.is_none() {
            tracing::warn!(
                "`lowest_prior_price` is left out, because these variants have too many previous prices"
            );
        }
        Ok(prices.unwrap_or_default())
    }

    /// Like [`Catalog::prior_prices`] for all variants of these products, but its limit applies to
    /// each product separately.
    pub async fn prior_prices_by_product(
        &self,
        products: &[Product],
    ) -> Result<PriorPrices, StoreError> {
        let all = products.iter().flat_map(|product| &product.variants);
        let all: Vec<&Variant> = all.collect();
        if let Some(prices) = self.try_prior_prices(all).await? {
            return Ok(prices);
        }
        let mut prices = PriorPrices::default();
        for product in products {
            let own = self.prior_prices(product.variants.iter().collect()).await?;
            prices.in_shop.extend(own.in_shop);
            prices.timelines.extend(own.timelines);
        }
        Ok(prices)
    }

    /// Returns `None` if the variants have too many previous prices.
    async fn try_prior_prices(
        &self,
        mut variants: Vec<&Variant>,
    ) -> Result<Option<PriorPrices>, StoreError> {
        variants.retain(|variant| variant.current_sale().is_some() || has_own_sale(variant));
        if variants.is_empty() {
            return Ok(Some(PriorPrices::default()));
        }
        let ids: Vec<Uuid> = variants.iter().map(|variant| variant.id).collect();
        let query = PERIODS
            .query()
            .bind(json(&ids))
            .bind_duration(WINDOW)
            .bind(i64::from(MAX_PERIODS));
        let rows = query.read(&self.store, Found::read).await?;
        if rows.len() == usize::from(MAX_PERIODS) {
            return Ok(None);
        }
        let previous = PreviousPrices::new(rows);
        if let Some(prices) = previous.prior_prices(variants.iter().copied()) {
            return Ok(Some(prices));
        }
        let timelines = self.timelines(previous.public_variants(&variants)).await?;
        Ok(timelines.map(|timelines| PriorPrices {
            in_shop: previous.in_shop(&variants),
            timelines,
        }))
    }
}

impl PreviousPrices {
    /// Returns the statement for a pipeline that also reads the variants. `keys` is a JSON array of
    /// the `kind` `products` or `skus`.
    pub(crate) fn query(kind: &'static str, keys: String) -> PgQuery {
        PERIODS
            .query_with(&[kind])
            .bind(keys)
            .bind_duration(WINDOW)
            .bind(i64::from(MAX_PIPELINE_PERIODS))
            .into_postgres()
    }

    /// Converts the rows of [`PreviousPrices::query`]; `None` if it has reached its limit.
    pub(crate) fn from_rows(rows: &[PgRow]) -> Result<Option<Self>, StoreError> {
        if rows.len() == usize::from(MAX_PIPELINE_PERIODS) {
            return Ok(None);
        }
        let rows = rows.iter().map(|row| Found::read(&Row::Postgres(row)));
        Ok(Some(Self::new(rows.collect::<Result<_, _>>()?)))
    }

    fn new(rows: Vec<Found>) -> Self {
        let mut by_variant: HashMap<Uuid, Vec<Found>> = HashMap::new();
        for row in rows {
            by_variant.entry(row.id).or_default().push(row);
        }
        Self(by_variant)
    }

    /// Derives the prior prices of those variants that are on sale; `None` if their timelines need
    /// another read.
    pub(crate) fn prior_prices<'a>(
        &self,
        variants: impl IntoIterator<Item = &'a Variant>,
    ) -> Option<PriorPrices> {
        let mut on_sale = Vec::new();
        for variant in variants {
            if has_own_sale(variant) {
                return None;
            }
            if variant.current_sale().is_some() {
                on_sale.push(variant);
            }
        }
        let any_row = self.0.values().flatten().next();
        if !on_sale.is_empty() && any_row.is_some_and(|row| row.shop_has_markets) {
            return None;
        }
        let timelines = self
            .public_variants(&on_sale)
            .into_iter()
            .map(|public| (public.variant.id, public.current_timeline()))
            .collect();
        Some(PriorPrices {
            in_shop: self.in_shop(&on_sale),
            timelines,
        })
    }

    /// Returns those variants that are public, and have not been edited since the caller read them.
    fn public_variants<'a>(&self, variants: &[&'a Variant]) -> Vec<PublicVariant<'a>> {
        variants
            .iter()
            .filter_map(|&variant| {
                let found = self.0.get(&variant.id)?.first()?;
                (found.version == variant.edited.version).then(|| PublicVariant {
                    variant,
                    created_at: found.created_at,
                    public: found.public_times(),
                })
            })
            .collect()
    }

    /// Derives the prior prices in the shop's currency.
    fn in_shop(&self, variants: &[&Variant]) -> HashMap<Uuid, PriorPrice> {
        self.public_variants(variants)
            .into_iter()
            .filter(|public| public.variant.current_sale().is_some())
            .filter_map(|public| {
                let id = public.variant.id;
                let periods = self.0.get(&id)?.iter().filter_map(|row| row.period);
                Some((id, public.prior_price_in_shop(periods)?))
            })
            .collect()
    }
}

impl Found {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        let has_period = row.optional_time("replaced_at")?.is_some();
        let time = |column: &str| row.optional_time(column).map(Option::unwrap_or_default);
        Ok(Self {
            id: row.get("id")?,
            version: row.get("version")?,
            created_at: row.time("created_at")?,
            own: Publication {
                previous: time("former_published_at")?..time("former_hidden_at")?,
                current: time("published_at")?..LAST_TIME,
            },
            product: Publication {
                previous: time("product_former_published_at")?..time("product_former_hidden_at")?,
                current: time("product_published_at")?..LAST_TIME,
            },
            shop_has_markets: row.get("shop_has_markets")?,
            period: has_period.then(|| Period::read(row)).transpose()?,
        })
    }

    /// Lists the known times at which the variant was enabled and its product active, newest first.
    fn public_times(&self) -> Vec<Range<Timestamp>> {
        let lifetime = self.created_at..LAST_TIME;
        let mut times = Vec::new();
        for enabled in [&self.own.current, &self.own.previous] {
            for active in [&self.product.current, &self.product.previous] {
                times.push(overlap(&lifetime, &overlap(enabled, active)));
            }
        }
        times.retain(|time| !time.is_empty());
        times
    }
}

/// Whether one of the variant's own sales in a market is within its dates.
fn has_own_sale(variant: &Variant) -> bool {
    variant
        .fields
        .markets
        .values()
        .any(|entry| entry.at(variant.priced_at).sale.is_some())
}

pub(super) fn overlap(first: &Range<Timestamp>, second: &Range<Timestamp>) -> Range<Timestamp> {
    first.start.max(second.start)..first.end.min(second.end)
}

#[cfg(test)]
mod tests;
