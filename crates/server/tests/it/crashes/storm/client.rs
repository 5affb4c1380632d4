//! A client that shops and keeps stock at random.

mod orders;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_kernel::Entropy;
use stanchion_stock::Reservation;

use super::{LOCATIONS, LOSSY, PARTS, RECIPES, Storm, components, own_sku};

pub(super) struct Client {
    storm: Arc<Storm>,
    number: usize,
    dice: Entropy,
    /// Number of requests so far.
    sent: usize,
    /// The cart or order that it works on, as it is in the ledger of the clients.
    order: Option<Reservation>,
    /// A cart that is left to expire. It enters the ledger only if it is paid for.
    forgotten: Option<Reservation>,
}

impl Client {
    pub(super) fn new(storm: Arc<Storm>, number: usize, dice: Entropy) -> Self {
        Self {
            storm,
            number,
            dice,
            sent: 0,
            order: None,
            forgotten: None,
        }
    }

    /// Acts until the storm is over. The last cart or order stays open.
    pub(super) async fn run(mut self) {
        while !self.storm.is_over.load(Ordering::Relaxed) {
            match self.dice.below(24) {
                0..=2 => self.deliver().await,
                3..=4 => self.transfer().await,
                5 => self.count().await,
                6 => self.repeat_count().await,
                7 => self.edit_kit().await,
                _ => self.shop().await,
            }
            self.storm.ledger().note("action");
        }
        if let Some(cart) = self.forgotten.take() {
            self.give_up(&cart).await;
        }
    }

    fn pick<T: Copy>(&self, choices: &[T]) -> T {
        choices[usize::try_from(self.dice.below(choices.len() as u64)).expect("an index")]
    }

    /// Sends a change until it is decided. Returns `None` if it is refused with the problem
    /// `refusal`.
    async fn send(&mut self, route: (Method, &str), body: Value, refusal: &str) -> Option<Value> {
        self.sent += 1;
        let key = format!("{}-{}", self.number, self.sent);
        let (status, response) = self.storm.pair.decided(route, &key, &body, self.sent).await;
        let is_refused = response["type"] == format!("/problems/{refusal}");
        assert!(status < 300 || is_refused, "{body}: {response}");
        (!is_refused).then_some(response)
    }

    /// Restocks a part that is running out. Regular deliveries would outgrow the sales, and no cart
    /// would be refused or backordered.
    async fn deliver(&mut self) {
        let (sku, _) = self.pick(&PARTS);
        let available = |location| self.storm.ledger().level(sku, location).units.available();
        if LOCATIONS.into_iter().map(available).sum::<i64>() > 2 {
            return;
        }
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
        let sku = self.pick(&LOSSY);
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
        let differences: &[i64] = if LOSSY.contains(&sku) {
            &[-2, -1, 1]
        } else {
            &[1]
        };
        let on_hand = (expected + self.pick(differences)).max(0);
        let line =
            json!({"sku": sku, "location": location, "on_hand": on_hand, "expected": expected});
        let complete = |request: RequestBuilder| {
            request
                .header("content-type", "application/x-ndjson")
                .body(line.to_string())
        };
        let response = self
            .storm
            .pair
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
            .pair
            .attempt(self.sent, (Method::PATCH, path), complete)
            .await
        {
            Some((200, _)) => self.storm.ledger().note("edit"),
            Some((..500, problem)) => panic!("{patch}: {problem}"),
            _ => {}
        }
    }

    /// Counts its own SKU with an idempotency key, receives a unit, and sends the count again,
    /// which must not undo the delivery.
    async fn repeat_count(&mut self) {
        let sku = own_sku(self.number);
        let on_hand = self.pick(&[3, 5, 8]);
        let line = json!({"sku": sku, "on_hand": on_hand});
        let key = format!("count-{}-{}", self.number, self.sent);
        self.send_count(&key, &line).await;
        let path = format!("/v1/stock/{sku}/adjustments");
        let stock = self
            .send((Method::POST, &path), json!({"delta": 1}), "")
            .await;
        assert_eq!(stock.expect("a delivery")["on_hand"], on_hand + 1);
        assert_eq!(self.send_count(&key, &line).await["superseded"], 1);
        let mut ledger = self.storm.ledger();
        ledger.level(&sku, "default").units.on_hand = on_hand + 1;
        ledger.note("repeated count");
    }

    /// Sends a count to both servers in turn until one of them accepts it, and returns the summary.
    async fn send_count(&self, key: &str, line: &Value) -> Value {
        let complete = |request: RequestBuilder| {
            request
                .header("content-type", "application/x-ndjson")
                .header("idempotency-key", key)
                .body(line.to_string())
        };
        let mut server = self.sent;
        loop {
            server += 1;
            match self
                .storm
                .pair
                .attempt(server, (Method::POST, "/v1/stock-counts"), complete)
                .await
            {
                Some((200, mut end)) if end["summary"]["failed"] == 0 && end["error"].is_null() => {
                    return end["summary"].take();
                }
                Some((status @ 400..500, problem)) if status != 409 => panic!("{line}: {problem}"),
                _ => {}
            }
        }
    }
}
