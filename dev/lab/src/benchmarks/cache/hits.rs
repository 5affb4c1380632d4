//! Time of a hit in the process, beside the data structure that stores the entries.

use std::convert::Infallible;
use std::hint::black_box;
use std::sync::Arc;
use std::time::Duration;

use metrics_exporter_prometheus::PrometheusBuilder;
use stanchion_cache::{Cache, CacheConfig, Need};
use stanchion_kernel::{Clock, Entropy};

use super::current_feed;
use crate::load::number;
use crate::report::Report;
use crate::summary::{median, ratio};

const KEYS: u64 = 10_000;
const READS: u64 = 2_000_000;
const ROUNDS: usize = 7;
const TARGET: f64 = 1.3;

pub(super) async fn measure(report: &mut Report) -> anyhow::Result<()> {
    // The released binary counts its reads, too.
    let recorder = PrometheusBuilder::new().build_recorder();
    let config = CacheConfig {
        name: "benchmark",
        max_bytes: 64 << 20,
        ttl: Duration::from_hours(24),
        max_outdated: Duration::ZERO,
        max_loads: 1,
    };
    let clock = Clock::system();
    let cache = metrics::with_local_recorder(&recorder, || {
        let (clock, entropy) = (clock.clone(), Entropy::seeded(1));
        Cache::<u64, Arc<u64>, Infallible>::new(config, |_, _| 16, current_feed(), clock, entropy)
    });
    let plain = quick_cache::sync::Cache::<u64, Arc<u64>>::new(usize::try_from(2 * KEYS)?);
    let value = Arc::new(0);
    let load = || {
        let value = Arc::clone(&value);
        async move { Ok(value) }
    };
    for key in 0..KEYS {
        cache.get(&key, Need::Current, load).await?;
        plain.insert(key, Arc::clone(&value));
    }
    let (mut ours, mut theirs) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        let began = clock.monotonic();
        for read in 0..READS {
            black_box(plain.get(&key(read)));
        }
        let between = clock.monotonic();
        for read in 0..READS {
            black_box(cache.get(&key(read), Need::Current, load).await?);
        }
        let nanoseconds = |time: Duration| time.as_secs_f64() * 1e9 / number(READS);
        theirs.push(nanoseconds(between - began));
        ours.push(nanoseconds(clock.monotonic() - between));
    }
    let ratio = ratio(&ours, &theirs);
    report.row(
        "hit in the process, one thread",
        format!("{:.0} ns", median(&ours)),
        format!("{ratio:.2} × {:.0} ns of quick_cache", median(&theirs)),
        &format!("≤ {TARGET} ×"),
        Some(ratio <= TARGET),
    );
    Ok(())
}

/// Returns the keys in an order that does not follow the memory.
fn key(read: u64) -> u64 {
    read.wrapping_mul(0x9E37_79B9_7F4A_7C15) % KEYS
}
