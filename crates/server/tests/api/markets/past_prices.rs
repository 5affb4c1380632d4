//! Prices in a market as the weeks pass: the lowest prior price and the price history.

mod model;
mod random_edits;

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_store::query::Query;
use stanchion_testkit::eventually;
use stanchion_web::auth::Scope;

use super::put_market;
use crate::world::{
    Fetch as _, FromWorld, Pending as _, SOON, World, each, id_of, merged, problem, product,
};

on_both_databases! {
    a_market_can_begin_a_sale_that_was_cached_before_it_existed
    an_old_sale_keeps_its_prior_price_after_an_edit
    the_price_history_has_each_moment_at_its_own_rate
}

const LAMP: &str = "/v1/products/lamp";

struct Shop {
    world: World,
    editor: String,
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let editor = world.key(&Scope::ALL).await;
        Self { world, editor }
    }
}

impl Shop {
    async fn get(&self, path: &str) -> Value {
        self.world.get_as(&self.editor, path).fetch().ok().await
    }

    async fn create(&self, product: Value) -> Value {
        self.world
            .post_as(&self.editor, "/v1/products")
            .json(&product)
            .fetch()
            .created()
            .await
    }

    /// Creates a lamp for 100.00 EUR.
    async fn create_lamp(&self) -> Value {
        let fields = json!({"slug": "lamp", "regular_price": 10_000});
        self.create(merged(product("lamp", "active"), &fields))
            .await
    }

    async fn patch(&self, path: &str, body: Value) {
        self.world
            .overwrite(Method::PATCH, path)
            .bearer_auth(&self.editor)
            .json(&body)
            .fetch()
            .ok()
            .await;
    }

    async fn patch_swiss_entry(&self, entry: Value) {
        let variant = json!({"sku": "lamp", "markets": {"ch": entry}});
        self.patch(LAMP, json!({"variants": [variant]})).await;
    }

    async fn put_swiss_market(&self, rate: &str, follows_sales: bool) {
        let fields = json!({"currency": "CHF", "status": "public", "rate": rate, "follows_sales": follows_sales});
        put_market(&self.world, &self.editor, "ch", fields).await;
    }

    /// Moves the recorded times into the past. The cache and the index notice that only with the next change of each product and market.
    async fn pass_days(&self, days: u64) {
        for statement in [
            "UPDATE stanchion_catalog.variants SET created_at = created_at - $1, updated_at = updated_at - $1",
            "UPDATE stanchion_catalog.former_prices SET replaced_at = replaced_at - $1",
            "UPDATE stanchion_catalog.former_market_entries SET replaced_at = replaced_at - $1",
        ] {
            self.backdate(statement, days).await;
        }
        self.backdate_markets(days).await;
    }

    async fn backdate_markets(&self, days: u64) {
        for statement in [
            "UPDATE stanchion_catalog.markets SET updated_at = updated_at - $1",
            "UPDATE stanchion_catalog.former_markets SET updated_at = updated_at - $1, replaced_at = replaced_at - $1",
        ] {
            self.backdate(statement, days).await;
        }
    }

    async fn backdate(&self, statement: &'static str, days: u64) {
        Query::new("backdate", statement)
            .bind_duration(Duration::from_hours(days * 24))
            .execute(&self.world.store)
            .await
            .unwrap();
    }

    /// Waits until the lamp's page, search result and availability have this value at `pointer`.
    async fn wait_until_shown(&self, query: &str, pointer: &str, expected: Value) {
        for (path, variant) in [
            ("/v1/products/lamp?", "/variants/0"),
            ("/v1/search?", "/items/0/variant"),
            ("/v1/availability?details=true&sku=lamp&", "/items/0"),
        ] {
            let is_shown = async || {
                let body = self.world.get(&format!("{path}{query}")).read_json().await;
                body.pointer(&format!("{variant}{pointer}")) == Some(&expected)
            };
            eventually(&format!("{path} shows {expected}"), SOON, is_shown).await;
        }
    }
}

async fn a_market_can_begin_a_sale_that_was_cached_before_it_existed(shop: Shop) {
    shop.create_lamp().await;
    shop.patch(LAMP, json!({"sale": {"price": 5000}})).await;
    shop.pass_days(50).await;
    shop.patch(LAMP, json!({"name": "Old lamp"})).await;
    let is_indexed = async || shop.get("/v1/search").await["items"][0]["name"] == "Old lamp";
    eventually("the index has the old times", SOON, is_indexed).await;
    shop.wait_until_shown("", "/price/amount", json!(5000))
        .await;

    shop.put_swiss_market("0.94", false).await;
    shop.backdate_markets(40).await;
    shop.put_swiss_market("0.96", true).await;
    shop.wait_until_shown("market=ch", "/lowest_prior_price/amount", json!(9400))
        .await;
}

async fn an_old_sale_keeps_its_prior_price_after_an_edit(shop: Shop) {
    shop.create_lamp().await;
    shop.put_swiss_market("0.94", false).await;
    shop.pass_days(40).await;
    shop.patch(LAMP, json!({"regular_price": 20_000})).await;
    shop.patch_swiss_entry(json!({"sale": {"price": 5000}}))
        .await;
    shop.pass_days(400).await;
    shop.patch_swiss_entry(json!({"regular_price": 30_000}))
        .await;
    shop.put_swiss_market("0.96", false).await;
    shop.wait_until_shown("market=ch", "/lowest_prior_price/amount", json!(9400))
        .await;
}

async fn the_price_history_has_each_moment_at_its_own_rate(shop: Shop) {
    // Gives the lamp the prices 1.00, 2.00, ... 400.00 on the days before its first edit.
    const OLD_PRICES: &str = "WITH RECURSIVE days (n, replaced_at) AS (
            SELECT 1, created_at + $1 FROM stanchion_catalog.variants UNION ALL SELECT n + 1, replaced_at + $1 FROM days WHERE n < 400)
        INSERT INTO stanchion_catalog.former_prices (variant_id, replaced_at, regular_price)
        SELECT id, replaced_at, n * 100 FROM stanchion_catalog.variants, days";
    let lamp = shop.create_lamp().await;
    shop.put_swiss_market("0.94", true).await;
    shop.pass_days(500).await;
    shop.backdate(OLD_PRICES, 1).await;
    shop.patch(LAMP, json!({"sale": {"price": 5000}})).await;
    shop.put_swiss_market("0.96", true).await;
    shop.patch_swiss_entry(json!({"regular_price": 7000})).await;
    shop.put_swiss_market("0.98", true).await;
    shop.patch_swiss_entry(json!({"enabled": false, "regular_price": 1}))
        .await;
    shop.patch_swiss_entry(Value::Null).await;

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
        problem(shop.world.get_as(&shop.editor, &path).fetch().await, name).await;
    }
}
