//! Rate of received spans, and CPU time of the own telemetry.

use std::hint::black_box;
use std::net::Ipv4Addr;
use std::time::Duration;

use futures_util::future::try_join_all;
use stanchion_incident::ingest::otlp::{Encoding, Signal, encode};
use stanchion_incident::ingest::{SampledRequest, Tap};
use stanchion_incident::{Batch, Operation, Outcome, Span, SpanKind, Tag};
use stanchion_kernel::calls::Calls;
use stanchion_kernel::{Clock, Entropy};

use super::shop::Shop;
use crate::connection::Connection;
use crate::cpu;
use crate::report::Report;
use crate::server::{Binary, memory_mib};

const SECONDS: u64 = 20;
/// Number of spans in an export request.
const SPANS: u64 = 500;

pub(super) async fn measure(report: &mut Report) -> anyhow::Result<()> {
    let variables = [("STANCHION_LIMITER__ENABLED", "false")];
    let shop = Shop::start(&Binary::build()?, None, &variables).await?;
    let pid = shop.server.pid();
    let path = format!("/v1/products/{}", shop.products[0].0);
    let (read, before) = (
        format!("GET {path} HTTP/1.1\r\nhost: lab\r\n\r\n").into_bytes(),
        cpu::of(pid).own,
    );
    let reads = repeat(shop.server.address(), 32, || read.clone()).await?;
    let loaded = cpu::of(pid).own;
    tokio::time::sleep(Duration::from_secs(SECONDS)).await;
    let periodic = (cpu::of(pid).own - loaded) / SECONDS as f64 * 100.0;
    let (record_ns, read_ns) = (record_ns().await, (loaded - before) / reads * 1e9);
    let share = record_ns / read_ns * 100.0;
    let measured =
        format!("{share:.2} % of each request, and {periodic:.2} % of a core periodically");
    let beside = format!("{record_ns:.0} ns of {read_ns:.0} ns for a cached read");
    report.row(
        "CPU time of the own telemetry",
        measured,
        beside,
        "≤ 2 %",
        Some(share + periodic <= 2.0),
    );

    let (entropy, (idle, _)) = (Entropy::seeded(1), memory_mib(pid).unwrap_or_default());
    let export = || {
        shop.post(
            "/v1/traces",
            Encoding::Protobuf.media_type(),
            &encode(Signal::Traces, &traces(&entropy)),
        )
    };
    let sent = repeat(&shop.otlp, 4, export).await? * SPANS as f64;
    let [dropped] = shop
        .server
        .metrics(["stanchion_incident_dropped_total{reason=\"over_limit\"}"])
        .await?;
    let (rate, (_, most)) = (
        (sent - dropped) / SECONDS as f64,
        memory_mib(pid).unwrap_or_default(),
    );
    let memory = format!("server memory {idle:.0} MiB before, at most {most:.0} MiB");
    report.row(
        "spans received over OTLP",
        format!("{rate:.0}/s"),
        memory,
        "≥ 100,000/s",
        Some(rate >= 1e5),
    );
    Ok(())
}

/// Sends requests on several connections, and counts the responses with the status 200.
async fn repeat(
    address: &str,
    connections: usize,
    request: impl Fn() -> Vec<u8>,
) -> anyhow::Result<f64> {
    let clock = Clock::system();
    let end = clock.monotonic() + Duration::from_secs(SECONDS);
    let send = async |_| {
        let (mut connection, mut count) = (Connection::open(address).await?, 0.0);
        while clock.monotonic() < end {
            count += f64::from(connection.status(&request()).await? == 200);
        }
        anyhow::Ok(count)
    };
    Ok(try_join_all((0..connections).map(send)).await?.iter().sum())
}

/// Measures the work that the middleware does for the telemetry of a request.
async fn record_ns() -> f64 {
    const REQUESTS: u32 = 2_000_000;
    let (clock, route) = (Clock::system(), Tap::default().route("GET /"));
    let started = clock.monotonic();
    for number in 0..REQUESTS {
        let calls = Calls::new(clock.clone(), started);
        let took = calls
            .scope(async { black_box(Duration::from_micros(u64::from(number % 500))) })
            .await;
        let details = || SampledRequest {
            trace: 1,
            span: 1,
            parent: 0,
            end: clock.now(),
            client: Ipv4Addr::LOCALHOST.into(),
            calls: Some(calls),
        };
        route.record(
            took,
            Outcome::Success,
            number.wrapping_mul(0x9e37_79b9),
            details,
        );
    }
    (clock.monotonic() - started).as_nanos() as f64 / f64::from(REQUESTS)
}

fn traces(entropy: &Entropy) -> Batch {
    let (now, service) = (
        Clock::system().now().as_micros(),
        format!("service-{}", entropy.below(5)),
    );
    let operation = |name: &str| Operation::new(&service, name);
    let mut batch = Batch::default();
    for _ in 0..SPANS / 10 {
        let (trace, took) = (
            u128::from_le_bytes(entropy.bytes()),
            1_000 + entropy.below(50_000) as i64,
        );
        let request = Span::request(
            trace,
            operation(&format!("GET /route/{}", entropy.below(8))),
            now - took,
            took,
        );
        let statement = Span {
            parent: 1,
            kind: SpanKind::Statement,
            ..Span::request(trace, operation("query shop.orders"), now - took, 100)
        };
        batch.spans.extend((2..=10).map(|id| Span {
            id,
            ..statement.clone()
        }));
        batch.spans.push(Span {
            tags: vec![(Tag::Client, format!("203.0.113.{}", took % 250).into())],
            ..request
        });
    }
    batch
}
