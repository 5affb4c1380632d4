use std::time::Duration;

use anyhow::Context as _;
use serde::Deserialize;
use stanchion_testkit::{Database, Postgres, PostgresOptions};

use crate::benchmarks::catalog::reads::ids;
use crate::connection::request;
use crate::server::{Binary, Server, get_body};

/// Servers with the demo catalog on one PostgreSQL database.
pub(super) struct Fleet {
    pub(super) servers: Vec<Server>,
    pub(super) key: String,
    /// Ids of 200 products.
    pub(super) products: Vec<String>,
    _database: Database,
    _postgres: Postgres,
}

/// Interval at which the servers read the change feed without a notification, by default.
pub(super) const POLL: Duration = Duration::from_millis(250);

impl Fleet {
    pub(super) async fn start(servers: usize) -> anyhow::Result<Self> {
        let binary = Binary::build()?;
        let postgres = Postgres::start(PostgresOptions::default()).await;
        let database = postgres.empty_database().await;
        let first = binary.serve(database.url(), &["--demo"]).await?;
        let page = get_body(first.address(), "/v1/products?limit=200").await?;
        let mut started = vec![first];
        while started.len() < servers {
            started.push(binary.serve(database.url(), &[]).await?);
        }
        let key = binary.create_key(database.url(), "catalog:write").await?;
        Ok(Self {
            servers: started,
            key,
            products: ids(&page)?,
            _database: database,
            _postgres: postgres,
        })
    }

    /// Request that reads a product.
    pub(super) fn read(&self, product: usize) -> Vec<u8> {
        request("GET", &self.path(product), &self.key, "")
    }

    /// Request that changes a product. Each `number` creates another content.
    pub(super) fn change(&self, product: usize, number: u64) -> Vec<u8> {
        let body = format!(r#"{{"name":"Name {number}"}}"#);
        request("PATCH", &self.path(product), &self.key, &body)
    }

    fn path(&self, product: usize) -> String {
        format!("/v1/products/{}", self.products[product])
    }
}

/// Reads the version of a product from a response.
pub(super) fn version(body: &[u8]) -> anyhow::Result<usize> {
    #[derive(Deserialize)]
    struct Product {
        version: usize,
    }
    let product: Product = serde_json::from_slice(body).context("no product")?;
    Ok(product.version)
}
