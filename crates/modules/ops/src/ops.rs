//! The services of the module.

use std::sync::Arc;

use axum::http::HeaderValue;
use metrics_exporter_prometheus::PrometheusHandle;
use stanchion_guard::Switch;
use stanchion_incident::ingest::Tap;
use stanchion_limiter::Limiter;
use stanchion_store::Migrations;
use stanchion_web::audit::AuditLogSection;
use stanchion_web::auth::Authenticator;
use stanchion_web::auth::oidc::Provider;
use stanchion_web::people::{People, SignInMethods};
use stanchion_web::static_file::StaticFile;
use stanchion_web::{Draining, Host};
use tokio::sync::watch;

use crate::disks::Directory;
use crate::drill::Drill;
use crate::incidents::Incidents;
use crate::readiness::DatabaseCheck;
use crate::runtime_metrics::RuntimeMetrics;
use crate::settings::IncidentSection;
use crate::sign_in::SignIn;

/// Operations of a server.
pub struct Ops {
    /// The incidents of this server.
    pub incidents: Incidents,
    /// Check of credentials, with the API keys.
    pub auth: Authenticator,
    /// The people who can sign in.
    pub people: People,
    pub(crate) sign_in: SignIn,
    pub(crate) host: Host,
    pub(crate) config: OpsConfig,
    pub(crate) document: StaticFile,
    pub(crate) runtime: RuntimeMetrics,
    pub(crate) database_check: DatabaseCheck,
}

/// The settings of [`Ops`], and its view of the process and of the other modules.
pub struct OpsConfig {
    /// `[incident]`.
    pub incident: IncidentSection,
    /// `[audit_log]`.
    pub audit_log: AuditLogSection,
    /// `telemetry.service_name`.
    pub service_name: String,
    /// Source of `/metrics`.
    pub metrics: PrometheusHandle,
    /// Collector of requests and log messages.
    pub tap: Tap,
    /// Limiter for wrong passwords.
    pub limiter: Limiter,
    /// The ways in which people can sign in.
    pub sign_in_methods: SignInMethods,
    /// The identity provider of `[oidc]`.
    pub provider: Option<Provider>,
    /// Flag for a server that is stopping.
    pub draining: Draining,
    /// Schedule of the drill; `None` disables drills.
    pub drill: Option<watch::Sender<Drill>>,
    /// Directories whose free space is measured.
    pub directories: Vec<Directory>,
    /// Switches whose names depend on the modules, the configuration or the database.
    pub switches: Arc<dyn Fn() -> Vec<Switch> + Send + Sync>,
    /// The schema that a ready server needs.
    pub migrations: &'static [Migrations],
    /// Whether the server is still useful while the database is unavailable.
    pub can_serve_from_cache: Arc<dyn Fn() -> bool + Send + Sync>,
    /// The progress of work that must end before the server is ready; `None` after its end.
    pub progress: Arc<dyn Fn() -> Option<String> + Send + Sync>,
}

impl Ops {
    /// Creates the module. `openapi` is the document of all routes.
    pub fn new(host: &Host, auth: Authenticator, openapi: String, config: OpsConfig) -> Self {
        let mut investigator = config.incident.investigator(&config.service_name);
        let max_ttl = u32::try_from(host.guard.mitigations.max_ttl().as_secs());
        investigator.ttl_seconds = investigator.ttl_seconds.min(max_ttl.unwrap_or(u32::MAX));
        let incidents = Incidents::new(
            &host.store,
            host.guard.mitigations.clone(),
            host.ids.clone(),
            config.tap.clone(),
            config.incident.window(),
            investigator,
        );
        let methods = config.sign_in_methods.clone();
        let people = People::new(&host.store, host.ids.clone(), auth.keys().clone(), methods);
        Self {
            sign_in: SignIn::new(
                host,
                people.clone(),
                config.limiter.clone(),
                config.provider.clone(),
            ),
            people,
            incidents,
            auth,
            host: host.clone(),
            config,
            document: StaticFile::plain(
                HeaderValue::from_static("application/json"),
                openapi.into(),
            ),
            runtime: RuntimeMetrics::new(host.clock.clone()),
            database_check: DatabaseCheck::default(),
        }
    }
}
