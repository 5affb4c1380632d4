//! Throughput of reads by id beside a minimal server, and latencies of lists and searches.

use anyhow::{Context as _, ensure};

use super::{Bench, Database};
use crate::peers::bare::Bare;
use crate::peers::wrk::{Load, Plan};
use crate::peers::{pgbench, wrk};
use crate::server::{Server, get_body};

/// Number of clients for reads by id, enough to load two cores.
const CLIENTS: u32 = 32;
/// Number of clients for lists and searches. It is small, so that latencies show the queries and not a queue.
const READERS: u32 = 4;
/// Number of measurements. They alternate with those of the minimal server, and the median is reported.
const ROUNDS: usize = 3;
pub(crate) const PAGES: &str = include_str!("pages.lua");
pub(crate) const BY_ID: &str = include_str!("by_id.lua");
const P99_TARGET_MS: f64 = 20.0;

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    pgbench::initialise(&bench.postgres)?;
    for database in bench.databases() {
        let server = bench.binary.serve(&database.url, &[]).await?;
        // The default limits reject a client without a key after 100 requests per second.
        let key = bench
            .binary
            .create_key(&database.url, "catalog:read")
            .await?;
        by_id(bench, &database, &server, &key).await?;
        pages(bench, &database, &server, &key).await?;
    }
    Ok(())
}

async fn by_id(
    bench: &mut Bench,
    database: &Database,
    server: &Server,
    key: &str,
) -> anyhow::Result<()> {
    let ids = ids(&get_body(server.address(), "/v1/products?limit=200").await?)?;
    let body = get_body(server.address(), &format!("/v1/products/{}", ids[0])).await?;
    let script = BY_ID.replace("IDS", &quoted(&ids));
    let bare = Bare::start(&body).await?;
    let [theirs_url, ours_url] =
        [&bare.base, &server.base].map(|base| format!("{base}/v1/products/"));
    let (mut ours, mut theirs) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        theirs.push(load(bench, (&theirs_url, key), CLIENTS, &script)?);
        ours.push(load(bench, (&ours_url, key), CLIENTS, &script)?);
    }
    let (ours, theirs) = (median(ours), median(theirs));
    let ratio = ours.requests_per_second / theirs.requests_per_second;
    let title = format!("GET by id, {}", database.name);
    let measured = format!(
        "{:.0}/s, p99 {:.1} ms",
        ours.requests_per_second, ours.p99_ms
    );
    let beside = format!(
        "{ratio:.2} × minimal server ({:.0}/s)",
        theirs.requests_per_second
    );
    if database.name == "SQLite" {
        bench.report.row(
            &title,
            measured,
            beside,
            "≥ 0.5 × minimal server",
            Some(ratio >= 0.5),
        );
        return Ok(());
    }
    let select = pgbench::select_only(&bench.postgres, 8, bench.seconds).await?;
    let against = ours.requests_per_second / select;
    let beside = format!("{beside}; {against:.2} × pgbench -S ({select:.0}/s, 8 clients)");
    bench.report.row(
        &title,
        measured,
        beside,
        "≥ 0.6 × pgbench -S",
        Some(against >= 0.6),
    );
    Ok(())
}

async fn pages(
    bench: &mut Bench,
    database: &Database,
    server: &Server,
    key: &str,
) -> anyhow::Result<()> {
    let page = get_body(server.address(), "/v1/products?limit=200").await?;
    let sample = Sample::of(&items(&page)?);
    for kind in ["list", "search"] {
        let script = sample.fill(PAGES).replace("KIND", kind);
        let load = load(bench, (&server.base, key), READERS, &script)?;
        bench.report.row(
            &format!("{kind}, {}, different orders and filters", database.name),
            format!("p99 {:.1} ms", load.p99_ms),
            format!(
                "p50 {:.1} ms, {:.0}/s at {READERS} clients",
                load.p50_ms, load.requests_per_second
            ),
            "p99 ≤ 20 ms",
            Some(load.p99_ms <= P99_TARGET_MS),
        );
    }
    Ok(())
}

fn load(
    bench: &Bench,
    (url, key): (&str, &str),
    connections: u32,
    script: &str,
) -> anyhow::Result<Load> {
    wrk::run_without_errors(&Plan {
        url,
        key: Some(key),
        connections,
        seconds: bench.seconds,
        script,
    })
}

fn median(mut loads: Vec<Load>) -> Load {
    loads.sort_by(|a, b| a.requests_per_second.total_cmp(&b.requests_per_second));
    loads[loads.len() / 2]
}

/// Ids of the products on a page.
pub(crate) fn ids(page: &str) -> anyhow::Result<Vec<String>> {
    let ids: Vec<String> = strings(&items(page)?, "/id");
    ensure!(!ids.is_empty(), "the catalog is empty");
    Ok(ids)
}

pub(crate) fn items(page: &str) -> anyhow::Result<Vec<serde_json::Value>> {
    let page: serde_json::Value = serde_json::from_str(page)?;
    Ok(page["items"].as_array().context("items")?.clone())
}

fn strings(items: &[serde_json::Value], pointer: &str) -> Vec<String> {
    let found = items
        .iter()
        .filter_map(|item| item.pointer(pointer)?.as_str().map(str::to_owned));
    found.collect()
}

/// Categories, colors and words of existing products, for filters and searches.
pub(crate) struct Sample {
    categories: Vec<String>,
    colors: Vec<String>,
    pub(crate) words: Vec<String>,
}

impl Sample {
    pub(crate) fn of(items: &[serde_json::Value]) -> Self {
        let names = strings(items, "/name").join(" ");
        let words = names
            .split(|c: char| !c.is_alphabetic())
            .filter(|word| word.len() >= 4);
        Self {
            categories: strings(items, "/category"),
            colors: strings(items, "/attributes/color"),
            words: words.map(str::to_owned).collect(),
        }
    }

    pub(crate) fn fill(&self, script: &str) -> String {
        [
            ("CATEGORIES", &self.categories),
            ("COLORS", &self.colors),
            ("WORDS", &self.words),
        ]
        .iter()
        .fold(script.to_owned(), |script, (name, values)| {
            script.replace(name, &quoted(values))
        })
    }
}

pub(crate) fn quoted(ids: &[String]) -> String {
    ids.iter().map(|id| format!("\"{id}\",")).collect()
}
