//! A naive model of prices in markets. It keeps a copy of the whole shop after each change, and
//! shares no code with the catalog.

use serde_json::{Value, json};

/// Each change takes one unit of time, and no test has this many.
pub(super) const DAY: u64 = 1_000_000;
/// The key, the currency and the decimals of each market.
pub(super) const MARKETS: [(&str, &str, u32); 3] =
    [("jp", "JPY", 0), ("ch", "CHF", 2), ("kw", "KWD", 3)];

/// The shop from one moment on.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct State {
    pub(super) time: u64,
    pub(super) markets: [Market; 3],
    pub(super) variants: [Variant; 3],
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Market {
    pub(super) is_public: bool,
    pub(super) rate_in_thousandths: Option<u64>,
    /// The last two digits of converted prices.
    pub(super) ending: Option<u64>,
    pub(super) follows_sales: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Variant {
    pub(super) regular_price: u64,
    pub(super) sale: Option<Sale>,
    pub(super) entries: [Entry; 3],
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Entry {
    pub(super) regular_price: Option<u64>,
    pub(super) sale: Option<Sale>,
    pub(super) is_disabled: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Sale {
    pub(super) price: u64,
    pub(super) has_started: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Price {
    pub(super) amount: u64,
    pub(super) regular: u64,
    /// The source and the stored amount of the sale.
    pub(super) sale: Option<(&'static str, u64)>,
}

#[derive(Default)]
pub(super) struct Prior {
    pub(super) complete: Option<u64>,
    pub(super) partial: Option<u64>,
}

impl State {
    pub(super) fn price(&self, variant: usize, market: usize) -> Option<Price> {
        let variant = self.variants[variant];
        let entry = variant.entries[market];
        if entry.is_disabled {
            return None;
        }
        let regular = entry
            .regular_price
            .or(self.convert(variant.regular_price, market, 1))?;
        let mut price = Price {
            amount: regular,
            regular,
            sale: None,
        };
        if let Some(sale) = variant.sale
            && sale.has_started
            && sale.price < variant.regular_price
            && self.markets[market].follows_sales
            && entry.regular_price.is_none()
            && let Some(converted) = self.convert(sale.price, market, -1)
            && converted < regular
        {
            price.amount = converted;
            price.sale = Some(("shop", sale.price));
        }
        if let Some(sale) = entry.sale
            && sale.has_started
            && sale.price < regular
        {
            price.amount = sale.price;
            price.sale = Some(("own", sale.price));
        }
        Some(price)
    }

    /// Converts cents, and then looks for the market's ending in one direction.
    fn convert(&self, cents: u64, market: usize, direction: i64) -> Option<u64> {
        let (_, _, decimals) = MARKETS[market];
        let market = self.markets[market];
        let exact = cents * market.rate_in_thousandths? * 10_u64.pow(decimals);
        let converted = ((exact + 50_000) / 100_000).max(1);
        let rounded = (0..100)
            .filter_map(|distance| converted.checked_add_signed(distance * direction))
            .find(|amount| Some(amount % 100) == market.ending)
            .filter(|amount| amount.abs_diff(converted) * 10 <= converted);
        Some(rounded.unwrap_or(converted))
    }
}

/// Follows a variant from its first day, and notes what shoppers could pay.
pub(super) fn prior_price(states: &[State], variant: usize, market: usize) -> Prior {
    let mut offered = Vec::new();
    let mut offered_until = None;
    let mut public_since = 0;
    let mut sale = None;
    let mut sale_began = 0;
    for (at, state) in states.iter().enumerate() {
        let is_public = state.markets[market].is_public;
        let Some(price) = state.price(variant, market).filter(|_| is_public) else {
            continue;
        };
        let is_new = offered_until.is_none_or(|until: u64| state.time - until >= 7 * DAY);
        if is_new {
            public_since = state.time;
        }
        if is_new || price.sale != sale {
            sale = price.sale;
            sale_began = state.time;
        }
        let until = states.get(at + 1).map_or(u64::MAX, |next| next.time);
        offered.push((until, price.amount));
        offered_until = Some(until);
    }
    if sale.is_none() || offered_until != Some(u64::MAX) {
        return Prior::default();
    }
    let lowest = offered
        .iter()
        .filter(|(until, _)| *until <= sale_began && sale_began - until < 30 * DAY)
        .map(|(_, amount)| *amount)
        .min();
    let is_complete = sale_began - public_since >= 30 * DAY;
    Prior {
        complete: lowest.filter(|_| is_complete),
        partial: lowest.filter(|_| !is_complete),
    }
}

/// Writes an amount as responses do.
pub(super) fn money(amount: u64, market: usize) -> Value {
    let (_, _, decimals) = MARKETS[market];
    let decimal = match decimals {
        0 => amount.to_string(),
        2 => format!("{}.{:02}", amount / 100, amount % 100),
        _ => format!("{}.{:03}", amount / 1000, amount % 1000),
    };
    json!({"amount": amount, "decimal": decimal})
}
