use std::process::ExitCode;

use anyhow::{Context as _, bail};
use clap::{Args, Subcommand};
use reqwest::StatusCode;
use serde_json::{Map, Value, json};
use stanchion_kernel::Uuid;
use stanchion_storefront::CatalogCache;
use stanchion_web::HttpConfig;

use super::serve::{own_url, reachable};
use super::{Session, print, print_json, table};
use crate::database;

/// Inspect and purge the caches of running servers
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion cache stats")]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
    /// Print JSON
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Print one server's cache statistics since it started
    #[command(after_help = "Example: stanchion cache stats --url http://127.0.0.1:8080/metrics")]
    Stats {
        /// Metrics URL; defaults to /metrics on the configured server
        #[arg(long)]
        url: Option<String>,
        /// API key with the scope metrics:read; not needed with `server.metrics_listen`
        #[arg(long, env = "STANCHION_KEY", hide_env_values = true)]
        key: Option<String>,
    },
    /// Remove a product, or everything, from the caches of all servers
    #[command(after_help = "Example: stanchion cache purge 01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57")]
    Purge {
        /// Id of a product
        #[arg(required_unless_present = "all")]
        id: Option<Uuid>,
        /// Remove all entries
        #[arg(long, conflicts_with = "id")]
        all: bool,
    },
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    match arguments.action {
        Action::Stats { url, key } => {
            let own = || metrics_url(&session.config.server);
            let (url, is_own) = url.map_or_else(|| (own(), true), |url| (url, false));
            let found = statistics(&exposition(&url, is_own, key).await?);
            if found.is_empty() {
                bail!("{url} has no cache metrics");
            }
            if arguments.json {
                print_json(&found)?;
            } else {
                table::print(found.iter().map(|(name, cache)| row(name, cache)))?;
            }
        }
        Action::Purge { id, .. } => {
            let store = database::open(session).await?;
            CatalogCache::purge(&store, id).await?;
            if arguments.json {
                let purged = id.map_or_else(|| "all".to_owned(), |id| id.to_string());
                print_json(&json!({ "purged": purged }))?;
            } else {
                print("all servers remove the entries when they read the change feed")?;
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn exposition(url: &str, is_own: bool, key: Option<String>) -> anyhow::Result<String> {
    let client = super::servers::client(url, is_own).build()?;
    let mut request = client.get(url);
    if let Some(key) = super::servers::key_or_file(key) {
        request = request.bearer_auth(key);
    }
    let response = request.send().await;
    let response = response.with_context(|| format!("no response from {url}"))?;
    let status = response.status();
    if matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
        bail!("{url} returned {status}: pass an API key with the scope metrics:read in `--key`");
    }
    if !status.is_success() {
        bail!("{url} returned {status}");
    }
    Ok(response.text().await?)
}

fn metrics_url(server: &HttpConfig) -> String {
    match server.metrics_listen {
        Some(address) => format!("http://{}/metrics", reachable(address)),
        None => own_url(server) + "/metrics",
    }
}

/// Statistics of each cache: its entries and bytes, and its reads and loads by result.
fn statistics(exposition: &str) -> Map<String, Value> {
    let mut caches = Map::new();
    for line in exposition.lines() {
        let Some((name, rest)) = line.split_once('{') else {
            continue;
        };
        let kind = match name {
            "stanchion_cache_reads_total" => "reads",
            "stanchion_cache_loads_total" => "loads",
            "stanchion_cache_entries" => "entries",
            "stanchion_cache_bytes" => "bytes",
            _ => continue,
        };
        let label = |label: &str| rest.split(&format!("{label}=\"")).nth(1)?.split('"').next();
        let value = rest
            .rsplit(' ')
            .next()
            .and_then(|value| value.parse::<f64>().ok());
        let (Some(cache), Some(value)) = (label("cache"), value) else {
            continue;
        };
        let cache = caches.entry(cache).or_insert_with(|| json!({}));
        match label("outcome") {
            Some(result) => cache[kind][result] = json!(value),
            None => cache[kind] = json!(value),
        }
    }
    caches
}

fn row(name: &str, cache: &Value) -> [String; 2] {
    let reads = |result: &str| cache["reads"][result].as_f64().unwrap_or_default();
    let cached = reads("hit") + reads("shared") + reads("outdated") + reads("stale");
    let all = cached + reads("miss") + reads("bypass");
    let share = if all > 0.0 { 100.0 * cached / all } else { 0.0 };
    let size = |name: &str| cache[name].as_f64().unwrap_or_default();
    let entries = size("entries");
    let bytes = size("bytes");
    let summary = format!(
        "{entries:.0} entries, {bytes:.0} bytes, {all:.0} reads, {share:.1}% from the cache"
    );
    [name.to_owned(), summary]
}
