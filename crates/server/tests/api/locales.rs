//! Texts in several languages.

mod caching;
mod editing;
mod pages;
mod privacy;
mod random_edits;
mod search;
mod settings;
mod shopify;
mod translators;
mod words;

use reqwest::Method;
use serde_json::Value;
use stanchion_testkit::{ApiClient, Fetch as _};

/// Creates a locale, or changes its status or some of its labels.
pub(crate) async fn put_locale(client: &ApiClient, tag: &str, fields: Value) -> Value {
    let path = format!("/v1/locales/{tag}");
    let stored = client.request(Method::GET, &path).fetch().await;
    let mut put = client.request(Method::PUT, &path);
    if let Some(etag) = stored.headers().get("etag") {
        put = put.header("if-match", etag);
    }
    let response = put.json(&fields).fetch().await;
    let status = response.status();
    let locale = response.json().await.unwrap();
    assert!(status.is_success(), "{locale}");
    locale
}
