//! What returns, sold-out bundles and unsellable units do to the reorder list. Each shop has been
//! open for 44 days, and orders for 45.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases, time_zone_at};

use super::super::shop::{one_line, stock_shop};
use super::{backdate, create_product, days, read_report, set_time_zone, ship, ship_and_return};
use crate::shop::Shop;
use crate::world::{World, each, merged};

on_both_databases! {
    restocked_returns_lower_the_quantity_to_order
    only_returns_to_a_sellable_location_count_and_no_rate_is_negative
    returns_follow_a_rename_and_count_although_a_count_has_seen_them
    the_frames_of_a_sold_out_kit_keep_their_demand
    a_kit_is_sold_out_while_one_of_its_two_wheels_is_left
    a_component_needs_its_own_sales_and_those_of_kits_that_do_not_come_back
    units_at_a_dock_are_shown_and_not_subtracted
}

/// Opens a shop in which the day has just begun, so that a rate covers little more than 28 whole
/// days.
async fn early_shop(world: World) -> Shop {
    let shop = stock_shop(world).await;
    set_time_zone(&shop, &time_zone_at(0)).await;
    shop
}

/// Adds a `KIT` of one `FRAME` and some of `WHEEL`.
async fn create_kit(shop: &Shop, wheels: i64) {
    for sku in ["FRAME", "WHEEL"] {
        create_product(shop, sku, json!({})).await;
    }
    let parts = json!([{"sku": "FRAME", "quantity": 1}, {"sku": "WHEEL", "quantity": wheels}]);
    create_product(shop, "KIT", json!({"components": parts})).await;
}

/// Sells five kits on each of the first 20 days.
async fn sell_100_kits(shop: &Shop) {
    backdate(shop, days(44)).await;
    for day in 1..=20 {
        ship(shop, "KIT", 5).await;
        backdate(shop, days(44 - day)).await;
    }
}

async fn reorder_list(shop: &Shop) -> Value {
    read_report(shop, "reorder?days=45").await["items"].take()
}

async fn unsold_skus(shop: &Shop) -> Value {
    each(&read_report(shop, "unsold?days=14").await["items"], "/sku")
}

#[track_caller]
fn assert_has(item: &Value, fields: &Value) {
    assert_eq!(*item, merged(item.clone(), fields));
}

async fn restocked_returns_lower_the_quantity_to_order(world: World) {
    let shop = early_shop(world).await;
    shop.receive("LAMP", 43 + 2 * 44).await;
    for age in (1..=44).rev() {
        ship_and_return(&shop, "LAMP", 5, 3, Some("default")).await;
        backdate(&shop, days(age)).await;
    }
    let lamp = &reorder_list(&shop).await[0];
    assert_has(
        lamp,
        &json!({"available": 43, "quantity": 47, "sold": 140, "restocked": 84}),
    );
    assert_eq!(lamp["days_left"].as_f64().map(f64::floor), Some(21.0));
}

async fn only_returns_to_a_sellable_location_count_and_no_rate_is_negative(world: World) {
    let shop = stock_shop(world).await;
    shop.create_location("berlin", true).await;
    shop.create_location("damaged", false).await;
    shop.receive("LAMP", 20).await;
    shop.receive("VASE", 10).await;
    let old_order = ship(&shop, "VASE", 9).await;
    backdate(&shop, days(44)).await;
    for (returned, location) in [(1, Some("berlin")), (2, Some("damaged")), (4, None)] {
        ship_and_return(&shop, "LAMP", 5, returned, location).await;
    }
    // More vases come back than were sold in the last four weeks.
    let path = format!("/v1/reservations/{old_order}/returns");
    let body = json!({"lines": one_line("VASE", 9), "location": "default"});
    shop.post_once(&path, None, body).ok().await;
    ship(&shop, "VASE", 1).await;
    let items = reorder_list(&shop).await;
    assert_eq!(each(&items, "/sku"), json!(["LAMP"]));
    assert_has(&items[0], &json!({"sold": 15, "restocked": 1}));

    shop.patch("/v1/stock/VASE", json!({"backorder_limit": 5}))
        .await;
    shop.adjust_at("VASE", "default", -9).await;
    shop.create_order("VASE", 2).await;
    assert_has(
        &reorder_list(&shop).await[0],
        &json!({"sku": "VASE", "quantity": 2, "daily_rate": 0.0, "days_left": 0.0}),
    );
}

async fn returns_follow_a_rename_and_count_although_a_count_has_seen_them(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 20).await;
    ship_and_return(&shop, "LAMP", 5, 1, Some("default")).await;
    shop.edit_product("LAMP", json!({"sku": "LAMP-2"}))
        .ok()
        .await;
    let order = ship(&shop, "LAMP-2", 5).await;
    let path = format!("/v1/reservations/{order}");
    let shipped_at = shop.get(&path).await["settled_at"].take();
    shop.count(json!({"sku": "LAMP-2", "on_hand": 13})).await;
    let late =
        json!({"lines": one_line("LAMP-2", 2), "location": "default", "occurred_at": shipped_at});
    shop.post_once(&format!("{path}/returns"), None, late)
        .ok()
        .await;

    // Another product takes the old SKU.
    let heir = json!({"name": "Another lamp", "slug": "another"});
    create_product(&shop, "LAMP", heir).await;
    shop.receive("LAMP", 5).await;
    ship_and_return(&shop, "LAMP", 5, 4, Some("default")).await;
    let items = reorder_list(&shop).await;
    assert_eq!(each(&items, "/available"), json!([13, 4]));
    assert_eq!(each(&items, "/restocked"), json!([1 + 2, 4]));
}

async fn the_frames_of_a_sold_out_kit_keep_their_demand(world: World) {
    let shop = early_shop(world).await;
    create_kit(&shop, 1).await;
    shop.receive("FRAME", 160).await;
    shop.receive("WHEEL", 100).await;
    sell_100_kits(&shop).await;
    let items = reorder_list(&shop).await;
    assert_eq!(each(&items, "/sku"), json!(["WHEEL", "FRAME"]));
    assert_has(
        &items[0],
        &json!({"quantity": 225, "missed_in_bundles": 0.0}),
    );
    assert_has(&items[1], &json!({"available": 60, "quantity": 165}));
    assert_eq!(unsold_skus(&shop).await, json!([]));

    // Without its wheel, the kit will never sell again.
    shop.edit_product("WHEEL", json!({"status": "archived"}))
        .ok()
        .await;
    assert_eq!(reorder_list(&shop).await, json!([]));
    assert_eq!(unsold_skus(&shop).await, json!(["FRAME", "KIT"]));
}

async fn a_kit_is_sold_out_while_one_of_its_two_wheels_is_left(world: World) {
    let shop = early_shop(world).await;
    create_kit(&shop, 2).await;
    shop.receive("FRAME", 160).await;
    shop.receive("WHEEL", 201).await;
    sell_100_kits(&shop).await;
    let items = reorder_list(&shop).await;
    assert_eq!(each(&items, "/quantity"), json!([450 - 1, 165]));
    assert_eq!(unsold_skus(&shop).await, json!([]));
}

async fn a_component_needs_its_own_sales_and_those_of_kits_that_do_not_come_back(world: World) {
    let shop = early_shop(world).await;
    create_kit(&shop, 1).await;
    shop.receive("FRAME", 200).await;
    shop.receive("WHEEL", 40).await;
    backdate(&shop, days(44)).await;
    // Each ten days bring customers for 50 kits, of which 30 come back.
    for age in [34, 24] {
        for _ in 0..2 {
            ship_and_return(&shop, "KIT", 15, 15, Some("default")).await;
        }
        ship(&shop, "KIT", 20).await;
        backdate(&shop, days(age)).await;
    }
    ship(&shop, "FRAME", 28).await;
    let items = reorder_list(&shop).await;
    assert_eq!(each(&items, "/sku"), json!(["WHEEL", "FRAME"]));
    let rate = |item: &Value| item["daily_rate"].as_f64().unwrap();
    assert!((rate(&items[0]) - 2.0).abs() < 0.1, "{items}");
    assert!((rate(&items[1]) - 3.0).abs() < 0.1, "{items}");
}

async fn units_at_a_dock_are_shown_and_not_subtracted(world: World) {
    let shop = early_shop(world).await;
    shop.create_location("dock", false).await;
    shop.receive("LAMP", 40 + 5 * 44).await;
    for age in (1..=44).rev() {
        ship(&shop, "LAMP", 5).await;
        backdate(&shop, days(age)).await;
    }
    shop.adjust_at("LAMP", "dock", 200).await;
    assert_has(
        &reorder_list(&shop).await[0],
        &json!({"available": 40, "quantity": 185, "unsellable": 200}),
    );
    let file = shop.request(Method::GET, "/v1/reports/reorder?days=45&format=csv");
    let file = file.fetch().await.text().await.unwrap();
    let mut rows = file.lines().map(|row| row.split(','));
    let mut cells = rows.next().unwrap().zip(rows.next().unwrap());
    assert!(cells.any(|cell| cell == ("unsellable", "200")), "{file}");
}
