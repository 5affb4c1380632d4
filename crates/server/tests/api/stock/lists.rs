//! Lists of stock, movements and reservations.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_web::auth::Scope;

use super::shop::Shop;
use crate::world::{Fetch as _, Pending as _};

on_both_databases! {
    stock_is_listed_by_availability_and_hides_inactive_products
    movements_and_reservations_are_listed_newest_first
}

async fn stock_is_listed_by_availability_and_hides_inactive_products(shop: Shop) {
    shop.receive("LAMP", 5).await;
    shop.receive("VASE", 5).await;
    let low = shop.world.request(Method::PATCH, "/v1/stock/VASE");
    low.bearer_auth(&shop.key)
        .json(&json!({"low_stock": 5}))
        .fetch()
        .ok()
        .await;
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
    let invalid = shop.get("/v1/stock?state=gone").refused(400, "bad-request");
    assert_eq!(
        invalid.await["detail"],
        "`state` must be one of `sold_out`, `backorder`, `low`, `in_stock`"
    );
    let key = shop.world.key(&[Scope::StockRead]).await;
    let reader = Shop { key, ..shop };
    assert_eq!(
        reader.list_field("/v1/stock?", "sku").await,
        json!(["LAMP", "VASE"])
    );
}

async fn movements_and_reservations_are_listed_newest_first(shop: Shop) {
    shop.receive("LAMP", 5).await;
    shop.receive("VASE", 5).await;
    let mut made = Vec::new();
    for sku in ["LAMP", "VASE", "LAMP"] {
        made.push(shop.create_reservation(sku, 2).await);
    }
    shop.settle(&made[0], "commit").ok().await;

    let ledger = "/v1/stock/LAMP/movements?";
    assert_eq!(
        shop.list_field(ledger, "kind").await,
        json!(["committed", "reserved", "reserved", "received"])
    );
    assert_eq!(
        shop.list_field(ledger, "on_hand_delta").await,
        json!([-2, 0, 0, 5])
    );
    for (query, expected) in [
        ("", &[2, 1, 0][..]),
        ("state=held", &[2, 1]),
        ("state=committed", &[0]),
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
    let page = shop.get("/v1/reservations?state=held&limit=1").ok().await;
    shop.patch(&made[2], json!({"ttl_seconds": 600})).ok().await;
    let cursor = page["next_cursor"].as_str().unwrap();
    let next = format!("/v1/reservations?state=held&cursor={cursor}");
    let next = shop.get(&next).ok().await;
    assert_eq!(next["items"][0], shop.get(&made[1]).ok().await);
    shop.get("/v1/reservations?cursor=7")
        .refused(400, "invalid-cursor")
        .await;
}
