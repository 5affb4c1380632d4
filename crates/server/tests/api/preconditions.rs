//! No route ignores a precondition, and a checkout sells only the cart that it has seen.

use std::collections::BTreeSet;

use reqwest::{Method, RequestBuilder, Response};
use serde_json::{Value, json};
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture, Pending as _, id_of, on_both_databases, problem,
};

use crate::shop::Shop;
use crate::world::{header, merged, product};

const WRONG_TAG: &str = "\"wrong\"";

/// A server with a product that has 5 units, a reservation of one of them, and a limit. All names
/// are `a`.
struct Resources {
    shop: Shop,
    product: String,
    variant: String,
    cart: String,
    /// `ETag` of the new reservation.
    first_tag: Option<String>,
}

impl Fixture for Resources {
    async fn on(kind: DatabaseKind) -> Self {
        let shop = Shop::on(kind).await;
        let post = |path, body: Value| shop.send(Method::POST, path, body);
        let lamp = merged(
            product("a", "active"),
            &json!({"slug": "a", "categories": ["a"]}),
        );
        let lamp: Value = post("/v1/products", lamp).await.json().await.unwrap();
        post("/v1/stock/a/adjustments", json!({"delta": 5}))
            .ok()
            .await;
        let made = post("/v1/reservations", lines(1)).await;
        let location = shop.request(Method::PUT, "/v1/locations/a");
        assert_eq!(location.json(&json!({"name": "A"})).status().await, 201);
        let put = shop.request(Method::PUT, "/v1/limits/a");
        assert_eq!(put.json(&limit()).status().await, 201);
        let tag = made.headers().get("etag");
        Self {
            first_tag: tag.map(|tag| tag.to_str().unwrap().to_owned()),
            cart: header(&made, "location"),
            product: format!("/v1/products/{}", id_of(&lamp)),
            variant: format!("/v1/variants/{}", id_of(&lamp["variants"][0])),
            shop,
        }
    }
}

impl Resources {
    fn request(&self, method: &str, route: &str) -> RequestBuilder {
        let path = route.replace("/v1/products/{product}", &self.product);
        let path = path.replace("/v1/variants/{id}", &self.variant);
        let mut path = path.replace("/v1/reservations/{id}", &self.cart);
        path = path.replace("{id}", "0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11");
        path = path.replace("{tag}", "fr");
        for name in ["{sku}", "{code}", "{name}", "{queue}", "{key}"] {
            path = path.replace(name, "a");
        }
        self.shop.request(method.parse().unwrap(), &path)
    }

    /// Lists the method, the path and the description of all operations of the OpenAPI document.
    async fn operations(&self) -> Vec<(String, String, Value)> {
        let document = self.shop.visit("/openapi.json").read_json().await;
        let mut all = Vec::new();
        for (path, operations) in document["paths"].as_object().unwrap() {
            for (method, operation) in operations.as_object().unwrap() {
                all.push((method.to_uppercase(), path.clone(), operation.clone()));
            }
        }
        all
    }

    async fn tag(&self, route: &str) -> String {
        header(&self.request("GET", route).fetch().await, "etag")
    }

    async fn amend(&self, tag: &str, body: &Value) -> Response {
        let request = self.request("PATCH", &self.cart).header("if-match", tag);
        request.json(body).fetch().await
    }

    async fn end(&self, action: &str, tag: &str) -> Response {
        let request = self.request("POST", &format!("{}/{action}", self.cart));
        request.header("if-match", tag).fetch().await
    }

    /// Returns the units on hand and the reserved ones.
    async fn units(&self) -> Value {
        let stock = self.request("GET", "/v1/stock/a").read_json().await;
        json!([stock["on_hand"], stock["reserved"]])
    }
}

fn lines(quantity: i64) -> Value {
    json!({"lines": [{"sku": "a", "quantity": quantity}]})
}

fn limit() -> Value {
    json!({"rate": {"tokens": 1, "period_seconds": 10}, "burst": 3})
}

on_both_databases! {
    no_route_ignores_a_precondition
    a_checkout_cannot_end_a_cart_that_another_tab_has_changed
    the_retry_of_a_conditional_change_succeeds
    a_conditional_change_is_decided_again_after_a_shortage
    a_failed_precondition_leaves_the_idempotency_key_unused
}

#[tokio::test]
async fn the_tag_of_one_cart_does_not_match_another() {
    let resources = Resources::on(DatabaseKind::Sqlite).await;
    let other = resources
        .request("POST", "/v1/reservations")
        .json(&lines(4));
    let tag = header(&other.fetch().await, "etag");
    assert_eq!(resources.end("confirm", &tag).await.status(), 412);
    assert_eq!(resources.units().await, json!([5, 5]));
}

async fn no_route_ignores_a_precondition(resources: Resources) {
    let mut wrong = Vec::new();
    let mut failed = 0;
    for (method, route, operation) in resources.operations().await {
        let mut parameters = operation["parameters"].as_array().into_iter().flatten();
        let has_if_match = parameters.any(|parameter| parameter["name"] == "If-Match");
        let body = match (&*method, &*route) {
            ("PUT", "/v1/products/{product}") => product("a", "active"),
            ("PUT", "/v1/limits/{name}") => limit(),
            ("PUT", "/v1/search/synonyms") => json!({"groups": []}),
            (_, "/v1/stock/{sku}/adjustments") => json!({"delta": 1}),
            (_, "/v1/stock/{sku}/transfers") => {
                json!({"from": "default", "to": "a", "quantity": 1})
            }
            (_, "/v1/reservations/{id}/returns") => merged(lines(1), &json!({"restock": false})),
            _ => json!({}),
        };
        let mut cases = vec![("If-Unmodified-Since", "Sat, 01 Jan 2000 00:00:00 GMT", 400)];
        if method == "GET" {
            // A read that fails anyway keeps its error.
            let status = resources.request(&method, &route).status().await.as_u16();
            cases.push((
                "If-Match",
                WRONG_TAG,
                if status == 200 { 412 } else { status },
            ));
            cases.push((
                "If-None-Match",
                "*",
                if status == 200 { 304 } else { status },
            ));
        } else {
            cases.push(("If-Match", WRONG_TAG, if has_if_match { 412 } else { 400 }));
            cases.push(("If-None-Match", "*", 400));
        }
        if !has_if_match && matches!(&*method, "POST" | "PUT") {
            cases.push(("If-Match", "*", 400));
        }
        for (name, value, expected) in cases {
            let mut request = resources.request(&method, &route).header(name, value);
            if route.ends_with("fulfill") {
                request = request.header("idempotency-key", name);
            }
            let request = if method == "GET" {
                request
            } else {
                request.json(&body)
            };
            let response = request.fetch().await;
            let status = response.status();
            let text = response.text().await.unwrap();
            let is_refusal = expected == 400 && (method != "GET" || name == "If-Unmodified-Since");
            failed += usize::from(status == 412);
            if status != expected || (is_refusal && !text.contains(name)) {
                wrong.push(format!(
                    "{method} {route} with {name}: {value} got {status}"
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(failed > 30, "{failed}");
    assert_eq!(resources.units().await, json!([5, 1]));
}

async fn a_checkout_cannot_end_a_cart_that_another_tab_has_changed(resources: Resources) {
    let seen = resources.tag(&resources.cart).await;
    assert_eq!(resources.first_tag.as_ref(), Some(&seen));
    let changed = header(&resources.amend(&seen, &lines(4)).await, "etag");
    assert_eq!(changed, resources.tag(&resources.cart).await);
    for response in [
        resources.end("confirm", &seen).await,
        resources.end("release", &seen).await,
        resources.amend(&seen, &lines(2)).await,
        resources.amend(&seen, &json!({"ttl_seconds": 900})).await,
    ] {
        let told = problem(response, "precondition-failed").await;
        assert_eq!(told["current_version"], 2);
        assert_eq!(told["reservation"]["lines"][0]["quantity"], 4);
    }
    assert_eq!(resources.units().await, json!([5, 4]));
    // The other tab's sale must not look like the success of the first checkout.
    resources.end("confirm", &changed).ok().await;
    problem(resources.end("confirm", &seen).await, "precondition-failed").await;
    // A tab that gives up its cart must not cancel the paid order.
    for tag in [&seen, &changed] {
        problem(resources.end("release", tag).await, "precondition-failed").await;
    }
    assert_eq!(resources.units().await, json!([5, 4]));
}

async fn the_retry_of_a_conditional_change_succeeds(mut resources: Resources) {
    const CART: &str = "/v1/reservations/{id}";
    for (has_key, end) in [
        (false, "confirm"),
        (true, "confirm"),
        (false, "release"),
        (true, "release"),
    ] {
        let made = resources
            .request("POST", "/v1/reservations")
            .json(&lines(1));
        resources.cart = header(&made.fetch().await, "location");
        let changes = [
            ("PATCH", CART, "", lines(2)),
            ("PATCH", CART, "", json!({"ttl_seconds": 600})),
            ("PATCH", CART, "", lines(1)),
            ("POST", CART, &format!("/{end}"), json!({})),
            (
                "PATCH",
                "/v1/stock/a",
                "",
                json!({"low_stock": end.len() + usize::from(has_key) * 10}),
            ),
        ];
        for (number, (method, resource, action, body)) in changes.into_iter().enumerate() {
            let seen = resources.tag(resource).await;
            let mut tags = Vec::new();
            for _ in 0..2 {
                let mut request = resources.request(method, &format!("{resource}{action}"));
                if has_key && resource == CART {
                    request = request.header("idempotency-key", format!("{end}-{number}"));
                }
                let response = request.header("if-match", &seen).json(&body).fetch().await;
                assert_eq!(response.status(), 200, "{method} {action} {body}");
                tags.push(header(&response, "etag"));
            }
            assert_ne!(tags[0], seen);
            assert_eq!(tags[0], tags[1], "{method} {action} {body}");
        }
    }
    assert_eq!(resources.units().await, json!([5, 3]));
}

async fn a_failed_precondition_leaves_the_idempotency_key_unused(mut resources: Resources) {
    const STOCK: &str = "/v1/stock/{sku}";
    const CART: &str = "/v1/reservations/{id}";
    let transfer = json!({"from": "default", "to": "a", "quantity": 1});
    let returned = merged(lines(1), &json!({"restock": false}));
    let steps = [
        ("POST", STOCK, "/adjustments", json!({"delta": 5})),
        ("POST", STOCK, "/transfers", transfer),
        ("PATCH", CART, "", lines(4)),
        ("POST", CART, "/confirm", json!({})),
        ("POST", CART, "/fulfill", lines(3)),
        ("POST", CART, "/unfulfill", lines(1)),
        ("POST", CART, "/returns", returned),
        ("POST", CART, "/release", json!({})),
        ("POST", CART, "/expire", json!({})),
    ];
    let mut tested = BTreeSet::new();
    for (method, resource, action, body) in steps {
        if action == "/expire" {
            let cart = resources.request("POST", "/v1/reservations");
            resources.cart = header(&cart.json(&lines(1)).fetch().await, "location");
        }
        let route = format!("{resource}{action}");
        let send = |tag: &str| {
            let request = resources.request(method, &route).header("if-match", tag);
            request.header("idempotency-key", "1").json(&body).fetch()
        };
        problem(send(WRONG_TAG).await, "precondition-failed").await;
        let before = resources.tag(resource).await;
        assert_eq!(send(&before).await.status(), 200, "{route}");
        let after = resources.tag(resource).await;
        assert_ne!(after, before, "{route}");

        // The success has used the idempotency key, whichever tag a retry has.
        let retry = send(&before).await;
        assert_eq!(retry.status(), 200, "{route}");
        assert_eq!(header(&retry, "idempotent-replayed"), "true", "{route}");
        problem(send(&after).await, "idempotency-key-reused").await;
        assert_eq!(resources.tag(resource).await, after, "{route}");
        tested.insert(format!("{method} {route}"));
    }

    let mut with_both_headers = BTreeSet::new();
    for (method, route, operation) in resources.operations().await {
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        let names: Vec<_> = parameters.map(|parameter| &parameter["name"]).collect();
        if names.contains(&&json!("If-Match")) && names.contains(&&json!("Idempotency-Key")) {
            with_both_headers.insert(format!("{method} {route}"));
        }
    }
    assert_eq!(tested, with_both_headers);
}

async fn a_conditional_change_is_decided_again_after_a_shortage(resources: Resources) {
    let seen = resources.tag(&resources.cart).await;
    problem(
        resources.amend(&seen, &lines(6)).await,
        "insufficient-stock",
    )
    .await;
    let delivery = resources.request("POST", "/v1/stock/a/adjustments");
    delivery.json(&json!({"delta": 1})).fetch().ok().await;
    resources.amend(&seen, &lines(6)).ok().await;
    assert_eq!(resources.units().await, json!([6, 6]));
}

#[tokio::test]
async fn a_read_is_compared_with_its_etag() {
    let resources = Resources::on(DatabaseKind::Sqlite).await;
    for route in [
        &*resources.cart,
        &resources.product,
        "/v1/stock/a",
        "/v1/limits/a",
        "/v1/products/a",
        &resources.variant,
    ] {
        let tag = resources.tag(route).await;
        for (name, value, status) in [
            ("if-match", &*tag, 200),
            ("if-none-match", &tag, 304),
            ("if-none-match", WRONG_TAG, 200),
        ] {
            let request = resources.request("GET", route).header(name, value);
            assert_eq!(request.status().await, status, "{route} {name}");
        }
    }
}

#[tokio::test]
async fn if_match_with_a_star_never_succeeds_without_a_resource() {
    let resources = Resources::on(DatabaseKind::Sqlite).await;
    for (method, route, _) in resources.operations().await {
        if matches!(&*method, "PATCH" | "DELETE") {
            let parts = route.split('/').map(|part| match part {
                "{id}" => "0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11",
                "override" => "override?key=missing",
                "misses" => "misses?q=missing",
                _ if part.starts_with('{') => "missing",
                _ => part,
            });
            let request = resources.request(&method, &parts.collect::<Vec<_>>().join("/"));
            let status = request
                .header("if-match", "*")
                .json(&json!({}))
                .status()
                .await;
            assert!(status == 404 || status == 412, "{method} {route}: {status}");
        }
    }
}

#[tokio::test]
async fn all_patch_routes_accept_the_same_media_types() {
    const TYPES: [&str; 2] = ["application/json", "application/merge-patch+json"];
    let resources = Resources::on(DatabaseKind::Sqlite).await;
    let mut operations = resources.operations().await;
    operations.retain(|(method, ..)| method == "PATCH");
    assert!(operations.len() >= 5);
    for (method, route, operation) in operations {
        for media_type in [TYPES[0], TYPES[1], "application/json-patch+json"] {
            let request = resources.request(&method, &route).header("if-match", "*");
            let request = request.header("content-type", media_type).body("{}");
            let is_accepted = request.status().await != 415;
            let is_described = operation["requestBody"]["content"][media_type].is_object();
            let expected = TYPES.contains(&media_type);
            assert_eq!(
                [is_accepted, is_described],
                [expected; 2],
                "{route} {media_type}"
            );
        }
    }
}
