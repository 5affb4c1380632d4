//! Hit ratio on recorded requests, beside LRU and moka.

use std::collections::HashSet;
use std::convert::Infallible;
use std::fmt::Write as _;
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::Context as _;
use lru::LruCache;
use serde::Serialize;
use stanchion_cache::{Cache, CacheConfig, Need, Source};
use stanchion_kernel::{Clock, Entropy};

use super::current_feed;
use crate::load::number;
use crate::report::Report;
use crate::tool;

/// Files in `$STANCHION_DATA/traces`. They contain the keys of the requests as 32-bit numbers.
const TRACES: [&str; 2] = ["web07", "web12"];
/// Sizes of the caches in percent of the different keys.
const SIZES: [usize; 4] = [1, 5, 10, 25];
/// Size of an entry with its overhead in `stanchion-cache`, and without it.
const ENTRY_BYTES: usize = 1_024;
const VALUE_BYTES: usize = ENTRY_BYTES - 128;

/// Hit ratios in percent.
#[derive(Serialize)]
struct Ratios {
    trace: &'static str,
    entries: usize,
    ours: f64,
    lru: f64,
    moka: f64,
}

pub(super) async fn measure(report: &mut Report) -> anyhow::Result<()> {
    let Some(data) = std::env::var_os("STANCHION_DATA") else {
        eprintln!("no recorded requests, because STANCHION_DATA is not set");
        return Ok(());
    };
    let mut rows = Vec::new();
    for trace in TRACES {
        let path = Path::new(&data).join("traces").join(trace);
        let keys = read(&path.with_extension("trace.xz"))?;
        let different = keys.iter().collect::<HashSet<_>>().len();
        for percent in SIZES {
            let entries = NonZeroUsize::new(different * percent / 100).context("an empty trace")?;
            let percent_of = |hits: u64| 100.0 * number(hits) / keys.len() as f64;
            rows.push(Ratios {
                trace,
                entries: entries.get(),
                ours: percent_of(ours(&keys, entries).await?),
                lru: percent_of(lru(&keys, entries)),
                moka: percent_of(moka(&keys, entries)),
            });
        }
    }
    let mean = |ratio: fn(&Ratios) -> f64| rows.iter().map(ratio).sum::<f64>() / rows.len() as f64;
    let [ours, lru, moka] = [
        mean(|row| row.ours),
        mean(|row| row.lru),
        mean(|row| row.moka),
    ];
    report.row(
        "hits on recorded requests, mean of all sizes",
        format!("{ours:.1} %"),
        format!("LRU {lru:.1} %, moka {moka:.1} %"),
        "≥ LRU",
        Some(ours >= lru),
    );
    report.section("Hits on recorded requests", &table(&rows));
    report.data("hits", &rows)
}

fn read(path: &Path) -> anyhow::Result<Vec<u32>> {
    let mut xz = Command::new("xz");
    let bytes = tool::bytes(xz.args(["--decompress", "--stdout"]).arg(path), "xz-utils")?;
    let (keys, _) = bytes.as_chunks();
    Ok(keys.iter().copied().map(u32::from_le_bytes).collect())
}

async fn ours(keys: &[u32], entries: NonZeroUsize) -> anyhow::Result<u64> {
    let config = CacheConfig {
        name: "traces",
        max_bytes: u64::try_from(entries.get() * ENTRY_BYTES)?,
        ttl: Duration::from_hours(24),
        max_outdated: Duration::ZERO,
        max_loads: 1,
    };
    let (clock, entropy) = (Clock::system(), Entropy::seeded(1));
    let size = |_: &u32, (): &()| VALUE_BYTES;
    let cache = Cache::<u32, (), Infallible>::new(config, size, current_feed(), clock, entropy);
    let mut hits = 0;
    for key in keys {
        let cached = cache.get(key, Need::Current, || async { Ok(()) }).await?;
        hits += u64::from(cached.source == Source::Hit);
    }
    Ok(hits)
}

fn lru(keys: &[u32], entries: NonZeroUsize) -> u64 {
    let mut cache = LruCache::new(entries);
    let hits = keys.iter().filter(|key| cache.put(**key, ()).is_some());
    hits.count() as u64
}

fn moka(keys: &[u32], entries: NonZeroUsize) -> u64 {
    let cache = moka::sync::Cache::new(entries.get() as u64);
    let mut hits = 0;
    for key in keys {
        if cache.get(key).is_some() {
            hits += 1;
        } else {
            cache.insert(*key, ());
        }
        // Otherwise the cache exceeds its size for some time.
        cache.run_pending_tasks();
    }
    hits
}

fn table(rows: &[Ratios]) -> String {
    let mut text =
        "The requests come from the benchmark of cache2k (headissue GmbH, CC BY 4.0).\n\n\
                    | requests | entries | stanchion-cache | LRU | moka |\n|---|---|---|---|---|\n"
            .to_owned();
    for Ratios {
        trace,
        entries,
        ours,
        lru,
        moka,
    } in rows
    {
        let _ = writeln!(
            text,
            "| {trace} | {entries} | {ours:.1} % | {lru:.1} % | {moka:.1} % |"
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn all_caches_hit_repeated_keys() {
        let keys = [1, 2, 1, 2, 3, 3];
        let entries = NonZeroUsize::new(10).unwrap();
        assert_eq!(ours(&keys, entries).await.unwrap(), 3);
        assert_eq!((lru(&keys, entries), moka(&keys, entries)), (3, 3));
    }
}
