//! The HTTP API and its listeners.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Context as _;
use axum::Router;
use futures_util::future::join_all;
use stanchion_events::Events;
use stanchion_limiter::Limiter;
use stanchion_shop::{CatalogCache, Incidents, Sales};
use stanchion_stock::Stock;
use stanchion_store::Store;
use stanchion_web::auth::Authenticator;
use stanchion_web::grpc::{RateLimit, RateLimitConfig, Rules};
use stanchion_web::keys::Keys;
use stanchion_web::{
    Certificate, Drained, Draining, DrillFault, Guard, HttpConfig, Listener, OtlpReceiver, Routers,
    Services,
};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use super::jobs::Queues;
use super::limits::Limits;
use crate::background::Background;
use crate::commands::Session;
use crate::config::Config;
use crate::drill::Drills;
use crate::telemetry::Telemetry;

/// Interval at which the files of the certificate are checked for changes.
const CERTIFICATE_POLL: Duration = Duration::from_secs(10);

/// Bound listeners. [`Listening::serve`] handles their requests.
pub(crate) struct Listening {
    api: Listener,
    metrics: Option<Listener>,
    envoy: Option<(Listener, Rules)>,
    otlp: Vec<Listener>,
    /// Addresses of the OTLP receiver.
    pub(crate) otlp_addresses: Vec<SocketAddr>,
    /// Address of the API, with the actual port.
    pub(crate) address: SocketAddr,
    /// Address of the separate listener for `/metrics`.
    pub(crate) metrics_address: Option<SocketAddr>,
    /// Address of the rate limit service for Envoy.
    pub(crate) envoy_address: Option<SocketAddr>,
    /// Whether the API uses TLS.
    pub(crate) tls: bool,
}

impl Listening {
    /// Binds all listeners. This happens first, so that an address in use is reported before the database is opened.
    pub(crate) async fn bind(config: &Config, draining: &Draining) -> anyhow::Result<Self> {
        let (http, limiter, telemetry) = (&config.server, &config.limiter, &config.telemetry);
        let api = Listener::bind(http.listen, http).await?;
        let api = api.announce(draining.clone());
        let plain = HttpConfig {
            tls_certificate: None,
            tls_key: None,
            ..http.clone()
        };
        let metrics = match http.metrics_listen {
            Some(address) => Some(Listener::bind(address, &plain).await?),
            None => None,
        };
        let envoy = match limiter.envoy_listen {
            Some(address) => {
                let rules =
                    Rules::new(limiter.envoy_rules.clone())?.with_ipv6_prefix(limiter.ipv6_prefix);
                let listener = Listener::bind(address, &plain).await?;
                Some((listener.announce(draining.clone()), rules))
            }
            None => None,
        };
        let envoy_listener = envoy.as_ref().map(|(listener, _)| listener);
        let mut otlp = Vec::new();
        for address in [telemetry.otlp_listen_grpc, telemetry.otlp_listen_http]
            .into_iter()
            .flatten()
        {
            otlp.push(Listener::bind(address, http).await?);
        }
        Ok(Self {
            otlp_addresses: otlp
                .iter()
                .map(Listener::local_addr)
                .collect::<Result<_, _>>()?,
            otlp,
            envoy_address: envoy_listener.map(Listener::local_addr).transpose()?,
            envoy,
            address: api.local_addr()?,
            metrics_address: metrics.as_ref().map(Listener::local_addr).transpose()?,
            tls: http.tls(),
            api,
            metrics,
        })
    }

    /// Starts the tasks that replace the certificates of the listeners.
    pub(crate) fn follow_certificate(&self, background: &Background) {
        for certificate in self
            .otlp
            .iter()
            .chain([&self.api])
            .filter_map(Listener::certificate)
        {
            background.run("certificate", certificate.clone(), follow_certificate);
        }
    }

    /// Serves requests until `stop`, then waits for open requests.
    pub(crate) async fn serve(
        self,
        (surface, otlp): (Routers, Router),
        limiter: Limiter,
        draining: &Draining,
        stop: CancellationToken,
    ) -> Drained {
        // `/metrics` stays available until the API has stopped.
        let drained = CancellationToken::new();
        let metrics = async {
            if let Some(listener) = self.metrics {
                listener
                    .serve(surface.metrics_router, drained.clone())
                    .await;
            }
        };
        let envoy = async {
            if let Some((listener, rules)) = self.envoy {
                let service = RateLimit::new(limiter, rules, RateLimitConfig::default());
                let draining = draining.token().clone();
                service.serve(listener, draining, stop.clone()).await;
            }
        };
        let api = async {
            let how = self.api.serve(surface.router, stop.clone()).await;
            drained.cancel();
            how
        };
        let otlp = join_all(
            self.otlp
                .into_iter()
                .map(|listener| listener.serve(otlp.clone(), stop.clone())),
        );
        tokio::join!(api, metrics, envoy, otlp).0
    }
}

/// Replaces the certificate after SIGHUP, or soon after its files have changed.
async fn follow_certificate(certificate: Certificate) {
    let Ok(mut hangup) = signal(SignalKind::hangup()) else {
        return;
    };
    loop {
        tokio::select! {
            _ = hangup.recv() => {}
            () = tokio::time::sleep(CERTIFICATE_POLL) => {}
        }
        match certificate.reload() {
            Ok(true) => tracing::info!("new connections use the renewed certificate"),
            Ok(false) => {}
            Err(error) => {
                tracing::error!(%error, "cannot load the renewed certificate; the previous one stays in use");
            }
        }
    }
}

/// Creates the routes of the API and of the OTLP receiver. A demo server also accepts drills.
pub(crate) fn surface(
    session: &Session,
    telemetry: &Telemetry,
    (store, stock, jobs, cache): (&Store, Stock, &Queues, CatalogCache),
    (auth, limits, guard): (Authenticator, Limits, Guard),
    (draining, stop): (&Draining, &CancellationToken),
    (incidents, events, is_demo): (&Incidents, &Events, bool),
) -> anyhow::Result<(Routers, Router)> {
    let rate = session.config.telemetry.otlp_bytes_per_second;
    let otlp = OtlpReceiver::router(incidents.clone(), auth.clone(), session.clock.clone(), rate);
    let (drill, faults) = tokio::sync::watch::channel(DrillFault::NoFault);
    let catalog = session.catalog(store);
    let sales = Sales::new(
        store.clone(),
        catalog.clone(),
        stock.clone(),
        session.clock.clone(),
    );
    let services = Services {
        store: store.clone(),
        catalog,
        cache,
        stock: stock.clone(),
        jobs: jobs.jobs.clone(),
        remote_workers: jobs.remote_workers.clone(),
        sales,
        images: jobs.images.clone(),
        auth: auth.clone(),
        limits: limits.registry,
        route_limits: limits.in_front,
        guard,
        incidents: incidents.clone(),
        events: events.clone(),
        drill: is_demo.then_some(drill),
        prometheus: telemetry.metrics().clone(),
        draining: draining.clone(),
        stop: stop.clone(),
        clock: session.clock.clone(),
        entropy: session.entropy.clone(),
        adopt_context: telemetry.adopt_context(),
    };
    let http = session.config.server.clone();
    let apart = http.metrics_listen.is_some();
    let surface = Routers::new(http, services, apart)?;
    if is_demo {
        let drills = Drills {
            router: surface.router.clone(),
            store: store.clone(),
            stock,
            keys: auth.keys().clone(),
        };
        tokio::spawn(
            stop.clone()
                .run_until_cancelled_owned(drills.follow(faults)),
        );
    }
    Ok((surface, otlp))
}

/// Creates the check of credentials.
pub(crate) async fn authenticator(
    session: &Session,
    store: &Store,
) -> anyhow::Result<Authenticator> {
    let in_outage = Duration::from_secs(session.config.cache.stale_if_error_seconds);
    let keys = Keys::new(store, session.ids.clone()).valid_in_outage(in_outage);
    let auth = Authenticator::open(&session.config.auth, keys, session.clock.clone()).await;
    auth.context("cannot use `auth.jwks`")
}
