//! Requests of many clients for a product immediately after its change.

use std::time::Duration;

use futures_util::future::try_join_all;
use stanchion_kernel::Clock;

use super::fleet::{Fleet, POLL};
use crate::connection::Connection;
use crate::latencies::Latencies;
use crate::report::Report;

const SERVERS: usize = 4;
const CLIENTS_PER_SERVER: usize = 64;
/// Number of bursts after a change, and number of bursts without one.
const BURSTS: u64 = 40;
const LOADS: &str = r#"stanchion_cache_loads_total{cache="products",outcome="loaded"}"#;
const LOAD_SECONDS: &str = r#"stanchion_cache_load_duration_seconds_sum{cache="products"}"#;

pub(super) async fn measure(report: &mut Report) -> anyhow::Result<()> {
    let fleet = Fleet::start(SERVERS).await?;
    let mut connections = Vec::new();
    for server in &fleet.servers {
        for _ in 0..CLIENTS_PER_SERVER {
            connections.push(Connection::open(server.address()).await?);
        }
    }
    let (mut unchanged, mut changed) = (Latencies::new(), Latencies::new());
    burst(&fleet, &mut connections, &mut unchanged).await?;
    unchanged = Latencies::new();
    let (mut most, first) = (0.0_f64, loads(&fleet).await?);
    for number in 0..BURSTS {
        burst(&fleet, &mut connections, &mut unchanged).await?;
        connections[0].send(&fleet.change(0, number)).await?;
        // Now all servers have removed the product from their caches.
        tokio::time::sleep(POLL).await;
        let before = loads(&fleet).await?;
        burst(&fleet, &mut connections, &mut changed).await?;
        most = most.max(loads(&fleet).await?.0 - before.0);
    }
    let last = loads(&fleet).await?;
    let load_ms = 1e3 * (last.1 - first.1) / (last.0 - first.0);
    let clients = connections.len();
    report.row(
        &format!(
            "loads for {clients} clients of {SERVERS} servers that read a changed product at once"
        ),
        format!("{most:.0}"),
        format!("largest number in {BURSTS} bursts"),
        &format!("≤ {SERVERS}"),
        Some(most <= 4.0),
    );
    let (ours, theirs) = (changed.ms(0.99), unchanged.ms(0.99));
    report.row(
        "the same, p99",
        format!("{ours:.1} ms"),
        format!("{theirs:.1} ms for an unchanged product; a load takes {load_ms:.1} ms"),
        "≤ a load + 1.5 × unchanged",
        Some(ours <= load_ms + 1.5 * theirs),
    );
    Ok(())
}

/// Sends the same request on all connections at once.
async fn burst(
    fleet: &Fleet,
    connections: &mut [Connection],
    latencies: &mut Latencies,
) -> anyhow::Result<()> {
    let (clock, request) = (Clock::system(), fleet.read(0));
    let requests = connections.iter_mut().map(async |connection| {
        let began = clock.monotonic();
        connection.send(&request).await?;
        anyhow::Ok(clock.monotonic() - began)
    });
    let times: Vec<Duration> = try_join_all(requests).await?;
    times.into_iter().for_each(|took| latencies.record(took));
    Ok(())
}

/// Number of loads of all servers, and their duration in seconds.
async fn loads(fleet: &Fleet) -> anyhow::Result<(f64, f64)> {
    let (mut loads, mut seconds) = (0.0, 0.0);
    for server in &fleet.servers {
        let [more, longer] = server.metrics([LOADS, LOAD_SECONDS]).await?;
        loads += more;
        seconds += longer;
    }
    Ok((loads, seconds))
}
