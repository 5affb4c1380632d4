//! A backend refunds orders as `docs/payments.md` says, while the shop is upgraded, rolled back and
//! upgraded again.

use std::collections::BTreeMap;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{eventually, id_of};

use super::{Fleet, binaries, product};
use crate::process::{DEADLINE, succeed};
use crate::site::Site;
use crate::webhook::Webhook;

const WEBHOOK: &str = "/v1/webhooks/backend";
/// Number of lamps that each customer has paid for.
const PAID: i64 = 5;

/// The life of an order: a request's path and lamps, and how many lamps are due afterwards.
const STEPS: [(&str, Option<i64>, i64); 6] = [
    ("/confirm", None, 0),
    ("", Some(4), 1),
    ("/fulfill", Some(3), 1),
    ("/returns", Some(1), 2),
    ("/release", None, 3),
    ("/returns", Some(1), 4),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and git"]
async fn slow_each_unit_is_refunded_once_through_an_upgrade_and_a_rollback() {
    let [old, new] = binaries();
    let fleet = Fleet::start(Site::on_empty_postgres().await, &old, 2).await;
    let rollout = async {
        let mut backend = Backend::start(&fleet).await;
        backend.advance_orders().await;
        succeed(fleet.shop.command_of(&new).arg("migrate")).await;
        for _ in 0..2 {
            for index in 0..2 {
                backend.advance_orders().await;
                fleet.replace(index, &new).await;
            }
            backend.catch_up().await;
            backend.advance_orders().await;
            backend.wait_for_refunds().await;
            for index in 0..2 {
                fleet.replace(index, &old).await;
                backend.advance_orders().await;
            }
        }
        assert_ne!(backend.refunded(), backend.due(), "no event was missed");
        for index in 0..2 {
            fleet.replace(index, &new).await;
        }
        backend.catch_up().await;

        // Every event arrives again, and must change nothing.
        let seen = backend.handled;
        let since = json!({"since": backend.started_at});
        let replay = format!("{WEBHOOK}/replay");
        fleet.first().await.post(&replay, since).await;
        eventually("all events have been repeated", DEADLINE, async || {
            let mut first = backend.webhook.accepted();
            let again = first.split_off(seen);
            let mut ours = first.iter().filter(|event| backend.is_ours(event));
            ours.all(|event| again.iter().any(|other| other["id"] == event["id"]))
        })
        .await;
        backend.handle_events().await;
        assert_eq!(backend.refunded(), backend.due());
    };
    fleet.check_under_load(Box::pin(rollout), &new).await;
}

#[derive(Default)]
struct Order {
    /// Number of [`STEPS`] that it has taken.
    steps: usize,
    /// Number of lamps that the backend has refunded.
    refunded: i64,
}

struct Backend<'a> {
    fleet: &'a Fleet,
    webhook: Webhook,
    is_subscribed: bool,
    /// Number of events that it has handled.
    handled: usize,
    started_at: Value,
    orders: BTreeMap<String, Order>,
}

impl<'a> Backend<'a> {
    async fn start(fleet: &'a Fleet) -> Self {
        let lamp = product("LAMP", 1_000);
        let mut lamp = fleet.send(Method::POST, "/v1/products", lamp).await;
        Self {
            fleet,
            webhook: Webhook::start().await,
            is_subscribed: false,
            handled: 0,
            started_at: lamp["created_at"].take(),
            orders: BTreeMap::new(),
        }
    }

    /// Begins an order, and takes the next step of each. So every order changes its release at
    /// other points of its life.
    async fn advance_orders(&mut self) {
        let lamps = |quantity: i64| json!({"lines": [{"sku": "LAMP", "quantity": quantity}]});
        let fleet = self.fleet;
        let cart = fleet
            .send(Method::POST, "/v1/reservations", lamps(PAID))
            .await;
        self.orders
            .insert(id_of(&cart).to_owned(), Order::default());
        for (id, order) in &mut self.orders {
            let Some((step, quantity, _)) = STEPS.get(order.steps) else {
                continue;
            };
            let method = if step.is_empty() {
                Method::PATCH
            } else {
                Method::POST
            };
            let path = format!("/v1/reservations/{id}{step}");
            let mut body = quantity.map_or_else(|| json!({}), lamps);
            if *step == "/returns" {
                body["restock"] = json!(false);
            }
            fleet.send(method, &path, body).await;
            order.steps += 1;
        }
        self.handle_events().await;
    }

    /// Does what the upgrade guide asks for once the last old server has stopped.
    async fn catch_up(&mut self) {
        if !self.is_subscribed {
            let webhook = json!({"url": self.webhook.url, "types": ["order.*"]});
            self.fleet.send(Method::PUT, WEBHOOK, webhook).await;
            self.is_subscribed = true;
        }
        let ids: Vec<_> = self.orders.keys().cloned().collect();
        for id in ids {
            self.refund(&id).await;
        }
        assert_eq!(self.refunded(), self.due());
    }

    /// Checks that the events are enough while all servers send them.
    async fn wait_for_refunds(&mut self) {
        while self.refunded() != self.due() {
            eventually("another event", DEADLINE, async || {
                self.webhook.accepted().len() > self.handled
            })
            .await;
            self.handle_events().await;
        }
    }

    async fn handle_events(&mut self) {
        for event in self.webhook.accepted().split_off(self.handled) {
            self.handled += 1;
            if self.is_ours(&event) {
                self.refund(subject(&event)).await;
            }
        }
    }

    /// The other events are about the fleet's own orders.
    fn is_ours(&self, event: &Value) -> bool {
        self.orders.contains_key(subject(event))
    }

    async fn refund(&mut self, id: &str) {
        let path = format!("/v1/reservations/{id}");
        let reservation = self.fleet.send(Method::GET, &path, Value::Null).await;
        // The previous release has no totals.
        let Some(totals) = reservation["totals"].get(0) else {
            return;
        };
        let total = |name: &str| totals[name].as_i64().expect("a total");
        let kept = total("ordered") - total("canceled") - total("returned");
        let order = self.orders.get_mut(id).expect("an order");
        order.refunded = order.refunded.max(PAID - kept);
        assert!(order.refunded <= order.due(), "{reservation}");
    }

    fn refunded(&self) -> Vec<i64> {
        self.orders.values().map(|order| order.refunded).collect()
    }

    fn due(&self) -> Vec<i64> {
        self.orders.values().map(Order::due).collect()
    }
}

impl Order {
    fn due(&self) -> i64 {
        STEPS[self.steps - 1].2
    }
}

fn subject(event: &Value) -> &str {
    event["subject"].as_str().expect("a subject")
}
