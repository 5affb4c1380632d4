//! Independent limit checks in one request.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Pending as _, on_both_databases};

use crate::calendar_quotas::{decide, shop_for_limits};
use crate::shop::Shop;
use crate::world::{World, daily_quota, each, header, merged};

const BULK: &str = "/v1/limits/check/bulk";

on_both_databases! {
    each_item_has_its_own_decision_or_problem
    the_items_of_one_bucket_get_no_more_than_its_tokens
    each_item_counts_toward_the_callers_own_limits
}

async fn create_limit(shop: &Shop, name: &str, burst: u64, fields: Value) {
    let limit = json!({"rate": {"tokens": 1, "period_seconds": 3600}, "burst": burst});
    let path = format!("/v1/limits/{name}");
    shop.send(Method::PUT, &path, merged(limit, &fields))
        .created()
        .await;
}

async fn results(shop: &Shop, items: Value) -> Value {
    let body = json!({"items": items});
    shop.send(Method::POST, BULK, body).ok().await["results"].take()
}

async fn each_item_has_its_own_decision_or_problem(world: World) {
    let shop = shop_for_limits(world).await;
    create_limit(&shop, "rate", 1, json!({})).await;
    shop.send(Method::PUT, "/v1/limits/plan", daily_quota(5))
        .created()
        .await;
    let single = json!({"limit": "rate", "key": "ada"});
    let alone = shop
        .send(Method::POST, "/v1/limits/check?enforce", single.clone())
        .await;
    let both = |key: &str, cost: u64| json!({"checks": [{"limit": "plan", "key": key, "cost": cost}, {"limit": "rate", "key": key, "cost": cost}]});
    let items = json!([
        {"limit": "rate", "key": "bob"},
        single,
        both("ada", 1),
        both("eve", 2),
        {"limit": "rate", "key": "eve", "cots": 1},
        {"limit": "unknown", "key": "eve"},
        7,
        both("eve", 1),
    ]);
    let results = results(&shop, items).await;
    assert_eq!(
        each(&results, "/decision/allowed"),
        json!([true, false, false, null, null, null, null, true])
    );
    assert_eq!(
        each(&results, "/problem/status"),
        json!([null, null, null, 422, 422, 404, 422, null])
    );
    let headers = json!({"ratelimit": header(&alone, "ratelimit"), "ratelimit-policy": header(&alone, "ratelimit-policy")});
    assert_eq!(results[0]["headers"], headers);
    assert!(results[1]["headers"]["retry-after"].is_string());
    let denied = &results[2]["decision"]["decisions"];
    assert_eq!(denied[0]["retry_after_seconds"], 0.0);
    let spared = shop.get("/v1/limits/plan/bucket?key=ada").await;
    assert_eq!(spared["remaining"], 5);
    assert_eq!(each(denied, "/is_quota"), json!([true, null]));
    assert_eq!(results[3]["problem"]["type"], "/problems/cost-above-burst");
    assert_eq!(results[3]["problem"]["limit"], "rate");
    assert_eq!(results[4]["problem"]["errors"][0]["pointer"], "/cots");

    create_limit(&shop, "trial", 1, json!({"shadow": true})).await;
    let expensive = json!({"limit": "trial", "key": "ada", "cost": 2});
    assert_eq!(decide(&shop, expensive).await["allowed"], true);

    for count in [0, 101] {
        let items = vec![json!({"limit": "plan", "key": "zoe"}); count];
        shop.send(Method::POST, BULK, json!({"items": items}))
            .invalid_at("/items")
            .await;
    }
}

async fn the_items_of_one_bucket_get_no_more_than_its_tokens(world: World) {
    let shop = shop_for_limits(world).await;
    for (name, is_durable) in [("shared", false), ("durable", true)] {
        create_limit(&shop, name, 30, json!({"durable": is_durable})).await;
        let items = vec![json!({"limit": name, "key": "ada"}); 100];
        let decisions = each(&results(&shop, json!(items)).await, "/decision/allowed");
        let count = |allowed: bool| {
            let decisions = decisions.as_array().unwrap();
            decisions.iter().filter(|one| **one == allowed).count()
        };
        assert_eq!([count(true), count(false)], [30, 70], "{name}");
    }
}

async fn each_item_counts_toward_the_callers_own_limits(world: World) {
    let shop = shop_for_limits(world).await;
    create_limit(&shop, "mails", 100, json!({})).await;
    let on_checks = json!({"per": "route", "routes": ["POST /v1/limits/check"]});
    create_limit(&shop, "checks", 4, on_checks).await;
    let check = json!({"limit": "mails", "key": "ada"});
    shop.send(Method::POST, "/v1/limits/check", check.clone())
        .ok()
        .await;

    let results = results(&shop, json!(vec![&check; 5])).await;
    let refused: Vec<_> = results
        .as_array()
        .unwrap()
        .iter()
        .filter(|result| result["decision"].is_null())
        .collect();
    assert_eq!(refused.len(), 2, "{results}");
    assert_eq!(
        refused[0]["problem"]["violated-policies"],
        json!(["checks"])
    );
    assert!(refused[0]["headers"]["retry-after"].is_string());
    shop.send(Method::POST, BULK, json!({"items": [check]}))
        .refused(429, "quota-exceeded")
        .await;
    let bucket = shop.get("/v1/limits/mails/bucket?key=ada").await;
    assert_eq!(bucket["remaining"], 96);
}
