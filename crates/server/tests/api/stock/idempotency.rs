//! Retries with an idempotency key.

use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, eventually, id_of, on_both_databases, problem};

use super::shop::{one_line, stock_shop};
use crate::world::{SOON, World};

on_both_databases! {
    a_retry_gets_the_first_response_and_changes_nothing
    a_retry_shows_the_current_state_of_its_reservation
    all_but_the_first_response_are_marked_as_replayed
    a_key_covers_the_parsed_body_and_if_match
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
