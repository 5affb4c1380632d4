//! Locations, transfers and backorders.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};

use super::shop::{one_line, stock_shop};
use crate::shop::Shop;
use crate::world::World;

on_both_databases! {
    a_second_warehouse_is_opened_used_and_closed
    a_code_that_looks_like_a_number_or_an_expression_names_its_location
    a_backorder_is_sold_and_delivered
}

const BERLIN: &str = "/v1/locations/berlin";
const TRANSFERS: &str = "/v1/stock/LAMP/transfers";

fn transfer(from: &str, to: &str, quantity: i64) -> Value {
    json!({"from": from, "to": to, "quantity": quantity})
}

async fn a_second_warehouse_is_opened_used_and_closed(world: World) {
    let shop = stock_shop(world).await;
    let berlin = shop
        .send(
            Method::PUT,
            BERLIN,
            json!({"name": "Berlin", "priority": -1}),
        )
        .created()
        .await;
    assert_eq!(
        shop.send(Method::PUT, BERLIN, berlin.clone()).ok().await,
        shop.get(BERLIN).await
    );
    let only_name = json!({"name": "Berlin"});
    assert_eq!(shop.send(Method::PUT, BERLIN, only_name).ok().await, berlin);
    let default = json!({"code": "default", "name": "Default", "priority": 0, "sellable": true});
    assert_eq!(
        shop.get("/v1/locations").await["items"],
        json!([berlin, default])
    );
    shop.send(Method::PUT, "/v1/locations/New York", json!({"name": "NY"}))
        .refused(422, "validation")
        .await;

    shop.receive("LAMP", 5).await;
    for _retry in 0..2 {
        shop.post_once(TRANSFERS, Some("truck-1"), transfer("default", "berlin", 2))
            .ok()
            .await;
    }
    let order = shop.reserve(None, one_line("LAMP", 4)).created().await;
    let allocations = json!([
        {"location": "berlin", "quantity": 2, "fulfilled": 0},
        {"location": "default", "quantity": 2, "fulfilled": 0},
    ]);
    assert_eq!(order["lines"][0]["allocations"], allocations);
    let before = shop.get("/v1/stock/LAMP").await;
    assert_eq!(
        before["locations"][1],
        json!({"location": "berlin", "sellable": true, "on_hand": 2, "held": 2, "confirmed": 0, "reserved": 2, "available": 0})
    );

    send_invalid_requests(&shop).await;
    assert_eq!(shop.get("/v1/stock/LAMP").await, before);

    shop.settle(&format!("/v1/reservations/{}", id_of(&order)), "fulfill")
        .ok()
        .await;
    assert_eq!(
        shop.send(Method::DELETE, BERLIN, Value::Null)
            .await
            .status(),
        StatusCode::NO_CONTENT
    );
    shop.request(Method::GET, BERLIN)
        .fetch()
        .refused(404, "not-found")
        .await;
    let ledger = shop
        .list_field("/v1/stock/LAMP/movements?", "location")
        .await;
    assert_eq!(
        ledger,
        json!([
            "default", "berlin", "default", "berlin", "default", "berlin", "berlin", "default",
            "default"
        ])
    );
    shop.assert_sound().await;
}

/// Expects a shop whose two lamps in Berlin are reserved.
async fn send_invalid_requests(shop: &Shop) {
    shop.send(Method::POST, TRANSFERS, transfer("berlin", "default", 3))
        .refused(409, "stock-out-of-bounds")
        .await;
    shop.send(Method::POST, TRANSFERS, transfer("berlin", "berlin", 1))
        .invalid_at("/to")
        .await;
    shop.send(Method::POST, TRANSFERS, transfer("default", "rome", 1))
        .refused(422, "unknown-location")
        .await;
    for (locations, status, problem) in [
        (json!(["rome"]), 422, "unknown-location"),
        (json!([]), 422, "validation"),
        (json!(["berlin", "berlin"]), 422, "validation"),
        (json!(["berlin"]), 409, "insufficient-stock"),
    ] {
        let cart = json!({"lines": one_line("LAMP", 1), "locations": locations});
        shop.send(Method::POST, "/v1/reservations", cart)
            .refused(status, problem)
            .await;
    }
    let counts = [json!(null), json!("rome")]
        .map(|location| json!({"sku": "LAMP", "location": location, "on_hand": 1}));
    let counted = shop.post_ndjson("/v1/stock-counts", &counts).await;
    assert_eq!(
        [&counted[0]["reason"], &counted[1]["reason"]],
        ["ambiguous_location", "unknown_location"]
    );
    for path in [BERLIN, "/v1/locations/default"] {
        shop.send(Method::DELETE, path, Value::Null)
            .refused(409, "location-in-use")
            .await;
    }
}

/// The codes are keys of JSON objects, and a database could take `1` for an index into an array.
async fn a_code_that_looks_like_a_number_or_an_expression_names_its_location(world: World) {
    let shop = stock_shop(world).await;
    for (code, sellable, state) in [
        ("1", true, "in_stock"),
        ("007", true, "in_stock"),
        ("a-b", true, "in_stock"),
        ("0", false, "sold_out"),
    ] {
        shop.create_location(code, sellable).await;
        shop.adjust_at("LAMP", code, 100).await;
        let list = format!("/v1/stock?location={code}&state={state}");
        assert_eq!(
            shop.list_field(&list, "sku").await,
            json!(["LAMP"]),
            "{code}"
        );
        shop.send(
            Method::DELETE,
            &format!("/v1/locations/{code}"),
            Value::Null,
        )
        .refused(409, "location-in-use")
        .await;
    }
}

async fn a_backorder_is_sold_and_delivered(world: World) {
    let shop = stock_shop(world).await;
    shop.edit_product("LAMP", json!({"slug": "lamp"}))
        .ok()
        .await;
    shop.send(
        Method::PATCH,
        "/v1/stock/NONE",
        json!({"backorder_limit": 1}),
    )
    .refused(404, "not-found")
    .await;
    shop.send(
        Method::PATCH,
        "/v1/stock/LAMP",
        json!({"backorder_limit": -1}),
    )
    .invalid_at("/backorder_limit")
    .await;
    shop.patch("/v1/stock/LAMP", json!({"backorder_limit": 3}))
        .await;
    let stock = shop.patch("/v1/stock/LAMP", json!({"low_stock": 2})).await;
    assert_eq!([&stock["backorder_limit"], &stock["low_stock"]], [3, 2]);
    shop.assert_availability("LAMP", "backorder").await;

    let order = shop.create_reservation("LAMP", 3).await;
    let confirmed = shop.settle(&order, "confirm").ok().await;
    assert_eq!(confirmed["lines"][0]["backordered"], 3);
    assert_eq!(confirmed["lines"][0]["allocations"], json!([]));
    assert_eq!(shop.quantities("LAMP").await, (0, 3, -3));
    shop.assert_availability("LAMP", "sold_out").await;
    let ledger = shop.get("/v1/stock/LAMP/movements").await;
    assert_eq!(ledger["items"][0].get("location"), Some(&Value::Null));
    shop.post_once(&format!("{order}/fulfill"), Some("too-early"), json!({}))
        .refused(409, "insufficient-stock")
        .await;

    assert_eq!(shop.receive("LAMP", 4).await["backordered"], 3);
    shop.assert_availability("LAMP", "low").await;
    let shipped = shop.settle(&order, "fulfill").ok().await;
    assert_eq!(shipped["lines"][0]["backordered"], 0);
    assert_eq!(shop.quantities("LAMP").await, (1, 0, 1));
    shop.assert_sound().await;
}
