//! Test server and request helpers for stock and reservations.

use std::time::Duration;

use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, eventually, id_of};
use stanchion_web::auth::Scope;

use crate::shop::Shop;
use crate::world::{World, header, product};

/// Sells three products, and has an API key with all scopes for stock.
pub(super) async fn stock_shop(world: World) -> Shop {
    let scopes = [Scope::CatalogWrite, Scope::StockRead, Scope::StockWrite];
    let shop = Shop::with_scopes(world, &scopes).await;
    for (sku, status) in [("LAMP", "active"), ("VASE", "active"), ("OLD", "archived")] {
        shop.create_product(product(sku, status)).await;
    }
    shop
}

impl Shop {
    /// Sends a `POST` with an optional idempotency key.
    pub(super) async fn post_once(&self, path: &str, key: Option<&str>, body: Value) -> Response {
        let request = self.request(Method::POST, path);
        let request = match key {
            Some(key) => request.header("idempotency-key", key),
            None => request,
        };
        request.json(&body).fetch().await
    }

    pub(super) async fn receive(&self, sku: &str, units: i64) -> Value {
        let path = format!("/v1/stock/{sku}/adjustments");
        let response = self.send(
            Method::POST,
            &path,
            json!({"delta": units, "reason": "delivery"}),
        );
        response.ok().await
    }

    pub(super) async fn reserve(&self, key: Option<&str>, lines: Value) -> Response {
        let body = json!({"lines": lines, "ttl_seconds": 60});
        self.post_once("/v1/reservations", key, body).await
    }

    /// Sends a `PATCH`. For a reservation, its body is also its idempotency key.
    pub(super) async fn amend(&self, path: &str, body: Value) -> Response {
        let request = self.anonymous(Method::PATCH, path);
        let mut request = request.bearer_auth(&self.key).header("if-match", "*");
        if path.starts_with("/v1/reservations") {
            let key = stanchion_web::conditional::body_hash(body.to_string().as_bytes());
            request = request.header("idempotency-key", key.to_string());
        }
        request.json(&body).fetch().await
    }

    pub(super) async fn delete_product(&self, sku: &str) -> Response {
        let found = self.get(&format!("/v1/products?sku={sku}")).await;
        let path = format!("/v1/products/{}", id_of(&found["items"][0]));
        self.overwrite(Method::DELETE, &path).fetch().await
    }

    /// Deletes the product with this SKU, and returns the action.
    pub(super) async fn delete_for_undo(&self, sku: &str) -> Value {
        assert_eq!(self.delete_product(sku).await.status(), 204);
        self.last_action().await
    }

    /// Undoes a deletion, with or without its stock, and returns the undo.
    pub(super) async fn restore(&self, deletion: &Value, stock: bool) -> Value {
        let operation = json!({"type": "undo", "action_id": deletion["id"], "stock": stock});
        let undo = self.run(json!({"operation": operation})).await;
        assert_eq!(undo["skips"], json!([]));
        undo
    }

    /// Checks all routes that show the availability of a product, whose slug is its SKU in
    /// lowercase. The cache and the search index follow the stock through the change feed.
    pub(super) async fn assert_availability(&self, sku: &str, level: &str) {
        let in_stock = level != "sold_out";
        for path in [
            format!("/v1/availability?sku={sku}"),
            format!("/v1/products/{}", sku.to_lowercase()),
            format!("/v1/search?q={sku}&in_stock={in_stock}"),
        ] {
            eventually(
                &format!("{path} is {level}"),
                Duration::from_secs(30),
                || async {
                    let shown = self.get(&path).await;
                    shown.pointer("/items/0").unwrap_or(&shown)["availability"] == level
                },
            )
            .await;
        }
        let listed = self
            .list_field(&format!("/v1/stock?state={level}"), "sku")
            .await;
        assert!(listed.as_array().unwrap().contains(&json!(sku)), "{listed}");
    }

    pub(crate) async fn assert_sound(&self) {
        let findings = stanchion_inventory::audit(&self.world.catalog, &self.world.stock, 10).await;
        assert_eq!(findings.unwrap(), []);
    }

    /// Applies a merge patch to the product with this SKU.
    pub(super) async fn edit_product(&self, sku: &str, patch: Value) -> Response {
        let found = self.get(&format!("/v1/products?sku={sku}")).await;
        self.send(
            Method::PATCH,
            &format!("/v1/products/{}", id_of(&found["items"][0])),
            patch,
        )
        .await
    }

    /// Sends NDJSON, and returns the lines of the response.
    pub(super) async fn post_ndjson(&self, path: &str, lines: &[Value]) -> Value {
        let body: Vec<String> = lines.iter().map(Value::to_string).collect();
        let request = self.request(Method::POST, path).body(body.join("\n"));
        let text = request
            .header("content-type", "application/x-ndjson")
            .read_text()
            .await;
        text.lines()
            .map(|line| line.parse::<Value>().unwrap())
            .collect()
    }

    /// Sends `confirm`, `fulfill` or `release` for the whole reservation at `path`. Only `fulfill`
    /// gets an idempotency key.
    pub(super) async fn settle(&self, path: &str, action: &str) -> Response {
        let path = format!("{path}/{action}");
        let key = (action == "fulfill").then_some(&*path);
        self.post_once(&path, key, json!({})).await
    }

    /// Reserves and confirms units of one SKU, and returns the path of the order.
    pub(super) async fn create_order(&self, sku: &str, quantity: i64) -> String {
        let path = self.create_reservation(sku, quantity).await;
        self.settle(&path, "confirm").ok().await;
        path
    }

    pub(super) async fn create_location(&self, code: &str, sellable: bool) {
        let location = json!({"name": code, "priority": 1, "sellable": sellable});
        let path = format!("/v1/locations/{code}");
        self.send(Method::PUT, &path, location).created().await;
    }

    pub(super) async fn adjust_at(&self, sku: &str, location: &str, delta: i64) -> Value {
        let path = format!("/v1/stock/{sku}/adjustments");
        let body = json!({"delta": delta, "location": location});
        self.send(Method::POST, &path, body).ok().await
    }

    /// Sends one count, and returns the first line of the response.
    pub(super) async fn count(&self, line: Value) -> Value {
        self.post_ndjson("/v1/stock-counts", &[line]).await[0].take()
    }

    /// Reserves units of one SKU, and returns the path of the reservation.
    pub(super) async fn create_reservation(&self, sku: &str, quantity: i64) -> String {
        let response = self.reserve(None, one_line(sku, quantity)).await;
        assert_eq!(response.status(), StatusCode::CREATED);
        let location = header(&response, "location");
        let made: Value = response.json().await.unwrap();
        assert_eq!(made["state"], "held");
        assert_eq!(location, format!("/v1/reservations/{}", id_of(&made)));
        location
    }

    /// Reads a list in pages of one item, and returns one field of each item.
    pub(super) async fn list_field(&self, path: &str, field: &str) -> Value {
        let mut all = Vec::new();
        let mut cursor = String::new();
        loop {
            let page = self.get(&format!("{path}&limit=1{cursor}")).await;
            all.extend(
                page["items"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(|item| item[field].clone()),
            );
            match page["next_cursor"].as_str() {
                Some(next) => cursor = format!("&cursor={next}"),
                None => return all.into(),
            }
        }
    }

    /// Returns a SKU's units on hand, reserved and available.
    pub(super) async fn quantities(&self, sku: &str) -> (i64, i64, i64) {
        let stock = self.get(&format!("/v1/stock/{sku}")).await;
        let field = |name: &str| stock[name].as_i64().unwrap();
        (field("on_hand"), field("reserved"), field("available"))
    }
}

/// Lines of a reservation for one SKU.
pub(super) fn one_line(sku: &str, quantity: i64) -> Value {
    json!([{"sku": sku, "quantity": quantity}])
}
