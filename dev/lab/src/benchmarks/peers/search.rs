//! Search and facets beside Meilisearch. The results have a report of their own.

mod meilisearch;

use std::time::Duration;

use self::meilisearch::{Meilisearch, PEER};
use super::{Bench, Options, ROUNDS};
use crate::load::timed;
use crate::peers::wrk::Load;
use crate::products::Data;
use crate::report::Report;
use crate::server::Server;
use crate::summary::{Summary, median, ratio};

const CLIENTS: u32 = 4;
const TARGET_RATIO: f64 = 2.0;
const P99_TARGET_MS: f64 = 10.0;

/// State of the comparison.
struct Search<'a> {
    bench: &'a Bench,
    data: Data,
    report: Report,
    /// API key without `catalog:write`, whose searches do not wait for the index.
    key: String,
}

pub(super) async fn measure(bench: &Bench, options: &Options) -> anyhow::Result<()> {
    if !bench.wants("meilisearch") {
        return Ok(());
    }
    let directory = bench.directory.path();
    let data = Data::new(options.catalog.as_deref(), directory, bench.variants)?;
    let theirs = Meilisearch::start(directory).await?;
    let indexed = theirs.index(&data).await?;
    let url = format!("sqlite:{}", directory.join("search.db").display());
    let (imported, ()) = timed(bench.binary.import(&url, &data.catalog)).await?;
    let mut search = Search {
        bench,
        data,
        report: Report::new("Search performance"),
        key: bench.binary.create_key(&url, "catalog:read").await?,
    };
    let ours = search.start(&url, imported, indexed).await?;
    search.compare(&ours, &theirs)?;
    let method = include_str!("search/method.md");
    search.report.section("What is measured", method);
    search.report.write(&options.out, "search")
}

impl Search<'_> {
    /// Starts a server without an index, and then again with the index on disk. The arguments are
    /// durations in seconds.
    async fn start(&mut self, url: &str, imported: f64, indexed: f64) -> anyhow::Result<Server> {
        let (built, first) = timed(self.bench.binary.serve(url, &[])).await?;
        first.end().await;
        let server = self.bench.binary.serve(url, &[]).await?;
        tokio::time::sleep(Duration::from_secs(3)).await;
        let variants = self.data.variants()?;
        let report = &mut self.report;
        let what = format!("import of {variants} variants into SQLite");
        report.note(&what, format!("{imported:.1} s"), String::new());
        report.note(
            "first start until searches succeed, with the build of the index",
            format!("{built:.1} s"),
            format!("{PEER} stores and indexes them in {indexed:.1} s"),
        );
        Ok(server)
    }

    /// Loads both servers alternately.
    fn compare(&mut self, server: &Server, peer: &Meilisearch) -> anyhow::Result<()> {
        let attributes = self.data.attributes.as_slice();
        let urls = [
            server.base.clone() + &self.data.search_path(),
            peer.url(attributes),
        ];
        let mut rates = [vec![], vec![]];
        let mut p99 = [vec![], vec![]];
        for round in 0..=ROUNDS {
            for (at, url) in urls.iter().enumerate() {
                // The first round only fills the page cache.
                let load = self.load(url, if round == 0 { 1 } else { self.bench.seconds })?;
                if round > 0 {
                    rates[at].push(load.requests_per_second);
                    p99[at].push(load.p99_ms);
                }
            }
        }
        let ratio = ratio(&rates[0], &rates[1]);
        self.report.row(
            &format!("searches with five facets, {CLIENTS} clients"),
            Summary::of(&rates[0]).rate(),
            format!("{ratio:.2} × {} of {PEER}", Summary::of(&rates[1]).rate()),
            &format!("≥ {TARGET_RATIO} ×"),
            Some(ratio >= TARGET_RATIO),
        );
        let beside = format!("{:.1} ms of {PEER}", median(&p99[1]));
        let p99 = median(&p99[0]);
        let measured = format!("{p99:.1} ms");
        let met = Some(p99 <= P99_TARGET_MS);
        self.report
            .row("p99 with five facets", measured, beside, "≤ 10 ms", met);
        Ok(())
    }

    /// Sends the queries in the order of their file. Meilisearch has no master key and ignores
    /// ours.
    fn load(&self, url: &str, seconds: u32) -> anyhow::Result<Load> {
        self.data.search(url, &self.key, CLIENTS, seconds)
    }
}
