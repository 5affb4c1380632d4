//! Markets, and the price of a variant in each of them.
//!
//! A euro shop sells a shirt for 29.00. In Switzerland it converts that price at a rate, and in the
//! US it sets a price of its own. Converted prices are never stored, so a new rate is one write.
//! Pages, searches, carts and the price history all get their prices from [`MarketFields::price`],
//! which is why they agree.

mod rate;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

pub(crate) use self::rate::always_converts;
pub use self::rate::{Rate, Rounding};
use super::{FieldError, Sale, currency};

/// A stored market.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Market {
    /// Name in URLs and in a variant's `markets`.
    pub key: String,
    /// The fields that clients set.
    pub fields: MarketFields,
    /// Number of times that it was saved.
    pub version: i64,
    /// Time of the change to this version.
    pub updated_at: Timestamp,
    /// The versions before this one, oldest first. Only past prices need them, so they are empty
    /// unless the market comes from
    /// [`Catalog::with_previous_values`](crate::Catalog::with_previous_values).
    pub previous: Vec<PreviousMarket>,
}

/// A version of a market that has been replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreviousMarket {
    /// Its fields.
    pub fields: MarketFields,
    /// Time of the change to this version.
    pub since: Timestamp,
}

impl Market {
    /// Returns the shop itself as a market: always public, with the rate 1. No variant has an entry
    /// for it, because its key is empty.
    pub(crate) fn at_par(shop_currency: &str) -> Self {
        Self {
            key: String::new(),
            fields: MarketFields {
                currency: shop_currency.to_owned(),
                status: MarketStatus::Public,
                rate: Some(Rate::PAR),
                rounding: None,
                follows_sales: Some(true),
            },
            version: 1,
            updated_at: Timestamp::default(),
            previous: Vec::new(),
        }
    }

    /// Returns the fields that applied just before a time, and since when; `None` if no version
    /// that old is known.
    pub(crate) fn fields_before(&self, time: Timestamp) -> Option<(Timestamp, &MarketFields)> {
        if self.updated_at < time {
            return Some((self.updated_at, &self.fields));
        }
        let started = self
            .previous
            .partition_point(|previous| previous.since < time);
        let previous = self.previous[..started].last()?;
        Some((previous.since, &previous.fields))
    }
}

/// A country or a group of customers with its own prices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MarketFields {
    /// ISO 4217 code. It cannot be changed.
    pub currency: String,
    /// Who can see its prices; the default is `draft`.
    #[serde(default)]
    pub status: MarketStatus,
    /// The value of one unit of the shop's currency in this one: above 0 and at most 10^7, with up
    /// to 12 decimal places. Without a rate, only variants that have their own price are for sale.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<Rate>,
    /// How converted prices end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rounding: Option<Rounding>,
    /// Whether converted prices get the shop's sales. It is required with a `rate`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follows_sales: Option<bool>,
}

/// Who can see a market's prices.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MarketStatus {
    /// Callers with `catalog:write`.
    #[default]
    Draft,
    /// Callers with `markets:read`, as for a wholesale price list.
    Private,
    /// Everyone who can read the catalog.
    Public,
}

/// A variant's entries by the key of their market.
pub type MarketEntries = BTreeMap<String, MarketEntry>;

/// What a variant has of its own in one market. Amounts are in minor units of that market's
/// currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct MarketEntry {
    /// Price without a sale, 0 to 10^15. Without it, the shop's price is converted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub regular_price: Option<i64>,
    /// A reduced price. While it is in effect, it replaces the shop's sale.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sale: Option<Sale>,
    /// Whether the variant is for sale in this market; the default is `true`.
    pub enabled: bool,
}

impl Default for MarketEntry {
    fn default() -> Self {
        Self {
            regular_price: None,
            sale: None,
            enabled: true,
        }
    }
}

impl MarketEntry {
    /// Drops a sale that has not started or has ended. One that is not below the regular price
    /// stays, because a new rate can change that.
    #[must_use]
    pub fn at(self, now: Timestamp) -> Self {
        Self {
            sale: self.sale.filter(|sale| sale.is_within_dates(now)),
            ..self
        }
    }

    pub(crate) fn invalid_fields(&self) -> Vec<FieldError> {
        let mut errors = Vec::new();
        if let Some(price) = self.regular_price {
            super::price::check_amount(&mut errors, "/regular_price", price);
        }
        if let Some(sale) = &self.sale {
            sale.check(&mut errors);
        }
        errors
    }
}

/// The shop's own price of a variant at one moment, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShopPrice<'a> {
    /// Price without a sale.
    pub regular_price: i64,
    /// The sale that is in effect.
    pub sale: Option<Sale>,
    /// ISO 4217 code of the shop's currency.
    pub currency: &'a str,
}

/// A variant's price in a market at one moment, in minor units of the market's currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MarketPrice {
    /// Price without a sale.
    pub regular_price: i64,
    /// The sale that is in effect.
    pub sale: Option<Sale>,
    /// Whether that sale is the variant's own in this market, and not the shop's.
    pub is_own_sale: bool,
}

impl MarketPrice {
    /// Returns what a shopper pays.
    pub fn amount(&self) -> i64 {
        self.sale.map_or(self.regular_price, |sale| sale.price)
    }
}

impl MarketFields {
    /// Finds the price of an enabled variant; `None` if it is not for sale here. This reads no
    /// clock, so `own` must come from [`MarketEntry::at`], or be the default if the variant has no
    /// entry.
    pub fn price(&self, shop: ShopPrice<'_>, own: MarketEntry) -> Option<MarketPrice> {
        if !own.enabled {
            return None;
        }
        let regular_price = own
            .regular_price
            .or_else(|| self.convert_regular_price(shop.regular_price, shop.currency))?;
        let is_reduction = |sale: &Sale| sale.price < regular_price;
        let own_sale = own.sale.filter(is_reduction);
        let follows_shop = self.follows_sales == Some(true) && own.regular_price.is_none();
        let shop_sale = || {
            let sale = shop.sale.filter(|_| follows_shop)?;
            let price = self.convert(sale.price, shop.currency, Rounding::down)?;
            Some(Sale { price, ..sale }).filter(is_reduction)
        };
        Some(MarketPrice {
            regular_price,
            sale: own_sale.or_else(shop_sale),
            is_own_sale: own_sale.is_some(),
        })
    }

    /// Converts one of the shop's regular prices; `None` without a rate, or if the result would
    /// exceed 10^15.
    pub fn convert_regular_price(&self, amount: i64, shop_currency: &str) -> Option<i64> {
        self.convert(amount, shop_currency, Rounding::up)
    }

    fn convert(
        &self,
        amount: i64,
        shop_currency: &str,
        round: impl Fn(Rounding, i64) -> i64,
    ) -> Option<i64> {
        let from = currency::decimals(shop_currency);
        let to = currency::decimals(&self.currency);
        let converted = self.rate?.convert(amount, from, to)?;
        Some(
            self.rounding
                .map_or(converted, |rounding| round(rounding, converted)),
        )
    }
}
