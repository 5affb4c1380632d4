//! Finds the sales that raise a price.
//!
//! A variant has one sale in the shop, and one in each market. Scheduling next month's sale
//! therefore ends the one that is running, and shoppers pay the regular price until then. So does a
//! sale with last year's dates. The author has not stated that price, so such a write needs a
//! confirmation.
//!
//! A sale that starts at once can raise a price too, as when a market's own sale replaces a larger
//! discount that it got from the shop. Its author has chosen the new price, and gets a warning.

use std::fmt;

use serde::Serialize;
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

use crate::model::check::MAX_ERRORS;
use crate::{CatalogError, Market, Markets, Money, Sale, VariantFields, VariantWrite, Write};

/// A price that rises at once, because a new sale replaces a running one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct RaisedPrice {
    /// SKU of the variant.
    pub sku: String,
    /// Key of the market; missing for the shop's own price.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub market: Option<String>,
    /// ISO 4217 code of the shop's currency, or of that market's.
    pub currency: String,
    /// What shoppers pay now.
    pub before: Money,
    /// What they would pay right after the change.
    pub after: Money,
}

impl fmt::Display for RaisedPrice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sku)?;
        if let Some(market) = &self.market {
            write!(f, " in {market}")?;
        }
        write!(f, ": {} to {}", self.before.decimal, self.after.decimal)
    }
}

impl Write {
    /// Checks that no future or past sale raises a price `now`, by replacing a running one.
    ///
    /// # Errors
    /// [`CatalogError::EndsRunningSale`].
    pub fn check_running_sales(
        &self,
        markets: &Markets,
        shop_currency: &str,
        now: Timestamp,
    ) -> Result<(), CatalogError> {
        let is_interrupted = |old: Option<Sale>, new: Option<Sale>| {
            old.is_some_and(|old| old.is_within_dates(now))
                && new.is_some_and(|new| !new.is_within_dates(now))
        };
        let prices: Vec<_> = self
            .variants
            .iter()
            .filter_map(|variant| variant.raised_by(is_interrupted, markets, shop_currency, now))
            .take(MAX_ERRORS)
            .collect();
        if prices.is_empty() {
            Ok(())
        } else {
            Err(CatalogError::EndsRunningSale(prices))
        }
    }
}

impl VariantWrite {
    /// Returns the first price that a new or changed sale raises `now`: the shop's own, or else a
    /// market's. Removing a sale does not count, because its author expects a higher price.
    pub fn raised_price(
        &self,
        markets: &Markets,
        shop_currency: &str,
        now: Timestamp,
    ) -> Option<RaisedPrice> {
        let is_set = |old: Option<Sale>, new: Option<Sale>| new.is_some() && new != old;
        self.raised_by(is_set, markets, shop_currency, now)
    }

    /// Returns the first price that rises `now` where `is_cause` accepts the old and the new sale.
    fn raised_by(
        &self,
        is_cause: impl Fn(Option<Sale>, Option<Sale>) -> bool,
        markets: &Markets,
        shop_currency: &str,
        now: Timestamp,
    ) -> Option<RaisedPrice> {
        let new = &self.fields;
        let old = self.before.as_ref().filter(|_| new.enabled)?;
        let raised_in = |market: Option<&Market>| {
            let own_sale = |variant: &VariantFields| variant.markets.get(&market?.key)?.sale;
            if !is_cause(old.sale, new.sale) && !is_cause(own_sale(old), own_sale(new)) {
                return None;
            }
            let before = old.price_in(market, shop_currency, now)?;
            let after = new.price_in(market, shop_currency, now)?;
            // Otherwise only the regular price has risen.
            let has_sale = before.sale.is_some() || after.sale.is_some();
            let currency = market.map_or(shop_currency, |market| &market.fields.currency);
            (has_sale && after.amount() > before.amount()).then(|| RaisedPrice {
                sku: new.sku.clone(),
                market: market.map(|market| market.key.clone()),
                currency: currency.to_owned(),
                before: Money::new(before.amount(), currency),
                after: Money::new(after.amount(), currency),
            })
        };
        raised_in(None).or_else(|| markets.iter().find_map(|market| raised_in(Some(market))))
    }
}
