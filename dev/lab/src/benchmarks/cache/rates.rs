//! Product pages from the released binary: cached beside nginx and a bare hyper server, and
//! uncached.

use std::path::Path;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use stanchion_testkit::{Postgres, PostgresOptions, Process, free_port};

use super::Options;
use crate::cpu;
use crate::database::Database;
use crate::peers::nginx::Nginx;
use crate::peers::wrk::{self, Load, Plan};
use crate::products::{generate, ids};
use crate::report::Report;
use crate::server::{Binary, Server, executable, get_body, wait_until_up};
use crate::summary::{Summary, median, ratio};

const BY_ID: &str = include_str!("by_id.lua");
/// Number of clients, enough to load two cores.
const CLIENTS: u32 = 32;
const ROUNDS: usize = 3;
/// Share of nginx's rate that a cached page should reach.
pub(crate) const TARGET_RATIO: f64 = 0.5;
const PRODUCTS: usize = 200;
/// Number of variants on an uncached page.
const VARIANTS: usize = 13;
const TARGET_CPU_MS: f64 = 1.0;

pub(super) async fn measure(options: &Options, report: &mut Report) -> anyhow::Result<()> {
    let binary = Binary::build()?;
    let manifest = concat!("--manifest-path=", env!("CARGO_MANIFEST_PATH"));
    let hyper = executable("LAB_HYPER_BINARY", "bare_hyper", &[manifest])?;
    let postgres = Postgres::start(PostgresOptions::default()).await;
    for database in Database::ALL {
        let directory = tempfile::tempdir()?;
        let products = directory.path().join("products.ndjson");
        generate(&products, options.variants)?;
        let empty = database.empty(&postgres, directory.path()).await?;
        binary.import(&empty.url, &products).await?;
        let server = binary.serve(&empty.url, &[]).await?;
        let reader = Reader {
            database,
            key: binary.create_key(&empty.url, "catalog:read").await?,
            seconds: options.seconds,
        };
        reader.cached(&server, &hyper, report).await?;

        let writer = binary
            .create_key(&empty.url, "catalog:read,catalog:write,stock:write")
            .await?;
        let shirts = create_shirts(&server, &writer).await?;
        server.end().await;
        if let Some(database) = &empty.database {
            database.psql("VACUUM ANALYZE").await;
        }
        let no_cache = [("STANCHION_CACHE__L1_BYTES", "0")];
        let server = binary.serve_with(&empty.url, &[], &no_cache).await?;
        let postgres_pid = empty.database.as_ref().and(postgres.pid());
        reader.uncached(&server, postgres_pid, &shirts, report)?;
    }
    Ok(())
}

/// A storefront that reads product pages.
pub(crate) struct Reader {
    pub database: Database,
    pub key: String,
    pub seconds: u32,
}

impl Reader {
    async fn cached(
        &self,
        server: &Server,
        hyper: &Path,
        report: &mut Report,
    ) -> anyhow::Result<()> {
        let (ids, page) = self.fill_cache(server).await?;
        let nginx = Nginx::start(&page).await?;
        let address = format!("127.0.0.1:{}", free_port());
        let _hyper = Process::new(hyper).arg(&address).arg(&page).start();
        wait_until_up(&address, "/").await?;
        ensure!(
            get_body(&address, "/").await? == page,
            "hyper returns other bytes"
        );

        let rate = |base: &str| self.read(base, &ids).map(|load| load.requests_per_second);
        let mut ours = Vec::new();
        let mut theirs = Vec::new();
        let mut floor = Vec::new();
        for _ in 0..ROUNDS {
            ours.push(rate(&server.base)?);
            theirs.push(rate(&nginx.base)?);
            floor.push(rate(&format!("http://{address}"))?);
        }
        let nginx_rate = Summary::of(&theirs).rate();
        let beside = |rates| format!("{:.2} × {nginx_rate} of nginx", ratio(rates, &theirs));
        report.row(
            &format!("product from the cache, {}", self.database.title()),
            Summary::of(&ours).rate(),
            beside(&ours),
            &format!("≥ {TARGET_RATIO} ×"),
            Some(ratio(&ours, &theirs) >= TARGET_RATIO),
        );
        report.note(
            &format!("the same {} bytes from a bare hyper server", page.len()),
            Summary::of(&floor).rate(),
            beside(&floor),
        );
        Ok(())
    }

    /// Loads the first products into the cache. Returns their ids, and the page whose size is
    /// closest to their average.
    pub(crate) async fn fill_cache(
        &self,
        server: &Server,
    ) -> anyhow::Result<(Vec<String>, String)> {
        let list = format!("/v1/products?limit={PRODUCTS}");
        let ids = ids(&get_body(server.address(), &list).await?)?;
        let mut pages = Vec::new();
        for id in &ids {
            pages.push(
                server
                    .call("GET", &format!("/v1/products/{id}"), &self.key, "")
                    .await?,
            );
        }
        let average = pages.iter().map(String::len).sum::<usize>() / pages.len();
        let page = pages
            .into_iter()
            .min_by_key(|page| page.len().abs_diff(average))
            .context("no page")?;
        Ok((ids, page))
    }

    fn uncached(
        &self,
        server: &Server,
        postgres_pid: Option<u32>,
        ids: &[String],
        report: &mut Report,
    ) -> anyhow::Result<()> {
        let used = || cpu::of(server.pid()).own + postgres_pid.map_or(0.0, cpu::of_family);
        let mut rates = Vec::new();
        let mut costs = Vec::new();
        for _ in 0..ROUNDS {
            // The wait for an idle machine must not be counted.
            cpu::settle();
            let before = used();
            let load = self.read(&server.base, ids)?;
            costs.push((used() - before) * 1e3 / load.requests);
            rates.push(load.requests_per_second);
        }
        let cpu_ms = median(&costs);
        report.row(
            &format!(
                "product with {VARIANTS} variants without the cache, {}",
                self.database.title()
            ),
            format!("{cpu_ms:.2} ms of CPU time, {}", Summary::of(&rates).rate()),
            String::new(),
            &format!("≤ {TARGET_CPU_MS} ms"),
            Some(cpu_ms <= TARGET_CPU_MS),
        );
        Ok(())
    }

    /// Requests the products in turn.
    pub(crate) fn read(&self, base: &str, ids: &[String]) -> anyhow::Result<Load> {
        wrk::run_without_errors(&Plan {
            url: &format!("{base}/v1/products/"),
            key: Some(&self.key),
            connections: CLIENTS,
            seconds: self.seconds,
            script: &BY_ID.replace("IDS", &format!("'{}'", ids.join("','"))),
        })
    }
}

/// Creates products with [`VARIANTS`] variants in stock, and returns their ids.
async fn create_shirts(server: &Server, key: &str) -> anyhow::Result<Vec<String>> {
    let mut ids = Vec::new();
    for number in 0..PRODUCTS {
        let variant = |index: usize| {
            let size = ["XS", "S", "M", "L", "XL"][index % 5];
            let color = ["Black", "Blue", "Green"][index / 5];
            json!({
                "sku": format!("SHIRT-{number}-{size}-{color}"),
                "options": {"Size": size, "Color": color},
                "regular_price": 4950,
                "stock": {"on_hand": 100},
            })
        };
        let shirt = json!({
            "name": format!("Field shirt {number}"),
            "description": "A light shirt for long days outdoors. ".repeat(15),
            "attributes": {"material": "cotton", "pattern": "solid", "climate": "warm"},
            "categories": ["Shirts", "Outdoor"],
            "status": "active",
            "variants": (0..VARIANTS).map(variant).collect::<Vec<_>>(),
        });
        let page = server
            .call("POST", "/v1/products", key, &shirt.to_string())
            .await?;
        let page: Value = serde_json::from_str(&page)?;
        let variants = page["variants"].as_array().context("no variants")?;
        ensure!(variants.len() == VARIANTS, "variants are missing: {page}");
        ids.push(page["id"].as_str().context("no id")?.to_owned());
    }
    Ok(ids)
}
