//! Limits that allow a number of tokens in each day or month.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_kernel::Clock;
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use crate::shop::Shop;
use crate::world::{World, daily_quota, header, merged};

const PLAN: &str = "/v1/limits/plan";

pub(crate) async fn shop_for_limits(world: World) -> Shop {
    Shop::with_scopes(world, &[Scope::LimitsAdmin, Scope::LimitsCheck]).await
}

pub(crate) async fn decide(shop: &Shop, check: Value) -> Value {
    shop.send(Method::POST, "/v1/limits/check", check)
        .ok()
        .await
}

/// Counts how many of 12 checks the limit `plan` allows.
async fn drain(shop: &Shop, key: &str) -> usize {
    let mut allowed = 0;
    for _ in 0..12 {
        let decision = decide(shop, json!({"limit": "plan", "key": key})).await;
        allowed += usize::from(decision["allowed"] == true);
    }
    allowed
}

on_both_databases! {
    five_a_day_are_five_until_midnight
    a_changed_number_or_override_keeps_what_was_used
    a_quota_is_always_shown_and_survives_being_sent_back
    an_invalid_quota_changes_nothing
    postpaid_costs_refunds_and_resets_count_toward_a_quota
    a_quota_can_protect_a_route
}

async fn five_a_day_are_five_until_midnight(world: World) {
    let shop = shop_for_limits(world).await;
    shop.send(Method::PUT, PLAN, daily_quota(5)).created().await;
    assert_eq!(drain(&shop, "ada").await, 5);
    assert_eq!(drain(&shop, "bob").await, 5);

    // A token bucket would have the next token in less than five hours.
    let denied = decide(&shop, json!({"limit": "plan", "key": "ada"})).await;
    let wait = denied["retry_after_seconds"].as_f64().unwrap();
    assert!((10.0..=12.0).contains(&(wait / 3_600.0)), "{denied}");
    assert_eq!(denied["reset_after_seconds"], wait);
    let reset_at = Clock::system().now().as_micros() / 1_000_000 + wait.ceil() as i64;
    assert!((reset_at + 1) % 3_600 < 60, "not on the hour: {denied}");

    let check = json!({"limit": "plan", "key": "eve"});
    let allowed = shop
        .send(Method::POST, "/v1/limits/check?enforce", check)
        .await;
    assert_eq!(header(&allowed, "ratelimit-policy"), "\"plan\";q=5;w=86400");
    let state = header(&allowed, "ratelimit");
    let seconds: f64 = state
        .strip_prefix("\"plan\";r=4;t=")
        .unwrap()
        .parse()
        .unwrap();
    assert!((seconds - wait).abs() < 60.0, "{state}");
}

async fn a_changed_number_or_override_keeps_what_was_used(world: World) {
    let shop = shop_for_limits(world).await;
    shop.send(Method::PUT, PLAN, daily_quota(5)).created().await;
    assert_eq!(drain(&shop, "ada").await, 5);
    for (tokens, allowed) in [(1, 0), (5, 0), (7, 2)] {
        shop.send(Method::PUT, PLAN, json!({"burst": tokens}))
            .ok()
            .await;
        assert_eq!(drain(&shop, "ada").await, allowed, "of {tokens}");
    }

    let path = "/v1/limits/plan/override?key=ada";
    let stored = shop.send(Method::PUT, path, json!({"burst": 10})).await;
    assert_eq!(stored.status(), StatusCode::NO_CONTENT);
    assert_eq!(
        [drain(&shop, "ada").await, drain(&shop, "bob").await],
        [3, 7]
    );
    shop.send(Method::DELETE, path, Value::Null).await;
    assert_eq!(shop.get("/v1/limits/plan/bucket?key=ada").await["debt"], 3);
}

async fn a_quota_is_always_shown_and_survives_being_sent_back(world: World) {
    let shop = shop_for_limits(world).await;
    let bucket = json!({"rate": {"tokens": 1, "period_seconds": 60}, "burst": 5});
    shop.send(Method::PUT, PLAN, bucket).created().await;
    let quota = json!({"period": "month", "time_zone": "Europe/Berlin"});
    let stored = shop
        .send(Method::PUT, PLAN, json!({"burst": 10_007, "quota": quota}))
        .ok()
        .await;
    assert_eq!(stored["quota"], quota);
    let plain = shop.get(PLAN).await;
    assert_eq!(plain["quota"], quota);
    assert_eq!(
        plain["rate"],
        json!({"tokens": 10_000, "period_seconds": 2_592_000})
    );
    assert_eq!(plain["durable"], true);
    assert_eq!(shop.get("/v1/limits").await["items"][0], plain);

    let mut edited = merged(plain, &json!({"burst": 20}));
    edited.as_object_mut().unwrap().remove("quota");
    let saved = shop.send(Method::PUT, PLAN, edited).ok().await;
    assert_eq!(saved["quota"], quota);
    let detailed = shop.get("/v1/limits/plan?details=true").await;
    assert_eq!(
        [&detailed["quota"], &detailed["rate"]["tokens"]],
        [&quota, &json!(20)]
    );
    assert_eq!(
        shop.get("/v1/limits?details=true").await["items"][0],
        detailed
    );
    assert_eq!(shop.get("/v1/limits/plan?details=false").await, detailed);
    shop.send(Method::PUT, PLAN, detailed).ok().await;
}

async fn an_invalid_quota_changes_nothing(world: World) {
    let shop = shop_for_limits(world).await;
    let calendar = |period, zone| json!({"quota": {"period": period, "time_zone": zone}});
    let valid = merged(calendar("day", "UTC"), &json!({"burst": 5}));
    let stored = shop.send(Method::PUT, PLAN, valid).created().await;
    let faster = json!({"rate": {"tokens": 10, "period_seconds": 86_400}});
    for (change, pointer) in [
        (calendar("day", "Europe/Atlantis"), "/quota/time_zone"),
        (calendar("week", "UTC"), "/quota/period"),
        (calendar("month", "UTC"), "/quota"),
        (calendar("day", "Asia/Tokyo"), "/quota"),
        (json!({"quota": null}), "/quota"),
        (json!({"burst": 0}), "/burst"),
        (json!({"burst": u64::MAX}), "/burst"),
        (json!({"durable": false}), "/durable"),
        (json!({"initial": "empty"}), "/initial"),
        (faster.clone(), "/rate"),
    ] {
        let body = merged(json!({"burst": 5}), &change);
        shop.send(Method::PUT, PLAN, body).invalid_at(pointer).await;
    }
    let body = merged(json!({"burst": 5}), &faster);
    shop.send(
        Method::PUT,
        "/v1/limits/plan/override?key=ada",
        body.clone(),
    )
    .invalid_at("/rate")
    .await;
    assert_eq!(shop.get("/v1/limits/plan?details=true").await, stored);

    // A token bucket still needs its rate each time.
    shop.send(Method::PUT, "/v1/limits/bucket", body)
        .created()
        .await;
    for path in ["/v1/limits/bucket", "/v1/limits/bucket/override?key=ada"] {
        shop.send(Method::PUT, path, json!({"burst": 5}))
            .invalid_at("/rate")
            .await;
    }
}

async fn postpaid_costs_refunds_and_resets_count_toward_a_quota(world: World) {
    let shop = shop_for_limits(world).await;
    shop.send(Method::PUT, PLAN, daily_quota(5)).created().await;
    let postpaid = |cost| json!({"limit": "plan", "key": "ada", "cost": cost, "postpaid": true});
    assert_eq!(decide(&shop, postpaid(8)).await["allowed"], true);
    assert_eq!(decide(&shop, postpaid(0)).await["allowed"], false);
    let tokens = json!({"tokens": 4});
    let refund = shop.send(
        Method::POST,
        "/v1/limits/plan/bucket/refund?key=ada",
        tokens,
    );
    assert_eq!(refund.ok().await["remaining"], 1);
    let reset = shop.send(
        Method::POST,
        "/v1/limits/plan/bucket/reset?key=ada",
        Value::Null,
    );
    assert_eq!(reset.ok().await["remaining"], 5);
}

async fn a_quota_can_protect_a_route(world: World) {
    let shop = shop_for_limits(world).await;
    let on_route = json!({"per": "key", "routes": ["GET /v1/categories"]});
    shop.send(Method::PUT, PLAN, merged(daily_quota(1), &on_route))
        .created()
        .await;
    let key = shop.world.key(&[Scope::CatalogRead]).await;
    let list = || shop.get_as(&key, "/v1/categories").fetch();
    list().ok().await;
    let denied = list().await;
    assert_eq!(denied.status(), StatusCode::TOO_MANY_REQUESTS);
    let wait: u64 = header(&denied, "retry-after").parse().unwrap();
    assert!((10..=12).contains(&(wait / 3_600)), "{wait}");
}
