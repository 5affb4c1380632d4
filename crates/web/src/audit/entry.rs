//! A new entry.

use std::fmt::Display;
use std::net::IpAddr;

use serde_json::{Map, Value};
use stanchion_kernel::Uuid;

use super::Action;
use crate::caller::Caller;

/// Length at which ids and names are cut off. A token's subject, for example, is chosen by another system.
const MAX_TEXT_CHARS: usize = 300;

/// Who has made a change, and from where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Actor {
    pub(super) id: String,
    pub(super) name: Option<String>,
    pub(super) address: Option<IpAddr>,
}

impl Actor {
    /// Someone who runs a command with access to the database.
    pub fn command_line() -> Self {
        Self {
            id: "command-line".to_owned(),
            name: None,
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

/// An entry for [`record`](super::record). It must never hold a secret, because it is kept for long and copied to other systems.
#[derive(Clone, Debug)]
#[must_use]
pub struct Entry {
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

    /// Adds a detail, such as the new role. A null value, which `None` becomes, is left out.
    pub fn detail(mut self, name: &str, value: impl Into<Value>) -> Self {
        let value = value.into();
        if !value.is_null() {
            self.details.insert(name.to_owned(), value);
        }
        self
    }
}

/// Shortens a text, and replaces control characters. PostgreSQL rejects NUL, which would fail the change itself.
fn storable(text: &str) -> String {
    text.chars()
        .take(MAX_TEXT_CHARS)
        .map(|c| if c.is_control() { '\u{fffd}' } else { c })
        .collect()
}
