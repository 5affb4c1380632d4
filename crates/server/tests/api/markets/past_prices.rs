//! Prices in a market as the weeks pass: the lowest prior price and the price history.

mod model;
mod random_edits;

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_testkit::{Fetch as _, eventually, id_of, on_both_databases, problem};

use super::put_market;
use crate::shop::Shop;
use crate::world::{SOON, each, merged, product};

on_both_databases! {
    a_market_can_begin_a_sale_that_was_cached_before_it_existed
    an_old_sale_keeps_its_prior_price_after_an_edit
    the_price_history_has_each_moment_at_its_own_rate
}

const LAMP: &str = "/v1/products/lamp";

/// Creates a lamp for 100.00 EUR.
async fn create_lamp(shop: &Shop) -> Value {
    let fields = json!({"slug": "lamp", "regular_price": 10_000});
    shop.create_product(merged(product("lamp", "active"), &fields))
        .await
}

async fn patch_swiss_entry(shop: &Shop, entry: Value) {
    let variant = json!({"sku": "lamp", "markets": {"ch": entry}});
    shop.patch(LAMP, json!({"variants": [variant]})).await;
}

async fn put_swiss_market(shop: &Shop, rate: &str, follows_sales: bool) {
    let fields = json!({"currency": "CHF", "status": "public", "rate": rate, "follows_sales": follows_sales});
    put_market(shop, "ch", fields).await;
}

/// Moves the recorded times into the past. The cache and the index notice that only with the next
/// change of each product and market.
async fn pass_days(shop: &Shop, days: u64) {
    for statement in [
        "UPDATE stanchion_catalog.variants SET created_at = created_at - $1, updated_at = updated_at - $1",
        "UPDATE stanchion_catalog.former_prices SET replaced_at = replaced_at - $1",
        "UPDATE stanchion_catalog.former_market_entries SET replaced_at = replaced_at - $1",
    ] {
        backdate(shop, statement, days).await;
    }
    backdate_markets(shop, days).await;
}

async fn backdate_markets(shop: &Shop, days: u64) {
    for statement in [
        "UPDATE stanchion_catalog.markets SET updated_at = updated_at - $1",
        "UPDATE stanchion_catalog.former_markets SET updated_at = updated_at - $1, replaced_at = replaced_at - $1",
    ] {
        backdate(shop, statement, days).await;
    }
}

async fn backdate(shop: &Shop, statement: &'static str, days: u64) {
    Query::new("backdate", statement)
        .bind_duration(Duration::from_hours(days * 24))
        .execute(&shop.world.store)
        .await
        .unwrap();
}

/// Waits until the lamp's page, search result and availability have this value at `pointer`.
async fn wait_until_shown(shop: &Shop, query: &str, pointer: &str, expected: Value) {
    for (path, variant) in [
        ("/v1/products/lamp?", "/variants/0"),
        ("/v1/search?", "/items/0/variant"),
        ("/v1/availability?details=true&sku=lamp&", "/items/0"),
    ] {
        let is_shown = async || {
            let body = shop.visit(&format!("{path}{query}")).read_json().await;
            body.pointer(&format!("{variant}{pointer}")) == Some(&expected)
        };
        eventually(&format!("{path} shows {expected}"), SOON, is_shown).await;
    }
}

async fn a_market_can_begin_a_sale_that_was_cached_before_it_existed(shop: Shop) {
    create_lamp(&shop).await;
    shop.patch(LAMP, json!({"sale": {"price": 5000}})).await;
    pass_days(&shop, 50).await;
    shop.patch(LAMP, json!({"name": "Old lamp"})).await;
    let is_indexed = async || shop.get("/v1/search").await["items"][0]["name"] == "Old lamp";
    eventually("the index has the old times", SOON, is_indexed).await;
    wait_until_shown(&shop, "", "/price/amount", json!(5000)).await;

    put_swiss_market(&shop, "0.94", false).await;
    backdate_markets(&shop, 40).await;
    put_swiss_market(&shop, "0.96", true).await;
    wait_until_shown(
        &shop,
        "market=ch",
        "/lowest_prior_price/amount",
        json!(9400),
    )
    .await;
}

async fn an_old_sale_keeps_its_prior_price_after_an_edit(shop: Shop) {
    create_lamp(&shop).await;
    put_swiss_market(&shop, "0.94", false).await;
    pass_days(&shop, 40).await;
    shop.patch(LAMP, json!({"regular_price": 20_000})).await;
    patch_swiss_entry(&shop, json!({"sale": {"price": 5000}})).await;
    pass_days(&shop, 400).await;
    patch_swiss_entry(&shop, json!({"regular_price": 30_000})).await;
    put_swiss_market(&shop, "0.96", false).await;
    wait_until_shown(
        &shop,
        "market=ch",
        "/lowest_prior_price/amount",
        json!(9400),
    )
    .await;
}

async fn the_price_history_has_each_moment_at_its_own_rate(shop: Shop) {
    // Gives the lamp the prices 1.00, 2.00, ... 400.00 on the days before its first edit.
    const OLD_PRICES: &str = "WITH RECURSIVE days (n, replaced_at) AS (
            SELECT 1, created_at + $1 FROM stanchion_catalog.variants UNION ALL SELECT n + 1, replaced_at + $1 FROM days WHERE n < 400)
        INSERT INTO stanchion_catalog.former_prices (variant_id, replaced_at, regular_price)
        SELECT id, replaced_at, n * 100 FROM stanchion_catalog.variants, days";
    let lamp = create_lamp(&shop).await;
    put_swiss_market(&shop, "0.94", true).await;
    pass_days(&shop, 500).await;
    backdate(&shop, OLD_PRICES, 1).await;
    shop.patch(LAMP, json!({"sale": {"price": 5000}})).await;
    put_swiss_market(&shop, "0.96", true).await;
    patch_swiss_entry(&shop, json!({"regular_price": 7000})).await;
    put_swiss_market(&shop, "0.98", true).await;
    patch_swiss_entry(&shop, json!({"enabled": false, "regular_price": 1})).await;
    patch_swiss_entry(&shop, Value::Null).await;

    let path = format!("/v1/variants/{}/prices", id_of(&lamp["variants"][0]));
    let first = shop.get(&format!("{path}?market=ch")).await;
    let cursor = first["next_cursor"].as_str().unwrap();
    let second = shop.get(&format!("{path}?market=ch&cursor={cursor}")).await;
    let mut expected = vec![4900, 7000, 4800, 4700, 9400];
    expected.extend((1..=400).rev().map(|euros| euros * 94));
    assert_eq!(each(&first["items"], "/amount"), json!(expected[..300]));
    assert_eq!(each(&second["items"], "/amount"), json!(expected[300..]));
    assert_eq!(second["next_cursor"], Value::Null);

    for (path, name) in [
        (format!("{path}?cursor={cursor}"), "invalid-cursor"),
        (format!("{path}?market=us"), "unknown-market"),
    ] {
        problem(shop.request(Method::GET, &path).fetch().await, name).await;
    }
}
