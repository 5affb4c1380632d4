//! A shop is upgraded, rolled back and upgraded again while customers keep ordering.

mod new_features;
mod orders;
mod refunds;

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::path::{Path, PathBuf};

use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, eventually, http_client, id_of, in_repository};
use tokio::sync::{RwLock, RwLockReadGuard};

use self::new_features::NewFeatures;
use super::release::Release;
use super::script::Variables;
use super::shop::{SampleShop, serve, stop};
use crate::process::{DEADLINE, binary_path, succeed};
use crate::server::Server;
use crate::site::Site;

const CUSTOMERS: usize = 4;
/// Number of orders that each combination of servers must at least take.
const ORDERS_PER_STAGE: usize = 25;
/// Initial stock of the SKU that is part of every order.
const BAGS: usize = 1_000_000;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and git"]
async fn slow_an_upgrade_and_a_rollback_fail_no_request_and_lose_no_write() {
    let [old, new] = binaries();
    let fleet = Fleet::start(Site::on_empty_postgres().await, &old, 2).await;
    let rollout = async {
        fleet.hand_over(1, 0, 0).await;
        eprintln!(
            "{}",
            succeed(fleet.shop.command_of(&new).arg("migrate")).await
        );
        fleet.hand_over(2, 0, 0).await;
        fleet.replace(1, &new).await;
        // Each release finishes work that the other one has begun.
        fleet.hand_over(3, 0, 1).await;
        fleet.hand_over(4, 1, 0).await;
        fleet.replace(0, &new).await;
        let mut features = NewFeatures::start_using(&fleet.shop, &*fleet.first().await).await;

        fleet.replace(1, &old).await;
        fleet.replace(0, &old).await;
        features.check_after_rollback(&*fleet.first().await).await;
        fleet.hand_over(5, 0, 1).await;

        fleet.replace(1, &new).await;
        fleet.replace(0, &new).await;
        features
            .check_after_second_upgrade(&*fleet.first().await)
            .await;
    };
    fleet.check_under_load(Box::pin(rollout), &new).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs git"]
async fn slow_an_upgrade_and_a_rollback_on_sqlite_lose_no_write() {
    let [old, new] = binaries();
    let fleet = Fleet::start(Site::new(), &old, 1).await;
    let rollout = async {
        let mut variables = fleet.shop.fill(&*fleet.first().await, 1).await;
        fleet.restart(&new).await;
        fleet.finish(&mut variables).await;
        let mut features = NewFeatures::start_using(&fleet.shop, &*fleet.first().await).await;

        let mut variables = fleet.shop.fill(&*fleet.first().await, 2).await;
        fleet.restart(&old).await;
        fleet.finish(&mut variables).await;
        features.check_after_rollback(&*fleet.first().await).await;

        fleet.restart(&new).await;
        features
            .check_after_second_upgrade(&*fleet.first().await)
            .await;
    };
    fleet.check_under_load(Box::pin(rollout), &new).await;
    assert!(fleet.retries.get() > 0, "no request has met a restart");
}

/// Returns the previous release and this build, unless `STANCHION_OLD_BINARY` and
/// `STANCHION_NEW_BINARY` replace them.
fn binaries() -> [PathBuf; 2] {
    let given = |name: &str| std::env::var_os(name).map(in_repository);
    [
        given("STANCHION_OLD_BINARY").unwrap_or_else(|| Release::previous().build()),
        given("STANCHION_NEW_BINARY").unwrap_or_else(|| PathBuf::from(binary_path())),
    ]
}

/// The ids of an order's acknowledged writes.
struct Order {
    product: String,
    reservation: String,
    job: String,
}

/// Servers behind a load balancer. Each request holds a read lock, so the write lock drains a
/// server.
struct Fleet {
    shop: SampleShop,
    servers: Vec<RwLock<Server>>,
    requests: Cell<usize>,
    retries: Cell<usize>,
    orders: RefCell<Vec<Order>>,
}

impl Fleet {
    async fn start(site: Site, binary: &Path, size: usize) -> Self {
        let shop = SampleShop::new(site, binary, Release::previous().path("")).await;
        let api_key = shop.install().await;
        let mut servers = Vec::new();
        for index in 0..size {
            servers.push(start_server(&shop, index, binary, &api_key).await);
        }
        servers[0].post("/v1/products", product("BAG", BAGS)).await;
        let webhook =
            json!({"url": format!("{}/events", shop.receiver), "types": ["product.created"]});
        servers[0].put("/v1/webhooks/orders", webhook).await;
        Self {
            shop,
            servers: servers.into_iter().map(RwLock::new).collect(),
            requests: Cell::default(),
            retries: Cell::default(),
            orders: RefCell::default(),
        }
    }

    /// Takes orders during a rollout. Then checks them, and audits the database with both releases.
    async fn check_under_load(&self, rollout: impl Future<Output = ()>, new: &Path) {
        let is_open = Cell::new(true);
        let customers = (0..CUSTOMERS).map(|_| async {
            while is_open.get() {
                self.order().await;
            }
        });
        tokio::join!(join_all(customers), async {
            rollout.await;
            is_open.set(false);
        });
        self.check_orders().await;
        succeed(self.shop.command().arg("audit")).await;
        succeed(self.shop.command_of(new).arg("audit")).await;
        for server in &self.servers {
            stop(&*server.read().await).await;
        }
    }

    async fn first(&self) -> RwLockReadGuard<'_, Server> {
        self.servers[0].read().await
    }

    /// Returns the server whose turn it is, or the next one while that is being replaced.
    async fn server(&self, turn: usize) -> RwLockReadGuard<'_, Server> {
        let size = self.servers.len();
        if let Ok(server) = self.servers[turn % size].try_read() {
            return server;
        }
        self.servers[(turn + 1) % size].read().await
    }

    /// Sends a request, which must succeed. Only a single server may fail to respond, and then gets
    /// the same request again.
    async fn send(&self, method: Method, path: &str, body: Value) -> Value {
        let turn = self.requests.replace(self.requests.get() + 1);
        let attempt = || async {
            let server = self.server(turn).await;
            let mut request = server.request(method.clone(), path);
            if method != Method::GET {
                request = request.json(&body);
            }
            if method == Method::POST {
                request = request.header("idempotency-key", turn);
            } else if method == Method::PUT && path.starts_with("/v1/products/") {
                request = request.header("if-match", "*");
            }
            let response = request.send().await?;
            let status = response.status();
            let text = response.text().await?;
            assert!(status.is_success(), "{method} {path}: {status} {text}");
            Ok::<_, reqwest::Error>(text)
        };
        let received = Cell::new(String::new());
        eventually(path, DEADLINE, || async {
            match attempt().await {
                Ok(text) => {
                    received.set(text);
                    true
                }
                Err(error) => {
                    assert_eq!(self.servers.len(), 1, "{method} {path}: {error}");
                    self.retries.set(self.retries.get() + 1);
                    false
                }
            }
        })
        .await;
        serde_json::from_str(&received.take()).expect("JSON")
    }

    async fn replace(&self, index: usize, binary: &Path) {
        let mut server = self.servers[index].write().await;
        stop(&server).await;
        let api_key = server.key.clone();
        *server = start_server(&self.shop, index, binary, &api_key).await;
        drop(server);
        eprintln!("server {index} runs {}", binary.display());
        self.wait_for_orders().await;
    }

    /// Replaces the only server while the customers' requests are still arriving. The next one
    /// migrates by itself.
    async fn restart(&self, binary: &Path) {
        let server = self.first().await;
        stop(&server).await;
        let next = start_server(&self.shop, 0, binary, &server.key).await;
        drop(server);
        *self.servers[0].write().await = next;
        self.wait_for_orders().await;
    }

    async fn wait_for_orders(&self) {
        let orders = self.orders.borrow().len();
        eventually("more orders", DEADLINE, || async {
            self.orders.borrow().len() >= orders + ORDERS_PER_STAGE
        })
        .await;
    }

    /// Calls every route: fills the sample shop through one server, and finishes its work through
    /// another or the same one.
    async fn hand_over(&self, round: u8, from: usize, to: usize) {
        let from = self.servers[from].read().await;
        let to = self.servers[to].read().await;
        let mut variables = self.shop.fill(&from, round).await;
        self.shop.run("finish.txt", &to, &mut variables).await;
    }

    async fn finish(&self, variables: &mut Variables) {
        let server = self.first().await;
        self.shop.run("finish.txt", &server, variables).await;
    }

    /// Creates a product, sends its page back, sells it with a bag, and enqueues a receipt.
    async fn order(&self) {
        let sku = format!("ITEM-{}", self.requests.get());
        // One unit is the shop's safety stock.
        let item = product(&sku, 2);
        let created = self.send(Method::POST, "/v1/products", item).await;
        let path = format!("/v1/products/{}", id_of(&created));
        let page = self.send(Method::GET, &path, Value::Null).await;
        self.send(Method::PUT, &path, page).await;
        let cart = json!({"lines": [{"sku": sku, "quantity": 1}, {"sku": "BAG", "quantity": 1}]});
        let reservation = self.send(Method::POST, "/v1/reservations", cart).await;
        let fulfill = format!("/v1/reservations/{}/fulfill", id_of(&reservation));
        self.send(Method::POST, &fulfill, json!({})).await;
        let receipt = json!({"kind": "receipt.send", "queue": "receipts"});
        let job = self.send(Method::POST, "/v1/jobs", receipt).await;
        self.orders.borrow_mut().push(Order {
            product: id_of(&created).to_owned(),
            reservation: id_of(&reservation).to_owned(),
            job: id_of(&job).to_owned(),
        });
    }

    async fn check_orders(&self) {
        let orders = self.orders.take();
        eprintln!(
            "{} orders in {} requests and {} retries",
            orders.len(),
            self.requests.get(),
            self.retries.get()
        );
        let server = self.server(0).await;
        let bags = server.get("/v1/stock/BAG").await;
        assert_eq!(bags["on_hand"], BAGS - orders.len());
        // The reports count each order once, whichever release has taken it.
        let report = format!("/v1/reports/sales?product={}", id_of(&bags["product"]));
        server
            .until(&report, |sales| sales["sold"] == orders.len())
            .await;
        for order in &orders {
            server.get(&format!("/v1/products/{}", order.product)).await;
            let reservation = server
                .get(&format!("/v1/reservations/{}", order.reservation))
                .await;
            assert_eq!(reservation["state"], "fulfilled");
            let job = server.get(&format!("/v1/jobs/{}", order.job)).await;
            assert_eq!(job["state"], "waiting");
        }
        // The old release must park the jobs that only the new one can run. The scripts discard
        // their own dead letters.
        assert_eq!(server.get("/v1/jobs?state=dead").await["items"], json!([]));
        eprintln!("queues: {}", server.get("/v1/queues").await);

        let url = format!("{}/events", self.shop.receiver);
        eventually("an event for every product", DEADLINE, || async {
            let events = http_client().get(&url).read_json().await;
            let created: HashSet<&str> = events
                .as_array()
                .expect("events")
                .iter()
                .filter(|event| event["type"] == "product.created")
                .filter_map(|event| event["subject"].as_str())
                .collect();
            orders
                .iter()
                .all(|order| created.contains(order.product.as_str()))
        })
        .await;
    }
}

/// Starts a server with the search index that its predecessor has left.
async fn start_server(shop: &SampleShop, index: usize, binary: &Path, api_key: &str) -> Server {
    let command = shop
        .command_of(binary)
        .env("STANCHION_SEARCH__DIRECTORY", format!("search-{index}"));
    serve(command, api_key).await
}

fn product(sku: &str, on_hand: usize) -> Value {
    let mut product = crate::server::product(sku);
    product["stock"] = json!({"on_hand": on_hand});
    product
}
