//! Private attributes, which only callers with `catalog:write` see.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, eventually, on_both_databases, problem};
use stanchion_web::auth::Scope;

use crate::world::{SOON, World, header, product_of_page};

on_both_databases! { private_attributes_reach_only_writers }

async fn private_attributes_reach_only_writers(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let reader = world.key(&[Scope::CatalogRead, Scope::ChangesRead]).await;
    let start = world
        .get_as(&reader, "/v1/changes?after=now")
        .read_json()
        .await;
    let lamp = json!({
        "name": "Lamp", "status": "active", "currency": "EUR", "private_attributes": {"supplier": "Acme"},
        "variants": [{"sku": "LAMP", "regular_price": 4999, "private_attributes": {"part": "Acme 7"}}],
    });
    let create = |key| {
        world
            .post_as(key, "/v1/products")
            .header("idempotency-key", "1")
            .json(&lamp)
    };
    let made = create(&writer).fetch().await;
    let path = header(&made, "location");
    assert!(made.text().await.unwrap().contains("Acme"));
    problem(create(&reader).fetch().await, "forbidden").await;
    let other_writer = world.key(&[Scope::CatalogWrite]).await;
    problem(create(&other_writer).fetch().await, "sku-taken").await;
    let is_cached =
        || async { header(&world.visit(&path).fetch().await, "cache-status").contains("hit") };
    eventually("the product is cached", SOON, is_cached).await;

    let changes = format!(
        "/v1/changes?after={}",
        start["next_cursor"].as_str().unwrap()
    );
    for (path, has_them) in [
        (path.as_str(), true),
        ("/v1/catalog/export", true),
        ("/v1/catalog/export?complete=true", true),
        ("/v1/products?details=true", true),
        ("/v1/products?status=active", false),
        ("/v1/products/lamp", true),
        ("/v1/variants", true),
        ("/v1/search", false),
        ("/v1/availability?sku=LAMP", false),
        (&changes, false),
    ] {
        // The writer reads first, so that a cache would have its response.
        for (key, expected) in [(&writer, has_them), (&reader, false)] {
            let text = world.get_as(key, path).fetch().await.text().await.unwrap();
            assert_eq!(text.contains("Acme"), expected, "{path}: {text}");
            assert_eq!(
                text.contains("private_attributes"),
                expected,
                "{path}: {text}"
            );
        }
    }
    check_entity_tags(&world, &writer, &path).await;
    let id = world.catalog.resolve_slug("lamp").await.unwrap().unwrap();
    let stored = world.catalog.product(id).await.unwrap().unwrap();
    assert!(!stored.fields.private_attributes.is_empty());
    assert!(!stored.variants[0].fields.private_attributes.is_empty());
    assert!(
        !format!("{stored:?}").contains("Acme"),
        "logs must not contain them"
    );
}

async fn check_entity_tags(world: &World, writer: &str, path: &str) {
    let own = world.get_as(writer, path).fetch().await;
    assert!(header(&own, "cache-control").starts_with("private"));
    let private = header(&own, "etag");
    let public = header(&world.visit(path).fetch().await, "etag");
    for (request, tag, expected) in [
        (world.visit(path), &public, StatusCode::NOT_MODIFIED),
        (world.visit(path), &private, StatusCode::OK),
        (
            world.get_as(writer, path),
            &private,
            StatusCode::NOT_MODIFIED,
        ),
        (world.get_as(writer, path), &public, StatusCode::OK),
    ] {
        assert_eq!(
            request.header("if-none-match", tag).status().await,
            expected
        );
    }
    let body: Value = own.json().await.unwrap();
    for tag in [private, public] {
        let put = world
            .request(Method::PUT, path)
            .bearer_auth(writer)
            .header("if-match", tag);
        assert_eq!(
            put.json(&body).fetch().ok().await,
            product_of_page(body.clone()),
            "nothing has changed"
        );
    }
}
