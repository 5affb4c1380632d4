//! Rejected requests and their problem responses.

use reqwest::StatusCode;
use serde_json::{Value, json};
use stanchion_web::auth::Scope;

use super::shop::Shop;
use crate::world::{Fetch as _, Pending as _, problem};

on_both_databases! {
    invalid_requests_are_rejected
    a_refused_reservation_changes_nothing
}

async fn invalid_requests_are_rejected(shop: Shop) {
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
        let response = shop.post("/v1/reservations", None, body);
        response.invalid_at(pointer).await;
    }
    for body in [lamp(json!("1")), lamp(json!(1.5)), lamp(json!(1e30))] {
        let refused = shop.post("/v1/reservations", None, body).await;
        assert_eq!(refused.status(), StatusCode::UNPROCESSABLE_ENTITY);
    }
    for (delta, status) in [
        (0, "validation"),
        (i64::MAX, "validation"),
        (-4, "stock-out-of-bounds"),
    ] {
        let refused = shop
            .post("/v1/stock/LAMP/adjustments", None, json!({"delta": delta}))
            .await;
        problem(refused, status).await;
    }
    assert_eq!(shop.quantities("LAMP").await, (3, 0, 3));
}

async fn a_refused_reservation_changes_nothing(shop: Shop) {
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
        let request = shop.world.post_as(key, "/v1/reservations");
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
    let unknown = shop
        .post("/v1/stock/NONE/adjustments", None, json!({"delta": 1}))
        .await;
    problem(unknown, "unknown-sku").await;
    problem(shop.get("/v1/stock/NONE").await, "not-found").await;
    assert_eq!(shop.quantities("LAMP").await, (3, 0, 3));
}
