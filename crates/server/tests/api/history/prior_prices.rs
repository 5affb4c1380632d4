//! The lowest price of the 30 days before a sale.

use std::time::Duration;

use reqwest::Method;
use serde_json::json;
use stanchion_store::query::Query;

use super::Shop;
use crate::world::{Fetch as _, Pending as _, each};

on_both_databases! {
    a_sale_shows_the_lowest_prior_price_if_it_is_known
}

async fn a_sale_shows_the_lowest_prior_price_if_it_is_known(shop: Shop) {
    shop.create("a", json!({})).await;
    shop.create("draft", json!({"status": "draft"})).await;
    shop.create("disabled", json!({"enabled": false})).await;
    let backdate = Query::new(
        "backdate",
        "UPDATE stanchion_catalog.variants SET created_at = now() - $1",
    );
    backdate
        .bind_duration(Duration::from_hours(31 * 24))
        .execute(&shop.world.store)
        .await
        .unwrap();
    shop.create("new", json!({"sale": {"price": 3000}})).await;
    shop.patch("/v1/products/a", json!({"regular_price": 9000}))
        .await;
    let prior_prices = async || {
        let path = "/v1/availability?details=true&sku=a&sku=new&sku=draft&sku=disabled";
        let offers = shop.world.get(path).fetch().ok().await;
        each(&offers["items"], "/lowest_prior_price/amount")
    };
    assert_eq!(prior_prices().await, json!([null, null]));
    for slug in ["a", "draft", "disabled"] {
        let variant = json!({"sku": slug, "enabled": true, "sale": {"price": 3000}});
        let patch = json!({"status": "active", "variants": [variant]});
        shop.patch(&format!("/v1/products/{slug}"), patch).await;
    }
    assert_eq!(prior_prices().await, json!([4999, null, null, null]));

    for (days_hidden, expected) in [(6, json!(4999)), (8, json!(null))] {
        let hide = json!({"status": "draft", "variants": [{"sku": "a", "enabled": false}]});
        shop.patch("/v1/products/a", hide).await;
        let backdate = Query::new(
            "backdate",
            "UPDATE stanchion_catalog.publications SET hidden_at = now() - $1 WHERE hidden_at IS NOT NULL",
        );
        backdate
            .bind_duration(Duration::from_hours(days_hidden * 24))
            .execute(&shop.world.store)
            .await
            .unwrap();
        shop.undo(&shop.last_action().await).await;
        assert_eq!(prior_prices().await, json!([expected, null, null, null]));
    }

    // Clients send pages back. Release 0.1 rejects the field, and the next release may add it.
    let mut page = shop.world.get("/v1/products/a").fetch().ok().await;
    assert_eq!(page["variants"][0].get("lowest_prior_price"), None);
    page["variants"][0]["lowest_prior_price"] = json!({"amount": 4999});
    shop.request(Method::PUT, "/v1/products/a")
        .json(&page)
        .fetch()
        .ok()
        .await;
}
