//! Prices for each market.

mod bulk;
mod caching;
mod editing;
mod pages;
mod past_prices;
mod privacy;
mod search;
mod settings;
mod sheets;

use reqwest::Method;
use serde_json::Value;

use crate::world::{Fetch as _, World};

/// Creates a market or changes some of its fields, however far its rate moves. The shop must have a currency.
pub(crate) async fn put_market(world: &World, editor: &str, key: &str, fields: Value) -> Value {
    let path = format!("/v1/markets/{key}");
    let stored = world.get_as(editor, &path).fetch().await;
    let mut put = world.request(Method::PUT, &format!("{path}?force=true"));
    if let Some(tag) = stored.headers().get("etag") {
        put = put.header("if-match", tag);
    }
    let response = put.bearer_auth(editor).json(&fields).fetch().await;
    let status = response.status();
    let market = response.json().await.unwrap();
    assert!(status.is_success(), "{market}");
    market
}
