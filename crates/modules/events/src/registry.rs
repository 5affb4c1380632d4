//! The webhooks of a server: those of its configuration, and those that API callers have stored in
//! the database.
//!
//! Every server reads the table once a second, and replaces a webhook whose revision has changed.
//! The table has a few dozen rows at most, and polling needs no special case for a restore or a
//! failover.

mod changes;
mod headers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use axum::http::HeaderMap;
use stanchion_brokers::{BrokerError, Endpoint, Settings, SigningKey};
use stanchion_http_client::AddressPolicy;
use stanchion_store::StoreError;
use stanchion_web::FailureLog;
use tokio::sync::{Mutex, Notify};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::cloud_event::Encoder;
use crate::webhook::{Definition, Record, Spec, Webhook};
use crate::{EventFormat, Services};
pub(crate) use changes::{MAX_OVERLAP, WebhookInput};

const REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// Largest number of names from the API in the metrics. A label stays in memory after its webhook
/// is deleted.
const MAX_LABELS: usize = 500;
const UNREADABLE: &str = "cannot decrypt the URL and the secret, usually because `auth.secret` has changed; send \
    this webhook's PUT request again to get a new secret";

/// The settings of all webhooks of the API.
#[derive(Clone)]
pub(crate) struct Rules {
    pub(crate) policy: AddressPolicy,
    /// URL of the console, without a final slash.
    pub(crate) console: Option<String>,
}

/// The names from the API that have a label of their own in the metrics.
#[derive(Default)]
struct Labels(BTreeSet<String>);

impl Labels {
    fn of<'a>(&mut self, name: &'a str) -> &'a str {
        if self.0.len() < MAX_LABELS {
            self.0.insert(name.to_owned());
        }
        if self.0.contains(name) {
            name
        } else {
            "(other)"
        }
    }
}

pub(crate) struct Registry {
    services: Arc<Services>,
    configured: BTreeMap<String, Arc<Spec>>,
    rules: Rules,
    current: RwLock<BTreeMap<String, Arc<Webhook>>>,
    /// Held during a refresh, which also keeps an older reading of the table from replacing a newer
    /// one.
    labels: Mutex<Labels>,
    changed: Notify,
}

impl Registry {
    /// Loads the webhooks, and stores the cursors of the newly configured ones.
    pub(crate) async fn open(
        services: &Arc<Services>,
        configured: &[Arc<Spec>],
        rules: Rules,
    ) -> Result<Self, StoreError> {
        for spec in configured {
            match Record::configure(&services.host, &spec.settings.name).await {
                // On a standby, the webhook starts after the promotion, with `feed.gap`.
                Ok(()) | Err(StoreError::ReadOnly(_)) => {}
                Err(error) => return Err(error),
            }
        }
        let by_name = |spec: &Arc<Spec>| (spec.name.to_string(), Arc::clone(spec));
        let registry = Self {
            services: Arc::clone(services),
            configured: configured.iter().map(by_name).collect(),
            rules,
            current: RwLock::default(),
            labels: Mutex::default(),
            changed: Notify::new(),
        };
        registry.refresh().await?;
        Ok(registry)
    }

    /// Returns the webhooks of the last refresh, by name.
    pub(crate) fn all(&self) -> Vec<Arc<Webhook>> {
        let current = self.current.read().unwrap_or_else(PoisonError::into_inner);
        current.values().cloned().collect()
    }

    /// Returns a webhook of the last refresh.
    pub(crate) fn get(&self, name: &str) -> Option<Arc<Webhook>> {
        let current = self.current.read().unwrap_or_else(PoisonError::into_inner);
        current.get(name).cloned()
    }

    /// Reads the table, and retires the webhooks that were changed or deleted.
    pub(crate) async fn refresh(&self) -> Result<(), StoreError> {
        let mut labels = self.labels.lock().await;
        let mut records = Record::all(&self.services.host.store).await?;
        for name in self.configured.keys() {
            if !records.iter().any(|record| record.name == *name) {
                let name = name.clone();
                let record = Record::default();
                records.push(Record { name, ..record });
            }
        }
        let load = |record: &Record| Some((record.name.clone(), self.load(record, &mut labels)?));
        let new: BTreeMap<_, _> = records.iter().filter_map(load).collect();
        let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
        for (name, old) in &*current {
            match new.get(name) {
                Some(new) if Arc::ptr_eq(new, old) => {}
                Some(_) => old.retired.cancel(),
                None => old.remove(),
            }
        }
        *current = new;
        Ok(())
    }

    /// Returns the webhook of a row; `None` for one that only another configuration has.
    fn load(&self, record: &Record, labels: &mut Labels) -> Option<Arc<Webhook>> {
        let known = self
            .get(&record.name)
            .filter(|webhook| webhook.is_at(record));
        let webhook = known.or_else(|| {
            let spec = match record.definition() {
                Some(definition) => Arc::new(self.spec(record, definition)?),
                None => Arc::clone(self.configured.get(&record.name)?),
            };
            self.changed.notify_one();
            let label = if spec.is_configured() {
                &record.name
            } else {
                labels.of(&record.name)
            };
            let webhook = Webhook::new(spec, label, record, &self.services);
            Some(Arc::new(webhook))
        })?;
        if let Some(wait) = record.wait {
            webhook.wait_for(wait);
        }
        Some(webhook)
    }

    fn spec(&self, record: &Record, definition: Definition) -> Option<Spec> {
        let store = &self.services.host.store;
        let usable = definition.secrets(store, &record.id).and_then(|secrets| {
            let old = secrets.old.iter().map(|(secret, end)| (secret, Some(*end)));
            let keys = [(&secrets.current, None)].into_iter().chain(old);
            let keys = keys.map(|(secret, end)| Ok(SigningKey::parse(secret)?.until(end)));
            let keys = keys.collect::<Result<Vec<_>, BrokerError>>().ok()?;
            Some((secrets.url, keys, headers::parse(&secrets.headers).ok()?))
        });
        let types = definition.event_types();
        let defect = usable.is_none().then(|| UNREADABLE.to_owned());
        let (url, signing_keys, headers) =
            usable.unwrap_or((definition.origin, Vec::new(), HeaderMap::new()));
        let endpoint = Endpoint::parse(&url).ok().filter(Endpoint::is_http);
        Some(Spec {
            name: record.name.parse().ok()?,
            endpoint: endpoint.or_else(|| Endpoint::parse("https://unreadable.invalid").ok())?,
            settings: Settings {
                name: record.name.clone(),
                variables: Vec::new(),
                signing_keys,
                replayed_at: None,
                clock: store.clock().clone(),
            },
            headers,
            types,
            encoder: Encoder {
                format: EventFormat::CloudEvents,
                console: self.rules.console.clone(),
                reveals_drafts: definition.reveals_drafts,
            },
            window: definition.window.max(1),
            drop_unroutable: false,
            policy: Some(self.rules.policy.clone()),
            created_by: Some(definition.created_by),
            updated_by: definition.updated_by,
            url_set_by: definition.url_set_by,
            secret_set_by: definition.secret_set_by,
            defect,
        })
    }

    /// Runs each webhook in a task of its own, and returns when they have ended after `stop`.
    pub(crate) async fn run(&self, stop: &CancellationToken) {
        let mut tasks = JoinSet::new();
        let mut started = Vec::<Arc<Webhook>>::new();
        let mut log = FailureLog::new("read the webhooks");
        let follow = async {
            loop {
                started.retain(|webhook| !webhook.retired.is_cancelled());
                while tasks.try_join_next().is_some() {}
                for webhook in self.all() {
                    if !started.iter().any(|other| Arc::ptr_eq(other, &webhook)) {
                        started.push(Arc::clone(&webhook));
                        tasks.spawn(webhook.run(Arc::clone(&self.services), stop.clone()));
                    }
                }
                let changed = timeout(REFRESH_INTERVAL, self.changed.notified()).await;
                if changed.is_err() {
                    log.record(self.refresh().await);
                }
            }
        };
        stop.run_until_cancelled(follow).await;
        while tasks.join_next().await.is_some() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_beyond_the_maximum_share_a_label() {
        let mut labels = Labels::default();
        for name in (0..MAX_LABELS).map(|number| format!("preview-{number}")) {
            assert_eq!(labels.of(&name), name);
        }
        assert_eq!(labels.of("erp"), "(other)");
        assert_eq!(labels.of("preview-0"), "preview-0");
    }
}
