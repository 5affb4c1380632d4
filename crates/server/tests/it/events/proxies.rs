//! Which outgoing requests follow the proxy variables.

use std::collections::BTreeSet;

use reqwest::Method;
use serde_json::json;

use crate::deployment::Deployment;
use crate::process::{finish, succeed};
use crate::webhook::Webhook;

/// Starts an endpoint that plays a proxy for plain HTTP, and returns it with the variable that
/// selects it.
async fn proxy() -> (Webhook, Vec<(String, String)>) {
    let proxy = Webhook::start().await;
    let variable = ("http_proxy".to_owned(), proxy.url.clone());
    (proxy, vec![variable])
}

fn hosts(proxy: &Webhook) -> Vec<String> {
    let requests = proxy.requests().into_iter();
    let hosts =
        requests.map(|request| request.headers["host"].to_str().expect("a name").to_owned());
    let unique_hosts: BTreeSet<_> = hosts.collect();
    unique_hosts.into_iter().collect()
}

#[tokio::test]
async fn only_remote_urls_of_the_operator_go_through_the_proxy() {
    let (proxy, variables) = proxy().await;
    let local = Webhook::start().await;
    let issuer = Webhook::start().await;
    let remote = local.section("remote", "product.*");
    let config = [
        format!(
            "[auth]\njwks = '{}'\nissuer = 'i'\naudience = 'a'\n",
            issuer.url
        ),
        local.section("local", "product.*"),
        remote.replace(&local.url, "http://hooks.invalid/"),
    ];
    let shop = Deployment::with_variables(&config.concat(), variables).await;
    assert!(!issuer.requests().is_empty(), "the keys were loaded");
    let id = shop.product("A").await;
    local.event("product.created", &id).await;
    proxy.event("product.created", &id).await;

    let image = json!({"url": "http://images.invalid/1.jpg"});
    let path = format!("/v1/products/{id}/images");
    let (status, problem) = shop.call(Method::POST, &path, &image).await;
    assert_eq!(status, 503, "{problem}");

    let command = |words: &[&str]| shop.command().env("STANCHION_KEY", &shop.key).args(words);
    let metrics = format!("{}/metrics", shop.base);
    succeed(command(&["cache", "stats", "--url", &metrics])).await;
    let both = ["--server", &shop.base, "--server", "http://peer.invalid"];
    finish(command(&["mitigate", "list"]).args(both)).await;
    let excluded = command(&["health", "--url", "http://excluded.invalid/"]);
    finish(excluded.env("no_proxy", "excluded.invalid")).await;
    assert_eq!(hosts(&proxy), ["hooks.invalid", "peer.invalid"]);
}

#[cfg(feature = "s3")]
#[tokio::test]
async fn a_bucket_is_behind_the_proxy_and_its_local_credentials_are_not() {
    let (proxy, variables) = proxy().await;
    proxy.respond(|_| Some(403));
    let credentials = r#"{"AccessKeyId":"a","SecretAccessKey":"s","Token":"t","Expiration":"2999-01-01T00:00:00Z"}"#;
    let router = axum::Router::new().fallback(async move || credentials);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let agent = format!("http://{}/", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, router).into_future());

    let site = crate::site::Site::on_sqlite().await;
    std::fs::write(site.path().join("token"), "t").unwrap();
    let check = site
        .command(&["serve", "--check"])
        .envs(variables)
        .env("STANCHION_MEDIA__STORE", "s3://images")
        .env("AWS_ENDPOINT", "http://s3.invalid")
        .env("AWS_ALLOW_HTTP", "true")
        .env("AWS_CONTAINER_CREDENTIALS_FULL_URI", agent)
        .env("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "token");
    let (_, check) = finish(check).await;
    assert_eq!(hosts(&proxy), ["s3.invalid"], "{}", check.stderr());
}
