//! A variant's past prices in a market.
//!
//! Converted prices are never stored, so we replay them: each moment gets the shop's price, the
//! variant's own entry and the market's rate of that moment. A new rate can begin a sale without
//! any change to the product, for example by lifting a converted price above an own sale price.
//! Caches and the search index therefore cannot keep a market's prior price. They keep a
//! [`PriceTimeline`] instead, which does not depend on any market's settings.

pub(crate) mod read;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::iter;
use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;

use super::prior::{WINDOW, overlap};
use crate::{
    LAST_TIME, Market, MarketEntry, MarketStatus, Money, PartialPriorPrice, PriorPrice, Sale,
    ShopPrice,
};

/// A shorter pause interrupts neither a sale nor the 30 days before it.
const LONG_PAUSE: Duration = Duration::from_hours(7 * 24);
/// Number of steps that a stored timeline keeps for the shop and for each market. It is enough for
/// a new price every hour.
const MAX_STEPS: usize = 1_000;

/// The past of a variant's stored prices, as far as its prior price in any market can depend on it.
/// It has no scheduled sale, but it has the prices of private markets, so it must not be part of a
/// response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PriceTimeline {
    /// The times at which the variant was enabled and its product active, newest first.
    public: Vec<Range<Timestamp>>,
    shop: Steps,
    /// A market is missing if the variant has had no entry for it.
    own: BTreeMap<String, Steps>,
}

/// Consecutive steps, oldest first. Nothing is known about the time before them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Steps(Vec<Step>);

/// The stored amounts that applied from one moment on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredStep", into = "StoredStep")]
struct Step {
    since: Timestamp,
    regular_price: Option<i64>,
    /// The price of a sale that is within its dates.
    sale_price: Option<i64>,
    enabled: bool,
}

/// A [`Step`] without the names of its fields, which would triple its size.
type StoredStep = (i64, Option<i64>, Option<i64>, bool);

/// A time in which a variant had one price in a market.
#[derive(Clone)]
struct Span {
    time: Range<Timestamp>,
    amount: i64,
    sale: Option<StoredSale>,
    status: MarketStatus,
}

/// What tells one sale from the next. With the converted amount, a daily rate would make a sale its
/// own prior price.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StoredSale {
    Own(i64),
    Shop(i64),
}

impl PriceTimeline {
    /// Finds the lowest price that shoppers in a market could pay in the 30 days before its current
    /// sale began. The market needs its [previous values](Market::previous).
    ///
    /// Returns `None` if the market is not public, if the variant is not on sale there, or if it
    /// was not offered before that sale.
    pub fn prior_price(&self, market: &Market, shop_currency: &str) -> Option<PriorPrice> {
        let mut spans = self.offered_spans(market, shop_currency).peekable();
        let current = spans.next().filter(|span| span.time.end == LAST_TIME)?;
        let sale = current.sale?;
        let mut began = current.time.start;
        while let Some(span) =
            spans.next_if(|span| span.sale == Some(sale) && began.since(span.time.end) < LONG_PAUSE)
        {
            began = span.time.start;
        }

        let window_start = began.saturating_sub(WINDOW);
        let mut lowest: Option<i64> = None;
        let mut since = began;
        let mut uninterrupted_since = began;
        for span in spans {
            if uninterrupted_since.since(span.time.end) < LONG_PAUSE {
                uninterrupted_since = span.time.start;
            }
            if span.time.end <= window_start {
                break;
            }
            lowest = Some(lowest.map_or(span.amount, |lowest| lowest.min(span.amount)));
            since = span.time.start.max(window_start);
        }
        let price = Money::new(lowest?, &market.fields.currency);
        Some(if uninterrupted_since <= window_start {
            PriorPrice::Complete(price)
        } else {
            PriorPrice::Partial(PartialPriorPrice { price, since })
        })
    }

    /// Lists the times and new amounts of the changes before `until`, newest first. The end of a
    /// pause counts as a change.
    pub(super) fn changes(
        &self,
        market: &Market,
        shop_currency: &str,
        until: Timestamp,
    ) -> impl Iterator<Item = (Timestamp, i64)> {
        let mut spans = self.spans(market, shop_currency, until).peekable();
        iter::from_fn(move || {
            let Span { time, amount, .. } = spans.next()?;
            let mut since = time.start;
            while let Some(span) =
                spans.next_if(|span| span.amount == amount && span.time.end == since)
            {
                since = span.time.start;
            }
            Some((since, amount))
        })
    }

    /// Lists the prices that everyone could pay, newest first.
    fn offered_spans(&self, market: &Market, shop_currency: &str) -> impl Iterator<Item = Span> {
        self.spans(market, shop_currency, LAST_TIME)
            .filter(|span| span.status == MarketStatus::Public)
            .flat_map(|span| {
                self.public.iter().map(move |public| Span {
                    time: overlap(public, &span.time),
                    ..span.clone()
                })
            })
            .filter(|span| !span.time.is_empty())
    }

    /// Replays the prices before `until`, newest first, as far as all their inputs are known. It
    /// skips the times without a price.
    fn spans(
        &self,
        market: &Market,
        shop_currency: &str,
        mut until: Timestamp,
    ) -> impl Iterator<Item = Span> {
        let own_steps = self.own.get(&market.key);
        iter::from_fn(move || {
            loop {
                let (market_since, fields) = market.fields_before(until)?;
                let shop = self.shop.before(until)?;
                let own = match own_steps {
                    Some(steps) => steps.before(until)?,
                    None => Step::new(shop.since, MarketEntry::default()),
                };
                let time = market_since.max(shop.since).max(own.since)..until;
                until = time.start;

                let regular_price = shop.regular_price?;
                let shop_price = ShopPrice {
                    regular_price,
                    sale: shop.entry().sale.filter(|sale| sale.price < regular_price),
                    currency: shop_currency,
                };
                let Some(price) = fields.price(shop_price, own.entry()) else {
                    continue;
                };
                let stored_sale = if price.is_own_sale {
                    own.sale_price.map(StoredSale::Own)
                } else {
                    shop.sale_price.map(StoredSale::Shop)
                };
                return Some(Span {
                    time,
                    amount: price.amount(),
                    sale: price.sale.and(stored_sale),
                    status: fields.status,
                });
            }
        })
    }

    fn all_steps(&self) -> impl Iterator<Item = &Steps> {
        iter::once(&self.shop).chain(self.own.values())
    }

    /// Returns the earliest time that can matter for a prior price, whatever the markets' settings
    /// are. If the 30 days start in a pause, the week before them tells whether it was a long one.
    fn needed_since(&self) -> Timestamp {
        let began = self.all_steps().filter_map(Steps::sale_since).min();
        began.map_or(LAST_TIME, |began| began.saturating_sub(WINDOW + LONG_PAUSE))
    }

    /// Drops the steps that no prior price needs, and those beyond [`MAX_STEPS`].
    fn trim(&mut self) {
        let needed_since = self.needed_since();
        for Steps(steps) in iter::once(&mut self.shop).chain(self.own.values_mut()) {
            let started = steps.partition_point(|step| step.since <= needed_since);
            let excess = steps.len().saturating_sub(MAX_STEPS);
            steps.drain(..started.saturating_sub(1).max(excess));
        }
    }
}

impl Steps {
    /// Appends the steps of prices that were stored for a time: one for its start, and one for each
    /// date of the sale within it.
    fn push(&mut self, prices: MarketEntry, time: &Range<Timestamp>) {
        let starts_at = prices.sale.and_then(|sale| sale.starts_at);
        let ends_at = prices.sale.and_then(|sale| sale.ends_at);
        for since in [Some(time.start), starts_at, ends_at].into_iter().flatten() {
            let step = Step::new(since, prices);
            let is_change = self.0.last().map(|last| last.entry()) != Some(step.entry());
            if is_change && time.contains(&since) {
                self.0.push(step);
            }
        }
    }

    /// Returns the step that applied just before a time.
    fn before(&self, time: Timestamp) -> Option<Step> {
        let started = self.0.partition_point(|step| step.since < time);
        self.0[..started].last().copied()
    }

    /// Returns the earliest time at which the current sale can have begun in any market. It looks
    /// past a short time with another sale price, because that may have been a pause there.
    fn sale_since(&self) -> Option<Timestamp> {
        let (current, previous) = self.0.split_last()?;
        let price = current.sale_price?;
        let mut began = current.since;
        for step in previous.iter().rev() {
            if step.sale_price == Some(price) {
                began = step.since;
            } else if began.since(step.since) >= LONG_PAUSE {
                break;
            }
        }
        Some(began)
    }
}

impl Step {
    fn new(since: Timestamp, prices: MarketEntry) -> Self {
        Self {
            since,
            regular_price: prices.regular_price,
            sale_price: prices.at(since).sale.map(|sale| sale.price),
            enabled: prices.enabled,
        }
    }

    fn entry(self) -> MarketEntry {
        MarketEntry {
            regular_price: self.regular_price,
            sale: self.sale_price.map(|price| Sale {
                price,
                starts_at: None,
                ends_at: None,
            }),
            enabled: self.enabled,
        }
    }
}

impl From<StoredStep> for Step {
    fn from((since, regular_price, sale_price, enabled): StoredStep) -> Self {
        Self {
            since: Timestamp::from_micros(since),
            regular_price,
            sale_price,
            enabled,
        }
    }
}

impl From<Step> for StoredStep {
    fn from(step: Step) -> Self {
        let since = step.since.as_micros();
        (since, step.regular_price, step.sale_price, step.enabled)
    }
}
