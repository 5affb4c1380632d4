use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::{Name, UnknownName};

/// A feature or a mode that an operator can enable and disable.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize, Serialize)]
#[serde(try_from = "String", into = "String")]
pub enum Switch {
    /// `search`: lists with search words.
    Search,
    /// `renditions`: downloads of images.
    Renditions,
    /// `imports`: imports over HTTP.
    Imports,
    /// `sort-popular`: lists by popularity.
    SortPopular,
    /// `stale-reads`: the mode with older cached lists.
    StaleReads,
    /// `read-only`: the mode without changes of the catalog and the stock.
    ReadOnly,
    /// `queue.NAME`: claims from a job queue.
    Queue(Name),
    /// `sources`: the intake from all brokers.
    Sources,
    /// `source.NAME`: the intake of one source.
    Source(Name),
    /// `webhooks`: the delivery of all events.
    Webhooks,
    /// `webhook.NAME`: the delivery to one subscriber.
    Webhook(Name),
}

as_text!(Switch);

impl Switch {
    /// All switches without a name in them.
    pub const FIXED: [Self; 8] = [
        Self::Search,
        Self::Renditions,
        Self::Imports,
        Self::SortPopular,
        Self::StaleReads,
        Self::ReadOnly,
        Self::Sources,
        Self::Webhooks,
    ];

    /// Whether the switch is enabled in normal operation.
    pub fn is_enabled_by_default(&self) -> bool {
        !matches!(self, Self::StaleReads | Self::ReadOnly)
    }
}

impl FromStr for Switch {
    type Err = UnknownName;

    fn from_str(text: &str) -> Result<Self, UnknownName> {
        match text.split_once('.') {
            Some(("queue", name)) => return name.parse().map(Self::Queue),
            Some(("source", name)) => return name.parse().map(Self::Source),
            Some(("webhook", name)) => return name.parse().map(Self::Webhook),
            _ => {}
        }
        let known = Self::FIXED
            .into_iter()
            .find(|switch| switch.to_string() == text);
        known.ok_or_else(|| {
            let names = Self::FIXED.map(String::from).join(", ");
            UnknownName(format!(
                "one of the switches {names}, queue.NAME, source.NAME, webhook.NAME"
            ))
        })
    }
}

impl fmt::Display for Switch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Search => "search",
            Self::Renditions => "renditions",
            Self::Imports => "imports",
            Self::SortPopular => "sort-popular",
            Self::StaleReads => "stale-reads",
            Self::ReadOnly => "read-only",
            Self::Sources => "sources",
            Self::Webhooks => "webhooks",
            Self::Source(name) => return write!(f, "source.{name}"),
            Self::Webhook(name) => return write!(f, "webhook.{name}"),
            Self::Queue(name) => return write!(f, "queue.{name}"),
        })
    }
}
