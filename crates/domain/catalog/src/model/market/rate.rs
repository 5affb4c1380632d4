//! Exchange rates and price endings. Both use integers, because floats would round 1.005 down.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::model::currency;
use crate::model::price::MAX_AMOUNT;

const PLACES: usize = 12;
const ONE: u64 = 1_000_000_000_000;
const MAX_RATE: u64 = 10_000_000 * ONE;
const RULE: &str =
    "must be a decimal number above 0 and at most 10^7, with up to 12 places, such as \"0.94\"";

/// The value of one major unit of the shop's currency in a market's currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Rate(u64);

impl Rate {
    /// The rate 1.
    pub(super) const PAR: Self = Self(ONE);

    /// Whether this rate is more than `percent` above or below an earlier one.
    pub fn differs_from(self, earlier: Self, percent: u8) -> bool {
        u128::from(self.0.abs_diff(earlier.0)) * 100 > u128::from(earlier.0) * u128::from(percent)
    }

    /// Converts minor units between currencies with these numbers of decimal places. It rounds half
    /// up, but makes nothing free.
    pub(super) fn convert(self, amount: i64, from: u32, to: u32) -> Option<i64> {
        let scaled_rate = u128::from(self.0) * u128::from(10_u32.pow(to));
        let exact = u128::try_from(amount).ok()?.checked_mul(scaled_rate)?;
        let unit = u128::from(ONE * 10_u64.pow(from));
        let rounded = i64::try_from(exact.checked_add(unit / 2)? / unit).ok()?;
        (rounded <= MAX_AMOUNT).then_some(rounded.max(amount.signum()))
    }
}

/// Whether an amount in this currency is so small that no market's rate can make it overflow.
pub(crate) fn always_converts(amount: i64, code: &str) -> bool {
    const MAX_DECIMALS: u32 = 3;
    Rate(MAX_RATE)
        .convert(amount, currency::decimals(code), MAX_DECIMALS)
        .is_some()
}

impl FromStr for Rate {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        let is_number = |part: &str| {
            (1..=PLACES).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit())
        };
        if !is_number(whole) || !is_number(fraction) {
            return Err(RULE);
        }
        match format!("{whole}{fraction:0<PLACES$}").parse() {
            Ok(scaled @ 1..=MAX_RATE) => Ok(Self(scaled)),
            _ => Err(RULE),
        }
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}.{:0PLACES$}", self.0 / ONE, self.0 % ONE);
        formatter.write_str(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

impl TryFrom<String> for Rate {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Rate> for String {
    fn from(rate: Rate) -> Self {
        rate.to_string()
    }
}

/// Price endings, such as 26.90 and 27.90. A regular price goes up to the next one and a sale price
/// down, so that "20 % off" never shrinks. A price that would move by more than 10 % stays as it
/// is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Rounding {
    /// Distance between two prices in minor units, 1 to 10^9.
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 100)]
    pub step: u32,
    /// What remains of a price after the last full step. It must be below `step`, and the default
    /// is 0.
    #[serde(default)]
    #[schema(maximum = 999_999_999, example = 90)]
    pub ending: u32,
}

impl Rounding {
    pub(super) fn up(self, amount: i64) -> i64 {
        let distance = self.within_step(i64::from(self.ending) - amount);
        moved(amount, distance)
    }

    pub(super) fn down(self, amount: i64) -> i64 {
        let distance = self.within_step(amount - i64::from(self.ending));
        moved(amount, -distance)
    }

    fn within_step(self, distance: i64) -> i64 {
        distance.checked_rem_euclid(self.step.into()).unwrap_or(0)
    }
}

fn moved(amount: i64, distance: i64) -> i64 {
    if distance.abs() * 10 > amount || amount + distance > MAX_AMOUNT {
        amount
    } else {
        amount + distance
    }
}
