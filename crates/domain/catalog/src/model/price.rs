//! Regular prices, sales, and the price that follows from them.
//!
//! A merchant sets a regular price of 29.00 and a sale at 19.00 until Sunday. The price that a
//! shopper pays is derived from both, and cannot be written. Otherwise an editor that reads the
//! product on Saturday and saves it on Monday would make the sale permanent.

use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

use super::{FieldError, currency, reject};

/// Largest amount in minor units. The sum of a few thousand prices still fits into 64 bits.
pub(crate) const MAX_AMOUNT: i64 = 1_000_000_000_000_000;
/// The end of the year 2199. A backup of PostgreSQL would round much later times.
pub const LAST_TIME: Timestamp = Timestamp::from_micros(7_258_118_399_999_999);

/// A reduced price, which starts and ends by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Sale {
    /// Price during the sale in minor units, 0 to 10^15. It has no effect unless it is below
    /// `regular_price`.
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 3999)]
    pub price: i64,
    /// The first moment of the sale, before the year 2200; `null` if it starts at once.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub starts_at: Option<Timestamp>,
    /// The first moment after the sale, before the year 2200; `null` if it lasts until it is
    /// removed.
    #[serde(default)]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub ends_at: Option<Timestamp>,
}

/// The price that a shopper pays now. It is read-only: set `regular_price` and `sale` instead.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Price {
    /// Amount in minor units of the currency, 0 to 10^15.
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 3999)]
    pub amount: i64,
    /// The same amount as a decimal number. Use it for display, because `Intl` and ISO 4217
    /// disagree about some minor units.
    #[schema(example = "39.99")]
    pub decimal: String,
    /// ISO 4217 code of the shop's currency, or of the requested market's.
    #[schema(example = "EUR")]
    pub currency: String,
    /// The regular price, while a sale is in effect. In the EU, cross out the variant's
    /// `lowest_prior_price` instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub compare_at: Option<Money>,
}

/// An amount in the shop's currency, or in the requested market's.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Money {
    /// Amount in minor units.
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 4999)]
    pub amount: i64,
    /// The same amount as a decimal number.
    #[schema(example = "49.99")]
    pub decimal: String,
}

/// Lowest and highest price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct PriceRange {
    /// Lowest price in minor units.
    pub min: i64,
    /// Highest price in minor units.
    pub max: i64,
    /// Lowest price as a decimal number, such as `19.00`.
    pub min_decimal: String,
    /// Highest price as a decimal number.
    pub max_decimal: String,
    /// ISO 4217 code of the shop's currency, or of the requested market's.
    pub currency: String,
}

impl PriceRange {
    /// Creates a range from amounts in minor units of a currency.
    pub fn new(min: i64, max: i64, currency: &str) -> Self {
        Self {
            min,
            max,
            min_decimal: currency::decimal(min, currency),
            max_decimal: currency::decimal(max, currency),
            currency: currency.to_owned(),
        }
    }
}

impl Sale {
    /// Whether the sale lowers the price at this time. The column `price_amount` of the migrations
    /// has the same rule.
    pub fn is_in_effect(&self, regular_price: i64, now: Timestamp) -> bool {
        self.price < regular_price && self.is_within_dates(now)
    }

    /// Whether the sale has started and has not ended.
    pub fn is_within_dates(&self, now: Timestamp) -> bool {
        self.starts_at.is_none_or(|start| start <= now) && self.ends_at.is_none_or(|end| now < end)
    }

    /// Returns the next time at which the sale changes the price. The column `price_changes_at` of
    /// the migrations has the same rule.
    pub fn next_change(&self, regular_price: i64, now: Timestamp) -> Option<Timestamp> {
        let mut dates = [self.starts_at, self.ends_at].into_iter().flatten();
        dates.find(|date| *date > now && self.price < regular_price)
    }

    /// Whether the end of the sale has passed.
    pub fn has_ended(&self, now: Timestamp) -> bool {
        self.ends_at.is_some_and(|end| end <= now)
    }

    /// Whether the sale has a start or an end.
    pub fn has_dates(&self) -> bool {
        self.starts_at.is_some() || self.ends_at.is_some()
    }

    pub(crate) fn check(&self, errors: &mut Vec<FieldError>) {
        check_amount(errors, "/sale/price", self.price);
        for (pointer, time) in [
            ("/sale/starts_at", self.starts_at),
            ("/sale/ends_at", self.ends_at),
        ] {
            if time.is_some_and(|time| !(Timestamp::default()..=LAST_TIME).contains(&time)) {
                reject(
                    errors,
                    pointer,
                    "must be in the years 1970 to 2199, or null",
                );
            }
        }
        if self.ends_at.is_some() && self.ends_at <= self.starts_at {
            reject(errors, "/sale/ends_at", "must be after `starts_at`");
        }
    }
}

impl Price {
    pub(crate) fn new(amount: i64, regular_price: i64, currency: String) -> Self {
        Self {
            amount,
            decimal: currency::decimal(amount, &currency),
            compare_at: (amount < regular_price).then(|| Money::new(regular_price, &currency)),
            currency,
        }
    }
}

impl Money {
    /// Creates an amount in minor units of a currency.
    pub fn new(amount: i64, currency: &str) -> Self {
        let decimal = currency::decimal(amount, currency);
        Self { amount, decimal }
    }
}

/// Returns the amount that a shopper pays at a time.
pub fn amount_at(regular_price: i64, sale: Option<Sale>, now: Timestamp) -> i64 {
    sale.filter(|sale| sale.is_in_effect(regular_price, now))
        .map_or(regular_price, |sale| sale.price)
}

pub(crate) fn check_amount(errors: &mut Vec<FieldError>, pointer: &str, amount: i64) {
    if !(0..=MAX_AMOUNT).contains(&amount) {
        reject(errors, pointer, "must be from 0 to 10^15");
    }
}
