use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use stanchion_catalog::Catalog;
use stanchion_shop::Images;
use stanchion_stock::Stock;
use stanchion_web::auth::ApiKey;
use stanchion_web::keys::Keys;
use stanchion_web::{Drained, Draining, HttpConfig};
use tokio_util::sync::CancellationToken;

use super::signals::{SecondSignal, stop_on_signals, survive_hangup};
use super::{Session, check, open_files, print};
use crate::background::Background;
use crate::config::Config;
use crate::telemetry::Telemetry;
use crate::wiring::surface::{Listening, authenticator, surface};
use crate::wiring::{
    buckets, cache, database, demo_data, demo_images, events, guard, incidents, jobs, limits,
    stock, upkeep,
};

/// Start the HTTP server; it runs until Ctrl-C or SIGTERM
///
/// Without a configuration it listens on 127.0.0.1:8080 and uses an SQLite database in ./stanchion-data.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion serve --demo")]
pub(crate) struct Arguments {
    /// Create demo products in an empty catalog, print an admin key and allow drills
    #[arg(long)]
    demo: bool,
    /// Address of the API; port 0 takes a free one
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub(crate) listen: Option<String>,
    /// Check the configuration, the database, brokers and webhooks, print the effective configuration and exit
    #[arg(long)]
    check: bool,
}

pub(crate) async fn run(
    arguments: Arguments,
    session: &Session,
    telemetry: &Telemetry,
) -> anyhow::Result<ExitCode> {
    match arguments.check {
        true => check::run(session).await,
        false => serve(arguments.demo, session, telemetry).await,
    }
}

async fn serve(
    is_demo: bool,
    session: &Session,
    telemetry: &Telemetry,
) -> anyhow::Result<ExitCode> {
    // Installed first, so that a signal also stops a server that is still starting.
    let http = &session.config.server;
    let draining = Draining::default();
    let delay = Duration::from_millis(http.shutdown_delay_ms);
    let stop = stop_on_signals(SecondSignal::Exits, draining.clone(), delay)?;
    survive_hangup()?;
    open_files::raise_limit(http.max_connections);
    let plan = events::plan(session)?;
    let listening = Listening::bind(&session.config, &draining).await?;
    // Created early, because local buckets fill up during the rest of the start.
    let local_buckets = buckets::local(session);
    let store = database::create(session).await?;
    database::check_access(&store).await?;
    let (buckets, shared_buckets) = buckets::open(session, &store, local_buckets).await?;
    let stock = stock::stock(session, &store);
    let background = Background::new(session.clock.clone(), stop.child_token());
    let role = listening.address.to_string();
    let mitigations = guard::mitigations(&background, session, &store, &role).await?;
    let queues = jobs::open(session, &store, &mitigations, &stop).await?;
    let events = events::open(session, plan, &store, &queues.jobs, &mitigations).await?;
    let (catalog, images) = (session.catalog(&store), queues.images.clone());
    let auth = authenticator(session, &store).await?;
    let limits = limits::open(session, &store, buckets).await?;
    let limiter = limits.registry.limiter().clone();
    let key = match is_demo {
        true => Some(fill_demo(&catalog, &stock, &images, (auth.keys(), &stop)).await?),
        false => None,
    };
    let cache = cache::start(&background, session, &store, &catalog).await?;
    upkeep::start(
        &background,
        session,
        (&store, &stock, &images, &limits.registry, &shared_buckets),
        &auth,
        telemetry.metrics(),
    );
    listening.follow_certificate(&background);
    let incidents = incidents::start(&background, session, telemetry, &store, &mitigations)?;
    let surface = surface(
        session,
        telemetry,
        (&store, stock, &queues, cache),
        (auth, limits, guard::guard(session, &mitigations)),
        (&draining, &stop),
        (&incidents, &events, is_demo),
    )?;
    let worker = queues.start_inside(session, telemetry, stop.child_token())?;
    let events = queues.start_events(session, &events, stop.child_token())?;
    print(greeting(&listening, session, key))?;
    log_start(&listening, &session.config);
    let serving = listening.serve(surface, limiter, &draining, stop.clone());
    let (drained, ()) = tokio::join!(serving, announce_stop(&stop, &draining));
    background.ended().await;
    if tokio::try_join!(worker, events).is_err() {
        tracing::error!("the worker panicked; its jobs are retried when their leases expire");
    }
    incidents::save(&incidents).await;
    tokio::join!(shared_buckets.end(), mitigations.leave());
    report(drained);
    Ok(ExitCode::SUCCESS)
}

/// Fills an empty catalog and creates a key. Images are uploaded in the background.
async fn fill_demo(
    catalog: &Catalog,
    stock: &Stock,
    images: &Images,
    (keys, stop): (&Keys, &CancellationToken),
) -> anyhow::Result<ApiKey> {
    demo_data::fill(catalog, stock, keys).await?;
    let filling = demo_images::add(catalog.clone(), images.clone());
    tokio::spawn(stop.child_token().run_until_cancelled_owned(filling));
    demo_data::new_key(keys).await
}

fn report(drained: Drained) {
    match drained {
        Drained::Clean => tracing::info!("stopped: all requests finished"),
        Drained::Cut(left) => {
            tracing::warn!(
                left,
                "stopped: connections were closed after the drain timeout"
            );
        }
    }
}

fn log_start(listening: &Listening, config: &Config) {
    if let Some(warning) = config.server.exposure() {
        tracing::warn!("{warning}");
    }
    tracing::info!(address = %listening.address, database = %config.database.url, "serving");
}

/// Logs the steps of the stop.
async fn announce_stop(stop: &CancellationToken, draining: &Draining) {
    draining.token().cancelled().await;
    tracing::info!("not ready: clients should use other servers");
    stop.cancelled().await;
    tracing::info!("stopping: open requests may finish");
}

fn greeting(listening: &Listening, session: &Session, key: Option<ApiKey>) -> String {
    let scheme = if listening.tls { "https" } else { "http" };
    let base = format!("{scheme}://{}", reachable(listening.address));
    let metrics = match listening.metrics_address {
        Some(address) => format!("http://{}", reachable(address)),
        None => base.clone(),
    };
    let mut text = format!(
        "Stanchion {} listens on {base}\n  products   {base}/v1/products\n  docs       {base}/docs\n  \
         metrics    {metrics}/metrics\n  database   {}",
        env!("CARGO_PKG_VERSION"),
        session.config.database.url
    );
    if let Some(address) = listening.envoy_address {
        text.push_str(&format!("\n  Envoy      {}", reachable(address)));
    }
    for address in &listening.otlp_addresses {
        text.push_str(&format!(
            "\n  OTLP       {scheme}://{}",
            reachable(*address)
        ));
    }
    if let Some(key) = key {
        text.push_str(&format!(
            "\n  admin key  {key}  (valid until the next demo start)"
        ));
    }
    text
}

/// URL of the API for clients on this machine.
pub(super) fn own_url(server: &HttpConfig) -> String {
    let scheme = if server.tls() { "https" } else { "http" };
    format!("{scheme}://{}", reachable(server.listen))
}

/// Address of a listener for clients on this machine: loopback if the listener has an unspecified address.
pub(super) fn reachable(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => IpAddr::V4(Ipv4Addr::LOCALHOST),
        IpAddr::V6(ip) if ip.is_unspecified() => IpAddr::V6(Ipv6Addr::LOCALHOST),
        ip => ip,
    };
    SocketAddr::new(ip, address.port())
}
