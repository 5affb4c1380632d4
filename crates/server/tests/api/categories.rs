use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, eventually, on_both_databases, problem};
use stanchion_web::auth::Scope;

use crate::shop::Shop;
use crate::world::{SOON, World, each, header};

#[tokio::test]
async fn the_first_product_creates_its_category() {
    let world = World::start().await;
    // Callers that write always get current lists.
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let list = || async {
        let response = world.get_as(&writer, "/v1/categories");
        response.read_json().await["items"].clone()
    };
    assert_eq!(list().await, Value::Array(Vec::new()));
    world.product(&writer, "A", "active").await;
    assert_eq!(list().await[0]["key"], "lamps");
}

on_both_databases! {
    a_change_of_the_tree_reaches_cached_lists
    a_category_that_a_product_creates_comes_last_in_the_menu
}

async fn a_category_that_a_product_creates_comes_last_in_the_menu(shop: Shop) {
    shop.send(Method::PUT, "/v1/categories/Shoes", json!({"position": 4}))
        .created()
        .await;
    shop.create("a", json!({"categories": ["Hats/Wool"]})).await;
    shop.import(
        r#"{"sku": "b", "name": "Cap", "regular_price": 1, "categories": ["Bags", "Hats/Caps"]}"#,
    )
    .await;
    let tree = &shop.get("/v1/categories").await["items"];
    assert_eq!(
        each(tree, "/key"),
        json!(["Bags", "Hats", "Hats/Caps", "Hats/Wool", "Shoes"])
    );
    assert_eq!(each(tree, "/position"), json!([6, 5, 1, 0, 4]));
}

async fn a_change_of_the_tree_reaches_cached_lists(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let send = |method, key: &str, body: Value| {
        let request = world.request(method, &format!("/v1/categories/{key}"));
        request.bearer_auth(&writer).json(&body).fetch()
    };
    let count = async |request: RequestBuilder| {
        let list = request.read_json().await;
        list["items"].as_array().unwrap().len()
    };
    let in_home = || count(world.get_as(&writer, "/v1/products?category=Home"));
    let is_cached = || async {
        let response = world.get_as(&writer, "/v1/categories").fetch().await;
        header(&response, "cache-status") == "stanchion; hit"
    };
    world.product(&writer, "A", "active").await;
    let created = send(Method::PUT, "Home%2FLight", json!({"position": 2}));
    let created = created.expect_json(StatusCode::CREATED).await;
    assert_eq!(created["parent"], "Home");
    let sent_back = send(Method::PUT, "Home%2FLight", created.clone());
    assert_eq!(sent_back.ok().await, created);
    eventually("the list is cached", SOON, is_cached).await;
    assert_eq!(count(world.visit("/v1/categories")).await, 1);
    let light = || world.visit("/v1/categories/Home%2FLight").status();
    assert_eq!(light().await, StatusCode::NOT_FOUND);
    assert_eq!(in_home().await, 0);

    let moved = send(Method::PATCH, "lamps", json!({"parent": "Home/Light"}));
    moved.ok().await;
    assert_eq!(in_home().await, 1);
    assert_eq!(light().await, StatusCode::OK);

    let wrong = json!({"key": "House", "slug": "lamps", "position": -1, "parent": "lamps"});
    let rejected = problem(send(Method::PATCH, "Home", wrong).await, "validation").await;
    assert_eq!(rejected["errors"].as_array().unwrap().len(), 4);
    problem(send(Method::PATCH, "none", json!({})).await, "not-found").await;
    let to_top = send(Method::PATCH, "lamps", json!({"parent": null}));
    to_top.ok().await;
    let deleted = send(Method::DELETE, "Home%2FLight", json!({})).await;
    assert_eq!(deleted.status(), StatusCode::NO_CONTENT);
    assert_eq!(count(world.get_as(&writer, "/v1/categories")).await, 2);
}
