//! The stock of a variant when its SKU changes or it is deleted, on both databases.

use futures_util::future::join_all;
use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases, problem};
use stanchion_web::auth::Scope;

use crate::shop::Shop;
use crate::world::{World, product};

/// Sells the product `OLD`, of which 10 units are on hand. Also returns its path.
async fn shop_with_product(world: World) -> (Shop, String) {
    let scopes = [Scope::CatalogWrite, Scope::StockRead, Scope::StockWrite];
    let shop = Shop::with_scopes(world, &scopes).await;
    let created = shop.create_product(product("OLD", "active")).await;
    let delivery = json!({"delta": 10});
    shop.send(Method::POST, "/v1/stock/OLD/adjustments", delivery)
        .ok()
        .await;
    (shop, format!("/v1/products/{}", id_of(&created)))
}

async fn rename(shop: &Shop, path: &str, sku: &str) -> Response {
    shop.send(Method::PATCH, path, json!({"sku": sku})).await
}

async fn reserve(shop: &Shop, sku: &str) -> Response {
    let lines = json!({"lines": [{"sku": sku, "quantity": 1}], "ttl_seconds": 600});
    let request = shop.request(Method::POST, "/v1/reservations");
    request.json(&lines).fetch().await
}

async fn release(shop: &Shop, reservation: &Value) {
    let path = format!("/v1/reservations/{}/release", id_of(reservation));
    shop.send(Method::POST, &path, json!({})).ok().await;
}

/// The fields `on_hand` and `low_stock` of a SKU; `None` if no variant has it.
async fn read_stock(shop: &Shop, sku: &str) -> Option<(i64, i64)> {
    let response = shop
        .request(Method::GET, &format!("/v1/stock/{sku}"))
        .fetch()
        .await;
    if response.status() == StatusCode::NOT_FOUND {
        return None;
    }
    let stock: Value = response.json().await.unwrap();
    let of = |name: &str| stock[name].as_i64().unwrap();
    Some((of("on_hand"), of("low_stock")))
}

on_both_databases! {
    the_stock_moves_to_the_new_sku
    a_sku_does_not_change_while_units_are_reserved
    the_stock_of_a_deleted_product_is_written_off
    no_unit_is_lost_if_a_sku_changes_during_reservations
}

async fn the_stock_moves_to_the_new_sku(world: World) {
    let (shop, path) = shop_with_product(world).await;
    let threshold = json!({"low_stock": 3});
    let set = shop.send(Method::PATCH, "/v1/stock/OLD", threshold);
    assert_eq!(set.await.status(), StatusCode::OK);
    assert_eq!(
        rename(&shop, &path, "NEW").ok().await["variants"][0]["sku"],
        "NEW"
    );
    assert_eq!(read_stock(&shop, "NEW").await, Some((10, 3)));
    assert_eq!(read_stock(&shop, "OLD").await, None);
    assert_eq!(reserve(&shop, "NEW").await.status(), StatusCode::CREATED);
    // The next product with the old SKU has no stock to sell.
    shop.world.product(&shop.key, "OLD", "active").await;
    let refused = reserve(&shop, "OLD").await;
    problem(refused, "insufficient-stock").await;
    assert_eq!(read_stock(&shop, "OLD").await, Some((0, 0)));
    // A replacement with the same SKU changes no stock.
    let same = product("NEW", "active");
    shop.send(Method::PUT, &path, same).ok().await;
    assert_eq!(read_stock(&shop, "NEW").await, Some((10, 3)));
    shop.assert_sound().await;
}

async fn a_sku_does_not_change_while_units_are_reserved(world: World) {
    let (shop, path) = shop_with_product(world).await;
    let made: Value = reserve(&shop, "OLD").await.json().await.unwrap();
    let replacement = product("NEW", "active");
    for (method, body) in [
        (Method::PATCH, json!({"sku": "NEW"})),
        (Method::PUT, replacement),
        (Method::DELETE, json!({})),
    ] {
        let response = shop.send(method, &path, body);
        let refused = response.refused(409, "stock-reserved").await;
        assert_eq!(refused["sku"], "OLD");
        assert_eq!(refused["held"], 1);
        assert_eq!(refused["reserved_until"], made["expires_at"]);
    }
    // Other changes are possible.
    let renamed = shop.send(Method::PATCH, &path, json!({"name": "Lamp"}));
    assert_eq!(renamed.await.status(), StatusCode::OK);
    assert_eq!(read_stock(&shop, "OLD").await, Some((10, 0)));
    release(&shop, &made).await;
    assert_eq!(rename(&shop, &path, "NEW").await.status(), StatusCode::OK);
    assert_eq!(read_stock(&shop, "NEW").await, Some((10, 0)));
    shop.assert_sound().await;
}

async fn the_stock_of_a_deleted_product_is_written_off(world: World) {
    let (shop, path) = shop_with_product(world).await;
    let deleted = shop.send(Method::DELETE, &path, json!({})).await;
    assert_eq!(deleted.status(), StatusCode::NO_CONTENT);
    assert_eq!(read_stock(&shop, "OLD").await, None);
    shop.world.product(&shop.key, "OLD", "active").await;
    assert_eq!(read_stock(&shop, "OLD").await, Some((0, 0)));
    shop.assert_sound().await;
}

async fn no_unit_is_lost_if_a_sku_changes_during_reservations(world: World) {
    let (shop, path) = shop_with_product(world).await;
    for (from, to) in [("OLD", "A"), ("A", "B"), ("B", "C")] {
        let reservations = join_all((0..8).map(|_| reserve(&shop, from)));
        let (renamed, reservations) = tokio::join!(rename(&shop, &path, to), reservations);
        let is_renamed = renamed.status() == StatusCode::OK;
        let mut reserved = 0;
        for response in reservations {
            if response.status() == StatusCode::CREATED {
                reserved += 1;
                release(&shop, &response.json().await.unwrap()).await;
            }
        }
        assert!(is_renamed || reserved > 0, "{:?}", renamed.text().await);
        if !is_renamed {
            assert_eq!(read_stock(&shop, from).await, Some((10, 0)));
            assert_eq!(rename(&shop, &path, to).await.status(), StatusCode::OK);
        }
        assert_eq!(read_stock(&shop, to).await, Some((10, 0)));
        assert_eq!(read_stock(&shop, from).await, None);
    }
    shop.assert_sound().await;
}
