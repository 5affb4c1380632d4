//! Everyday reports from a warehouse, after each of which the shop must sell exactly what is on its
//! shelves.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Pending as _, on_both_databases};

use super::shop::{one_line, stock_shop};
use crate::shop::Shop;
use crate::world::World;

on_both_databases! {
    a_count_of_unshipped_units_does_not_sell_them_again
    a_count_of_zero_stops_the_sale_and_the_cart
    nightly_counts_do_not_renew_the_backorder_limit
    backorders_that_another_location_ships_leave_no_debt
    returns_at_an_unsellable_location_are_not_sold
    a_count_without_a_location_stays_ambiguous_after_a_warehouse_sells_out
    a_late_count_keeps_the_shipments_since_its_time
    short_skus_and_their_orders_are_listed_until_units_arrive
}

async fn assert_sold_out(shop: &Shop) {
    let refused = shop.reserve(None, one_line("LAMP", 1));
    refused.refused(409, "insufficient-stock").await;
    shop.assert_sound().await;
}

async fn a_count_of_unshipped_units_does_not_sell_them_again(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 5).await;
    shop.create_order("LAMP", 5).await;
    let counted = shop.count(json!({"sku": "LAMP", "on_hand": 5})).await;
    assert_eq!(counted["summary"]["unchanged"], 1);
    assert_sold_out(&shop).await;
}

async fn a_count_of_zero_stops_the_sale_and_the_cart(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 10).await;
    let cart = shop.create_reservation("LAMP", 1).await;
    shop.count(json!({"sku": "LAMP", "on_hand": 0})).await;
    shop.settle(&cart, "confirm")
        .refused(409, "insufficient-stock")
        .await;
    assert_eq!(shop.quantities("LAMP").await, (0, 1, -1));
    assert_sold_out(&shop).await;
}

async fn nightly_counts_do_not_renew_the_backorder_limit(world: World) {
    let shop = stock_shop(world).await;
    shop.patch("/v1/stock/LAMP", json!({"backorder_limit": 2}))
        .await;
    shop.create_order("LAMP", 2).await;
    for _night in 0..2 {
        let counted = shop
            .count(json!({"sku": "LAMP", "on_hand": 0, "expected": 0}))
            .await;
        assert_eq!(counted["summary"]["unchanged"], 1);
        assert_sold_out(&shop).await;
    }
}

async fn backorders_that_another_location_ships_leave_no_debt(world: World) {
    let shop = stock_shop(world).await;
    shop.create_location("berlin", true).await;
    shop.patch("/v1/stock/LAMP", json!({"backorder_limit": 2}))
        .await;
    let order = shop.create_order("LAMP", 2).await;
    assert_eq!(shop.adjust_at("LAMP", "berlin", 10).await["available"], 8);
    shop.settle(&order, "fulfill").ok().await;
    let counted = shop
        .count(json!({"sku": "LAMP", "location": "berlin", "on_hand": 8}))
        .await;
    assert_eq!(counted["summary"]["unchanged"], 1);
    assert_eq!(shop.quantities("LAMP").await, (8, 0, 8));
    shop.assert_sound().await;
}

async fn returns_at_an_unsellable_location_are_not_sold(world: World) {
    let shop = stock_shop(world).await;
    shop.create_location("damaged", false).await;
    shop.receive("LAMP", 2).await;
    let order = shop.create_reservation("LAMP", 2).await;
    shop.settle(&order, "fulfill").ok().await;
    let returned = json!({"lines": one_line("LAMP", 2), "location": "damaged"});
    shop.send(Method::POST, &format!("{order}/returns"), returned)
        .ok()
        .await;
    assert_eq!(shop.quantities("LAMP").await, (0, 0, 0));
    assert_eq!(shop.get("/v1/stock/LAMP").await["unsellable"], 2);
    assert_sold_out(&shop).await;

    let repaired = json!({"from": "damaged", "to": "default", "quantity": 1});
    let stock = shop
        .send(Method::POST, "/v1/stock/LAMP/transfers", repaired)
        .ok()
        .await;
    assert_eq!([&stock["available"], &stock["unsellable"]], [1, 1]);
}

async fn a_count_without_a_location_stays_ambiguous_after_a_warehouse_sells_out(world: World) {
    let shop = stock_shop(world).await;
    shop.create_location("berlin", true).await;
    shop.adjust_at("LAMP", "berlin", 3).await;
    let order = shop.create_reservation("LAMP", 3).await;
    shop.settle(&order, "fulfill").ok().await;
    let rejected = shop.count(json!({"sku": "LAMP", "on_hand": 3})).await;
    assert_eq!(rejected["reason"], "ambiguous_location");
    assert_sold_out(&shop).await;
}

async fn a_late_count_keeps_the_shipments_since_its_time(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 10).await;
    let order = shop.create_reservation("LAMP", 5).await;
    let before_shipping = shop.settle(&order, "confirm").ok().await["confirmed_at"].take();
    shop.settle(&order, "fulfill").ok().await;
    let late = json!({"sku": "LAMP", "on_hand": 12, "counted_at": before_shipping});
    let lines = [late.clone(), late, json!({"sku": "VASE", "on_hand": -1})];
    let expected = json!([
        {"line": 2, "warning": "superseded"},
        {"line": 3, "warning": "negative"},
        {"summary": {"updated": 1, "unchanged": 1, "superseded": 1, "failed": 0}},
    ]);
    assert_eq!(shop.post_ndjson("/v1/stock-counts", &lines).await, expected);
    assert_eq!(shop.quantities("LAMP").await, (7, 0, 7));
    shop.assert_sound().await;
}

async fn short_skus_and_their_orders_are_listed_until_units_arrive(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 3).await;
    shop.receive("VASE", 1).await;
    let older = shop.create_order("LAMP", 1).await;
    let vase = shop.create_order("VASE", 1).await;
    let newer = shop.create_order("LAMP", 1).await;
    let cart = shop.create_reservation("LAMP", 1).await;
    let ids = |paths: [&str; 3]| -> Value {
        paths
            .map(|path| path.rsplit('/').next())
            .into_iter()
            .collect()
    };
    let to_ship = shop
        .list_field("/v1/reservations?state=confirmed", "id")
        .await;
    assert_eq!(to_ship, ids([&older, &vase, &newer]));

    let written_off = shop.adjust_at("LAMP", "default", -4).await;
    assert_eq!([&written_off["on_hand"], &written_off["shortage"]], [0, 3]);
    let short = async || {
        [
            shop.list_field("/v1/stock?short=true", "sku").await,
            shop.list_field("/v1/reservations?short=true", "id").await,
        ]
    };
    assert_eq!(
        short().await,
        [json!(["LAMP"]), ids([&newer, &older, &cart])]
    );
    shop.receive("LAMP", 3).await;
    assert_eq!(short().await, [json!([]), json!([])]);
    shop.assert_sound().await;
}
