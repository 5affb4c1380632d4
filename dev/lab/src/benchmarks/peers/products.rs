//! Creation of products over HTTP on SQLite beside PocketBase.

use std::path::Path;

use stanchion_testkit::{Process, Running, free_port};

use super::{Bench, Comparison, ROUNDS};
use crate::peers::install::{GoBinary, Source};
use crate::peers::wrk::{self, Plan};
use crate::products::generate;
use crate::server::{Server, wait_until_up};

const POCKETBASE: GoBinary<'_> = GoBinary {
    name: "pocketbase",
    modules: &["github.com/pocketbase/pocketbase@v0.36.8"],
    source: Source::File(include_str!("pocketbase.go")),
};
const PEER: &str = "PocketBase 0.36";
const CLIENTS: u32 = 32;

const CREATE: &str = include_str!("create.lua");

/// Requests of a server.
struct Api {
    /// URL of all products.
    products: String,
    key: Option<String>,
}

impl Api {
    /// Returns the created products per second.
    fn create(&self, bench: &Bench) -> anyhow::Result<f64> {
        let load = wrk::run_without_errors(&Plan {
            url: &self.products,
            key: self.key.as_deref(),
            connections: CLIENTS,
            seconds: bench.seconds,
            script: CREATE,
        })?;
        Ok(load.requests_per_second)
    }
}

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    if !bench.wants("pocketbase") {
        return Ok(());
    }
    let binary = POCKETBASE.build(bench.directory.path())?;
    let products = bench.directory.path().join("products.ndjson");
    generate(&products, bench.variants)?;
    let (_pocketbase, theirs) = pocketbase(bench, &binary, &products).await?;
    let (_stanchion, ours) = stanchion(bench, &products).await?;
    let what = format!("create a product, SQLite, {CLIENTS} clients");
    let mut comparison = Comparison::new(&what, PEER);
    for _ in 0..ROUNDS {
        comparison.theirs.push(theirs.create(bench)?);
        comparison.ours.push(ours.create(bench)?);
    }
    bench.add(comparison);
    Ok(())
}

async fn pocketbase(
    bench: &Bench,
    binary: &Path,
    products: &Path,
) -> anyhow::Result<(Running, Api)> {
    let address = format!("127.0.0.1:{}", free_port());
    let data = bench.directory.path().join("pocketbase-data");
    let running = Process::new(binary)
        .args(["serve", "--http", &address, "--dir"])
        .arg(data)
        .env("PRODUCTS", products)
        .start();
    wait_until_up(&address, "/api/health").await?;
    let api = Api {
        products: format!("http://{address}/api/collections/products/records"),
        key: None,
    };
    Ok((running, api))
}

async fn stanchion(bench: &Bench, products: &Path) -> anyhow::Result<(Server, Api)> {
    let url = format!(
        "sqlite:{}",
        bench.directory.path().join("peers.db").display()
    );
    bench.binary.import(&url, products).await?;
    let server = bench.binary.serve(&url, &[]).await?;
    let scopes = "catalog:read,catalog:write";
    let key = bench.binary.create_key(&url, scopes).await?;
    let api = Api {
        products: format!("{}/v1/products", server.base),
        key: Some(key),
    };
    Ok((server, api))
}
