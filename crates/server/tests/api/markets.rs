//! Prices for each market.

mod bulk;
mod caching;
mod editing;
mod pages;
mod past_prices;
mod privacy;
mod running_sales;
mod search;
mod settings;
mod sheets;

use reqwest::Method;
use serde_json::Value;
use stanchion_testkit::{ApiClient, Fetch as _};

/// Creates a market or changes some of its fields, however far its rate moves. The shop must have a
/// currency.
pub(crate) async fn put_market(client: &ApiClient, key: &str, fields: Value) -> Value {
    let path = format!("/v1/markets/{key}");
    let stored = client.request(Method::GET, &path).fetch().await;
    let mut put = client.request(Method::PUT, &format!("{path}?force=true"));
    if let Some(tag) = stored.headers().get("etag") {
        put = put.header("if-match", tag);
    }
    let response = put.json(&fields).fetch().await;
    let status = response.status();
    let market = response.json().await.unwrap();
    assert!(status.is_success(), "{market}");
    market
}
