//! Demo products for a benchmark, and the products in a response.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use stanchion::demo;

use crate::peers::wrk::{self, Load, Plan};

/// Differs from the seed of the demo shop, with whose products BOLT trains the released binary.
const SEED: u64 = demo::SEED + 1;

/// Files with products and queries.
pub(crate) struct Data {
    pub(crate) catalog: PathBuf,
    pub(crate) queries: PathBuf,
    /// Attributes that are counted as facets, beside the category.
    pub(crate) attributes: [&'static str; 4],
}

impl Data {
    /// Uses `catalog.ndjson` and `queries.txt` in the directory `given`. Without one, it writes
    /// demo products with `count` variants to `scratch`, and the first three words of each name as
    /// a query.
    pub(crate) fn new(given: Option<&Path>, scratch: &Path, count: usize) -> anyhow::Result<Self> {
        let directory = given.unwrap_or(scratch);
        let data = Self {
            catalog: directory.join("catalog.ndjson"),
            queries: directory.join("queries.txt"),
            // Demo products have no brand.
            attributes: [
                "color",
                "size",
                "material",
                given.map_or("weight_g", |_| "brand"),
            ],
        };
        if given.is_none() {
            generate(&data.catalog, count)?;
            let queries = demo::products(SEED, count).map(|product| {
                let words: Vec<_> = product.name.split(' ').take(3).collect();
                words.join(" ") + "\n"
            });
            std::fs::write(&data.queries, queries.collect::<String>())?;
        }
        Ok(data)
    }

    /// Counts the variants in the catalog.
    pub(crate) fn variants(&self) -> anyhow::Result<usize> {
        let catalog = std::fs::read_to_string(&self.catalog)?;
        let count = |line: &str| {
            let product: serde_json::Value = serde_json::from_str(line)?;
            anyhow::Ok(product["variants"].as_array().context("variants")?.len())
        };
        catalog.lines().map(count).sum()
    }

    /// Returns the path of a search with five facets, without its text.
    pub(crate) fn search_path(&self) -> String {
        let facets = self.attributes.join("&facet=");
        format!("/v1/search?limit=24&facet=category&facet={facets}")
    }

    /// Sends the queries to `url` in the order of their file.
    pub(crate) fn search(
        &self,
        url: &str,
        key: &str,
        connections: u32,
        seconds: u32,
    ) -> anyhow::Result<Load> {
        let queries = self.queries.to_string_lossy();
        wrk::run_without_errors(&Plan {
            url,
            key: Some(key),
            connections,
            seconds,
            script: &include_str!("queries.lua").replace("FILE", &queries),
        })
    }
}

/// Writes demo products with `count` variants in total, in the format of `stanchion import`.
pub(crate) fn generate(path: &Path, count: usize) -> anyhow::Result<()> {
    let mut out = BufWriter::new(File::create(path)?);
    for product in demo::products(SEED, count) {
        serde_json::to_writer(&mut out, &product)?;
        out.write_all(b"\n")?;
    }
    Ok(out.flush()?)
}

/// Ids of the products on a page.
pub(crate) fn ids(page: &str) -> anyhow::Result<Vec<String>> {
    let id = |item: &serde_json::Value| item["id"].as_str().map(str::to_owned);
    let ids: Vec<String> = items(page)?.iter().filter_map(id).collect();
    ensure!(!ids.is_empty(), "the catalog is empty");
    Ok(ids)
}

pub(crate) fn items(page: &str) -> anyhow::Result<Vec<serde_json::Value>> {
    let page: serde_json::Value = serde_json::from_str(page)?;
    Ok(page["items"].as_array().context("items")?.clone())
}
