//! Time of a check in the process, and CPU time of a rejected request.

use std::hint::black_box;
use std::io::Write as _;
use std::net::TcpStream;
use std::time::Duration;

use anyhow::ensure;
use futures_util::FutureExt as _;
use sqlx::{Connection as _, Executor as _, PgConnection};
use stanchion_guard::breaker::BreakerConfig;
use stanchion_guard::{Class, ClientId, Shedder, ShedderConfig};
use stanchion_kernel::Clock;

use super::shop::Shop;
use crate::connection::request;
use crate::cpu;
use crate::database::Database;
use crate::load::number;
use crate::peers::bare::Bare;
use crate::peers::wrk::{self, Plan};
use crate::report::Report;
use crate::summary::{median, ratio};

const CALLS: u32 = 2_000_000;
const ROUNDS: usize = 5;
const CLIENTS: u32 = 32;
/// Number of open lists with `max_in_flight = 64`.
const OPEN_LISTS: u32 = 44;

pub(super) async fn measure(report: &mut Report) -> anyhow::Result<()> {
    let config = BreakerConfig::for_timeout(Duration::from_secs(5));
    let breaker = stanchion_kernel::observe::breaker("benchmark", config, &Clock::system());
    time(report, "circuit breaker: permit and result", 50.0, || {
        black_box(&breaker).acquire().expect("closed").finish(true);
    });
    let shedder = Shedder::new(&ShedderConfig::default(), Clock::system());
    time(report, "admission: slot and result", 200.0, || {
        let slot = shedder.admit(black_box(Class::Lists), ClientId::of(black_box(7)));
        slot.now_or_never()
            .expect("no wait")
            .expect("a slot")
            .finish(true);
    });
    rejections(report).await
}

fn time(report: &mut Report, name: &str, target: f64, call: impl Fn()) {
    let rounds = [(); ROUNDS].map(|()| {
        let clock = Clock::system();
        (0..CALLS).for_each(|_| call());
        clock.monotonic().as_secs_f64() * 1e9 / f64::from(CALLS)
    });
    let took = median(&rounds);
    report.row(
        name,
        format!("{took:.0} ns"),
        "one thread".to_owned(),
        &format!("≤ {target} ns"),
        Some(took <= target),
    );
}

async fn rejections(report: &mut Report) -> anyhow::Result<()> {
    let shop = Shop::new(Database::Postgresql, 1_000).await?;
    // The timeouts are longer than a measurement, so that the queue stays full.
    let variables = [
        ("STANCHION_SERVER__MAX_IN_FLIGHT", "64"),
        ("STANCHION_STOCK__DEADLINE_MS", "5000"),
        ("STANCHION_GUARD__MAX_WAIT_MS", "5000"),
    ];
    let (server, bare) = (shop.serve(&variables).await?, Bare::start("{}").await?);
    let mut locker = PgConnection::connect(&shop.database.url).await?;
    let [mut reads, mut rejections, mut minimal] = [const { Vec::new() }; 3];
    let (ours, key) = ((server.base.as_str(), server.pid()), &shop.key);
    for round in 0..ROUNDS {
        reads.push(microseconds(ours, &shop.product, key, false)?);
        minimal.push(microseconds(
            (&bare.base, bare.pid()),
            &shop.product,
            key,
            false,
        )?);
        let mut lock = locker.begin().await?;
        lock.execute("LOCK stanchion_catalog.products").await?;
        let mut hanging = Vec::new();
        for n in 0..OPEN_LISTS {
            let mut stream = TcpStream::connect(server.address())?;
            stream.write_all(&request(
                "GET",
                &format!("/v1/products?sku=w{round}x{n}"),
                key,
                "",
            ))?;
            hanging.push(stream);
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
        rejections.push(microseconds(ours, "/v1/products?sort=price", key, true)?);
        lock.rollback().await?;
    }
    let ratio = ratio(&rejections, &reads);
    report.row(
        "CPU time of a rejection",
        format!("{:.1} µs", median(&rejections)),
        format!(
            "{ratio:.2} × {:.1} µs of a cached product; a minimal server needs {:.1} µs",
            median(&reads),
            median(&minimal)
        ),
        "≤ 0.5 ×",
        Some(ratio <= 0.5),
    );
    Ok(())
}

/// CPU time of a server for one request.
fn microseconds(
    (base, pid): (&str, u32),
    path: &str,
    key: &str,
    is_rejected: bool,
) -> anyhow::Result<f64> {
    let (url, before) = (format!("{base}{path}"), cpu::of(pid).own);
    let load = wrk::run(&Plan {
        url: &url,
        key: Some(key),
        connections: CLIENTS,
        seconds: 2,
        script: "",
    })?;
    let expected = if is_rejected { load.requests } else { 0.0 };
    ensure!(number(load.errors) == expected, "{url}: {load:?}");
    Ok((cpu::of(pid).own - before) * 1e6 / load.requests)
}
