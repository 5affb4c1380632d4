//! Builds timelines from the rows that the triggers have kept.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError};

use super::{PriceTimeline, Steps};
use crate::prices::history::{Period, TICK};
use crate::prices::prior::MAX_PERIODS;
use crate::row::read_sale;
use crate::sql::{json, statement};
use crate::{Catalog, Market, MarketEntry, PriorPrice, Sale, Variant};

/// How far before a variant's last edit the first read starts. That is enough unless the sale was
/// already weeks old at that edit.
const FIRST_LOOKBACK: Duration = Duration::from_hours(60 * 24);

pub(crate) static REPLACED: Statement =
    statement("variant_price_timelines", include_str!("replaced.sql"));

/// A variant that needs a timeline.
pub(crate) struct PublicVariant<'a> {
    pub(crate) variant: &'a Variant,
    pub(crate) created_at: Timestamp,
    /// The times at which it was enabled and its product active, newest first.
    pub(crate) public: Vec<Range<Timestamp>>,
}

/// Prices that an edit has replaced.
struct Replaced {
    variant_id: Uuid,
    until: Timestamp,
    /// `None` for the shop's prices.
    market: Option<String>,
    /// `None` if the entry was damaged.
    prices: Option<MarketEntry>,
}

impl Catalog {
    /// Reads what the variants' prior prices need; `None` if they have too many previous prices.
    /// Only those rows tell when a sale began, so this starts with the recent ones, and looks
    /// further back for the variants that need it.
    pub(crate) async fn timelines(
        &self,
        mut wanted: Vec<PublicVariant<'_>>,
    ) -> Result<Option<HashMap<Uuid, PriceTimeline>>, StoreError> {
        let mut timelines = HashMap::new();
        let mut lookback = FIRST_LOOKBACK;
        while !wanted.is_empty() {
            let starts: HashMap<Uuid, i64> = wanted
                .iter()
                .map(|one| (one.variant.id, one.start(lookback).as_micros()))
                .collect();
            let rows = self.replaced_prices(&starts).await?;
            if rows.len() == usize::from(MAX_PERIODS) {
                return Ok(None);
            }
            let mut by_variant: HashMap<Uuid, Vec<Replaced>> = HashMap::new();
            for row in rows {
                by_variant.entry(row.variant_id).or_default().push(row);
            }
            for one in std::mem::take(&mut wanted) {
                let start = one.start(lookback);
                let rows = by_variant.entry(one.variant.id).or_default();
                let mut timeline = build(one.variant, one.public.clone(), start, rows);
                if start <= timeline.needed_since().max(one.created_at) {
                    timeline.trim();
                    timelines.insert(one.variant.id, timeline);
                } else {
                    wanted.push(one);
                }
            }
            lookback *= 4;
        }
        Ok(Some(timelines))
    }

    /// Reads a variant's timeline since its creation, or else that of its last [`MAX_PERIODS`]
    /// previous prices.
    pub(crate) async fn whole_timeline(
        &self,
        variant: &Variant,
        created_at: Timestamp,
    ) -> Result<PriceTimeline, StoreError> {
        let starts = HashMap::from([(variant.id, created_at.as_micros())]);
        let rows = self.replaced_prices(&starts).await?;
        let cut_off = rows.get(usize::from(MAX_PERIODS) - 1);
        let start = cut_off.map_or(created_at, |row| row.until);
        Ok(build(variant, Vec::new(), start, &rows))
    }

    async fn replaced_prices(
        &self,
        starts: &HashMap<Uuid, i64>,
    ) -> Result<Vec<Replaced>, StoreError> {
        REPLACED
            .query()
            .bind(json(starts))
            .bind(i64::from(MAX_PERIODS))
            .read(&self.store, Replaced::read)
            .await
    }
}

impl PublicVariant<'_> {
    /// Returns a timeline that starts with the last edit. That is all that a market can need if it
    /// does not exist yet.
    pub(crate) fn current_timeline(self) -> PriceTimeline {
        let start = self.variant.edited.updated_at;
        build(self.variant, self.public, start, &[])
    }

    /// Computes the prior price in the base currency. `periods` must cover the current sale and the
    /// 30 days before it. The oldest one seems to begin with the variant, which is harmless because
    /// earlier prices do not count. This timeline is not stored, so it needs no limit on its steps.
    pub(in crate::prices) fn prior_price_in_shop(
        self,
        periods: impl Iterator<Item = Period>,
    ) -> Option<PriorPrice> {
        let mut rows: Vec<Replaced> = periods
            .map(|period| Replaced {
                variant_id: self.variant.id,
                until: period.until,
                market: None,
                prices: Some(shop_prices(period.regular_price, period.sale)),
            })
            .collect();
        rows.sort_by_key(|row| Reverse(row.until));
        let currency = &self.variant.price.currency;
        build(self.variant, self.public, self.created_at, &rows)
            .prior_price(&Market::at_par(currency), currency)
    }

    fn start(&self, lookback: Duration) -> Timestamp {
        let edited_at = self.variant.edited.updated_at;
        edited_at.saturating_sub(lookback).max(self.created_at)
    }
}

impl Replaced {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        let market: Option<String> = row.get("market")?;
        let prices = match (&market, row.get::<Option<String>>("entry")) {
            (None, _) => Some(shop_prices(row.get("regular_price")?, read_sale(row)?)),
            (Some(_), Ok(None)) => Some(MarketEntry::default()),
            (Some(_), Ok(Some(entry))) => serde_json::from_str(&entry).ok(),
            (Some(_), Err(_)) => None,
        };
        Ok(Self {
            variant_id: row.get("id")?,
            until: row.time("replaced_at")?,
            market,
            prices,
        })
    }
}

fn shop_prices(regular_price: i64, sale: Option<Sale>) -> MarketEntry {
    MarketEntry {
        regular_price: Some(regular_price),
        sale,
        enabled: true,
    }
}

/// Builds the timeline from `start` to the moment for which the variant's prices hold. `rows` are
/// newest first.
fn build(
    variant: &Variant,
    public: Vec<Range<Timestamp>>,
    start: Timestamp,
    rows: &[Replaced],
) -> PriceTimeline {
    // An edit may have followed since the variant was read.
    let rows = &rows[rows.partition_point(|row| row.until > variant.edited.updated_at)..];
    let steps_of = |market: Option<&String>, current: MarketEntry| {
        let mut steps = Steps::default();
        let mut since = start;
        for row in rows
            .iter()
            .rev()
            .filter(|row| row.market.as_ref() == market)
        {
            match row.prices {
                Some(prices) => steps.push(prices, &(since..row.until)),
                // We cannot tell what shoppers paid, so the timeline starts afterwards.
                None => steps = Steps::default(),
            }
            since = row.until;
        }
        steps.push(
            current,
            &(since..variant.priced_at.max(since).saturating_add(TICK)),
        );
        steps
    };
    let fields = &variant.fields;
    let markets: BTreeSet<&String> = rows
        .iter()
        .filter_map(|row| row.market.as_ref())
        .chain(fields.markets.keys())
        .collect();
    let own = markets.into_iter().map(|key| {
        let current = fields.markets.get(key).copied().unwrap_or_default();
        (key.clone(), steps_of(Some(key), current))
    });
    PriceTimeline {
        public,
        shop: steps_of(None, shop_prices(fields.regular_price, fields.sale)),
        own: own.collect(),
    }
}
