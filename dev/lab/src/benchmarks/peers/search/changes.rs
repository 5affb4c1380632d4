//! Searches while products change.

use std::time::Duration;

use anyhow::Context as _;
use futures_util::future::try_join_all;

use super::{Search, timed, url};
use crate::benchmarks::catalog::reads::ids;
use crate::benchmarks::peers::ROUNDS;
use crate::connection::{Connection, request};
use crate::server::{Server, get_body};
use crate::summary::Summary;

const CHANGES_PER_SECOND: u32 = 100;
/// Number of clients that share the changes, so that one slow commit does not lower the rate.
const WRITERS: u32 = 4;
/// Number of changes whose delay is measured.
const PROBES: usize = 20;

pub(super) async fn measure(
    search: &mut Search<'_>,
    server: &Server,
    key: &str,
) -> anyhow::Result<()> {
    // Neighbors by price belong to different groups more often than neighbors by age.
    let ids = ids(&get_body(server.address(), "/v1/products?limit=200&sort=price").await?)?;
    let patch = |number: usize| {
        let path = format!("/v1/products/{}", ids[number % ids.len()]);
        let body = format!(r#"{{"name":"Probe {}"}}"#, probe(number));
        request("PATCH", &path, key, &body)
    };
    let seconds = search.bench.seconds * u32::try_from(ROUNDS)?;
    let count = CHANGES_PER_SECOND * seconds;
    let writers = (0..WRITERS).map(|writer| {
        let numbers = (writer..count).step_by(WRITERS as usize);
        let requests = numbers.map(|number| patch(PROBES + number as usize));
        write(server.address().to_owned(), requests.collect())
    });
    let writers = tokio::spawn(timed(try_join_all(writers)));
    let load = search.load(&url(server, &search.data.attributes), seconds)?;
    let rate = f64::from(count) / writers.await??.0;
    search.latency(
        &format!("p99 with five facets at {CHANGES_PER_SECOND} changes a second"),
        load.p99_ms,
        format!(
            "{:.0} searches/s beside {rate:.0} changes/s",
            load.requests_per_second
        ),
    );

    let mut connection = Connection::open(server.address()).await?;
    let mut delays = Vec::new();
    for number in 0..PROBES {
        connection.send(&patch(number)).await?;
        delays.push(timed(find(&mut connection, &search.key, number)).await?.0);
    }
    let Summary { median, most, .. } = Summary::of(&delays);
    search.report.row(
        &format!("longest delay until one of {PROBES} changes is searchable"),
        format!("{:.0} ms", most * 1e3),
        format!("median {:.0} ms", median * 1e3),
        "≤ 1 s",
        Some(most <= 1.0),
    );
    Ok(())
}

/// Returns a word that only the product of this change contains.
fn probe(number: usize) -> usize {
    900_000_000 + number
}

/// Sends requests at the pace of one writer, and catches up after a slow one.
async fn write(address: String, requests: Vec<Vec<u8>>) -> anyhow::Result<()> {
    let mut connection = Connection::open(&address).await?;
    let mut pace = tokio::time::interval(Duration::from_secs(1) * WRITERS / CHANGES_PER_SECOND);
    for request in requests {
        pace.tick().await;
        connection.send(&request).await?;
    }
    Ok(())
}

/// Searches until the product of a change is found by its new name.
async fn find(connection: &mut Connection, key: &str, number: usize) -> anyhow::Result<()> {
    let search = request("GET", &format!("/v1/search?q={}", probe(number)), key, "");
    let name = format!("Probe {}", probe(number));
    let found = async {
        while !String::from_utf8_lossy(connection.send(&search).await?).contains(&name) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        Ok(())
    };
    let found = tokio::time::timeout(Duration::from_mins(1), found).await;
    found.context("a change has not reached the index")?
}
