//! View counts that are written to Redis first (write-behind), beside combined writes to
//! PostgreSQL. The server is killed under load.

use std::fmt::{Display, Write as _};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context as _, bail};
use redis::AsyncCommands as _;
use serde_json::json;
use stanchion_catalog::{Catalog, ProductInput, View};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_testkit::{Postgres, Redis, RedisOptions, eventually};
use tokio::task::JoinSet;

use super::{Options, lock};
use crate::database::migrated;
use crate::latencies::Latencies;
use crate::load::number;
use crate::report::Report;

/// Number of clients. Each one counts the views of its own product.
const CLIENTS: usize = 64;
const START: Duration = Duration::from_secs(20);
/// Name of the counters in Redis.
const VIEWS: &str = "views";

const COUNTS: &str = include_str!("counters/counts.sql");

/// Settings for the persistence of Redis.
const PERSISTENCE: [(&str, &[(&str, &str)]); 4] = [
    ("Redis without persistence", &[]),
    ("Redis, `save 1 1`", &[("save", "1 1")]),
    (
        "Redis, `appendfsync everysec`",
        &[("appendonly", "yes"), ("appendfsync", "everysec")],
    ),
    (
        "Redis, `appendfsync always`",
        &[("appendonly", "yes"), ("appendfsync", "always")],
    ),
];

/// Increments until the server was killed.
struct Counted {
    store: &'static str,
    acknowledged: u64,
    lost: u64,
    per_second: f64,
    p50_ms: f64,
    p99_ms: f64,
}

pub(super) async fn measure(options: &Options, report: &mut Report) -> anyhow::Result<()> {
    // Redis needs more than a second for its first snapshot.
    let time = 2 * Duration::from_secs(options.seconds.into());
    let mut rows = vec![postgres(time).await?];
    for (name, settings) in PERSISTENCE {
        rows.push(redis(time, name, settings).await?);
    }
    let lost = rows[0].lost;
    report.row(
        "acknowledged view counts that a crash of PostgreSQL loses",
        lost.to_string(),
        format!("{} with Redis without persistence", rows[1].lost),
        "0",
        Some(lost == 0),
    );
    let mut text = format!(
        "{CLIENTS} clients count views for {time:?}, each of its own product. Then the server is killed with SIGKILL and started again.\n\n\
         | store | views per second | p50 | p99 | acknowledged | lost |\n|---|---|---|---|---|---|\n"
    );
    for Counted {
        store,
        acknowledged,
        lost,
        per_second,
        p50_ms,
        p99_ms,
    } in &rows
    {
        let _ = writeln!(
            text,
            "| {store} | {per_second:.0} | {p50_ms:.2} ms | {p99_ms:.2} ms | {acknowledged} | {lost} |"
        );
    }
    report.section("View counts", &text);
    Ok(())
}

async fn postgres(time: Duration) -> anyhow::Result<Counted> {
    let server = Postgres::start_durable().await;
    let store = migrated(&server.url(), stanchion_catalog::MIGRATIONS).await?;
    let catalog = Catalog::new(&store, Ids::new(Clock::system(), Entropy::system()));
    let mut products = Vec::new();
    for client in 0..CLIENTS {
        let product = json!({
            "sku": format!("LAB-{client:02}"), "name": format!("Product {client:02}"), "categories": ["lab"],
            "regular_price": 100, "currency": "EUR", "status": "active",
        });
        let input = ProductInput::from_json(product)?;
        let write = catalog.prepare(None, input)?.context("nothing to write")?;
        products.push(write.id);
        catalog.write(None, Arc::from([write])).await?;
    }
    let count = move |product: usize| {
        let catalog = catalog.clone();
        let view = View {
            product: products[product],
            can_read_inactive: false,
        };
        async move { catalog.count_view(view).await }
    };
    let name = "PostgreSQL, combined writes";
    let (counted, acknowledged) = run(name, time, count, server.sigkill()).await?;
    server.start_again().await;
    let counts = server.psql(COUNTS).await;
    let found = counts
        .lines()
        .map(str::parse::<u64>)
        .collect::<Result<Vec<_>, _>>()?;
    Ok(Counted {
        lost: lost(&acknowledged, &found),
        ..counted
    })
}

async fn redis(
    time: Duration,
    name: &'static str,
    settings: &[(&str, &str)],
) -> anyhow::Result<Counted> {
    let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
    let options = RedisOptions {
        settings: settings.iter().map(owned).collect(),
        ..RedisOptions::default()
    };
    let server = Redis::start(options).await;
    let client = redis::Client::open(server.url())?;
    let connection = client.get_multiplexed_async_connection().await?;
    let count = move |product: usize| {
        let mut connection = connection.clone();
        async move { connection.hincr::<_, _, _, ()>(VIEWS, product, 1).await }
    };
    let (counted, acknowledged) = run(name, time, count, async { server.sigkill() }).await?;
    server.start_again().await;
    let has_loaded = || async { server.try_command(&["PING"]).await.is_ok() };
    eventually("Redis has read its files", START, has_loaded).await;
    let mut connection = client.get_multiplexed_async_connection().await?;
    let products: Vec<usize> = (0..CLIENTS).collect();
    let found: Vec<Option<u64>> = connection.hmget(VIEWS, products).await?;
    let found: Vec<u64> = found.into_iter().map(Option::unwrap_or_default).collect();
    Ok(Counted {
        lost: lost(&acknowledged, &found),
        ..counted
    })
}

/// Counts views with concurrent clients, and kills the server after this time. Each client ends
/// with its first error. Returns the acknowledged increments of each client too.
async fn run<F, R, E>(
    store: &'static str,
    time: Duration,
    count: F,
    kill: impl Future<Output = ()>,
) -> anyhow::Result<(Counted, Vec<u64>)>
where
    F: Fn(usize) -> R + Clone + Send + 'static,
    R: Future<Output = Result<(), E>> + Send + 'static,
    E: Display + Send + 'static,
{
    let latencies = Arc::new(Mutex::new(Latencies::new()));
    let mut clients = JoinSet::new();
    for client in 0..CLIENTS {
        let latencies = Arc::clone(&latencies);
        let count = count.clone();
        clients.spawn(async move {
            let clock = Clock::system();
            let mut acknowledged = 0;
            loop {
                let began = clock.monotonic();
                if let Err(error) = count(client).await {
                    return (client, acknowledged, error);
                }
                lock(&latencies).record(clock.monotonic() - began);
                acknowledged += 1;
            }
        });
    }
    tokio::time::sleep(time).await;
    if let Some(ended) = clients.try_join_next() {
        let (_, _, error) = ended?;
        bail!("{store}: {error}");
    }
    kill.await;
    let mut by_client = vec![0; CLIENTS];
    for (client, acknowledged, _) in clients.join_all().await {
        by_client[client] = acknowledged;
    }
    let latencies = lock(&latencies);
    let counted = Counted {
        store,
        acknowledged: latencies.count(),
        lost: 0,
        per_second: number(latencies.count()) / time.as_secs_f64(),
        p50_ms: latencies.ms(0.5),
        p99_ms: latencies.ms(0.99),
    };
    Ok((counted, by_client))
}

/// Adds up the acknowledged increments that the server has lost. Both lists have a count for each
/// client.
///
/// The server can keep the last increment of a client without its acknowledgement. It then has all
/// earlier ones of this client, because a crash loses the newest writes. Such an increment must not
/// replace a lost one of another client.
fn lost(acknowledged: &[u64], found: &[u64]) -> u64 {
    let found = found.iter().chain(std::iter::repeat(&0));
    let pairs = acknowledged.iter().zip(found);
    pairs
        .map(|(acknowledged, found)| acknowledged.saturating_sub(*found))
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_increment_without_an_acknowledgement_does_not_replace_a_lost_one() {
        assert_eq!(lost(&[5, 5, 5], &[6, 5, 4]), 1);
        assert_eq!(lost(&[5, 5], &[]), 10);
    }
}
