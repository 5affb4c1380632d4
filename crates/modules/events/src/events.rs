//! All sources and webhooks of a server.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::http::HeaderMap;
use futures_util::future::join_all;
use stanchion_brokers::{BrokerError, Settings, SigningKey};
use stanchion_guard::{Name, Switch};
use stanchion_http_client::AddressPolicy;
use stanchion_jobs::{Jobs, QueueName};
use stanchion_jobs_api::{Duty, JobsApi, OwnKinds, Work};
use stanchion_kernel::Clock;
use stanchion_kernel::settings::variables;
use stanchion_store::StoreError;
use stanchion_web::Host;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::cloud_event::{Encoder, Types};
use crate::handlers::EVENTS_QUEUE;
use crate::registry::{Registry, Rules};
use crate::restore::record_first_location;
use crate::settings::{DEFAULT_WINDOW, endpoint};
use crate::source::Source;
use crate::webhook::Spec;
use crate::{
    Decoder, EventFormat, EventsSection, SettingsError, SourceSection, SourceStatus, WebhookSection,
};

/// Interval at which loops read their switches, which are in memory.
pub(crate) const PAUSE_POLL: Duration = Duration::from_millis(100);
/// Time after a stop in which a source may acknowledge its last batch, and a webhook may save its
/// cursor.
const STOP_GRACE: Duration = Duration::from_secs(3);

/// Sources and webhooks whose settings are valid.
pub struct Plan {
    sources: Vec<Source>,
    webhooks: Vec<Arc<Spec>>,
    rules: Rules,
}

/// The settings that a [`Plan`] depends on.
pub struct PlanConfig<'a> {
    /// `[sources.NAME]`.
    pub sources: &'a BTreeMap<String, SourceSection>,
    /// `[webhooks.NAME]`.
    pub webhooks: &'a BTreeMap<String, WebhookSection>,
    /// `[events]`.
    pub events: &'a EventsSection,
    /// The URL in `media.inbox`.
    pub inbox: Option<&'a str>,
    /// The URL in `incident.console_url`.
    pub console: Option<&'a str>,
    /// The kinds of jobs that the binary runs itself.
    pub own_kinds: OwnKinds,
}

impl Plan {
    /// Checks the settings without connecting. The credentials of SQS come from the environment.
    ///
    /// # Errors
    /// The first setting that cannot work, also a broker that this build lacks.
    pub fn new(config: &PlanConfig<'_>, clock: &Clock) -> Result<Self, SettingsError> {
        let settings = |name: &str| Settings {
            name: name.to_owned(),
            variables: variables(),
            signing_keys: Vec::new(),
            replayed_at: None,
            clock: clock.clone(),
        };
        if config
            .console
            .is_some_and(|url| url.contains(['@', '?', '#', ' ', '<', '>', '|']))
        {
            return Err(SettingsError::new(
                "incident.console_url",
                "it must not contain credentials, a query, a fragment or spaces",
            ));
        }
        let allowed = &config.events.allowed_networks;
        let mut plan = Self {
            sources: Vec::new(),
            webhooks: Vec::new(),
            rules: Rules {
                policy: AddressPolicy::new(allowed, "events.allowed_networks"),
                console: config
                    .console
                    .map(|url| url.trim_end_matches('/').to_owned()),
            },
        };
        for (name, section) in config.sources {
            let source = source(section, settings(name), config);
            plan.sources
                .push(source.map_err(|error| error.within("sources", name))?);
        }
        for (name, section) in config.webhooks {
            let webhook = webhook(section, settings(name), plan.rules.console.clone());
            let webhook = webhook.map_err(|error| error.within("webhooks", name))?;
            plan.webhooks.push(Arc::new(webhook));
        }
        Ok(plan)
    }

    /// Connects to every broker and webhook, without taking a message or sending an event. Returns
    /// the section of each with the result.
    pub async fn check(&self) -> Vec<(String, Result<String, BrokerError>)> {
        let sources = self.sources.iter().map(async |source| {
            let endpoint = &source.endpoint;
            let result = endpoint.try_source(&source.settings).await.map(|backlog| {
                format!("{endpoint} has {backlog} waiting messages; taking one was not tried")
            });
            (format!("sources.{}", source.name), result)
        });
        let webhooks = self.webhooks.iter().map(async |webhook| {
            let result = webhook.endpoint.check_destination(&webhook.settings).await;
            (
                format!("webhooks.{}", webhook.name),
                result.map(|()| {
                    format!(
                        "{} can be reached; sending an event was not tried",
                        webhook.endpoint
                    )
                }),
            )
        });
        let (mut sources, webhooks) = tokio::join!(join_all(sources), join_all(webhooks));
        sources.extend(webhooks);
        sources
    }
}

fn name(settings: &Settings) -> Result<Name, SettingsError> {
    settings
        .name
        .parse()
        .map_err(|why| SettingsError::new("*", why))
}

fn source(
    section: &SourceSection,
    settings: Settings,
    config: &PlanConfig<'_>,
) -> Result<Source, SettingsError> {
    let endpoint = endpoint(section.url.as_ref())?;
    let checked = endpoint.check_source();
    checked.map_err(|why| SettingsError::new("url", why))?;
    Ok(Source {
        name: name(&settings)?,
        endpoint,
        decoder: Decoder::new(
            &settings.name,
            section,
            config.inbox,
            config.own_kinds.clone(),
        )?,
        max_backlog: section.max_backlog,
        max_delayed: section.max_delayed,
        settings,
        state: Default::default(),
    })
}

fn webhook(
    section: &WebhookSection,
    settings: Settings,
    console: Option<String>,
) -> Result<Spec, SettingsError> {
    let endpoint = endpoint(section.url.as_ref().map(|url| &url.0))?;
    let is_slack = section.format == EventFormat::Slack;
    if is_slack && !(endpoint.is_http() && section.secrets.is_empty()) {
        return Err(SettingsError::new(
            "format",
            "`slack` needs an HTTP URL, and does not accept `secrets`",
        ));
    }
    if !is_slack && endpoint.is_http() == section.secrets.is_empty() {
        let reason = "an HTTP endpoint needs a secret, and a broker has none; create one with `echo whsec_$(openssl rand -base64 32)`";
        return Err(SettingsError::new("secrets", reason));
    }
    if section.window != DEFAULT_WINDOW && !endpoint.is_http() {
        let reason = "only an HTTP endpoint has a window; a broker gets batches";
        return Err(SettingsError::new("window", reason));
    }
    if section.drop_unroutable && !endpoint.is_exchange() {
        let reason = "it needs the URL of a RabbitMQ exchange";
        return Err(SettingsError::new("drop_unroutable", reason));
    }
    let keys = section
        .secrets
        .iter()
        .map(|secret| SigningKey::parse(secret.reveal()));
    let signing_keys = keys
        .collect::<Result<_, _>>()
        .map_err(|why| SettingsError::new("secrets", why))?;
    Ok(Spec {
        name: name(&settings)?,
        endpoint,
        settings: Settings {
            signing_keys,
            ..settings
        },
        headers: HeaderMap::new(),
        types: Types::configured(&section.types).map_err(|why| SettingsError::new("types", why))?,
        encoder: Encoder {
            format: section.format,
            console,
            // Whoever can change the configuration can also read the database.
            reveals_drafts: true,
        },
        window: section.window,
        drop_unroutable: section.drop_unroutable,
        policy: None,
        created_by: None,
        updated_by: None,
        url_set_by: None,
        secret_set_by: None,
        defect: None,
    })
}

/// The parts of the server that sources and webhooks use.
pub(crate) struct Services {
    pub(crate) host: Host,
    pub(crate) jobs_api: Arc<JobsApi>,
    pub(crate) jobs: Jobs,
    /// Name that no other process has, for leases.
    pub(crate) process: String,
}

impl Services {
    pub(crate) fn is_disabled(&self, switches: &[Switch]) -> bool {
        switches
            .iter()
            .any(|switch| !self.host.guard.mitigations.switch(switch).is_enabled)
    }

    /// Waits for a stop or a pause.
    pub(crate) async fn interrupted(&self, stop: &CancellationToken, is_paused: impl Fn() -> bool) {
        while !is_paused() && stop.run_until_cancelled(sleep(PAUSE_POLL)).await.is_some() {}
    }

    /// Returns a random number for jitter.
    pub(crate) fn random(&self) -> u64 {
        u64::from_le_bytes(self.host.entropy.bytes())
    }
}

/// The sources and webhooks of a server. Cheap to clone.
#[derive(Clone)]
pub struct Events {
    plan: Arc<Plan>,
    pub(crate) registry: Arc<Registry>,
    pub(crate) services: Arc<Services>,
}

impl Events {
    /// Stores the cursors of new webhooks. Call it before the server accepts writes, so that they
    /// miss none.
    pub async fn open(
        host: &Host,
        jobs_api: &Arc<JobsApi>,
        plan: Plan,
    ) -> Result<Self, StoreError> {
        record_first_location(&host.store).await?;
        let services = Services {
            host: host.clone(),
            jobs_api: Arc::clone(jobs_api),
            jobs: jobs_api.jobs.clone(),
            process: jobs_api.worker_name("serve"),
        };
        let services = Arc::new(services);
        let registry = Registry::open(&services, &plan.webhooks, plan.rules.clone()).await?;
        Ok(Self {
            plan: Arc::new(plan),
            registry: Arc::new(registry),
            services,
        })
    }

    /// Whether there is neither a source nor a webhook.
    pub(crate) fn is_empty(&self) -> bool {
        self.plan.sources.is_empty() && self.registry.all().is_empty()
    }

    /// Starts the worker for the jobs of this module, which only sources create.
    pub(crate) fn start_worker(&self) -> anyhow::Result<()> {
        if self.plan.sources.is_empty() {
            return Ok(());
        }
        let work = Work {
            handlers: self.handlers()?,
            queues: vec![QueueName::new(EVENTS_QUEUE)?],
        };
        let jobs_api = &self.services.jobs_api;
        jobs_api.start_in_background("events", Duty::Work, work)
    }

    /// Runs each source and webhook in a task of its own. Returns within three seconds of `stop`,
    /// even if a broker hangs.
    pub(crate) async fn run(self, stop: CancellationToken) {
        let mut tasks = JoinSet::new();
        for index in 0..self.plan.sources.len() {
            let events = self.clone();
            let stop = stop.clone();
            tasks.spawn(async move {
                let source = &events.plan.sources[index];
                let services = &events.services;
                let observe = every(Duration::from_secs(1), || async {
                    source.observe(services);
                });
                tokio::join!(
                    source.run(services, &stop),
                    stop.run_until_cancelled(observe)
                );
            });
        }
        let until = stop.clone();
        tasks.spawn(async move { self.registry.run(&until).await });
        stop.cancelled().await;
        let _ended_or_aborted = tokio::time::timeout(STOP_GRACE, tasks.join_all()).await;
    }

    /// Returns the sources as this server sees them, by name.
    pub fn sources(&self) -> Vec<SourceStatus> {
        self.plan
            .sources
            .iter()
            .map(|source| source.status(&self.services))
            .collect()
    }

    /// Returns the switches of the single sources and webhooks.
    pub fn switches(&self) -> impl Iterator<Item = Switch> {
        let sources = self
            .plan
            .sources
            .iter()
            .map(|source| Switch::Source(source.name.clone()));
        let webhooks = self.registry.all().into_iter();
        sources.chain(webhooks.map(|webhook| Switch::Webhook(webhook.spec.name.clone())))
    }

    pub(crate) fn source(&self, name: &str) -> Option<&Source> {
        self.plan
            .sources
            .iter()
            .find(|source| source.settings.name == name)
    }
}

pub(crate) async fn every<F: Future>(interval: Duration, work: impl Fn() -> F) {
    loop {
        work().await;
        sleep(interval).await;
    }
}
