//! A month of a shop through the binary, checked against its physical shelves.
//!
//! The shop also sells on a marketplace, which reads a SKU only when `quantity.changed` names it.
//! The server is killed in the middle of the month, and again right after its last sales. No later
//! change could make up for a lost event then.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::{Clock, Timestamp};
use stanchion_testkit::month::{self, DAMAGED, Shop, WAREHOUSE};
use stanchion_testkit::{Fetch as _, Process, assert_contains, eventually, id_of, small_or_large};

use crate::process::{Arguments as _, DEADLINE};
use crate::server::Server;
use crate::site::Site;
use crate::webhook::Webhook;

/// The step of a reservation before which the server is killed. It is near the middle of the month.
fn crash_step() -> u64 {
    small_or_large(100, 400)
}

#[tokio::test]
async fn a_month_of_a_shop_matches_its_shelves_on_sqlite() {
    run_month(&Site::on_sqlite().await, 1).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_month_of_a_shop_matches_its_shelves_on_postgres() {
    run_month(&Site::on_postgres().await, 2).await;
}

async fn run_month(site: &Site, seed: u64) {
    let webhook = Webhook::start().await;
    site.write(
        "month.toml",
        webhook.section("marketplace", "quantity.changed"),
    );
    let server = Server::with_key(serve(site)).await;
    for (code, sellable) in [(WAREHOUSE, true), (DAMAGED, false)] {
        let location = json!({"name": code, "priority": -1, "sellable": sellable});
        server.put(&format!("/v1/locations/{code}"), location).await;
    }
    let shop = HttpShop {
        site,
        server: RefCell::new(Rc::new(server)),
        clock: Clock::system(),
        steps: Cell::new(0),
        webhook,
        handled_events: RefCell::default(),
        offers: RefCell::default(),
    };
    let summary = month::run_days(&shop, seed, small_or_large(8, 30)).await;
    if let Some(failure) = summary.failure {
        panic!("{}\n{}", failure.what, failure.diary);
    }
    assert!(shop.steps.get() > crash_step(), "the month had no crash");
    assert!(summary.happened.contains("mistaken saves and their undo"));
    assert!(summary.happened.contains("restored product"));
    sell_out_and_crash(&shop, &summary.for_sale).await;
    assert_contains(&site.succeed(&["audit"]).await, "the ledger is consistent");
}

async fn sell_out_and_crash(shop: &HttpShop<'_>, for_sale: &BTreeMap<&str, i64>) {
    for (sku, quantity) in for_sale {
        shop.wait_for_offer(sku, *quantity).await;
    }
    // Only the next server can tell the marketplace about these sales.
    shop.webhook.respond(|_| Some(503));
    for (sku, quantity) in for_sale {
        let cart = shop.reserve(sku, *quantity).await.expect("the last units");
        assert!(shop.confirm(&cart).await);
    }
    shop.crash().await;
    for sku in for_sale.keys() {
        let order = shop.reserve(sku, shop.marketplace_offer(sku)).await;
        assert_eq!(order, None, "the marketplace's order of {sku} is too late");
    }
    shop.webhook.respond(|_| Some(204));
    for sku in for_sale.keys() {
        shop.wait_for_offer(sku, 0).await;
    }
}

fn serve(site: &Site) -> Process {
    site.serve()
        .without_search()
        .env("STANCHION_CONFIG", "month.toml")
}

struct HttpShop<'a> {
    site: &'a Site,
    server: RefCell<Rc<Server>>,
    /// The database runs on this machine, so this is its clock too.
    clock: Clock,
    /// Number of steps so far. It makes their idempotency keys unique.
    steps: Cell<u64>,
    /// The marketplace's endpoint.
    webhook: Webhook,
    /// The ids of the events that the marketplace has handled. An old event that is sent again must
    /// not hide the loss of a new one.
    handled_events: RefCell<BTreeSet<String>>,
    /// The marketplace's quantities.
    offers: RefCell<BTreeMap<String, i64>>,
}

impl HttpShop<'_> {
    fn server(&self) -> Rc<Server> {
        Rc::clone(&self.server.borrow())
    }

    /// Kills the server and starts it again.
    async fn crash(&self) {
        let old = self.server();
        old.running.sigkill();
        old.running.wait(DEADLINE).await;
        let new = Server::start(serve(self.site)).await.using(&old.key);
        self.server.replace(Rc::new(new));
    }

    /// Lets the marketplace read the SKUs of its new events.
    async fn handle_events(&self) {
        for event in self.webhook.accepted() {
            let id = id_of(&event).to_owned();
            if self.handled_events.borrow_mut().insert(id) {
                let sku = event["subject"].as_str().expect("a SKU");
                let offerable = self.offerable(sku).await;
                self.offers.borrow_mut().insert(sku.to_owned(), offerable);
            }
        }
    }

    async fn wait_for_offer(&self, sku: &str, quantity: i64) {
        let name = format!("the marketplace offers {quantity} of {sku}");
        eventually(&name, DEADLINE, || async {
            self.handle_events().await;
            self.marketplace_offer(sku) == quantity
        })
        .await;
    }

    /// Sends a step of a reservation or a new one. Returns `None` if there are too few units.
    async fn step(&self, path: &str, body: Option<Value>) -> Option<Value> {
        self.steps.update(|steps| steps + 1);
        if self.steps.get() == crash_step() {
            self.crash().await;
        }
        let mut request = self
            .server()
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

fn one_unit(sku: &str, location: &str, occurred_at: Option<Timestamp>) -> Value {
    json!({"lines": [{"sku": sku, "quantity": 1}], "location": location, "occurred_at": occurred_at})
}

impl Shop for HttpShop<'_> {
    type Id = String;

    fn now(&self) -> Timestamp {
        self.clock.now()
    }

    async fn pass(&self, _duration: Duration) {
        self.handle_events().await;
    }

    async fn add_product(&self, sku: &str, backorder_limit: i64) {
        self.server().product(sku).await;
        let settings = json!({"backorder_limit": backorder_limit});
        self.server()
            .patch(&format!("/v1/stock/{sku}"), settings)
            .await;
    }

    async fn delete_and_restore(&self, sku: &str) -> bool {
        let server = self.server();
        let found = server.get(&format!("/v1/products?sku={sku}")).await;
        let path = format!("/v1/products/{}", id_of(&found["items"][0]));
        let delete = server
            .request(Method::DELETE, &path)
            .header("if-match", "*");
        let status = delete.status().await;
        if status == 409 {
            return false;
        }
        assert_eq!(status, 204);
        let deletion = &server.get("/v1/actions").await["items"][0];
        let undo =
            json!({"operation": {"type": "undo", "action_id": deletion["id"], "stock": true}});
        let path = format!(
            "/v1/actions/{}",
            id_of(&server.post("/v1/actions", undo).await)
        );
        let undo = server
            .until(&path, |undo| undo["progress"]["finished"] == true)
            .await;
        assert_eq!(undo["progress"]["skipped"], 0, "{undo}");
        true
    }

    async fn allow_preorders(&self, sku: &str, units: i64) {
        let settings = json!({"backorder_limit": units, "preorder": true});
        self.server()
            .patch(&format!("/v1/stock/{sku}"), settings)
            .await;
    }

    async fn adjust(&self, sku: &str, location: &str, delta: i64, occurred_at: Option<Timestamp>) {
        let adjustment = json!({"location": location, "delta": delta, "occurred_at": occurred_at});
        self.server()
            .post(&format!("/v1/stock/{sku}/adjustments"), adjustment)
            .await;
    }

    async fn transfer(
        &self,
        sku: &str,
        from: &str,
        to: &str,
        occurred_at: Option<Timestamp>,
    ) -> bool {
        let transfer = json!({"from": from, "to": to, "quantity": 1, "occurred_at": occurred_at});
        let path = format!("/v1/stock/{sku}/transfers");
        let (status, response) = self.server().call(Method::POST, &path, &transfer).await;
        assert!(matches!(status, 200 | 409), "{path}: {status} {response}");
        status == 200
    }

    async fn count(&self, sku: &str, location: &str, on_hand: i64, counted_at: Timestamp) {
        let line =
            json!({"sku": sku, "location": location, "on_hand": on_hand, "counted_at": counted_at});
        let request = self
            .server()
            .request(Method::POST, "/v1/stock-counts")
            .header("content-type", "application/x-ndjson")
            .body(format!("{line}\n"));
        assert_contains(&request.read_text().await, r#""failed":0"#);
    }

    async fn save(&self, sku: &str, location: &str, mistake: i64) -> Option<String> {
        let server = self.server();
        let path = format!("/v1/products/product-{}", sku.to_lowercase());
        let page = server.get(&format!("{path}?details=true")).await;
        let levels = page["variants"][0]["locations"].as_array()?;
        let level = levels.iter().find(|level| level["location"] == location);
        let expected = level.map_or(Some(0), |level| level["on_hand"].as_i64())?;
        let stock =
            json!({"location": location, "expected": expected, "on_hand": expected + mistake});
        server.patch(&path, json!({"stock": stock})).await;
        Some(id_of(&server.get("/v1/actions").await["items"][0]).to_owned())
    }

    async fn undo(&self, action: &str) -> bool {
        let server = self.server();
        let undo = json!({"operation": {"type": "undo", "action_id": action, "stock": true}});
        let (_, started) = server.call(Method::POST, "/v1/actions", &undo).await;
        let path = format!("/v1/actions/{}", id_of(&started));
        server
            .until(&path, |action| action["progress"]["finished"] == true)
            .await;
        let skips = &server.get(&format!("{path}/skipped")).await["items"];
        let keeps_quantity = skips[0]["field"] == "stock";
        if keeps_quantity {
            assert_contains(&skips.to_string(), "have left their location");
        }
        !keeps_quantity
    }

    async fn reserve(&self, sku: &str, quantity: i64) -> Option<String> {
        let cart = json!({"lines": [{"sku": sku, "quantity": quantity}]});
        Some(id_of(&self.step("", Some(cart)).await?).to_owned())
    }

    async fn confirm(&self, id: &String) -> bool {
        self.step(&format!("/{id}/confirm"), None).await.is_some()
    }

    async fn fulfill(
        &self,
        id: &String,
        sku: &str,
        location: &str,
        occurred_at: Option<Timestamp>,
    ) -> bool {
        let shipment = one_unit(sku, location, occurred_at);
        self.step(&format!("/{id}/fulfill"), Some(shipment))
            .await
            .is_some()
    }

    async fn unfulfill(&self, id: &String, sku: &str) {
        let shipment = json!({"lines": [{"sku": sku, "quantity": 1}]});
        self.step(&format!("/{id}/unfulfill"), Some(shipment))
            .await
            .expect("a correction needs no units");
    }

    async fn expire(&self, id: &String) {
        self.step(&format!("/{id}/expire"), None)
            .await
            .expect("an expiry needs no units");
    }

    async fn release(&self, id: &String) {
        self.step(&format!("/{id}/release"), None)
            .await
            .expect("a release needs no units");
    }

    async fn take_return(
        &self,
        id: &String,
        sku: &str,
        location: &str,
        occurred_at: Option<Timestamp>,
    ) {
        let returned = one_unit(sku, location, occurred_at);
        self.step(&format!("/{id}/returns"), Some(returned))
            .await
            .expect("a return needs no units");
    }

    async fn offerable(&self, sku: &str) -> i64 {
        let stock = self.server().get(&format!("/v1/stock/{sku}")).await;
        stock["offerable"].as_i64().expect("a tracked SKU")
    }

    fn marketplace_offer(&self, sku: &str) -> i64 {
        self.offers.borrow().get(sku).copied().unwrap_or(0)
    }
}
