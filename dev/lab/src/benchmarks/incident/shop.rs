//! A demo server with an OTLP receiver.

use std::time::Duration;

use anyhow::Context as _;
use serde_json::Value;
use stanchion_testkit::free_port;
use tempfile::TempDir;

use crate::connection::Connection;
use crate::products::items;
use crate::server::{Binary, Server};

pub(super) struct Shop {
    pub(super) server: Server,
    pub(super) key: String,
    /// Address of the OTLP receiver.
    pub(super) otlp: String,
    /// Ids and SKUs of the products that the traffic of a drill reads.
    pub(super) products: Vec<(String, String)>,
    pub(super) directory: TempDir,
}

impl Shop {
    /// Starts a server, on SQLite without a `database`.
    pub(super) async fn start(
        binary: &Binary,
        database: Option<&str>,
        variables: &[(&str, &str)],
    ) -> anyhow::Result<Self> {
        let directory = TempDir::new()?;
        let otlp = format!("127.0.0.1:{}", free_port());
        let sqlite = format!("sqlite:{}/shop.db", directory.path().display());
        let database = database.unwrap_or(&sqlite);
        // The server rejects the demo images, because their rendering would disturb the baseline.
        let defaults = [
            ("STANCHION_TELEMETRY__OTLP_LISTEN_HTTP", &*otlp),
            ("STANCHION_MEDIA__MAX_PIXELS", "1"),
        ];
        let variables = [&defaults, variables].concat();
        let server = binary.serve_with(database, &["--demo"], &variables).await?;
        let key = server.demo_key().await;
        let list = "/v1/products?limit=20&sort=name&status=active";
        let page = server.call("GET", list, &key, "").await?;
        let product = |item: &Value| {
            Some((
                item["id"].as_str()?.to_owned(),
                item["variant"]["sku"].as_str()?.to_owned(),
            ))
        };
        let products = items(&page)?
            .iter()
            .map(product)
            .collect::<Option<_>>()
            .context("invalid product")?;
        wait_until_idle(server.pid()).await;
        Ok(Self {
            server,
            key,
            otlp,
            products,
            directory,
        })
    }

    /// Sends a request with the admin key, and returns the body of the response.
    pub(super) async fn call(&self, method: &str, path: &str, body: &str) -> anyhow::Result<Value> {
        let body = self.server.call(method, path, &self.key, body).await?;
        Ok(serde_json::from_str(&body).unwrap_or_default())
    }

    /// Creates a `POST` request with the admin key.
    pub(super) fn post(&self, path: &str, media_type: &str, body: &[u8]) -> Vec<u8> {
        let key = &self.key;
        let length = body.len();
        let head = format!(
            "POST {path} HTTP/1.1\r\nhost: lab\r\nauthorization: Bearer {key}\r\ncontent-type: {media_type}\r\ncontent-length: {length}\r\n\r\n"
        );
        [head.as_bytes(), body].concat()
    }
}

/// Waits for the end of the work after the start, for at most a minute.
async fn wait_until_idle(pid: u32) {
    for _ in 0..60 {
        let before = crate::cpu::of_family(pid);
        tokio::time::sleep(Duration::from_secs(1)).await;
        if crate::cpu::of_family(pid) - before < 0.1 {
            return;
        }
    }
}

/// Sends requests at a fixed rate, each on a new connection, until the future is dropped.
pub(super) async fn arrive(
    address: &str,
    per_second: u32,
    request: impl Fn(u32) -> Vec<u8>,
) -> anyhow::Result<()> {
    let mut ticks = tokio::time::interval(Duration::from_secs(1) / per_second);
    let mut open = tokio::task::JoinSet::new();
    for number in 0.. {
        ticks.tick().await;
        while open.try_join_next().is_some() {}
        let address = address.to_owned();
        let request = request(number);
        if open.len() < 200 {
            open.spawn(async move { Connection::open(&address).await?.status(&request).await });
        }
    }
    Ok(())
}
