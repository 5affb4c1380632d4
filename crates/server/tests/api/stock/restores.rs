//! The orders of a variant that was deleted and restored.

use std::sync::atomic::{AtomicU32, Ordering};

use reqwest::{Method, Response};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};

use super::shop::{one_line, stock_shop};
use crate::shop::Shop;
use crate::world::{World, each, merged, product};

on_both_databases! {
    a_restored_product_has_its_own_orders_but_not_those_of_another_with_its_sku
    orders_follow_a_variant_through_renames_and_repeated_restores
    a_restored_variant_and_a_restored_bundle_have_their_orders
    a_count_from_before_the_deletion_has_still_seen_a_late_return
}

/// Sells and ships units, and returns the path of the order.
async fn sell(shop: &Shop, sku: &str, quantity: i64) -> String {
    let order = shop.create_order(sku, quantity).await;
    shop.settle(&order, "fulfill").ok().await;
    order
}

/// Sends `returns` or `unfulfill` for one unit.
async fn take_back(shop: &Shop, order: &str, step: &str, sku: &str) -> Response {
    static REQUESTS: AtomicU32 = AtomicU32::new(0);
    let key = format!("request-{}", REQUESTS.fetch_add(1, Ordering::Relaxed));
    let mut body = json!({"lines": one_line(sku, 1)});
    if step == "returns" {
        body["location"] = json!("default");
    }
    shop.post_once(&format!("{order}/{step}"), Some(&key), body)
        .await
}

async fn rename(shop: &Shop, from: &str, to: &str) {
    shop.edit_product(from, json!({"sku": to})).ok().await;
}

/// Returns the current SKUs of the best sellers, and their sold units.
async fn best_sellers(shop: &Shop) -> (Value, Value) {
    let items = super::reports::read_report(shop, "best-sellers").await["items"].take();
    let mut skus = Vec::new();
    for item in items.as_array().unwrap() {
        let path = format!("/v1/products/{}", item["product_id"].as_str().unwrap());
        skus.push(shop.get(&path).await["variants"][0]["sku"].take());
    }
    (json!(skus), each(&items, "/sold"))
}

async fn a_restored_product_has_its_own_orders_but_not_those_of_another_with_its_sku(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 10).await;
    let own = sell(&shop, "LAMP", 3).await;
    let deletion = shop.delete_for_undo("LAMP").await;
    shop.create_product(product("LAMP", "active")).await;
    shop.receive("LAMP", 5).await;
    let other = sell(&shop, "LAMP", 2).await;
    let other_deletion = shop.delete_for_undo("LAMP").await;

    shop.restore(&deletion, false).await;
    take_back(&shop, &own, "returns", "LAMP").ok().await;
    take_back(&shop, &own, "unfulfill", "LAMP").ok().await;
    for step in ["returns", "unfulfill"] {
        assert_eq!(take_back(&shop, &other, step, "LAMP").await.status(), 409);
    }
    assert_eq!(shop.quantities("LAMP").await, (2, 1, 1));
    let listed = shop.list_field("/v1/reservations?sku=LAMP", "id").await;
    assert_eq!(listed, json!([shop.get(&own).await["id"]]));
    let history = shop.get(&format!("{own}/movements")).await;
    assert_eq!(
        each(&history["items"], "/quantity"),
        json!([3, 3, 3, 1, -1])
    );
    assert_eq!(best_sellers(&shop).await, (json!(["LAMP"]), json!([3])));

    rename(&shop, "LAMP", "LAMP-2").await;
    shop.restore(&other_deletion, false).await;
    take_back(&shop, &other, "returns", "LAMP").ok().await;
    assert_eq!(shop.quantities("LAMP").await, (1, 0, 1));
    assert_eq!(shop.quantities("LAMP-2").await, (2, 1, 1));
    assert_eq!(
        best_sellers(&shop).await,
        (json!(["LAMP-2", "LAMP"]), json!([3, 2]))
    );
    shop.assert_sound().await;
}

async fn orders_follow_a_variant_through_renames_and_repeated_restores(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 10).await;
    let mut orders = vec![sell(&shop, "LAMP", 1).await];
    rename(&shop, "LAMP", "LAMP-2").await;
    orders.push(sell(&shop, "LAMP-2", 1).await);
    let deletion = shop.delete_for_undo("LAMP-2").await;
    let restore = shop.restore(&deletion, true).await;
    orders.push(sell(&shop, "LAMP-2", 1).await);
    // Undoing the restore deletes the product again.
    let deletion = shop.undo(&restore).await;
    shop.restore(&deletion, true).await;
    orders.push(sell(&shop, "LAMP-2", 1).await);
    rename(&shop, "LAMP-2", "LAMP-3").await;

    for order in &orders {
        take_back(&shop, order, "returns", "LAMP-3").ok().await;
    }
    assert_eq!(shop.quantities("LAMP-3").await, (10, 0, 10));
    assert_eq!(best_sellers(&shop).await, (json!(["LAMP-3"]), json!([4])));
    shop.assert_sound().await;
}

async fn a_restored_variant_and_a_restored_bundle_have_their_orders(world: World) {
    let shop = stock_shop(world).await;
    let variants = ["S", "M"].map(|size| {
        json!({"sku": size, "options": {"Size": size}, "regular_price": 100, "stock": {"on_hand": 5}})
    });
    let shirt =
        json!({"name": "Shirt", "status": "active", "currency": "EUR", "variants": variants});
    let shirt = shop.create_product(shirt).await;
    let pair = json!({"components": one_line("S", 2)});
    shop.create_product(merged(product("KIT", "active"), &pair))
        .await;
    let order = sell(&shop, "KIT", 2).await;
    let kit_deletion = shop.delete_for_undo("KIT").await;
    let small = format!("/v1/variants/{}", id_of(&shirt["variants"][0]));
    let deleted = shop.overwrite(Method::DELETE, &small).status().await;
    assert_eq!(deleted, 204);

    shop.restore(&shop.last_action().await, true).await;
    take_back(&shop, &order, "returns", "KIT").ok().await;
    assert_eq!(shop.quantities("S").await, (3, 0, 3));
    shop.restore(&kit_deletion, false).await;
    take_back(&shop, &order, "unfulfill", "KIT").ok().await;
    assert_eq!(shop.quantities("S").await, (5, 2, 3));
    assert_eq!(best_sellers(&shop).await, (json!(["KIT"]), json!([2])));
    shop.assert_sound().await;
}

async fn a_count_from_before_the_deletion_has_still_seen_a_late_return(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 5).await;
    let order = sell(&shop, "LAMP", 1).await;
    let returned_at = shop.world.stock.now().await.unwrap();
    shop.count(json!({"sku": "LAMP", "on_hand": 5})).await;
    let deletion = shop.delete_for_undo("LAMP").await;
    shop.restore(&deletion, false).await;

    // The deletion has written this unit off with the others.
    let late =
        json!({"lines": one_line("LAMP", 1), "location": "default", "occurred_at": returned_at});
    let path = format!("{order}/returns");
    shop.post_once(&path, Some("late"), late).ok().await;
    assert_eq!(shop.quantities("LAMP").await, (0, 0, 0));
}
