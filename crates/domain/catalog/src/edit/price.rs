//! Tells a `price` that a client has merely sent back from an attempt to change it, which must fail
//! instead of being ignored.

use serde::Deserialize;
use serde_json::Value;

use super::Object;
use crate::model::{Variant, currency};

pub(super) const READ_ONLY: &str =
    "is read-only: set `regular_price` in minor units, or `sale` for a reduction";

/// A `price` in a request.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Echo {
    amount: i64,
    decimal: Option<String>,
    pub(super) currency: Option<String>,
    compare_at: Option<EchoedMoney>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct EchoedMoney {
    amount: i64,
    decimal: Option<String>,
}

impl Echo {
    /// Reads a price if the server could have derived it from the regular price and the sale of the
    /// `sent` fields or of the `stored` variant. `stated` is the currency of the document.
    pub(super) fn unchanged(
        price: &Value,
        sent: &Object,
        stored: Option<&Variant>,
        stated: Option<&str>,
    ) -> Option<Self> {
        let echo = Self::deserialize(price).ok()?;
        let regular_prices = [
            sent.get("regular_price").and_then(Value::as_i64),
            stored.map(|variant| variant.fields.regular_price),
        ];
        let sale_prices = [
            sent.get("sale").and_then(|sale| sale["price"].as_i64()),
            stored.and_then(|variant| Some(variant.fields.sale?.price)),
        ];
        let code = echo.currency.as_deref().or(stated);
        if stated.is_some() && code != stated {
            return None;
        }
        let code = code.or(stored.map(|variant| variant.price.currency.as_str()));
        // Without a currency, a decimal cannot be checked, so it counts as changed.
        let agrees = |amount: i64, decimal: Option<&str>| {
            decimal.is_none_or(|decimal| {
                code.is_some_and(|code| decimal == currency::decimal(amount, code))
            })
        };
        let has_known_amounts = match &echo.compare_at {
            None => [regular_prices, sale_prices]
                .concat()
                .contains(&Some(echo.amount)),
            Some(regular) => {
                echo.amount < regular.amount
                    && sale_prices.contains(&Some(echo.amount))
                    && regular_prices.contains(&Some(regular.amount))
                    && agrees(regular.amount, regular.decimal.as_deref())
            }
        };
        (has_known_amounts && agrees(echo.amount, echo.decimal.as_deref())).then_some(echo)
    }
}
