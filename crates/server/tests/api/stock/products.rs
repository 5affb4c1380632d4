//! How a variant's SKU and its `track_stock` field affect its stock.

use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use stanchion_stock::Breach;
use stanchion_store::query::Query;
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::shop::{one_line, stock_shop};
use crate::world::World;

on_both_databases! {
    an_untracked_product_is_always_available
    units_that_were_sold_untracked_are_not_sold_again
    a_cart_takes_the_units_of_a_variant_that_was_renamed_and_tracked
    a_cart_cannot_buy_an_untracked_variant_that_was_deleted
    lines_get_the_components_of_an_untracked_variant_that_becomes_a_bundle
    units_that_shipped_untracked_keep_the_rest_off_sale_until_a_count
    undoing_a_count_does_not_bring_back_units_that_shipped_untracked
    a_count_after_the_last_untracked_shipment_is_kept
    a_transfer_does_not_put_units_that_shipped_untracked_on_sale
    a_location_that_was_stocked_after_tracking_came_back_keeps_its_units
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
    shop.edit_product("LIGHT", json!({"track_stock": false}))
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

async fn a_cart_takes_the_units_of_a_variant_that_was_renamed_and_tracked(world: World) {
    let shop = stock_shop(world).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    let late = shop.create_reservation("LAMP", 1).await;
    let till = shop.create_reservation("LAMP", 1).await;
    let mixed = shop.create_reservation("LAMP", 1).await;
    let tracked = json!({"sku": "LIGHT", "track_stock": true, "stock": {"on_hand": 4}});
    shop.edit_product("LAMP", tracked).ok().await;

    let parcel = json!({"lines": one_line("LAMP", 1)});
    let sold = shop
        .post_once(&format!("{till}/fulfill"), Some("till"), parcel)
        .ok()
        .await;
    assert_eq!(sold["lines"][0]["sku"], "LIGHT");
    assert_eq!(sold["totals"][0]["sku"], "LAMP");
    assert_eq!(shop.quantities("LIGHT").await, (3, 0, 3));

    let both = json!({"lines": [{"sku": "LAMP", "quantity": 1}, {"sku": "LIGHT", "quantity": 2}]});
    shop.amend(&mixed, both.clone()).ok().await;
    shop.post_once(&format!("{mixed}/confirm"), None, both)
        .ok()
        .await;
    assert_eq!(shop.quantities("LIGHT").await, (3, 3, 0));

    let refused = shop
        .settle(&late, "confirm")
        .refused(409, "insufficient-stock")
        .await;
    assert_eq!(refused["lines"][0]["sku"], "LAMP");
    assert_eq!(shop.get(&late).await["lines"][0]["sku"], "LAMP");

    let reduced = shop
        .amend(
            &mixed,
            json!({"lines": [{"sku": "LIGHT", "ordered_as": "LIGHT", "quantity": 2}]}),
        )
        .ok()
        .await;
    assert_eq!(reduced["totals"][0]["canceled"], 1);
    assert_eq!(reduced["totals"][1]["canceled"], 0);
    shop.settle(&late, "confirm").ok().await;
    assert_eq!(shop.quantities("LIGHT").await, (3, 3, 0));
    shop.assert_sound().await;
}

async fn a_cart_cannot_buy_an_untracked_variant_that_was_deleted(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("VASE", 1).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    let restored = shop.create_reservation("LAMP", 1).await;
    let mixed = shop.create_reservation("LAMP", 1).await;
    let both = json!({"lines": [{"sku": "LAMP", "quantity": 1}, {"sku": "VASE", "quantity": 1}]});
    shop.amend(&mixed, both).ok().await;
    let deletion = shop.delete_for_undo("LAMP").await;
    shop.restore(&deletion, false).await;
    shop.settle(&restored, "fulfill").ok().await;

    shop.delete_for_undo("LAMP").await;
    let refused = shop
        .settle(&mixed, "confirm")
        .refused(409, "insufficient-stock")
        .await;
    assert_eq!(refused["lines"].as_array().unwrap().len(), 1);
    assert_eq!(refused["lines"][0]["sku"], "LAMP");
    assert_eq!(refused["lines"][0]["available"], 0);
    let rest = json!({"lines": one_line("VASE", 1)});
    shop.post_once(&format!("{mixed}/confirm"), None, rest)
        .ok()
        .await;
    shop.assert_sound().await;
}

async fn lines_get_the_components_of_an_untracked_variant_that_becomes_a_bundle(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("VASE", 9).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    let order = shop.create_order("LAMP", 3).await;
    let parcel = json!({"lines": one_line("LAMP", 1)});
    shop.post_once(&format!("{order}/fulfill"), Some("first"), parcel)
        .ok()
        .await;
    let first_cart = shop.create_reservation("LAMP", 2).await;
    let second_cart = shop.create_reservation("LAMP", 1).await;

    let bundle = json!({"sku": "PAIR", "components": one_line("VASE", 2)});
    shop.edit_product("LAMP", bundle).ok().await;
    assert_eq!(shop.quantities("VASE").await, (9, 4, 5));
    shop.settle(&first_cart, "confirm").ok().await;
    let refused = shop
        .settle(&second_cart, "confirm")
        .refused(409, "insufficient-stock")
        .await;
    assert_eq!(refused["lines"][0]["component"], "VASE");
    shop.settle(&order, "fulfill").ok().await;
    assert_eq!(shop.quantities("VASE").await, (5, 4, 1));
    shop.assert_sound().await;
}

async fn units_that_shipped_untracked_keep_the_rest_off_sale_until_a_count(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 3).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    let mistake = shop.last_action().await;
    let before_shipment = shop.world.stock.now().await.unwrap();
    let order = shop.create_order("LAMP", 2).await;
    shop.settle(&order, "fulfill").ok().await;
    let after_shipment = shop.world.stock.now().await.unwrap();

    shop.restore(&mistake, false).await;
    assert_eq!(shop.quantities("LAMP").await, (0, 0, 0));
    shop.count(json!({"sku": "LAMP", "on_hand": 3, "counted_at": before_shipment}))
        .await;
    assert_eq!(shop.quantities("LAMP").await, (0, 0, 0));
    let counted_at = after_shipment.saturating_add(Duration::from_micros(1));
    shop.count(json!({"sku": "LAMP", "on_hand": 1, "counted_at": counted_at}))
        .await;
    assert_eq!(shop.quantities("LAMP").await, (1, 0, 1));

    // Nothing ships this time.
    for track_stock in [false, true] {
        shop.edit_product("LAMP", json!({"track_stock": track_stock}))
            .ok()
            .await;
    }
    assert_eq!(shop.quantities("LAMP").await, (1, 0, 1));
    shop.assert_sound().await;
}

async fn undoing_a_count_does_not_bring_back_units_that_shipped_untracked(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 3).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    let order = shop.create_order("LAMP", 2).await;
    shop.settle(&order, "fulfill").ok().await;
    let typo = json!({"stock": {"on_hand": 50, "expected": 3}});
    shop.edit_product("LAMP", typo).ok().await;
    let mistake = shop.last_action().await;
    shop.edit_product("LAMP", json!({"track_stock": true}))
        .ok()
        .await;
    assert_eq!(shop.quantities("LAMP").await, (50, 0, 50));

    shop.restore(&mistake, true).await;
    assert_eq!(shop.quantities("LAMP").await, (0, 0, 0));
    shop.assert_sound().await;
}

async fn a_count_after_the_last_untracked_shipment_is_kept(world: World) {
    let shop = stock_shop(world).await;
    for code in ["berlin", "paris"] {
        shop.create_location(code, true).await;
        shop.adjust_at("LAMP", code, 10).await;
    }
    shop.receive("LAMP", 10).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    let order = shop.create_order("LAMP", 2).await;
    shop.settle(&order, "fulfill").ok().await;
    shop.count(json!({"sku": "LAMP", "location": "berlin", "on_hand": 10}))
        .await;

    let paris = json!({"location": "paris", "on_hand": 9, "expected": 10});
    let tracked = json!({"sku": "LIGHT", "track_stock": true, "stock": paris});
    shop.edit_product("LAMP", tracked).ok().await;
    assert_eq!(shop.quantities("LIGHT").await, (19, 0, 19));
    shop.assert_sound().await;
}

async fn a_transfer_does_not_put_units_that_shipped_untracked_on_sale(world: World) {
    let shop = stock_shop(world).await;
    shop.create_location("berlin", true).await;
    shop.receive("LAMP", 3).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    let order = shop.create_order("LAMP", 2).await;
    shop.settle(&order, "fulfill").ok().await;
    shop.count(json!({"sku": "LAMP", "location": "berlin", "on_hand": 0}))
        .await;
    let all = json!({"from": "default", "to": "berlin", "quantity": 3});
    shop.post_once("/v1/stock/LAMP/transfers", None, all)
        .ok()
        .await;
    shop.edit_product("LAMP", json!({"sku": "LIGHT", "track_stock": true}))
        .ok()
        .await;
    assert_eq!(shop.quantities("LIGHT").await, (0, 0, 0));

    // A transfer of counted units leaves them on sale.
    shop.count(json!({"sku": "LIGHT", "location": "berlin", "on_hand": 1}))
        .await;
    let back = json!({"from": "berlin", "to": "default", "quantity": 1});
    shop.post_once("/v1/stock/LIGHT/transfers", None, back)
        .ok()
        .await;
    for track_stock in [false, true] {
        shop.edit_product("LIGHT", json!({"track_stock": track_stock}))
            .ok()
            .await;
    }
    assert_eq!(shop.quantities("LIGHT").await, (1, 0, 1));
    shop.assert_sound().await;
}

async fn a_location_that_was_stocked_after_tracking_came_back_keeps_its_units(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 3).await;
    let toggle = async |sku: &str, shipped: i64| {
        shop.edit_product(sku, json!({"track_stock": false}))
            .ok()
            .await;
        if shipped > 0 {
            let order = shop.create_order(sku, shipped).await;
            shop.settle(&order, "fulfill").ok().await;
        }
        shop.edit_product(sku, json!({"track_stock": true}))
            .ok()
            .await;
    };
    toggle("LAMP", 2).await;
    shop.create_location("berlin", true).await;
    shop.adjust_at("LAMP", "berlin", 10).await;
    toggle("LAMP", 0).await;
    assert_eq!(shop.quantities("LAMP").await, (10, 0, 10));

    let typo = json!({"location": "berlin", "on_hand": 50, "expected": 10});
    shop.edit_product("LAMP", json!({"stock": typo})).ok().await;
    shop.restore(&shop.last_action().await, true).await;
    assert_eq!(shop.quantities("LAMP").await, (10, 0, 10));

    toggle("LAMP", 1).await;
    assert_eq!(shop.quantities("LAMP").await, (0, 0, 0));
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
    let missed = shop.create_order("LAMP", 2).await;
    shop.edit_product("LAMP", json!({"sku": "LIGHT"}))
        .ok()
        .await;
    shop.assert_sound().await;
    let by_hand = "UPDATE stanchion_catalog.variants SET track_stock = true WHERE sku = 'LIGHT'";
    Query::new("by_hand", by_hand)
        .execute(&shop.world.host.store)
        .await
        .unwrap();
    let missed = shop.get(&missed).await;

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
    assert_eq!(shop.quantities("LIGHT").await, (0, 2, -2));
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
