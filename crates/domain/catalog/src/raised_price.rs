//! Finds the sales that raise a price.
//!
//! A variant has one sale in the shop, and one in each market. Scheduling next month's sale
//! therefore ends the one that is running, and shoppers pay the regular price until then. A
//! market's own sale also replaces a larger discount that it got from the shop.

use serde::Serialize;
use stanchion_kernel::Timestamp;
use utoipa::ToSchema;

use crate::{Market, Markets, Money, Sale, VariantFields, VariantWrite};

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

impl VariantWrite {
    /// Returns the first price that a new or changed sale raises `now`: the shop's own, or else a
    /// market's. Removing a sale does not count, because its author expects a higher price.
    pub fn raised_price(
        &self,
        markets: &Markets,
        shop_currency: &str,
        now: Timestamp,
    ) -> Option<RaisedPrice> {
        let new = &self.fields;
        let old = self.before.as_ref().filter(|_| new.enabled)?;
        let is_set = |old: Option<Sale>, new: Option<Sale>| new.is_some() && new != old;
        let raised_in = |market: Option<&Market>| {
            let own_sale = |variant: &VariantFields| variant.markets.get(&market?.key)?.sale;
            if !is_set(old.sale, new.sale) && !is_set(own_sale(old), own_sale(new)) {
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
