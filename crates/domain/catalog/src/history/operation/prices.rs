//! Bulk changes of regular prices and sales, in the shop or in one market.

use stanchion_kernel::Timestamp;

use super::WHOLE;
use crate::{Market, MarketEntry, Sale, ShopPrice, VariantFields};

#[derive(Clone, Copy)]
pub(crate) enum PriceEdit {
    Set(i64),
    Add(i64),
    Scale(i64),
    /// The discount in basis points, and a sale that has the dates.
    StartSale(i64, Sale),
    EndSale,
}

impl PriceEdit {
    pub(super) fn apply(self, regular: &mut i64, sale: &mut Option<Sale>, now: Timestamp) {
        match self {
            Self::Set(amount) => *regular = amount,
            Self::Add(amount) => *regular = regular.saturating_add(amount),
            Self::Scale(change) => *regular = scale(*regular, change),
            Self::StartSale(discount, dates) => start(sale, *regular, discount, dates),
            Self::EndSale => end(sale, now),
        }
    }

    /// Returns a variant's new entry in a market; `None` if it has no price there that this edit
    /// can start from.
    pub(super) fn changed_entry(
        self,
        variant: &VariantFields,
        shop_currency: &str,
        market: &Market,
        now: Timestamp,
    ) -> Option<MarketEntry> {
        let mut entry = variant
            .markets
            .get(&market.key)
            .copied()
            .unwrap_or_default();
        match self {
            Self::Set(amount) => entry.regular_price = Some(amount),
            Self::Add(_) | Self::Scale(_) => {
                self.apply(entry.regular_price.as_mut()?, &mut entry.sale, now);
            }
            Self::StartSale(discount, dates) => {
                let regular = entry.regular_price.or_else(|| {
                    market
                        .fields
                        .convert_regular_price(variant.regular_price, shop_currency)
                })?;
                start(&mut entry.sale, regular, discount, dates);
            }
            Self::EndSale => end(&mut entry.sale, now),
        }
        Some(entry)
    }

    /// Whether a market's shoppers will not get the sale that this edit starts, or will still get
    /// one after it has ended a sale. For example, the shop's sale does not reach a variant with
    /// its own price in dollars.
    ///
    /// `variant` is the result of the edit. `is_market_edit` says whether the edit has changed this
    /// market, and not the shop.
    pub(crate) fn misses(
        self,
        variant: &VariantFields,
        shop_currency: &str,
        market: &Market,
        is_market_edit: bool,
        now: Timestamp,
    ) -> bool {
        let entry = variant
            .markets
            .get(&market.key)
            .copied()
            .unwrap_or_default();
        let is_open = |sale: &Sale| !sale.has_ended(now);
        let shop = ShopPrice {
            regular_price: variant.regular_price,
            sale: variant
                .sale
                .filter(|sale| is_open(sale) && sale.price < variant.regular_price),
            currency: shop_currency,
        };
        let price_with = |own| market.fields.price(shop, own).filter(|_| variant.enabled);
        match self {
            Self::Set(_) | Self::Add(_) | Self::Scale(_) => false,
            Self::StartSale(_, dates) => {
                let start = dates.starts_at.map_or(now, |start| start.max(now));
                price_with(entry.at(start)).is_some_and(|price| {
                    price.sale.is_none() || price.is_own_sale != is_market_edit
                })
            }
            // A scheduled sale counts, because this edit removes those too.
            Self::EndSale => {
                let sale = entry.sale.filter(is_open);
                price_with(MarketEntry { sale, ..entry }).is_some_and(|price| price.sale.is_some())
            }
        }
    }
}

/// A discount that is lost in the rounding starts no sale, so it must not end the running one
/// either.
fn start(sale: &mut Option<Sale>, regular: i64, discount: i64, dates: Sale) {
    let price = scale(regular, -discount);
    if price < regular {
        *sale = Some(Sale { price, ..dates });
    }
}

fn end(sale: &mut Option<Sale>, now: Timestamp) {
    sale.take_if(|sale| !sale.has_ended(now));
}

/// Adds basis points to an amount, and rounds half up.
fn scale(amount: i64, basis_points: i64) -> i64 {
    let whole = i128::from(WHOLE);
    let scaled = (i128::from(amount) * (whole + i128::from(basis_points)) + whole / 2) / whole;
    i64::try_from(scaled).unwrap_or(i64::MAX)
}
