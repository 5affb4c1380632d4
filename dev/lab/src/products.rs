//! Demo products for a benchmark, and the products in a response.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::Path;

use anyhow::{Context as _, ensure};
use stanchion::demo;

/// Writes demo products in the format of `stanchion import`.
pub(crate) fn generate(path: &Path, count: usize) -> anyhow::Result<()> {
    let mut out = BufWriter::new(File::create(path)?);
    for product in demo::products(demo::SEED, count) {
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
