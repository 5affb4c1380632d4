//! Rejected requests and their problem responses.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_stock::MAX_ON_HAND;
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases, problem};
use stanchion_web::auth::Scope;

use super::shop::{one_line, stock_shop};
use crate::shop::Shop;
use crate::world::{World, assert_problems, merged};

on_both_databases! {
    each_error_has_its_status_and_problem_type
    invalid_requests_are_rejected
    a_refused_reservation_changes_nothing
    a_refused_step_of_an_order_changes_nothing
}

async fn each_error_has_its_status_and_problem_type(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 5).await;
    let held = shop.create_reservation("LAMP", 2).await;
    let sold = shop.create_reservation("LAMP", 2).await;
    shop.settle(&sold, "fulfill").ok().await;
    let missing = "/v1/reservations/00000000-0000-7000-8000-000000000000";
    let get = |path: &str| shop.request(Method::GET, path);
    let post = |path: &str, body: Value| shop.request(Method::POST, path).json(&body);
    let adjust = |sku: &str, delta: i64| {
        let path = format!("/v1/stock/{sku}/adjustments");
        post(&path, json!({"delta": delta}))
    };
    let lamps = |quantity: i64| json!({"lines": one_line("LAMP", quantity)});
    let confirm = |path: &str, body: Value| post(&format!("{path}/confirm"), body);
    let release = |path: &str| post(&format!("{path}/release"), json!({}));
    let stale = adjust("LAMP", 1).header("if-match", "\"1.1\"");
    let reserve = |quantity: i64| post("/v1/reservations", lamps(quantity));
    assert_problems(vec![
        (get("/v1/stock/NONE"), 404, "not-found"),
        (adjust("NONE", 1), 422, "unknown-sku"),
        (adjust("LAMP", 0), 422, "validation"),
        (adjust("LAMP", i64::MAX), 422, "validation"),
        (adjust("LAMP", MAX_ON_HAND), 409, "stock-out-of-bounds"),
        (stale, 412, "precondition-failed"),
        (reserve(2), 409, "insufficient-stock"),
        (get(missing), 404, "not-found"),
        (confirm(missing, json!({})), 404, "not-found"),
        (confirm(&held, lamps(3)), 422, "more-than-reserved"),
        (release(&sold), 409, "reservation-settled"),
    ])
    .await;
    let null = confirm(&held, json!({"lines": null}));
    null.fetch().invalid_at("/lines").await;
    let late = release(&sold).read_json().await;
    assert_eq!(late["reservation"]["state"], "fulfilled");
    assert_eq!(shop.quantities("LAMP").await, (3, 2, 1));
}

async fn invalid_requests_are_rejected(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 3).await;
    let many: Vec<Value> = (0..10_000)
        .map(|n| json!({"sku": format!("S{n}"), "quantity": 1}))
        .collect();
    let lamp = |quantity: Value| json!({"lines": [{"sku": "LAMP", "quantity": quantity}]});
    let one = json!({"sku": "LAMP", "quantity": 1});
    let lasting = |seconds: u64| json!({"lines": [one], "ttl_seconds": seconds});
    let bodies = [
        (lamp(json!(0)), "/lines/0"),
        (lamp(json!(-1)), "/lines/0"),
        (lamp(json!(i64::MAX)), "/lines/0"),
        (json!({"lines": []}), "/lines"),
        (json!({"lines": many}), "/lines"),
        (json!({"lines": [one], "reference": ""}), "/reference"),
        (lasting(0), "/ttl_seconds"),
        (lasting(3_153_600_000), "/ttl_seconds"),
        (json!({"lines": [one, one]}), "/lines/1"),
    ];
    for (body, pointer) in bodies {
        let response = shop.send(Method::POST, "/v1/reservations", body);
        response.invalid_at(pointer).await;
    }
    for body in [lamp(json!("1")), lamp(json!(1.5)), lamp(json!(1e30))] {
        let refused = shop.send(Method::POST, "/v1/reservations", body).await;
        assert_eq!(refused.status(), StatusCode::UNPROCESSABLE_ENTITY);
    }
    assert_eq!(shop.quantities("LAMP").await, (3, 0, 3));
}

async fn a_refused_reservation_changes_nothing(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 3).await;
    let lines = json!([{"sku": "LAMP", "quantity": 1}, {"sku": "VASE", "quantity": 4}]);
    let refused = problem(shop.reserve(None, lines).await, "insufficient-stock").await;
    let entry = |sku, available, reason| json!({"sku": sku, "requested": 4, "available": available, "reason": reason});
    assert_eq!(
        refused["lines"],
        json!([entry("VASE", 0, "insufficient_stock")])
    );
    shop.world.product(&shop.key, "NEW", "draft").await;
    let seller = shop.world.key(&[Scope::StockWrite]).await;
    let lines = ["LAMP", "NEW", "NONE", "OLD"].map(|sku| json!({"sku": sku, "quantity": 4}));
    for (key, draft) in [(&shop.key, "not_for_sale"), (&seller, "unknown_sku")] {
        let request = shop.post_as(key, "/v1/reservations");
        let refused = request.json(&json!({"lines": lines})).fetch();
        let expected = [
            entry("LAMP", 3, "insufficient_stock"),
            entry("NEW", 0, draft),
            entry("NONE", 0, "unknown_sku"),
            entry("OLD", 0, "not_for_sale"),
        ];
        assert_eq!(
            refused.refused(409, "insufficient-stock").await["lines"],
            json!(expected)
        );
    }
    assert_eq!(shop.quantities("LAMP").await, (3, 0, 3));
}

/// Reads everything that a refused request must leave as it was. A row's version counts its
/// movements.
async fn snapshot(shop: &Shop) -> Vec<Value> {
    let mut lists = Vec::new();
    for list in ["stock", "reservations", "locations", "products"] {
        lists.push(shop.get(&format!("/v1/{list}")).await);
    }
    lists
}

fn lamps(quantity: i64) -> Value {
    json!({"lines": one_line("LAMP", quantity)})
}

/// Returns an order for four lamps, of which two have shipped. Berlin's only lamp is allocated to
/// another order, and Paris has lost the vase of a third one.
async fn open_orders(shop: &Shop) -> String {
    for (code, sellable) in [("berlin", true), ("paris", true), ("damaged", false)] {
        shop.create_location(code, sellable).await;
    }
    shop.receive("LAMP", 4).await;
    let order = shop.create_order("LAMP", 4).await;
    shop.post_once(&format!("{order}/fulfill"), Some("first"), lamps(2))
        .ok()
        .await;
    for (sku, location) in [("LAMP", "berlin"), ("VASE", "paris")] {
        shop.adjust_at(sku, location, 1).await;
        shop.create_order(sku, 1).await;
    }
    shop.adjust_at("VASE", "paris", -1).await;
    shop.adjust_at("LAMP", "damaged", 5).await;
    order
}

async fn a_refused_step_of_an_order_changes_nothing(world: World) {
    let shop = stock_shop(world).await;
    let order = open_orders(&shop).await;
    shop.receive("LAMP", 1).await;
    let released = shop.create_reservation("LAMP", 1).await;
    shop.settle(&released, "release").ok().await;
    let cart = shop.create_reservation("LAMP", 1).await;
    let before = snapshot(&shop).await;
    let at = |location: &str| json!({"location": location});
    let lamps_at = |quantity, location| merged(lamps(quantity), &at(location));
    let steps = [
        (&order, "fulfill", lamps(3), 422, "more-than-reserved"),
        (&order, "fulfill", at("damaged"), 422, "unsellable-location"),
        (&order, "fulfill", at("rome"), 422, "unknown-location"),
        (&order, "fulfill", at("berlin"), 409, "insufficient-stock"),
        (
            &order,
            "fulfill",
            lamps_at(1, "berlin"),
            409,
            "insufficient-stock",
        ),
        // The cart is not confirmed either.
        (&cart, "fulfill", at("berlin"), 409, "insufficient-stock"),
        (
            &order,
            "returns",
            lamps_at(3, "default"),
            422,
            "more-than-shipped",
        ),
        (
            &cart,
            "returns",
            lamps_at(1, "default"),
            422,
            "more-than-shipped",
        ),
        (
            &order,
            "returns",
            lamps_at(1, "rome"),
            422,
            "unknown-location",
        ),
        (&order, "returns", lamps(1), 422, "validation"),
        (&released, "confirm", json!({}), 409, "reservation-settled"),
        (&released, "fulfill", json!({}), 409, "reservation-settled"),
    ];
    for (row, (path, action, body, status, name)) in steps.into_iter().enumerate() {
        shop.post_once(&format!("{path}/{action}"), Some(&row.to_string()), body)
            .refused(status, name)
            .await;
        assert_eq!(snapshot(&shop).await, before, "row {row}");
    }
    for (patch, status, name) in [
        (lamps(5), 422, "more-than-reserved"),
        (lamps(1), 409, "already-shipped"),
        (json!({"locations": ["berlin"]}), 409, "insufficient-stock"),
        (
            json!({"locations": ["damaged"]}),
            422,
            "unsellable-location",
        ),
        (json!({"ttl_seconds": 60}), 409, "reservation-settled"),
    ] {
        shop.amend(&order, patch).refused(status, name).await;
        assert_eq!(snapshot(&shop).await, before, "{name}");
    }

    shop.send(Method::POST, &format!("{order}/fulfill"), json!({}))
        .refused(400, "bad-request")
        .await;
    shop.delete_product("VASE")
        .refused(409, "stock-unshipped")
        .await;
    shop.send(Method::DELETE, "/v1/locations/paris", Value::Null)
        .refused(409, "location-in-use")
        .await;
    let opened = json!({"name": "damaged", "sellable": true});
    shop.send(Method::PUT, "/v1/locations/damaged", opened)
        .refused(409, "location-in-use")
        .await;
    for time in ["2999-01-01T00:00:00Z", "2001-01-01T00:00:00Z"] {
        let count = json!({"sku": "LAMP", "location": "default", "on_hand": 9, "counted_at": time});
        let rejected = shop.count(count).await;
        assert!(rejected["reason"]["invalid"].is_string(), "{rejected}");
    }
    assert_eq!(snapshot(&shop).await, before);
    shop.assert_sound().await;
}
