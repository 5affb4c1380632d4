//! What shoppers and other channels are offered: safety stock, preorders, and availability at a
//! location.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_stock::Breach;
use stanchion_store::query::Query;
use stanchion_testkit::{Fetch as _, Pending as _, eventually, id_of, on_both_databases};

use super::shop::{one_line, stock_shop};
use crate::shop::Shop;
use crate::world::{World, merged, product};

on_both_databases! {
    every_route_subtracts_the_safety_stock
    a_till_sells_the_safety_stock
    the_default_safety_stock_reaches_the_skus_that_follow_it
    saving_the_settings_again_repairs_a_row_without_the_default
    offerable_is_null_without_tracking_and_zero_off_sale
    shoppers_see_a_future_restock_date_while_a_sku_is_on_backorder
    a_location_offers_what_a_cart_restricted_to_it_can_hold
    shoppers_can_ask_only_about_public_locations
}

const SETTINGS: &str = "/v1/stock-settings";

async fn put_settings(shop: &Shop, settings: Value) {
    shop.send(Method::PUT, SETTINGS, settings).ok().await;
    eventually(
        "the settings are applied",
        Duration::from_secs(30),
        || async { shop.get(SETTINGS).await["applying"] == false },
    )
    .await;
}

async fn configure(shop: &Shop, sku: &str, patch: Value) -> Value {
    shop.patch(&format!("/v1/stock/{sku}"), patch).await
}

async fn offerable(shop: &Shop, sku: &str) -> Value {
    let stock = shop.get(&format!("/v1/stock/{sku}")).await;
    stock.get("offerable").unwrap().clone()
}

/// Asks about one SKU without an API key.
async fn offer(shop: &Shop, query: &str) -> Value {
    let path = format!("/v1/availability?{query}");
    shop.json(&path).await["items"][0].take()
}

async fn create_kit(shop: &Shop, components: Value) {
    let kit = merged(
        product("KIT", "active"),
        &json!({"slug": "kit", "components": components}),
    );
    shop.create_product(kit).await;
}

async fn every_route_subtracts_the_safety_stock(world: World) {
    let shop = stock_shop(world).await;
    shop.edit_product("LAMP", json!({"slug": "lamp"}))
        .ok()
        .await;
    create_kit(&shop, one_line("LAMP", 2)).await;
    shop.receive("LAMP", 6).await;
    for (patch, level, units) in [
        (json!({"safety_stock": 1, "low_stock": 3}), "in_stock", 5),
        (json!({"safety_stock": 3}), "low", 3),
        (json!({"safety_stock": 7}), "sold_out", 0),
        (json!({"backorder_limit": 2}), "in_stock", 8),
    ] {
        assert_eq!(configure(&shop, "LAMP", patch).await["available"], 6);
        for (sku, units) in [("LAMP", units), ("KIT", units / 2)] {
            shop.assert_availability(sku, level).await;
            assert_eq!(offerable(&shop, sku).await, units);
            let too_many = format!("sku={sku}&quantity={}", units + 1);
            assert_eq!(offer(&shop, &too_many).await["can_order"], false);
        }
    }
}

async fn a_till_sells_the_safety_stock(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 2).await;
    configure(&shop, "LAMP", json!({"safety_stock": 2})).await;
    shop.reserve(None, one_line("LAMP", 1))
        .refused(409, "insufficient-stock")
        .await;
    let sale = |lines: Value| json!({"lines": lines, "use_safety_stock": true});
    let with_archived = json!([{"sku": "LAMP", "quantity": 1}, {"sku": "OLD", "quantity": 1}]);
    let refused = shop
        .send(Method::POST, "/v1/reservations", sale(with_archived))
        .refused(409, "insufficient-stock")
        .await;
    assert_eq!(refused["lines"][0]["sku"], "OLD", "the lamp is not short");

    let cart = shop
        .send(Method::POST, "/v1/reservations", sale(one_line("LAMP", 1)))
        .created()
        .await;
    let path = format!("/v1/reservations/{}", id_of(&cart));
    shop.amend(&path, json!({"lines": one_line("LAMP", 2)}))
        .refused(409, "insufficient-stock")
        .await;
    shop.amend(&path, sale(one_line("LAMP", 2))).ok().await;
}

async fn the_default_safety_stock_reaches_the_skus_that_follow_it(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 5).await;
    put_settings(&shop, json!({"low_stock": 0, "safety_stock": 2})).await;
    assert_eq!(offerable(&shop, "LAMP").await, 3);
    // A client that does not know the field keeps it.
    put_settings(&shop, json!({"low_stock": 1})).await;
    assert_eq!(shop.get("/v1/stock/VASE").await["safety_stock"], 2);
    assert_eq!(shop.receive("VASE", 5).await["safety_stock"], 2);

    configure(&shop, "LAMP", json!({"safety_stock": 2})).await;
    put_settings(&shop, json!({"low_stock": 1, "safety_stock": 0})).await;
    assert_eq!(offerable(&shop, "LAMP").await, 3);
    assert_eq!(offerable(&shop, "VASE").await, 5);
    let reset = configure(&shop, "LAMP", json!({"safety_stock": null})).await;
    assert_eq!(reset.get("safety_stock"), None);
    assert_eq!(shop.get(SETTINGS).await.get("safety_stock"), None);

    for (method, path) in [(Method::PUT, SETTINGS), (Method::PATCH, "/v1/stock/LAMP")] {
        let refused = shop
            .send(method, path, json!({"low_stock": 1, "safety_stock": -1}))
            .refused(422, "validation")
            .await;
        assert_eq!(refused["errors"][0]["pointer"], "/safety_stock");
    }
}

async fn saving_the_settings_again_repairs_a_row_without_the_default(world: World) {
    let shop = stock_shop(world).await;
    let settings = json!({"low_stock": 0, "safety_stock": 2});
    put_settings(&shop, settings.clone()).await;
    shop.receive("LAMP", 5).await;
    // The row lacks the default, long after the settings were saved.
    for sql in [
        "UPDATE stanchion_stock.settings SET recheck_at = NULL",
        "UPDATE stanchion_stock.stock SET safety_stock = 0",
    ] {
        Query::new("test", sql)
            .execute(&shop.world.store)
            .await
            .unwrap();
    }
    let findings = shop.world.stock.audit(10).await.unwrap();
    assert_eq!(findings[0].breach, Breach::SafetyStock);
    put_settings(&shop, settings).await;
    assert_eq!(offerable(&shop, "LAMP").await, 3);
}

async fn offerable_is_null_without_tracking_and_zero_off_sale(world: World) {
    let shop = stock_shop(world).await;
    create_kit(&shop, one_line("LAMP", 1)).await;
    shop.receive("OLD", 5).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    // KIT, LAMP, OLD and VASE.
    let listed = || shop.list_field("/v1/stock?sort=sku", "offerable");
    assert_eq!(listed().await, json!([null, null, 0, 0]));
    assert_eq!(offerable(&shop, "LAMP").await, Value::Null);
    shop.edit_product("LAMP", json!({"status": "archived"}))
        .ok()
        .await;
    assert_eq!(listed().await, json!([0, 0, 0, 0]));
}

async fn shoppers_see_a_future_restock_date_while_a_sku_is_on_backorder(world: World) {
    let shop = stock_shop(world).await;
    const MARCH: &str = "2100-03-01T00:00:00.000000Z";
    const MAY: &str = "2100-05-01T00:00:00.000000Z";
    create_kit(
        &shop,
        json!([{"sku": "LAMP", "quantity": 1}, {"sku": "VASE", "quantity": 1}]),
    )
    .await;
    let shown =
        async |sku: &str| offer(&shop, &format!("sku={sku}")).await["restock_expected_at"].take();
    let preorder = |date: Option<&str>| json!({"backorder_limit": 20, "preorder": true, "restock_expected_at": date});
    configure(&shop, "LAMP", preorder(Some(MARCH))).await;
    assert_eq!(shown("LAMP").await, MARCH);
    for (date, expected) in [
        (Some(MAY), Some(MAY)),
        (None, None),
        (Some("2020-01-01T00:00:00Z"), None),
    ] {
        configure(&shop, "VASE", preorder(date)).await;
        assert_eq!(shown("KIT").await.as_str(), expected);
    }
    shop.receive("VASE", 1).await;
    assert_eq!(shown("KIT").await, MARCH);

    shop.create_order("LAMP", 20).await;
    assert_eq!(shop.receive("LAMP", 20).await["backorder_limit"], 0);
    assert_eq!(offer(&shop, "sku=LAMP").await["availability"], "sold_out");
    assert_eq!(shown("LAMP").await, Value::Null);
    shop.assert_sound().await;
}

async fn publish(shop: &Shop, code: &str, public: bool) -> Value {
    shop.send(
        Method::PUT,
        &format!("/v1/locations/{code}"),
        json!({"name": code, "public": public}),
    )
    .ok()
    .await
}

/// Checks that each response for a location predicts the result of a reservation there.
async fn assert_pickup(shop: &Shop, sku: &str, level: &str, units: i64) {
    for quantity in units.max(1)..=units + 1 {
        let shown = offer(
            shop,
            &format!("sku={sku}&quantity={quantity}&location=berlin"),
        )
        .await;
        assert_eq!(shown["availability"], level);
        assert_eq!(shown["can_order"], quantity == units);
        let cart = json!({"lines": one_line(sku, quantity), "locations": ["berlin"]});
        let response = shop.send(Method::POST, "/v1/reservations", cart);
        if quantity == units {
            let path = format!("/v1/reservations/{}", id_of(&response.created().await));
            shop.settle(&path, "release").ok().await;
        } else {
            response.refused(409, "insufficient-stock").await;
        }
    }
}

async fn a_location_offers_what_a_cart_restricted_to_it_can_hold(world: World) {
    let shop = stock_shop(world).await;
    shop.create_location("berlin", true).await;
    publish(&shop, "berlin", true).await;
    create_kit(&shop, one_line("LAMP", 2)).await;
    shop.receive("LAMP", 3).await;
    assert_pickup(&shop, "LAMP", "sold_out", 0).await;
    shop.adjust_at("LAMP", "berlin", 4).await;
    for (safety_stock, level, units) in [(3, "in_stock", 4), (5, "low", 2), (7, "sold_out", 0)] {
        configure(
            &shop,
            "LAMP",
            json!({"low_stock": 2, "safety_stock": safety_stock}),
        )
        .await;
        assert_pickup(&shop, "LAMP", level, units).await;
        assert_pickup(&shop, "KIT", level, units / 2).await;
        assert_eq!(
            shop.list_field("/v1/stock?location=berlin", "availability")
                .await,
            json!([level])
        );
    }

    // Two of Berlin's three vases are owed to a backorder.
    configure(&shop, "VASE", json!({"backorder_limit": 9})).await;
    shop.create_order("VASE", 2).await;
    assert_pickup(&shop, "VASE", "sold_out", 0).await;
    shop.adjust_at("VASE", "berlin", 3).await;
    assert_pickup(&shop, "VASE", "in_stock", 1).await;
}

async fn shoppers_can_ask_only_about_public_locations(world: World) {
    let shop = stock_shop(world).await;
    let ask = |query: &str| {
        shop.visit(&format!("/v1/availability?sku=LAMP&{query}"))
            .fetch()
    };
    let unknown = ask("location=dock").refused(400, "bad-request").await;
    shop.create_location("dock", false).await;
    let private = ask("location=dock").refused(400, "bad-request").await;
    assert_eq!(private["detail"], unknown["detail"]);

    publish(&shop, "dock", true).await;
    shop.send(
        Method::PUT,
        "/v1/locations/dock",
        json!({"name": "Loading dock"}),
    )
    .ok()
    .await;
    // Not even an untracked variant can be reserved at a location that is not sellable.
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    assert_eq!(
        ask("location=dock").ok().await["items"][0]["availability"],
        "sold_out"
    );
    assert_eq!(ask("location=dock&quantity=11").await.status(), 403);

    assert_eq!(publish(&shop, "dock", false).await.get("public"), None);
    ask("location=dock").refused(400, "bad-request").await;
}
