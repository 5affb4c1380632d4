//! Six weeks of a shop whose true demand is known. Customers who find a product sold out leave no
//! trace.

use std::time::Duration;

use serde_json::json;
use stanchion_stock::{Adjust, Confirm, Lines, Reserve, StockError};
use stanchion_testkit::{Pending as _, on_both_databases};

use super::super::shop::{one_line, stock_shop};
use super::{backdate, catch_up, create_product, read_report, ship_and_return};
use crate::shop::Shop;
use crate::world::World;

const STEPS_A_DAY: u64 = 2;
const STEPS: u64 = 42 * STEPS_A_DAY;

struct Article {
    sku: &'static str,
    /// The largest demand in one step. All smaller ones, down to 1, are as likely. It is 0 for an
    /// article that sells only in a kit.
    largest_demand: u64,
    /// The steps between two deliveries, and their units.
    delivery: (u64, i64),
    /// The true demand for each day, with that for bundles, and without the units that can be sold
    /// again.
    daily_demand: f64,
}

const ARTICLES: [Article; 8] = [
    // Never sold out.
    Article {
        sku: "STEADY",
        largest_demand: 5,
        delivery: (14, 60),
        daily_demand: 6.0,
    },
    // Sold out for more than half of each week.
    Article {
        sku: "SCARCE",
        largest_demand: 9,
        delivery: (14, 30),
        daily_demand: 10.0,
    },
    // Sold out for the last five weeks.
    Article {
        sku: "GONE",
        largest_demand: 7,
        delivery: (STEPS, 50),
        daily_demand: 8.0,
    },
    // Each step also has a customer for a kit with two of them.
    Article {
        sku: "PART",
        largest_demand: 1,
        delivery: (14, 50),
        daily_demand: 6.0,
    },
    // Each step also has a customer who sends three back in good condition, and one who sends two
    // back damaged.
    Article {
        sku: "SHIRT",
        largest_demand: 3,
        delivery: (14, 70),
        daily_demand: 8.0,
    },
    // Each step has a customer for two bikes, until the wheels run out after two weeks. One wheel
    // is left.
    Article {
        sku: "WHEEL",
        largest_demand: 0,
        delivery: (STEPS, 113),
        daily_demand: 8.0,
    },
    Article {
        sku: "FRAME",
        largest_demand: 0,
        delivery: (STEPS, 100),
        daily_demand: 4.0,
    },
    // Each delivery waits at the dock until the next one arrives.
    Article {
        sku: "DOCKED",
        largest_demand: 5,
        delivery: (14, 50),
        daily_demand: 6.0,
    },
];

on_both_databases! { the_reorder_list_finds_the_true_demand }

async fn the_reorder_list_finds_the_true_demand(world: World) {
    let shop = stock_shop(world).await;
    for article in &ARTICLES {
        create_product(&shop, article.sku, json!({})).await;
    }
    create_product(&shop, "KIT", json!({"components": one_line("PART", 2)})).await;
    let bike = json!([{"sku": "FRAME", "quantity": 1}, {"sku": "WHEEL", "quantity": 2}]);
    create_product(&shop, "BIKE", json!({"components": bike})).await;
    for location in ["dock", "damaged"] {
        shop.create_location(location, false).await;
    }
    for step in 0..STEPS {
        // These are the customers since the last step, so they come before its deliveries.
        if step > 0 {
            buy(&shop, "KIT", 1).await;
            buy(&shop, "BIKE", 2).await;
            ship_and_return(&shop, "SHIRT", 3, 3, Some("default")).await;
            ship_and_return(&shop, "SHIRT", 2, 2, Some("damaged")).await;
        }
        for article in &ARTICLES {
            // The factor shares no divisor with any of the demands, so each quantity comes in turn.
            if let Some(further) = (step * 13).checked_rem(article.largest_demand) {
                buy(&shop, article.sku, 1 + further).await;
            }
            let (interval, units) = article.delivery;
            if step % interval == 0 {
                deliver(&shop, article.sku, units, step).await;
            }
        }
        backdate(
            &shop,
            Duration::from_hours(24 / STEPS_A_DAY * (STEPS - step)),
        )
        .await;
        // The first run finds two weeks in the ledger, and each later one continues from there.
        if step >= 28 && step % 5 == 0 {
            catch_up(&shop).await;
        }
    }

    let report = read_report(&shop, "reorder?days=60").await;
    let items = report["items"].as_array().unwrap();
    assert_eq!(items.len(), ARTICLES.len(), "{report}");
    for article in &ARTICLES {
        let item = items
            .iter()
            .find(|item| item["sku"] == article.sku)
            .unwrap();
        let number = |name: &str| item[name].as_f64().unwrap();
        let needed = article.daily_demand * 60.0 - number("available");
        assert!(
            (number("daily_rate") / article.daily_demand - 1.0).abs() < 0.15,
            "{item}"
        );
        assert!((number("quantity") / needed - 1.0).abs() < 0.2, "{item}");
    }
    // By the calendar, the scarce article would seem to have less than half its demand.
    let scarce = items.iter().find(|item| item["sku"] == "SCARCE").unwrap();
    assert!(scarce["days_on_sale"].as_f64() < Some(21.0), "{scarce}");
    let docked = items.iter().find(|item| item["sku"] == "DOCKED").unwrap();
    assert_eq!(docked["unsellable"], 50);
}

async fn deliver(shop: &Shop, sku: &str, units: i64, step: u64) {
    if sku == "DOCKED" {
        shop.adjust_at(sku, "dock", units).await;
        if step > 0 {
            let transfer = json!({"from": "dock", "to": "default", "quantity": units});
            let path = format!("/v1/stock/{sku}/transfers");
            shop.post_once(&path, None, transfer).ok().await;
        }
    } else {
        let delivery = Adjust::new(sku, units);
        shop.world.stock.adjust(delivery, None).await.unwrap();
    }
}

/// Orders as many of the `wanted` units as there are, or all the wanted bundles or none.
async fn buy(shop: &Shop, sku: &str, wanted: u64) {
    let stock = &shop.world.stock;
    let row = stock.row(sku).await.unwrap().unwrap_or_default();
    let mut quantity = i64::try_from(wanted).unwrap();
    if row.components.is_empty() {
        quantity = quantity.min(row.available());
    }
    let Ok(lines) = Lines::one(sku, quantity) else {
        return;
    };
    let cart = match stock.reserve(Reserve::new(lines), None).await {
        Err(StockError::Refused(_)) if !row.components.is_empty() => return,
        outcome => outcome.unwrap(),
    };
    stock
        .confirm(cart.id, Confirm::default(), None)
        .await
        .unwrap();
}
