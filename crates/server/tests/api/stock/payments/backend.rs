//! A shop's backend for one order, which does what `docs/payments.md` says. Change both together.

use reqwest::{Method, RequestBuilder, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, eventually};

use super::{Event, Fault};
use crate::shop::Shop;
use crate::stock::shop::one_line;
use crate::world::{SOON, header};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Recipe {
    Guide,
    /// A flawed recipe, which opens a session in any state, and releases the cart with the
    /// `ETag` of an expired session.
    Release,
}

#[derive(Clone, Copy, PartialEq)]
enum Status {
    Open,
    Pending,
    Ended,
    Kept,
    Refunded,
}

struct Session {
    name: char,
    status: Status,
    /// The `ETag` with which the session was opened.
    first_etag: String,
    etag: String,
    quantity: i64,
}

pub(super) struct Backend<'a> {
    shop: &'a Shop,
    recipe: Recipe,
    sku: &'a str,
    ttl_seconds: u64,
    /// Path of the reservation, after the first checkout.
    path: String,
    sessions: Vec<Session>,
    is_canceled: bool,
}

impl<'a> Backend<'a> {
    pub(super) fn new(shop: &'a Shop, recipe: Recipe, sku: &'a str, ttl_seconds: u64) -> Self {
        Self {
            shop,
            recipe,
            sku,
            ttl_seconds,
            path: String::new(),
            sessions: Vec::new(),
            is_canceled: false,
        }
    }

    /// Sends the requests for an event. Its repeats have the same idempotency `key`.
    pub(super) async fn handle(&mut self, event: Event, key: &str) {
        let shop = self.shop;
        match event {
            Event::Checkout(name) => self.check_out(name).await,
            Event::Paid(name) => self.on_paid(self.index_of(name)).await,
            Event::Pending(name) => self.on_pending(self.index_of(name), key).await,
            Event::Abandoned(name) => self.on_abandoned(self.index_of(name)).await,
            Event::ChangeCart(quantity) => {
                let change = json!({"lines": one_line(self.sku, quantity)});
                self.patch(key, &change).fetch().ok().await;
            }
            Event::HoldRunsOut => {
                eventually("the hold has run out", SOON, || async {
                    shop.world.stock.expire_due(10).await.unwrap();
                    shop.get(&self.path).await["state"] != "held"
                })
                .await;
            }
            Event::RivalReserves => {
                let cart = json!({"lines": one_line(self.sku, 2)});
                assert_status(
                    &shop.post_once("/v1/reservations", Some(key), cart).await,
                    &[201, 409],
                );
            }
            Event::Adjust(delta) => {
                let path = format!("/v1/stock/{}/adjustments", self.sku);
                shop.post_once(&path, Some(key), json!({"delta": delta}))
                    .ok()
                    .await;
            }
            Event::Ship => self.record("fulfill", key, json!({})).await,
            Event::TakeBack => self.record("unfulfill", key, json!({})).await,
            Event::Return => {
                let parcel = json!({"lines": one_line(self.sku, 1), "location": "default"});
                self.record("returns", key, parcel).await;
            }
            Event::Cancel => {
                self.record("release", key, json!({})).await;
                self.is_canceled = true;
            }
        }
    }

    /// Compares the reservation with the provider's sessions.
    pub(super) async fn check(&self) -> Result<Value, Fault> {
        let reservation = self.shop.get(&self.path).await;
        let state = &reservation["state"];
        let is_order = state == "confirmed" || state == "fulfilled";
        if self.has(Status::Kept) && !is_order && !self.is_canceled {
            Err(Fault::LostOrder)
        } else if self.has(Status::Open) && state == "released" {
            Err(Fault::PayableReleasedCart)
        } else {
            Ok(reservation)
        }
    }

    /// Lets all unpaid sessions expire, and describes the reservation, the stock and the payments.
    pub(super) async fn finish(mut self) -> Result<String, Fault> {
        let mut payments = Vec::new();
        for index in 0..self.sessions.len() {
            let name = self.sessions[index].name;
            match self.sessions[index].status {
                Status::Kept => payments.push(format!(", kept {name}")),
                Status::Refunded => payments.push(format!(", refunded {name}")),
                _ => self.on_abandoned(index).await,
            }
        }
        let reservation = self.check().await?;
        let state = reservation["state"].as_str().unwrap();
        let (on_hand, _, available) = self.shop.quantities(self.sku).await;
        Ok(format!(
            "{state}, {available} of {on_hand} available{}",
            payments.concat()
        ))
    }

    async fn check_out(&mut self, name: char) {
        let cart = json!({"lines": one_line(self.sku, 1), "ttl_seconds": self.ttl_seconds});
        let response = self
            .shop
            .post_once("/v1/reservations", Some(self.sku), cart)
            .await;
        assert_status(&response, &[201]);
        self.path = header(&response, "location");
        let (cart, etag) = with_etag(response).await;
        let is_payable = cart["state"] == "held" && !self.has(Status::Pending);
        if is_payable || self.recipe == Recipe::Release {
            self.sessions.push(Session {
                name,
                status: Status::Open,
                first_etag: etag.clone(),
                etag,
                quantity: quantity_of(&cart),
            });
        }
    }

    async fn on_abandoned(&mut self, index: usize) {
        self.sessions[index].status = Status::Ended;
        let etag = &self.sessions[index].etag;
        match self.recipe {
            Recipe::Guide => assert_status(&self.step("expire", etag).await, &[200, 412]),
            Recipe::Release => assert_status(&self.step("release", etag).await, &[200, 409, 412]),
        }
    }

    async fn on_pending(&mut self, index: usize, key: &str) {
        let request = self.patch(key, &json!({"ttl_seconds": 432_000}));
        let session = &mut self.sessions[index];
        if session.status == Status::Open {
            session.status = Status::Pending;
        }
        let response = request
            .header("if-match", &session.first_etag)
            .fetch()
            .await;
        assert_status(&response, &[200, 409, 412]);
        if response.status() == StatusCode::OK {
            let (cart, etag) = with_etag(response).await;
            if cart["state"] == "held" && quantity_of(&cart) == session.quantity {
                session.etag = etag;
            }
        }
    }

    async fn on_paid(&mut self, index: usize) {
        let status = self.sessions[index].status;
        if status == Status::Refunded {
            return;
        }
        let is_second_payment = status != Status::Kept && self.has(Status::Kept);
        let is_order = self.confirm_or_release(index).await;
        if is_order {
            self.end_open_sessions();
        }
        self.sessions[index].status = if is_order && !is_second_payment {
            Status::Kept
        } else {
            Status::Refunded
        };
    }

    /// Follows the guide's table of errors. Returns whether the cart has become an order, now or
    /// earlier.
    async fn confirm_or_release(&mut self, index: usize) -> bool {
        let mut etag = self.sessions[index].etag.clone();
        let mut response = self.step("confirm", &etag).await;
        if response.status() == StatusCode::PRECONDITION_FAILED {
            let (current, current_etag) =
                with_etag(self.shop.request(Method::GET, &self.path).fetch().await).await;
            if current["confirmed_at"].is_string() {
                return true;
            }
            if quantity_of(&current) != self.sessions[index].quantity {
                return false;
            }
            etag = current_etag;
            response = self.step("confirm", &etag).await;
        }
        if response.status() == StatusCode::OK {
            return true;
        }
        let problem: Value = response.json().await.unwrap();
        if problem["type"] == "/problems/reservation-settled" {
            return problem["reservation"]["confirmed_at"].is_string();
        }
        assert_eq!(problem["type"], "/problems/insufficient-stock");
        self.end_open_sessions();
        self.step("release", &etag).ok().await;
        false
    }

    fn end_open_sessions(&mut self) {
        for session in &mut self.sessions {
            if session.status == Status::Open {
                session.status = Status::Ended;
            }
        }
    }

    fn has(&self, status: Status) -> bool {
        self.sessions.iter().any(|session| session.status == status)
    }

    fn index_of(&self, name: char) -> usize {
        self.sessions
            .iter()
            .position(|session| session.name == name)
            .expect("the checkout has opened the session")
    }

    /// Sends a webhook's request, which has an `ETag` and no idempotency key.
    async fn step(&self, action: &str, etag: &str) -> Response {
        let path = format!("{}/{action}", self.path);
        self.shop
            .request(Method::POST, &path)
            .header("if-match", etag)
            .fetch()
            .await
    }

    /// Sends a merchant's request, which must succeed.
    async fn record(&self, action: &str, key: &str, body: Value) {
        let path = format!("{}/{action}", self.path);
        self.shop.post_once(&path, Some(key), body).ok().await;
    }

    fn patch(&self, key: &str, body: &Value) -> RequestBuilder {
        self.shop
            .request(Method::PATCH, &self.path)
            .header("idempotency-key", key)
            .json(body)
    }
}

async fn with_etag(response: Response) -> (Value, String) {
    let etag = header(&response, "etag");
    (response.json().await.unwrap(), etag)
}

fn quantity_of(reservation: &Value) -> i64 {
    reservation["lines"][0]["quantity"].as_i64().unwrap()
}

#[track_caller]
fn assert_status(response: &Response, allowed: &[u16]) {
    assert!(
        allowed.contains(&response.status().as_u16()),
        "{response:?}"
    );
}
