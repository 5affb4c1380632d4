//! Products over HTTP on SQLite beside PocketBase.

use std::path::Path;

use stanchion_testkit::{Process, Running, free_port};

use super::{Bench, Comparison, ROUNDS};
use crate::benchmarks::catalog::bulk::generate;
use crate::benchmarks::catalog::reads::{BY_ID, ids, quoted};
use crate::peers::install::{GoBinary, Source};
use crate::peers::wrk::{self, Plan};
use crate::server::{Server, get_body, wait_until_up};

const POCKETBASE: GoBinary<'_> = GoBinary {
    name: "pocketbase",
    modules: &["github.com/pocketbase/pocketbase@v0.36.8"],
    source: Source::File(include_str!("pocketbase.go")),
};
const PEER: &str = "PocketBase 0.36";
const CLIENTS: u32 = 32;

const CREATE: &str = include_str!("../catalog/create.lua");

/// Requests of a server.
struct Api {
    /// URL of all products.
    products: String,
    /// Query for a page, without the number of products.
    page: &'static str,
    key: Option<String>,
    /// Script that reads products by their ids.
    by_id: String,
}

impl Api {
    async fn new(
        address: &str,
        path: &str,
        page: &'static str,
        key: Option<String>,
    ) -> anyhow::Result<Self> {
        let ids = ids(&get_body(address, &format!("{path}{page}200")).await?)?;
        Ok(Self {
            products: format!("http://{address}{path}"),
            page,
            key,
            by_id: BY_ID.replace("IDS", &quoted(&ids)),
        })
    }

    /// Returns requests per second.
    fn load(&self, bench: &Bench, operation: Operation) -> anyhow::Result<f64> {
        let (url, text) = match operation {
            Operation::Read => (format!("{}/", self.products), self.by_id.as_str()),
            Operation::Page => (format!("{}{}20", self.products, self.page), ""),
            Operation::Create => (self.products.clone(), CREATE),
        };

        let load = wrk::run_without_errors(&Plan {
            url: &url,
            key: self.key.as_deref(),
            connections: CLIENTS,
            seconds: bench.seconds,
            script: text,
        })?;
        Ok(load.requests_per_second)
    }
}

#[derive(Clone, Copy)]
enum Operation {
    Read,
    Page,
    Create,
}

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    if !bench.wants("pocketbase") {
        return Ok(());
    }
    let binary = POCKETBASE.build(bench.directory.path())?;
    let products = bench.directory.path().join("products.ndjson");
    generate(&products, bench.products)?;
    let (_pocketbase, theirs) = pocketbase(bench, &binary, &products).await?;
    let (_stanchion, ours) = stanchion(bench, &products).await?;
    for (what, operation) in [
        ("read a product", Operation::Read),
        ("read a page of 20 products", Operation::Page),
        ("create a product", Operation::Create),
    ] {
        let mut comparison = Comparison::new(&format!("{what}, SQLite, {CLIENTS} clients"), PEER);
        for _ in 0..ROUNDS {
            comparison.theirs.push(theirs.load(bench, operation)?);
            comparison.ours.push(ours.load(bench, operation)?);
        }
        bench.add(comparison);
    }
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
    let path = "/api/collections/products/records";
    let api = Api::new(&address, path, "?skipTotal=true&perPage=", None).await?;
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
    let api = Api::new(server.address(), "/v1/products", "?limit=", Some(key)).await?;
    Ok((server, api))
}
