//! Retries with an idempotency key.

use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, eventually, id_of, on_both_databases, problem};
use stanchion_web::auth::Scope;

use super::shop::{one_line, stock_shop};
use crate::world::{SOON, World};

on_both_databases! {
    a_retry_gets_the_first_response_and_changes_nothing
    a_retry_shows_the_current_state_of_its_reservation
    all_but_the_first_response_are_marked_as_replayed
    a_key_covers_the_parsed_body_and_if_match
    a_retry_with_another_api_key_applies_nothing
    a_sale_that_is_replayed_with_another_api_key_sells_once
}

async fn a_retry_gets_the_first_response_and_changes_nothing(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 10).await;
    let first = shop.reserve(Some("a"), one_line("LAMP", 1)).created().await;
    let again = shop.reserve(Some("a"), one_line("LAMP", 1)).created().await;
    assert_eq!(again, first);
    let other = shop.reserve(Some("a"), one_line("LAMP", 2));
    other.refused(422, "idempotency-key-reused").await;
    assert_eq!(shop.quantities("LAMP").await, (10, 1, 9));
    for _ in 0..2 {
        let path = "/v1/stock/LAMP/adjustments";
        let response = shop.post_once(path, Some("b"), json!({"delta": 5})).await;
        assert_eq!(response.json::<Value>().await.unwrap()["on_hand"], 15);
    }
    let elsewhere = shop.post_once("/v1/stock/VASE/adjustments", Some("b"), json!({"delta": 5}));
    problem(elsewhere.await, "idempotency-key-reused").await;
    assert_eq!(shop.quantities("VASE").await, (0, 0, 0));
}

async fn a_retry_shows_the_current_state_of_its_reservation(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 10).await;
    let reserve = async |key, ttl: u32| {
        let body = json!({"lines": [{"sku": "LAMP", "quantity": 1}], "ttl_seconds": ttl});
        shop.post_once("/v1/reservations", Some(key), body)
            .created()
            .await
    };
    let short = reserve("short", 1).await;
    let sold = reserve("sold", 600).await;
    let path = format!("/v1/reservations/{}/confirm", id_of(&sold));
    let sold = shop.send(Method::POST, &path, json!({})).ok().await;
    assert_eq!(reserve("sold", 600).await, sold);
    // No background task ends reservations here.
    eventually("the retry shows the expiry", SOON, || async {
        let again = reserve("short", 1).await;
        assert_eq!(again["id"], short["id"]);
        again["state"] == "expired"
    })
    .await;
    assert_eq!(shop.quantities("LAMP").await, (10, 1, 9));
}

async fn all_but_the_first_response_are_marked_as_replayed(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 10).await;
    let confirm = format!("{}/confirm", shop.create_reservation("LAMP", 1).await);
    let release = format!("{}/release", shop.create_reservation("LAMP", 1).await);
    let order = |sku| json!({"lines": [{"sku": sku, "quantity": 1}]});
    for (key, path, body, status) in [
        ("a", "/v1/reservations", order("LAMP"), 201),
        ("b", "/v1/reservations", order("VASE"), 409),
        ("c", "/v1/stock/LAMP/adjustments", json!({"delta": 1}), 200),
        ("d", &confirm, json!({}), 200),
        ("e", &release, json!({}), 200),
    ] {
        let responses =
            join_all((0..3).map(|_| shop.post_once(path, Some(key), body.clone()))).await;
        assert!(
            responses.iter().all(|response| response.status() == status),
            "{responses:?}"
        );
        let marks = responses
            .iter()
            .filter_map(|response| response.headers().get("idempotent-replayed"));
        assert_eq!(marks.collect::<Vec<_>>(), ["true"; 2], "{path}");
    }
}

async fn a_key_covers_the_parsed_body_and_if_match(world: World) {
    let shop = stock_shop(world).await;
    for (tag, body, status) in [
        ("*", r#"{"delta":1,"reason":"x"}"#, 200),
        ("*", r#"{ "reason": "x", "delta": 1 }"#, 200),
        (r#""1.1""#, r#"{"delta":1,"reason":"x"}"#, 422),
    ] {
        let request = shop.request(Method::POST, "/v1/stock/LAMP/adjustments");
        let request = request
            .header("idempotency-key", "a")
            .header("if-match", tag)
            .header("content-type", "application/json");
        assert_eq!(request.body(body).fetch().await.status(), status);
    }
    assert_eq!(shop.quantities("LAMP").await, (1, 0, 1));
}

async fn a_retry_with_another_api_key_applies_nothing(world: World) {
    let shop = stock_shop(world).await;
    shop.create_location("berlin", true).await;
    shop.receive("LAMP", 10).await;
    let order = shop.create_order("LAMP", 6).await;
    let rotated = shop
        .world
        .key(&[Scope::CatalogWrite, Scope::StockWrite])
        .await;
    let post = |api_key: &str, path: &str, key: &str| {
        let request = shop.anonymous(Method::POST, path).bearer_auth(api_key);
        request.header("idempotency-key", key)
    };
    let adjustments = "/v1/stock/LAMP/adjustments".to_owned();
    let lamp = one_line("LAMP", 1);
    let product = shop.get("/v1/products?sku=VASE").await["items"][0]["id"].take();
    let raise =
        json!({"operation": {"type": "add_to_price", "amount": 1}, "product_ids": [product]});
    for (path, body) in [
        (adjustments.clone(), json!({"delta": 5})),
        (
            "/v1/stock/LAMP/transfers".to_owned(),
            json!({"from": "default", "to": "berlin", "quantity": 1}),
        ),
        (
            format!("{order}/fulfill"),
            json!({"lines": one_line("LAMP", 3)}),
        ),
        (format!("{order}/unfulfill"), json!({"lines": lamp})),
        (
            format!("{order}/returns"),
            json!({"lines": lamp, "location": "default"}),
        ),
        ("/v1/actions".to_owned(), raise),
    ] {
        let first = post(&shop.key, &path, "7").json(&body).fetch().await;
        assert!(first.status().is_success(), "{path}");
        let retry = post(&rotated, &path, "7").json(&body).fetch();
        let refused = retry.refused(422, "already-applied").await.to_string();
        assert!(!refused.contains("LAMP"), "{refused}");
        let again = post(&shop.key, &path, "7").json(&body).fetch().await;
        assert_eq!(again.status(), first.status(), "{path}");
    }
    assert_eq!(shop.quantities("LAMP").await, (14, 4, 10));

    // Different requests of two callers can still have the same key.
    for (api_key, delta) in [(&shop.key, 1), (&rotated, 2)] {
        let request = post(api_key, &adjustments, "8").json(&json!({"delta": delta}));
        request.fetch().ok().await;
    }
    assert_eq!(shop.quantities("LAMP").await, (17, 4, 13));

    for api_key in [&shop.key, &rotated] {
        let count = post(api_key, "/v1/stock-counts", "9")
            .header("content-type", "application/x-ndjson")
            .body(r#"{"sku": "VASE", "on_hand": 5}"#);
        count.read_text().await;
        shop.receive("VASE", -1).await;
    }
    assert_eq!(shop.quantities("VASE").await, (3, 0, 3));
    shop.assert_sound().await;
}

async fn a_sale_that_is_replayed_with_another_api_key_sells_once(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 10).await;
    let rotated = shop.world.key(&[Scope::StockWrite]).await;
    let post = |api_key: &str, path: &str, key: &str| {
        let request = shop.anonymous(Method::POST, path).bearer_auth(api_key);
        request.header("idempotency-key", key)
    };
    let sell = async |api_key: &str, step: &str, key: &str, quantity| {
        let lines = json!({"lines": one_line("LAMP", quantity)});
        let reserve = post(api_key, "/v1/reservations", key).json(&lines);
        let cart = reserve.fetch().created().await;
        let path = format!("/v1/reservations/{}/{step}", id_of(&cart));
        post(api_key, &path, key).json(&json!({})).fetch().await
    };
    for step in ["confirm", "fulfill"] {
        assert_eq!(sell(&shop.key, step, step, 1).await.status(), 200);
        problem(sell(&rotated, step, step, 1).await, "already-applied").await;
        assert_eq!(sell(&shop.key, step, step, 1).await.status(), 200);
    }
    // One lamp has shipped, one is ordered, and two are in the carts of the replays.
    assert_eq!(shop.quantities("LAMP").await, (9, 3, 6));

    // Different sales of two callers can still have the same key.
    for (api_key, quantity) in [(&shop.key, 1), (&rotated, 2)] {
        assert_eq!(sell(api_key, "fulfill", "17", quantity).await.status(), 200);
    }
    assert_eq!(shop.quantities("LAMP").await, (6, 3, 3));
    shop.assert_sound().await;
}
