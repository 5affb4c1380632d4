//! Events in the JSON format of CloudEvents 1.0: <https://cloudevents.io>.

use serde_json::{Value, json};
use stanchion_brokers::Event;
use stanchion_catalog::{
    CATEGORY_TOPIC, IMAGE_TOPIC, LOCALE_TOPIC, MARKET_TOPIC, ProductState, TOPIC as PRODUCT_TOPIC,
};
use stanchion_incident::Incident;
use stanchion_incident::backend::TOPIC as INCIDENT_TOPIC;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_stock::ORDER_TOPIC;
use stanchion_store::feed::{Change, Entry, Kind};
use stanchion_store::{Store, StoreError};
use stanchion_web::Problem;
use stanchion_web::auth::{Caller, Scope, forbidden};
use utoipa::openapi::{ObjectBuilder, RefOr, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use crate::job_filter::{JobFilter, Notification};
use crate::status::clip;
use crate::{EventFormat, slack};

pub(crate) const QUANTITY_CHANGED: &str = "quantity.changed";
const JOB_DEAD: &str = "job.dead";
const JOB_COMPLETED: &str = "job.completed";
const JOB_CANCELLED: &str = "job.cancelled";
const GAP: &str = "feed.gap";
const TEST: &str = "webhook.test";

/// The condition under which a change of a topic is an event of a type.
enum When {
    Kind(Kind),
    State(&'static str),
    Always,
}

/// Event types with their topics in the change feed.
const TYPES: [(&str, &str, When); 30] = [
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
    ("market.updated", MARKET_TOPIC, When::Always),
    ("locale.updated", LOCALE_TOPIC, When::Always),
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
    ("stock.short", stanchion_stock::SHORTAGE_TOPIC, When::Always),
    (
        QUANTITY_CHANGED,
        stanchion_stock::QUANTITY_TOPIC,
        When::Always,
    ),
    ("image.ready", IMAGE_TOPIC, When::State("ready")),
    ("image.failed", IMAGE_TOPIC, When::State("failed")),
    ("image.deleted", IMAGE_TOPIC, When::Kind(Kind::Deleted)),
    (
        "reservation.expired",
        stanchion_stock::RESERVATION_TOPIC,
        When::Always,
    ),
    ("order.confirmed", ORDER_TOPIC, When::State("confirmed")),
    ("order.fulfilled", ORDER_TOPIC, When::State("fulfilled")),
    ("order.canceled", ORDER_TOPIC, When::State("canceled")),
    ("order.returned", ORDER_TOPIC, When::State("returned")),
    ("order.updated", ORDER_TOPIC, When::State("updated")),
    (JOB_DEAD, stanchion_jobs::TOPIC, When::Always),
    (JOB_COMPLETED, stanchion_jobs::COMPLETED_TOPIC, When::Always),
    (JOB_CANCELLED, stanchion_jobs::CANCELLED_TOPIC, When::Always),
    ("incident.opened", INCIDENT_TOPIC, When::State("opened")),
    (
        "incident.mitigation_started",
        INCIDENT_TOPIC,
        When::State("mitigation_started"),
    ),
    (
        "incident.mitigation_ended",
        INCIDENT_TOPIC,
        When::State("mitigation_ended"),
    ),
    ("incident.resolved", INCIDENT_TOPIC, When::State("resolved")),
];

/// Whether a [`JobFilter`] decides who gets the events of a type.
fn is_notification(r#type: &str) -> bool {
    matches!(r#type, JOB_COMPLETED | JOB_CANCELLED)
}

/// Returns the scope that the events of a type require. Keys of categories, markets and locales
/// include the hidden ones.
fn scope(r#type: &str) -> Option<Scope> {
    Some(match r#type.split_once('.')?.0 {
        "feed" => return None,
        "job" if is_notification(r#type) => return None,
        "product" | "image" => Scope::CatalogRead,
        "category" | "market" | "locale" => Scope::CatalogWrite,
        "stock" | "quantity" | "reservation" | "order" => Scope::StockRead,
        "job" => Scope::JobsRead,
        _ => Scope::Ops,
    })
}

/// Lists the event types in the OpenAPI document. `clients/events.py` makes the clients' types from
/// it, and names the fields of `data`.
pub(crate) struct EventType;

impl PartialSchema for EventType {
    fn schema() -> RefOr<Schema> {
        ObjectBuilder::new()
            .schema_type(Type::String)
            .enum_values(Some(Types::all().names))
            .into()
    }
}

impl ToSchema for EventType {}

/// The event types of a webhook.
pub(crate) struct Types {
    names: Vec<&'static str>,
    /// The jobs whose notifications it may get; `None` for no jobs.
    jobs: Option<JobFilter>,
}

impl Types {
    pub(crate) fn all() -> Self {
        Self {
            names: TYPES.iter().map(|(name, ..)| *name).chain([GAP]).collect(),
            jobs: None,
        }
    }

    /// Reads stored names. A damaged one selects no events.
    pub(crate) fn known(stored: &[String], jobs: Option<JobFilter>) -> Self {
        let mut names = Self::all().names;
        names.retain(|known| stored.iter().any(|name| name == known));
        Self { names, jobs }
    }

    /// Like [`Types::new`], for a webhook in the configuration, which may see all jobs.
    pub(crate) fn configured(patterns: &[String]) -> Result<Self, String> {
        let mut types = Self::new(patterns)?;
        types.jobs = types.has_notifications().then_some(JobFilter::ALL);
        Ok(types)
    }

    /// Reads names such as `stock.out`, `product.*` and `*`.
    pub(crate) fn new(patterns: &[String]) -> Result<Self, String> {
        let all = Self::all().names.into_iter();
        let matches = |pattern: &str, name: &str| match pattern.strip_suffix('*') {
            // These types restrict who can manage a webhook, which a pattern must not do unasked.
            Some(_) if is_notification(name) => false,
            // An event for almost every sale would flood a receiver that has not asked for it.
            Some("") => name != QUANTITY_CHANGED && !name.starts_with("order."),
            Some(prefix) => prefix.ends_with('.') && name.starts_with(prefix),
            None => pattern == name,
        };
        let is_known = |pattern: &String| all.clone().any(|name| matches(pattern, name));
        let unknown: Vec<_> = patterns
            .iter()
            .filter(|pattern| !is_known(pattern))
            .collect();
        if patterns.is_empty() || !unknown.is_empty() {
            let all = all.collect::<Vec<_>>().join(", ");
            return Err(format!(
                "{} matches no event; list one or more of {all}, or patterns such as `product.*`",
                clip(format_args!("{unknown:?}"))
            ));
        }
        let is_wanted =
            |name: &&str| *name == GAP || patterns.iter().any(|pattern| matches(pattern, name));
        Ok(Self {
            names: all.filter(is_wanted).collect(),
            jobs: None,
        })
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.names.iter().map(ToString::to_string).collect()
    }

    pub(crate) fn contains(&self, r#type: &str) -> bool {
        self.names.contains(&r#type)
    }

    pub(crate) fn has_notifications(&self) -> bool {
        self.names.iter().copied().any(is_notification)
    }

    /// Checks that a caller may see all these types.
    pub(crate) fn authorize(&self, caller: &Caller) -> Result<(), Problem> {
        if self.contains(JOB_DEAD) {
            caller.require_all_queues()?;
        }
        // This holds whatever the types are by now, because the log and the failed events remain.
        if let Some(jobs) = &self.jobs {
            jobs.authorize(caller)?;
        }
        let needed: Vec<_> = self.names.iter().filter_map(|name| scope(name)).collect();
        let is_missing = |scope: &Scope| needed.contains(scope) && !caller.scopes.allows(*scope);
        let missing: Vec<_> = Scope::ALL.into_iter().filter(is_missing).collect();
        let Some(first) = missing.first() else {
            return Ok(());
        };
        let names = missing
            .iter()
            .map(|scope| scope.as_str())
            .collect::<Vec<_>>()
            .join(", ");
        Err(forbidden(*first).detail(format!("the event types also require the scopes {names}")))
    }

    /// Like [`Types::authorize`], for actions that reveal no event. An operator must be able to see
    /// and stop every webhook.
    pub(crate) fn authorize_unless_operator(&self, caller: &Caller) -> Result<(), Problem> {
        if caller.scopes.allows(Scope::Ops) {
            Ok(())
        } else {
            self.authorize(caller)
        }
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
        let is_allowed = !is_notification(name) || self.has_job_of(change);
        (is_allowed && self.contains(name)).then_some(*name)
    }

    fn has_job_of(&self, change: &Change) -> bool {
        match (&self.jobs, Notification::of(change)) {
            (Some(jobs), Some(job)) => jobs.matches(&job),
            _ => false,
        }
    }
}

/// Creates the events of a webhook in its format.
pub(crate) struct Encoder {
    pub(crate) format: EventFormat,
    /// URL of the console, without a final slash.
    pub(crate) console: Option<String>,
    /// Whether events also name the slugs that shoppers could never open.
    pub(crate) reveals_drafts: bool,
}

impl Encoder {
    /// Creates the event of an entry. `product_id` is the product of an entry that names a SKU.
    pub(crate) async fn of_entry(
        &self,
        store: &Store,
        r#type: &str,
        id: String,
        entry: &Entry,
        product_id: Option<Uuid>,
    ) -> Result<Event, StoreError> {
        let change = &entry.change;
        let mut data = json!({"key": change.key, "version": change.version});
        if let Some(state) = ProductState::of(change) {
            let (slug, former_slug) = state.slugs(self.reveals_drafts);
            if let Some(slug) = slug {
                data["slug"] = slug.into();
            }
            if let Some(former_slug) = former_slug {
                data["former_slug"] = former_slug.into();
            }
        }
        if let Some(id) = product_id {
            data["product_id"] = id.to_string().into();
        }
        if let Some(job) = Notification::of(change) {
            data["queue"] = job.queue.into();
        }
        if change.topic == INCIDENT_TOPIC {
            let incident = read_incident(store, change.key.parse().unwrap_or_default()).await?;
            data["finding"] = incident.as_ref().map(finding).into();
            if let Some(mitigation) =
                incident.and_then(|incident| mitigation(&incident, change.version))
            {
                data["mitigation"] = mitigation;
            }
            if let Some(console) = &self.console {
                data["url"] = format!("{console}/#/incidents/{}", change.key).into();
            }
        }
        Ok(self.event(id, r#type, &change.key, entry.at, &data))
    }

    /// Creates the event which says that changes before `at` are missing.
    pub(crate) fn gap(&self, incarnation: u64, at: Timestamp) -> Event {
        let id = format!("{incarnation:016x}-gap-{}", at.as_micros());
        self.event(id, GAP, "feed", at, &json!({}))
    }

    /// Creates the event with which a caller tries a webhook.
    pub(crate) fn test(&self, id: Uuid, webhook: &str, at: Timestamp) -> Event {
        self.event(format!("test-{id}"), TEST, webhook, at, &json!({}))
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

/// Reads the current state of an incident; `None` if it was deleted.
async fn read_incident(store: &Store, id: Uuid) -> Result<Option<Incident>, StoreError> {
    let stored = stanchion_incident::backend::list(store, id, 1).await?;
    let mut incidents = stored.into_iter().filter_map(|(_, incident)| incident);
    Ok(incidents.find(|incident| incident.id == id))
}

/// Returns the fields of an incident that may leave the server. Each is listed here, because others
/// contain the error messages, attributes and log lines of services, which can have personal data.
fn finding(incident: &Incident) -> Value {
    let cause = incident.cause.as_ref().map(|cause| {
        json!({
            "kind": cause.kind, "service": cause.service, "subject": cause.subject,
            "confidence_level": cause.confidence_level,
        })
    });
    json!({
        "title": incident.title, "status": incident.status, "onset": incident.onset,
        "summary": stanchion_incident::report::verdict(incident), "cause": cause, "suggestion": incident.suggestion,
    })
}

/// Describes the start or the end of the mitigation that an event announces.
fn mitigation(incident: &Incident, version: i64) -> Option<Value> {
    let mut timeline = incident.timeline.iter();
    let event = timeline.find(|event| event.announcement.map(i64::from) == Some(version))?;
    let name = event.mitigation.as_ref()?;
    Some(
        json!({"name": name, "at": event.at, "end_reason": event.end_reason, "summary": event.text}),
    )
}
