//! Server on a free port with a new database.

use std::net::SocketAddr;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use reqwest::{RequestBuilder, Response, StatusCode};
use serde_json::{Value, json};
use stanchion::config::Config;
use stanchion::modules::{MIGRATIONS, Modules, Startup};
use stanchion_catalog::Catalog;
use stanchion_jobs::JobStore;
use stanchion_jobs_api::JobsApi;
use stanchion_kernel::settings::ServerUrl;
use stanchion_kernel::{Clock, Entropy};
use stanchion_limiter::Limiter;
use stanchion_limiter::backend::{Memory, MemoryConfig, Shadow};
use stanchion_limiter::registry::Registry;
use stanchion_limits_api::BackendWord;
use stanchion_merchant::Products;
use stanchion_shop::CacheSection;
use stanchion_stock::Stock;
use stanchion_store::{Store, StoreConfig};
use stanchion_storefront::CatalogCache;
use stanchion_testkit::{
    ApiClient, Database, DatabaseKind, Fetch as _, Fixture, GENEROUS_TIMEOUTS, Postgres, TempDir,
    TestDatabase, http_builder, problem,
};
use stanchion_web::auth::{ApiKey, NameSet, Scope};
use stanchion_web::keys::{Keys, NewKey};
use stanchion_web::{
    AuthConfig, Drained, Draining, Guard, Host, HttpConfig, Listener, RouteInfo, RouteLimit,
};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// Timeout for expected events.
pub(crate) const SOON: Duration = Duration::from_secs(10);
/// Timeout for connections, locks and statements of the database.
const STORE_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for a request. It is shorter than the server's timeouts, so a test fails if a request
/// wrongly waits for one of them.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(50);
/// Timeout for a request that saves thousands of rows, which can take longer than that on a busy
/// machine.
pub(crate) const BULK_TIMEOUT: Duration = Duration::from_secs(300);

/// Name of the migrated database that the tests copy.
const TEMPLATE: &str = "http";

/// Path of the rendition of a server with [`Options::rendition_bytes`].
pub(crate) const RENDITION: &str =
    "/media/r-0000000000000000000000000000000000000000000000000000000000000000.jpg";

/// Settings of a test server. By default it has generous timeouts.
pub(crate) struct Options {
    pub(crate) http: HttpConfig,
    pub(crate) auth: AuthConfig,
    pub(crate) cache: CacheSection,
    /// Settings of the other sections, as TOML.
    pub(crate) settings: &'static str,
    pub(crate) timeouts: Timeouts,
    /// Kind of the new database.
    pub(crate) kind: DatabaseKind,
    /// Follows the change feed for API keys, as a real server does. Otherwise each request reads
    /// its key.
    pub(crate) caches_keys: bool,
    pub(crate) database: Option<fn(&mut StoreConfig)>,
    /// Rate limits of routes, with the clock of their buckets.
    pub(crate) route_limits: Option<(Vec<RouteLimit>, Clock)>,
    /// Size of a rendition of zeros at [`RENDITION`]; there is none without it.
    pub(crate) rendition_bytes: Option<u64>,
}

impl Default for Options {
    fn default() -> Self {
        Self::with_timeouts(Timeouts::Generous)
    }
}

impl Options {
    pub(crate) fn with_timeouts(timeouts: Timeouts) -> Self {
        let config = timeouts.parse_config("");
        Self {
            http: config.server,
            auth: config.auth,
            cache: config.cache,
            settings: "",
            timeouts,
            kind: DatabaseKind::Sqlite,
            caches_keys: false,
            database: None,
            route_limits: None,
            rendition_bytes: None,
        }
    }
}

/// Timeouts of a test server.
#[derive(Clone, Copy)]
pub(crate) enum Timeouts {
    /// Long enough for a busy machine. They override those in [`Options::settings`].
    Generous,
    /// Those of a new installation, for a test that waits for them.
    Default,
}

impl Timeouts {
    fn parse_config(self, settings: &str) -> Config {
        let variables = match self {
            Self::Generous => GENEROUS_TIMEOUTS.as_slice(),
            Self::Default => &[],
        };
        let variables = variables
            .iter()
            .map(|&(name, value)| (name.to_owned(), value.to_owned()));
        stanchion::config::parse(settings, variables).unwrap()
    }

    fn store_config(self, url: &str) -> StoreConfig {
        match self {
            Self::Generous => StoreConfig {
                acquire_timeout: STORE_TIMEOUT,
                lock_timeout: STORE_TIMEOUT,
                statement_timeout: STORE_TIMEOUT,
                idle_transaction_timeout: STORE_TIMEOUT,
                ..StoreConfig::new(url)
            },
            Self::Default => StoreConfig::new(url),
        }
    }
}

/// Running server. It dereferences to a client without an API key.
pub(crate) struct World {
    pub(crate) address: SocketAddr,
    client: ApiClient,
    pub(crate) store: Store,
    pub(crate) catalog: Catalog,
    pub(crate) products: Products,
    pub(crate) keys: Keys,
    pub(crate) stock: Stock,
    pub(crate) job_store: Arc<dyn JobStore>,
    pub(crate) jobs: Arc<JobsApi>,
    pub(crate) limits: Registry,
    pub(crate) guard: Guard,
    pub(crate) host: Host,
    pub(crate) cache: CatalogCache,
    pub(crate) routes: Vec<RouteInfo>,
    pub(crate) draining: Draining,
    pub(crate) stop: CancellationToken,
    pub(crate) served: Option<JoinHandle<Drained>>,
    /// The database, unless the test owns it.
    _database: Option<TestDatabase>,
    _media: TempDir,
}

impl World {
    pub(crate) async fn start() -> Self {
        Self::with(Options::default()).await
    }

    pub(crate) async fn with(options: Options) -> Self {
        let database = migrated(options.kind).await;
        Self::at(&database.url(), Some(database), options).await
    }

    /// Starts a server with changed settings of HTTP.
    pub(crate) async fn with_http(change: impl FnOnce(&mut HttpConfig)) -> Self {
        let mut options = Options::default();
        change(&mut options.http);
        Self::with(options).await
    }

    /// Starts a server with an existing database.
    pub(crate) async fn over(url: &str, options: Options) -> Self {
        Self::at(url, None, options).await
    }

    /// Opens the modules as `stanchion serve` does. Of their background tasks only those of the
    /// cache and the search run, so that a test decides when jobs run and reservations expire.
    async fn at(url: &str, database: Option<TestDatabase>, options: Options) -> Self {
        let metrics = recorder();
        let media = media(options.rendition_bytes);
        let store = open_with(options.timeouts.store_config(url), options.database).await;
        let config = config(&options, &media);
        let startup = Startup::new(&config, store.clock(), metrics).unwrap();
        let draining = startup.draining.clone();
        let stop = CancellationToken::new();
        let (listener, address) = listen(&config.server, &draining).await;
        let host = Host::open(
            store.clone(),
            config.host(address.to_string()),
            stop.clone(),
        );
        let host = host.await.unwrap();
        let mut modules = Modules::open(&host, &config, startup).await.unwrap();
        if let Some((route_limits, clock)) = options.route_limits {
            let limits = Arc::get_mut(&mut modules.limits).unwrap();
            limits.registry = registry(&store, clock, &route_limits).await;
            limits.route_limits = route_limits;
        }
        if options.caches_keys {
            modules.ops.auth.follow_in(&host.background);
        }
        modules.storefront.start_cache().await.unwrap();
        modules.storefront.search.start().await;
        let routers = modules.routers(None).unwrap();
        let scheme = if config.server.tls() { "https" } else { "http" };
        let client = ApiClient {
            base: format!("{scheme}://localhost:{}", address.port()),
            key: String::new(),
            http: client().build().unwrap(),
        };
        Self {
            served: Some(tokio::spawn(listener.serve(routers.public, stop.clone()))),
            address,
            client,
            store,
            products: modules.merchant.products.clone(),
            catalog: modules.shop.catalog().clone(),
            keys: modules.ops.auth.keys().clone(),
            stock: modules.shop.stock().clone(),
            job_store: modules.jobs.jobs.job_store().clone(),
            jobs: modules.jobs.clone(),
            limits: modules.limits.registry.clone(),
            guard: host.guard.clone(),
            host,
            cache: modules.storefront.cache.clone(),
            routes: routers.routes,
            draining,
            stop,
            _database: database,
            _media: media,
        }
    }

    /// Creates an API key with these scopes.
    pub(crate) async fn key(&self, scopes: &[Scope]) -> String {
        let new = NewKey {
            name: "test".to_owned(),
            scopes: scopes.iter().map(ToString::to_string).collect(),
            queues: NameSet::default(),
            limits: NameSet::default(),
            expires_in: None,
            created_by: None,
        };
        let made = self.keys.create(new).await.unwrap();
        ApiKey {
            id: made.record.id,
            secret: made.secret,
        }
        .to_string()
    }

    /// Reads all pages of a list without a key, and returns their items. `path` must have a query.
    pub(crate) async fn items(&self, path: &str) -> Vec<Value> {
        let mut items = Vec::new();
        let mut next = path.to_owned();
        loop {
            let page = self.json(&next).await;
            items.extend_from_slice(page["items"].as_array().unwrap());
            let Some(cursor) = page["next_cursor"].as_str() else {
                return items;
            };
            next = format!("{path}&cursor={cursor}");
        }
    }

    /// Creates a product with one variant. Returns the response and the `ETag`.
    pub(crate) async fn product(&self, writer: &str, sku: &str, status: &str) -> (Value, String) {
        let request = self.post_as(writer, "/v1/products");
        let response = request.json(&product(sku, status)).send().await.unwrap();
        assert_eq!(response.status(), StatusCode::CREATED);
        let tag = response.headers()["etag"].to_str().unwrap().to_owned();
        (response.json().await.unwrap(), tag)
    }
}

impl Fixture for World {
    async fn on(kind: DatabaseKind) -> Self {
        let options = Options {
            kind,
            ..Options::default()
        };
        Self::with(options).await
    }
}

impl Deref for World {
    type Target = ApiClient;

    fn deref(&self) -> &ApiClient {
        &self.client
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

/// Returns a quota of `tokens` a day, in a time zone where it is about noon, so that no test runs
/// into midnight.
pub(crate) fn daily_quota(tokens: u64) -> Value {
    let zone = stanchion_testkit::time_zone_at_noon();
    json!({"burst": tokens, "quota": {"period": "day", "time_zone": zone}})
}

/// Returns an object with further or replaced fields.
pub(crate) fn merged(mut body: Value, more: &Value) -> Value {
    for (name, value) in more.as_object().unwrap() {
        body[name] = value.clone();
    }
    body
}

/// Returns the value at a JSON Pointer in each item of a list.
pub(crate) fn each(items: &Value, pointer: &str) -> Value {
    let items = items.as_array().unwrap().iter();
    items.map(|item| item.pointer(pointer).cloned()).collect()
}

/// Removes the fields that only a page has, so that it equals the response to a write.
pub(crate) fn product_of_page(mut page: Value) -> Value {
    let strip = |object: &mut Value| {
        for name in ["availability", "breadcrumbs", "locations"] {
            object.as_object_mut().unwrap().remove(name);
        }
    };
    strip(&mut page);
    for variant in page["variants"].as_array_mut().unwrap() {
        strip(variant);
    }
    page
}

/// Returns a header field that the response must have.
pub(crate) fn header(response: &Response, name: &str) -> String {
    response.headers()[name].to_str().unwrap().to_owned()
}

/// HTTP client without redirects and proxies.
pub(crate) fn client() -> reqwest::ClientBuilder {
    http_builder()
        .timeout(CLIENT_TIMEOUT)
        .resolve("localhost", SocketAddr::from(([127, 0, 0, 1], 0)))
        .redirect(reqwest::redirect::Policy::none())
}

/// Request body for a new product with one variant.
pub(crate) fn product(sku: &str, status: &str) -> Value {
    json!({
        "sku": sku, "name": format!("Lamp {sku}"), "description": "A lamp.", "categories": ["lamps"],
        "regular_price": 4999, "currency": "EUR", "attributes": {"color": "moss"}, "status": status,
    })
}

/// Sends the requests in order, and checks that each gets a problem with its status and type.
pub(crate) async fn assert_problems(table: Vec<(RequestBuilder, u16, &str)>) {
    for (row, (request, status, name)) in table.into_iter().enumerate() {
        let response = request.fetch().await;
        assert_eq!(response.status(), status, "row {row}: {}", response.url());
        problem(response, name).await;
    }
}

async fn listen(http: &HttpConfig, draining: &Draining) -> (Listener, SocketAddr) {
    let loopback = "127.0.0.1:0".parse().unwrap();
    let listener = Listener::bind(loopback, http).await.unwrap();
    let address = listener.local_addr().unwrap();
    (listener.announce(draining.clone()), address)
}

fn config(options: &Options, media: &TempDir) -> Config {
    let mut config = Config {
        server: options.http.clone(),
        auth: options.auth.clone(),
        cache: options.cache.clone(),
        ..options.timeouts.parse_config(options.settings)
    };
    config.cache.warm_products = 0;
    config.jobs.max_waiting = 2;
    config.limiter.backend = BackendWord::Memory;
    config.limiter.limits = Some(Vec::new());
    config.media.store = ServerUrl::new(format!("file:{}", media.path().display()));
    config.search.directory = media.path().join("search");
    // The test binary cannot be started as the sandbox.
    config.media.decode_uploads = false;
    config
}

/// Image store with one rendition of this size. The file is sparse, so that it can be large.
fn media(rendition_bytes: Option<u64>) -> TempDir {
    let media = TempDir::new().unwrap();
    if let Some(bytes) = rendition_bytes {
        let name = RENDITION.trim_start_matches("/media/");
        let file = std::fs::File::create(media.path().join(name)).unwrap();
        file.set_len(bytes).unwrap();
    }
    media
}

/// Registry with these limits and the stored ones, whose buckets have this clock.
async fn registry(store: &Store, clock: Clock, fixed: &[RouteLimit]) -> Registry {
    let buckets = Memory::new(MemoryConfig::default(), clock);
    let limiter = Limiter::new(Arc::new(Shadow::new(Arc::new(buckets))));
    let fixed = fixed.iter().map(|limit| (*limit.limit).clone());
    let limits = Registry::new(store, limiter, fixed.collect::<Vec<_>>());
    limits.reload().await.unwrap();
    limits
}

/// Returns a new database with all tables.
pub(crate) async fn migrated(kind: DatabaseKind) -> TestDatabase {
    TestDatabase::copy_of(kind, TEMPLATE, migrate).await
}

/// Like [`migrated`], for a test that runs its own statements on PostgreSQL.
pub(crate) async fn migrated_postgres() -> Database {
    Postgres::shared().await.database(TEMPLATE, migrate).await
}

/// The store does not get ready, so that each copy creates its own id and secret.
async fn migrate(url: String) {
    open_and_migrate(Timeouts::Generous.store_config(&url)).await;
}

async fn open_and_migrate(config: StoreConfig) -> Store {
    let store = Store::open(config, Clock::system(), Entropy::system())
        .await
        .unwrap();
    store.migrate(&MIGRATIONS).await.unwrap();
    store
}

pub(crate) async fn open(url: &str) -> Store {
    open_with(Timeouts::Generous.store_config(url), None).await
}

pub(crate) async fn open_with(
    mut config: StoreConfig,
    change: Option<fn(&mut StoreConfig)>,
) -> Store {
    if let Some(change) = change {
        change(&mut config);
    }
    let store = open_and_migrate(config).await;
    store.ready().await.unwrap();
    store
}

/// Metrics recorder of the test process.
fn recorder() -> PrometheusHandle {
    static HANDLE: OnceLock<PrometheusHandle> = OnceLock::new();
    HANDLE
        .get_or_init(|| PrometheusBuilder::new().install_recorder().unwrap())
        .clone()
}
