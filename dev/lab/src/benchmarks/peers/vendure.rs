//! A storefront's work beside Vendure, a complete shop system. The results have a report of their
//! own.

mod installation;
mod reads;

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use stanchion_testkit::Postgres;

use self::installation::{Installation, PEER, Vendure};
use self::reads::{CLIENTS, Workload};
use super::{Bench, Options, ROUNDS};
use crate::connection::request;
use crate::load::timed;
use crate::report::Report;
use crate::server::Server;
use crate::summary::{Summary, ratio};

/// Stock of each variant.
const UNITS: u32 = 5;
const CUSTOMERS: u32 = 30;

#[derive(serde::Deserialize)]
struct Product {
    slug: String,
    name: String,
    variants: Vec<Variant>,
}

#[derive(serde::Deserialize)]
struct Variant {
    sku: String,
    regular_price: u64,
    options: Value,
}

/// State of the comparison.
struct Shops<'a> {
    bench: &'a Bench,
    products: Vec<Product>,
    installation: Installation,
    /// URL of our database.
    url: &'a str,
    key: String,
    report: Report,
}

pub(super) async fn measure(bench: &Bench, options: &Options) -> anyhow::Result<()> {
    if !bench.wants("vendure") {
        return Ok(());
    }
    let Some(data) = std::env::var_os("STANCHION_DATA") else {
        eprintln!("{PEER} is not measured: STANCHION_DATA is not set");
        return Ok(());
    };
    let catalog = Path::new(&data).join("products/nested/magento-variants.ndjson");
    let text = std::fs::read_to_string(&catalog)
        .with_context(|| format!("cannot read {}", catalog.display()))?;
    let products = text.lines().map(serde_json::from_str);
    let postgres = Postgres::start_durable().await;
    let database = postgres.empty_database().await;
    let url = database.url();
    bench.binary.import(url, &catalog).await?;
    let scopes = "catalog:read,stock:write";
    let mut shops = Shops {
        bench,
        products: products.collect::<Result<_, _>>()?,
        installation: Installation::new(postgres.empty_database().await, &catalog).await?,
        url,
        key: bench.binary.create_key(url, scopes).await?,
        report: Report::new("Stanchion beside Vendure"),
    };
    shops.count_stock().await?;
    database.psql("VACUUM ANALYZE").await;
    shops.run().await?;
    let method = include_str!("vendure/method.md");
    shops.report.section("What is measured", method);
    shops.report.write(&options.out, "vendure")
}

impl Shops<'_> {
    async fn count_stock(&self) -> anyhow::Result<()> {
        let mut counts = String::new();
        for variant in self.products.iter().flat_map(|product| &product.variants) {
            writeln!(counts, "{}", json!({"sku": variant.sku, "on_hand": UNITS}))?;
        }
        let post = String::from_utf8(request("POST", "/v1/stock-counts", &self.key, &counts))?;
        let post = post.replacen("application/json", "application/x-ndjson", 1);
        let server = self.bench.binary.serve(self.url, &[]).await?;
        let summary = server.send(post.into_bytes()).await?;
        ensure!(summary.contains(r#""failed":0}}"#), "{summary}");
        server.end().await;
        Ok(())
    }

    async fn run(&mut self) -> anyhow::Result<()> {
        // Node.js uses one core, so Vendure needs a server for each. The last start is timed, when
        // its files are in the page cache.
        let cores = std::thread::available_parallelism()?.get();
        let mut theirs = Vec::new();
        for _ in 1..cores.min(CLIENTS) {
            theirs.push(self.installation.serve("default").await?);
        }
        crate::cpu::settle();
        let (their_start, last) = timed(self.installation.serve("default")).await?;
        theirs.push(last);

        let binary = &self.bench.binary;
        let no_cache = [("STANCHION_CACHE__L1_BYTES", "0")];
        let uncached = binary.serve_with(self.url, &[], &no_cache).await?;
        let pages = Workload::pages(&self.products, &self.key);
        // Node.js needs time to optimize the code that it runs most.
        reads::rate(&addresses(&theirs), &pages.theirs, 3 * self.bench.seconds).await?;
        self.compare("product page without our cache", &pages, &uncached, &theirs)
            .await?;
        uncached.end().await;

        let (our_start, ours) = timed(binary.serve(self.url, &[])).await?;
        self.compare("product page with our cache", &pages, &ours, &theirs)
            .await?;
        let colors = Workload::colors(&self.products, &self.key, &theirs[0].address).await?;
        self.compare("filter by color with five facets", &colors, &ours, &theirs)
            .await?;
        let words = Workload::words(&self.products, &self.key);
        self.compare("text search with five facets", &words, &ours, &theirs)
            .await?;

        self.report.note(
            "memory of one server after these requests",
            format!("{} MiB", resident_mib(ours.pid())?),
            format!("{} MiB for {PEER}", resident_mib(theirs[0].running.pid())?),
        );
        self.report.note(
            "start of one server",
            format!("{our_start:.1} s"),
            format!("{their_start:.1} s for {PEER}"),
        );
        self.sell_last_units(&ours, &theirs[0]).await
    }

    /// Loads both systems alternately, after a second of warm-up.
    async fn compare(
        &mut self,
        what: &str,
        workload: &Workload,
        server: &Server,
        peers: &[Vendure],
    ) -> anyhow::Result<()> {
        let server = [server.address()];
        let peers = addresses(peers);
        reads::rate(&server, &workload.ours, 1).await?;
        reads::rate(&peers, &workload.theirs, 1).await?;
        crate::cpu::settle();
        let mut ours = Vec::new();
        let mut theirs = Vec::new();
        for _ in 0..ROUNDS {
            ours.push(reads::rate(&server, &workload.ours, self.bench.seconds).await?);
            theirs.push(reads::rate(&peers, &workload.theirs, self.bench.seconds).await?);
        }
        let ratio = ratio(&ours, &theirs);
        let Summary {
            median,
            least,
            maximum,
        } = Summary::of(&theirs);
        self.report.note(
            &format!("{what}, {CLIENTS} clients"),
            Summary::of(&ours).rate(),
            format!("{ratio:.1} × {median:.1}/s ({least:.1} to {maximum:.1}) of {PEER}"),
        );
        Ok(())
    }

    async fn sell_last_units(&mut self, ours: &Server, theirs: &Vendure) -> anyhow::Result<()> {
        let installation = &self.installation;
        let sku = &self.products[0].variants[0].sku;
        let sold = installation
            .check_out(&[ours.address(), "stanchion", sku, &self.key])
            .await?;
        // Vendure numbers its variants from 1, and each run needs one that is still in stock.
        let by_default = installation
            .check_out(&[&theirs.address, "vendure", "1"])
            .await?;
        let strict = installation.serve("before-payment").await?;
        let with_option = installation
            .check_out(&[&strict.address, "vendure", "2"])
            .await?;
        self.report.row(
            &format!("{CUSTOMERS} checkouts at once for the last {UNITS} units"),
            format!("{sold} sold"),
            format!("{PEER} sells {by_default} by default, and {with_option} when it allocates before the payment"),
            &format!("{UNITS} sold"),
            Some(sold == UNITS),
        );
        Ok(())
    }
}

fn addresses(servers: &[Vendure]) -> Vec<&str> {
    servers
        .iter()
        .map(|server| server.address.as_str())
        .collect()
}

fn resident_mib(pid: u32) -> anyhow::Result<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let mut words = status
        .split_whitespace()
        .skip_while(|word| *word != "VmRSS:");
    let kib: u64 = words.nth(1).context("the server has ended")?.parse()?;
    Ok(kib / 1024)
}
