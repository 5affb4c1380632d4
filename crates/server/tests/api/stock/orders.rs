//! Orders, from the payment to the return.

use reqwest::{Method, Response};
use serde_json::{Value, json};
use stanchion_kernel::Timestamp;
use stanchion_testkit::{Fetch as _, Pending as _, eventually, id_of, on_both_databases};

use super::shop::{one_line, stock_shop};
use crate::shop::Shop;
use crate::world::{SOON, World, header, merged};

on_both_databases! {
    an_order_is_confirmed_shipped_in_parts_reduced_moved_canceled_and_returned
    a_late_payment_is_confirmed_if_its_products_can_still_be_sold
    an_order_and_the_history_follow_a_renamed_product
    a_sku_that_fits_two_lines_must_name_its_line
    a_report_that_a_count_has_seen_or_that_is_refused_changes_no_quantity
}

/// A reservation, and the `ETag` that its client has seen last.
struct Seen {
    path: String,
    tag: String,
}

impl Seen {
    async fn reserve(shop: &Shop, key: &str, cart: Value) -> Self {
        let response = shop.post_once("/v1/reservations", Some(key), cart).await;
        Self {
            path: header(&response, "location"),
            tag: header(&response, "etag"),
        }
    }

    /// Sends an action with `If-Match`, or a `PATCH` if the action is empty.
    async fn send(&self, shop: &Shop, action: &str, key: &str, body: &Value) -> Response {
        let request = match action {
            "" => shop.anonymous(Method::PATCH, &self.path),
            _ => shop.anonymous(Method::POST, &format!("{}/{action}", self.path)),
        };
        let request = request.bearer_auth(&shop.key).header("if-match", &self.tag);
        request
            .header("idempotency-key", key)
            .json(body)
            .fetch()
            .await
    }

    /// Takes a step and retries it, as a client does that has lost the response. Returns the
    /// reservation.
    async fn step(&mut self, shop: &Shop, action: &str, body: &Value) -> Value {
        let key = self.tag.replace('"', "");
        let first = self.send(shop, action, &key, body).ok().await;
        let retry = self.send(shop, action, &key, body).await;
        assert_eq!(header(&retry, "idempotent-replayed"), "true");
        let tag = header(&retry, "etag");
        assert_ne!(tag, self.tag);
        assert_eq!(
            tag,
            header(&shop.request(Method::GET, &self.path).fetch().await, "etag")
        );
        assert_eq!(retry.json::<Value>().await.unwrap(), first);
        self.tag = tag;
        first
    }
}

fn lamps(quantity: i64) -> Value {
    json!({"lines": one_line("LAMP", quantity)})
}

async fn an_order_is_confirmed_shipped_in_parts_reduced_moved_canceled_and_returned(world: World) {
    let shop = stock_shop(world).await;
    shop.create_location("berlin", true).await;
    shop.receive("LAMP", 5).await;
    shop.adjust_at("LAMP", "berlin", 3).await;
    let cart = Seen::reserve(&shop, "cart", lamps(5)).await;
    let mut order = Seen {
        path: cart.path.clone(),
        tag: cart.tag.clone(),
    };
    let restocked = merged(lamps(1), &json!({"location": "berlin"}));
    let discarded = merged(lamps(1), &json!({"restock": false}));
    // The units on hand and the confirmed ones afterwards: at the default location, and in Berlin.
    for (action, body, state, units) in [
        ("confirm", lamps(4), "confirmed", [[5, 4], [3, 0]]),
        ("fulfill", lamps(1), "confirmed", [[4, 3], [3, 0]]),
        ("unfulfill", json!({}), "confirmed", [[5, 4], [3, 0]]),
        ("fulfill", lamps(1), "confirmed", [[4, 3], [3, 0]]),
        ("", lamps(3), "confirmed", [[4, 2], [3, 0]]),
        (
            "",
            json!({"locations": ["berlin"]}),
            "confirmed",
            [[4, 0], [3, 2]],
        ),
        ("fulfill", lamps(1), "confirmed", [[4, 0], [2, 1]]),
        ("release", json!({}), "released", [[4, 0], [2, 0]]),
        ("returns", restocked, "released", [[4, 0], [3, 0]]),
        ("returns", discarded, "released", [[4, 0], [3, 0]]),
    ] {
        if action != "confirm" {
            let key = format!("stale-{}", order.tag.replace('"', ""));
            cart.send(&shop, action, &key, &body)
                .refused(412, "precondition-failed")
                .await;
        }
        let changed = order.step(&shop, action, &body).await;
        assert_eq!(changed["state"], state, "{action} {body}");
        if state == "confirmed" {
            // The payment's webhook comes again.
            let key = format!("webhook-{}", changed["version"]);
            assert_eq!(
                cart.send(&shop, "confirm", &key, &lamps(4)).ok().await,
                changed
            );
        }
        let stock = shop.get("/v1/stock/LAMP").await;
        let levels = stock["locations"].as_array().unwrap().iter();
        let found: Value = levels
            .map(|level| json!([level["on_hand"], level["confirmed"]]))
            .collect();
        assert_eq!(found, json!(units), "{action} {body}");
        assert_eq!(stock["held"], 0);
    }
    assert_eq!(
        shop.get(&order.path).await["lines"],
        json!([{
            "sku": "LAMP", "quantity": 3, "counted": true, "backordered": 0, "fulfilled": 2, "returned": 2,
            "allocations": [{"location": "default", "quantity": 1, "fulfilled": 1}, {"location": "berlin", "quantity": 2, "fulfilled": 1}],
        }])
    );
    shop.assert_sound().await;
}

async fn a_late_payment_is_confirmed_if_its_products_can_still_be_sold(world: World) {
    let shop = stock_shop(world).await;
    shop.world.product(&shop.key, "MUG", "active").await;
    for sku in ["LAMP", "VASE", "MUG"] {
        shop.receive(sku, 2).await;
    }
    let reserve = |sku, key| {
        Seen::reserve(
            &shop,
            key,
            json!({"lines": one_line(sku, 1), "ttl_seconds": 1}),
        )
    };
    let mut first = reserve("LAMP", "a").await;
    let second = reserve("LAMP", "b").await;
    let archived = reserve("VASE", "c").await;
    let replaced = reserve("MUG", "d").await;
    shop.edit_product("VASE", json!({"status": "archived"}))
        .ok()
        .await;
    let last = shop.get(&replaced.path).await["expires_at"].take();
    let last: Timestamp = serde_json::from_value(last).unwrap();
    let is_over = async || shop.world.stock.now().await.unwrap() >= last;
    eventually("the carts expire", SOON, is_over).await;
    // No background task ends reservations here, but the retry of a request does.
    for (sku, key) in [("LAMP", "a"), ("LAMP", "b"), ("VASE", "c"), ("MUG", "d")] {
        reserve(sku, key).await;
    }
    shop.create_reservation("LAMP", 1).await;
    shop.edit_product("MUG", json!({"sku": "CUP"})).ok().await;
    shop.world.product(&shop.key, "MUG", "active").await;
    shop.receive("MUG", 2).await;

    assert_eq!(
        first.step(&shop, "confirm", &json!({})).await["state"],
        "confirmed"
    );
    for (cart, reason) in [
        (&second, "insufficient_stock"),
        (&archived, "not_for_sale"),
        (&replaced, "insufficient_stock"),
    ] {
        for action in ["confirm", "fulfill"] {
            let refused = cart
                .send(&shop, action, &cart.path, &json!({}))
                .refused(409, "insufficient-stock")
                .await;
            assert_eq!(refused["lines"][0]["reason"], reason, "{refused}");
        }
        assert_eq!(shop.get(&cart.path).await["state"], "expired");
    }
    assert_eq!(shop.quantities("LAMP").await, (2, 2, 0));
    for sku in ["VASE", "MUG", "CUP"] {
        assert_eq!(shop.quantities(sku).await, (2, 0, 2), "{sku}");
    }
    shop.assert_sound().await;
}

async fn an_order_and_the_history_follow_a_renamed_product(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 5).await;
    let order = shop.create_order("LAMP", 2).await;
    for (from, to) in [("LAMP", "LIGHT"), ("LIGHT", "LANTERN")] {
        shop.edit_product(from, json!({"sku": to})).ok().await;
    }
    shop.world.product(&shop.key, "LAMP", "active").await;
    shop.receive("LAMP", 9).await;
    let shipped = shop.settle(&order, "fulfill").ok().await;
    assert_eq!(shipped["lines"][0]["sku"], "LANTERN");
    assert_eq!(shop.quantities("LANTERN").await, (3, 0, 3));
    assert_eq!(shop.quantities("LAMP").await, (9, 0, 9));
    assert_eq!(
        shop.list_field("/v1/reservations?sku=LANTERN", "id").await,
        json!([shipped["id"]])
    );

    let first_page = shop.get("/v1/stock/LANTERN/movements?limit=1").await;
    assert_eq!(first_page.get("former_skus"), None);
    let last_page = shop.get("/v1/stock/LANTERN/movements").await;
    let mut history = Vec::new();
    for previous in last_page["former_skus"].as_array().unwrap() {
        let [sku, cursor] = ["sku", "cursor"].map(|field| previous[field].as_str().unwrap());
        let page = shop
            .get(&format!("/v1/stock/{sku}/movements?cursor={cursor}"))
            .await;
        let movements = page["items"].as_array().unwrap().iter();
        history.extend(
            movements.map(|movement| json!([sku, movement["kind"], movement["on_hand_delta"]])),
        );
    }
    // The delivery of the new lamp is not part of it.
    let expected = json!([
        ["LIGHT", "renamed", -5],
        ["LIGHT", "renamed", 5],
        ["LAMP", "renamed", -5],
        ["LAMP", "confirmed", 0],
        ["LAMP", "reserved", 0],
        ["LAMP", "received", 5],
    ]);
    assert_eq!(json!(history), expected);
    shop.assert_sound().await;
}

async fn a_sku_that_fits_two_lines_must_name_its_line(world: World) {
    let shop = stock_shop(world).await;
    shop.receive("LAMP", 2).await;
    shop.receive("VASE", 3).await;
    let cart = json!([{"sku": "LAMP", "quantity": 2}, {"sku": "VASE", "quantity": 3}]);
    let cart = shop.reserve(None, cart).created().await;
    let order = format!("/v1/reservations/{}", id_of(&cart));
    let named = |ordered_as: &str, quantity: i64| json!({"sku": "LAMP", "ordered_as": ordered_as, "quantity": quantity});
    shop.amend(&order, json!({"lines": [named("LAMP", 1)]}))
        .invalid_at("/lines")
        .await;
    shop.settle(&order, "confirm").ok().await;
    let step = async |action: &str, body: Value| {
        let key = stanchion_web::conditional::body_hash(body.to_string().as_bytes());
        shop.post_once(&format!("{order}/{action}"), Some(&key.to_string()), body)
            .await
    };
    let lamp = json!({"lines": one_line("LAMP", 1)});

    // Only one line has the SKU now, but the other one was ordered with it.
    for (from, to) in [("LAMP", "LIGHT"), ("VASE", "LAMP")] {
        shop.edit_product(from, json!({"sku": to})).ok().await;
    }
    step("fulfill", lamp.clone())
        .refused(422, "ambiguous-sku")
        .await;
    step("fulfill", json!({"lines": [named("LAMP", 2)]}))
        .ok()
        .await;
    assert_eq!(shop.quantities("LIGHT").await, (0, 0, 0));
    // Only the vase has units left to ship.
    step("fulfill", json!({"lines": one_line("LAMP", 2)}))
        .ok()
        .await;

    shop.amend(&order, json!({"lines": one_line("LAMP", 2)}))
        .refused(422, "ambiguous-sku")
        .await;
    step("unfulfill", lamp).refused(422, "ambiguous-sku").await;
    shop.amend(
        &order,
        json!({"lines": [named("LAMP", 2), named("VASE", 2)]}),
    )
    .ok()
    .await;

    // Now both lines have the same SKU.
    assert_eq!(shop.delete_product("LIGHT").await.status(), 204);
    shop.edit_product("LAMP", json!({"sku": "LIGHT"}))
        .ok()
        .await;
    let returned = |lines: Value| step("returns", json!({"lines": lines, "restock": false}));
    let refused = returned(one_line("LIGHT", 1))
        .refused(422, "ambiguous-sku")
        .await;
    assert_eq!(
        refused["lines"],
        json!([{"sku": "LIGHT", "ordered_as": ["VASE", "LAMP"]}])
    );
    returned(json!([{"sku": "LIGHT", "ordered_as": "LAMP", "quantity": 2}]))
        .ok()
        .await;
    let after = returned(one_line("VASE", 1)).ok().await;
    let totals = json!([
        {"sku": "LAMP", "ordered": 2, "canceled": 0, "fulfilled": 2, "returned": 2},
        {"sku": "VASE", "ordered": 3, "canceled": 1, "fulfilled": 2, "returned": 1},
    ]);
    assert_eq!(after["totals"], totals);
    assert_eq!(after["lines"][1]["ordered_as"], "LAMP");
    assert_eq!(shop.get(&order).await, after);
    shop.assert_sound().await;
}

async fn a_report_that_a_count_has_seen_or_that_is_refused_changes_no_quantity(world: World) {
    let shop = stock_shop(world).await;
    shop.create_location("berlin", true).await;
    shop.receive("LAMP", 5).await;
    let order = shop.create_order("LAMP", 1).await;
    for location in ["default", "berlin"] {
        shop.count(json!({"sku": "LAMP", "location": location, "on_hand": 3}))
            .await;
    }
    let past = "2020-01-01T00:00:00.000000Z";
    for (path, body) in [
        ("/v1/stock/LAMP/adjustments".to_owned(), json!({"delta": 1})),
        (
            "/v1/stock/LAMP/transfers".to_owned(),
            json!({"from": "default", "to": "berlin", "quantity": 9}),
        ),
        (format!("{order}/fulfill"), json!({})),
        (
            format!("{order}/returns"),
            merged(lamps(1), &json!({"location": "berlin"})),
        ),
    ] {
        let report = |at| {
            shop.post_once(
                &path,
                Some("report"),
                merged(body.clone(), &json!({"occurred_at": at})),
            )
        };
        let problem = report("2999-01-01T00:00:00Z")
            .refused(422, "validation")
            .await;
        assert_eq!(problem["errors"][0]["pointer"], "/occurred_at");
        report(past).ok().await;
        assert_eq!(shop.quantities("LAMP").await.0, 6, "{path}");
        let ledger = shop.get("/v1/stock/LAMP/movements").await;
        assert_eq!(ledger["items"][0]["occurred_at"], past);
    }
    let path = format!("{order}/unfulfill");
    for (key, body) in [("named", lamps(1)), ("all", json!({}))] {
        shop.post_once(&path, Some(key), body)
            .refused(422, "more-than-shipped")
            .await;
    }
    shop.send(Method::POST, &path, json!({}))
        .refused(400, "bad-request")
        .await;
    assert_eq!(shop.quantities("LAMP").await, (6, 0, 6));
    shop.assert_sound().await;
}
