//! Server on a free port with a new database.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use reqwest::{Method, RequestBuilder, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_catalog::Catalog;
use stanchion_events::Events;
use stanchion_guard::{Mitigations, MitigationsConfig, Shedder, ShedderConfig};
use stanchion_jobs::remote::{RemoteConfig, RemoteWorkers};
use stanchion_jobs::{JobStore, Jobs};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_limiter::backend::{Memory, MemoryConfig, Shadow};
use stanchion_limiter::registry::{self, Registry};
use stanchion_limiter::{Limit, Limiter};
use stanchion_shop::{CatalogCache, CatalogCacheConfig, ImageSettings, Images, Incidents, Sales};
use stanchion_stock::{Stock, StockConfig};
use stanchion_store::objects::Objects;
use stanchion_store::{Store, StoreConfig};
use stanchion_testkit::{Database, Postgres, TempDir};
use stanchion_web::auth::{ApiKey, Authenticator, Scope};
use stanchion_web::keys::{Keys, NewKey};
use stanchion_web::{
    AuthConfig, Drained, Draining, Guard, HttpConfig, Listener, RouteInfo, RouteLimit, Routers,
    Services,
};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// Timeout for expected events.
pub(crate) const SOON: Duration = Duration::from_secs(10);

/// Path of the rendition of a server with [`Options::rendition_bytes`].
pub(crate) const RENDITION: &str =
    "/media/r-0000000000000000000000000000000000000000000000000000000000000000.jpg";

/// Settings of a test server.
#[derive(Default)]
pub(crate) struct Options {
    pub(crate) http: HttpConfig,
    pub(crate) auth: AuthConfig,
    pub(crate) cache: CatalogCacheConfig,
    pub(crate) on_postgres: bool,
    pub(crate) metrics_apart: bool,
    pub(crate) database: Option<fn(&mut StoreConfig)>,
    /// Rate limits from the configuration file, and rate limits of routes.
    pub(crate) limits: Vec<Limit>,
    pub(crate) route_limits: Vec<RouteLimit>,
    /// Clock of the buckets.
    pub(crate) bucket_clock: Option<Clock>,
    /// Size of a rendition of zeros at [`RENDITION`]; there is none without it.
    pub(crate) rendition_bytes: Option<u64>,
}

/// Location of the database, which is deleted on drop.
enum Home {
    Directory(#[expect(dead_code, reason = "kept for its drop")] TempDir),
    Postgres(#[expect(dead_code, reason = "kept for its drop")] Database),
    Elsewhere,
}

/// Running server.
pub(crate) struct World {
    pub(crate) address: SocketAddr,
    pub(crate) client: reqwest::Client,
    pub(crate) store: Store,
    pub(crate) catalog: Catalog,
    pub(crate) keys: Keys,
    pub(crate) stock: Stock,
    pub(crate) job_store: Arc<dyn JobStore>,
    pub(crate) limits: Registry,
    pub(crate) guard: Guard,
    pub(crate) routes: Vec<RouteInfo>,
    pub(crate) draining: Draining,
    pub(crate) stop: CancellationToken,
    pub(crate) served: Option<JoinHandle<Drained>>,
    scheme: &'static str,
    _home: Home,
    _media: TempDir,
}

impl World {
    pub(crate) async fn start() -> Self {
        Self::with(Options::default()).await
    }

    pub(crate) async fn with(options: Options) -> Self {
        let (url, home) = database(options.on_postgres).await;
        Self::at(&url, home, options).await
    }

    /// Starts a server with an existing database.
    pub(crate) async fn over(url: &str, options: Options) -> Self {
        Self::at(url, Home::Elsewhere, options).await
    }

    async fn at(url: &str, home: Home, options: Options) -> Self {
        let (prometheus, clock, entropy) = (recorder(), Clock::system(), Entropy::system());
        let store = open_with(url, options.database).await;
        let ids = Ids::new(clock.clone(), entropy.clone());
        let keys = Keys::new(&store, ids.clone()).valid_in_outage(options.cache.stale_if_error);
        let catalog = Catalog::new(&store, ids.clone());
        let stock = stock(&store, &ids, &entropy);
        let auth = Authenticator::open(&options.auth, keys.clone(), clock.clone());
        let bucket_clock = options.bucket_clock.unwrap_or_else(|| clock.clone());
        let limits = limits(&store, bucket_clock, options.limits).await;
        let (draining, stop) = (Draining::default(), CancellationToken::new());
        let (job_store, media) = (stanchion_jobs::open(&store), TempDir::new().unwrap());
        let jobs = Jobs::new(Arc::clone(&job_store), ids);
        let images = images(&store, &catalog, &jobs, &media, options.rendition_bytes);
        let guard = guard(&store, &options.http, &stop).await;
        let services = Services {
            incidents: incidents(&store, &guard),
            events: events(&store, &jobs, &guard).await,
            drill: None,
            guard: guard.clone(),
            cache: cache(&store, &catalog, &options.cache, &stop),
            sales: Sales::new(store.clone(), catalog.clone(), stock.clone(), clock.clone()),
            store: store.clone(),
            catalog: catalog.clone(),
            stock: stock.clone(),
            images,
            jobs,
            remote_workers: remote_workers(&job_store, &clock, &entropy, &stop),
            auth: auth.await.unwrap(),
            limits: limits.clone(),
            route_limits: options.route_limits,
            prometheus,
            draining: draining.clone(),
            stop: stop.clone(),
            clock,
            entropy,
            adopt_context: None,
        };
        let scheme = if options.http.tls() { "https" } else { "http" };
        let (listener, address) = listen(&options.http, &draining).await;
        let surface = Routers::new(options.http, services, options.metrics_apart).unwrap();
        Self {
            served: Some(tokio::spawn(listener.serve(surface.router, stop.clone()))),
            address,
            client: client().build().unwrap(),
            store,
            catalog,
            keys,
            stock,
            job_store,
            limits,
            guard,
            routes: surface.routes,
            draining,
            stop,
            scheme,
            _home: home,
            _media: media,
        }
    }

    /// Creates an API key with these scopes.
    pub(crate) async fn key(&self, scopes: &[Scope]) -> String {
        let new = NewKey {
            name: "test".to_owned(),
            scopes: scopes.iter().map(ToString::to_string).collect(),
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

    pub(crate) fn url(&self, path: &str) -> String {
        format!("{}://localhost:{}{path}", self.scheme, self.address.port())
    }

    pub(crate) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.client.request(method, self.url(path))
    }

    pub(crate) fn get(&self, path: &str) -> RequestBuilder {
        self.request(Method::GET, path)
    }

    /// Creates a product. Returns the response and the `ETag`.
    pub(crate) async fn product(&self, writer: &str, sku: &str, status: &str) -> (Value, String) {
        let request = self
            .request(Method::POST, "/v1/products")
            .bearer_auth(writer);
        let response = request.json(&product(sku, status)).send().await.unwrap();
        assert_eq!(response.status(), StatusCode::CREATED);
        let tag = response.headers()["etag"].to_str().unwrap().to_owned();
        (response.json().await.unwrap(), tag)
    }
}

/// Server with further state of a test.
pub(crate) trait FromWorld {
    async fn from_world(world: World) -> Self;
}

impl FromWorld for World {
    async fn from_world(world: World) -> Self {
        world
    }
}

/// Starts a server on SQLite or PostgreSQL.
pub(crate) async fn on<F: FromWorld>(on_postgres: bool) -> F {
    let options = Options {
        on_postgres,
        ..Options::default()
    };
    F::from_world(World::with(options).await).await
}

/// Shortcuts for requests that must get a response.
pub(crate) trait Fetch {
    async fn fetch(self) -> Response;
    async fn status(self) -> StatusCode;
    async fn read_json(self) -> Value;
}

impl Fetch for RequestBuilder {
    async fn fetch(self) -> Response {
        self.send().await.unwrap()
    }

    async fn status(self) -> StatusCode {
        self.fetch().await.status()
    }

    async fn read_json(self) -> Value {
        self.fetch().await.json().await.unwrap()
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

/// HTTP client without redirects and proxies.
pub(crate) fn client() -> reqwest::ClientBuilder {
    let _ = rustls::crypto::ring::default_provider().install_default();
    reqwest::Client::builder()
        .timeout(SOON)
        .no_proxy()
        .resolve("localhost", SocketAddr::from(([127, 0, 0, 1], 0)))
        .redirect(reqwest::redirect::Policy::none())
}

/// Request body for a new product.
pub(crate) fn product(sku: &str, status: &str) -> Value {
    json!({
        "sku": sku, "name": format!("Lamp {sku}"), "description": "A lamp.", "category": "lamps",
        "price": {"amount": 4999, "currency": "EUR"}, "attributes": {"color": "moss"}, "status": status,
    })
}

/// Checks that the response is a problem of this type, and returns it.
pub(crate) async fn problem(response: Response, name: &str) -> Value {
    let status = response.status();
    let headers = response.headers().clone();
    let text = response.text().await.unwrap();
    assert_eq!(
        headers["content-type"], "application/problem+json",
        "{status} {text}"
    );
    let problem: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(problem["type"], format!("/problems/{name}"), "{problem}");
    assert_eq!(problem["status"], status.as_u16(), "{problem}");
    assert_eq!(
        problem["instance"],
        headers["x-request-id"].to_str().unwrap(),
        "{problem}"
    );
    assert_eq!(headers["cache-control"], "no-store");
    problem
}

async fn listen(http: &HttpConfig, draining: &Draining) -> (Listener, SocketAddr) {
    let loopback = "127.0.0.1:0".parse().unwrap();
    let listener = Listener::bind(loopback, http).await.unwrap();
    let address = listener.local_addr().unwrap();
    (listener.announce(draining.clone()), address)
}

fn remote_workers(
    job_store: &Arc<dyn JobStore>,
    clock: &Clock,
    entropy: &Entropy,
    stop: &CancellationToken,
) -> RemoteWorkers {
    let config = RemoteConfig {
        max_waiting: 2,
        ..RemoteConfig::default()
    };
    let (job_store, stop) = (Arc::clone(job_store), stop.clone());
    RemoteWorkers::new(job_store, config, clock.clone(), entropy.clone(), stop)
}

fn incidents(store: &Store, guard: &Guard) -> Incidents {
    let ids = Ids::new(Clock::system(), Entropy::system());
    let config = stanchion_incident::InvestigatorConfig::new("stanchion");
    Incidents::new(
        store,
        guard.mitigations.clone(),
        ids,
        Default::default(),
        Default::default(),
        config,
    )
}

fn stock(store: &Store, ids: &Ids, entropy: &Entropy) -> Stock {
    let (clock, config) = (store.clock().clone(), StockConfig::default());
    Stock::new(store, ids.clone(), clock, entropy.clone(), config)
}

async fn events(store: &Store, jobs: &Jobs, guard: &Guard) -> Events {
    let services = stanchion_events::Services {
        store: store.clone(),
        jobs: jobs.clone(),
        mitigations: guard.mitigations.clone(),
        ids: Ids::new(Clock::system(), Entropy::system()),
        entropy: Entropy::system(),
        process: "test".to_owned(),
    };
    Events::open(Default::default(), services).await.unwrap()
}

/// Guard that follows the mitigations until `stop`.
async fn guard(store: &Store, http: &HttpConfig, stop: &CancellationToken) -> Guard {
    let ids = Ids::new(Clock::system(), Entropy::system());
    let config = MitigationsConfig::new(ids.next().to_string());
    let mitigations = Mitigations::open(store, ids, config).await.unwrap();
    let follow = mitigations.clone();
    let follow = async move { follow.follow().await };
    tokio::spawn(stop.clone().run_until_cancelled_owned(follow));
    let config = ShedderConfig {
        max_in_flight: http.max_in_flight,
        ..ShedderConfig::default()
    };
    let shedder = Arc::new(Shedder::new(&config, Clock::system()));
    Guard {
        shedder,
        mitigations,
    }
}

/// Cache that follows the change feed until `stop`.
fn cache(
    store: &Store,
    catalog: &Catalog,
    config: &CatalogCacheConfig,
    stop: &CancellationToken,
) -> CatalogCache {
    let cache = CatalogCache::new(store, catalog.clone(), &Entropy::seeded(1), config);
    let follow = cache.clone();
    let follow = async move { follow.follow().await };
    tokio::spawn(stop.clone().run_until_cancelled_owned(follow));
    cache
}

/// Images in a directory, with one rendition of this size. The file is sparse, so that it can be large.
fn images(
    store: &Store,
    catalog: &Catalog,
    jobs: &Jobs,
    media: &TempDir,
    rendition_bytes: Option<u64>,
) -> Images {
    if let Some(bytes) = rendition_bytes {
        let name = RENDITION.trim_start_matches("/media/");
        let file = std::fs::File::create(media.path().join(name)).unwrap();
        file.set_len(bytes).unwrap();
    }
    let url = format!("file:{}", media.path().display());
    let objects = Objects::open(store, &url, &[]).unwrap();
    let (store, catalog, jobs) = (store.clone(), catalog.clone(), jobs.clone());
    Images::new(store, catalog, jobs, objects, ImageSettings::default())
}

/// Registry with these limits and the stored ones.
async fn limits(store: &Store, clock: Clock, fixed: Vec<Limit>) -> Registry {
    let buckets = Memory::new(MemoryConfig::default(), clock);
    let limiter = Limiter::new(Arc::new(Shadow::new(Arc::new(buckets))));
    let limits = Registry::new(store, limiter, fixed);
    limits.reload().await.unwrap();
    limits
}

async fn database(on_postgres: bool) -> (String, Home) {
    if on_postgres {
        let server = Postgres::shared().await;
        let migrate = |url: String| async move { drop(open(&url).await) };
        let database = server.database("http", migrate).await;
        (database.url().to_owned(), Home::Postgres(database))
    } else {
        let directory = TempDir::new().unwrap();
        (
            format!("sqlite:{}", directory.path().join("shop.db").display()),
            Home::Directory(directory),
        )
    }
}

pub(crate) async fn open(url: &str) -> Store {
    open_with(url, None).await
}

pub(crate) async fn open_with(url: &str, change: Option<fn(&mut StoreConfig)>) -> Store {
    let mut config = StoreConfig::new(url);
    if let Some(change) = change {
        change(&mut config);
    }
    let store = Store::open(config, Clock::system(), Entropy::system())
        .await
        .unwrap();
    store
        .migrate(&[
            stanchion_store::MIGRATIONS,
            stanchion_web::keys::MIGRATIONS,
            stanchion_catalog::MIGRATIONS,
            stanchion_stock::MIGRATIONS,
            stanchion_jobs::MIGRATIONS,
            registry::MIGRATIONS,
            stanchion_guard::MIGRATIONS,
            stanchion_incident::MIGRATIONS,
        ])
        .await
        .unwrap();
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
