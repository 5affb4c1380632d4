//! A future or past sale that is saved while another one is running.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{assert_contains, id_of, on_both_databases};

use super::bulk::open_markets;
use super::sheets::try_import;
use crate::shop::Shop;
use crate::world::each;

on_both_databases! {
    a_later_sale_ends_a_running_one_only_if_that_is_confirmed
    a_past_sale_ends_a_running_one_only_if_that_is_confirmed
    a_later_sale_needs_no_confirmation_if_no_price_rises
    a_bulk_change_skips_a_running_sale_unless_it_is_forced
}

const LATER: &str = "2090-01-01T00:00:00Z";

/// Reduces `a` from 20.00 to 10.00, and in Japan from 4,000 to 3,900 yen.
async fn start_sales(shop: &Shop) {
    let sale = |price| json!({"price": price, "starts_at": null, "ends_at": null});
    let sales = json!({"sale": sale(1000), "markets": {"jp": {"sale": sale(3900)}}});
    shop.patch("/v1/products/a", sales).await;
}

/// Returns the prices of `a` in the shop and in Japan.
async fn prices(shop: &Shop) -> Value {
    let mut amounts = Vec::new();
    for path in ["/v1/products/a", "/v1/products/a?market=jp"] {
        amounts.push(shop.get(path).await["variants"][0]["price"]["amount"].clone());
    }
    json!(amounts)
}

async fn a_later_sale_ends_a_running_one_only_if_that_is_confirmed(shop: Shop) {
    assert_needs_confirmation(shop, "starts_at", LATER).await;
}

async fn a_past_sale_ends_a_running_one_only_if_that_is_confirmed(shop: Shop) {
    assert_needs_confirmation(shop, "ends_at", "2020-01-01T00:00:00Z").await;
}

/// Saves and imports a sale that has this `time` in its field `date`.
async fn assert_needs_confirmation(shop: Shop, date: &str, time: &str) {
    open_markets(&shop).await;
    let variant = shop.get("/v1/products/a").await["variants"][0].clone();
    let variant = format!("/v1/variants/{}", id_of(&variant));
    let sale = json!({"sale": {"price": 700, date: time}});
    let in_japan = json!({"markets": {"jp": {"regular_price": 4000, "sale": sale["sale"]}}});
    for (body, columns, rise, raised) in [
        (
            sale,
            format!("sale_price,sale_{date}"),
            "a: 10.00 to 20.00",
            json!([2000, 3900]),
        ),
        (
            in_japan,
            format!("sale_price:jp,sale_{date}:jp"),
            "a in jp: 3900 to 4000",
            json!([1000, 4000]),
        ),
    ] {
        for path in ["/v1/products/a", &variant] {
            for method in [Method::PATCH, Method::PUT] {
                start_sales(&shop).await;
                let (status, problem) = shop.call(method.clone(), path, &body).await;
                assert_eq!(status, 409, "{problem}");
                assert_contains(&problem["detail"].to_string(), rise);
                assert_eq!(each(&problem["prices"], "/sku"), json!(["a"]));
                assert_eq!(prices(&shop).await, json!([1000, 3900]));
                shop.call(method, &format!("{path}?force=true"), &body)
                    .await;
                assert_eq!(prices(&shop).await, raised);
            }
        }
        let mut line = body.clone();
        line["sku"] = json!("a");
        for file in [line.to_string(), format!("sku,{columns}\na,7,{time}\n")] {
            start_sales(&shop).await;
            for query in ["?dry_run=true", ""] {
                let report = try_import(&shop, query, &file).await;
                assert_contains(&report[0]["reason"].to_string(), rise);
            }
            assert_eq!(prices(&shop).await, json!([1000, 3900]));
            try_import(&shop, "?force=true", &file).await;
            assert_eq!(prices(&shop).await, raised);
        }
    }
}

async fn a_later_sale_needs_no_confirmation_if_no_price_rises(shop: Shop) {
    shop.create("a", json!({"regular_price": 2000})).await;
    let ended = json!({"price": 1000, "starts_at": null, "ends_at": "2020-01-01T00:00:00Z"});
    let running = json!({"price": 1000, "starts_at": null, "ends_at": null});
    let later = json!({"price": 700, "starts_at": LATER, "ends_at": null});
    for edit in [
        json!({"sale": later}),
        json!({"sale": {"price": 800}}),
        json!({"sale": ended}),
        json!({"sale": later, "regular_price": 3000}),
        json!({"sale": running}),
        // The author has chosen this higher price.
        json!({"sale": {"price": 1500}}),
        json!({"sale": later, "regular_price": 1500}),
    ] {
        shop.patch("/v1/products/a", edit).await;
    }
}

async fn a_bulk_change_skips_a_running_sale_unless_it_is_forced(shop: Shop) {
    let ids = open_markets(&shop).await;
    start_sales(&shop).await;
    for (market, raised) in [
        (None, json!([2000, 3900])),
        (Some("jp"), json!([2000, 4000])),
    ] {
        let operation = json!({"type": "start_sale", "basis_points": 3000, "starts_at": LATER, "market": market});
        let mut body = json!({"operation": operation, "product_ids": ids});
        let before = prices(&shop).await;
        let preview = shop.preview(&body).await;
        assert_eq!(preview["raised_product_ids"], json!([ids[0]]));
        assert_eq!(preview["changed"], 1);
        let action = shop.run(body.clone()).await;
        assert_eq!(each(&action["skips"], "/product_id"), json!([ids[0]]));
        assert_eq!(prices(&shop).await, before);

        body["operation"]["force"] = json!(true);
        assert_eq!(shop.run(body).await["skips"], json!([]));
        assert_eq!(prices(&shop).await, raised);
    }
}
