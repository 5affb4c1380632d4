//! How a variant's SKU and its `track_stock` field affect its stock.

use serde_json::json;

use super::shop::{Shop, one_line};
use crate::world::Pending as _;

on_both_databases! {
    an_untracked_product_is_always_available
    two_encodings_of_a_sku_are_the_same_sku
}

async fn an_untracked_product_is_always_available(shop: Shop) {
    let mut held = String::new();
    for (track_stock, level) in [(false, "in_stock"), (true, "sold_out")] {
        let patch = json!({"track_stock": track_stock, "slug": "lamp"});
        shop.edit_product("LAMP", patch).ok().await;
        let search = format!("/v1/search?q=LAMP&in_stock={}", !track_stock);
        for path in ["/v1/availability?sku=LAMP", "/v1/products/lamp", &search] {
            let shown = shop.get(path).ok().await;
            let shown = shown.pointer("/items/0").unwrap_or(&shown);
            assert_eq!(shown["availability"], level, "{path}");
        }
        let list = shop.get(&format!("/v1/stock?state={level}")).ok().await;
        assert_eq!(list["items"][0], shop.get("/v1/stock/LAMP").ok().await);
        assert_eq!(list["items"][0]["track_stock"], track_stock);
        if !track_stock {
            held = shop.create_reservation("LAMP", 5).await;
        }
    }
    shop.reserve(None, one_line("LAMP", 1))
        .refused(409, "insufficient-stock")
        .await;
    shop.edit_product("LAMP", json!({"sku": "LIGHT"}))
        .ok()
        .await;
    let sold = shop.settle(&held, "confirm").ok().await;
    assert_eq!(sold["lines"][0]["counted"], false);
    assert_eq!(shop.world.stock.audit(10).await.unwrap(), []);
}

async fn two_encodings_of_a_sku_are_the_same_sku(shop: Shop) {
    let composed = "\u{dc}";
    let sku = "U\u{308}";
    shop.edit_product("LAMP", json!({"sku": sku})).ok().await;
    let lines = [sku, composed].map(|sku| json!({"sku": sku}));
    let imported = shop.post_ndjson("/v1/catalog/import", &lines).await;
    assert_eq!(imported[0]["reason"]["duplicate_sku"]["first_line"], 1);
    let count = [json!({"sku": sku, "on_hand": 2})];
    shop.post_ndjson("/v1/stock-counts", &count).await;
    let held = shop.create_reservation(sku, 1).await;
    assert_eq!(shop.quantities(sku).await, (2, 1, 1));
    let twice = [sku, composed].map(|sku| json!({"sku": sku, "quantity": 1}));
    shop.patch(&held, json!({"lines": twice}))
        .invalid_at("/lines/1")
        .await;
    for query in [
        "products?sku",
        "variants?sku",
        "search?q",
        "availability?sku",
        "reservations?sku",
    ] {
        let page = shop.get(&format!("/v1/{query}={sku}")).ok().await;
        assert!(page["items"][0].to_string().contains(composed), "{query}");
    }
}
