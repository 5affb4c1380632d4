//! A private Meilisearch with the settings of a shop with variants.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, bail};
use serde_json::{Map, Value, json};
use stanchion_testkit::{Process, Running, free_port};

use super::{Data, timed};
use crate::connection::{Connection, request};
use crate::peers::install;
use crate::server::{get_body, wait_until_up};

pub(super) const PEER: &str = "Meilisearch 1.5";
const PACKAGE: &str = "meilisearch=1.5";
/// Fields that an item of `GET /v1/search` has too.
const RETRIEVED: &str = "sku,slug,name,categories,regular_price,sale,currency,attributes";

pub(super) struct Meilisearch {
    address: String,
    _running: Running,
}

impl Meilisearch {
    pub(super) async fn start(directory: &Path) -> anyhow::Result<Self> {
        let prefix = directory.join("meilisearch");
        install::conda(&prefix, PACKAGE)?;
        let address = format!("127.0.0.1:{}", free_port());
        let running = Process::new(prefix.join("bin/meilisearch"))
            .cwd(directory)
            .args(["--no-analytics", "--http-addr", &address])
            // By default it logs each request, which Stanchion does not.
            .args(["--log-level=WARN", "--http-payload-size-limit=4GB"])
            .start();
        wait_until_up(&address, "/health").await?;
        Ok(Self {
            address,
            _running: running,
        })
    }

    /// Indexes the variants that are for sale in one batch, and returns the duration in seconds.
    pub(super) async fn index(&self, data: &Data) -> anyhow::Result<f64> {
        let settings = json!({
            "distinctAttribute": "slug",
            "searchableAttributes": ["name", "sku", "categories", "attributes", "description"],
            "filterableAttributes": facets(&data.attributes),
        });
        self.run("PATCH", "settings", &settings.to_string()).await?;
        let catalog = std::fs::read_to_string(&data.catalog)?;
        let mut documents = Vec::new();
        for line in catalog.lines() {
            let product: Value = serde_json::from_str(line)?;
            if product["status"] == "active" {
                let variants = product["variants"].as_array().context("variants")?.iter();
                let enabled = variants.filter(|variant| variant["enabled"] != false);
                documents.extend(enabled.map(|variant| document(&product, variant).to_string()));
            }
        }
        let documents = format!("[{}]", documents.join(","));
        let added = self.run("POST", "documents?primaryKey=sku", &documents);
        Ok(timed(added).await?.0)
    }

    /// Returns the URL of a search without its text. The categories are a facet too.
    pub(super) fn url(&self, attributes: &[&str]) -> String {
        let facets = facets(attributes).join(",");
        format!(
            "http://{}/indexes/products/search?limit=24&attributesToRetrieve={RETRIEVED}&facets={facets}",
            self.address
        )
    }

    /// Changes the index, and waits for the task that applies the change.
    async fn run(&self, method: &str, path: &str, body: &str) -> anyhow::Result<()> {
        let change = request(method, &format!("/indexes/products/{path}"), "none", body);
        let mut connection = Connection::open(&self.address).await?;
        let task: Value = serde_json::from_slice(connection.send(&change).await?)?;
        let path = format!("/tasks/{}", task["taskUid"]);
        loop {
            let task: Value = serde_json::from_str(&get_body(&self.address, &path).await?)?;
            match task["status"].as_str().context("no status")? {
                "succeeded" => return Ok(()),
                "enqueued" | "processing" => tokio::time::sleep(Duration::from_millis(50)).await,
                _ => bail!("a task of Meilisearch has failed: {task}"),
            }
        }
    }
}

/// Returns the document of a variant. As in our index, it has the product's attributes, its own,
/// and its options.
fn document(product: &Value, variant: &Value) -> Value {
    let attributes: Map<String, Value> = [
        &product["attributes"],
        &variant["attributes"],
        &variant["options"],
    ]
    .into_iter()
    .filter_map(Value::as_object)
    .flatten()
    .map(|(name, value)| (name.to_lowercase(), value.clone()))
    .collect();
    json!({
        "sku": variant["sku"], "regular_price": variant["regular_price"], "sale": variant["sale"],
        "slug": product["slug"], "name": product["name"], "description": product["description"],
        "categories": product["categories"], "currency": product["currency"], "attributes": attributes,
    })
}

fn facets(attributes: &[&str]) -> Vec<String> {
    let attributes = attributes.iter().map(|name| format!("attributes.{name}"));
    attributes.chain(["categories".to_owned()]).collect()
}
