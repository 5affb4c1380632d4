use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, problem};
use stanchion_web::auth::Scope;

use crate::world::{World, header, product};

#[tokio::test]
async fn a_cached_product_returns_not_modified_without_a_body() {
    let world = World::with_http(|http| http.product_max_age_seconds = 60).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let (made, _) = world.product(&writer, "A", "active").await;
    let place = format!("/v1/products/{}", made["id"].as_str().unwrap());
    let tag = header(&world.visit(&place).fetch().await, "etag");
    for known in [&*tag, "*", &format!("\"x\", W/{tag}")] {
        let response = world
            .visit(&place)
            .header("if-none-match", known)
            .fetch()
            .await;
        assert_eq!(response.status(), StatusCode::NOT_MODIFIED, "{known}");
        assert_eq!(response.headers()["etag"].to_str().unwrap(), tag);
        assert_eq!(
            response.headers()["cache-control"],
            "public, max-age=60, stale-if-error=300"
        );
        assert!(response.bytes().await.unwrap().is_empty());
    }
    let other = world
        .visit(&place)
        .header("if-none-match", "\"x\"")
        .fetch()
        .await;
    assert_eq!(other.status(), StatusCode::OK);
    let head = world.request(Method::HEAD, &place).fetch().await;
    assert_eq!(
        (head.status(), head.headers()["etag"].to_str().unwrap()),
        (StatusCode::OK, &*tag)
    );
}

#[tokio::test]
async fn an_update_requires_the_current_etag() {
    let world = World::start().await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let (made, tag) = world.product(&writer, "A", "active").await;
    let place = format!("/v1/products/{}", made["id"].as_str().unwrap());
    let put = |tag: Option<&str>| {
        let request = world
            .request(Method::PUT, &place)
            .bearer_auth(&writer)
            .json(&product("B", "active"));
        match tag {
            Some(tag) => request.header("if-match", tag).fetch(),
            None => request.fetch(),
        }
    };
    problem(put(None).await, "precondition-required").await;
    problem(put(Some("A")).await, "bad-request").await;
    let elsewhere = tag.replacen('"', "\"f", 1);
    let weak = format!("W/{elsewhere}");
    for wrong in [&*weak, "\"x\"", "\"1.1.1\"", &elsewhere] {
        problem(put(Some(wrong)).await, "precondition-failed").await;
    }
    let listed = format!("\"x\", {tag}");
    assert_eq!(put(Some(&listed)).await.status(), StatusCode::OK);
    problem(put(Some(&tag)).await, "precondition-failed").await;
    assert_eq!(put(Some("*")).await.status(), StatusCode::OK);
}

#[tokio::test]
async fn a_response_can_be_sent_back_with_its_weakened_etag() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite, Scope::LimitsAdmin]).await;
    let (made, _) = world.product(&key, "A", "active").await;
    let product = format!("/v1/products/{}", made["id"].as_str().unwrap());
    let put = |path: &str| world.request(Method::PUT, path).bearer_auth(&key);
    let limit = json!({"rate": {"tokens": 1, "period_seconds": 1}, "burst": 1});
    put("/v1/limits/mail").json(&limit).fetch().await;
    for (path, field, value) in [
        (&*product, "name", json!("Desk")),
        ("/v1/limits/mail", "burst", json!(7)),
    ] {
        let read = world.get_as(&key, path).fetch().await;
        let weak = format!("W/{}", read.headers()["etag"].to_str().unwrap());
        let mut body: Value = read.json().await.unwrap();
        body[field] = value.clone();
        let send = || put(path).header("if-match", &weak).json(&body);
        let changed = send().read_json().await;
        assert_eq!(changed[field], value, "{changed}");
        problem(send().fetch().await, "precondition-failed").await;
    }
}

#[tokio::test]
async fn stock_can_be_adjusted_with_a_weakened_etag() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite, Scope::StockWrite]).await;
    world.product(&key, "A", "active").await;
    let adjust = || {
        let request = world.request(Method::POST, "/v1/stock/A/adjustments");
        request.bearer_auth(&key).json(&json!({"delta": 1}))
    };
    let first = adjust().fetch().await;
    let weak = format!("W/{}", first.headers()["etag"].to_str().unwrap());
    for status in [StatusCode::OK, StatusCode::PRECONDITION_FAILED] {
        assert_eq!(adjust().header("if-match", &weak).status().await, status);
    }
}

#[tokio::test]
async fn a_new_stock_level_changes_the_etag_of_a_page_but_fails_no_edit() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite, Scope::StockWrite]).await;
    let (made, _) = world.product(&key, "A", "active").await;
    let place = format!("/v1/products/{}", made["id"].as_str().unwrap());
    let tag = header(&world.visit(&place).fetch().await, "etag");
    let adjust = world.post_as(&key, "/v1/stock/A/adjustments");
    let adjust = adjust.json(&json!({"delta": 1_000}));
    assert_eq!(adjust.status().await, StatusCode::OK);
    let again = world.visit(&place).header("if-none-match", &tag);
    let again = again.header("cache-control", "no-cache");
    assert_eq!(again.read_json().await["availability"], "in_stock");
    let edit = world.request(Method::PATCH, &place).bearer_auth(&key);
    let edit = edit.header("if-match", &tag).json(&json!({"name": "Desk"}));
    assert_eq!(edit.status().await, StatusCode::OK);
}
