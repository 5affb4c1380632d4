//! The reservations of a client, from the cart to the return.

use std::collections::BTreeMap;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::Clock;
use stanchion_stock::{BACKORDER, HeldLine, Reservation, State};

use super::Client;
use crate::crashes::storm::{KITS, LOCATIONS, LOSSY, PARTS, RECIPES, components};

impl Client {
    /// Takes the next step of its reservation, or starts another one.
    pub(super) async fn shop(&mut self) {
        let Some(order) = self.order.clone() else {
            return self.start().await;
        };
        match (order.state, self.dice.below(10)) {
            (State::Held, 0..=2) => self.change_cart(&order).await,
            (State::Held, 3) => self.end(&order, "release").await,
            (State::Held, 4..=8) => self.confirm(&order).await,
            (State::Confirmed, 0..=1) => self.end(&order, "cancellation").await,
            (State::Confirmed, 2..=3) => self.relocate(&order).await,
            (State::Held | State::Confirmed, _) => self.ship(&order).await,
            _ => self.take_return(&order).await,
        }
    }

    /// Sends a request about a reservation, and checks its lines. Returns `None` if there are too
    /// few units.
    async fn request(&mut self, route: (Method, &str), body: Value) -> Option<Reservation> {
        let Some(response) = self.send(route, body, "insufficient-stock").await else {
            self.storm.ledger().note("refusal");
            return None;
        };
        let reservation: Reservation = serde_json::from_value(response).expect("a reservation");
        for line in &reservation.lines {
            for event in check_line(line, &reservation.locations) {
                self.storm.ledger().note(event);
            }
        }
        Some(reservation)
    }

    /// Sends an action, or a `PATCH` if it is empty, and books the difference. Retries must not
    /// make it more than one change.
    async fn step(&mut self, old: &Reservation, action: &str, body: Value) -> Option<Reservation> {
        let method = if action.is_empty() {
            Method::PATCH
        } else {
            Method::POST
        };
        let path = format!("/v1/reservations/{}{action}", old.id);
        let new = self.request((method, &path), body).await?;
        assert_eq!(new.version, old.version + 1, "{path}");
        let mut ledger = self.storm.ledger();
        ledger.book(old, -1);
        ledger.book(&new, 1);
        self.order = Some(new.clone());
        Some(new)
    }

    fn wanted(&self) -> Vec<(&'static str, i64)> {
        let skus: Vec<_> = PARTS.map(|(sku, _)| sku).into_iter().chain(KITS).collect();
        let line = |_| (self.pick(&skus), self.pick(&[1, 1, 2, 3]));
        let wanted: BTreeMap<_, _> = (0..self.pick(&[1, 2, 3])).map(line).collect();
        wanted.into_iter().collect()
    }

    /// Pays for the forgotten cart if it has expired, or reserves a new one.
    async fn start(&mut self) {
        let now = Clock::system().now();
        if let Some(cart) = self.forgotten.take_if(|cart| cart.expires_at <= now) {
            return self.pay_late(&cart).await;
        }
        let is_forgotten = self.forgotten.is_none() && self.dice.below(3) == 0;
        let ttl_seconds = if is_forgotten { 1 } else { 3600 };
        let wanted = self.wanted();
        let mut body = json!({"lines": components(&wanted), "ttl_seconds": ttl_seconds});
        let locations = self.pick(&[&[][..], &[], &LOCATIONS[1..], &["rome", "default"]]);
        if !locations.is_empty() {
            body["locations"] = json!(locations);
        }
        let Some(cart) = self.request((Method::POST, "/v1/reservations"), body).await else {
            return;
        };
        assert_eq!(quantities(&cart), wanted);
        assert_eq!(cart.locations, locations);
        if is_forgotten {
            self.forgotten = Some(cart);
        } else {
            self.storm.ledger().book(&cart, 1);
            self.order = Some(cart);
        }
    }

    async fn pay_late(&mut self, cart: &Reservation) {
        let path = format!("/v1/reservations/{}/confirm", cart.id);
        let Some(order) = self.request((Method::POST, &path), json!({})).await else {
            return self.give_up(cart).await;
        };
        assert_eq!(
            (order.state, quantities(&order)),
            (State::Confirmed, quantities(cart))
        );
        let mut ledger = self.storm.ledger();
        ledger.book(&order, 1);
        ledger.note("late confirmation");
        self.order = Some(order);
    }

    /// Releases a cart that is not in the ledger of the clients.
    pub(super) async fn give_up(&mut self, cart: &Reservation) {
        let path = format!("/v1/reservations/{}/release", cart.id);
        self.send((Method::POST, &path), json!({}), "").await;
    }

    async fn change_cart(&mut self, cart: &Reservation) {
        let wanted = self.wanted();
        let body = json!({"lines": components(&wanted), "ttl_seconds": 3600});
        if let Some(changed) = self.step(cart, "", body).await {
            assert_eq!(quantities(&changed), wanted);
            self.storm.ledger().note("change");
        }
    }

    /// An order must keep the components that were held, whatever has happened to the kits since.
    async fn confirm(&mut self, cart: &Reservation) {
        let parts = |reservation: &Reservation| -> Vec<_> {
            reservation
                .parts()
                .map(|part| (part.sku.clone(), part.quantity))
                .collect()
        };
        if let Some(order) = self.step(cart, "/confirm", json!({})).await {
            assert_eq!(
                (order.state, parts(&order)),
                (State::Confirmed, parts(cart))
            );
            self.storm.ledger().note("confirmation");
        } else {
            let is_lossy = |part: &HeldLine| LOSSY.contains(&&*part.sku);
            assert!(cart.parts().any(is_lossy), "its units were held: {cart:?}");
        }
    }

    async fn end(&mut self, order: &Reservation, event: &'static str) {
        let ended = self.step(order, "/release", json!({})).await;
        assert_eq!(ended.map(|ended| ended.state), Some(State::Released));
        self.storm.ledger().note(event);
    }

    async fn relocate(&mut self, order: &Reservation) {
        let locations = [self.pick(&LOCATIONS)];
        if let Some(moved) = self.step(order, "", json!({"locations": locations})).await {
            assert_eq!(moved.locations, locations);
            self.storm.ledger().note("move");
        }
    }

    /// Ships one unit or everything, from one location or from any.
    ///
    /// A named line ships even from an empty shelf, and its response does not say so. So only lines
    /// that are never short are named.
    async fn ship(&mut self, order: &Reservation) {
        let can_be_named = |line: &&HeldLine| {
            line.fulfilled < line.quantity
                && line.parts().iter().all(|part| !LOSSY.contains(&&*part.sku))
        };
        let named = order
            .lines
            .iter()
            .find(can_be_named)
            .filter(|_| self.pick(&[true, false]));
        let mut body = json!({"location": self.pick(&[None, None, Some("berlin")])});
        if let Some(line) = named {
            body["lines"] = components(&[(&line.sku, 1)]);
        }
        let Some(shipped) = self.step(order, "/fulfill", body).await else {
            return;
        };
        let total =
            |order: &Reservation| -> i64 { order.lines.iter().map(|line| line.fulfilled).sum() };
        let units = total(&shipped) - total(order);
        assert!(units == 1 || (units > 1 && named.is_none()), "{shipped:?}");
        if shipped.state == State::Confirmed {
            self.storm.ledger().note("partial shipment");
        }
    }

    /// Returns a unit of some finished orders, and forgets the order.
    async fn take_return(&mut self, order: &Reservation) {
        let shipped = order.lines.iter().find(|line| line.fulfilled > 0);
        if let Some(line) = shipped.filter(|_| self.pick(&[true, false])) {
            let location = self.pick(&LOCATIONS);
            let body = json!({"lines": components(&[(&line.sku, 1)]), "location": location});
            self.step(order, "/returns", body).await.expect("a return");
            let mut ledger = self.storm.ledger();
            for part in line.parts() {
                ledger.level(&part.sku, location).units.on_hand += part.quantity / line.quantity;
            }
            ledger.note("return");
        }
        self.order = None;
    }
}

fn quantities(reservation: &Reservation) -> Vec<(&str, i64)> {
    let lines = reservation.lines.iter();
    lines.map(|line| (&*line.sku, line.quantity)).collect()
}

/// Checks that a line has all its units, and its unshipped ones at permitted locations. Returns the
/// events that it shows.
fn check_line(line: &HeldLine, locations: &[String]) -> Vec<&'static str> {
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
        let allocated: i64 = part.allocations.iter().map(|units| units.quantity).sum();
        assert_eq!(allocated + part.backordered, part.quantity, "{line:?}");
        for (place, _) in part.unshipped() {
            assert!(
                locations.is_empty() || locations.iter().any(|code| code == place),
                "{line:?}"
            );
            assert!(
                place != BACKORDER || !PARTS.contains(&(&part.sku, 0)),
                "{line:?}"
            );
        }
        events.extend((part.allocations.len() > 1).then_some("split"));
        events.extend((part.backordered > 0).then_some("backorder"));
    }
    events
}
