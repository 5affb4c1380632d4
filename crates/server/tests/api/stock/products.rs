//! How a variant's SKU and its `track_stock` field affect its stock.

use futures_util::future::join_all;
use serde_json::json;
use stanchion_stock::Breach;
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::shop::{one_line, stock_shop};
use crate::world::World;

on_both_databases! {
    an_untracked_product_is_always_available
    units_that_were_sold_untracked_are_not_sold_again
    an_import_that_turns_tracking_on_finds_all_orders
    the_audit_finds_an_uncounted_order_and_its_advice_repairs_it
    two_encodings_of_a_sku_are_the_same_sku
}

async fn an_untracked_product_is_always_available(world: World) {
    let shop = stock_shop(world).await;
    let mut held = String::new();
    for (track_stock, level) in [(false, "in_stock"), (true, "sold_out")] {
        let patch = json!({"track_stock": track_stock, "slug": "lamp"});
        shop.edit_product("LAMP", patch).ok().await;
        let search = format!("/v1/search?q=LAMP&in_stock={}", !track_stock);
        for path in ["/v1/availability?sku=LAMP", "/v1/products/lamp", &search] {
            let shown = shop.get(path).await;
            let shown = shown.pointer("/items/0").unwrap_or(&shown);
            assert_eq!(shown["availability"], level, "{path}");
        }
        let list = shop.get(&format!("/v1/stock?state={level}")).await;
        assert_eq!(list["items"][0], shop.get("/v1/stock/LAMP").await);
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

async fn units_that_were_sold_untracked_are_not_sold_again(world: World) {
    let shop = stock_shop(world).await;
    shop.edit_product("LAMP", json!({"track_stock": false, "slug": "lamp"}))
        .ok()
        .await;
    let order = shop.create_order("LAMP", 5).await;
    let first_cart = shop.create_reservation("LAMP", 1).await;
    let second_cart = shop.create_reservation("LAMP", 1).await;

    let stale = json!({"track_stock": true, "stock": {"on_hand": 6, "expected": 1}});
    shop.edit_product("LAMP", stale)
        .refused(409, "stock-changed")
        .await;
    assert_eq!(shop.get(&order).await["lines"][0]["counted"], false);

    let reader = shop
        .world
        .key(&[Scope::ChangesRead, Scope::StockRead])
        .await;
    let now = shop
        .get_as(&reader, "/v1/changes?after=now")
        .fetch()
        .ok()
        .await;
    let counted = json!({"track_stock": true, "stock": {"on_hand": 6}});
    shop.edit_product("LAMP", counted).ok().await;
    assert_eq!(shop.quantities("LAMP").await, (6, 5, 1));
    let after = now["next_cursor"].as_str().unwrap();
    let shortages = format!("/v1/changes?topic=shortage&wait_seconds=0&after={after}");
    let shortages = shop.get_as(&reader, &shortages).fetch().ok().await;
    assert_eq!(shortages["items"], json!([]));
    shop.settle(&first_cart, "confirm").ok().await;
    shop.settle(&second_cart, "confirm")
        .refused(409, "insufficient-stock")
        .await;
    shop.assert_availability("LAMP", "sold_out").await;

    for track_stock in [false, true] {
        shop.edit_product("LAMP", json!({"track_stock": track_stock}))
            .ok()
            .await;
    }
    shop.settle(&order, "fulfill").ok().await;
    assert_eq!(shop.quantities("LAMP").await, (1, 1, 0));
    shop.assert_sound().await;
}

async fn an_import_that_turns_tracking_on_finds_all_orders(world: World) {
    let shop = stock_shop(world).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    // More than the stock reads at once.
    for _ in 0..21 {
        join_all((0..10).map(|_| shop.create_order("LAMP", 1))).await;
    }
    shop.edit_product("LAMP", json!({"sku": "LIGHT"}))
        .ok()
        .await;
    let line = json!({"sku": "LIGHT", "track_stock": true});
    shop.post_ndjson("/v1/catalog/import", &[line]).await;
    assert_eq!(shop.quantities("LIGHT").await, (0, 210, -210));
    shop.assert_sound().await;
}

async fn the_audit_finds_an_uncounted_order_and_its_advice_repairs_it(world: World) {
    let shop = stock_shop(world).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    shop.create_order("LAMP", 1).await;
    let missed = shop.create_reservation("LAMP", 2).await;
    shop.assert_sound().await;
    // A cart from before a new SKU does not follow the switch.
    shop.edit_product("LAMP", json!({"sku": "LIGHT", "track_stock": true}))
        .ok()
        .await;
    let missed = shop.settle(&missed, "confirm").ok().await;

    let findings = stanchion_inventory::audit(&shop.world.catalog, &shop.world.stock, 10)
        .await
        .unwrap();
    assert_eq!(findings.len(), 1, "{findings:?}");
    assert_eq!(findings[0].breach, Breach::UncountedOrder);
    assert_eq!(missed["id"], findings[0].subject);
    assert!(findings[0].detail.contains("2 of LIGHT"), "{findings:?}");

    for track_stock in [false, true] {
        shop.edit_product("LIGHT", json!({"track_stock": track_stock}))
            .ok()
            .await;
    }
    assert_eq!(shop.quantities("LIGHT").await, (0, 3, -3));
    shop.assert_sound().await;
}

async fn two_encodings_of_a_sku_are_the_same_sku(world: World) {
    let shop = stock_shop(world).await;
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
    shop.amend(&held, json!({"lines": twice}))
        .invalid_at("/lines/1")
        .await;
    for query in [
        "products?sku",
        "variants?sku",
        "search?q",
        "availability?sku",
        "reservations?sku",
    ] {
        let page = shop.get(&format!("/v1/{query}={sku}")).await;
        assert!(page["items"][0].to_string().contains(composed), "{query}");
    }
}
