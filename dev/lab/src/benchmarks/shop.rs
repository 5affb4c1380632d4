//! The everyday work of a shop on a large catalog: single journeys beside plain SQL, and all of
//! them together.

pub(super) mod day;
mod expiry;
mod journeys;
pub(crate) mod large;
mod network;
pub(crate) mod releases;

use std::fmt::Write as _;
use std::path::PathBuf;

use anyhow::ensure;
use serde::Deserialize;
use stanchion_testkit::Postgres;
use tempfile::TempDir;

use self::day::Day;
use crate::connection::request;
use crate::database::{Database, Empty};
use crate::load::timed;
use crate::products::Data;
use crate::report::Report;
use crate::server::{Binary, Server};

/// Number of variants that are bought and edited.
const ON_SALE: usize = 20_000;
const SEARCH_CLIENTS: u32 = 4;

/// Options that the soak test has too.
#[derive(clap::Args)]
pub(super) struct Workload {
    /// Number of demo variants in the catalog.
    #[arg(long, default_value_t = 100_000)]
    variants: usize,
    /// Directory with `catalog.ndjson` and `queries.txt`, to use instead of the demo products.
    #[arg(long)]
    catalog: Option<PathBuf>,
    /// Duration of each load in seconds.
    #[arg(long, default_value_t = 5)]
    seconds: u32,
}

/// Options of the benchmark.
#[derive(clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    workload: Workload,
    /// Number of holds that expire at once.
    #[arg(long, default_value_t = 100_000)]
    holds: u32,
    /// Measures only the parts whose names contain one of these strings. A name is `postgresql` or
    /// `sqlite`, a slash, and `search`, `day`, `network/{day,cart}`,
    /// `journeys/{cart,order,checkout,reprice,create}`, `expiry` or `locations`.
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Directory for the results.
    #[arg(long, default_value = crate::report::DIRECTORY)]
    out: PathBuf,
    /// Name of the report in that directory.
    #[arg(long, default_value = "shop")]
    name: String,
}

#[derive(Clone, Copy)]
enum Part {
    Search,
    Day,
    NetworkDay,
    NetworkCart,
    Journey(&'static journeys::Journey),
    Expiry,
    Locations,
}

impl Part {
    /// Lists the parts in their order. Searches come before the catalog grows, and the locations
    /// last because they slow down carts.
    fn all(database: Database) -> Vec<Self> {
        let mut parts = vec![Self::Search, Self::Day];
        if database == Database::Postgresql {
            parts.extend([Self::NetworkDay, Self::NetworkCart]);
        }
        parts.extend(journeys::ALL.iter().map(Self::Journey));
        parts.extend([Self::Expiry, Self::Locations]);
        parts
    }

    fn name(self, database: Database) -> String {
        let name = match self {
            Self::Search => "search",
            Self::Day => "day",
            Self::NetworkDay => "network/day",
            Self::NetworkCart => "network/cart",
            Self::Journey(journey) => &format!("journeys/{}", journey.function),
            Self::Expiry => "expiry",
            Self::Locations => "locations",
        };
        format!("{}/{name}", database.title().to_lowercase())
    }
}

/// What the shops on both databases share.
pub(super) struct Bench {
    binary: Binary,
    postgres: Postgres,
    data: Data,
    directory: TempDir,
    seconds: u32,
    /// Environment variables for every server.
    settings: &'static [(&'static str, &'static str)],
}

/// Servers with a catalog and stock. There is one server, except in the measurements across a
/// network.
pub(super) struct Shop<'a> {
    bench: &'a Bench,
    servers: Vec<Server>,
    pub database: Database,
    pub storage: Empty,
    /// API keys of the shop's backend and of its storefront.
    writer: String,
    reader: String,
    on_sale: Vec<Variant>,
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
    let bench = Bench::new(Binary::build()?, &options.workload, &[]).await?;
    let variants = bench.data.variants()?;
    let report = &mut Report::new(&format!("Everyday work with {variants} variants"));
    for database in Database::ALL {
        let mut parts = Part::all(database);
        parts.retain(|part| {
            let name = part.name(database);
            options.only.is_empty() || options.only.iter().any(|only| name.contains(only))
        });
        if parts.is_empty() {
            continue;
        }
        let shop = &mut bench.open(database, report).await?;
        if parts.iter().any(|part| matches!(part, Part::Journey(_))) {
            journeys::create_plain_tables(shop).await;
        }
        for part in parts {
            match part {
                Part::Search => shop.search(report)?,
                Part::Day => {
                    Day::new(shop)?
                        .highest_rate(database.title(), report)
                        .await?;
                }
                Part::NetworkDay => network::day(shop, report).await?,
                Part::NetworkCart => network::carts(shop, report).await?,
                Part::Journey(journey) => journeys::measure(shop, journey, report).await?,
                Part::Expiry => expiry::measure(shop, options.holds, report).await?,
                Part::Locations => journeys::across_locations(shop, report).await?,
            }
        }
    }
    ensure!(report.has_rows(), "--only matches no part; see --help");
    report.section("What is measured", include_str!("shop/method.md"));
    report.write(&options.out, &options.name)
}

impl Bench {
    pub(super) async fn new(
        binary: Binary,
        workload: &Workload,
        settings: &'static [(&'static str, &'static str)],
    ) -> anyhow::Result<Self> {
        let directory = tempfile::tempdir()?;
        Ok(Self {
            binary,
            postgres: Postgres::start_durable().await,
            data: Data::new(
                workload.catalog.as_deref(),
                directory.path(),
                workload.variants,
            )?,
            directory,
            seconds: workload.seconds,
            settings,
        })
    }

    /// Imports the catalog into a new database, starts a server and adds stock.
    pub(super) async fn open(
        &self,
        database: Database,
        report: &mut Report,
    ) -> anyhow::Result<Shop<'_>> {
        let title = database.title();
        let storage = database
            .empty(&self.postgres, self.directory.path())
            .await?;
        let url = storage.url.clone();
        let (imported, ()) = timed(self.binary.import(&url, &self.data.catalog)).await?;
        report.note(
            &format!("{title}: import"),
            format!("{imported:.1} s"),
            String::new(),
        );
        if let Some(database) = &storage.database {
            // Otherwise this work would fall into the first measurements.
            database.psql("VACUUM ANALYZE").await;
            database.psql("CHECKPOINT").await;
        }
        let mut shop = Shop {
            bench: self,
            servers: Vec::new(),
            database,
            storage,
            writer: self
                .binary
                .create_key(&url, "catalog:read,catalog:write,stock:write")
                .await?,
            reader: self.binary.create_key(&url, "catalog:read").await?,
            on_sale: Vec::new(),
        };
        let (indexed, ()) = timed(shop.add_server(&url, &[])).await?;
        let what = format!("{title}: first start until searches succeed");
        report.note(&what, format!("{indexed:.1} s"), String::new());
        shop.add_stock().await?;
        if let Some(database) = &shop.storage.database {
            database.psql("VACUUM ANALYZE stanchion_stock.stock").await;
        }
        Ok(shop)
    }
}

impl Shop<'_> {
    /// Returns the first server.
    pub(super) fn server(&self) -> &Server {
        &self.servers[0]
    }

    pub(super) fn search_directory(&self, server: usize) -> PathBuf {
        let name = format!("search-{}-{server}", self.database.title());
        self.bench.directory.path().join(name)
    }

    /// Starts a server that reaches the shop's database at `url`.
    async fn add_server(&mut self, url: &str, settings: &[(&str, &str)]) -> anyhow::Result<()> {
        let index = self.search_directory(self.servers.len());
        let variables = [
            ("STANCHION_DATABASE__URL", url),
            ("STANCHION_SEARCH__DIRECTORY", &index.to_string_lossy()),
        ];
        let variables = [&variables, self.bench.settings, settings].concat();
        let binary = &self.bench.binary;
        let server = binary
            .serve_with(&self.storage.url, &[], &variables)
            .await?;
        self.servers.push(server);
        Ok(())
    }

    async fn stop_servers(&mut self) {
        for server in self.servers.drain(..) {
            server.end().await;
        }
    }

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
                serde_json::from_str(&self.server().call("GET", &path, &self.reader, "").await?)?;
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
        let summary = self.server().send(post.into_bytes()).await?;
        ensure!(summary.contains(r#""failed":0}}"#), "{summary}");
        Ok(())
    }

    fn search(&self, report: &mut Report) -> anyhow::Result<()> {
        let url = self.server().base.clone() + &self.bench.data.search_path();
        let search = || {
            self.bench
                .data
                .search(&url, &self.reader, SEARCH_CLIENTS, self.bench.seconds)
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
