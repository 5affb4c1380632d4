//! The catalog's markets in the form that the index evaluates.

use std::collections::BTreeMap;
use std::sync::Arc;

use stanchion_catalog::{Market, MarketEntry, Sale, ShopPrice, Variant};
use stanchion_search::{Offer, OwnPrice};

/// Returns a variant's own prices as they are now. When one of its sales starts or ends, the feed
/// has it indexed again.
pub(super) fn own_prices(variant: &Variant) -> BTreeMap<String, OwnPrice> {
    let own_price = |entry: MarketEntry| OwnPrice {
        regular_price: entry.regular_price,
        sale_price: entry.sale.map(|sale| sale.price),
        is_disabled: !entry.enabled,
    };
    variant
        .market_entries()
        .into_iter()
        .map(|(market, entry)| (market, own_price(entry)))
        .collect()
}

/// Gives the index the same price function that pages and carts use.
pub(super) fn to_indexed(market: Arc<Market>, shop_currency: String) -> stanchion_search::Market {
    stanchion_search::Market::new(market.key.clone(), market.version, move |inputs| {
        let shop = ShopPrice {
            regular_price: inputs.regular_price,
            sale: (inputs.price < inputs.regular_price).then(|| undated_sale(inputs.price)),
            currency: &shop_currency,
        };
        let own = MarketEntry {
            regular_price: inputs.own.regular_price,
            sale: inputs.own.sale_price.map(undated_sale),
            enabled: !inputs.own.is_disabled,
        };
        market.fields.price(shop, own).map(|price| Offer {
            price: price.amount(),
            is_on_sale: price.sale.is_some(),
        })
    })
}

fn undated_sale(price: i64) -> Sale {
    Sale {
        price,
        starts_at: None,
        ends_at: None,
    }
}
