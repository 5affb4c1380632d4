//! Backends that refund an order as `docs/payments.md` says. Change both together.
//!
//! All of them watch the same order. A seed decides which events each one gets twice, late or
//! never, when its workers overtake each other, and when it crashes in the middle of a refund.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use stanchion_kernel::Entropy;
use stanchion_testkit::{Pending as _, on_both_databases, small_or_large};

use crate::shop::Shop;
use crate::world::{World, product};

on_both_databases! {
    each_unit_is_refunded_once_although_events_are_repeated_reordered_and_lost
}

/// Units by the SKU with which they were sold.
type Units = BTreeMap<String, i64>;

/// The order also has a gift, which nobody has paid for.
const PAID: [(&str, i64); 3] = [("CARD", 3), ("KETTLE", 5), ("MUG", 1)];

struct Backend {
    seed: u64,
    dice: Entropy,
    has_gap: bool,
    /// The subjects of the events that are on their way.
    events: Vec<String>,
    /// The orders that workers have read, and not yet compared with `recorded`.
    reads: Vec<Value>,
    recorded: Units,
    /// The refunds that are not marked as sent, by their ids.
    unsent: BTreeMap<usize, Units>,
    next_id: usize,
    /// The provider's refunds, by their idempotency keys.
    provider: BTreeMap<usize, Units>,
}

impl Backend {
    fn new(seed: u64) -> Self {
        Self {
            seed,
            dice: Entropy::seeded(seed),
            has_gap: false,
            events: Vec::new(),
            reads: Vec::new(),
            recorded: Units::new(),
            unsent: BTreeMap::new(),
            next_id: 0,
            provider: BTreeMap::new(),
        }
    }

    fn below(&self, bound: usize) -> usize {
        usize::try_from(self.dice.below(bound as u64)).unwrap()
    }

    /// Half of the backends lose events. The others must be complete without reading their orders
    /// again.
    fn receive(&mut self, subject: &str) {
        if self.seed.is_multiple_of(2) && self.below(2) == 0 {
            self.has_gap = true;
            return;
        }
        for _ in 0..=self.below(2) {
            self.events.push(subject.to_owned());
        }
    }

    fn is_idle(&self) -> bool {
        self.events.is_empty() && self.reads.is_empty() && self.unsent.is_empty()
    }

    /// Takes one step of any worker.
    async fn work(&mut self, shop: &Shop) {
        match self.below(3) {
            0 if !self.events.is_empty() => {
                let id = self.events.remove(self.below(self.events.len()));
                let order = shop.get(&format!("/v1/reservations/{id}")).await;
                self.reads.push(order);
            }
            1 if !self.reads.is_empty() => {
                let order = self.reads.remove(self.below(self.reads.len()));
                self.record_refund(&order);
            }
            _ => self.send_refund(),
        }
    }

    fn record_refund(&mut self, order: &Value) {
        let paid = units(&PAID);
        let mut refund = Units::new();
        for totals in order["totals"].as_array().unwrap() {
            let sku = totals["sku"].as_str().unwrap();
            let total = |name: &str| totals[name].as_i64().unwrap();
            let kept = total("ordered") - total("canceled") - total("returned");
            let due = paid.get(sku).copied().unwrap_or(0) - kept;
            let recorded = self.recorded.entry(sku.to_owned()).or_default();
            if due > *recorded {
                refund.insert(sku.to_owned(), due - *recorded);
                *recorded = due;
            }
        }
        if !refund.is_empty() {
            self.unsent.insert(self.next_id, refund);
            self.next_id += 1;
        }
    }

    fn send_refund(&mut self) {
        let Some((&id, refund)) = self.unsent.first_key_value() else {
            return;
        };
        self.provider.entry(id).or_insert_with(|| refund.clone());
        let has_crashed = self.below(3) == 0;
        if !has_crashed {
            self.unsent.remove(&id);
        }
    }

    fn refunded(&self) -> Units {
        let mut refunded = Units::new();
        for (sku, units) in self.provider.values().flatten() {
            *refunded.entry(sku.clone()).or_default() += units;
        }
        refunded
    }
}

fn units(units: &[(&str, i64)]) -> Units {
    let units = units.iter();
    units.map(|&(sku, count)| (sku.to_owned(), count)).collect()
}

fn lines(units: &[(&str, i64)]) -> Value {
    let units = units.iter();
    units
        .map(|(sku, quantity)| json!({"sku": sku, "quantity": quantity}))
        .collect()
}

/// The backends, with their position in the change feed.
struct Backends {
    all: Vec<Backend>,
    cursor: String,
}

impl Backends {
    /// Sends the new events on their way, and lets each backend do some of its work.
    async fn deliver(&mut self, shop: &Shop) {
        let query = format!("topic=order&wait_seconds=0&after={}", self.cursor);
        let page = shop.get(&format!("/v1/changes?{query}")).await;
        page["next_cursor"]
            .as_str()
            .unwrap()
            .clone_into(&mut self.cursor);
        for backend in &mut self.all {
            for change in page["items"].as_array().unwrap() {
                backend.receive(change["key"].as_str().unwrap());
            }
            for _ in 0..backend.below(12) {
                backend.work(shop).await;
            }
        }
    }
}

async fn each_unit_is_refunded_once_although_events_are_repeated_reordered_and_lost(world: World) {
    let shop = Shop::new(world).await;
    for sku in ["GIFT", "KETTLE", "MUG"] {
        shop.create_product(product(sku, "active")).await;
        shop.receive(sku, 9).await;
    }
    let mut card = product("CARD", "active");
    card["track_stock"] = json!(false);
    shop.create_product(card).await;
    let mut backends = Backends {
        all: (0..small_or_large(12, 200)).map(Backend::new).collect(),
        cursor: "now".to_owned(),
    };
    backends.deliver(&shop).await;

    let cart = lines(&[PAID.as_slice(), &[("GIFT", 1)]].concat());
    let cart = shop.reserve(None, cart).created().await;
    let id = cart["id"].as_str().unwrap();
    let path = format!("/v1/reservations/{id}");
    shop.settle(&path, "confirm").ok().await;
    backends.deliver(&shop).await;
    let reduction = json!({"lines": lines(&[("CARD", 3), ("KETTLE", 4)])});
    shop.amend(&path, reduction).ok().await;
    backends.deliver(&shop).await;
    // The kettle takes the SKU of the mug, whose line is gone.
    assert_eq!(shop.delete_product("MUG").await.status(), 204);
    shop.edit_product("KETTLE", json!({"sku": "MUG"}))
        .ok()
        .await;
    let steps = [
        (
            "fulfill",
            json!({"lines": lines(&[("CARD", 2), ("MUG", 3)])}),
        ),
        ("unfulfill", json!({"lines": lines(&[("MUG", 1)])})),
        (
            "returns",
            json!({"lines": lines(&[("MUG", 1)]), "location": "default"}),
        ),
        ("release", json!({})),
        (
            "returns",
            json!({"lines": lines(&[("CARD", 1)]), "restock": false}),
        ),
    ];
    for (number, (step, body)) in steps.into_iter().enumerate() {
        let key = number.to_string();
        shop.post_once(&format!("{path}/{step}"), Some(&key), body)
            .ok()
            .await;
        backends.deliver(&shop).await;
    }

    // The customer keeps one card and one kettle.
    let expected = units(&[("CARD", 2), ("KETTLE", 4), ("MUG", 1)]);
    for mut backend in backends.all {
        if backend.has_gap {
            backend.events.push(id.to_owned());
        }
        while !backend.is_idle() {
            backend.work(&shop).await;
        }
        assert_eq!(backend.refunded(), expected, "seed {}", backend.seed);
    }
}
