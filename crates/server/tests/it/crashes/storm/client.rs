//! A client that shops and keeps stock at random.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_kernel::Entropy;
use stanchion_stock::HeldLine;

use super::{KITS, LOCATIONS, PARTS, RECIPES, Storm, components};
use crate::server::id_of;

pub(super) struct Client {
    storm: Arc<Storm>,
    number: usize,
    dice: Entropy,
    /// Number of requests so far.
    sent: usize,
    cart: Option<Cart>,
}

/// A held reservation.
struct Cart {
    path: String,
    locations: Vec<&'static str>,
    lines: Vec<HeldLine>,
}

impl Client {
    pub(super) fn new(storm: Arc<Storm>, number: usize, dice: Entropy) -> Self {
        Self {
            storm,
            number,
            dice,
            sent: 0,
            cart: None,
        }
    }

    /// Acts until the storm is over. The last cart stays reserved.
    pub(super) async fn run(mut self) {
        while !self.storm.is_over.load(Ordering::Relaxed) {
            match (self.dice.below(16), self.cart.is_some()) {
                (0..=2, _) => self.deliver().await,
                (3..=4, _) => self.transfer().await,
                (5, _) => self.count().await,
                (6, _) => self.edit_kit().await,
                (7..=9, true) | (_, false) => self.fill_cart().await,
                (10, true) => self.settle("release").await,
                (_, true) => self.settle("commit").await,
            }
            self.storm.ledger().note("action");
        }
    }

    fn pick<T: Copy>(&self, choices: &[T]) -> T {
        choices[usize::try_from(self.dice.below(choices.len() as u64)).expect("an index")]
    }

    /// Sends a change until it is decided. Returns `None` if it is refused with the problem `refusal`.
    async fn send(&mut self, route: (Method, &str), body: Value, refusal: &str) -> Option<Value> {
        self.sent += 1;
        let key = format!("{}-{}", self.number, self.sent);
        let (status, response) = self.storm.shop.decided(route, &key, &body, self.sent).await;
        let is_refused = response["type"] == format!("/problems/{refusal}");
        assert!(status < 300 || is_refused, "{body}: {response}");
        (!is_refused).then_some(response)
    }

    async fn deliver(&mut self) {
        let (sku, _) = self.pick(&PARTS);
        let location = self.pick(&LOCATIONS);
        let delta = self.pick(&[1, 2, 5]);
        let path = format!("/v1/stock/{sku}/adjustments");
        self.send(
            (Method::POST, &path),
            json!({"location": location, "delta": delta}),
            "",
        )
        .await;
        let mut ledger = self.storm.ledger();
        ledger.level(sku, location).units.on_hand += delta;
        ledger.note("delivery");
    }

    async fn transfer(&mut self) {
        let (sku, _) = self.pick(&PARTS);
        let from = self.pick(&LOCATIONS);
        let quantity = self.pick(&[1, 2]);
        let to = self.pick(
            &LOCATIONS
                .into_iter()
                .filter(|location| *location != from)
                .collect::<Vec<_>>(),
        );
        let path = format!("/v1/stock/{sku}/transfers");
        let body = json!({"from": from, "to": to, "quantity": quantity});
        if self
            .send((Method::POST, &path), body, "stock-out-of-bounds")
            .await
            .is_some()
        {
            let mut ledger = self.storm.ledger();
            ledger.level(sku, from).units.on_hand -= quantity;
            ledger.level(sku, to).units.on_hand += quantity;
            ledger.note("transfer");
        }
    }

    /// Counts a location, and expects the units that the clients know of.
    async fn count(&mut self) {
        let (sku, _) = self.pick(&PARTS);
        let location = self.pick(&LOCATIONS);
        let expected = self.storm.ledger().level(sku, location).units.on_hand;
        let on_hand = (expected + self.pick(&[-2, -1, 1])).max(0);
        let line =
            json!({"sku": sku, "location": location, "on_hand": on_hand, "expected": expected});
        let complete = |request: RequestBuilder| {
            request
                .header("content-type", "application/x-ndjson")
                .body(line.to_string())
        };
        let response = self
            .storm
            .shop
            .attempt(self.sent, (Method::POST, "/v1/stock-counts"), complete)
            .await;
        let mut ledger = self.storm.ledger();
        match response {
            Some((200, end)) if end["summary"]["updated"] == 1 => {
                ledger.level(sku, location).units.on_hand += on_hand - expected;
                ledger.note("count");
            }
            Some((200, end)) if end["summary"].is_object() && end["error"].is_null() => {}
            Some((400..500, problem)) => panic!("{line}: {problem}"),
            _ => ledger.level(sku, location).unknown.push(on_hand - expected),
        }
    }

    async fn edit_kit(&mut self) {
        let path = &self.storm.kits[self.pick(&[0, 1])];
        let patch = json!({"components": components(self.pick(&RECIPES))});
        let complete = |request: RequestBuilder| request.header("if-match", "*").json(&patch);
        match self
            .storm
            .shop
            .attempt(self.sent, (Method::PATCH, path), complete)
            .await
        {
            Some((200, _)) => self.storm.ledger().note("edit"),
            Some((..500, problem)) => panic!("{patch}: {problem}"),
            _ => {}
        }
    }

    /// Reserves a cart, or changes the one that it has.
    async fn fill_cart(&mut self) {
        let skus: Vec<_> = PARTS.map(|(sku, _)| sku).into_iter().chain(KITS).collect();
        let line = |_| (self.pick(&skus), self.pick(&[1, 1, 2, 3]));
        let wanted: BTreeMap<_, _> = (0..self.pick(&[1, 2, 3])).map(line).collect();
        let wanted: Vec<_> = wanted.into_iter().collect();
        let mut body = json!({"lines": components(&wanted), "ttl_seconds": 3600});
        let (method, path, locations) = match &self.cart {
            Some(cart) => (Method::PATCH, cart.path.clone(), cart.locations.clone()),
            None => {
                let locations = self.pick(&[
                    &LOCATIONS[..],
                    &LOCATIONS,
                    &LOCATIONS[1..],
                    &["rome", "default"],
                ]);
                body["locations"] = json!((locations != LOCATIONS).then_some(locations));
                body.as_object_mut()
                    .expect("an object")
                    .retain(|_, value| !value.is_null());
                (
                    Method::POST,
                    "/v1/reservations".to_owned(),
                    locations.to_vec(),
                )
            }
        };
        let Some(held) = self.send((method, &path), body, "insufficient-stock").await else {
            return self.storm.ledger().note("refusal");
        };
        let lines = lines_of(&held);
        assert_eq!(
            lines
                .iter()
                .map(|line| (&*line.sku, line.quantity))
                .collect::<Vec<_>>(),
            wanted
        );
        let mut ledger = self.storm.ledger();
        lines
            .iter()
            .flat_map(|line| check_line(line, &locations))
            .for_each(|event| ledger.note(event));
        ledger.hold(&lines, 1);
        let path = format!("/v1/reservations/{}", id_of(&held));
        if let Some(old) = self.cart.replace(Cart {
            path,
            locations,
            lines,
        }) {
            ledger.hold(&old.lines, -1);
            ledger.note("change");
        }
    }

    /// Ends the cart. A commit must take the units from where they were held, whatever has happened to the kits since.
    async fn settle(&mut self, end: &'static str) {
        let cart = self.cart.take().expect("a cart");
        self.send(
            (Method::POST, &format!("{}/{end}", cart.path)),
            json!({}),
            "",
        )
        .await;
        let mut ledger = self.storm.ledger();
        ledger.hold(&cart.lines, -1);
        for part in cart
            .lines
            .iter()
            .flat_map(HeldLine::parts)
            .filter(|_| end == "commit")
        {
            for allocation in &part.allocations {
                ledger.level(&part.sku, &allocation.location).units.on_hand -= allocation.quantity;
            }
        }
        ledger.note(end);
    }
}

fn lines_of(reservation: &Value) -> Vec<HeldLine> {
    serde_json::from_value(reservation["lines"].clone()).expect("lines")
}

/// Checks that a line holds all its units at permitted locations, and returns the events that it shows.
fn check_line(line: &HeldLine, locations: &[&str]) -> Vec<&'static str> {
    let mut events = Vec::new();
    if KITS.contains(&&*line.sku) {
        let recipe = line
            .components
            .iter()
            .map(|component| (&*component.sku, component.quantity / line.quantity));
        assert!(RECIPES.contains(&&*recipe.collect::<Vec<_>>()), "{line:?}");
        events.push("bundle");
    }
    for part in line.parts() {
        let allocations = || part.allocations.iter();
        assert_eq!(
            allocations()
                .map(|allocation| allocation.quantity)
                .sum::<i64>(),
            part.quantity,
            "{line:?}"
        );
        assert!(
            allocations().all(|allocation| locations.contains(&&*allocation.location)),
            "{line:?}"
        );
        assert!(
            part.backordered == 0 || !PARTS.contains(&(&part.sku, 0)),
            "{line:?}"
        );
        events.extend((part.allocations.len() > 1).then_some("split"));
        events.extend((part.backordered > 0).then_some("backorder"));
    }
    events
}
