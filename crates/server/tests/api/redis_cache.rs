//! Servers that share products and lists through Redis. Each test has its own PostgreSQL, because
//! values are not shared while transactions of other tests are running.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde_json::{Value, json};
use stanchion_catalog::{Catalog, EditKind, ListQuery, Precondition, Product, ProductEdit};
use stanchion_kernel::{Clock, Entropy, Ids, Uuid};
use stanchion_shop::CacheSection;
use stanchion_stock::{Stock, StockConfig};
use stanchion_store::{Store, StoreConfig};
use stanchion_storefront::{
    CatalogCache, Freshness, ListKey, Redis, RedisAddress, RedisConfig, Source,
};
use stanchion_testkit::{
    Postgres, PostgresOptions, Redis as RedisServer, RedisCluster, RedisOptions, Sentinels,
    SentinelsOptions, eventually,
};
use stanchion_web::{Host, HostConfig};
use tokio::task::JoinSet;

/// Time limit for background work, long enough for a busy machine.
const DEADLINE: Duration = Duration::from_secs(30);

struct Server {
    store: Store,
    catalog: Catalog,
    cache: CatalogCache,
    _follow: JoinSet<()>,
}

impl Server {
    async fn start(url: &str, place: RedisAddress) -> Self {
        let clock = Clock::system();
        let entropy = Entropy::system();
        let store = Store::open(StoreConfig::new(url), clock.clone(), entropy.clone());
        let store = store.await.unwrap();
        let migrations = [
            stanchion_store::MIGRATIONS,
            stanchion_catalog::MIGRATIONS,
            stanchion_stock::MIGRATIONS,
            stanchion_guard::MIGRATIONS,
        ];
        store.migrate(&migrations).await.unwrap();
        store.ready().await.unwrap();
        let ids = Ids::new(clock.clone(), entropy.clone());
        let catalog = Catalog::new(&store, ids.clone());
        let stock = Stock::new(&store, ids, clock, entropy.clone(), StockConfig::default());
        let section = CacheSection::default();
        let redis = Redis::new(config(place)).unwrap();
        let host = Host::open(store.clone(), HostConfig::default(), Default::default());
        let host = host.await.unwrap();
        let cache = CatalogCache::new(
            &host,
            catalog.clone(),
            stock,
            &entropy,
            &section,
            Some(&redis),
        );
        let mut follow = JoinSet::new();
        let followed = cache.clone();
        follow.spawn(async move {
            let Err(error) = followed.follow().await;
            panic!("{error}");
        });
        let server = Self {
            store,
            catalog,
            cache,
            _follow: follow,
        };
        let is_followed =
            || async { server.read(Uuid::nil(), Freshness::Known).await.1 != Source::Bypassed };
        eventually("the feed is followed", DEADLINE, is_followed).await;
        server
    }

    /// Creates a product, or changes the `current` one.
    async fn write(&self, current: Option<&Product>, document: Value) -> Uuid {
        let kind = current.map_or(EditKind::Create, |_| EditKind::Patch);
        let edit = ProductEdit::parse(document, kind).unwrap();
        let now = Clock::system().now();
        let input = edit.apply(current, &Precondition::Any, now).unwrap();
        let write = self.catalog.prepare(current, input).unwrap().unwrap();
        let id = write.id;
        let saved = self.catalog.write(None, Arc::from([write])).await.unwrap();
        assert!(saved[0].is_some());
        self.cache.apply_write(Some(id)).await;
        id
    }

    async fn create(&self) -> Uuid {
        let sku = Uuid::from_bytes(Entropy::system().bytes()).to_string();
        let product = json!({
            "sku": sku, "slug": format!("lamp-{sku}"), "name": "Lamp", "categories": ["lamps"], "status": "active",
            "regular_price": 100, "currency": "EUR",
        });
        self.write(None, product).await
    }

    async fn patch(&self, id: Uuid, patch: Value) {
        let current = self.catalog.product(id).await.unwrap().unwrap();
        self.write(Some(&current), patch).await;
    }

    async fn rename(&self, id: Uuid, name: &str) {
        self.patch(id, json!({"name": name})).await;
    }

    /// The product of a slug, and its source.
    async fn resolve(&self, slug: &str) -> (Option<Uuid>, Source) {
        let slug = slug.to_owned();
        let found = self.cache.product_id(&slug, Freshness::Latest, None);
        let found = found.await.unwrap();
        (found.value, found.source)
    }

    /// JSON document of a product, and its source. The document of a missing product is empty.
    async fn read(&self, id: Uuid, freshness: Freshness) -> (String, Source) {
        let found = self.cache.product(id, freshness, None).await.unwrap();
        let json = found.value.map(|product| product.json.to_vec());
        (
            String::from_utf8(json.unwrap_or_default()).unwrap(),
            found.source,
        )
    }

    async fn list(&self, category: &str) -> Source {
        let query = ListQuery {
            categories: vec![category.to_owned()],
            ..ListQuery::default()
        };
        let load = || async { Ok::<_, stanchion_shop::ShopError>(Bytes::from_static(b"{}")) };
        let key = ListKey::Products(query);
        let list = self.cache.list(&key, Freshness::Latest, None, load);
        list.await.unwrap().source
    }

    /// Source of a product that `from` has created and loaded.
    async fn source_of_new_product(&self, from: &Self) -> Source {
        let id = from.create().await;
        let expected = from.read(id, Freshness::Known).await.0;
        let (json, source) = self.read(id, Freshness::Latest).await;
        assert_eq!(json, expected);
        source
    }

    async fn wait_for_values(&self, from: &Self) {
        let is_shared = || async { self.source_of_new_product(from).await == Source::Shared };
        eventually("the servers share products", DEADLINE, is_shared).await;
    }
}

fn config(place: RedisAddress) -> RedisConfig {
    RedisConfig {
        place,
        prefix: "test".to_owned(),
        format: "1".to_owned(),
        reply_within: Duration::from_millis(200),
    }
}

async fn two_servers(postgres: &Postgres, place: &RedisAddress) -> [Server; 2] {
    let url = postgres.url();
    let servers = [
        Server::start(&url, place.clone()).await,
        Server::start(&url, place.clone()).await,
    ];
    servers[1].wait_for_values(&servers[0]).await;
    servers
}

async fn one_redis() -> (RedisServer, RedisAddress) {
    let redis = RedisServer::start(RedisOptions::default()).await;
    let place = RedisAddress::Single(redis.url());
    (redis, place)
}

/// Waits until a server has stored a new value, and returns its key.
async fn new_key(redis: &RedisServer, known: &mut Vec<String>) -> String {
    let keys = async || {
        let keys = redis.command(&["KEYS", "test:*"]).await;
        let keys = keys.lines().map(str::to_owned);
        keys.filter(|key| !known.contains(key)).collect::<Vec<_>>()
    };
    eventually("a value is stored", DEADLINE, || async {
        !keys().await.is_empty()
    })
    .await;
    let mut new = keys().await;
    known.extend(new.clone());
    assert_eq!(new.len(), 1);
    new.remove(0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn a_new_server_uses_the_values_of_others_until_the_database_is_replaced() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let (_redis, place) = one_redis().await;
    let [a, b] = two_servers(&postgres, &place).await;
    let mut searches = 0..;
    let is_shared = || {
        let search = searches.next().map(|n: u32| n.to_string()).unwrap();
        let a = &a;
        let b = &b;
        async move {
            a.list(&search).await;
            b.list(&search).await == Source::Shared
        }
    };
    eventually("the servers share lists", DEADLINE, is_shared).await;

    let mut old = Vec::new();
    for _ in 0..20 {
        let id = a.create().await;
        a.read(id, Freshness::Known).await;
        old.push(id);
    }
    let new = Server::start(&postgres.url(), place.clone()).await;
    new.wait_for_values(&a).await;
    let (_, source) = new.read(old.remove(0), Freshness::Known).await;
    assert_eq!(source, Source::Shared);

    a.store.renew_incarnation().await.unwrap();
    let after = Server::start(&postgres.url(), place).await;
    after.wait_for_values(&a).await;
    let (_, source) = after.read(old.remove(0), Freshness::Known).await;
    assert_eq!(source, Source::Loaded);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn old_and_damaged_values_are_not_used() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let (redis, place) = one_redis().await;
    let [a, b] = two_servers(&postgres, &place).await;
    redis.command(&["FLUSHALL"]).await;
    let mut keys = Vec::new();
    let other = a.create().await;
    a.read(other, Freshness::Known).await;
    let other = new_key(&redis, &mut keys).await;
    let truncate = "redis.call('SET', KEYS[1], string.sub(redis.call('GET', KEYS[1]), 1, -2))";
    for damage in [
        &["SET", "KEY", "garbage"][..],
        &["SETRANGE", "KEY", "40", "x"],
        &["EVAL", truncate, "1", "KEY"],
        &["COPY", &other, "KEY", "REPLACE"],
        &["DEL", "KEY"],
    ] {
        let id = a.create().await;
        let (expected, _) = a.read(id, Freshness::Known).await;
        let key = new_key(&redis, &mut keys).await;
        let damage = damage.iter().map(|word| match *word {
            "KEY" => key.as_str(),
            word => word,
        });
        redis.command(&damage.collect::<Vec<_>>()).await;
        let found = b.read(id, Freshness::Latest).await;
        assert_eq!(found, (expected, Source::Loaded), "{key}");
    }

    let id = a.create().await;
    a.read(id, Freshness::Known).await;
    let key = new_key(&redis, &mut keys).await;
    redis.command(&["COPY", &key, "old"]).await;
    a.rename(id, "New").await;
    // A replica or a snapshot can have the old value.
    redis.command(&["COPY", "old", &key, "REPLACE"]).await;
    for (server, freshness) in [(&a, Freshness::Known), (&b, Freshness::Latest)] {
        let (json, _) = server.read(id, freshness).await;
        assert!(json.contains("\"New\""), "{json}");
        redis.command(&["COPY", "old", &key, "REPLACE"]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn servers_share_a_slug_until_another_product_takes_it() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let (redis, place) = one_redis().await;
    let [a, b] = two_servers(&postgres, &place).await;
    let is_shared = || async {
        let id = a.create().await;
        let slug = format!("shared-{id}");
        a.patch(id, json!({"slug": slug})).await;
        a.resolve(&slug).await;
        b.resolve(&slug).await == (Some(id), Source::Shared)
    };
    eventually("the servers share slugs", DEADLINE, is_shared).await;

    let first = a.create().await;
    let second = a.create().await;
    a.patch(first, json!({"slug": "desk"})).await;
    redis.command(&["FLUSHALL"]).await;
    assert_eq!(a.resolve("desk").await.0, Some(first));
    let key = new_key(&redis, &mut Vec::new()).await;
    redis.command(&["COPY", &key, "old"]).await;
    a.patch(first, json!({"slug": "table"})).await;
    a.patch(second, json!({"slug": "desk"})).await;
    for server in [&a, &b] {
        redis.command(&["COPY", "old", &key, "REPLACE"]).await;
        assert_eq!(server.resolve("desk").await.0, Some(second));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn the_auditor_evicts_a_product_with_other_content_from_all_servers() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let (_redis, place) = one_redis().await;
    let [a, b] = two_servers(&postgres, &place).await;
    let id = a.create().await;
    a.read(id, Freshness::Known).await;
    b.read(id, Freshness::Latest).await;
    let change = "UPDATE stanchion_catalog.products SET name = 'Manual'";
    postgres.psql(change).await;
    let is_evicted = || async {
        for _ in 0..1_000 {
            a.read(id, Freshness::Known).await;
        }
        // This server has too few reads for an audit of its own.
        b.read(id, Freshness::Known).await.0.contains("Manual")
    };
    eventually("the product is evicted", DEADLINE, is_evicted).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn redis_does_not_undo_a_write_that_the_feed_cannot_deliver() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let (redis, place) = one_redis().await;
    let [a, _b] = two_servers(&postgres, &place).await;
    redis.command(&["FLUSHALL"]).await;
    let id = a.create().await;
    a.read(id, Freshness::Known).await;
    new_key(&redis, &mut Vec::new()).await;
    // Only readers of the feed need this table, so writes still commit.
    let break_feed = "ALTER TABLE stanchion_store.feed_pruned RENAME TO gone";
    postgres.psql(break_feed).await;
    a.rename(id, "New").await;
    let (json, source) = a.read(id, Freshness::Known).await;
    assert!(json.contains("\"New\""), "{source:?}: {json}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn no_read_fails_or_is_outdated_while_redis_is_flushed_paused_or_killed() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let (redis, place) = one_redis().await;
    let [a, b] = two_servers(&postgres, &place).await;
    let id = a.create().await;
    for fault in ["flushed", "paused", "continued", "killed", "started"] {
        match fault {
            "flushed" => drop(redis.command(&["FLUSHALL"]).await),
            "paused" => redis.pause().await,
            "continued" => {
                redis.resume();
                b.wait_for_values(&a).await;
            }
            "killed" => {
                b.wait_for_values(&a).await;
                redis.sigkill();
            }
            _ => {
                redis.start_again().await;
                b.wait_for_values(&a).await;
            }
        }
        for round in 0..20 {
            let name = format!("Lamp {fault} {round}");
            a.rename(id, &name).await;
            for (server, freshness) in [(&a, Freshness::Known), (&b, Freshness::Latest)] {
                let (json, _) = server.read(id, freshness).await;
                assert!(json.contains(&name), "{fault}: {json}");
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn servers_share_values_through_sentinels_after_a_failover() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let primary = RedisServer::start(RedisOptions::default()).await;
    let _replica = RedisServer::start(RedisOptions {
        replica_of: Some(primary.port()),
        ..RedisOptions::default()
    })
    .await;
    primary.wait_for_replicas(1).await;
    let sentinels = Sentinels::start(&primary, SentinelsOptions::default()).await;
    let place = RedisAddress::Sentinel {
        urls: sentinels.urls(),
        name: sentinels.name().to_owned(),
        username: None,
        password: None,
    };
    let [a, b] = two_servers(&postgres, &place).await;
    primary.sigkill();
    sentinels.primary_after(primary.port()).await;
    b.wait_for_values(&a).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn servers_share_values_through_a_cluster() {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let cluster = RedisCluster::start().await;
    let place = RedisAddress::Cluster {
        urls: cluster.urls(),
    };
    let [a, b] = two_servers(&postgres, &place).await;
    cluster.failover(0).await;
    b.wait_for_values(&a).await;
    let one_node = RedisAddress::Single(cluster.nodes()[0].url());
    let error = Redis::check(&config(one_node)).await.unwrap_err();
    assert!(error.to_string().contains("Redis Cluster"), "{error}");
}
