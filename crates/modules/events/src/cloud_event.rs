//! Events in the JSON format of CloudEvents 1.0: <https://cloudevents.io>.

use serde_json::{Value, json};
use stanchion_brokers::Event;
use stanchion_catalog::backend::{CATEGORY_TOPIC, IMAGE_TOPIC, TOPIC as PRODUCT_TOPIC};
use stanchion_incident::backend::TOPIC as INCIDENT_TOPIC;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::{Change, Entry, Kind};
use stanchion_store::{Store, StoreError};

use crate::{EventFormat, SettingsError, slack};

pub(crate) const JOB_DEAD: &str = "job.dead";
const GAP: &str = "feed.gap";

/// The condition under which a change of a topic is an event of a type.
enum When {
    Kind(Kind),
    State(&'static str),
    Always,
}

/// Event types with their topics in the change feed.
const TYPES: [(&str, &str, When); 17] = [
    ("product.created", PRODUCT_TOPIC, When::Kind(Kind::Created)),
    ("product.updated", PRODUCT_TOPIC, When::Kind(Kind::Updated)),
    ("product.deleted", PRODUCT_TOPIC, When::Kind(Kind::Deleted)),
    (
        "category.created",
        CATEGORY_TOPIC,
        When::Kind(Kind::Created),
    ),
    (
        "category.updated",
        CATEGORY_TOPIC,
        When::Kind(Kind::Updated),
    ),
    (
        "category.deleted",
        CATEGORY_TOPIC,
        When::Kind(Kind::Deleted),
    ),
    (
        "stock.available",
        stanchion_stock::TOPIC,
        When::State("available"),
    ),
    ("stock.low", stanchion_stock::TOPIC, When::State("low")),
    (
        "stock.backorder",
        stanchion_stock::TOPIC,
        When::State("backorder"),
    ),
    ("stock.out", stanchion_stock::TOPIC, When::State("out")),
    ("image.ready", IMAGE_TOPIC, When::State("ready")),
    ("image.failed", IMAGE_TOPIC, When::State("failed")),
    ("image.deleted", IMAGE_TOPIC, When::Kind(Kind::Deleted)),
    (
        "reservation.expired",
        stanchion_stock::RESERVATION_TOPIC,
        When::Always,
    ),
    (JOB_DEAD, stanchion_jobs::TOPIC, When::Always),
    ("incident.opened", INCIDENT_TOPIC, When::State("opened")),
    ("incident.resolved", INCIDENT_TOPIC, When::State("resolved")),
];

/// The event types of a subscription.
pub(crate) struct Types(Vec<&'static str>);

impl Types {
    /// Reads names such as `stock.out`, `product.*` and `*`.
    pub(crate) fn new(patterns: &[String]) -> Result<Self, SettingsError> {
        let all = TYPES.iter().map(|(name, ..)| *name).chain([GAP]);
        let matches = |pattern: &str, name: &str| match pattern.strip_suffix('*') {
            Some(prefix) => {
                (prefix.is_empty() || prefix.ends_with('.')) && name.starts_with(prefix)
            }
            None => pattern == name,
        };
        let is_known = |pattern: &String| all.clone().any(|name| matches(pattern, name));
        let unknown: Vec<_> = patterns.iter().filter(|it| !is_known(it)).collect();
        if patterns.is_empty() || !unknown.is_empty() {
            let all = all.collect::<Vec<_>>().join(", ");
            let reason = format!(
                "{unknown:?} matches no event; list one or more of {all}, or patterns such as `product.*`"
            );
            return Err(SettingsError::new("types", reason));
        }
        let is_wanted =
            |name: &&str| *name == GAP || patterns.iter().any(|pattern| matches(pattern, name));
        Ok(Self(all.filter(is_wanted).collect()))
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.0.iter().map(ToString::to_string).collect()
    }

    /// Returns the type of a change if it is one of these.
    pub(crate) fn of(&self, change: &Change) -> Option<&'static str> {
        let (name, ..) = TYPES.iter().find(|(_, topic, when)| {
            *topic == change.topic
                && match when {
                    When::Kind(kind) => *kind == change.kind,
                    When::State(state) => change.state.as_deref() == Some(*state),
                    When::Always => true,
                }
        })?;
        self.0.contains(name).then_some(*name)
    }
}

/// Creates the events of a subscription in its format.
pub(crate) struct Encoder {
    pub(crate) format: EventFormat,
    /// URL of the console, without a final slash.
    pub(crate) console: Option<String>,
}

impl Encoder {
    /// Creates the event of an entry. Its id contains the incarnation, because the numbers of entries can repeat after a restore.
    pub(crate) async fn of_entry(
        &self,
        store: &Store,
        r#type: &str,
        incarnation: u64,
        entry: &Entry,
    ) -> Result<Event, StoreError> {
        let change = &entry.change;
        let mut data = json!({"key": change.key, "version": change.version});
        if change.topic == INCIDENT_TOPIC {
            data["finding"] = finding(store, change.key.parse().unwrap_or_default()).await?;
            if let Some(console) = &self.console {
                data["url"] = format!("{console}/#/incidents/{}", change.key).into();
            }
        }
        let id = format!("{incarnation:016x}-{}", entry.seq);
        Ok(self.event(id, r#type, &change.key, entry.at, &data))
    }

    /// Creates the event which says that changes before `at` are missing.
    pub(crate) fn gap(&self, incarnation: u64, at: Timestamp) -> Event {
        let id = format!("{incarnation:016x}-gap-{}", at.as_micros());
        self.event(id, GAP, "feed", at, &json!({}))
    }

    fn event(&self, id: String, r#type: &str, key: &str, at: Timestamp, data: &Value) -> Event {
        let body = match self.format {
            EventFormat::CloudEvents => json!({
                "specversion": "1.0", "id": id, "source": "/stanchion", "type": r#type, "subject": key, "time": at,
                "datacontenttype": "application/json", "data": data,
            }),
            EventFormat::Slack => slack::message(r#type, key, data),
        };
        Event {
            id,
            r#type: r#type.to_owned(),
            key: key.to_owned(),
            body: body.to_string(),
        }
    }
}

/// Returns the present finding of an incident; `null` if it was deleted.
async fn finding(store: &Store, id: Uuid) -> Result<Value, StoreError> {
    let stored = stanchion_incident::backend::list(store, id, 1).await?;
    let incident = stored
        .into_iter()
        .find_map(|(_, incident)| incident.filter(|incident| incident.id == id));
    Ok(incident.map_or(Value::Null, |incident| {
        json!({
            "title": incident.title, "status": incident.status, "onset": incident.onset,
            "summary": stanchion_incident::report::verdict(&incident), "cause": incident.cause, "suggestion": incident.suggestion,
        })
    }))
}
