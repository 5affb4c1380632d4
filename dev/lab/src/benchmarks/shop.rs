//! The everyday work of a shop on a large catalog: single journeys beside plain SQL, and all of them together.

mod day;
mod journeys;

use std::fmt::Write as _;
use std::path::PathBuf;

use anyhow::ensure;
use serde::Deserialize;
use stanchion_testkit::Postgres;

use crate::connection::request;
use crate::database::Database;
use crate::load::timed;
use crate::products::Data;
use crate::report::Report;
use crate::server::{Binary, Server};

/// Number of variants that are bought and edited.
const ON_SALE: usize = 20_000;
const SEARCH_CLIENTS: u32 = 4;

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Number of demo variants in the catalog.
    #[arg(long, default_value_t = 100_000)]
    variants: usize,
    /// Directory with `catalog.ndjson` and `queries.txt`, to use instead of the demo products.
    #[arg(long)]
    catalog: Option<PathBuf>,
    /// Duration of each load in seconds.
    #[arg(long, default_value_t = 5)]
    seconds: u32,
    /// Measures only the parts whose names contain one of these strings: `postgresql` or `sqlite`, a slash, and `search`, `day` or
    /// `journeys`.
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Directory for the results.
    #[arg(long, default_value = "docs/benchmarks")]
    out: PathBuf,
    /// Name of the report in that directory.
    #[arg(long, default_value = "shop")]
    name: String,
}

/// A server with a catalog and stock.
struct Shop<'a> {
    server: Server,
    database: Database,
    data: &'a Data,
    /// API keys of the shop's backend and of its storefront.
    writer: String,
    reader: String,
    on_sale: Vec<Variant>,
    seconds: u32,
}

#[derive(Deserialize)]
struct Variant {
    id: String,
    sku: String,
    product: Product,
}

#[derive(Deserialize)]
struct Product {
    slug: String,
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let binary = Binary::build()?;
    let directory = tempfile::tempdir()?;
    let postgres = Postgres::start_durable().await;
    let data = Data::new(
        options.catalog.as_deref(),
        directory.path(),
        options.variants,
    )?;
    let variants = data.variants()?;
    let mut report = Report::new(&format!("Everyday work with {variants} variants"));
    for database in Database::ALL {
        let title = database.title();
        let wants = |part| {
            let name = format!("{}/{part}", title.to_lowercase());
            options.only.is_empty() || options.only.iter().any(|only| name.contains(only))
        };
        if !["search", "day", "journeys"].into_iter().any(wants) {
            continue;
        }
        let empty = database.empty(&postgres, directory.path()).await?;
        let (imported, ()) = timed(binary.import(&empty.url, &data.catalog)).await?;
        report.note(
            &format!("{title}: import"),
            format!("{imported:.1} s"),
            String::new(),
        );
        if let Some(database) = &empty.database {
            // Otherwise this work would fall into the first measurements.
            database.psql("VACUUM ANALYZE").await;
            database.psql("CHECKPOINT").await;
        }
        let (indexed, server) = timed(binary.serve(&empty.url, &[])).await?;
        let what = format!("{title}: first start until searches succeed");
        report.note(&what, format!("{indexed:.1} s"), String::new());
        let mut shop = Shop {
            server,
            database,
            data: &data,
            writer: binary
                .create_key(&empty.url, "catalog:read,catalog:write,stock:write")
                .await?,
            reader: binary.create_key(&empty.url, "catalog:read").await?,
            on_sale: Vec::new(),
            seconds: options.seconds,
        };
        shop.add_stock().await?;
        if wants("search") {
            shop.search(&mut report)?;
        }
        if wants("day") {
            day::measure(&shop, &mut report).await?;
        }
        if wants("journeys") {
            journeys::measure(&shop, empty.database.as_ref(), &mut report).await?;
        }
    }
    report.section("What is measured", include_str!("shop/method.md"));
    report.write(&options.out, &options.name)
}

impl Shop<'_> {
    /// Gives the first variants more units than a benchmark can sell.
    async fn add_stock(&mut self) -> anyhow::Result<()> {
        #[derive(Deserialize)]
        struct Page {
            items: Vec<Variant>,
            next_cursor: Option<String>,
        }
        let mut after = Some(String::new());
        while let Some(cursor) = after.filter(|_| self.on_sale.len() < ON_SALE) {
            let path = format!("/v1/variants?limit=200{cursor}");
            let page: Page =
                serde_json::from_str(&self.server.call("GET", &path, &self.reader, "").await?)?;
            self.on_sale.extend(page.items);
            after = page.next_cursor.map(|cursor| format!("&cursor={cursor}"));
        }
        let mut counts = String::new();
        for Variant { sku, .. } in &self.on_sale {
            writeln!(counts, r#"{{"sku":"{sku}","on_hand":1000000}}"#)?;
        }
        self.count(&counts).await
    }

    async fn count(&self, lines: &str) -> anyhow::Result<()> {
        let post = String::from_utf8(request("POST", "/v1/stock-counts", &self.writer, lines))?;
        let post = post.replacen("application/json", "application/x-ndjson", 1);
        let summary = self.server.send(post.into_bytes()).await?;
        ensure!(summary.contains(r#""failed":0}}"#), "{summary}");
        Ok(())
    }

    fn search(&self, report: &mut Report) -> anyhow::Result<()> {
        let url = self.server.base.clone() + &self.data.search_path();
        let search = || {
            self.data
                .search(&url, &self.reader, SEARCH_CLIENTS, self.seconds)
        };
        // The first load fills the caches.
        search()?;
        let load = search()?;
        report.note(
            &format!(
                "{}: search with five facets, {SEARCH_CLIENTS} clients",
                self.database.title()
            ),
            format!(
                "{:.0}/s, p99 {:.1} ms",
                load.requests_per_second, load.p99_ms
            ),
            String::new(),
        );
        Ok(())
    }
}
