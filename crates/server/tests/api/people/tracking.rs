//! Attempts of an editor to sell a variant without a limit.

use reqwest::{Method, RequestBuilder, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, assert_contains, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::shop::Browser;
use crate::history::undoing;
use crate::shop::Shop;
use crate::world::{merged, product};

on_both_databases! {
    no_edit_of_an_editor_stops_tracking_a_variant
    an_editor_adds_untracked_variants_and_starts_tracking_them
    no_import_of_an_editor_stops_tracking_a_variant
    no_undo_of_an_editor_stops_tracking_a_variant
    an_editor_cannot_reuse_a_sold_out_sku_without_a_limit
    an_editor_cannot_restore_an_untracked_variant_at_a_sold_out_sku
    an_editor_cannot_remove_the_last_tracked_component
    an_editor_deletes_and_restores_untracked_variants
}

/// Creates a product whose slug is its SKU, and returns its variant.
async fn create(shop: &Shop, sku: &str, fields: Value) -> Value {
    let mut body = merged(product(sku, "active"), &fields);
    body["slug"] = json!(sku);
    shop.create_product(body).await["variants"][0].clone()
}

fn patch(shop: &Shop, browser: &Browser, path: &str, body: &Value) -> RequestBuilder {
    shop.in_browser(browser, Method::PATCH, path)
        .header("if-match", "*")
        .json(body)
}

async fn sells_without_limit(shop: &Shop, sku: &str) -> bool {
    let cart = json!({"lines": [{"sku": sku, "quantity": 1000}]});
    let request = shop.request(Method::POST, "/v1/reservations").json(&cart);
    match request.status().await.as_u16() {
        201 => true,
        409 => false,
        status => panic!("unexpected status {status}"),
    }
}

/// Gives a SKU a unit, and takes it away again.
async fn sell_out(shop: &Shop, sku: &str) {
    let path = format!("/v1/stock/{sku}/adjustments");
    for delta in [1, -1] {
        shop.send(Method::POST, &path, json!({"delta": delta}))
            .ok()
            .await;
    }
}

async fn delete(shop: &Shop, browser: &Browser, slug: &str) {
    let request = shop.in_browser(browser, Method::DELETE, &format!("/v1/products/{slug}"));
    assert_eq!(request.header("if-match", "*").status().await, 204);
}

fn bundle_of(skus: &[&str]) -> Value {
    let component = |sku| json!({"sku": sku, "quantity": 1});
    json!({"components": skus.iter().map(component).collect::<Vec<_>>()})
}

async fn assert_forbidden(attempts: impl IntoIterator<Item = RequestBuilder>) {
    for (number, attempt) in attempts.into_iter().enumerate() {
        let response = attempt.fetch().await;
        assert_eq!(response.status(), 403, "attempt {number}");
        let problem: Value = response.json().await.unwrap();
        assert_eq!(problem["scope"], "stock:write", "attempt {number}");
    }
}

/// Checks that both a dry run and an import refuse to stop tracking a SKU.
async fn assert_import_is_rejected(shop: &Shop, browser: &Browser, file: &str, sku: &str) {
    for path in ["/v1/catalog/import?dry_run=true", "/v1/catalog/import"] {
        let import = shop.in_browser(browser, Method::POST, path);
        let report = import.body(file.to_owned()).read_text().await;
        assert_contains(&report, &format!("would stop tracking the stock of {sku}"));
    }
}

async fn undo_of_last_action(shop: &Shop) -> Value {
    let actions = shop.request(Method::GET, "/v1/actions");
    undoing(&actions.fetch().ok().await["items"][0])
}

/// Runs an action to its end, and returns what it has skipped.
async fn run(shop: &Shop, start: RequestBuilder, action: &Value) -> Value {
    let started = start
        .json(action)
        .fetch()
        .expect_json(StatusCode::ACCEPTED)
        .await;
    while shop.world.products.continue_actions().await.unwrap() {}
    let path = format!("/v1/actions/{}/skipped", id_of(&started));
    shop.get(&path).await["items"].clone()
}

async fn assert_undo_is_skipped(shop: &Shop, browser: &Browser, undo: &Value) {
    let preview = shop.in_browser(browser, Method::POST, "/v1/actions/preview");
    let preview = preview.json(undo).fetch().ok().await;
    let skips = run(
        shop,
        shop.in_browser(browser, Method::POST, "/v1/actions"),
        undo,
    )
    .await;
    assert_contains(&skips[0]["detail"].to_string(), "stop tracking");
    assert_eq!(preview["skips"], skips);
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
        shop.in_browser(&ed, Method::PUT, path)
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
    assert_forbidden(attempts).await;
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
        assert_import_is_rejected(&shop, &ed, file, "lamp").await;
    }
    assert!(!sells_without_limit(&shop, "lamp").await);

    let key = shop.world.key(&[Scope::CatalogWrite]).await;
    let with_key = shop.post_as(&key, "/v1/catalog/import");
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
    let undo = undo_of_last_action(&shop).await;
    assert_undo_is_skipped(&shop, &ed, &undo).await;
    assert!(!sells_without_limit(&shop, "lamp").await);

    let key = shop.world.key(&[Scope::CatalogWrite]).await;
    assert_eq!(
        run(&shop, shop.post_as(&key, "/v1/actions"), &undo).await,
        json!([])
    );
    assert!(sells_without_limit(&shop, "lamp").await);
}

async fn an_editor_cannot_reuse_a_sold_out_sku_without_a_limit(shop: Shop) {
    let off = json!({"track_stock": false});
    create(&shop, "manual", off.clone()).await;
    for sku in ["lamp", "vase"] {
        create(&shop, sku, json!({})).await;
        sell_out(&shop, sku).await;
    }
    let ed = shop.join("ed", "editor").await;
    delete(&shop, &ed, "lamp").await;
    let rename = patch(&shop, &ed, "/v1/products/vase", &json!({"sku": "old"}));
    rename.fetch().ok().await;

    let post = |body: &Value| {
        shop.in_browser(&ed, Method::POST, "/v1/products")
            .json(body)
    };
    let edit = |body: Value| patch(&shop, &ed, "/v1/products/manual", &body);
    for sku in ["lamp", "vase"] {
        let untracked = merged(product(sku, "active"), &off);
        assert_forbidden([
            post(&untracked),
            post(&untracked).header("idempotency-key", sku),
            post(&merged(product(sku, "active"), &bundle_of(&["manual"]))),
            edit(json!({"sku": sku})),
            edit(json!({"variants": [{"sku": sku, "regular_price": 1, "track_stock": false}]})),
        ])
        .await;
        let sheet = format!("sku,name,regular_price,track_stock\n{sku},New,9,no\n");
        for file in [untracked.to_string(), sheet] {
            assert_import_is_rejected(&shop, &ed, &file, sku).await;
        }
    }

    post(&product("lamp", "active")).fetch().created().await;
    assert!(!sells_without_limit(&shop, "lamp").await);
    let key = shop.world.key(&[Scope::CatalogWrite]).await;
    let with_key = shop.post_as(&key, "/v1/products");
    let untracked = merged(product("vase", "active"), &off);
    with_key.json(&untracked).fetch().created().await;
    assert!(sells_without_limit(&shop, "vase").await);
}

async fn an_editor_cannot_restore_an_untracked_variant_at_a_sold_out_sku(shop: Shop) {
    create(&shop, "lamp", json!({"track_stock": false})).await;
    let ed = shop.join("ed", "editor").await;
    delete(&shop, &ed, "lamp").await;
    let restore = undo_of_last_action(&shop).await;
    create(&shop, "lamp", json!({})).await;
    sell_out(&shop, "lamp").await;
    delete(&shop, &ed, "lamp").await;
    assert_undo_is_skipped(&shop, &ed, &restore).await;

    let manager = shop.join("mia", "manager").await;
    let start = shop.in_browser(&manager, Method::POST, "/v1/actions");
    assert_eq!(run(&shop, start, &restore).await, json!([]));
    assert!(sells_without_limit(&shop, "lamp").await);
}

async fn an_editor_cannot_remove_the_last_tracked_component(shop: Shop) {
    for (sku, is_tracked) in [
        ("lamp", true),
        ("vase", true),
        ("manual", false),
        ("video", false),
    ] {
        create(&shop, sku, json!({"track_stock": is_tracked})).await;
    }
    create(&shop, "kit", bundle_of(&["video"])).await;
    let ed = shop.join("ed", "editor").await;
    let edit = |body: &Value| patch(&shop, &ed, "/v1/products/kit", body);
    edit(&bundle_of(&["manual"])).fetch().ok().await;
    edit(&bundle_of(&["lamp", "manual"])).fetch().ok().await;
    assert_undo_is_skipped(&shop, &ed, &undo_of_last_action(&shop).await).await;
    edit(&bundle_of(&["vase"])).fetch().ok().await;

    let kit = |skus| merged(json!({"sku": "kit"}), &bundle_of(skus));
    let leaflet = json!({"sku": "leaflet", "regular_price": 1, "track_stock": false});
    assert_forbidden([
        edit(&bundle_of(&["manual", "video"])),
        edit(&json!({"variants": [kit(&["leaflet"]), leaflet]})),
    ])
    .await;
    assert_import_is_rejected(&shop, &ed, &kit(&["manual"]).to_string(), "kit").await;
    assert!(!sells_without_limit(&shop, "kit").await);

    let key = shop.world.key(&[Scope::CatalogWrite]).await;
    let with_key = shop.world.overwrite(Method::PATCH, "/v1/products/kit");
    let untracked = bundle_of(&["manual"]);
    with_key
        .bearer_auth(key)
        .json(&untracked)
        .fetch()
        .ok()
        .await;
    assert!(sells_without_limit(&shop, "kit").await);
}

async fn an_editor_deletes_and_restores_untracked_variants(shop: Shop) {
    create(&shop, "lamp", json!({})).await;
    let ed = shop.join("ed", "editor").await;
    let import = async |file: String| {
        let request = shop.in_browser(&ed, Method::POST, "/v1/catalog/import");
        request.body(file).read_text().await
    };
    let fields = json!({"slug": "manual", "track_stock": false});
    let manual = merged(product("manual", "active"), &fields);
    let post = shop.in_browser(&ed, Method::POST, "/v1/products");
    post.json(&manual).fetch().created().await;
    for sku in ["guide", "manual"] {
        let rename = patch(&shop, &ed, "/v1/products/manual", &json!({"sku": sku}));
        rename.fetch().ok().await;
    }
    delete(&shop, &ed, "manual").await;
    let restore = undo_of_last_action(&shop).await;
    let start = shop.in_browser(&ed, Method::POST, "/v1/actions");
    assert_eq!(run(&shop, start, &restore).await, json!([]));
    delete(&shop, &ed, "manual").await;
    let report = import(manual.to_string()).await;
    assert!(sells_without_limit(&shop, "manual").await, "{report}");

    let course = "Handle,Title,Option1 Name,Option1 Value,Variant SKU,Variant Price,Variant Inventory Tracker,Status\n\
        course,Course,Level,One,one,9,,active\ncourse,,,Two,two,9,,\n";
    let report = import(course.to_owned()).await;
    for sku in ["one", "two"] {
        assert!(sells_without_limit(&shop, sku).await, "{report}");
    }
}
