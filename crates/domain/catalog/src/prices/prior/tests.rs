use serde_json::json;
use stanchion_testkit::SqliteFile;

use super::*;
use crate::{ProductInput, Revision, Sale, VariantFields};

/// The publication of a product or a variant that has never been hidden.
const ALWAYS: [i64; 3] = [0, 0, 0];

fn day(number: i64) -> Timestamp {
    Timestamp::from_micros(number * 86_400_000_000)
}

/// A regular price, a sale's price, start and end, and the end of the period.
type Prices = (i64, Option<[i64; 3]>, i64);

/// Returns the prior price of a variant that was created on day 0. Each publication has the start
/// and the end of its previous time, and the start of its current one.
fn prior_price(periods: &[Prices], own: [i64; 3], product: [i64; 3]) -> Option<PriorPrice> {
    let mut periods = periods.iter().map(|&(regular_price, sale, until)| Period {
        regular_price,
        sale: sale.map(|[price, start, end]| Sale {
            price,
            starts_at: Some(day(start)),
            ends_at: Some(day(end)),
        }),
        until: day(until),
    });
    let current = periods.next().unwrap();
    let fields = VariantFields {
        sale: current.sale,
        ..VariantFields::new("LAMP", current.regular_price)
    };
    let variant = Variant {
        id: Uuid::nil(),
        product_id: Uuid::nil(),
        price: fields.price_at(day(998), "EUR".to_owned()),
        priced_at: day(998),
        price_changes_at: None,
        fields,
        edited: Revision {
            version: 1,
            updated_at: day(998),
        },
    };
    let publication = |[published, hidden, republished]: [i64; 3]| Publication {
        previous: day(published)..day(hidden),
        current: day(republished)..LAST_TIME,
    };
    let rows = periods.map(Some).chain([None]).map(|period| Found {
        id: variant.id,
        version: 1,
        created_at: day(0),
        own: publication(own),
        product: publication(product),
        shop_has_markets: false,
        period,
    });
    PreviousPrices::new(rows.collect())
        .in_shop(&[&variant])
        .remove(&variant.id)
}

fn lowest(periods: &[Prices]) -> Option<i64> {
    Some(prior_price(periods, ALWAYS, ALWAYS)?.complete()?.amount)
}

fn partial(periods: &[Prices], own: [i64; 3], product: [i64; 3]) -> Option<(i64, Timestamp)> {
    let price = prior_price(periods, own, product)?;
    assert_eq!(price.complete(), None);
    let partial = price.partial()?;
    Some((partial.price.amount, partial.since))
}

#[test]
fn the_window_is_the_30_days_before_the_sale() {
    let current = (150, Some([80, 100, 999]), 999);
    assert_eq!(lowest(&[current, (100, None, 71)]), Some(100));
    assert_eq!(lowest(&[current, (100, None, 70)]), Some(150));
    assert_eq!(lowest(&[current, (150, Some([60, 75, 77]), 90)]), Some(60));
    // This sale was canceled before it started.
    assert_eq!(lowest(&[current, (150, Some([60, 95, 97]), 90)]), Some(150));
}

#[test]
fn only_another_sale_price_or_a_pause_begins_a_new_sale() {
    let earlier = (100, Some([80, 50, 70]), 60);
    assert_eq!(
        lowest(&[(120, Some([80, 50, 999]), 999), earlier]),
        Some(100)
    );
    assert_eq!(
        lowest(&[(100, Some([70, 50, 999]), 999), earlier]),
        Some(80)
    );
    assert_eq!(
        lowest(&[(100, Some([80, 61, 999]), 999), earlier]),
        Some(80)
    );
}

#[test]
fn a_shorter_history_gives_no_price() {
    assert_eq!(lowest(&[(100, Some([80, 29, 999]), 999)]), None);
    assert_eq!(lowest(&[(100, Some([80, 30, 999]), 999)]), Some(100));
}

#[test]
fn a_young_variant_has_the_lowest_price_since_its_publication() {
    let periods = [
        (150, Some([80, 20, 999]), 999),
        (100, None, 10),
        (1, None, 5),
    ];
    assert_eq!(partial(&periods, ALWAYS, ALWAYS), Some((1, day(0))));
    assert_eq!(partial(&periods, ALWAYS, [0, 0, 5]), Some((100, day(5))));
    assert_eq!(
        partial(&periods, [0, 0, 12], [0, 0, 5]),
        Some((150, day(12)))
    );
    // It has never had another price than that of the sale.
    assert_eq!(partial(&periods, ALWAYS, [0, 0, 20]), None);
}

#[test]
fn prices_before_a_pause_count_and_those_during_it_do_not() {
    let periods = [
        (150, Some([80, 100, 999]), 999),
        (1, None, 90),
        (100, None, 82),
    ];
    let paused = [0, 80, 95];
    assert_eq!(partial(&periods, ALWAYS, paused), Some((100, day(70))));
    assert_eq!(partial(&periods, paused, ALWAYS), Some((100, day(70))));
    assert_eq!(
        partial(&periods, [75, 80, 100], ALWAYS),
        Some((100, day(75)))
    );
    // The variant was enabled only while its product was hidden.
    assert_eq!(partial(&periods, [0, 0, 85], paused), Some((150, day(95))));
    assert_eq!(partial(&periods, ALWAYS, [0, 60, 100]), None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_price_history_takes_no_prior_price_from_other_products() {
    // Both variants are old, and had no sale until their last write.
    const HISTORY: &str = "UPDATE stanchion_catalog_variants SET created_at_us = 0;
        WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 100)
        INSERT INTO stanchion_catalog_former_prices (variant_id, replaced_at_us, regular_price)
        SELECT id, updated_at_us - n, 5 FROM stanchion_catalog_variants, numbers WHERE sku = 'BUSY' OR n = 1";
    let file = SqliteFile::temporary();
    let catalog = crate::plans::open(&file.url()).await;
    let mut products = Vec::new();
    for sku in ["BUSY", "QUIET"] {
        let lamp = json!({"sku": sku, "name": sku, "status": "active", "regular_price": 5, "sale": {"price": 3}, "currency": "EUR"});
        let input = ProductInput::from_json(lamp).unwrap();
        let write = catalog.prepare(None, input).unwrap().unwrap();
        let id = write.id;
        catalog.write(None, [write].into()).await.unwrap();
        products.extend(catalog.product(id).await.unwrap());
    }
    file.execute(HISTORY);

    let prices = catalog.prior_prices_by_product(&products).await.unwrap();
    let amount = |at: usize| Some(prices.complete(products[at].variants[0].id)?.amount);
    assert_eq!([amount(0), amount(1)], [None, Some(5)]);
}
