//! What a vendor of an API needs: plans, the usage to bill, and who is denied.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};

use crate::calendar_quotas::{decide, shop_for_limits};
use crate::shop::Shop;
use crate::world::{World, daily_quota, each, header, merged};

const QUOTA: &str = "/v1/limits/calls";
const CHECK: &str = "/v1/limits/check";

on_both_databases! {
    an_upgrade_keeps_what_was_used_and_an_override_wins
    a_retry_after_an_upgrade_is_billed_once
    invalid_and_unknown_plans_are_refused
    the_usage_is_listed_by_key_in_pages
    the_most_denied_keys_are_listed_also_in_shadow_mode
}

async fn shop_with_plans(world: World) -> Shop {
    let shop = shop_for_limits(world).await;
    let plans = json!({"plans": {"free": 3, "pro": 10}});
    shop.send(Method::PUT, QUOTA, merged(daily_quota(1), &plans))
        .created()
        .await;
    shop
}

fn call(key: &str, plan: &str, cost: u64) -> Value {
    json!({"limit": "calls", "key": key, "plan": plan, "cost": cost})
}

async fn an_upgrade_keeps_what_was_used_and_an_override_wins(world: World) {
    let shop = shop_with_plans(world).await;
    assert_eq!(decide(&shop, call("ada", "free", 3)).await["allowed"], true);
    assert_eq!(
        decide(&shop, call("ada", "free", 1)).await["allowed"],
        false
    );
    let upgraded = shop
        .send(
            Method::POST,
            "/v1/limits/check?enforce",
            call("ada", "pro", 1),
        )
        .await;
    assert_eq!(
        header(&upgraded, "ratelimit-policy"),
        "\"calls\";q=10;w=86400"
    );
    assert!(header(&upgraded, "ratelimit").starts_with("\"calls\";r=6;"));
    assert_eq!(
        decide(&shop, call("ada", "free", 1)).await["allowed"],
        false
    );
    let without_plan = json!({"limit": "calls", "key": "bob"});
    assert_eq!(decide(&shop, without_plan).await["remaining"], 0);

    for (query, remaining) in [("", 0), ("&plan=pro", 6)] {
        let bucket = shop.get(&format!("{QUOTA}/bucket?key=ada{query}")).await;
        assert_eq!([&bucket["used"], &bucket["remaining"]], [4, remaining]);
        assert_eq!(bucket["overridden"], false);
    }

    let changed = shop
        .send(Method::PUT, QUOTA, json!({"burst": 2}))
        .ok()
        .await;
    assert_eq!(changed["plans"], json!({"free": 3, "pro": 10}));
    let raised = merged(changed, &json!({"plans": {"pro": 20}}));
    shop.send(Method::PUT, QUOTA, raised).ok().await;
    assert_eq!(decide(&shop, call("ada", "pro", 1)).await["remaining"], 15);

    let path = format!("{QUOTA}/override?key=ada");
    shop.send(Method::PUT, &path, json!({"burst": 7})).await;
    assert_eq!(decide(&shop, call("ada", "pro", 1)).await["remaining"], 1);

    let cleared = json!({"burst": 2, "plans": {}});
    assert_eq!(
        shop.send(Method::PUT, QUOTA, cleared)
            .ok()
            .await
            .get("plans"),
        None
    );
    shop.send(Method::POST, CHECK, call("ada", "pro", 1))
        .invalid_at("/plan")
        .await;
}

async fn a_retry_after_an_upgrade_is_billed_once(world: World) {
    let shop = shop_with_plans(world).await;
    for (key, plan) in [("ada", "free"), ("ada", "pro"), ("bob", "pro")] {
        let cost = merged(call(key, plan, 6), &json!({"postpaid": true}));
        let request = shop
            .request(Method::POST, CHECK)
            .header("idempotency-key", "call-17");
        request.json(&cost).fetch().ok().await;
    }
    let usage = shop.get("/v1/limits/calls/usage").await;
    assert_eq!(each(&usage["items"], "/used"), json!([6, 6]));

    let refund = "/v1/limits/calls/bucket/refund?key=ada&plan=pro";
    let bucket = shop
        .send(Method::POST, refund, json!({"tokens": 1}))
        .ok()
        .await;
    assert_eq!([&bucket["remaining"], &bucket["debt"]], [5, 0]);
}

async fn invalid_and_unknown_plans_are_refused(world: World) {
    let shop = shop_with_plans(world).await;
    let too_many: serde_json::Map<_, _> = (0..101).map(|n| (n.to_string(), json!(1))).collect();
    for (change, pointer) in [
        (json!({"plans": {"free": 0}}), "/plans/free"),
        (json!({"plans": {"free": u64::MAX}}), "/plans/free"),
        (json!({"plans": {"free ": 1}}), "/plans"),
        (json!({"plans": too_many}), "/plans"),
        (json!({"plans": null}), "/plans"),
        (json!({"per": "key"}), "/plans"),
    ] {
        let body = merged(json!({"burst": 1}), &change);
        shop.send(Method::PUT, QUOTA, body)
            .invalid_at(pointer)
            .await;
    }
    let rate = json!({"rate": {"tokens": 1, "period_seconds": 60}, "burst": 5});
    let with_plans = merged(rate.clone(), &json!({"plans": {"pro": 9}}));
    shop.send(Method::PUT, "/v1/limits/rate", with_plans)
        .invalid_at("/plans")
        .await;
    shop.send(Method::PUT, "/v1/limits/rate", rate)
        .created()
        .await;

    let of_rate = json!({"limit": "rate", "key": "ada", "plan": "pro"});
    for (check, pointer) in [
        (call("ada", "Pro", 1), "/plan"),
        (
            json!({"checks": [call("ada", "pro", 1), of_rate]}),
            "/checks/1/plan",
        ),
        (
            json!({"checks": [call("ada", "pro", 1)], "plan": "pro"}),
            "",
        ),
    ] {
        shop.send(Method::POST, CHECK, check)
            .invalid_at(pointer)
            .await;
    }
    shop.send(Method::POST, CHECK, call("ada", "free", 4))
        .refused(422, "cost-above-burst")
        .await;
    shop.send(
        Method::GET,
        "/v1/limits/calls/bucket?key=ada&plan=gold",
        Value::Null,
    )
    .refused(400, "bad-request")
    .await;
    assert_eq!(shop.get("/v1/limits/calls/usage").await["items"], json!([]));
    shop.send(Method::GET, "/v1/limits/rate/usage", Value::Null)
        .refused(404, "not-found")
        .await;
}

async fn the_usage_is_listed_by_key_in_pages(world: World) {
    let shop = shop_with_plans(world).await;
    shop.send(Method::PUT, "/v1/limits/calls-2", daily_quota(5))
        .created()
        .await;
    decide(&shop, json!({"limit": "calls-2", "key": "other"})).await;
    for (key, cost) in [("zoë", 4), ("a:b", 2), ("eve", 9), ("eve", 9), ("bob", 1)] {
        let with_receipt = merged(call(key, "pro", cost), &json!({"receipt": true}));
        decide(&shop, with_receipt).await;
    }
    let reset = "/v1/limits/calls/bucket/reset?key=bob";
    shop.send(Method::POST, reset, Value::Null).ok().await;

    let first = shop.get("/v1/limits/calls/usage?limit=2").await;
    assert_eq!(
        first["items"],
        json!([{"key": "a:b", "used": 2}, {"key": "eve", "used": 9}])
    );
    assert_eq!(first["exact"], true);
    let next = format!(
        "{QUOTA}/usage?cursor={}",
        first["next_cursor"].as_str().unwrap()
    );
    let last = shop.get(&next).await;
    assert_eq!(last["items"], json!([{"key": "zoë", "used": 4}]));
    assert_eq!(last["next_cursor"], Value::Null);
    shop.send(Method::GET, &format!("{next}&period=previous"), Value::Null)
        .refused(400, "invalid-cursor")
        .await;

    let previous = shop.get("/v1/limits/calls/usage?period=previous").await;
    assert_eq!(previous["items"], json!([]));
    assert_eq!(previous["ends_at"], first["starts_at"]);

    shop.send(Method::DELETE, QUOTA, Value::Null).await;
    shop.send(Method::PUT, QUOTA, daily_quota(1))
        .created()
        .await;
    assert_eq!(shop.get("/v1/limits/calls/usage").await["items"], json!([]));
}

async fn the_most_denied_keys_are_listed_also_in_shadow_mode(world: World) {
    let shop = shop_for_limits(world).await;
    for (name, shadow) in [("strict", false), ("trial", true)] {
        let path = format!("/v1/limits/{name}");
        let limit =
            json!({"rate": {"tokens": 1, "period_seconds": 3600}, "burst": 1, "shadow": shadow});
        shop.send(Method::PUT, &path, limit).created().await;
        for key in ["ada", "ada", "bob", "eve", "eve", "eve"] {
            decide(&shop, json!({"limit": name, "key": key})).await;
        }
        // Looking at an empty bucket is no denial.
        shop.get(&format!("{path}/bucket?key=bob")).await;
        let denied = shop.get(&format!("{path}/denials")).await;
        assert_eq!(
            each(&denied["items"], "/key"),
            json!(["eve", "ada"]),
            "{name}"
        );
        assert_eq!(each(&denied["items"], "/denials"), json!([2, 1]));
        assert_eq!([&denied["total"], &denied["max_error"]], [3, 0]);
    }
}
