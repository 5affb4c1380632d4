//! What may be sold, asked and deleted, and how shortages are found.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, eventually, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::shop::{one_line, stock_shop};
use crate::shop::Shop;
use crate::world::{SOON, World, header, merged, product};

on_both_databases! {
    a_kit_is_not_for_sale_while_a_part_is_archived
    availability_is_checked_for_a_quantity
    writing_off_units_needs_the_scope_for_stock
    a_bundle_or_an_untracked_product_stays_until_its_orders_ship
    a_save_renames_an_order_and_accepts_a_short_count
    lists_and_the_feed_show_shortages_backorders_and_unsellable_units
}

/// Creates an active product whose slug is its SKU in lowercase.
async fn create(shop: &Shop, sku: &str, fields: Value) -> Value {
    let body = merged(product(sku, "active"), &json!({"slug": sku.to_lowercase()}));
    let body = merged(body, &fields);
    shop.create_product(body).await
}

/// Reserves and confirms units, and returns the path of the order.
async fn order(shop: &Shop, sku: &str, quantity: i64) -> String {
    let path = shop.create_reservation(sku, quantity).await;
    let confirm = format!("{path}/confirm");
    shop.send(Method::POST, &confirm, json!({})).ok().await;
    path
}

async fn ship(shop: &Shop, order: &str) {
    let fulfill = format!("{order}/fulfill");
    shop.post_once(&fulfill, Some(order), json!({})).ok().await;
}

/// Books a damaged unit at a location that is not sellable.
async fn receive_damaged(shop: &Shop, sku: &str) {
    let location = json!({"name": "Damaged", "sellable": false});
    shop.send(Method::PUT, "/v1/locations/damaged", location)
        .created()
        .await;
    let path = format!("/v1/stock/{sku}/adjustments");
    shop.send(
        Method::POST,
        &path,
        json!({"delta": 1, "location": "damaged"}),
    )
    .ok()
    .await;
}

async fn a_kit_is_not_for_sale_while_a_part_is_archived(world: World) {
    let shop = stock_shop(world).await;
    create(&shop, "KIT", json!({"components": one_line("LAMP", 1)})).await;
    shop.receive("LAMP", 9).await;
    let cart = shop.create_reservation("KIT", 1).await;
    let brief = json!({"lines": one_line("KIT", 1), "ttl_seconds": 1});
    let late = shop
        .send(Method::POST, "/v1/reservations", brief)
        .created()
        .await;
    let late = format!("/v1/reservations/{}", id_of(&late));
    shop.assert_availability("KIT", "in_stock").await;

    shop.edit_product("LAMP", json!({"status": "archived"}))
        .ok()
        .await;
    shop.assert_availability("KIT", "sold_out").await;
    assert_eq!(shop.quantities("KIT").await, (0, 0, 0));
    // The lifetime is longer than the time for which a status is cached.
    eventually("the cart expires", SOON, || async {
        shop.world.stock.expire_due(10).await.unwrap();
        shop.get(&late).await["state"] == "expired"
    })
    .await;
    let pay_late = format!("{late}/confirm");
    for response in [
        shop.reserve(None, one_line("KIT", 1)).await,
        shop.amend(&cart, json!({"lines": one_line("KIT", 2)}))
            .await,
        shop.send(Method::POST, &pay_late, json!({})).await,
    ] {
        let problem = async { response }.refused(409, "insufficient-stock").await;
        assert_eq!(problem["lines"][0]["reason"], "not_for_sale");
    }

    shop.edit_product("LAMP", json!({"status": "draft"}))
        .ok()
        .await;
    shop.send(Method::POST, &pay_late, json!({})).ok().await;
    shop.create_reservation("KIT", 1).await;
    shop.assert_availability("KIT", "in_stock").await;
}

async fn availability_is_checked_for_a_quantity(world: World) {
    let shop = stock_shop(world).await;
    create(&shop, "FIVE", json!({"components": one_line("LAMP", 5)})).await;
    create(&shop, "DOZEN", json!({"components": one_line("LAMP", 12)})).await;
    shop.receive("LAMP", 9).await;
    shop.receive("OLD", 1).await;
    shop.patch("/v1/stock/VASE", json!({"backorder_limit": 11}))
        .await;
    let path = |query: &str| format!("/v1/availability?{query}");
    let public = |query: &str| shop.visit(&path(query)).fetch();
    let verdicts = |offers: Value| -> Value {
        let items = offers["items"].as_array().unwrap().iter();
        items.map(|item| item["can_order"].clone()).collect()
    };
    for (query, expected) in [
        ("sku=LAMP", json!([null])),
        (
            "sku=LAMP&quantity=9&sku=LAMP&quantity=10",
            json!([true, false]),
        ),
        (
            "sku=NONE&sku=OLD&sku=LAMP&quantity=10&quantity=10&quantity=1",
            json!([true]),
        ),
        (
            "sku=FIVE&quantity=1&sku=FIVE&quantity=2",
            json!([true, false]),
        ),
        (
            "sku=DOZEN&quantity=1&sku=VASE&quantity=10",
            json!([false, true]),
        ),
    ] {
        assert_eq!(verdicts(public(query).ok().await), expected, "{query}");
    }
    let response = public("sku=LAMP&quantity=1").await;
    assert_eq!(header(&response, "cache-control"), "private, no-cache");

    let large = "sku=VASE&quantity=11&sku=FIVE&quantity=3&sku=LAMP&quantity=1&sku=OLD&quantity=1";
    let problem = public(large).refused(403, "forbidden").await;
    assert_eq!(problem["skus"], json!(["VASE", "FIVE"]));
    assert_eq!(
        verdicts(shop.get(&path(large)).await),
        json!([true, false, true, false])
    );
    for query in [
        "sku=LAMP&quantity=0",
        "sku=LAMP&quantity=two",
        "sku=LAMP&quantity=1000000001",
        "sku=LAMP&sku=VASE&quantity=1",
    ] {
        public(query).refused(400, "bad-request").await;
    }
}

async fn writing_off_units_needs_the_scope_for_stock(world: World) {
    let shop = stock_shop(world).await;
    let cup = create(&shop, "CUP", json!({})).await;
    receive_damaged(&shop, "CUP").await;
    shop.receive("LAMP", 30).await;
    // Units without a product, as another application can leave them.
    let leftover = stanchion_stock::Adjust {
        sku: "LEFT".to_owned(),
        delta: 4,
        ..Default::default()
    };
    shop.world.stock.adjust(leftover, None).await.unwrap();
    let writer = shop.client;
    let editor = Shop::with_scopes(shop.world, &[Scope::CatalogWrite, Scope::StockRead]).await;
    let mug = json!({"sku": "MUG", "regular_price": 900});
    let replace = json!({"remove_variants": [cup["variants"][0]["id"]], "variants": [mug]});
    for (response, sku) in [
        (editor.delete_product("LAMP").await, "LAMP"),
        (editor.delete_product("CUP").await, "CUP"),
        (editor.edit_product("CUP", replace).await, "CUP"),
        (
            editor.edit_product("VASE", json!({"sku": "LEFT"})).await,
            "LEFT",
        ),
    ] {
        let problem = async { response }.refused(403, "forbidden").await;
        assert_eq!([&problem["scope"], &problem["sku"]], ["stock:write", sku]);
    }
    assert_eq!(editor.get("/v1/stock/CUP").await["unsellable"], 1);
    editor
        .edit_product("LAMP", json!({"sku": "LIGHT"}))
        .ok()
        .await;
    assert_eq!(editor.quantities("LIGHT").await, (30, 0, 30));
    assert_eq!(
        editor.delete_product("OLD").await.status(),
        StatusCode::NO_CONTENT
    );

    let shop = Shop {
        client: writer,
        ..editor
    };
    shop.edit_product("VASE", json!({"sku": "LEFT"})).ok().await;
    assert_eq!(
        shop.delete_product("CUP").await.status(),
        StatusCode::NO_CONTENT
    );
    shop.assert_sound().await;
}

async fn a_bundle_or_an_untracked_product_stays_until_its_orders_ship(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 1).await;
    for (sku, fields) in [
        ("KIT", json!({"components": one_line("LAMP", 1)})),
        ("CARD", json!({"track_stock": false})),
    ] {
        let made = create(&shop, sku, fields).await;
        let order = order(&shop, sku, 1).await;
        let renamed = format!("{sku}-2");
        shop.edit_product(sku, json!({"sku": renamed})).ok().await;
        let other = json!({"sku": "OTHER", "regular_price": 900});
        let replace = json!({"remove_variants": [made["variants"][0]["id"]], "variants": [other]});
        for response in [
            shop.delete_product(&renamed).await,
            shop.edit_product(&renamed, replace).await,
        ] {
            let problem = async { response }.refused(409, "stock-unshipped").await;
            assert_eq!(problem["sku"], renamed);
        }
        ship(&shop, &order).await;
        assert_eq!(
            shop.delete_product(&renamed).await.status(),
            StatusCode::NO_CONTENT
        );
    }
    shop.assert_sound().await;
}

async fn a_save_renames_an_order_and_accepts_a_short_count(world: World) {
    let shop = stock_shop(world).await;
    let cup = create(&shop, "CUP", json!({})).await;
    shop.receive("CUP", 5).await;
    let order = order(&shop, "CUP", 3).await;
    let save = |on_hand: i64| {
        let stock = json!({"on_hand": on_hand, "expected": 5});
        let variant = json!({"id": cup["variants"][0]["id"], "sku": "MUG", "stock": stock});
        let request = shop.request(Method::PUT, "/v1/products/cup");
        let request = request.header("if-match", "*");
        request.json(&json!({"variants": [variant]})).fetch()
    };
    save(-1).invalid_at("/variants/0/stock/on_hand").await;
    save(2).ok().await;
    assert_eq!(shop.quantities("MUG").await, (2, 3, -1));
    assert_eq!(shop.get(&order).await["lines"][0]["sku"], "MUG");
    shop.receive("MUG", 1).await;
    ship(&shop, &order).await;
    assert_eq!(shop.quantities("MUG").await, (0, 0, 0));
    shop.assert_sound().await;
}

async fn lists_and_the_feed_show_shortages_backorders_and_unsellable_units(world: World) {
    let shop = stock_shop(world).await;
    let reader = shop
        .world
        .key(&[Scope::ChangesRead, Scope::StockRead])
        .await;
    let now = shop.get_as(&reader, "/v1/changes?after=now");
    let now = now.fetch().ok().await;
    receive_damaged(&shop, "OLD").await;
    shop.patch("/v1/stock/VASE", json!({"backorder_limit": 2}))
        .await;
    order(&shop, "VASE", 1).await;
    shop.receive("LAMP", 2).await;
    order(&shop, "LAMP", 2).await;
    shop.receive("LAMP", -1).await;
    let listed = async |query: &str| shop.list_field(&format!("/v1/stock?{query}"), "sku").await;
    for (query, skus) in [
        ("short=true", json!(["LAMP"])),
        ("short=true&code=VASE", json!([])),
        ("state=backorder", json!(["VASE"])),
        ("location=default", json!(["LAMP", "OLD", "VASE"])),
        ("location=default&state=backorder", json!([])),
        ("location=damaged&state=sold_out", json!(["OLD"])),
    ] {
        assert_eq!(listed(query).await, skus, "{query}");
    }
    order(&shop, "VASE", 1).await;
    assert_eq!(listed("state=backorder").await, json!([]));
    shop.receive("LAMP", 1).await;
    assert_eq!(listed("short=true").await, json!([]));

    let after = now["next_cursor"].as_str().unwrap();
    let feed = format!("/v1/changes?topic=shortage&after={after}");
    let changes = shop.get_as(&reader, &feed).fetch().ok().await;
    assert_eq!(changes["items"].as_array().map(Vec::len), Some(1));
    assert_eq!(changes["items"][0]["key"], "LAMP");
    let key = shop.world.key(&[Scope::ChangesRead]).await;
    shop.get_as(&key, &feed)
        .fetch()
        .refused(403, "forbidden")
        .await;
}
