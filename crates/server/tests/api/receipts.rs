//! Receipts, with which an application gives back the tokens of a check.

use futures_util::future::join_all;
use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_web::auth::Scope;

use crate::calendar_quotas::Limits;
use crate::world::{Fetch as _, Pending as _, daily_quota, merged};

/// The limit on sign-ins from the guide.
fn sign_ins() -> Value {
    json!({"rate": {"tokens": 5, "period_seconds": 900}, "burst": 5, "durable": true})
}

async fn take(limits: &Limits, limit: &str, key: &str) -> Value {
    limits
        .check(json!({"limit": limit, "key": key, "receipt": true}))
        .await
}

async fn remaining(limits: &Limits, limit: &str, key: &str) -> Value {
    let read = json!({"limit": limit, "key": key, "cost": 0});
    limits.check(read).await["remaining"].take()
}

async fn give_back(
    limits: &Limits,
    api_key: &str,
    limit: &str,
    key: &str,
    receipt: &Value,
) -> Response {
    let request = limits
        .world
        .post_as(api_key, &format!("/v1/limits/{limit}/return"));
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

async fn a_sign_in_counts_only_failures_even_if_guesses_are_simultaneous(limits: Limits) {
    let checker = limits.world.key(&[Scope::LimitsCheck]).await;
    for (limit, settings) in [("bucket", sign_ins()), ("quota", daily_quota(5))] {
        limits.put(limit, &settings).created().await;
        for _ in 0..10 {
            let decision = take(&limits, limit, "ada").await;
            let returned = give_back(&limits, &checker, limit, "ada", &decision["receipt"]);
            assert_eq!(returned.await.status(), StatusCode::NO_CONTENT);
        }
        let guesses = join_all((0..40).map(|_| take(&limits, limit, "ada"))).await;
        let (allowed, denied): (Vec<_>, Vec<_>) =
            guesses.iter().partition(|guess| guess["allowed"] == true);
        assert_eq!(allowed.len(), 5, "{limit}");
        assert!(denied.iter().all(|guess| guess.get("receipt").is_none()));

        // The server forgets its cached denial.
        give_back(&limits, &checker, limit, "ada", &allowed[0]["receipt"]).await;
        assert_eq!(take(&limits, limit, "ada").await["allowed"], true);
    }
}

async fn a_receipt_returns_its_own_tokens_once(limits: Limits) {
    let checker = limits.world.key(&[Scope::LimitsCheck]).await;
    limits.put("quota", &daily_quota(5)).created().await;
    limits.put("bucket", &sign_ins()).created().await;
    let checks = json!({"checks": [
        {"limit": "quota", "key": "ada", "cost": 2, "receipt": true},
        {"limit": "quota", "key": "bob", "cost": 2},
        {"limit": "bucket", "key": "ada", "cost": 2, "receipt": true},
    ]});
    let first = limits.check(checks.clone()).await;
    limits.check(checks).await;
    assert_eq!(first["decisions"][1].get("receipt"), None);
    let receipt = &first["decisions"][0]["receipt"];

    for (limit, key, receipt) in [
        ("quota", "bob", receipt),
        ("bucket", "ada", receipt),
        ("quota", "ada", &json!("5f0c3a9e7b1d4c26a8e09b3f6d217c45")),
        ("quota", "ada", &json!("forged")),
    ] {
        give_back(&limits, &checker, limit, key, receipt)
            .refused(422, "invalid-receipt")
            .await;
        assert_eq!(remaining(&limits, limit, key).await, 1);
    }

    for (limit, index) in [("quota", 0), ("bucket", 2)] {
        let receipt = &first["decisions"][index]["receipt"];
        let repeats = (0..4).map(|_| give_back(&limits, &checker, limit, "ada", receipt));
        for response in join_all(repeats).await {
            assert_eq!(response.status(), StatusCode::NO_CONTENT);
        }
        assert_eq!(remaining(&limits, limit, "ada").await, 3);
    }
}

async fn only_a_prepaid_check_of_a_durable_limit_can_have_a_receipt(limits: Limits) {
    let volatile = merged(sign_ins(), &json!({"durable": false}));
    limits.put("volatile", &volatile).created().await;
    limits.put("durable", &sign_ins()).created().await;
    for (limit, postpaid) in [("volatile", false), ("durable", true)] {
        let check = json!({"limit": limit, "key": "ada", "postpaid": postpaid, "receipt": true});
        limits
            .send(Method::POST, "check", &check)
            .invalid_at("/receipt")
            .await;
        assert_eq!(remaining(&limits, limit, "ada").await, 5);
    }

    let checker = limits.world.key(&[Scope::LimitsCheck]).await;
    let receipt = take(&limits, "durable", "ada").await["receipt"].take();
    give_back(&limits, &checker, "volatile", "ada", &receipt)
        .refused(422, "invalid-receipt")
        .await;
    let on_route = json!({"per": "client", "routes": ["GET /v1/categories"]});
    limits
        .put("route", &merged(sign_ins(), &on_route))
        .created()
        .await;
    let receipt = take(&limits, "route", "ada").await["receipt"].take();
    give_back(&limits, &checker, "route", "ada", &receipt)
        .refused(403, "forbidden")
        .await;
}
