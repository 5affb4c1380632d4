//! A search in a market, compared with one in a second index that was built from that market's
//! prices.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use proptest::prelude::*;
use proptest::sample::select;
use stanchion_search::{
    Analyzer, Condition, Location, Market, Offer, OwnPrice, PriceInputs, Product, Query, Rule,
    Sort, Variant, Writer,
};
use stanchion_testkit::small_or_large;

use crate::index::{all_items, index_with, product, query, variant};

/// One key is the start of the other.
const KEYS: [&str; 2] = ["us", "us-b2b"];

/// A price function in which the rate 0 stands for none.
fn offer(rate: i64, inputs: PriceInputs) -> Option<Offer> {
    let converted = (rate > 0).then_some(inputs.regular_price * rate);
    let regular_price = inputs.own.regular_price.or(converted)?;
    let price = inputs
        .own
        .sale_price
        .unwrap_or(inputs.price * rate)
        .min(regular_price);
    (!inputs.own.is_disabled).then_some(Offer {
        price,
        is_on_sale: price < regular_price,
    })
}

fn at_rate(key: &str, rate: i64) -> Market {
    Market::new(key.to_owned(), rate, move |inputs| offer(rate, inputs))
}

fn any_variant() -> impl Strategy<Value = Variant> {
    let amount = || prop::option::of(0..100_000_i64);
    let is_disabled = || prop::bool::weighted(0.2);
    let own =
        (amount(), amount(), is_disabled()).prop_map(|(regular_price, sale_price, is_disabled)| {
            OwnPrice {
                regular_price,
                sale_price,
                is_disabled,
            }
        });
    let entries = prop::collection::vec((select(&KEYS[..]).prop_map(str::to_owned), own), 0..4);
    let parts = (
        0..50_000_i64,
        0..2_i64,
        entries,
        is_disabled(),
        any::<bool>(),
    );
    parts.prop_map(
        |(price, discount, entries, is_disabled, has_image)| Variant {
            price,
            regular_price: price + discount,
            is_on_sale: discount > 0,
            own_prices: entries.into_iter().collect(),
            is_disabled,
            has_image,
            ..variant(&price.to_string())
        },
    )
}

fn any_product() -> impl Strategy<Value = Product> {
    let name = select(&["Wool shirt", "Linen shirt", "Wool socks"][..]);
    let variants = prop::collection::vec(any_variant(), 1..6);
    (0..400_usize, name, variants).prop_map(|(id, name, variants)| Product {
        variants,
        ..product(id, "", name, "")
    })
}

fn any_query() -> impl Strategy<Value = Query> {
    let text = select(&["", "shirt", "wool shrit"][..]);
    let sort = select(&[Sort::Price, Sort::PriceDescending, Sort::Relevance][..]);
    let flags = any::<[Option<bool>; 2]>();
    let parts = (text, sort, flags, prop::option::of(0..100_000_i64));
    parts.prop_map(|(text, sort, [on_sale, has_image], price_max)| Query {
        sort,
        on_sale,
        has_image,
        price_max,
        facets: vec!["category".to_owned()],
        ..query(text)
    })
}

/// Returns the product that a separate shop for this market would have, and the previous indexes of
/// its variants.
fn converted(product: &Product, key: &str, rate: i64) -> (Product, Vec<usize>) {
    let mut variants = Vec::new();
    let mut for_sale = Vec::new();
    for (at, variant) in product.variants.iter().enumerate() {
        let inputs = PriceInputs {
            price: variant.price,
            regular_price: variant.regular_price,
            own: variant.own_prices.get(key).copied().unwrap_or_default(),
        };
        if let Some(Offer { price, is_on_sale }) =
            offer(rate, inputs).filter(|_| !variant.is_disabled)
        {
            variants.push(Variant {
                price,
                is_on_sale,
                ..variant.clone()
            });
            for_sale.push(at);
        }
    }
    let has_image = variants.iter().any(|variant| variant.has_image);
    (
        Product {
            has_image,
            variants,
            ..product.clone()
        },
        for_sale,
    )
}

fn empty_writer() -> Writer {
    Writer::create(&Location::memory(), Analyzer::default()).unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1))]

    #[test]
    fn a_market_is_like_a_separate_shop_with_its_prices(
        commits in prop::collection::vec(prop::collection::vec(any_product(), 1..200), 6),
        queries in prop::collection::vec(any_query(), small_or_large(4, 12)),
    ) {
        let mut writer = empty_writer();
        let mut catalog = BTreeMap::new();
        for (changes, rate) in commits.into_iter().zip([0, 0, 1, 1, 3, 3]) {
            for product in changes {
                writer.remove(product.id);
                writer.add(&product).unwrap();
                catalog.insert(product.id, product);
            }
            writer.commit("").unwrap();
            for key in KEYS {
                let products: Vec<_> = catalog.values().map(|product| converted(product, key, rate).0).collect();
                let separate = index_with(Analyzer::default(), &products);
                for query in &queries {
                    let mut expected = separate.search(query).unwrap();
                    for hit in expected.hits.iter_mut().chain(&mut expected.similar) {
                        hit.for_sale = converted(&catalog[&hit.id], key, rate).1;
                    }
                    let abroad = Query { market: Some(at_rate(key, rate)), ..query.clone() };
                    assert_eq!(writer.snapshot().search(&abroad).unwrap(), expected);
                    assert_eq!(all_items(&writer.snapshot(), abroad), all_items(&separate, query.clone()));
                }
            }
        }
    }
}

#[test]
fn prices_are_derived_once_for_each_segment_and_version() {
    let count_calls = |writer: &Writer, version| {
        let calls = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&calls);
        let market = Market::new("us".to_owned(), version, move |inputs| {
            counted.fetch_add(1, Ordering::Relaxed);
            offer(1, inputs)
        });
        let all = Query {
            market: Some(market),
            ..query("")
        };
        writer.snapshot().search(&all).unwrap();
        calls.load(Ordering::Relaxed)
    };
    let mut writer = empty_writer();
    for id in 0..2 {
        writer.add(&product(id, "mug", "Mug", "")).unwrap();
        writer.commit("").unwrap();
        assert_eq!(count_calls(&writer, 1), 1);
        assert_eq!(count_calls(&writer, 1), 0);
    }
    assert_eq!(count_calls(&writer, 2), 2);
    assert_eq!(count_calls(&writer, 1), 2, "the old prices were freed");
    assert_eq!(count_calls(&writer, 2), 0, "a late search keeps new ones");
}

#[test]
fn a_rule_has_the_sales_of_the_market_and_the_amounts_of_the_shop() {
    let sale = OwnPrice {
        sale_price: Some(150),
        ..OwnPrice::default()
    };
    let mut mug = product(1, "mug", "Mug", "");
    mug.variants[0] = Variant {
        price: 100,
        regular_price: 100,
        own_prices: [("us".to_owned(), sale)].into(),
        ..variant("mug")
    };
    let rule = Rule {
        all: vec![Condition::OnSale(true), Condition::PriceMax(100)],
        ..Rule::default()
    };
    let mut writer = empty_writer();
    writer.add(&mug).unwrap();
    writer.commit("").unwrap();
    writer.set_rules([("deals".to_owned(), rule)].into());
    let index = writer.snapshot();
    for (market, total) in [
        (None, 0),
        (Some(at_rate("us", 1)), 0),
        (Some(at_rate("us", 2)), 1),
        (Some(at_rate("ch", 2)), 0),
    ] {
        let deals = Query {
            categories: ["deals".to_owned()].into(),
            market,
            ..query("")
        };
        assert_eq!(index.search(&deals).unwrap().total, total, "{deals:?}");
    }
}
