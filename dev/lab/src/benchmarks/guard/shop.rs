//! A database with products and stock, and requests for it.

use anyhow::Context as _;
use stanchion_testkit::Postgres;
use tempfile::TempDir;

use crate::benchmarks::catalog::bulk::generate;
use crate::benchmarks::catalog::reads::{Sample, ids, items};
use crate::connection::{Connection, request};
use crate::database::{Database, Empty};
use crate::server::{Binary, Server, get_body};

pub(super) struct Shop {
    pub(super) key: String,
    /// Path of a product.
    pub(super) product: String,
    pub(super) searches: Vec<Vec<u8>>,
    pub(super) reservations: Vec<Vec<u8>>,
    pub(super) database: Empty,
    /// Directory of the images.
    pub(super) images: TempDir,
    binary: Binary,
    _homes: (TempDir, Postgres),
}

impl Shop {
    pub(super) async fn new(database: Database, products: usize) -> anyhow::Result<Self> {
        let (binary, directory) = (Binary::build()?, TempDir::new()?);
        let postgres = Postgres::start_durable().await;
        let file = directory.path().join("products.ndjson");
        generate(&file, products)?;
        let database = database.empty(&postgres, directory.path()).await?;
        binary.import(&database.url, &file).await?;
        if let Some(database) = &database.database {
            // This work would otherwise begin during one of the measurements.
            database.psql("VACUUM ANALYZE").await;
            database.psql("CHECKPOINT").await;
        }
        let key = binary
            .create_key(&database.url, "catalog:read,stock:write,limits:check")
            .await?;
        let server = binary.serve(&database.url, &[]).await?;
        let page = get_body(server.address(), "/v1/products?limit=200").await?;
        let items = items(&page)?;
        let mut connection = Connection::open(server.address()).await?;
        let mut reservations = Vec::new();
        for item in items.iter().take(20) {
            let sku = item["sku"].as_str().context("no SKU")?;
            let path = format!("/v1/stock/{sku}/adjustments");
            let delivery = r#"{"delta":1000000,"reason":"delivery"}"#;
            server.call("POST", &path, &key, delivery).await?;
            let order =
                format!(r#"{{"lines":[{{"sku":"{sku}","quantity":1}}],"ttl_seconds":900}}"#);
            let order = request("POST", "/v1/reservations", &key, &order);
            let status = connection.status(&order).await?;
            anyhow::ensure!(status == 201, "a reservation got the status {status}");
            reservations.push(order);
        }
        let words = Sample::of(&items)
            .words
            .into_iter()
            .filter(|word| word.is_ascii());
        let search = |word| {
            request(
                "GET",
                &format!("/v1/products?sort=price&q={word}"),
                &key,
                "",
            )
        };
        Ok(Self {
            product: format!("/v1/products/{}", ids(&page)?[0]),
            searches: words.map(search).collect(),
            reservations,
            key,
            database,
            images: TempDir::new()?,
            binary,
            _homes: (directory, postgres),
        })
    }

    pub(super) async fn serve(&self, variables: &[(&str, &str)]) -> anyhow::Result<Server> {
        let images = format!("file:{}", self.images.path().display());
        let variables = [variables, &[("STANCHION_MEDIA__STORE", &images)]].concat();
        self.binary
            .serve_with(&self.database.url, &[], &variables)
            .await
    }
}
