//! The lowest price of the 30 days before a sale.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_testkit::{Fetch as _, Pending as _, eventually, on_both_databases};

use crate::markets::put_market;
use crate::shop::Shop;
use crate::world::{SOON, each, header};

on_both_databases! {
    a_sale_shows_the_lowest_prior_price_if_it_is_known
    pages_lists_and_searches_follow_the_start_and_the_end_of_a_sale
    a_young_or_once_hidden_variant_has_a_partial_prior_price
    a_long_pause_restarts_a_sale_in_the_shop_as_in_a_market
    the_shop_reads_more_previous_prices_than_a_market_keeps
}

const PAGE: &str = "/v1/products/a";
const DAY: Duration = Duration::from_hours(24);
/// These move a date of all sales to just after their last write, as if the time had come.
pub(super) const START_SALES: &str = "UPDATE stanchion_catalog.variants SET sale_starts_at = updated_at + $1 WHERE sale_price IS NOT NULL";
pub(super) const END_SALES: &str = "UPDATE stanchion_catalog.variants SET sale_ends_at = repriced_at + $1 WHERE sale_price IS NOT NULL";

async fn a_sale_shows_the_lowest_prior_price_if_it_is_known(shop: Shop) {
    shop.create("a", json!({})).await;
    shop.create("draft", json!({"status": "draft"})).await;
    shop.create("disabled", json!({"enabled": false})).await;
    let backdate = Query::new(
        "backdate",
        "UPDATE stanchion_catalog.variants SET created_at = now() - $1",
    );
    backdate
        .bind_duration(Duration::from_hours(31 * 24))
        .execute(&shop.world.store)
        .await
        .unwrap();
    shop.create("new", json!({"sale": {"price": 3000}})).await;
    shop.patch("/v1/products/a", json!({"regular_price": 9000}))
        .await;
    let prior_prices = async || {
        let path = "/v1/availability?details=true&sku=a&sku=new&sku=draft&sku=disabled";
        let offers = shop.json(path).await;
        each(&offers["items"], "/lowest_prior_price/amount")
    };
    assert_eq!(prior_prices().await, json!([null, null]));
    for slug in ["a", "draft", "disabled"] {
        let variant = json!({"sku": slug, "enabled": true, "sale": {"price": 3000}});
        let patch = json!({"status": "active", "variants": [variant]});
        shop.patch(&format!("/v1/products/{slug}"), patch).await;
    }
    assert_eq!(prior_prices().await, json!([4999, null, null, null]));

    for (days_hidden, expected) in [(6, json!(4999)), (8, json!(null))] {
        let hide = json!({"status": "draft", "variants": [{"sku": "a", "enabled": false}]});
        shop.patch("/v1/products/a", hide).await;
        let backdate = Query::new(
            "backdate",
            "UPDATE stanchion_catalog.publications SET hidden_at = now() - $1 WHERE hidden_at IS NOT NULL",
        );
        backdate
            .bind_duration(Duration::from_hours(days_hidden * 24))
            .execute(&shop.world.store)
            .await
            .unwrap();
        shop.undo(&shop.last_action().await).await;
        assert_eq!(prior_prices().await, json!([expected, null, null, null]));
    }
}

async fn pages_lists_and_searches_follow_the_start_and_the_end_of_a_sale(shop: Shop) {
    shop.create("a", json!({"regular_price": 10_000})).await;
    pass_days(&shop, 50).await;
    shop.patch(PAGE, json!({"regular_price": 15_000})).await;
    pass_days(&shop, 10).await;
    let sale = json!({"price": 12_000, "starts_at": "2100-01-01T00:00:00Z", "ends_at": "2150-01-01T00:00:00Z"});
    shop.patch(PAGE, json!({"sale": sale})).await;
    assert_shown(&shop, &Value::Null).await;
    let old_tag = header(&shop.visit(PAGE).fetch().await, "etag");

    move_sale_date(&shop, START_SALES).await;
    assert_shown(&shop, &json!({"amount": 10_000, "decimal": "100.00"})).await;
    let revalidate = shop.visit(PAGE).header("if-none-match", old_tag);
    let page = revalidate.fetch().ok().await;
    let saved = shop
        .overwrite(Method::PUT, PAGE)
        .json(&page)
        .fetch()
        .ok()
        .await;
    assert_eq!(saved["version"], page["version"]);
    shop.import(&page.to_string()).await;
    assert_eq!(shop.get(PAGE).await["version"], page["version"]);

    move_sale_date(&shop, END_SALES).await;
    assert_shown(&shop, &Value::Null).await;
}

async fn a_young_or_once_hidden_variant_has_a_partial_prior_price(shop: Shop) {
    shop.create("a", json!({"regular_price": 10_000})).await;
    shop.create("draft", json!({"status": "draft"})).await;
    pass_days(&shop, 50).await;
    shop.patch(PAGE, json!({"status": "draft"})).await;
    shop.patch(PAGE, json!({"regular_price": 1})).await;
    shop.create("young", json!({})).await;
    pass_days(&shop, 10).await;
    shop.patch(PAGE, json!({"status": "active", "regular_price": 15_000}))
        .await;
    pass_days(&shop, 10).await;
    for slug in ["a", "young", "draft"] {
        let sale = json!({"sale": {"price": 3000}});
        shop.patch(&format!("/v1/products/{slug}"), sale).await;
    }

    let offers = shop
        .get("/v1/availability?details=true&sku=a&sku=young&sku=draft")
        .await;
    let offers = &offers["items"];
    assert_eq!(
        each(offers, "/lowest_prior_price"),
        json!([null, null, null])
    );
    assert_eq!(
        each(offers, "/partial_prior_price/amount"),
        json!([10_000, 4999, null])
    );
    let now = shop.world.catalog.database_time().await.unwrap();
    for (at, days) in [(0, 30), (1, 20)] {
        let since = offers[at]["partial_prior_price"]["since"].as_str().unwrap();
        let age = now.since(since.parse().unwrap());
        assert_eq!(age.as_secs() / DAY.as_secs(), days);
    }
    assert_shown(&shop, &Value::Null).await;
}

async fn a_long_pause_restarts_a_sale_in_the_shop_as_in_a_market(shop: Shop) {
    shop.create("a", json!({"regular_price": 100})).await;
    put_market_at_par(&shop).await;
    for (days_before, patch) in [
        (80, json!({"sale": {"price": 80}})),
        (5, json!({"status": "draft"})),
        (10, json!({"status": "active"})),
    ] {
        pass_days(&shop, days_before).await;
        shop.patch(PAGE, patch).await;
    }

    let path = "/v1/availability?details=true&sku=a";
    let in_shop = shop.get(path).await;
    let in_market = shop.get(&format!("{path}&market=at")).await;
    let partial = &in_shop["items"][0]["partial_prior_price"];
    assert_eq!(partial["amount"], 80);
    assert_eq!(*partial, in_market["items"][0]["partial_prior_price"]);
}

async fn the_shop_reads_more_previous_prices_than_a_market_keeps(shop: Shop) {
    // Gives the variant the prices 10.01, 10.02, ... 21.00, each for one interval.
    const OLD_PRICES: &str = "WITH RECURSIVE edits (n, replaced_at) AS (
            SELECT 1, created_at + $1 FROM stanchion_catalog.variants
            UNION ALL SELECT n + 1, replaced_at + $1 FROM edits WHERE n < 1100)
        INSERT INTO stanchion_catalog.former_prices (variant_id, replaced_at, regular_price)
        SELECT id, replaced_at, 1000 + n FROM stanchion_catalog.variants, edits";
    shop.create("a", json!({})).await;
    Query::new("old_prices", OLD_PRICES)
        .bind_duration(Duration::from_mins(1))
        .execute(&shop.world.store)
        .await
        .unwrap();
    let backdate = "UPDATE stanchion_catalog.variants SET created_at = created_at - $1";
    Query::new("backdate", backdate)
        .bind_duration(DAY * 40)
        .execute(&shop.world.store)
        .await
        .unwrap();
    pass_days(&shop, 2).await;
    shop.patch(PAGE, json!({"sale": {"price": 500}})).await;
    let lowest = json!({"amount": 1001, "decimal": "10.01"});
    assert_shown(&shop, &lowest).await;

    put_market_at_par(&shop).await;
    shop.patch(PAGE, json!({"name": "Renamed"})).await;
    assert_shown(&shop, &lowest).await;
}

async fn put_market_at_par(shop: &Shop) {
    let fields = json!({"currency": "EUR", "status": "public", "rate": "1", "follows_sales": true});
    put_market(shop, "at", fields).await;
}

/// Moves the recorded times into the past.
async fn pass_days(shop: &Shop, days: u32) {
    for statement in [
        "UPDATE stanchion_catalog.variants SET created_at = created_at - $1, updated_at = updated_at - $1",
        "UPDATE stanchion_catalog.former_prices SET replaced_at = replaced_at - $1",
        "UPDATE stanchion_catalog.markets SET updated_at = updated_at - $1",
        "UPDATE stanchion_catalog.publications SET published_at = published_at - $1, hidden_at = hidden_at - $1,
            former_published_at = former_published_at - $1, former_hidden_at = former_hidden_at - $1",
    ] {
        let query = Query::new("pass_days", statement).bind_duration(DAY * days);
        query.execute(&shop.world.store).await.unwrap();
    }
}

/// Lets a date of all sales pass, without a request that writes.
pub(super) async fn move_sale_date(shop: &Shop, statement: &'static str) {
    let query = Query::new("move_sale_date", statement).bind_duration(Duration::from_micros(1));
    query.execute(&shop.world.store).await.unwrap();
    assert!(shop.world.catalog.apply_sale_dates().await.unwrap() > 0);
}

/// Checks the `lowest_prior_price` of the variant `a` wherever it is shown, as soon as that place
/// has the product's current version.
async fn assert_shown(shop: &Shop, expected: &Value) {
    let details = shop.get("/v1/products?sku=a&details=true").await;
    let stored = &details["items"][0];
    assert_eq!(stored["variants"][0]["lowest_prior_price"], *expected);
    for (path, product, variant) in [
        (PAGE, "", "/variants/0"),
        ("/v1/products?sku=a", "/items/0", "/variant"),
        ("/v1/search?sku=a", "/items/0", "/variant"),
    ] {
        let read = async || {
            let body = shop.visit(path).read_json().await;
            body.pointer(product).cloned().unwrap_or_default()
        };
        let is_present = async || read().await["version"] == stored["version"];
        eventually("the current version is shown", SOON, is_present).await;
        let product = read().await;
        let variant = product.pointer(variant).unwrap();
        assert_eq!(variant["lowest_prior_price"], *expected, "{path}");
    }
}
