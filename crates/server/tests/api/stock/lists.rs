//! Lists of stock, movements and reservations.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_store::Backend;
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::shop::{one_line, stock_shop};
use crate::shop::Shop;
use crate::world::{World, merged, product};

on_both_databases! {
    reservations_are_filtered_by_location_and_by_an_untracked_sku
    stock_is_listed_by_availability_and_hides_inactive_products
    stock_is_searched_by_name_sku_and_barcode
    stock_is_sorted_and_filtered_at_each_location
    sizes_keep_their_order_across_pages
    movements_and_reservations_are_listed_newest_first
    several_skus_are_looked_up_at_once
    orders_are_listed_without_carts
    a_search_finds_parts_of_recent_and_open_references_and_whole_old_ones
}

async fn a_search_finds_parts_of_recent_and_open_references_and_whole_old_ones(world: World) {
    let is_sqlite = matches!(world.store.backend(), Backend::Sqlite(_));
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 9).await;
    for (reference, step) in [
        ("order-1003", Some("fulfill")),
        ("Order-10031", Some("confirm")),
        ("cart_1003", None),
        ("order-1004", Some("confirm")),
    ] {
        let body = json!({"lines": one_line("LAMP", 1), "reference": reference});
        let made = shop
            .post_once("/v1/reservations", None, body)
            .created()
            .await;
        if let Some(step) = step {
            let path = format!("/v1/reservations/{}", id_of(&made));
            shop.settle(&path, step).ok().await;
        }
    }
    let assert_finds = async |query: &str, expected: &[&str]| {
        let path = format!("/v1/reservations?{query}");
        let found = shop.list_field(&path, "reference").await;
        assert_eq!(found, json!(expected), "{query}");
    };
    assert_finds("q=1003", &["cart_1003", "Order-10031", "order-1003"]).await;
    assert_finds("q=ORDER-1003", &["Order-10031", "order-1003"]).await;
    assert_finds("q=1003&state=confirmed", &["Order-10031"]).await;
    assert_finds("q=1003&reference=order-1003", &["order-1003"]).await;
    assert_finds("q=_1", &["cart_1003"]).await;
    assert_finds("reference=ORDER-1003", &[]).await;

    shop.execute(if is_sqlite {
        "WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < 50000)
        INSERT INTO stanchion_stock_reservations (id, state, lines, created_at_us, expires_at_us, settled_at_us)
        SELECT unhex(printf('ee%030d', n)), 'expired', '[{}]', 1, 2, 2 FROM numbers"
    } else {
        r#"INSERT INTO stanchion_stock.reservations (id, state, lines, created_at, expires_at, settled_at)
        SELECT ('ee' || lpad(n::text, 30, '0'))::uuid, 'expired', '[{"sku": "LAMP", "quantity": 1}]',
            now(), now() + interval '1 hour', now()
        FROM generate_series(1, 50000) AS n"#
    })
    .await;
    assert_finds("q=1003", &["cart_1003", "Order-10031"]).await;
    assert_finds("q=ORDER-1003", &["Order-10031", "order-1003"]).await;
}

/// Checks the SKUs that each query lists.
async fn assert_lists(shop: &Shop, cases: &[(&str, &[&str])]) {
    for (query, skus) in cases {
        let listed = shop.list_field(&format!("/v1/stock?{query}"), "sku").await;
        assert_eq!(listed, json!(skus), "{query}");
    }
}

async fn stock_is_searched_by_name_sku_and_barcode(world: World) {
    let shop = stock_shop(world).await;
    let lamp = json!({"name": "Zoë’s 100% brass light", "slug": "light",
        "variants": [{"sku": "LAMP", "barcode": "036000291452", "options": {"Size": "M", "Watts": "40"}}]});
    let lamp = shop.edit_product("LAMP", lamp).ok().await;
    shop.edit_product("VASE", json!({"name": "Brass vase"}))
        .ok()
        .await;
    shop.edit_product("OLD", json!({"name": "Candle"}))
        .ok()
        .await;
    assert_lists(
        &shop,
        &[
            ("q=BRASS", &["LAMP", "VASE"]),
            ("q=light+zoe", &["LAMP"]),
            ("q=a+b+r+light+lamp", &["LAMP"]),
            ("q=ol", &["OLD"]),
            ("q=0291", &["LAMP"]),
            ("q=%25", &["LAMP"]),
            ("q=_", &[]),
            ("code=VASE", &["VASE"]),
            ("code=VAS", &[]),
            ("code=036000291452", &["LAMP"]),
            ("code=0036000291452", &["LAMP"]),
            ("sort=name", &["VASE", "OLD", "LAMP"]),
            ("status=archived", &["OLD"]),
        ],
    )
    .await;
    let item = shop.get("/v1/stock?code=LAMP").await["items"][0].take();
    let expected = json!({
        "product": {"id": lamp["id"], "slug": "light", "name": lamp["name"], "status": "active"},
        "variant_id": lamp["variants"][0]["id"], "options": {"Size": "M", "Watts": "40"}, "barcode": "036000291452",
    });
    assert_eq!(merged(item.clone(), &expected), item);
    assert_eq!(
        shop.get("/v1/stock?location=mars").await,
        json!({"items": [], "next_cursor": null, "unmatched_filters": [{"name": "location", "value": "mars"}]})
    );
    for query in ["q=%00", "sort=price"] {
        shop.request(Method::GET, &format!("/v1/stock?{query}"))
            .fetch()
            .refused(400, "bad-request")
            .await;
    }
    let page = shop.get("/v1/stock?limit=1").await;
    let other_order = format!(
        "/v1/stock?sort=name&cursor={}",
        page["next_cursor"].as_str().unwrap()
    );
    shop.request(Method::GET, &other_order)
        .fetch()
        .refused(400, "invalid-cursor")
        .await;

    let reader = Shop::with_scopes(shop.world, &[Scope::StockRead]).await;
    assert_lists(
        &reader,
        &[
            ("q=candle", &[]),
            ("code=OLD", &[]),
            ("status=archived", &[]),
        ],
    )
    .await;
    assert_eq!(reader.get("/v1/stock/OLD").await.get("product"), None);
}

async fn sizes_keep_their_order_across_pages(world: World) {
    let shop = stock_shop(world).await;
    for prefix in ["B", "A"] {
        let variants = ["S", "M", "L"].map(
            |size| json!({"sku": format!("{prefix}-{size}"), "options": {"Size": size}, "regular_price": 100}),
        );
        let tee = json!({"name": "Tee", "status": "active", "variants": variants});
        shop.request(Method::POST, "/v1/products")
            .json(&tee)
            .fetch()
            .created()
            .await;
    }
    let first = "/v1/stock?q=tee&sort=product&limit=2";
    let mut page = shop.get(first).await;
    let mut skus = Vec::new();
    loop {
        let items = page["items"].as_array().unwrap();
        skus.extend(items.iter().map(|item| item["sku"].clone()));
        let Some(cursor) = page["next_cursor"].as_str() else {
            break;
        };
        page = shop.get(&format!("{first}&cursor={cursor}")).await;
    }
    assert_eq!(skus, ["B-S", "B-M", "B-L", "A-S", "A-M", "A-L"]);
}

/// Spreads two products over two locations, stops counting the third, and adds bundles of different
/// sizes.
async fn fill_locations(shop: &Shop) {
    shop.send(Method::PUT, "/v1/locations/1-b", json!({"name": "Berlin"}))
        .created()
        .await;
    for (sku, units, moved) in [("LAMP", 9, 9), ("VASE", 20, 2)] {
        shop.receive(sku, units).await;
        let transfer = json!({"from": "default", "to": "1-b", "quantity": moved});
        shop.send(
            Method::POST,
            &format!("/v1/stock/{sku}/transfers"),
            transfer,
        )
        .ok()
        .await;
        shop.patch(
            &format!("/v1/stock/{sku}"),
            json!({"low_stock": 3, "backorder_limit": 1}),
        )
        .await;
    }
    shop.edit_product("OLD", json!({"track_stock": false, "status": "draft"}))
        .ok()
        .await;
    for (sku, quantity) in [("KIT-4", 4), ("KIT-10", 10), ("KIT-11", 11)] {
        let components = json!({"components": [{"sku": "LAMP", "quantity": quantity}, {"sku": "OLD", "quantity": 1}]});
        shop.create_product(merged(product(sku, "active"), &components))
            .await;
    }
}

async fn stock_is_sorted_and_filtered_at_each_location(world: World) {
    let shop = stock_shop(world).await;
    fill_locations(&shop).await;
    assert_lists(
        &shop,
        &[
            (
                "sort=available",
                &["KIT-10", "KIT-11", "KIT-4", "LAMP", "VASE", "OLD"],
            ),
            (
                "sort=-available",
                &["VASE", "LAMP", "KIT-4", "KIT-10", "KIT-11", "OLD"],
            ),
            ("state=in_stock", &["KIT-4", "LAMP", "OLD", "VASE"]),
            ("state=backorder", &["KIT-10"]),
            ("state=sold_out", &["KIT-11"]),
            ("state=low", &[]),
            ("location=1-b&sort=available", &["VASE", "LAMP"]),
            ("location=1-b&state=low", &["VASE"]),
            ("location=default&sort=-available", &["VASE", "LAMP", "OLD"]),
            ("location=default&state=backorder", &[]),
        ],
    )
    .await;
    for (query, levels) in [
        ("q=kit-", json!(["backorder", "sold_out", "in_stock"])),
        ("location=1-b", json!(["in_stock", "low"])),
    ] {
        assert_eq!(
            shop.list_field(&format!("/v1/stock?{query}"), "availability")
                .await,
            levels
        );
    }
}

async fn stock_is_listed_by_availability_and_hides_inactive_products(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 5).await;
    shop.receive("VASE", 5).await;
    let low = shop.request(Method::PATCH, "/v1/stock/VASE");
    low.json(&json!({"low_stock": 5})).fetch().ok().await;
    for (query, skus) in [
        ("", json!(["LAMP", "OLD", "VASE"])),
        ("state=low", json!(["VASE"])),
        ("state=sold_out", json!(["OLD"])),
    ] {
        assert_eq!(
            shop.list_field(&format!("/v1/stock?{query}"), "sku").await,
            skus
        );
    }
    let invalid = shop
        .request(Method::GET, "/v1/stock?state=gone")
        .fetch()
        .refused(400, "bad-request");
    assert_eq!(
        invalid.await["detail"],
        "`state` must be one of `sold_out`, `backorder`, `low`, `in_stock`"
    );
    let reader = Shop::with_scopes(shop.world, &[Scope::StockRead]).await;
    assert_eq!(
        reader.list_field("/v1/stock?", "sku").await,
        json!(["LAMP", "VASE"])
    );
}

async fn movements_and_reservations_are_listed_newest_first(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 5).await;
    shop.receive("VASE", 5).await;
    let mut made = Vec::new();
    for sku in ["LAMP", "VASE", "LAMP"] {
        made.push(shop.create_reservation(sku, 2).await);
    }
    shop.settle(&made[0], "fulfill").ok().await;

    let ledger = "/v1/stock/LAMP/movements?";
    assert_eq!(
        shop.list_field(ledger, "kind").await,
        json!(["fulfilled", "confirmed", "reserved", "reserved", "received"])
    );
    assert_eq!(
        shop.list_field(ledger, "on_hand_delta").await,
        json!([-2, 0, 0, 0, 5])
    );
    assert_eq!(
        shop.list_field(ledger, "confirmed_delta").await,
        json!([-2, 2, 0, 0, 0])
    );
    for (query, expected) in [
        ("", &[2, 1, 0][..]),
        ("state=held", &[2, 1]),
        ("state=fulfilled", &[0]),
        ("sku=LAMP", &[2, 0]),
        ("sku=LAMP&state=held", &[2]),
        ("sku=NONE", &[]),
    ] {
        let ids: Value = expected
            .iter()
            .map(|n| made[*n].rsplit('/').next())
            .collect();
        assert_eq!(
            shop.list_field(&format!("/v1/reservations?{query}"), "id")
                .await,
            ids,
            "{query}"
        );
    }
    // A new lifetime of the last reservation of a page does not move the cursor.
    let page = shop.get("/v1/reservations?state=held&limit=1").await;
    shop.amend(&made[2], json!({"ttl_seconds": 600})).ok().await;
    let cursor = page["next_cursor"].as_str().unwrap();
    let next = format!("/v1/reservations?state=held&cursor={cursor}");
    let next = shop.get(&next).await;
    assert_eq!(next["items"][0], shop.get(&made[1]).await);
    shop.request(Method::GET, "/v1/reservations?cursor=7")
        .fetch()
        .refused(400, "invalid-cursor")
        .await;
}

async fn reservations_are_filtered_by_location_and_by_an_untracked_sku(world: World) {
    let shop = stock_shop(world).await;
    shop.create_location("berlin", true).await;
    shop.adjust_at("LAMP", "berlin", 1).await;
    shop.create_order("LAMP", 1).await;
    shop.edit_product("LAMP", json!({"track_stock": false}))
        .ok()
        .await;
    shop.create_reservation("LAMP", 1).await;
    for (query, states) in [
        ("location=berlin", json!(["confirmed"])),
        ("location=default", json!([])),
        ("sku=LAMP", json!(["held", "confirmed"])),
    ] {
        let path = format!("/v1/reservations?{query}");
        assert_eq!(shop.list_field(&path, "state").await, states, "{query}");
    }
    let unknown = shop.get("/v1/reservations?location=berln").await;
    assert_eq!(unknown["items"], json!([]));
    assert_eq!(
        unknown["unmatched_filters"],
        json!([{"name": "location", "value": "berln"}])
    );
}

async fn several_skus_are_looked_up_at_once(world: World) {
    let shop = stock_shop(world).await;
    let reader = Shop::with_scopes(shop.world, &[Scope::StockRead]).await;
    let path = "/v1/stock?sku=OLD&sku=LAMP&sku=NONE&sku=LAMP";
    let page = reader.get(path).await;
    let lamp = reader.get("/v1/stock/LAMP").await;
    let archived = reader.get("/v1/stock/OLD").await;
    assert!(archived.get("product").is_none());
    assert_eq!(page["items"], json!([lamp, archived]));
    for more in ["state=low", "sort=name", "q=a", "sku=A&limit=1", "sku=%00"] {
        let path = format!("/v1/stock?sku=LAMP&{more}");
        reader
            .request(Method::GET, &path)
            .fetch()
            .refused(400, "bad-request")
            .await;
    }
}

async fn orders_are_listed_without_carts(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 9).await;
    let canceled = shop.create_order("LAMP", 1).await;
    let given_up = shop.create_reservation("LAMP", 1).await;
    for path in [&canceled, &given_up] {
        shop.settle(path, "release").ok().await;
    }
    shop.create_order("LAMP", 1).await;
    shop.create_reservation("LAMP", 1).await;
    for (query, states) in [
        ("paid=true", json!(["confirmed", "released"])),
        ("paid=true&state=released", json!(["released"])),
        ("paid=true&state=held", json!([])),
    ] {
        let path = format!("/v1/reservations?{query}");
        assert_eq!(shop.list_field(&path, "state").await, states, "{query}");
    }
}
