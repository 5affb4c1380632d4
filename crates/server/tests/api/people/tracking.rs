//! Attempts of an editor to sell a variant without a limit.

use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::{Value, json};
use stanchion_web::auth::Scope;

use super::shop::{Browser, Shop};
use crate::history::undoing;
use crate::world::{Fetch as _, Pending as _, id_of, merged, product};

on_both_databases! {
    no_edit_of_an_editor_stops_tracking_a_variant
    an_editor_adds_untracked_variants_and_starts_tracking_them
    no_import_of_an_editor_stops_tracking_a_variant
    no_undo_of_an_editor_stops_tracking_a_variant
}

/// Creates a product whose slug is its SKU, and returns its variant.
async fn create(shop: &Shop, sku: &str, fields: Value) -> Value {
    let mut body = merged(product(sku, "active"), &fields);
    body["slug"] = json!(sku);
    let request = shop.world.post_as(&shop.key, "/v1/products").json(&body);
    request.fetch().created().await["variants"][0].clone()
}

fn patch(shop: &Shop, browser: &Browser, path: &str, body: &Value) -> RequestBuilder {
    shop.request(browser, Method::PATCH, path)
        .header("if-match", "*")
        .json(body)
}

async fn sells_without_limit(shop: &Shop, sku: &str) -> bool {
    let cart = json!({"lines": [{"sku": sku, "quantity": 1000}]});
    let request = shop
        .world
        .post_as(&shop.key, "/v1/reservations")
        .json(&cart);
    match request.status().await.as_u16() {
        201 => true,
        409 => false,
        status => panic!("unexpected status {status}"),
    }
}

async fn no_edit_of_an_editor_stops_tracking_a_variant(shop: Shop) {
    let lamp = create(&shop, "lamp", json!({})).await;
    create(&shop, "manual", json!({"track_stock": false})).await;
    let parts = json!([{"sku": "lamp", "quantity": 1}]);
    create(
        &shop,
        "kit",
        json!({"components": parts, "track_stock": false}),
    )
    .await;
    let ed = shop.join("ed", "editor").await;

    let off = json!({"track_stock": false});
    let variant = format!("/v1/variants/{}", id_of(&lamp));
    let successor = json!({"sku": "lamp", "regular_price": 1, "track_stock": false});
    let replace = |path: &str, body: &Value| {
        shop.request(&ed, Method::PUT, path)
            .header("if-match", "*")
            .json(body)
    };
    let edit = |body: Value| patch(&shop, &ed, "/v1/products/lamp", &body);
    let attempts = [
        edit(off.clone()),
        edit(json!({"variants": [{"sku": "lamp", "track_stock": false}]})),
        edit(json!({"sku": "renamed", "track_stock": false})),
        edit(json!({"components": [{"sku": "manual", "quantity": 1}]})),
        patch(&shop, &ed, &variant, &off),
        patch(&shop, &ed, "/v1/products/kit", &json!({"components": []})),
        replace(&variant, &successor),
        replace(
            "/v1/products/lamp",
            &merged(product("lamp", "active"), &off),
        ),
        edit(json!({"variants": [{"id": lamp["id"], "sku": "old"}, successor]})),
    ];
    for (number, attempt) in attempts.into_iter().enumerate() {
        let response = attempt.fetch().await;
        assert_eq!(response.status(), 403, "attempt {number}");
        let problem: Value = response.json().await.unwrap();
        assert_eq!(problem["scope"], "stock:write", "attempt {number}");
    }
    assert!(!sells_without_limit(&shop, "lamp").await);

    let manager = shop.join("mia", "manager").await;
    patch(&shop, &manager, &variant, &off).fetch().ok().await;
    assert!(sells_without_limit(&shop, "lamp").await);

    create(&shop, "vase", json!({})).await;
    let key = shop.world.key(&[Scope::CatalogWrite]).await;
    let with_key = shop.world.overwrite(Method::PATCH, "/v1/products/vase");
    with_key.bearer_auth(key).json(&off).fetch().ok().await;
}

async fn an_editor_adds_untracked_variants_and_starts_tracking_them(shop: Shop) {
    create(&shop, "lamp", json!({})).await;
    let ed = shop.join("ed", "editor").await;
    for body in [
        json!({"variants": [{"sku": "manual", "regular_price": 1, "track_stock": false}]}),
        json!({"variants": [{"sku": "manual", "regular_price": 2, "track_stock": false}]}),
        json!({"variants": [{"sku": "manual", "track_stock": true}]}),
    ] {
        patch(&shop, &ed, "/v1/products/lamp", &body)
            .fetch()
            .ok()
            .await;
    }
    assert!(!sells_without_limit(&shop, "manual").await);
}

async fn no_import_of_an_editor_stops_tracking_a_variant(shop: Shop) {
    create(&shop, "lamp", json!({})).await;
    let ed = shop.join("ed", "editor").await;
    let sheet = "sku,track_stock\nlamp,no\n";
    let shopify =
        "Handle,Title,Variant SKU,Variant Price,Variant Inventory Tracker\nlamp,Lamp,lamp,9,\n";
    for file in [r#"{"sku": "lamp", "track_stock": false}"#, sheet, shopify] {
        for path in ["/v1/catalog/import?dry_run=true", "/v1/catalog/import"] {
            let report = shop
                .request(&ed, Method::POST, path)
                .body(file)
                .read_text()
                .await;
            assert!(
                report.contains("would stop tracking the stock of lamp"),
                "{report}"
            );
        }
    }
    assert!(!sells_without_limit(&shop, "lamp").await);

    let key = shop.world.key(&[Scope::CatalogWrite]).await;
    let with_key = shop.world.post_as(&key, "/v1/catalog/import");
    let report = with_key.body(sheet).read_text().await;
    assert!(sells_without_limit(&shop, "lamp").await, "{report}");
}

async fn no_undo_of_an_editor_stops_tracking_a_variant(shop: Shop) {
    create(&shop, "lamp", json!({"track_stock": false})).await;
    let ed = shop.join("ed", "editor").await;
    let on = json!({"track_stock": true});
    patch(&shop, &ed, "/v1/products/lamp", &on)
        .fetch()
        .ok()
        .await;
    let actions = shop
        .world
        .get_as(&shop.key, "/v1/actions")
        .fetch()
        .ok()
        .await;
    let undo = undoing(&actions["items"][0]);
    let run = async |start: RequestBuilder| {
        let started = start
            .json(&undo)
            .fetch()
            .expect_json(StatusCode::ACCEPTED)
            .await;
        while shop.world.products.continue_actions().await.unwrap() {}
        let path = format!("/v1/actions/{}/skipped", id_of(&started));
        shop.world.get_as(&shop.key, &path).fetch().ok().await["items"].clone()
    };

    let preview = shop.request(&ed, Method::POST, "/v1/actions/preview");
    let preview = preview.json(&undo).fetch().ok().await;
    let skips = run(shop.request(&ed, Method::POST, "/v1/actions")).await;
    assert!(
        skips[0]["detail"].to_string().contains("stop tracking"),
        "{skips}"
    );
    assert_eq!(preview["skips"], skips);
    assert!(!sells_without_limit(&shop, "lamp").await);

    let key = shop.world.key(&[Scope::CatalogWrite]).await;
    assert_eq!(
        run(shop.world.post_as(&key, "/v1/actions")).await,
        json!([])
    );
    assert!(sells_without_limit(&shop, "lamp").await);
}
