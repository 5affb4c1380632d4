use std::io::IsTerminal as _;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use stanchion_ops::Drill;
use stanchion_ops::telemetry::Telemetry;
use stanchion_store::StoreError;
use stanchion_web::auth::ApiKey;
use stanchion_web::keys::Keys;
use stanchion_web::people::People;
use stanchion_web::{Drained, Draining, Host, HttpConfig, Routers};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::signals::{SecondSignal, stop_during_start, stop_on_signals, survive_hangup};
use super::{Session, check, open_files, print};
use crate::cli::development_note;
use crate::config::Config;
use crate::drill::Drills;
use crate::listeners::Listening;
use crate::modules::{Modules, Startup};
use crate::{database, demo};

/// Longest delay of a stop by the revocation of the demo key.
const REVOKE_TIMEOUT: Duration = Duration::from_secs(1);

/// Start the HTTP server; it runs until Ctrl-C or SIGTERM
///
/// Without a configuration it listens on 127.0.0.1:8080 and uses an SQLite database in
/// ./stanchion-data.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion serve --demo")]
pub(crate) struct Arguments {
    /// Create demo products in an empty catalog, print an admin key for this run, and allow drills
    /// and webhooks to this machine
    #[arg(long)]
    pub(crate) demo: bool,
    /// Address of the API; port 0 picks a free port
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub(crate) listen: Option<String>,
    /// Check the configuration, the database, the image stores, brokers and webhooks, then print
    /// the effective configuration and exit
    #[arg(long)]
    check: bool,
}

pub(crate) async fn run(
    arguments: Arguments,
    session: &Session,
    telemetry: &Telemetry,
) -> anyhow::Result<ExitCode> {
    if arguments.check {
        check::run(session).await
    } else {
        serve(arguments.demo, session, telemetry).await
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
    let config = &session.config;
    let drill = watch::Sender::default();
    let mut startup = Startup::new(config, &session.clock, telemetry.metrics().clone())?;
    startup.tap = telemetry.tap().clone();
    startup.link_trace = telemetry.adopt_job();
    startup.draining = draining.clone();
    startup.drill = is_demo.then(|| drill.clone());
    let listening = Listening::bind(config, &draining).await?;
    let mut opened = None;
    let start = async {
        check::warn_without_sandbox().await;
        let store = database::create(session).await?;
        database::check_access(&store).await?;
        let role = listening.address.to_string();
        let host = Host::open(store, config.host(role), stop.clone()).await?;
        let modules = Modules::open(opened.insert(host.clone()), config, startup).await?;
        let products = &modules.merchant.products;
        let keys = modules.ops.auth.keys();
        let key = if is_demo {
            Some(demo::fill::prepare(&host.store, products, keys).await?)
        } else {
            None
        };
        let owner = if is_demo {
            None
        } else {
            owner_hint(&modules.ops.people, config, &listening)
                .await
                .inspect_err(
                    |error| tracing::warn!(%error, "cannot check whether there is an owner"),
                )
                .unwrap_or_default()
        };
        let mut routers = modules.routers(telemetry.adopt_context())?;
        if is_demo {
            routers.public = demo::receiver::add_to(routers.public);
        }
        modules.start().await?;
        anyhow::Ok((host, modules, routers, key, owner))
    };
    // No request has been accepted yet, so a signal ends the start without the delay for load
    // balancers.
    let Some(started) = draining.token().run_until_cancelled(Box::pin(start)).await else {
        return Ok(stop_during_start(opened).await);
    };
    let (host, modules, routers, key, owner) = started?;
    host.background
        .run("watch", host.store.clone(), crate::watch::run);
    listening.follow_certificate(&host.background);
    if let Some(key) = &key {
        start_demo(&host, &modules, &routers, drill, key, &listening);
    }
    let key = key.map(|(key, _)| key);
    print(greeting(
        &listening,
        session,
        key.as_ref(),
        owner.as_deref(),
    ))?;
    log_start(&listening, config);
    let serving = listening.serve(&modules, routers, &draining);
    let (drained, ()) = tokio::join!(serving, announce_stop(&stop, &draining));
    host.background.ended().await;
    revoke_demo_key(modules.ops.auth.keys(), key).await;
    tokio::join!(modules.stop(), host.close());
    report(drained);
    Ok(ExitCode::SUCCESS)
}

/// Revokes the demo key and its descendants, so that lists do not show them as valid. They are
/// useless even if this fails.
async fn revoke_demo_key(keys: &Keys, key: Option<ApiKey>) {
    if let Some(key) = key {
        let _next_demo_revokes_it =
            timeout(REVOKE_TIMEOUT, keys.revoke_with_descendants(key.id, None)).await;
    }
}

/// Adds the demo's images and failures in the background, and waits for drills.
fn start_demo(
    host: &Host,
    modules: &Modules,
    routers: &Routers,
    drill: watch::Sender<Drill>,
    (key, is_unfinished): &(ApiKey, bool),
    listening: &Listening,
) {
    if *is_unfinished {
        let client = demo::failures::Client {
            router: routers.public.clone(),
            store: host.store.clone(),
            key: key.clone(),
            base: base_url(listening),
        };
        tokio::spawn(
            host.stop
                .clone()
                .run_until_cancelled_owned(client.add_failures()),
        );
    }
    let shop = &modules.shop;
    let images = demo::images::add(shop.catalog().clone(), (*modules.images).clone());
    tokio::spawn(host.stop.clone().run_until_cancelled_owned(images));
    let drills = Drills {
        router: routers.public.clone(),
        store: host.store.clone(),
        stock: shop.stock().clone(),
        keys: modules.ops.auth.keys().clone(),
    };
    tokio::spawn(
        host.stop
            .clone()
            .run_until_cancelled_owned(drills.follow(drill)),
    );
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

fn base_url(listening: &Listening) -> String {
    let scheme = if listening.tls { "https" } else { "http" };
    format!("{scheme}://{}", reachable(listening.address))
}

/// Returns the way to create an owner, unless one can sign in.
async fn owner_hint(
    people: &People,
    config: &Config,
    listening: &Listening,
) -> Result<Option<String>, StoreError> {
    if people.has_owner().await? {
        return Ok(None);
    }
    // The link opens a form in the console that asks for a password.
    let has_form = config.console.enabled && people.methods().passwords;
    // Any other output probably ends up in a log, whose readers must not be able to take the shop.
    if has_form
        && std::io::stdout().is_terminal()
        && people.is_new_shop().await?
        && let Some(token) = people.create_first_owner_link()
    {
        return Ok(Some(format!(
            "{}/#owner={}  (creates the first owner; valid until this server stops)",
            base_url(listening),
            token.encode()
        )));
    }
    let hint = "none yet; run `stanchion people invite EMAIL --name NAME --role owner`";
    Ok(Some(hint.to_owned()))
}

/// Shows each listener with its real address. Only the links for a browser use the loopback address
/// in place of an unspecified one.
fn greeting(
    listening: &Listening,
    session: &Session,
    key: Option<&ApiKey>,
    owner: Option<&str>,
) -> String {
    let scheme = if listening.tls { "https" } else { "http" };
    let base = base_url(listening);
    let metrics = match listening.metrics_address {
        Some(address) => format!("http://{address}/metrics"),
        None => format!("{base}/metrics  (needs an API key)"),
    };
    // Browsers do not send a fragment, so that the key reaches no log.
    let sign_in = key.map(|key| format!("#key={key}")).unwrap_or_default();
    let console = if session.config.console.enabled {
        format!("\n  console    {base}/{sign_in}")
    } else {
        String::new()
    };
    let owner = owner
        .map(|hint| format!("\n  owner      {hint}"))
        .unwrap_or_default();
    let mut text = format!(
        "Stanchion {} listens on {scheme}://{}{console}{owner}\n  products   {base}/v1/products\n  docs       {base}/docs\n  \
         metrics    {metrics}\n  database   {}",
        env!("CARGO_PKG_VERSION"),
        listening.address,
        session.config.database.url
    );
    if let Some(address) = listening.envoy_address {
        text.push_str(&format!("\n  Envoy      {address}"));
    }
    for address in &listening.otlp_addresses {
        text.push_str(&format!("\n  OTLP       {scheme}://{address}"));
    }
    if let Some(note) = development_note() {
        text.push_str(&format!("\n  build      {note}"));
    }
    if let Some(key) = key {
        text.push_str(&format!(
            "\n  admin key  {key}  (valid until this server stops)"
        ));
    }
    text
}

/// URL of the API for clients on this machine.
pub(super) fn own_url(server: &HttpConfig) -> String {
    let scheme = if server.tls() { "https" } else { "http" };
    format!("{scheme}://{}", reachable(server.listen))
}

/// Address of a listener for clients on this machine: loopback if the listener has an unspecified
/// address.
pub(super) fn reachable(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => IpAddr::V4(Ipv4Addr::LOCALHOST),
        IpAddr::V6(ip) if ip.is_unspecified() => IpAddr::V6(Ipv6Addr::LOCALHOST),
        ip => ip,
    };
    SocketAddr::new(ip, address.port())
}
