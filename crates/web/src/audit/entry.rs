//! A new entry.

use std::fmt::Display;
use std::net::IpAddr;

use rusqlite::Connection;
use serde_json::{Map, Value};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;
use stanchion_store::query::{Query, for_sqlite};

use super::Action;
use crate::caller::Caller;

const INSERT: &str = include_str!("insert.sql");
/// Length at which ids and names are cut off. A token's subject, for example, is chosen by another
/// system.
const MAX_TEXT_CHARS: usize = 300;

/// Who has made a change, and from where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Actor {
    pub(super) id: String,
    pub(super) name: Option<String>,
    pub(super) address: Option<IpAddr>,
}

impl Actor {
    pub(super) const COMMAND_LINE: &str = "command-line";

    /// Someone who runs a command with access to the database. The name is `$USER`, which they can
    /// set to anything.
    pub fn command_line() -> Self {
        Self {
            id: Self::COMMAND_LINE.to_owned(),
            name: std::env::var("USER").ok().as_deref().map(storable),
            address: None,
        }
    }

    /// A server that reports what it has counted.
    pub(super) fn server(name: &str) -> Self {
        Self {
            id: "server".to_owned(),
            name: Some(storable(name)),
            address: None,
        }
    }

    /// A person who is signing in, and so is not a [`Caller`] yet.
    pub fn person(id: Uuid, name: &str, address: IpAddr) -> Self {
        Self {
            id: format!("person:{id}"),
            name: Some(storable(name)),
            address: Some(address),
        }
    }
}

impl From<&Caller> for Actor {
    fn from(caller: &Caller) -> Self {
        Self {
            id: storable(&caller.key()),
            name: Some(storable(caller.name())),
            address: Some(caller.client),
        }
    }
}

/// `None` is the command line.
impl From<Option<&Caller>> for Actor {
    fn from(caller: Option<&Caller>) -> Self {
        caller.map_or_else(Self::command_line, Self::from)
    }
}

/// An entry for [`record`](super::record). It must never hold a secret, because it is kept for long
/// and copied to other systems.
#[derive(Clone, Debug)]
#[must_use]
pub struct Entry {
    /// Time of a change that is recorded later; `None` for now.
    pub(super) occurred_at: Option<Timestamp>,
    pub(super) actor: Actor,
    pub(super) action: Action,
    pub(super) target: Option<String>,
    pub(super) target_name: Option<String>,
    pub(super) details: Map<String, Value>,
}

impl Entry {
    /// Creates an entry without a target or details.
    pub fn new(actor: impl Into<Actor>, action: Action) -> Self {
        Self {
            occurred_at: None,
            actor: actor.into(),
            action,
            target: None,
            target_name: None,
            details: Map::new(),
        }
    }

    /// Sets what was changed. The id gets the action's prefix, as in `person:ID`.
    pub fn target(mut self, id: impl Display, name: &str) -> Self {
        self.target = Some(storable(&format!("{}:{id}", self.action.target_kind())));
        self.target_name = Some(storable(name));
        self
    }

    /// Sets a target whose name is its id, such as a webhook.
    pub fn named_target(self, name: impl Display) -> Self {
        let name = name.to_string();
        self.target(&name, &name)
    }

    /// Adds a detail, such as the new role. A null value, which `None` becomes, is left out.
    pub fn detail(mut self, name: &str, value: impl Into<Value>) -> Self {
        let value = value.into();
        if !value.is_null() {
            self.details.insert(name.to_owned(), value);
        }
        self
    }

    /// Adds all fields of a JSON object as details.
    pub fn details(mut self, fields: Map<String, Value>) -> Self {
        self.details.extend(fields);
        self
    }

    /// Adds the SHA-256 of a value that could be a secret, in hexadecimal. Someone who knows the
    /// value can still find its entries.
    pub fn hashed_detail(self, name: &str, value: &str) -> Self {
        let digest = ring::digest::digest(&ring::digest::SHA256, value.as_bytes());
        let bytes = digest.as_ref().iter();
        let hex: Vec<String> = bytes.map(|byte| format!("{byte:02x}")).collect();
        self.detail(name, hex.concat())
    }

    /// Returns the statements of [`record`](super::record), for a domain crate that owns the
    /// transaction. It must run them last.
    pub fn into_queries(self) -> Vec<Query> {
        let insert = Query::new("audit_insert", INSERT)
            .bind(self.occurred_at.map(Timestamp::as_micros))
            .bind(self.action.as_str().to_owned())
            .bind(self.actor.id)
            .bind(self.actor.name)
            .bind(self.actor.address.map(address_text))
            .bind(self.target)
            .bind(self.target_name)
            .bind(Value::Object(self.details).to_string());
        // The lock is a statement of its own, so that the insert's snapshot has the entry of the
        // lock's previous holder. A lock on the table would also make writers wait for autovacuum
        // and for the retention.
        let lock = Query::advisory_lock("audit_lock", "stanchion audit log");
        vec![lock, insert]
    }

    /// Adds the entry to a SQLite file that no server uses, such as a backup that is being
    /// restored.
    pub fn record_offline(self, file: &Connection, now: Timestamp) -> Result<(), StoreError> {
        let values = (
            self.occurred_at.map(Timestamp::as_micros),
            self.action.as_str(),
            self.actor.id,
            self.actor.name,
            self.actor.address.map(address_text),
            self.target,
            self.target_name,
            Value::Object(self.details).to_string(),
            now.as_micros(),
        );
        file.execute(for_sqlite(INSERT), values)?;
        Ok(())
    }
}

fn address_text(address: IpAddr) -> String {
    address.to_canonical().to_string()
}

/// Shortens a text, and replaces control characters. PostgreSQL rejects NUL, which would fail the
/// change itself.
pub(super) fn storable(text: &str) -> String {
    text.chars()
        .take(MAX_TEXT_CHARS)
        .map(|c| if c.is_control() { '\u{fffd}' } else { c })
        .collect()
}
