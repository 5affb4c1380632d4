//! The totals and events of an order, on which the refund recipe in `docs/payments.md` relies. The
//! recipe itself runs in `clients/tests/refunds`.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use stanchion_testkit::{Pending as _, on_both_databases};

use crate::shop::Shop;
use crate::world::{World, product};

on_both_databases! {
    the_units_that_a_customer_keeps_only_go_down_and_each_change_has_an_event
}

/// Units by the SKU with which they were sold.
type Units = BTreeMap<String, i64>;

/// The order also has a gift, which nobody has paid for.
const PAID: [(&str, i64); 3] = [("CARD", 3), ("KETTLE", 5), ("MUG", 1)];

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

/// A backend that reads an order only after an event.
struct Backend {
    cursor: String,
    kept: Units,
}

impl Backend {
    async fn follow(&mut self, shop: &Shop) {
        let query = format!("topic=order&wait_seconds=0&after={}", self.cursor);
        let page = shop.get(&format!("/v1/changes?{query}")).await;
        page["next_cursor"]
            .as_str()
            .unwrap()
            .clone_into(&mut self.cursor);
        for change in page["items"].as_array().unwrap() {
            let id = change["key"].as_str().unwrap();
            let order = shop.get(&format!("/v1/reservations/{id}")).await;
            for totals in order["totals"].as_array().unwrap() {
                let sku = totals["sku"].as_str().unwrap();
                let total = |name: &str| totals[name].as_i64().unwrap();
                let kept = total("ordered") - total("canceled") - total("returned");
                let before = self.kept.insert(sku.to_owned(), kept);
                assert!(before.is_none_or(|before| kept <= before), "{order}");
            }
        }
    }
}

async fn the_units_that_a_customer_keeps_only_go_down_and_each_change_has_an_event(world: World) {
    let shop = Shop::new(world).await;
    for sku in ["GIFT", "KETTLE", "MUG"] {
        shop.create_product(product(sku, "active")).await;
        shop.receive(sku, 9).await;
    }
    let mut card = product("CARD", "active");
    card["track_stock"] = json!(false);
    shop.create_product(card).await;
    let mut backend = Backend {
        kept: Units::new(),
        cursor: "now".to_owned(),
    };
    backend.follow(&shop).await;

    let cart = lines(&[PAID.as_slice(), &[("GIFT", 1)]].concat());
    let cart = shop.reserve(None, cart).created().await;
    let id = cart["id"].as_str().unwrap();
    let path = format!("/v1/reservations/{id}");
    shop.settle(&path, "confirm").ok().await;
    backend.follow(&shop).await;
    let reduction = json!({"lines": lines(&[("CARD", 3), ("KETTLE", 4)])});
    shop.amend(&path, reduction).ok().await;
    backend.follow(&shop).await;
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
        backend.follow(&shop).await;
    }

    let expected = units(&[("CARD", 1), ("GIFT", 0), ("KETTLE", 1), ("MUG", 0)]);
    assert_eq!(backend.kept, expected);
}
