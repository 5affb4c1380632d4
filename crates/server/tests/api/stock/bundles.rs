//! Variants that consist of others.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};

use super::shop::{one_line, stock_shop};
use crate::world::{World, merged, product};

on_both_databases! {
    a_kit_follows_its_components
    a_six_pack_is_sold_out_with_five_cans
    a_kit_is_edited_renamed_and_deleted
    invalid_bundles_change_nothing
}

fn kit(sku: &str, components: &Value) -> Value {
    merged(
        product(sku, "active"),
        &json!({"slug": sku.to_lowercase(), "components": components}),
    )
}

async fn a_kit_follows_its_components(world: World) {
    let shop = stock_shop(world).await;
    shop.world.product(&shop.key, "SECRET", "draft").await;
    let components = json!([{"sku": "SECRET", "quantity": 1}, {"sku": "LAMP", "quantity": 2}]);
    let body = merged(kit("KIT", &components), &json!({"track_stock": false}));
    let made = shop
        .post_once("/v1/products", Some("kit"), body)
        .created()
        .await;
    let path = format!("/v1/products/{}", id_of(&made));
    let page = shop.get(&path).await;
    assert_eq!(page["variants"][0]["components"], components);
    shop.receive("LAMP", 3).await;
    shop.assert_availability("KIT", "sold_out").await;
    shop.edit_product("SECRET", json!({"track_stock": false}))
        .ok()
        .await;
    shop.assert_availability("KIT", "in_stock").await;
    assert_eq!(shop.quantities("KIT").await, (0, 0, 1));

    for public in [
        &path,
        "/v1/products",
        "/v1/products/kit",
        "/v1/variants",
        "/v1/search?q=KIT",
        "/v1/availability?sku=KIT",
    ] {
        let text = shop.visit(public).read_text().await;
        assert!(text.contains("KIT") && !text.contains("SECRET"), "{text}");
    }
    // A line that is not for sale does not hide the short one.
    for (other, quantity) in [("LAMP", 2), ("OLD", 1)] {
        let cart = json!([{"sku": "KIT", "quantity": 2}, {"sku": other, "quantity": quantity}]);
        let refused = shop
            .reserve(None, cart)
            .refused(409, "insufficient-stock")
            .await;
        assert_eq!(
            [
                &refused["lines"][0]["sku"],
                &refused["lines"][0]["component"]
            ],
            ["KIT", "LAMP"]
        );
    }
    shop.create_reservation("KIT", 1).await;
    let offer = shop.json("/v1/availability?sku=KIT").await;
    assert_eq!(
        offer["items"][0]["availability"], "sold_out",
        "one lamp is not enough"
    );
    assert_eq!(offer["items"][0]["components"], one_line("LAMP", 2));
    let last = shop.create_reservation("LAMP", 1).await;
    shop.assert_availability("KIT", "sold_out").await;
    shop.settle(&last, "release").ok().await;
    shop.receive("LAMP", 1).await;
    shop.assert_availability("KIT", "in_stock").await;
    shop.assert_sound().await;
}

async fn a_six_pack_is_sold_out_with_five_cans(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 7).await;
    shop.create_product(kit("PACK", &one_line("LAMP", 2))).await;
    shop.edit_product("PACK", json!({"components": one_line("LAMP", 6)}))
        .ok()
        .await;
    shop.assert_availability("PACK", "in_stock").await;

    // None of these steps changes the level of the component itself.
    let cart = shop.create_reservation("LAMP", 2).await;
    shop.assert_availability("PACK", "sold_out").await;
    shop.reserve(None, one_line("PACK", 1))
        .refused(409, "insufficient-stock")
        .await;
    shop.settle(&cart, "release").ok().await;
    shop.assert_availability("PACK", "in_stock").await;
    shop.amend("/v1/stock/LAMP", json!({"backorder_limit": 2}))
        .ok()
        .await;
    for level in ["backorder", "sold_out"] {
        shop.create_reservation("LAMP", 2).await;
        shop.assert_availability("PACK", level).await;
    }
    shop.assert_sound().await;
}

async fn a_kit_is_edited_renamed_and_deleted(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 4).await;
    shop.receive("VASE", 4).await;
    let made = shop.create_product(kit("KIT", &one_line("LAMP", 2))).await;
    let path = format!("/v1/products/{}", id_of(&made));
    let order = shop.create_reservation("KIT", 1).await;
    let set = json!({"sku": "SET", "components": one_line("VASE", 1)});
    let variants = [merged(made["variants"][0].clone(), &set)];
    let replacement = merged(made, &json!({"slug": "set", "variants": variants}));
    shop.overwrite(Method::PUT, &path)
        .json(&replacement)
        .fetch()
        .ok()
        .await;
    shop.settle(&order, "fulfill").ok().await;
    assert_eq!(
        [shop.quantities("LAMP").await, shop.quantities("VASE").await],
        [(2, 0, 2), (4, 0, 4)]
    );

    let before = shop.get(&path).await;
    shop.edit_product("VASE", json!({"sku": "URN"})).ok().await;
    let after = shop.get(&path).await;
    assert_eq!(after["variants"][0]["components"], one_line("URN", 1));
    assert_ne!(after["version"], before["version"]);
    let order = shop.create_reservation("SET", 4).await;
    shop.assert_availability("SET", "sold_out").await;
    shop.settle(&order, "release").ok().await;
    shop.assert_availability("SET", "in_stock").await;

    shop.amend(&path, json!({"components": null})).ok().await;
    shop.assert_availability("SET", "sold_out").await;
    shop.amend(&path, json!({"components": one_line("URN", 2)}))
        .ok()
        .await;
    for sku in ["SET", "URN"] {
        assert_eq!(
            shop.delete_product(sku).await.status(),
            StatusCode::NO_CONTENT
        );
    }
    shop.assert_sound().await;
}

async fn invalid_bundles_change_nothing(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("VASE", 1).await;
    shop.create_product(kit("KIT", &one_line("LAMP", 1_000)))
        .await;
    let state = async || [shop.get("/v1/products").await, shop.get("/v1/stock").await];
    let before = state().await;
    for (components, pointer) in [
        (one_line("SET", 1), "/components/0/sku"),
        (one_line("NONE", 1), "/components/0/sku"),
        (one_line("LAMP", 0), "/components/0/quantity"),
        (json!([{"sku": "LAMP"}]), "/components/0/quantity"),
    ] {
        shop.send(Method::POST, "/v1/products", kit("SET", &components))
            .invalid_at(pointer)
            .await;
    }
    let contains = |sku| json!({"components": one_line(sku, 1)});
    let nested = kit("SET", &one_line("KIT", 1));
    let limit = json!({"backorder_limit": 1});
    let delivery = json!({"delta": 1});
    for (response, reason) in [
        (
            shop.send(Method::POST, "/v1/products", nested).await,
            "nested_bundle",
        ),
        (
            shop.edit_product("VASE", contains("LAMP")).await,
            "has_units",
        ),
        (
            shop.edit_product("LAMP", contains("VASE")).await,
            "is_component",
        ),
        (shop.delete_product("LAMP").await, "is_component"),
        (
            shop.send(Method::POST, "/v1/stock/KIT/adjustments", delivery)
                .await,
            "is_bundle",
        ),
        (
            shop.send(Method::PATCH, "/v1/stock/KIT", limit).await,
            "is_bundle",
        ),
    ] {
        let problem = async { response }.refused(409, "bundle-conflict").await;
        assert_eq!(problem["reason"], reason);
    }
    shop.reserve(None, one_line("KIT", 1_000_000_000))
        .invalid_at("/lines")
        .await;
    assert_eq!(state().await, before);
    shop.assert_sound().await;
}
