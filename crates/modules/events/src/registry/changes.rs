//! The rules for creating, changing and deleting the subscriptions of the API.

use std::time::Duration;

use serde::Deserialize;
use stanchion_brokers::Endpoint;
use stanchion_guard::Name;
use stanchion_store::Tx;
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::json::not_null;
use stanchion_web::{Problem, ProblemKind};
use utoipa::ToSchema;

use super::Registry;
use crate::cloud_event::Types;
use crate::problems::conflict;
use crate::settings::{DEFAULT_WINDOW, MAX_WINDOW};
use crate::subscription::{Definition, Record, Secrets};

/// Largest number of subscriptions of the API. Each one reads the change feed, and keeps events in memory.
const MAX_SUBSCRIPTIONS: usize = 50;
/// Largest number that one API key or token subject can create.
const MAX_PER_CREATOR: usize = 10;
const MAX_URL_BYTES: usize = 2_000;
/// Largest number of old secrets that still sign. More than one, so that the retry of a rotation keeps the secret that is in use.
const MAX_OLD_SECRETS: usize = 4;
pub(crate) const MAX_OVERLAP: Duration = Duration::from_hours(7 * 24);
const CONFIGURED: &str = "the subscription is defined in a server's configuration; change it there";
const NO_URL: &str = "is required for a new webhook, and after a change of `auth.secret`";

/// A webhook.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct WebhookInput {
    /// URL that gets the events. Its address must be public, or in `webhooks.allowed_networks`. Responses show only its origin.
    /// It is required for a new webhook; without it, an existing one keeps its URL.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(
        nullable = false,
        max_length = 2000,
        example = "https://erp.example/hooks/stanchion"
    )]
    url: Option<String>,
    /// Event types, or patterns such as `product.*`. `feed.gap` is always sent.
    #[schema(min_items = 1, example = json!(["product.*", "stock.out"]))]
    types: Vec<String>,
    /// Maximum number of concurrent requests; default 8.
    #[schema(minimum = 1, maximum = 128)]
    window: Option<u16>,
}

impl Registry {
    /// Creates or replaces a subscription. Returns whether it is new, and its secret if that is new.
    pub(crate) async fn put(
        &self,
        name: &Name,
        input: WebhookInput,
        caller: &Caller,
    ) -> Result<(bool, Option<String>), Problem> {
        let host = &self.services.host;
        let name = name.to_string();
        let (new_origin, types, window) = self.validate(&input)?;
        types.authorize(caller)?;
        let start = host.store.newest_change().await?;
        let (mut tx, records) = self.lock(&name).await?;
        let record = records.iter().find(|record| record.name == name);
        let old = record.and_then(|record| Some((record.id.clone(), record.definition()?)));
        let is_new = old.is_none();
        let origin = new_origin.or_else(|| Some(old.as_ref()?.1.origin.clone()));
        let (id, created_by, kept, reveals_drafts) = match old {
            Some((id, old)) => {
                Types::known(&old.types).authorize(caller)?;
                let kept = old.secrets(&host.store, &id);
                let is_same = old.types == types.names() && old.window == window;
                let keeps_url =
                    |secrets: &Secrets| input.url.as_ref().is_none_or(|url| *url == secrets.url);
                let has_same_url = kept.as_ref().is_some_and(keeps_url);
                if is_same && has_same_url {
                    return Ok((false, None));
                }
                let reveals_drafts = still_reveals_drafts(&old, has_same_url, caller)?;
                (id, old.created_by, kept, reveals_drafts)
            }
            None if record.is_some_and(|record| record.is_held) => {
                return Err(conflict(CONFIGURED));
            }
            None => {
                require_room(&records, &caller.key())?;
                let is_editor = caller.scopes.allows(Scope::CatalogWrite);
                (host.ids.next().to_string(), caller.key(), None, is_editor)
            }
        };
        let url = input.url.or_else(|| Some(kept.as_ref()?.url.clone()));
        let (url, origin) = url
            .zip(origin)
            .ok_or_else(|| Problem::invalid("/url", NO_URL))?;
        let has_new_url = kept.as_ref().is_none_or(|secrets| secrets.url != url);
        let has_new_secret = kept.is_none();
        let generated = || (Secrets::generate(&host.store), Vec::new());
        let (current, old) = kept.map_or_else(generated, |secrets| (secrets.current, secrets.old));
        let secrets = Secrets { url, current, old };
        let definition = Definition {
            types: types.names(),
            window,
            created_by,
            reveals_drafts,
            origin,
            sealed: secrets.seal(&host.store, &id),
        };
        if is_new {
            Record::insert(&mut tx, &name, &id, &definition, start).await?;
        } else {
            Record::update(&mut tx, host, &name, &definition, has_new_url).await?;
        }
        tx.commit().await?;
        Ok((is_new, has_new_secret.then_some(secrets.current)))
    }

    /// Returns the origin, the types and the window of an input, or all its errors.
    fn validate(&self, input: &WebhookInput) -> Result<(Option<String>, Types, u16), Problem> {
        let origin = input.url.as_deref().map(|url| self.origin(url));
        let origin = origin.transpose();
        let types = Types::new(&input.types);
        let window = Some(input.window.unwrap_or(DEFAULT_WINDOW))
            .filter(|window| (1..=MAX_WINDOW).contains(window))
            .ok_or_else(|| format!("must be from 1 to {MAX_WINDOW}"));
        match (origin, types, window) {
            (Ok(origin), Ok(types), Ok(window)) => Ok((origin, types, window)),
            (origin, types, window) => {
                let errors = [
                    ("/url", origin.err()),
                    ("/types", types.err()),
                    ("/window", window.err()),
                ];
                let errors = errors.into_iter();
                let errors = errors.filter_map(|(field, why)| Some((field.to_owned(), why?)));
                Err(Problem::new(ProblemKind::VALIDATION).errors(errors))
            }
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
        if let Some(policy) = self.rules.policy_for(url) {
            endpoint
                .check_address(policy)
                .map_err(|error| error.to_string())?;
        }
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
        Types::known(&definition.types).authorize(caller)?;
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
        Record::update(&mut tx, host, name, &definition, false).await?;
        tx.commit().await?;
        Ok(secrets.current)
    }

    /// Deletes a subscription with its cursor and its log.
    pub(crate) async fn delete(&self, name: &str, caller: &Caller) -> Result<(), Problem> {
        let (mut tx, records) = self.lock(name).await?;
        let (_, definition) = find(&records, name)?;
        Types::known(&definition.types).authorize_unless_operator(caller)?;
        Record::delete(&mut tx, name).await?;
        Ok(tx.commit().await?)
    }

    /// Starts a change of the subscription `name`, and returns all rows. Other changes wait until its end.
    async fn lock(&self, name: &str) -> Result<(Tx, Vec<Record>), Problem> {
        if self.configured.contains_key(name) {
            return Err(conflict(CONFIGURED));
        }
        let mut tx = self.services.host.store.begin().await?;
        let records = Record::lock_all(&mut tx).await?;
        Ok((tx, records))
    }
}

/// Decides whether a changed subscription names the slugs of drafts. It never gains them, because whoever has chosen its URL reads the
/// events, whatever the scopes of later callers.
fn still_reveals_drafts(
    old: &Definition,
    has_same_url: bool,
    caller: &Caller,
) -> Result<bool, Problem> {
    if has_same_url || caller.scopes.allows(Scope::CatalogWrite) {
        return Ok(old.reveals_drafts);
    }
    // Events that were set aside already contain their slugs, and would go to the new URL, whatever the types are by now.
    if old.reveals_drafts {
        let detail = "the webhook may get the slugs of drafts, so changing its URL requires the scope catalog:write";
        return Err(forbidden(Scope::CatalogWrite).detail(detail));
    }
    Ok(false)
}

/// Returns the id and the definition of a subscription of the API.
fn find<'a>(records: &'a [Record], name: &str) -> Result<(&'a str, Definition), Problem> {
    let record = records.iter().find(|record| record.name == name);
    let found = record.and_then(|record| Some((&*record.id, record.definition()?)));
    found.ok_or_else(|| Problem::new(ProblemKind::NOT_FOUND))
}

fn require_room(records: &[Record], creator: &str) -> Result<(), Problem> {
    let all: Vec<_> = records.iter().filter_map(Record::definition).collect();
    let own = all
        .iter()
        .filter(|definition| definition.created_by == creator)
        .count();
    if all.len() >= MAX_SUBSCRIPTIONS || own >= MAX_PER_CREATOR {
        return Err(conflict(format!(
            "there can be at most {MAX_SUBSCRIPTIONS} subscriptions, and {MAX_PER_CREATOR} per API key"
        )));
    }
    Ok(())
}
