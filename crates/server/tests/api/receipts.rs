//! Receipts, with which an application gives back the tokens of a check.

use futures_util::future::join_all;
use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use crate::calendar_quotas::{decide, shop_for_limits};
use crate::shop::Shop;
use crate::world::{World, daily_quota, merged};

/// The limit on sign-ins from the guide.
fn sign_ins() -> Value {
    json!({"rate": {"tokens": 5, "period_seconds": 900}, "burst": 5, "durable": true})
}

async fn create_limit(shop: &Shop, name: &str, settings: Value) {
    let path = format!("/v1/limits/{name}");
    shop.send(Method::PUT, &path, settings).created().await;
}

async fn take(shop: &Shop, limit: &str, key: &str) -> Value {
    decide(shop, json!({"limit": limit, "key": key, "receipt": true})).await
}

async fn remaining(shop: &Shop, limit: &str, key: &str) -> Value {
    let read = json!({"limit": limit, "key": key, "cost": 0});
    decide(shop, read).await["remaining"].take()
}

async fn give_back(
    shop: &Shop,
    api_key: &str,
    limit: &str,
    key: &str,
    receipt: &Value,
) -> Response {
    let request = shop.post_as(api_key, &format!("/v1/limits/{limit}/return"));
    request
        .json(&json!({"key": key, "receipt": receipt}))
        .fetch()
        .await
}

on_both_databases! {
    a_sign_in_counts_only_failures_even_if_guesses_are_simultaneous
    a_receipt_returns_its_own_tokens_once
    only_a_prepaid_check_of_a_durable_limit_can_have_a_receipt
}

async fn a_sign_in_counts_only_failures_even_if_guesses_are_simultaneous(world: World) {
    let shop = shop_for_limits(world).await;
    let checker = shop.world.key(&[Scope::LimitsCheck]).await;
    for (limit, settings) in [("bucket", sign_ins()), ("quota", daily_quota(5))] {
        create_limit(&shop, limit, settings).await;
        for _ in 0..10 {
            let decision = take(&shop, limit, "ada").await;
            let returned = give_back(&shop, &checker, limit, "ada", &decision["receipt"]);
            assert_eq!(returned.await.status(), StatusCode::NO_CONTENT);
        }
        let guesses = join_all((0..40).map(|_| take(&shop, limit, "ada"))).await;
        let (allowed, denied): (Vec<_>, Vec<_>) =
            guesses.iter().partition(|guess| guess["allowed"] == true);
        assert_eq!(allowed.len(), 5, "{limit}");
        assert!(denied.iter().all(|guess| guess.get("receipt").is_none()));

        // The server forgets its cached denial.
        give_back(&shop, &checker, limit, "ada", &allowed[0]["receipt"]).await;
        assert_eq!(take(&shop, limit, "ada").await["allowed"], true);
    }
}

async fn a_receipt_returns_its_own_tokens_once(world: World) {
    let shop = shop_for_limits(world).await;
    let checker = shop.world.key(&[Scope::LimitsCheck]).await;
    create_limit(&shop, "quota", daily_quota(5)).await;
    create_limit(&shop, "bucket", sign_ins()).await;
    let checks = json!({"checks": [
        {"limit": "quota", "key": "ada", "cost": 2, "receipt": true},
        {"limit": "quota", "key": "bob", "cost": 2},
        {"limit": "bucket", "key": "ada", "cost": 2, "receipt": true},
    ]});
    let first = decide(&shop, checks.clone()).await;
    decide(&shop, checks).await;
    assert_eq!(first["decisions"][1].get("receipt"), None);
    let receipt = &first["decisions"][0]["receipt"];

    for (limit, key, receipt) in [
        ("quota", "bob", receipt),
        ("bucket", "ada", receipt),
        ("quota", "ada", &json!("5f0c3a9e7b1d4c26a8e09b3f6d217c45")),
        ("quota", "ada", &json!("forged")),
    ] {
        give_back(&shop, &checker, limit, key, receipt)
            .refused(422, "invalid-receipt")
            .await;
        assert_eq!(remaining(&shop, limit, key).await, 1);
    }

    for (limit, index) in [("quota", 0), ("bucket", 2)] {
        let receipt = &first["decisions"][index]["receipt"];
        let repeats = (0..4).map(|_| give_back(&shop, &checker, limit, "ada", receipt));
        for response in join_all(repeats).await {
            assert_eq!(response.status(), StatusCode::NO_CONTENT);
        }
        assert_eq!(remaining(&shop, limit, "ada").await, 3);
    }
}

async fn only_a_prepaid_check_of_a_durable_limit_can_have_a_receipt(world: World) {
    let shop = shop_for_limits(world).await;
    let volatile = merged(sign_ins(), &json!({"durable": false}));
    create_limit(&shop, "volatile", volatile).await;
    create_limit(&shop, "durable", sign_ins()).await;
    for (limit, postpaid) in [("volatile", false), ("durable", true)] {
        let check = json!({"limit": limit, "key": "ada", "postpaid": postpaid, "receipt": true});
        shop.send(Method::POST, "/v1/limits/check", check)
            .invalid_at("/receipt")
            .await;
        assert_eq!(remaining(&shop, limit, "ada").await, 5);
    }

    let checker = shop.world.key(&[Scope::LimitsCheck]).await;
    let receipt = take(&shop, "durable", "ada").await["receipt"].take();
    give_back(&shop, &checker, "volatile", "ada", &receipt)
        .refused(422, "invalid-receipt")
        .await;
    let on_route = json!({"per": "client", "routes": ["GET /v1/categories"]});
    create_limit(&shop, "route", merged(sign_ins(), &on_route)).await;
    let receipt = take(&shop, "route", "ada").await["receipt"].take();
    give_back(&shop, &checker, "route", "ada", &receipt)
        .refused(403, "forbidden")
        .await;
}
