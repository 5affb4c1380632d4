//! All sources and subscriptions of a server.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use stanchion_brokers::{BrokerError, Settings, SigningKey};
use stanchion_guard::{Name, Switch};
use stanchion_jobs::Jobs;
use stanchion_jobs_api::{JobsApi, OwnKinds};
use stanchion_kernel::Clock;
use stanchion_kernel::settings::variables;
use stanchion_store::StoreError;
use stanchion_web::Host;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::cloud_event::{Encoder, Types};
use crate::settings::endpoint;
use crate::source::Source;
use crate::subscription::Subscription;
use crate::{
    Decoder, EventFormat, SettingsError, SourceSection, SourceStatus, SubscriptionSection,
    SubscriptionStatus,
};

/// Interval at which loops read their switches, which are in memory.
pub(crate) const PAUSE_POLL: Duration = Duration::from_millis(100);
/// Time after a stop in which a source may acknowledge its last batch, and a subscription may save its cursor.
const STOP_GRACE: Duration = Duration::from_secs(3);
/// Number of concurrent `event.deliver` jobs of a subscription on one server.
const MAX_RETRIES: usize = 8;

/// Sources and subscriptions whose settings are valid.
#[derive(Default)]
pub struct Plan {
    sources: Vec<Source>,
    subscriptions: Vec<Subscription>,
}

/// The settings that a [`Plan`] depends on.
pub struct PlanConfig<'a> {
    /// `[sources]`.
    pub sources: &'a BTreeMap<String, SourceSection>,
    /// `[subscriptions]`.
    pub subscriptions: &'a BTreeMap<String, SubscriptionSection>,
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
        let mut plan = Self::default();
        for (name, section) in config.sources {
            let source = source(section, settings(name), config);
            plan.sources
                .push(source.map_err(|error| error.within("sources", name))?);
        }
        for (name, section) in config.subscriptions {
            let subscription = subscription(section, settings(name), config.console);
            plan.subscriptions
                .push(subscription.map_err(|error| error.within("subscriptions", name))?);
        }
        Ok(plan)
    }

    /// Connects to every broker and webhook, without taking a message or sending an event. Returns the section of each with the result.
    pub async fn check(&self) -> Vec<(String, Result<String, BrokerError>)> {
        let sources = self.sources.iter().map(async |source| {
            let backlog = async {
                source
                    .endpoint
                    .receiver(&source.settings)
                    .await?
                    .backlog()
                    .await
            };
            let result = backlog
                .await
                .map(|backlog| format!("{} has {backlog} waiting messages", source.endpoint));
            (format!("sources.{}", source.name), result)
        });
        let subscriptions = self.subscriptions.iter().map(async |it| {
            let result = it.endpoint.check_destination(&it.settings).await;
            (
                format!("subscriptions.{}", it.name),
                result.map(|()| format!("{} can be reached", it.endpoint)),
            )
        });
        let (mut sources, subscriptions) = tokio::join!(join_all(sources), join_all(subscriptions));
        sources.extend(subscriptions);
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

fn subscription(
    section: &SubscriptionSection,
    settings: Settings,
    console: Option<&str>,
) -> Result<Subscription, SettingsError> {
    let endpoint = endpoint(section.url.as_ref().map(|url| &url.0))?;
    let is_slack = section.format == EventFormat::Slack;
    if is_slack && !(endpoint.is_webhook() && section.secrets.is_empty()) {
        return Err(SettingsError::new(
            "format",
            "`slack` needs the URL of a webhook, and has no `secrets`",
        ));
    }
    if !is_slack && endpoint.is_webhook() == section.secrets.is_empty() {
        let reason = "a webhook needs a secret, and a broker has none; create one with `echo whsec_$(openssl rand -base64 32)`";
        return Err(SettingsError::new("secrets", reason));
    }
    let keys = section
        .secrets
        .iter()
        .map(|secret| SigningKey::parse(secret.reveal()));
    let signing_keys = keys
        .collect::<Result<_, _>>()
        .map_err(|why| SettingsError::new("secrets", why))?;
    Ok(Subscription {
        name: name(&settings)?,
        endpoint,
        settings: Settings {
            signing_keys,
            ..settings
        },
        types: Types::new(&section.types)?,
        encoder: Encoder {
            format: section.format,
            console: console.map(|url| url.trim_end_matches('/').to_owned()),
        },
        retries: Semaphore::new(MAX_RETRIES),
    })
}

/// The parts of the server that sources and subscriptions use.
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

/// The sources and subscriptions of a server. Cheap to clone.
#[derive(Clone)]
pub struct Events {
    plan: Arc<Plan>,
    pub(crate) services: Arc<Services>,
}

impl Events {
    /// Stores the cursors of new subscriptions. Call it before the server accepts writes, so that they miss none.
    pub async fn open(
        host: &Host,
        jobs_api: &Arc<JobsApi>,
        plan: Plan,
    ) -> Result<Self, StoreError> {
        let services = Services {
            host: host.clone(),
            jobs_api: Arc::clone(jobs_api),
            jobs: jobs_api.jobs.clone(),
            process: jobs_api.worker_name("serve"),
        };
        for subscription in &plan.subscriptions {
            subscription.create(&services).await?;
        }
        let (plan, services) = (Arc::new(plan), Arc::new(services));
        Ok(Self { plan, services })
    }

    /// Whether neither a source nor a subscription is configured.
    pub(crate) fn is_empty(&self) -> bool {
        self.plan.sources.is_empty() && self.plan.subscriptions.is_empty()
    }

    /// Runs each source and subscription in a task of its own. Returns within three seconds of `stop`, even if a broker hangs.
    pub(crate) async fn run(self, stop: CancellationToken) {
        let mut tasks = JoinSet::new();
        for index in 0..self.plan.sources.len() {
            let (events, stop) = (self.clone(), stop.clone());
            tasks.spawn(async move {
                let (source, services) = (&events.plan.sources[index], &events.services);
                let observe = every(Duration::from_secs(1), || async {
                    source.observe(services);
                });
                tokio::join!(
                    source.run(services, &stop),
                    stop.run_until_cancelled(observe)
                );
            });
        }
        for index in 0..self.plan.subscriptions.len() {
            let (events, stop) = (self.clone(), stop.clone());
            tasks.spawn(async move {
                let (subscription, services) =
                    (&events.plan.subscriptions[index], &events.services);
                let observe = every(Subscription::OBSERVE_INTERVAL, || {
                    subscription.observe(services)
                });
                tokio::join!(
                    subscription.run(services, &stop),
                    stop.run_until_cancelled(observe)
                );
            });
        }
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

    /// Returns the subscriptions, by name.
    pub async fn subscriptions(&self) -> Result<Vec<SubscriptionStatus>, StoreError> {
        let mut all = Vec::new();
        for subscription in &self.plan.subscriptions {
            all.push(subscription.status(&self.services).await?);
        }
        Ok(all)
    }

    /// Moves a subscription to the present, and returns it; `None` if there is none with this name. Its subscriber gets `feed.gap`
    /// instead of the waiting events.
    pub async fn skip(&self, name: &str) -> Result<Option<SubscriptionStatus>, StoreError> {
        let Some(subscription) = self.subscription(name) else {
            return Ok(None);
        };
        subscription.skip(&self.services).await?;
        subscription.status(&self.services).await.map(Some)
    }

    /// Returns the switches of the single sources and subscriptions.
    pub fn switches(&self) -> impl Iterator<Item = Switch> {
        let sources = self
            .plan
            .sources
            .iter()
            .map(|it| Switch::Source(it.name.clone()));
        sources.chain(
            self.plan
                .subscriptions
                .iter()
                .map(|it| Switch::Subscription(it.name.clone())),
        )
    }

    pub(crate) fn source(&self, name: &str) -> Option<&Source> {
        self.plan.sources.iter().find(|it| it.settings.name == name)
    }

    pub(crate) fn subscription(&self, name: &str) -> Option<&Subscription> {
        self.plan
            .subscriptions
            .iter()
            .find(|it| it.settings.name == name)
    }
}

async fn every<F: Future>(interval: Duration, work: impl Fn() -> F) {
    loop {
        work().await;
        sleep(interval).await;
    }
}
