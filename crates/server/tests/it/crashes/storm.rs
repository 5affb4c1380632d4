//! Carts, orders, returns, bundles, transfers and counts at once, on two servers that are killed in
//! turn.
//!
//! The clients compute every location's units from the responses that they get, and the servers
//! must end with the same numbers. Stock is scarce, so that most carts compete for the last units.

mod client;
mod ledger;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use stanchion_kernel::Entropy;
use stanchion_testkit::{
    Fetch as _, UNUSUAL_DEFAULTS, assert_contains, eventually, id_of, small_or_large,
};

use self::client::Client;
use self::ledger::Ledger;
use super::pair::ServerPair;
use crate::process::{Arguments as _, DEADLINE};
use crate::server::product;
use crate::site::Site;

const LOCATIONS: [&str; 3] = ["default", "berlin", "rome"];
/// SKUs with stock, each with its backorder limit.
const PARTS: [(&str, i64); 4] = [("A", 0), ("B", 0), ("C", 0), ("D", 6)];
/// The parts that transfers and counts can leave short. The others must never be short.
const LOSSY: [&str; 2] = ["B", "C"];
const KITS: [&str; 2] = ["KIT", "SET"];
/// Contents that a kit can have.
const RECIPES: [&[(&str, i64)]; 3] = [&[("A", 1), ("B", 2)], &[("A", 2), ("D", 1)], &[("C", 1)]];
const CLIENTS: usize = 8;
/// Events without which a storm proves too little.
const EVENTS: [&str; 17] = [
    "backorder",
    "bundle",
    "cancellation",
    "change",
    "confirmation",
    "count",
    "edit",
    "late confirmation",
    "move",
    "partial shipment",
    "refusal",
    "release",
    "repeated count",
    "return",
    "split",
    "transfer",
    "delivery",
];

struct Storm {
    pair: Arc<ServerPair>,
    /// Paths of the products in [`KITS`].
    kits: Vec<String>,
    ledger: Mutex<Ledger>,
    is_over: AtomicBool,
}

fn components(recipe: &[(&str, i64)]) -> Value {
    recipe
        .iter()
        .map(|(sku, quantity)| json!({"sku": sku, "quantity": quantity}))
        .collect()
}

/// The SKU that only this client counts and delivers.
fn own_sku(client: usize) -> String {
    format!("OWN-{client}")
}

impl Storm {
    async fn open(pair: Arc<ServerPair>) -> Arc<Self> {
        let server = pair.servers[0].read().await;
        let mut kits = Vec::new();
        for (priority, code) in LOCATIONS.into_iter().enumerate() {
            let location = json!({"name": code, "priority": priority});
            server.put(&format!("/v1/locations/{code}"), location).await;
        }
        for (sku, limit) in PARTS {
            server.product(sku).await;
            let path = format!("/v1/stock/{sku}");
            let limit = json!({"backorder_limit": limit});
            server.patch(&path, limit).await;
        }
        for client in 0..CLIENTS {
            server.product(&own_sku(client)).await;
        }
        for (sku, recipe) in KITS.into_iter().zip(RECIPES) {
            let mut kit = product(sku);
            kit["components"] = components(recipe);
            kits.push(format!(
                "/v1/products/{}",
                id_of(&server.post("/v1/products", kit).await)
            ));
        }
        drop(server);
        Arc::new(Self {
            pair,
            kits,
            ledger: Mutex::default(),
            is_over: AtomicBool::new(false),
        })
    }

    fn ledger(&self) -> std::sync::MutexGuard<'_, Ledger> {
        self.ledger.lock().expect("no client has failed")
    }

    /// Waits for further actions of the clients.
    async fn go_on(&self) {
        let goal = self.ledger().count("action") + small_or_large(60, 100);
        eventually("the clients go on", DEADLINE, async || {
            self.ledger().count("action") >= goal
        })
        .await;
    }
}

async fn run(site: Site) {
    let serve = || site.serve().without_search();
    let storm = Storm::open(ServerPair::open(serve(), serve()).await).await;
    let clients: Vec<_> = (0..CLIENTS)
        .map(|number| {
            tokio::spawn(
                Client::new(Arc::clone(&storm), number, Entropy::seeded(number as u64)).run(),
            )
        })
        .collect();
    for kill in 0..small_or_large(2, 6) {
        storm.go_on().await;
        storm.pair.crash(kill % 2, serve()).await;
    }
    storm.go_on().await;
    for event in EVENTS {
        eventually(event, DEADLINE, async || storm.ledger().count(event) > 0).await;
    }
    storm.is_over.store(true, Ordering::Relaxed);
    for client in clients {
        client.await.expect("no client got a wrong response");
    }
    for server in &storm.pair.servers {
        let server = server.read().await;
        let parts = PARTS.map(|(sku, _)| sku.to_owned());
        for sku in parts.into_iter().chain((0..CLIENTS).map(own_sku)) {
            let path = format!("/v1/stock/{sku}");
            let stock = server.get_as(&storm.pair.key, &path).read_json().await;
            storm.ledger().compare(&stock);
        }
        server.stop().await;
    }
    assert_contains(&site.succeed(&["audit"]).await, "the ledger is consistent");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_ledger_of_the_clients_matches_after_a_storm_on_sqlite() {
    run(Site::on_sqlite().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_ledger_of_the_clients_matches_after_a_storm_on_postgres() {
    let site = Site::on_postgres().await;
    site.postgres().psql(UNUSUAL_DEFAULTS).await;
    run(site).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn slow_the_ledger_of_the_clients_matches_after_a_storm_through_a_pooler() {
    let site = Site::on_postgres().await;
    site.postgres().psql(UNUSUAL_DEFAULTS).await;
    run(site.behind_a_pooler().await).await;
}
