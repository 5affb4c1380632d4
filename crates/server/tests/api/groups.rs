//! Groups of variants, and availability.

use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::eventually;
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, FromWorld, Pending as _, SOON, World, header, problem, product};

on_both_databases! {
    a_group_has_its_active_variants_in_order
    a_stock_level_outdates_groups_but_no_list
    a_patch_changes_all_variants_or_none
    groups_are_listed_in_pages
}

const TEE: &str = "/v1/groups/футболка";

struct Shop {
    world: World,
    key: String,
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let key = world.key(&Scope::ALL).await;
        for (slug, size, position, status) in [
            ("футболка", "L", 3, "active"),
            ("футболка", "S", 1, "active"),
            ("футболка", "M", 2, "draft"),
            ("cap", "XL", 1, "active"),
            ("secret", "XS", 1, "draft"),
        ] {
            let mut body = product(size, status);
            body["slug"] = json!(slug);
            body["position"] = json!(position);
            body["options"] = json!(["size", "color"]);
            body["attributes"]["size"] = json!(size);
            let create = world.post_as(&key, "/v1/products").json(&body);
            create.fetch().expect_json(StatusCode::CREATED).await;
        }
        Self { world, key }
    }
}

impl Shop {
    async fn receive(&self, sku: &str) {
        let adjust = self
            .world
            .post_as(&self.key, &format!("/v1/stock/{sku}/adjustments"));
        assert!(
            adjust
                .json(&json!({"delta": 2, "reason": "count"}))
                .status()
                .await
                .is_success()
        );
    }

    async fn patch(&self, tag: &str, patch: Value) -> Response {
        let request = self
            .world
            .request(Method::PATCH, TEE)
            .bearer_auth(&self.key);
        request.header("if-match", tag).json(&patch).fetch().await
    }
}

/// The values at a JSON Pointer in each item of a list.
pub(crate) fn each(items: &Value, pointer: &str) -> Value {
    items
        .as_array()
        .unwrap()
        .iter()
        .map(|item| item.pointer(pointer).cloned())
        .collect()
}

async fn a_group_has_its_active_variants_in_order(shop: Shop) {
    let Shop { world, key } = &shop;
    shop.receive("L").await;
    let low = world.request(Method::PATCH, "/v1/stock/L").bearer_auth(key);
    low.json(&json!({"low_stock": 2})).fetch().ok().await;
    let all = world.get_as(key, TEE).fetch().ok().await;
    assert_eq!(all["options"][0]["values"], json!(["S", "M", "L"]));
    let group = world.get(TEE).fetch().ok().await;
    let options =
        json!([{"name": "size", "values": ["S", "L"]}, {"name": "color", "values": ["moss"]}]);
    assert_eq!(
        (&group["options"], &group["availability"]),
        (&options, &json!("low"))
    );
    assert_eq!(
        each(&group["variants"], "/availability"),
        json!(["sold_out", "low"])
    );
    for slug in ["secret", "none", "a%00"] {
        problem(
            world.get(&format!("/v1/groups/{slug}")).fetch().await,
            "not-found",
        )
        .await;
    }
    let offers = world
        .get("/v1/availability?sku=S&sku=M&sku=NONE&sku=L")
        .fetch()
        .ok()
        .await;
    let price = json!({"amount": 4999, "decimal": "49.99", "currency": "EUR"});
    let offer = |sku, level| json!({"sku": sku, "price": price, "availability": level});
    assert_eq!(
        offers["items"],
        json!([offer("S", "sold_out"), offer("L", "low")])
    );
    let too_many = world.get(&format!("/v1/availability?{}", "sku=S&".repeat(101)));
    problem(too_many.fetch().await, "bad-request").await;
}

async fn a_stock_level_outdates_groups_but_no_list(shop: Shop) {
    // The request reads the feed first.
    let get = |path| {
        shop.world
            .get(path)
            .header("cache-control", "no-cache, stale-if-error=0")
    };
    let is_hit = async |path| header(&get(path).fetch().await, "cache-status") == "stanchion; hit";
    for path in [TEE, "/v1/products"] {
        eventually("it is cached", SOON, || is_hit(path)).await;
    }
    shop.receive("S").await;
    assert_eq!(get(TEE).read_json().await["availability"], "in_stock");
    assert!(is_hit("/v1/products").await);
}

async fn a_patch_changes_all_variants_or_none(shop: Shop) {
    let read = || shop.world.get_as(&shop.key, TEE).fetch().ok();
    let before = read().await;
    let tag = before["revision"].to_string();
    let same_size = json!({"name": "Tee", "attributes": {"size": "XXL"}});
    assert_eq!(
        problem(shop.patch(&tag, same_size).await, "options-taken").await["sku"],
        "L"
    );
    problem(shop.patch(&tag, json!({"sku": "A"})).await, "validation").await;
    let unconditional = shop
        .world
        .request(Method::PATCH, TEE)
        .bearer_auth(&shop.key);
    problem(
        unconditional.json(&json!({})).fetch().await,
        "precondition-required",
    )
    .await;
    assert_eq!(read().await, before);

    let after = shop.patch(&tag, json!({"name": "Tee"})).ok().await;
    assert_eq!(
        each(&after["variants"], "/product/name"),
        json!(["Tee", "Tee", "Tee"])
    );
    assert_eq!(read().await, after);
    problem(
        shop.patch(&tag, json!({"name": "Top"})).await,
        "precondition-failed",
    )
    .await;
    let merged = shop.patch("*", json!({"slug": "cap"})).ok().await;
    assert_eq!(
        each(&merged["variants"], "/product/sku"),
        json!(["S", "XL", "M", "L"])
    );
    assert_eq!(shop.world.get_as(&shop.key, TEE).status().await, 301);
    problem(shop.patch("*", json!({})).await, "not-found").await;
}

async fn groups_are_listed_in_pages(Shop { world, key }: Shop) {
    let all = world.get_as(&key, "/v1/groups").fetch().ok().await;
    assert_eq!(each(&all["items"], "/variant_count"), json!([1, 1, 3]));
    let public = Value::from(world.items("/v1/groups?limit=1").await);
    assert_eq!(each(&public, "/slug"), json!(["cap", "футболка"]));
    assert_eq!(each(&public, "/variant_count"), json!([1, 2]));
}
