//! The listeners of a server.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use stanchion_limits_api::grpc::{RateLimit, RateLimitConfig, Rules};
use stanchion_ops::OtlpReceiver;
use stanchion_web::{
    Background, Certificate, Drained, Draining, HttpConfig, Listener, Module as _, Routers,
};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::config::Config;
use crate::modules::Modules;

/// Interval at which the files of the certificate are checked for changes.
const CERTIFICATE_POLL: Duration = Duration::from_secs(10);

/// Bound listeners. [`Listening::serve`] handles their requests.
pub(crate) struct Listening {
    api: Listener,
    metrics: Option<Listener>,
    envoy: Option<(Listener, Rules)>,
    otlp: Vec<Listener>,
    otlp_bytes_per_second: u64,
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
    /// Binds all listeners. This happens first, so that an address in use is reported before the
    /// database is opened.
    pub(crate) async fn bind(config: &Config, draining: &Draining) -> anyhow::Result<Self> {
        let http = &config.server;
        let limiter = &config.limiter;
        let telemetry = &config.telemetry;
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
                let rules = limiter.rules()?;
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
            otlp_bytes_per_second: telemetry.otlp_bytes_per_second,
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

    /// Serves requests until the host stops, then waits for open requests.
    pub(crate) async fn serve(
        self,
        modules: &Modules,
        routers: Routers,
        draining: &Draining,
    ) -> Drained {
        let ops = &modules.ops;
        let limiter = modules.limits.registry.limiter().clone();
        let stop = &ops.host().stop;
        let clock = ops.host().clock.clone();
        let otlp = OtlpReceiver::router(
            ops.incidents.clone(),
            ops.auth.clone(),
            clock,
            self.otlp_bytes_per_second,
        );
        // `/metrics` stays available until the API has stopped.
        let drained = CancellationToken::new();
        let metrics = async {
            if let Some(listener) = self.metrics {
                listener.serve(routers.monitoring, drained.clone()).await;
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
            let how = self.api.serve(routers.public, stop.clone()).await;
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
