//! Collection, forwarding and investigation of the server's telemetry.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use metrics_exporter_prometheus::PrometheusHandle;
use reqwest::header::CONTENT_TYPE;
use stanchion_incident::ingest::Scraper;
use stanchion_incident::ingest::otlp::{Encoding, Signal, encode};
use stanchion_incident::{Batch, Name, Tag};
use stanchion_kernel::observe::Dependency;
use stanchion_kernel::settings::{Secret, ServerUrl};
use stanchion_kernel::{Clock, Entropy};
use stanchion_store::{Backend, Postgres};
use stanchion_web::FailureLog;

use crate::Incidents;
use crate::ops::Ops;
use crate::saturation::Saturation;

/// Interval at which telemetry is collected, and timeout for forwarding it.
const INTERVAL: Duration = Duration::from_secs(2);
/// Interval at which changed incidents are stored.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
const CLOSE_INTERVAL: Duration = Duration::from_secs(60);

/// Starts the background tasks of the investigation.
pub(crate) fn start(ops: &Ops) -> anyhow::Result<()> {
    let host = &ops.host;
    let incidents = &ops.incidents;
    let section = &ops.config.incident;
    let background = &host.background;
    let forwarder = section
        .forward_to
        .clone()
        .map(|url| Forwarder::new(url, section.forward_key.clone()));
    let collector = Collector {
        incidents: incidents.clone(),
        forwarder: forwarder.transpose()?,
        metrics: ops.config.metrics.clone(),
        clock: host.clock.clone(),
        entropy: host.entropy.clone(),
        service: ops.config.service_name.as_str().into(),
        instance: host.guard.mitigations.server().into(),
    };
    background.run("incidents", Arc::new(collector), Collector::run);
    background.run(
        "incident-reports",
        incidents.clone(),
        |incidents| async move {
            loop {
                tokio::time::sleep(SAVE_INTERVAL).await;
                save(&incidents).await;
            }
        },
    );
    background.run("abandoned-incidents", incidents.clone(), close_abandoned);
    if let Backend::Postgres(postgres) = host.store.backend() {
        background.run("database-probe", postgres.clone(), probe);
    }
    Ok(())
}

/// Stores the changed incidents.
pub(crate) async fn save(incidents: &Incidents) {
    if let Err(error) = incidents.save().await {
        tracing::warn!(%error, "cannot store an incident");
    }
}

async fn close_abandoned(incidents: Incidents) {
    let mut log = FailureLog::new("close the incidents of stopped servers");
    loop {
        tokio::time::sleep(CLOSE_INTERVAL).await;
        log.record(incidents.close_abandoned().await);
    }
}

async fn probe(postgres: Postgres) {
    let mut log = FailureLog::new("measure the round trip to the database");
    loop {
        log.record(postgres.probe().await);
        tokio::time::sleep(INTERVAL).await;
    }
}

struct Collector {
    incidents: Incidents,
    forwarder: Option<Forwarder>,
    metrics: PrometheusHandle,
    clock: Clock,
    entropy: Entropy,
    service: Name,
    instance: Name,
}

impl Collector {
    async fn run(self: Arc<Self>) {
        let tags = [
            (Tag::Instance, self.instance.clone()),
            (Tag::Version, env!("CARGO_PKG_VERSION").into()),
        ];
        let mut scraper = Scraper::new(
            self.service.clone(),
            self.instance.clone(),
            self.entropy.clone(),
        );
        let mut saturation = Saturation::default();
        saturation.sample(self.clock.monotonic());
        loop {
            // The collections are aligned with the slots of the window, so that each sample stays
            // in the slot of its requests.
            let interval = INTERVAL.as_micros() as u64;
            tokio::time::sleep(Duration::from_micros(
                interval - self.clock.now().as_micros().unsigned_abs() % interval,
            ))
            .await;
            let mut batch = tokio::task::block_in_place(|| {
                let mut batch = self.incidents.tap().drain(&self.service, &tags);
                saturation.sample(self.clock.monotonic());
                scraper.scrape(
                    &self.metrics.render(),
                    self.clock.now().as_micros(),
                    &mut batch,
                );
                batch
            });
            // Telemetry that cannot be forwarded is investigated here.
            if let Some(forwarder) = &self.forwarder
                && forwarder.send(&batch).await
            {
                batch = Batch::default();
            }
            self.incidents.step(batch).await;
        }
    }
}

struct Forwarder {
    client: reqwest::Client,
    url: ServerUrl,
    key: Option<Secret>,
    receiver: Dependency,
}

impl Forwarder {
    fn new(url: ServerUrl, key: Option<Secret>) -> reqwest::Result<Self> {
        let client = stanchion_http_client::for_url(url.reveal())
            .timeout(INTERVAL / 2)
            .build()?;
        Ok(Self {
            client,
            url,
            key,
            receiver: Dependency::new("telemetry_receiver"),
        })
    }

    /// Sends a batch once. Returns whether the receiver has accepted it.
    async fn send(&self, batch: &Batch) -> bool {
        let bodies = Signal::ALL
            .into_iter()
            .map(|signal| (signal, encode(signal, batch)));
        let requests = bodies
            .filter(|(_, body)| !body.is_empty())
            .map(|(signal, body)| self.post(signal, body));
        let result = try_join_all(requests.collect::<Vec<_>>()).await;
        self.receiver.record(match &result {
            Ok(_) => Ok(()),
            Err(error) => Err(error),
        });
        result.is_ok()
    }

    async fn post(&self, signal: Signal, body: Vec<u8>) -> reqwest::Result<()> {
        let url = format!(
            "{}{}",
            self.url.reveal().trim_end_matches('/'),
            signal.http_path()
        );
        let mut request = self
            .client
            .post(url)
            .header(CONTENT_TYPE, Encoding::Protobuf.media_type())
            .body(body);
        if let Some(key) = &self.key {
            request = request.bearer_auth(key.reveal());
        }
        request.send().await?.error_for_status().map(drop)
    }
}
