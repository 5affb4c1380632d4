//! Two servers on PostgreSQL are upgraded one at a time and rolled back, while customers keep ordering.

use std::cell::{Cell, RefCell};
use std::path::{Path, PathBuf};

use futures_util::future::join_all;
use serde_json::{Value, json};
use stanchion_testkit::{eventually, http_client, in_repository};
use tokio::sync::{RwLock, RwLockReadGuard};

use super::release::Release;
use super::shop::{Shop, THIS_BUILD, serve, stop};
use crate::process::{DEADLINE, succeed};
use crate::server::{Fetch as _, Server, id_of};
use crate::site::Site;

const CUSTOMERS: usize = 4;
/// Number of orders that each combination of servers must at least take.
const ORDERS_PER_STAGE: usize = 25;
/// Initial stock of the SKU that is part of every order.
const BAGS: usize = 1_000_000;

/// `STANCHION_OLD_BINARY` and `STANCHION_NEW_BINARY` replace the previous release and this build.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and git"]
async fn slow_an_upgrade_and_a_rollback_fail_no_request_and_lose_no_write() {
    let release = Release::previous();
    let given = |name: &str| std::env::var_os(name).map(in_repository);
    let old = given("STANCHION_OLD_BINARY").unwrap_or_else(|| release.build());
    let new = given("STANCHION_NEW_BINARY").unwrap_or_else(|| PathBuf::from(THIS_BUILD));
    let shop = Shop::new(Site::on_postgres().await, &old, release.path("")).await;
    let fleet = Fleet::start(shop, &old).await;

    let is_open = Cell::new(true);
    let customers = (0..CUSTOMERS).map(|_| async {
        while is_open.get() {
            fleet.order().await;
        }
    });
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
        fleet.replace(1, &old).await;
        fleet.replace(0, &old).await;
        is_open.set(false);
    };
    tokio::join!(join_all(customers), Box::pin(rollout));

    fleet.check_orders().await;
    for binary in [&old, &new] {
        succeed(fleet.shop.command_of(binary).arg("audit")).await;
    }
    for server in &fleet.servers {
        stop(&*server.read().await).await;
    }
}

/// The ids of an order's acknowledged writes.
struct Order {
    product: String,
    reservation: String,
    job: String,
}

/// Two servers behind a load balancer that never retries. Each request holds a read lock, so the write lock drains a server.
struct Fleet {
    shop: Shop,
    servers: [RwLock<Server>; 2],
    requests: Cell<usize>,
    orders: RefCell<Vec<Order>>,
}

impl Fleet {
    async fn start(shop: Shop, binary: &Path) -> Self {
        let api_key = shop.install().await;
        let first = start_server(&shop, 0, binary, &api_key).await;
        let second = start_server(&shop, 1, binary, &api_key).await;
        first.post("/v1/products", product("BAG", BAGS)).await;
        let webhook =
            json!({"url": format!("{}/events", shop.receiver), "types": ["product.created"]});
        first.put("/v1/webhooks/orders", webhook).await;
        Self {
            shop,
            servers: [first, second].map(RwLock::new),
            requests: Cell::default(),
            orders: RefCell::default(),
        }
    }

    /// Returns the server for the next request.
    fn next_server(&self) -> RwLockReadGuard<'_, Server> {
        let turn = self.requests.replace(self.requests.get() + 1);
        self.servers[turn % 2]
            .try_read()
            .or_else(|_| self.servers[(turn + 1) % 2].try_read())
            .expect("only one server is replaced at a time")
    }

    async fn replace(&self, index: usize, binary: &Path) {
        let mut server = self.servers[index].write().await;
        stop(&server).await;
        let api_key = server.key.clone();
        *server = start_server(&self.shop, index, binary, &api_key).await;
        drop(server);
        let orders = self.orders.borrow().len();
        eprintln!(
            "server {index} runs {} after {orders} orders",
            binary.display()
        );
        eventually("more orders", DEADLINE, || async {
            self.orders.borrow().len() >= orders + ORDERS_PER_STAGE
        })
        .await;
    }

    /// Calls every route: fills the sample shop through one server, and finishes its work through another or the same one.
    async fn hand_over(&self, round: u8, from: usize, to: usize) {
        let from = self.servers[from].read().await;
        let to = self.servers[to].read().await;
        let mut variables = self.shop.fill(&from, round).await;
        self.shop.run("finish.txt", &to, &mut variables).await;
    }

    /// Creates a product, sells it with a bag, and enqueues a receipt. Any failed request panics.
    async fn order(&self) {
        let sku = format!("ITEM-{}", self.requests.get());
        let created = self
            .next_server()
            .post("/v1/products", product(&sku, 1))
            .await;
        let page = format!("/v1/products/{}", id_of(&created));
        self.next_server().get(&page).await;
        let cart = json!({"lines": [{"sku": sku, "quantity": 1}, {"sku": "BAG", "quantity": 1}]});
        let reservation = self.next_server().post("/v1/reservations", cart).await;
        self.next_server()
            .fulfill(id_of(&reservation), json!({}))
            .await;
        let receipt = json!({"kind": "receipt.send", "queue": "receipts"});
        let job = self.next_server().post("/v1/jobs", receipt).await;
        self.orders.borrow_mut().push(Order {
            product: id_of(&created).to_owned(),
            reservation: id_of(&reservation).to_owned(),
            job: id_of(&job).to_owned(),
        });
    }

    async fn check_orders(&self) {
        let orders = self.orders.take();
        eprintln!(
            "{} orders in {} requests",
            orders.len(),
            self.requests.get()
        );
        let server = self.next_server();
        assert_eq!(
            server.get("/v1/stock/BAG").await["on_hand"],
            BAGS - orders.len()
        );
        for order in &orders {
            server.get(&format!("/v1/products/{}", order.product)).await;
            let reservation = server
                .get(&format!("/v1/reservations/{}", order.reservation))
                .await;
            assert_eq!(reservation["state"], "fulfilled");
            let job = server.get(&format!("/v1/jobs/{}", order.job)).await;
            assert_eq!(job["state"], "waiting");
        }
        // The old release must park the jobs that only the new one can run. The scripts discard their own dead letters.
        assert_eq!(server.get("/v1/jobs?state=dead").await["items"], json!([]));
        eprintln!("queues: {}", server.get("/v1/queues").await);

        let url = format!("{}/events", self.shop.receiver);
        eventually("an event for every product", DEADLINE, || async {
            let events = http_client().get(&url).read_text().await;
            orders.iter().all(|order| events.contains(&order.product))
        })
        .await;
    }
}

/// Starts a server with the search index that its predecessor has left.
async fn start_server(shop: &Shop, index: usize, binary: &Path, api_key: &str) -> Server {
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
