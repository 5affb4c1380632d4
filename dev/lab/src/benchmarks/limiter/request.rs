//! Cost of a limit for a request: the check of leased tokens, the metrics and the header fields.

use std::convert::Infallible;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::ensure;
use axum::http::{Request, Response};
use stanchion_kernel::Clock;
use stanchion_limiter::backend::{
    Backend, MemoryConfig, NearCache, NearCacheConfig, Shadow, WithFallback,
};
use stanchion_limiter::tower::LimitLayer;
use stanchion_limiter::{Check, Limit, Limiter, OwnedCheck, Rate, ServerCount};
use tower::{Layer as _, Service, ServiceExt as _, service_fn};

use super::Bench;
use super::local::{FIRST, leased};
use crate::load::number;
use crate::summary::median;

/// Requests of one sample.
const SAMPLE: u32 = 1_000;
const SAMPLES: usize = 301;
/// Clients, which call in rotation.
const CLIENTS: u32 = 64;
const NETWORK: u32 = u32::from_be_bytes([203, 0, 113, 0]);

pub(super) async fn measure(bench: &mut Bench) -> anyhow::Result<()> {
    if !bench.wants("request") {
        return Ok(());
    }
    let clock = Clock::system();
    let limit = Limit::new("searches", Rate::per_second(1_000_000_000), 4_000_000_000)?;
    let limit = Arc::new(limit);
    let limiter = Limiter::timed(backend(&clock)?, clock.clone());
    for n in 0..CLIENTS {
        for _ in 0..2 {
            limiter
                .check(&[Check::new(&limit, &client(n), FIRST)?])
                .await?;
        }
    }
    let requests = AtomicU32::new(0);
    let extract = move |_: &Request<()>| {
        let n = requests.fetch_add(1, Ordering::Relaxed);
        vec![OwnedCheck::new(&limit, client(n % CLIENTS))]
    };
    let bare = service_fn(async |_: Request<()>| Ok::<_, Infallible>(Response::new(())));
    let mut limited = LimitLayer::new(limiter, extract).layer(bare);
    let mut bare = bare;
    let (mut with, mut without) = (Vec::new(), Vec::new());
    for _ in 0..SAMPLES {
        with.push(sample(&clock, &mut limited).await?);
        without.push(sample(&clock, &mut bare).await?);
    }
    let (with, without) = (median(&with), median(&without));
    let cost_us = (with - without) / 1e3;
    bench.report.row(
        "cost of a limit with leases for a request",
        format!("{cost_us:.2} µs"),
        format!("{with:.0} ns with the limit, {without:.0} ns without"),
        "< 2 µs",
        Some(cost_us < 2.0),
    );
    Ok(())
}

/// Address of a client, which is its key.
fn client(n: u32) -> String {
    Ipv4Addr::from(NETWORK + n).to_string()
}

/// The same wrappers as in the server.
fn backend(clock: &Clock) -> anyhow::Result<Arc<dyn Backend>> {
    let near = NearCache::new(
        Arc::new(leased(clock)?),
        NearCacheConfig::default(),
        clock.clone(),
    );
    let with_fallback = WithFallback::new(
        Arc::new(near),
        MemoryConfig::default(),
        ServerCount::default(),
        clock.clone(),
    );
    Ok(Arc::new(Shadow::new(Arc::new(with_fallback))))
}

/// Returns the nanoseconds of a request. All requests must be allowed.
async fn sample<S>(clock: &Clock, service: &mut S) -> anyhow::Result<f64>
where
    S: Service<Request<()>, Response = Response<()>, Error = Infallible>,
{
    let began = clock.monotonic();
    for _ in 0..SAMPLE {
        let response = service.ready().await?.call(Request::new(())).await?;
        ensure!(response.status().is_success(), "a request was denied");
    }
    Ok((clock.monotonic() - began).as_secs_f64() * 1e9 / number(SAMPLE.into()))
}
