//! The configuration, read from four layers.
//!
//! A later layer overrides an earlier one: defaults, the TOML file, the environment (`STANCHION_SECTION__KEY`) and the command
//! line. Each section defines its keys once, with [`section!`](stanchion_kernel::section). `docs/configuration.md` is
//! generated from these definitions.

mod cache;
mod catalog;
mod conflicts;
mod database;
mod draft;
mod environment;
mod error;
mod feed;
mod file;
mod guard;
mod incident;
mod jobs;
mod limiter;
mod media;
pub mod reference;
mod removed;
mod stock;
mod telemetry;
mod timeouts;
mod value;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stanchion_events::{SourceSection, SubscriptionSection};
use stanchion_kernel::settings::{Key, redact};
use stanchion_web::{AuthConfig, HttpConfig};

pub use cache::{CachePolicy, CacheSection};
pub use catalog::CatalogSection;
pub use database::{DatabaseSection, PoolerWord};
pub use draft::Draft;
pub use error::{ConfigError, Finding};
pub use feed::FeedSection;
pub use guard::GuardSection;
pub use incident::IncidentSection;
pub use jobs::JobsSection;
pub use limiter::{
    BackendWord, Callers, FallbackWord, InitialWord, LimitEntry, LimiterSection, Per, RateText,
};
pub use media::MediaSection;
pub use stock::StockSection;
pub use telemetry::{LogFormat, TelemetrySection};

/// A valid configuration.
///
/// Its `Debug` and `Serialize` forms hide all secrets.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Listeners, and the limits of connections and requests.
    pub server: HttpConfig,
    /// The database.
    pub database: DatabaseSection,
    /// Authentication.
    pub auth: AuthConfig,
    /// Rate limits.
    pub limiter: LimiterSection,
    /// Load shedding and mitigations.
    pub guard: GuardSection,
    /// Detection, investigation and mitigation of latency shifts.
    pub incident: IncidentSection,
    /// The change feed.
    pub feed: FeedSection,
    /// Products and their search.
    pub catalog: CatalogSection,
    /// The cache of products and lists.
    pub cache: CacheSection,
    /// Stock and reservations.
    pub stock: StockSection,
    /// Jobs and workers.
    pub jobs: JobsSection,
    /// Images.
    pub media: MediaSection,
    /// Brokers whose messages become jobs, by name.
    pub sources: BTreeMap<String, SourceSection>,
    /// Destinations of events, by name.
    pub subscriptions: BTreeMap<String, SubscriptionSection>,
    /// Logs and traces.
    pub telemetry: TelemetrySection,
    /// Warnings about removed keys and values.
    #[serde(skip)]
    pub warnings: Vec<Finding>,
}

impl Config {
    /// The configuration as TOML, without secrets.
    ///
    /// # Errors
    /// If a value cannot be written as TOML.
    pub fn to_toml(&self) -> Result<String, toml::ser::Error> {
        Ok(redact(&toml::to_string(self)?).into_owned())
    }
}

/// All keys, in the order of the reference.
pub fn keys() -> impl Iterator<Item = &'static Key> {
    [
        HttpConfig::KEYS,
        DatabaseSection::KEYS,
        AuthConfig::KEYS,
        LimiterSection::KEYS,
        GuardSection::KEYS,
        IncidentSection::KEYS,
        FeedSection::KEYS,
        CatalogSection::KEYS,
        CacheSection::KEYS,
        StockSection::KEYS,
        JobsSection::KEYS,
        MediaSection::KEYS,
        SourceSection::KEYS,
        SubscriptionSection::KEYS,
        TelemetrySection::KEYS,
    ]
    .into_iter()
    .flatten()
}

/// Finds a key. The `NAME` of a section that exists once for each name stands for any name.
fn key(name: &str) -> Option<&'static Key> {
    let general = match name.split('.').collect::<Vec<_>>()[..] {
        [section, _name, key] => format!("{section}.NAME.{key}"),
        _ => name.to_owned(),
    };
    keys().find(|key| key.name == general)
}

/// Parses a TOML text and environment variables.
///
/// # Errors
/// Returns all errors, not only the first one.
pub fn parse(
    text: &str,
    environment: impl IntoIterator<Item = (String, String)>,
) -> Result<Config, ConfigError> {
    Draft::default()
        .file("configuration", text)
        .environment(environment)
        .finish()
}
