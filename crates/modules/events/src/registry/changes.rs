//! The rules for creating, changing and deleting the webhooks of the API.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;
use stanchion_brokers::Endpoint;
use stanchion_guard::Name;
use stanchion_store::Tx;
use stanchion_web::audit::{self, Action, Entry};
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::json::not_null;
use stanchion_web::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::{Registry, headers};
use crate::cloud_event::Types;
use crate::job_filter::JobFilter;
use crate::problems::conflict;
use crate::settings::MAX_WINDOW;
use crate::webhook::{Definition, Record, Secrets};

/// Largest number of webhooks of the API. Each one reads the change feed, and keeps events in
/// memory.
const MAX_WEBHOOKS: usize = 50;
/// Largest number that one API key or token subject can create.
const MAX_PER_CREATOR: usize = 10;
const MAX_URL_BYTES: usize = 2_000;
/// Largest number of old secrets that still sign. More than one, so that the retry of a rotation
/// keeps the secret that is in use.
const MAX_OLD_SECRETS: usize = 4;
pub(crate) const MAX_OVERLAP: Duration = Duration::from_hours(7 * 24);
const CONFIGURED: &str = "the webhook is defined in a server's configuration; change it there";
const NO_URL: &str = "is required for a new webhook, and after a change of `auth.secret`";
const NO_HEADERS: &str = "is required with a new URL, because the webhook has secret headers; send them again, or {} to remove them";

/// A webhook.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct WebhookInput {
    /// URL that gets the events. Its address must be public, or in `events.allowed_networks`.
    /// Responses show only its origin. It is required for a new webhook; without it, an existing
    /// one keeps its URL.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(
        nullable = false,
        max_length = 2000,
        example = "https://erp.example/hooks/stanchion"
    )]
    url: Option<String>,
    /// Event types, or patterns such as `product.*`. `*` omits `order.*` and `quantity.changed`,
    /// and `feed.gap` is always sent. `job.completed` and `job.cancelled` must be listed by name.
    #[schema(min_items = 1, example = json!(["product.*", "stock.out"]))]
    types: Vec<String>,
    /// Maximum number of concurrent requests. Without it, a new webhook gets 8, and an existing one
    /// keeps its window.
    #[schema(minimum = 1, maximum = 128)]
    window: Option<u16>,
    /// Up to five headers for every request, such as a gateway's token. Responses show only their
    /// names. Without this field, a webhook keeps its headers; `{}` removes them. If it has any, a
    /// change of the URL requires this field.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false, example = json!({"X-Api-Key": "gateway-token"}))]
    headers: Option<BTreeMap<String, String>>,
}

impl Registry {
    /// Creates or replaces a webhook. Returns whether it is new, and its secret if that is new.
    pub(crate) async fn put(
        &self,
        name: &Name,
        input: WebhookInput,
        caller: &Caller,
    ) -> Result<(bool, Option<String>), Problem> {
        let host = &self.services.host;
        let name = name.to_string();
        let (origin, types) = self.validate(&input)?;
        types.authorize(caller)?;
        let start = host.store.newest_change().await?;
        let (mut tx, records) = self.lock(&name).await?;
        let existing = find(&records, &name).ok();
        let is_new = existing.is_none();
        let (id, old) = match existing {
            Some((id, old)) => (id.to_owned(), old),
            None => {
                require_room(&records, &name, &caller.key())?;
                (host.ids.next().to_string(), Definition::new(caller))
            }
        };
        old.event_types().authorize(caller)?;
        let kept = old.secrets(&host.store, &id);
        let mut secrets = kept.clone().unwrap_or_else(|| Secrets::new(&host.store));
        let mut definition = old.clone();
        definition.types = types.names();
        if types.has_notifications() && old.jobs.is_none() {
            definition.jobs = Some(JobFilter::readable_by(caller)?);
        }
        definition.window = input.window.unwrap_or(old.window);
        let new_url = input.url.filter(|url| *url != secrets.url);
        let has_new_url = new_url.is_some();
        if let Some((url, origin)) = new_url.zip(origin) {
            authorize_new_url(&old, caller)?;
            secrets.url = url;
            definition.origin = origin;
            definition.url_set_by = Some(caller.key());
        } else if kept.is_none() {
            return Err(Problem::invalid("/url", NO_URL));
        }
        if let Some(headers) = input.headers {
            definition.has_headers = !headers.is_empty();
            secrets.headers = headers;
        } else if has_new_url && old.has_headers {
            // Otherwise a caller could read the headers by pointing the webhook at its own URL.
            return Err(Problem::invalid("/headers", NO_HEADERS));
        }
        if definition == old && kept.as_ref() == Some(&secrets) {
            return Ok((false, None));
        }
        definition.sealed = secrets.seal(&host.store, &id);
        definition.updated_by = Some(caller.key());
        if kept.is_none() {
            definition.secret_set_by = Some(caller.key());
        }
        let action = if is_new {
            Record::insert(&mut tx, &name, &id, &definition, start).await?;
            Action::WebhookCreated
        } else {
            Record::update(&mut tx, host, &name, &definition, has_new_url).await?;
            Action::WebhookUpdated
        };
        // The rest of the URL and the values of the headers are secrets.
        let header_names: Vec<String> = secrets.headers.into_keys().collect();
        let entry = Entry::new(caller, action)
            .named_target(&name)
            .detail("origin", definition.origin)
            .detail("url_changed", (!is_new).then_some(has_new_url))
            .detail("types", definition.types)
            .detail("window", definition.window)
            .detail("header_names", header_names);
        audit::record(&mut tx, entry).await?;
        tx.commit().await?;
        Ok((is_new, kept.is_none().then_some(secrets.current)))
    }

    /// Returns the origin and the types of an input, or all its errors.
    fn validate(&self, input: &WebhookInput) -> Result<(Option<String>, Types), Problem> {
        let mut errors = Vec::new();
        let mut report = |field: &str, why: String| errors.push((field.to_owned(), why));
        let origin = input.url.as_deref().map(|url| self.origin(url));
        let origin = origin.transpose().map_err(|why| report("/url", why));
        let types = Types::new(&input.types).map_err(|why| report("/types", why));
        if !matches!(input.window, None | Some(1..=MAX_WINDOW)) {
            report("/window", format!("must be from 1 to {MAX_WINDOW}"));
        }
        if let Some(Err(why)) = input.headers.as_ref().map(headers::parse) {
            report("/headers", why);
        }
        match (origin, types) {
            (Ok(origin), Ok(types)) if errors.is_empty() => Ok((origin, types)),
            _ => Err(Problem::new(ProblemKind::VALIDATION).errors(errors)),
        }
    }

    /// Checks a URL as far as that is possible without a connection, and returns its origin.
    fn origin(&self, url: &str) -> Result<String, String> {
        if url.len() > MAX_URL_BYTES || !(url.starts_with("https://") || url.starts_with("http://"))
        {
            return Err(format!(
                "must start with https:// or http://, and have at most {MAX_URL_BYTES} bytes; brokers can only be \
                 set in the configuration"
            ));
        }
        let endpoint = Endpoint::parse(url).map_err(|error| error.to_string())?;
        endpoint
            .check_address(&self.rules.policy)
            .map_err(|error| error.to_string())?;
        Ok(endpoint.to_string())
    }

    /// Returns a new secret. The earlier ones sign too, for `overlap` at most.
    pub(crate) async fn rotate(
        &self,
        name: &str,
        overlap: Duration,
        caller: &Caller,
    ) -> Result<String, Problem> {
        let host = &self.services.host;
        let (mut tx, records) = self.lock(name).await?;
        let (id, mut definition) = find(&records, name)?;
        definition.event_types().authorize(caller)?;
        let secrets = definition.secrets(&host.store, id);
        let mut secrets = secrets.ok_or_else(|| conflict(super::UNREADABLE))?;
        let previous = std::mem::replace(&mut secrets.current, Secrets::generate(&host.store));
        let now = host.clock.now();
        let latest = now.saturating_add(overlap);
        secrets.old.push((previous, latest));
        secrets.old.retain_mut(|(_, end)| {
            *end = latest.min(*end);
            *end > now
        });
        if secrets.old.len() > MAX_OLD_SECRETS {
            return Err(conflict(format!(
                "{MAX_OLD_SECRETS} old secrets are still in use; wait until one expires, or expire them all by \
                 rotating with an overlap of 0"
            )));
        }
        definition.sealed = secrets.seal(&host.store, id);
        definition.updated_by = Some(caller.key());
        definition.secret_set_by = Some(caller.key());
        Record::update(&mut tx, host, name, &definition, false).await?;
        let entry = Entry::new(caller, Action::WebhookSecretRotated)
            .named_target(name)
            .detail("overlap_seconds", overlap.as_secs());
        audit::record(&mut tx, entry).await?;
        tx.commit().await?;
        Ok(secrets.current)
    }

    /// Deletes a webhook with its cursor and its log.
    pub(crate) async fn delete(&self, name: &str, caller: &Caller) -> Result<(), Problem> {
        let (mut tx, records) = self.lock(name).await?;
        let (_, definition) = find(&records, name)?;
        definition.event_types().authorize_unless_operator(caller)?;
        Record::delete(&mut tx, name).await?;
        let entry = Entry::new(caller, Action::WebhookDeleted)
            .named_target(name)
            .detail("origin", definition.origin);
        audit::record(&mut tx, entry).await?;
        Ok(tx.commit().await?)
    }

    /// Starts a change of the webhook `name`, and returns all rows. Other changes wait until its
    /// end.
    async fn lock(&self, name: &str) -> Result<(Tx, Vec<Record>), Problem> {
        if self.configured.contains_key(name) {
            return Err(conflict(CONFIGURED));
        }
        let mut tx = self.services.host.store.begin().await?;
        let records = Record::lock_all(&mut tx).await?;
        Ok((tx, records))
    }
}

/// Checks that the caller may choose who reads the events.
fn authorize_new_url(old: &Definition, caller: &Caller) -> Result<(), Problem> {
    // Events that were set aside already contain their slugs, and would go to the new URL, whatever
    // the types are by now.
    if old.reveals_drafts && !caller.scopes.allows(Scope::CatalogWrite) {
        let detail = "the webhook may get the slugs of drafts, so changing its URL requires the scope catalog:write";
        return Err(forbidden(Scope::CatalogWrite).detail(detail));
    }
    Ok(())
}

/// Returns the id and the definition of a webhook of the API.
fn find<'a>(records: &'a [Record], name: &str) -> Result<(&'a str, Definition), Problem> {
    let record = records.iter().find(|record| record.name == name);
    let found = record.and_then(|record| Some((&*record.id, record.definition()?)));
    found.ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))
}

fn require_room(records: &[Record], name: &str, creator: &str) -> Result<(), Problem> {
    // Only another server's configuration has the name.
    if records
        .iter()
        .any(|record| record.name == name && record.is_held)
    {
        return Err(conflict(CONFIGURED));
    }
    let all: Vec<_> = records.iter().filter_map(Record::definition).collect();
    let own = all
        .iter()
        .filter(|definition| definition.created_by == creator)
        .count();
    if all.len() >= MAX_WEBHOOKS || own >= MAX_PER_CREATOR {
        return Err(conflict(format!(
            "there can be at most {MAX_WEBHOOKS} webhooks, and {MAX_PER_CREATOR} per API key"
        )));
    }
    Ok(())
}
