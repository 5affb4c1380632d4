//! The columns that Shopify has for each market, such as `Price / Sweden`.
//!
//! A header has the market's name in Shopify, which tells neither its key here nor its currency. So
//! these columns are read only if the user maps them, as in `Price / Sweden=price:se`.

use std::collections::BTreeSet;
use std::sync::Arc;

use stanchion_catalog::{Market, MarketEntry, Markets};
use stanchion_kernel::Timestamp;

use super::columns::meaning;
use super::prices::{Cell, Prices, Pricing, SaleCells};
use super::product::Mapper;
use super::table::Row;
use super::values::{flag, known_flag, one_line};
use crate::ImportFailure;

/// The meaning of a market's column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MarketField {
    /// What shoppers pay.
    Price,
    CompareAt,
    /// Whether the whole product is for sale.
    Enabled,
}

impl MarketField {
    /// Splits a field of a mapping, such as `price:se`, into its meaning and the market's key.
    pub(super) fn parse(text: &str) -> Option<(Self, &str)> {
        let (name, key) = text.split_once(':')?;
        let field = match name {
            "price" => Self::Price,
            "compare_at" => Self::CompareAt,
            "enabled" => Self::Enabled,
            _ => return None,
        };
        Some((field, key))
    }

    /// Recognizes one of Shopify's headers.
    pub(super) fn of_header(header: &str) -> Option<Self> {
        let (label, _market) = header.split_once(" / ")?;
        match meaning("shopify", label) {
            Some("price") => Some(Self::Price),
            Some("compare_at") => Some(Self::CompareAt),
            _ => label
                .eq_ignore_ascii_case("Included")
                .then_some(Self::Enabled),
        }
    }
}

/// Finds the markets that have a column in a file.
pub(super) fn named_markets(
    keys: BTreeSet<&str>,
    markets: &Markets,
) -> Result<Arc<[Arc<Market>]>, ImportFailure> {
    let find = |key: &str| {
        markets.get(key).cloned().ok_or_else(|| {
            ImportFailure::Options(format!(
                "the file has columns for the market `{}`, which does not exist: create it first, or map them to `ignore`",
                one_line(key)
            ))
        })
    };
    keys.into_iter().map(find).collect()
}

impl Row {
    /// Returns the cell that is mapped to a market's field; `None` if there is no such column.
    fn in_market(&self, field: MarketField, key: &str) -> Option<&str> {
        let at = self.columns.markets.get(&(field, key.to_owned()))?;
        Some(self.cell(*at))
    }

    /// Whether it has a price in any mapped market.
    pub(super) fn has_market_price(&self) -> bool {
        let mut columns = self.columns.markets.iter();
        columns.any(|((field, _), at)| *field == MarketField::Price && !self.cell(*at).is_empty())
    }

    /// Lists the headers of the unmapped market columns that would change something. Most exports
    /// include every product in every market.
    pub(super) fn unmapped_markets(&self) -> impl Iterator<Item = &String> {
        let columns = self.columns.unmapped_markets.iter();
        columns
            .filter(|(at, field)| match field {
                MarketField::Enabled => flag(self.cell(*at)) == Some(false),
                MarketField::Price | MarketField::CompareAt => !self.cell(*at).is_empty(),
            })
            .map(|(at, _)| &self.columns.headers[*at])
    }
}

/// The price cells of a row for one market.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct MarketPrices {
    pub key: String,
    /// `None` if the cell is empty, so the variant has no price of its own.
    price: Option<i64>,
    compare_at: Cell<i64>,
}

impl MarketPrices {
    /// Applies the cells like those for the shop. Returns the kind of a warning if shoppers will
    /// not pay what the row says.
    pub(super) fn apply(&self, entry: &mut MarketEntry, now: Timestamp) -> Option<&'static str> {
        if self.price.is_none() {
            let no_sale = SaleCells {
                price: Cell::Empty,
                ..SaleCells::default()
            };
            let is_overruled = no_sale.is_overruled(entry.sale, now);
            entry.regular_price = None;
            entry.sale = no_sale.apply(entry.sale, now);
            return is_overruled.then_some("kept_sale");
        }
        let prices = Prices {
            now,
            is_shopify: true,
            price: self.price,
            compare_at: self.compare_at,
            sale: SaleCells::default(),
        };
        let repriced = prices.apply(Pricing {
            regular: entry.regular_price.unwrap_or(0),
            sale: entry.sale,
        });
        entry.regular_price = Some(repriced.pricing.regular);
        entry.sale = repriced.pricing.sale;
        repriced.warning
    }
}

impl Mapper {
    /// Reads a row's prices in the markets that have a column for them, and a valid cell.
    pub(super) fn market_prices(&mut self, row: &Row) -> Vec<MarketPrices> {
        let mut found = Vec::new();
        for market in Arc::clone(&self.markets).iter() {
            let key = &market.key;
            let code = &market.fields.currency;
            let text = row.in_market(MarketField::Price, key);
            let price = match self.optional(row, &format!("price in {key}"), text, code) {
                Cell::Unknown => continue,
                cell => cell.or(None),
            };
            let label = format!("compare-at price in {key}");
            let text = row.in_market(MarketField::CompareAt, key);
            let compare_at = self.optional(row, &label, text, code);
            match (compare_at, price) {
                (Cell::Filled(1..), None) => self.warnings.add(row, "invalid_value", &label),
                (Cell::Filled(amount @ 1..), Some(price)) if amount <= price => {
                    self.warnings.add(row, "low_compare_at", &label);
                }
                _ => {}
            }
            found.push(MarketPrices {
                key: key.clone(),
                price,
                compare_at,
            });
        }
        found
    }

    /// Reads from a product's first row whether it is for sale in each market. An empty or
    /// invalid cell does not say.
    pub(super) fn included(&mut self, head: &Row) -> Vec<(String, bool)> {
        let mut found = Vec::new();
        for market in Arc::clone(&self.markets).iter() {
            let key = &market.key;
            let cell = head.in_market(MarketField::Enabled, key);
            let Some(text) = cell.filter(|text| !text.is_empty()) else {
                continue;
            };
            if let Some(is_included) = known_flag(text) {
                found.push((key.clone(), is_included));
            } else {
                let label = format!("enabled in {key}");
                self.warnings.add(head, "invalid_value", &label);
            }
        }
        found
    }
}
