//! The default low-stock threshold.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Pending as _, eventually, on_both_databases};

use super::shop::stock_shop;
use crate::shop::Shop;
use crate::world::World;

on_both_databases! {
    the_default_threshold_reaches_existing_and_new_skus_in_both_directions
    a_sku_keeps_its_own_threshold_until_it_is_reset
    a_sku_that_starts_with_untracked_orders_gets_the_default_threshold
}

const SETTINGS: &str = "/v1/stock-settings";

async fn set_default(shop: &Shop, low_stock: i64) {
    shop.send(Method::PUT, SETTINGS, json!({"low_stock": low_stock}))
        .ok()
        .await;
    eventually(
        "the default is applied",
        Duration::from_secs(30),
        || async { shop.get(SETTINGS).await == json!({"low_stock": low_stock, "applying": false}) },
    )
    .await;
}

async fn threshold(shop: &Shop, sku: &str) -> Value {
    let stock = shop.get(&format!("/v1/stock/{sku}")).await;
    json!([stock["low_stock"], stock["has_own_low_stock"]])
}

async fn the_default_threshold_reaches_existing_and_new_skus_in_both_directions(world: World) {
    let shop = stock_shop(world).await;
    for sku in ["LAMP", "VASE"] {
        shop.edit_product(sku, json!({"slug": sku.to_lowercase()}))
            .ok()
            .await;
    }
    shop.receive("LAMP", 5).await;
    shop.assert_availability("LAMP", "in_stock").await;
    set_default(&shop, 5).await;
    shop.assert_availability("LAMP", "low").await;

    assert_eq!(threshold(&shop, "VASE").await, json!([5, false]));
    shop.receive("VASE", 6).await;
    shop.assert_availability("VASE", "in_stock").await;
    shop.create_reservation("VASE", 1).await;
    shop.assert_availability("VASE", "low").await;

    set_default(&shop, 4).await;
    for sku in ["LAMP", "VASE"] {
        shop.assert_availability(sku, "in_stock").await;
    }
    shop.send(Method::PUT, SETTINGS, json!({"low_stock": -1}))
        .refused(422, "validation")
        .await;
    shop.assert_sound().await;
}

async fn a_sku_keeps_its_own_threshold_until_it_is_reset(world: World) {
    let shop = stock_shop(world).await;
    // The same value as the default is the SKU's own too.
    for sku in ["LAMP", "VASE"] {
        shop.receive(sku, 1).await;
        shop.patch(&format!("/v1/stock/{sku}"), json!({"low_stock": 0}))
            .await;
    }
    set_default(&shop, 5).await;
    shop.patch("/v1/stock/LAMP", json!({"backorder_limit": 1}))
        .await;
    shop.edit_product("LAMP", json!({"sku": "LIGHT"}))
        .ok()
        .await;
    assert_eq!(threshold(&shop, "LIGHT").await, json!([0, true]));
    shop.patch("/v1/stock/LIGHT", json!({"low_stock": null}))
        .await;
    assert_eq!(threshold(&shop, "LIGHT").await, json!([5, false]));

    // A new product does not inherit the threshold of a deleted one.
    assert_eq!(shop.delete_product("VASE").await.status(), 204);
    shop.world.product(&shop.key, "VASE", "active").await;
    assert_eq!(threshold(&shop, "VASE").await, json!([5, false]));
}

async fn a_sku_that_starts_with_untracked_orders_gets_the_default_threshold(world: World) {
    let shop = stock_shop(world).await;
    set_default(&shop, 5).await;
    let track = |is_on: bool| shop.edit_product("LAMP", json!({"track_stock": is_on}));
    track(false).ok().await;
    shop.create_order("LAMP", 1).await;
    track(true).ok().await;
    assert_eq!(threshold(&shop, "LAMP").await, json!([5, false]));
}
