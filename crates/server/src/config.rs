//! The configuration, read from four layers.
//!
//! A later layer overrides an earlier one: defaults, the TOML file, the environment
//! (`STANCHION_SECTION__KEY`) and the command line. Each section defines its keys once, in the
//! crate that uses them, with [`section!`](stanchion_kernel::section). `docs/configuration.md` is
//! generated from these definitions.

mod conflicts;
mod database;
mod draft;
mod environment;
mod error;
mod feed;
mod file;
mod limits;
pub mod reference;
mod timeouts;
mod value;

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};
use stanchion_console::ConsoleSection;
use stanchion_events::{EventsSection, PlanConfig, SourceSection, WebhookSection};
use stanchion_jobs_api::{JobsSection, OwnKinds};
use stanchion_kernel::settings::{Key, ServerUrl, redact};
use stanchion_limits_api::LimiterSection;
use stanchion_ops::telemetry::TelemetrySection;
use stanchion_ops::{Directory, IncidentSection};
use stanchion_shop::{
    CacheSection, CatalogSection, MediaSection, SearchSection, ShopSettings, StockSection,
};
use stanchion_web::audit::AuditLogSection;
use stanchion_web::auth::oidc::OidcConfig;
use stanchion_web::people::SignInMethods;
use stanchion_web::{AuthConfig, GuardSection, HostConfig, HttpConfig};

pub use database::{DatabaseSection, PoolerWord};
pub use draft::Draft;
pub use error::{ConfigError, Finding};
pub use feed::FeedSection;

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
    /// The identity provider for staff.
    pub oidc: OidcConfig,
    /// The audit log.
    pub audit_log: AuditLogSection,
    /// Rate limits.
    pub limiter: LimiterSection,
    /// Load shedding and mitigations.
    pub guard: GuardSection,
    /// Detection, investigation and mitigation of latency shifts.
    pub incident: IncidentSection,
    /// The change feed.
    pub feed: FeedSection,
    /// Products.
    pub catalog: CatalogSection,
    /// The search index.
    pub search: SearchSection,
    /// The cache of products and lists.
    pub cache: CacheSection,
    /// Stock and reservations.
    pub stock: StockSection,
    /// Jobs and workers.
    pub jobs: JobsSection,
    /// Images.
    pub media: MediaSection,
    /// The web console.
    pub console: ConsoleSection,
    /// Brokers whose messages become jobs, by name.
    pub sources: BTreeMap<String, SourceSection>,
    /// Destinations of events, by name.
    pub webhooks: BTreeMap<String, WebhookSection>,
    /// Rules for the webhooks that are created through the API.
    pub events: EventsSection,
    /// Logs and traces.
    pub telemetry: TelemetrySection,
    /// Warnings about the file, and about timeouts that were shortened.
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

    /// Returns the settings of a process. `role` distinguishes the processes of one machine.
    pub fn host(&self, role: String) -> HostConfig {
        HostConfig {
            http: self.server.clone(),
            guard: self.guard.clone(),
            role,
        }
    }

    pub(crate) fn sign_in_methods(&self) -> SignInMethods {
        SignInMethods {
            passwords: self.auth.passwords,
            issuer: self.oidc.issuer.clone(),
        }
    }

    pub(crate) fn shop(&self) -> ShopSettings {
        ShopSettings {
            catalog: self.catalog.clone(),
            search: self.search.clone(),
            cache: self.cache.clone(),
            stock: self.stock.clone(),
            media: self.media.clone(),
            anonymous_read: self.auth.anonymous_read,
            format: String::new(),
        }
    }

    pub(crate) fn events(&self, own_kinds: OwnKinds) -> PlanConfig<'_> {
        PlanConfig {
            sources: &self.sources,
            webhooks: &self.webhooks,
            events: &self.events,
            inbox: self.media.inbox.as_ref().map(ServerUrl::reveal),
            console: self.incident.console_url.as_ref().map(ServerUrl::reveal),
            own_kinds,
        }
    }

    /// Directories of the configuration. Databases and images on other machines have none.
    pub(crate) fn directories(&self) -> Vec<Directory> {
        let media = &self.media;
        let database = self.database.url.reveal().strip_prefix("sqlite:");
        let database = database.map(|path| path.strip_prefix("//").unwrap_or(path));
        let database = database.and_then(|path| Path::new(path).parent());
        let images = media.store.reveal().strip_prefix("file:").map(Path::new);
        let temporary = media.directory();
        [
            ("database", database),
            ("images", images),
            ("temporary", Some(&*temporary)),
        ]
        .into_iter()
        .filter_map(|(name, path)| Some((name, Path::new(".").join(path?))))
        .collect()
    }
}

/// All keys, in the order of the reference.
pub fn keys() -> impl Iterator<Item = &'static Key> {
    [
        HttpConfig::KEYS,
        DatabaseSection::KEYS,
        AuthConfig::KEYS,
        OidcConfig::KEYS,
        AuditLogSection::KEYS,
        LimiterSection::KEYS,
        GuardSection::KEYS,
        IncidentSection::KEYS,
        FeedSection::KEYS,
        CatalogSection::KEYS,
        SearchSection::KEYS,
        CacheSection::KEYS,
        StockSection::KEYS,
        JobsSection::KEYS,
        MediaSection::KEYS,
        ConsoleSection::KEYS,
        SourceSection::KEYS,
        WebhookSection::KEYS,
        EventsSection::KEYS,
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
