//! Requests per second of the released binary, beside a minimal server and pgbench.

use anyhow::{Context as _, ensure};
use stanchion_testkit::{Postgres, PostgresOptions};

use super::Options;
use crate::benchmarks::catalog::bulk::generate;
use crate::benchmarks::catalog::reads::{BY_ID, PAGES, Sample, ids, items, quoted};
use crate::database::Database;
use crate::peers::bare::Bare;
use crate::peers::pgbench;
use crate::peers::wrk::{self, Load, Plan};
use crate::report::Report;
use crate::server::{Binary, Server, get_body};
use crate::summary::{Summary, median, ratio};

/// Number of clients, enough to load two cores.
const CLIENTS: u32 = 32;
/// Number of clients for searches without the cache. It is small, so that latencies show the queries and not a queue.
const READERS: u32 = 4;
const PGBENCH_CLIENTS: u32 = 8;
const ROUNDS: usize = 3;
const SEARCH_P99_MS: f64 = 20.0;
const NO_CACHE: [(&str, &str); 1] = [("STANCHION_CACHE__L1_BYTES", "0")];

/// A database with a server that caches and one that does not.
struct Bench<'a> {
    database: Database,
    cached: Server,
    uncached: Server,
    key: String,

    seconds: u32,
    report: &'a mut Report,
}

pub(super) async fn measure(options: &Options, report: &mut Report) -> anyhow::Result<()> {
    let binary = Binary::build()?;
    let postgres = Postgres::start(PostgresOptions::default()).await;
    pgbench::initialise(&postgres)?;
    for database in Database::ALL {
        let directory = tempfile::tempdir()?;
        let products = directory.path().join("products.ndjson");
        generate(&products, options.products)?;
        let empty = database.empty(&postgres, directory.path()).await?;
        binary.import(&empty.url, &products).await?;
        let mut bench = Bench {
            database,
            cached: binary.serve(&empty.url, &[]).await?,
            uncached: binary.serve_with(&empty.url, &[], &NO_CACHE).await?,
            key: binary.create_key(&empty.url, "catalog:read").await?,
            seconds: options.seconds,
            report,
        };
        let page = get_body(bench.cached.address(), "/v1/products?limit=200").await?;
        bench.products(&postgres, &ids(&page)?).await?;
        let sample = Sample::of(&items(&page)?);
        bench.pages(&sample).await?;
        bench.searches(&sample)?;
    }
    Ok(())
}

impl Bench<'_> {
    /// Reads 200 products by their ids.
    async fn products(&mut self, postgres: &Postgres, ids: &[String]) -> anyhow::Result<()> {
        let one = format!("/v1/products/{}", ids[0]);
        let bare = Bare::start(&get_body(self.cached.address(), &one).await?).await?;
        let script = BY_ID.replace("IDS", &quoted(ids));
        let [cached, uncached, minimal] = [&self.cached.base, &self.uncached.base, &bare.base]
            .map(|base| format!("{base}/v1/products/"));
        let health = format!("{}/healthz", self.cached.base);
        let mut rates = [const { Vec::new() }; 4];
        let mut selects = Vec::new();
        for _ in 0..ROUNDS {
            let urls = [&cached, &uncached, &minimal].map(|url| (url, script.as_str()));
            for (rates, (url, script)) in rates
                .iter_mut()
                .zip(urls.into_iter().chain([(&health, "")]))
            {
                rates.push(self.load(url, CLIENTS, script)?.requests_per_second);
            }
            if self.database == Database::Postgresql {
                selects.push(pgbench::select_only(postgres, PGBENCH_CLIENTS, self.seconds).await?);
            }
        }
        let [cached, uncached, minimal, health] = rates;
        self.compare(
            "product from the cache",
            &cached,
            ("`/healthz`", &health),
            0.9,
        );
        self.compare(
            "product from the cache",
            &cached,
            ("a minimal server", &minimal),
            0.6,
        );
        let what = "product without the cache";
        match self.database {
            Database::Postgresql => self.compare(what, &uncached, ("`pgbench -S`", &selects), 0.8),
            Database::Sqlite => self.compare(what, &uncached, ("a minimal server", &minimal), 0.35),
        }
        Ok(())
    }

    /// Reads the same page of products repeatedly.
    async fn pages(&mut self, sample: &Sample) -> anyhow::Result<()> {
        let word = sample.words.iter().find(|word| word.is_ascii());
        let search = format!("/v1/products?limit=20&q={}", word.context("no word")?);
        for (what, path) in [
            ("list", "/v1/products?limit=20"),
            ("search", search.as_str()),
        ] {
            let page = get_body(self.cached.address(), path).await?;
            ensure!(
                items(&page)?.len() == 20,
                "{path} has less than 20 products"
            );
            let bare = Bare::start(&page).await?;
            let (mut cached, mut minimal) = (Vec::new(), Vec::new());
            for _ in 0..ROUNDS {
                for (rates, base) in [(&mut cached, &self.cached.base), (&mut minimal, &bare.base)]
                {
                    let load = self.load(&format!("{base}{path}"), CLIENTS, "")?;
                    rates.push(load.requests_per_second);
                }
            }
            let what = format!("{what} of 20 products from the cache");
            self.compare(&what, &cached, ("a minimal server", &minimal), 0.55);
        }
        Ok(())
    }

    /// Runs different searches without the cache.
    fn searches(&mut self, sample: &Sample) -> anyhow::Result<()> {
        let script = sample.fill(PAGES).replace("KIND", "search");
        let (mut p50, mut p99) = (Vec::new(), Vec::new());
        for _ in 0..ROUNDS {
            let load = self.load(&self.uncached.base, READERS, &script)?;
            p50.push(load.p50_ms);
            p99.push(load.p99_ms);
        }
        let p99 = median(&p99);
        self.report.row(
            &format!(
                "different searches without the cache, {}",
                self.database.title()
            ),
            format!("p99 {p99:.1} ms"),
            format!("p50 {:.1} ms, {READERS} clients", median(&p50)),
            &format!("p99 ≤ {SEARCH_P99_MS} ms"),
            Some(p99 <= SEARCH_P99_MS),
        );
        Ok(())
    }

    fn load(&self, url: &str, connections: u32, script: &str) -> anyhow::Result<Load> {
        wrk::run_without_errors(&Plan {
            url,
            key: Some(&self.key),
            connections,
            seconds: self.seconds,
            script,
        })
    }

    fn compare(&mut self, what: &str, ours: &[f64], (peer, theirs): (&str, &[f64]), target: f64) {
        let ratio = ratio(ours, theirs);
        self.report.row(
            &format!("{what}, {}", self.database.title()),
            Summary::of(ours).rate(),
            format!("{ratio:.2} × {} of {peer}", Summary::of(theirs).rate()),
            &format!("≥ {target} ×"),
            Some(ratio >= target),
        );
    }
}
