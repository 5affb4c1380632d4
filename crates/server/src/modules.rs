//! The list of modules. A new module is added here, and its settings to [`Config`].

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use futures_util::future::join_all;
use metrics_exporter_prometheus::PrometheusHandle;
use stanchion_console::Console;
use stanchion_events::{Events, Plan};
use stanchion_guard::Switch;
use stanchion_images::Images;
use stanchion_incident::ingest::Tap;
use stanchion_inventory::Inventory;
use stanchion_jobs::LinkTrace;
use stanchion_jobs_api::{JobsApi, OwnKinds, check_schedules};
use stanchion_kernel::Clock;
use stanchion_limiter::backend::Backend;
use stanchion_limits_api::{LimitsApi, buckets};
use stanchion_merchant::Merchant;
use stanchion_ops::{Drill, Ops, OpsConfig};
use stanchion_shop::{Shop, ShopSettings};
use stanchion_store::{Migrations, migrations};
use stanchion_storefront::Storefront;
use stanchion_web::auth::Authenticator;
use stanchion_web::auth::oidc::Provider;
use stanchion_web::keys::Keys;
use stanchion_web::{AdoptContext, Api, Draining, Host, MiddlewareConfig, Module, Routers};
use tokio::sync::watch;

use crate::config::Config;

/// The document that [`api`] generates, as a test checks. Generating it again would be a large part
/// of a server's start.
const OPENAPI: &str = include_str!("../../../docs/openapi.json");

/// Migrations of all crates. Later ones depend on earlier ones.
pub const MIGRATIONS: [Migrations; 10] = [
    stanchion_store::MIGRATIONS,
    stanchion_web::keys::MIGRATIONS,
    stanchion_catalog::MIGRATIONS,
    stanchion_stock::MIGRATIONS,
    stanchion_jobs::MIGRATIONS,
    stanchion_limiter::registry::MIGRATIONS,
    stanchion_guard::MIGRATIONS,
    stanchion_incident::MIGRATIONS,
    stanchion_events::MIGRATIONS,
    OWN_MIGRATIONS,
];

/// Schema of the binary itself: the fingerprint of the secret, and the time of the last backup.
pub(crate) const OWN_MIGRATIONS: Migrations = migrations! {
    component: "server",
    steps: ["0001_init"],
};

/// Returns the kinds of jobs that the binary runs itself.
pub fn job_kinds() -> OwnKinds {
    let kinds = [stanchion_images::job_kinds(), stanchion_events::job_kinds()];
    kinds.into_iter().flatten().collect()
}

/// Returns the routes of all modules. Without a server, they are only described.
pub fn api(modules: Option<&Modules>) -> Api {
    Api::default()
        .with(modules.map(|modules| &modules.jobs))
        .with(modules.map(|modules| &modules.storefront))
        .with(modules.map(|modules| &modules.images))
        .with(modules.map(|modules| &modules.inventory))
        .with(modules.map(|modules| &modules.merchant))
        .with(modules.map(|modules| &modules.limits))
        .with(modules.map(|modules| &modules.events))
        .with(modules.map(|modules| &modules.ops))
        .with(modules.map(|modules| &modules.console))
}

/// The modules of a server.
pub struct Modules {
    /// Jobs and workers.
    pub jobs: Arc<JobsApi>,
    /// The catalog and the stock, which the next four modules share.
    pub shop: Shop,
    /// Pages, lists, search and availability.
    pub storefront: Arc<Storefront>,
    /// Images of products.
    pub images: Arc<Images>,
    /// Stock and reservations.
    pub inventory: Arc<Inventory>,
    /// Writes to the catalog, imports and the history.
    pub merchant: Arc<Merchant>,
    /// Rate limits.
    pub limits: Arc<LimitsApi>,
    /// Sources and webhooks.
    pub events: Arc<Events>,
    /// Health, people, API keys, mitigations and incidents.
    pub ops: Arc<Ops>,
    /// The web console.
    pub console: Arc<Console>,
}

/// The parts of a server that exist before its database is opened.
pub struct Startup {
    /// Source of `/metrics`.
    pub metrics: PrometheusHandle,
    /// Collector of requests and log messages.
    pub tap: Tap,
    /// Hook that continues the trace of a request in its job.
    pub link_trace: Option<LinkTrace>,
    /// Flag for a server that is stopping.
    pub draining: Draining,
    /// Schedule of the drill; `None` disables drills.
    pub drill: Option<watch::Sender<Drill>>,
    /// The sources and webhooks of the configuration.
    pub events: Plan,
    local_buckets: Arc<dyn Backend>,
}

impl Startup {
    /// Checks the schedules, sources and webhooks, and creates the local buckets of rate limits,
    /// which fill up during the rest of the start.
    ///
    /// # Errors
    /// The first setting of a schedule, source or webhook that cannot work.
    pub fn new(config: &Config, clock: &Clock, metrics: PrometheusHandle) -> anyhow::Result<Self> {
        check_schedules(&config.jobs, &job_kinds())?;
        Ok(Self {
            metrics,
            tap: Tap::default(),
            link_trace: None,
            draining: Draining::default(),
            drill: None,
            events: Plan::new(&config.events(job_kinds()), clock)?,
            local_buckets: buckets::local(&config.limiter, clock),
        })
    }
}

impl Modules {
    /// Opens all modules on a database with the schema of [`MIGRATIONS`]. Their background tasks
    /// wait for [`Modules::start`].
    ///
    /// # Errors
    /// A setting that cannot be used, and errors of the database.
    pub async fn open(host: &Host, config: &Config, startup: Startup) -> anyhow::Result<Self> {
        let jobs = Arc::new(JobsApi::new(
            host,
            &config.jobs,
            job_kinds(),
            startup.link_trace,
        ));
        let settings = ShopSettings {
            format: OPENAPI.to_owned(),
            ..config.shop()
        };
        let shop = Shop::open(host, settings)?;
        let storefront = Storefront::open(&shop)?;
        let images = Images::open(&shop, &storefront.cache, &jobs).await?;
        let inventory = Inventory::new(&shop);
        let merchant = Merchant::new(&shop, &storefront.cache);
        let limits = LimitsApi::open(host, &config.limiter, startup.local_buckets).await?;
        let events = Events::open(host, &jobs, startup.events).await?;
        let queues = images.work()?.queues;
        let queues = queues.iter().flat_map(|queue| queue.as_str().parse());
        let queues: Vec<_> = queues.map(Switch::Queue).collect();
        let named = events.clone();
        let cache = storefront.cache.clone();
        let search = storefront.search.clone();
        let ops = OpsConfig {
            incident: config.incident.clone(),
            audit_log: config.audit_log.clone(),
            service_name: config.telemetry.service_name.clone(),
            metrics: startup.metrics,
            tap: startup.tap,
            limiter: limits.registry.limiter().clone(),
            sign_in_methods: config.sign_in_methods(),
            provider: Provider::new(&config.oidc, host.clock.clone())
                .context("cannot use `oidc.issuer`")?,
            draining: startup.draining,
            drill: startup.drill,
            directories: config.directories(),
            switches: Arc::new(move || queues.iter().cloned().chain(named.switches()).collect()),
            migrations: &MIGRATIONS,
            can_serve_from_cache: Arc::new(move || cache.can_serve()),
            progress: Arc::new(move || search.readiness_blocker()),
        };
        let auth = authenticator(host, config).await?;
        let console = Console::new(host, &config.console, config.media.base_url()?)?;
        Ok(Self {
            jobs,
            shop,
            storefront: Arc::new(storefront),
            images: Arc::new(images),
            inventory: Arc::new(inventory),
            merchant: Arc::new(merchant),
            limits: Arc::new(limits),
            events: Arc::new(events),
            ops: Arc::new(Ops::new(host, auth, OPENAPI.to_owned(), ops)),
            console: Arc::new(console),
        })
    }

    fn all(&self) -> [&dyn Module; 9] {
        [
            &*self.jobs,
            &*self.images,
            &*self.storefront,
            &*self.inventory,
            &*self.merchant,
            &*self.limits,
            &*self.events,
            &*self.ops,
            &*self.console,
        ]
    }

    /// Creates the routers. `adopt_context` is called for every request, for exporters of traces.
    ///
    /// # Errors
    /// If `server.cors_origins` is invalid.
    pub fn routers(&self, adopt_context: Option<AdoptContext>) -> anyhow::Result<Routers> {
        let middleware = MiddlewareConfig {
            auth: self.ops.auth.clone(),
            limiter: self.limits.registry.limiter().clone(),
            route_limits: self.limits.route_limits.clone(),
            stored_limits: self.limits.stored_limits.clone(),
            sampler: self.ops.incidents.tap().requests().clone(),
            adopt_context,
        };
        Ok(Routers::new(self.ops.host(), api(Some(self)), middleware)?)
    }

    /// Starts the background tasks and the embedded worker.
    ///
    /// # Errors
    /// A reason why the server must not start.
    pub async fn start(&self) -> anyhow::Result<()> {
        for module in self.all() {
            module.start().await?;
        }
        self.jobs.start_embedded_worker(self.images.work()?)
    }

    /// Saves state and returns leases. Call it after the background tasks have ended.
    pub async fn stop(&self) {
        join_all(self.all().map(Module::stop)).await;
    }
}

async fn authenticator(host: &Host, config: &Config) -> anyhow::Result<Authenticator> {
    let in_outage = Duration::from_secs(config.cache.stale_if_error_seconds);
    let keys = Keys::new(&host.store, host.ids.clone()).valid_in_outage(in_outage);
    let auth = Authenticator::open(&config.auth, keys, host.clock.clone()).await;
    auth.context("cannot use `auth.jwks`")
}

#[cfg(test)]
mod tests {
    use stanchion_jobs::{Kind, QueueName};

    use super::*;

    #[test]
    fn callers_and_sources_may_enqueue_only_imports_of_images() {
        let kinds = job_kinds();
        let is_public = |&(kind, queue): &(&str, &str)| {
            let kind = Kind::new(kind).unwrap();
            kinds
                .check_kind(&kind, &QueueName::new(queue).unwrap())
                .is_ok()
        };
        let public: Vec<_> = kinds.names().filter(is_public).collect();
        assert_eq!(public, [("image.import", "images")]);
    }
}
