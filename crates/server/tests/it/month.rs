//! A month of a shop through the binary, checked against its physical shelves.

use std::cell::Cell;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::{Clock, Timestamp};
use stanchion_testkit::assert_contains;
use stanchion_testkit::month::{self, DAMAGED, Shop, WAREHOUSE};

use crate::server::{Fetch as _, Server, id_of};
use crate::site::Site;

#[tokio::test]
async fn a_month_of_a_shop_matches_its_shelves_on_sqlite() {
    run_month(&Site::new(), 1).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_month_of_a_shop_matches_its_shelves_on_postgres() {
    run_month(&Site::on_postgres().await.migrated().await, 2).await;
}

async fn run_month(site: &Site, seed: u64) {
    let server = Server::with_key(site.serve()).await;
    for (code, sellable) in [(WAREHOUSE, true), (DAMAGED, false)] {
        let location = json!({"name": code, "priority": -1, "sellable": sellable});
        server.put(&format!("/v1/locations/{code}"), location).await;
    }
    let shop = HttpShop {
        server,
        clock: Clock::system(),
        steps: Cell::new(0),
    };
    if let Err(failure) = month::run(&shop, seed).await {
        panic!("{}\n{}", failure.what, failure.diary);
    }
    assert_contains(&site.succeed(&["audit"]).await, "the ledger is consistent");
}

struct HttpShop {
    server: Server,
    /// The database runs on this machine, so this is its clock too.
    clock: Clock,
    /// Number of steps so far. It makes their idempotency keys unique.
    steps: Cell<u64>,
}

impl HttpShop {
    /// Sends a step of a reservation or a new one. Returns `None` if there are too few units.
    async fn step(&self, path: &str, body: Option<Value>) -> Option<Value> {
        self.steps.update(|steps| steps + 1);
        let mut request = self
            .server
            .request(Method::POST, &format!("/v1/reservations{path}"))
            .header("idempotency-key", self.steps.get());
        if let Some(body) = &body {
            request = request.json(body);
        }
        let (status, response) = request.status_and_json().await;
        if status == 409 {
            assert_contains(&response.to_string(), "insufficient-stock");
            return None;
        }
        assert!((200..300).contains(&status), "{path}: {status} {response}");
        Some(response)
    }
}

fn one_unit(sku: &str, location: &str) -> Value {
    json!({"lines": [{"sku": sku, "quantity": 1}], "location": location})
}

impl Shop for HttpShop {
    type Id = String;

    fn now(&self) -> Timestamp {
        self.clock.now()
    }

    async fn pass(&self, _duration: Duration) {}

    async fn add_product(&self, sku: &str, backorder_limit: i64) {
        self.server.product(sku).await;
        let settings = json!({"backorder_limit": backorder_limit});
        self.server
            .ok(Method::PATCH, &format!("/v1/stock/{sku}"), settings)
            .await;
    }

    async fn adjust(&self, sku: &str, location: &str, delta: i64) {
        let adjustment = json!({"location": location, "delta": delta});
        self.server
            .post(&format!("/v1/stock/{sku}/adjustments"), adjustment)
            .await;
    }

    async fn transfer(&self, sku: &str, from: &str, to: &str) {
        let transfer = json!({"from": from, "to": to, "quantity": 1});
        self.server
            .post(&format!("/v1/stock/{sku}/transfers"), transfer)
            .await;
    }

    async fn count(&self, sku: &str, location: &str, on_hand: i64, counted_at: Timestamp) {
        let line =
            json!({"sku": sku, "location": location, "on_hand": on_hand, "counted_at": counted_at});
        let request = self
            .server
            .request(Method::POST, "/v1/stock-counts")
            .header("content-type", "application/x-ndjson")
            .body(format!("{line}\n"));
        assert_contains(&request.read_text().await, r#""failed":0"#);
    }

    async fn reserve(&self, sku: &str, quantity: i64) -> Option<String> {
        let cart = json!({"lines": [{"sku": sku, "quantity": quantity}]});
        Some(id_of(&self.step("", Some(cart)).await?).to_owned())
    }

    async fn confirm(&self, id: &String) -> bool {
        self.step(&format!("/{id}/confirm"), None).await.is_some()
    }

    async fn fulfill(&self, id: &String, sku: &str, location: &str) -> bool {
        let shipment = one_unit(sku, location);
        self.step(&format!("/{id}/fulfill"), Some(shipment))
            .await
            .is_some()
    }

    async fn release(&self, id: &String) {
        self.step(&format!("/{id}/release"), None)
            .await
            .expect("a release needs no units");
    }

    async fn take_return(&self, id: &String, sku: &str, location: &str) {
        let returned = one_unit(sku, location);
        self.step(&format!("/{id}/returns"), Some(returned))
            .await
            .expect("a return needs no units");
    }
}
