//! The stock of a variant when its SKU changes or it is deleted, on both databases.

use futures_util::future::join_all;
use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, FromWorld, Pending as _, World, id_of, problem};

/// A server with the product `OLD`, of which 10 units are on hand.
struct Shop {
    world: World,
    key: String,
    path: String,
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let scopes = [Scope::CatalogWrite, Scope::StockRead, Scope::StockWrite];
        let key = world.key(&scopes).await;
        let (product, _) = world.product(&key, "OLD", "active").await;
        let path = format!("/v1/products/{}", id_of(&product));
        let shop = Self { world, key, path };
        let path = "/v1/stock/OLD/adjustments";
        let delivery = json!({"delta": 10});
        shop.send(Method::POST, path, delivery).ok().await;
        shop
    }
}

impl Shop {
    async fn send(&self, method: Method, path: &str, body: Value) -> Response {
        let request = self.world.overwrite(method, path).bearer_auth(&self.key);
        request.json(&body).fetch().await
    }

    async fn rename(&self, sku: &str) -> Response {
        self.send(Method::PATCH, &self.path, json!({"sku": sku}))
            .await
    }

    async fn reserve(&self, sku: &str) -> Response {
        let lines = json!({"lines": [{"sku": sku, "quantity": 1}], "ttl_seconds": 600});
        let request = self.world.post_as(&self.key, "/v1/reservations");
        request.json(&lines).fetch().await
    }

    async fn release(&self, reservation: &Value) {
        let path = format!("/v1/reservations/{}/release", id_of(reservation));
        self.send(Method::POST, &path, json!({})).ok().await;
    }

    /// The fields `on_hand` and `low_stock` of a SKU; `None` if no variant has it.
    async fn stock(&self, sku: &str) -> Option<(i64, i64)> {
        let request = self.world.get(&format!("/v1/stock/{sku}"));
        let response = request.bearer_auth(&self.key).fetch().await;
        if response.status() == StatusCode::NOT_FOUND {
            return None;
        }
        let stock: Value = response.json().await.unwrap();
        let of = |name: &str| stock[name].as_i64().unwrap();
        Some((of("on_hand"), of("low_stock")))
    }

    async fn assert_sound(&self) {
        assert_eq!(self.world.stock.audit(10).await.unwrap(), []);
    }
}

on_both_databases! {
    the_stock_moves_to_the_new_sku
    a_sku_does_not_change_while_units_are_reserved
    the_stock_of_a_deleted_product_is_written_off
    no_unit_is_lost_if_a_sku_changes_during_reservations
}

async fn the_stock_moves_to_the_new_sku(shop: Shop) {
    let threshold = json!({"low_stock": 3});
    let set = shop.send(Method::PATCH, "/v1/stock/OLD", threshold);
    assert_eq!(set.await.status(), StatusCode::OK);
    assert_eq!(shop.rename("NEW").ok().await["variants"][0]["sku"], "NEW");
    assert_eq!(shop.stock("NEW").await, Some((10, 3)));
    assert_eq!(shop.stock("OLD").await, None);
    assert_eq!(shop.reserve("NEW").await.status(), StatusCode::CREATED);
    // The next product with the old SKU has no stock to sell.
    shop.world.product(&shop.key, "OLD", "active").await;
    let refused = shop.reserve("OLD").await;
    problem(refused, "insufficient-stock").await;
    assert_eq!(shop.stock("OLD").await, Some((0, 0)));
    // A replacement with the same SKU changes no stock.
    let same = crate::world::product("NEW", "active");
    shop.send(Method::PUT, &shop.path, same).ok().await;
    assert_eq!(shop.stock("NEW").await, Some((10, 3)));
    shop.assert_sound().await;
}

async fn a_sku_does_not_change_while_units_are_reserved(shop: Shop) {
    let made: Value = shop.reserve("OLD").await.json().await.unwrap();
    let replacement = crate::world::product("NEW", "active");
    for (method, body) in [
        (Method::PATCH, json!({"sku": "NEW"})),
        (Method::PUT, replacement),
        (Method::DELETE, json!({})),
    ] {
        let response = shop.send(method, &shop.path, body);
        let refused = response.refused(409, "stock-reserved").await;
        assert_eq!(refused["sku"], "OLD");
        assert_eq!(refused["held"], 1);
        assert_eq!(refused["reserved_until"], made["expires_at"]);
    }
    // Other changes are possible.
    let renamed = shop.send(Method::PATCH, &shop.path, json!({"name": "Lamp"}));
    assert_eq!(renamed.await.status(), StatusCode::OK);
    assert_eq!(shop.stock("OLD").await, Some((10, 0)));
    shop.release(&made).await;
    assert_eq!(shop.rename("NEW").await.status(), StatusCode::OK);
    assert_eq!(shop.stock("NEW").await, Some((10, 0)));
    shop.assert_sound().await;
}

async fn the_stock_of_a_deleted_product_is_written_off(shop: Shop) {
    let deleted = shop.send(Method::DELETE, &shop.path, json!({})).await;
    assert_eq!(deleted.status(), StatusCode::NO_CONTENT);
    assert_eq!(shop.stock("OLD").await, None);
    shop.world.product(&shop.key, "OLD", "active").await;
    assert_eq!(shop.stock("OLD").await, Some((0, 0)));
    shop.assert_sound().await;
}

async fn no_unit_is_lost_if_a_sku_changes_during_reservations(shop: Shop) {
    for (from, to) in [("OLD", "A"), ("A", "B"), ("B", "C")] {
        let reservations = join_all((0..8).map(|_| shop.reserve(from)));
        let (renamed, reservations) = tokio::join!(shop.rename(to), reservations);
        let is_renamed = renamed.status() == StatusCode::OK;
        let mut reserved = 0;
        for response in reservations {
            if response.status() == StatusCode::CREATED {
                reserved += 1;
                shop.release(&response.json().await.unwrap()).await;
            }
        }
        assert!(is_renamed || reserved > 0, "{:?}", renamed.text().await);
        if !is_renamed {
            assert_eq!(shop.stock(from).await, Some((10, 0)));
            assert_eq!(shop.rename(to).await.status(), StatusCode::OK);
        }
        assert_eq!(shop.stock(to).await, Some((10, 0)));
        assert_eq!(shop.stock(from).await, None);
    }
    shop.assert_sound().await;
}
