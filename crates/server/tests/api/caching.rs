//! The cache under overload and failures, and the headers for browsers and CDNs.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures_util::FutureExt as _;
use reqwest::{RequestBuilder, Response};
use sqlx::{Connection as _, PgConnection};
use stanchion_guard::{Class, ClientId};
use stanchion_shop::{CachePolicy, ShopError};
use stanchion_storefront::{CatalogCache, Freshness, ListKey, Source};
use stanchion_testkit::{Fetch as _, Process, TempDir, eventually, free_port, hold, problem};
use stanchion_web::auth::Scope;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::raw::Raw;
use crate::world::{Options, SOON, World, header, migrated_postgres, product};

const LIST: &str = "/v1/products";
const STRICT: &str = "no-cache, stale-if-error=0";

fn options(change: impl FnOnce(&mut Options)) -> Options {
    let mut options = Options::default();
    change(&mut options);
    options
}

async fn wait_for_hit(request: impl Fn() -> RequestBuilder) {
    let is_hit = || async { header(&request().fetch().await, "cache-status") == "stanchion; hit" };
    eventually("the response is cached", SOON, is_hit).await;
}

fn is_stale(response: &Response) -> bool {
    response.status() == 200
        && header(response, "cache-status").ends_with("detail=stale")
        && response.headers().contains_key("age")
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_load_keeps_its_slot_after_its_client_has_disconnected() {
    let database = migrated_postgres().await;
    let unknown = "/v1/products/01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57";
    for bytes in [1 << 20, 0] {
        let world = World::over(
            database.url(),
            options(|options| options.cache.l1_bytes = bytes),
        )
        .await;
        let mut other = PgConnection::connect(database.url()).await.unwrap();
        let lock = sqlx::raw_sql("BEGIN; LOCK TABLE stanchion_catalog.products");
        lock.execute(&mut other).await.unwrap();
        let running =
            || [Class::Lists, Class::Reads].map(|class| world.guard.shedder.load(class).running);
        let mut clients = Vec::new();
        for path in [LIST, unknown] {
            let mut client = Raw::connect(world.address).await;
            let request = format!("GET {path} HTTP/1.1\r\nhost: shop\r\n\r\n");
            client.send(request).await;
            clients.push(client);
        }
        eventually("the loads run", SOON, || async { running() == [1, 1] }).await;
        drop(clients);
        hold("the queries wait for the lock", Duration::from_millis(100)).await;
        assert_eq!(running(), [1, 1], "{bytes} bytes");
        other.close().await.unwrap();
        eventually("the loads end", SOON, || async { running() == [0, 0] }).await;
    }
}

#[tokio::test]
async fn an_outdated_list_replaces_one_that_is_shed() {
    let world = World::with(options(|options| options.cache.list_ms = 0)).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    wait_for_hit(|| world.visit(LIST)).await;
    world.product(&writer, "NEW", "active").await;
    let mut hanging = Vec::new();
    for client in 0..1_000 {
        let slot = world
            .guard
            .shedder
            .admit(Class::Lists, ClientId::of(client));
        let mut slot = slot.boxed();
        hanging.push(((&mut slot).now_or_never(), slot));
    }
    assert!(is_stale(&world.visit(LIST).fetch().await));
    let strict = world.visit(LIST).header("cache-control", STRICT);
    problem(strict.fetch().await, "overloaded").await;
    problem(
        world.visit("/v1/products?sku=OTHER").fetch().await,
        "overloaded",
    )
    .await;
    drop(hanging);
    let is_current =
        || async { world.visit(LIST).read_json().await["items"][0]["variant"]["sku"] == "NEW" };
    eventually("the list is loaded again", SOON, is_current).await;
}

#[tokio::test]
async fn a_shopper_waits_only_briefly_for_a_slow_list_and_its_load_is_not_wasted() {
    let world = World::with(options(|options| options.cache.list_ms = 0)).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    wait_for_hit(|| world.visit("/v1/categories")).await;
    // A load returns its number when the test lets it end.
    let loads = AtomicU32::new(0);
    let ends = Arc::new(Semaphore::new(1));
    let load = || {
        let number = loads.fetch_add(1, Ordering::SeqCst) + 1;
        let ends = Arc::clone(&ends);
        async move {
            ends.acquire().await.unwrap().forget();
            Ok::<_, ShopError>(number.to_string().into())
        }
    };
    let key = ListKey::Products(Default::default());
    let read = async |freshness| {
        let list = timeout(SOON, world.cache.list(&key, freshness, None, &load)).await;
        list.expect("a response in time").unwrap()
    };
    assert_eq!(read(Freshness::Recent).await.value.json, "1");
    for (sku, freshness) in [("A", Freshness::Recent), ("B", Freshness::LatestOrStale)] {
        world.product(&writer, sku, "active").await;
        let old = read(freshness).await;
        assert!(matches!(old.source, Source::Stale(_)), "{old:?}");
        assert_eq!(old.value.json, "1");
    }
    assert_eq!(loads.load(Ordering::SeqCst), 2, "no edit replaces the load");
    ends.add_permits(1);
    let is_newer = || async { read(Freshness::Recent).await.value.json == "2" };
    eventually("the slow load replaces the old list", SOON, is_newer).await;

    for freshness in [Freshness::Known, Freshness::Latest] {
        world
            .product(&writer, &format!("{freshness:?}"), "active")
            .await;
        let (current, ()) = tokio::join!(read(freshness), async {
            hold("the load is slow", Duration::from_millis(1_200)).await;
            // Detached loads wait, too.
            ends.add_permits(10);
        });
        assert_eq!(current.source, Source::Loaded);
        ends.forget_permits(10);
    }
}

#[tokio::test]
async fn a_caller_is_not_shed_with_the_load_of_another_one() {
    let world = World::start().await;
    wait_for_hit(|| world.visit("/v1/categories")).await;
    let shedder = &world.guard.shedder;
    let mut slots = Vec::new();
    for client in 0..shedder.load(Class::Lists).limit.unwrap() {
        slots.push(
            shedder
                .admit(Class::Lists, ClientId::of(client))
                .await
                .unwrap(),
        );
    }
    let load = || async { Ok::<_, ShopError>("[]".into()) };
    let key = ListKey::Products(Default::default());
    let mut reads = [(); 2].map(|()| {
        world
            .cache
            .list(&key, Freshness::Recent, None, load)
            .boxed()
    });
    for read in &mut reads {
        assert!(read.now_or_never().is_none());
    }
    let [first, second] = reads;
    tokio::time::pause();
    assert!(first.await.is_err(), "the wait for a slot times out");
    tokio::time::resume();
    drop(slots);
    assert_eq!(second.await.unwrap().value.json, "[]");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn stale_results_replace_neither_a_changed_product_nor_the_list_of_a_writer() {
    let database = migrated_postgres().await;
    let world = World::over(database.url(), options(|options| options.cache.list_ms = 0)).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let (lamp, _) = world.product(&writer, "A", "active").await;
    let lamp = format!("{LIST}/{}", lamp["id"].as_str().unwrap());
    wait_for_hit(|| world.visit(&lamp)).await;
    wait_for_hit(|| world.visit(LIST)).await;
    wait_for_hit(|| world.get_as(&writer, LIST)).await;
    CatalogCache::purge(&world.store, None).await.unwrap();
    world.cache.catch_up().await;
    database
        .psql("ALTER TABLE stanchion_catalog.products RENAME TO gone")
        .await;
    for directive in ["max-age=0", "no-cache"] {
        let send = |request: RequestBuilder| request.header("cache-control", directive).fetch();
        assert!(is_stale(&send(world.visit(LIST)).await), "{directive}");
        problem(send(world.visit(&lamp)).await, "internal").await;
        problem(send(world.get_as(&writer, LIST)).await, "internal").await;
    }
}

#[tokio::test]
async fn the_policy_through_loads_every_product_of_an_import() {
    let world = World::with(options(|options| {
        options.cache.policy = CachePolicy::Through;
    }))
    .await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    wait_for_hit(|| world.visit(LIST)).await;
    let lines = (0..500).map(|n| product(&format!("A{n}"), "active").to_string() + "\n");
    let import = world.post_as(&writer, "/v1/catalog/import");
    let import = import.header("content-type", "application/x-ndjson");
    let imported = import.body(lines.collect::<String>()).fetch().await;
    imported.text().await.unwrap();
    let items = world.items("/v1/products?limit=199").await;
    assert_eq!(items.len(), 500);
    for item in items {
        let id = item["id"].as_str().unwrap().parse().unwrap();
        let slug = item["slug"].as_str().unwrap().to_owned();
        let is_cached = || async {
            let found = world.cache.try_product_id(&slug, Freshness::Known);
            found.is_some_and(|found| found.value == Some(id))
                && world.cache.try_product(id, Freshness::Known).is_some()
        };
        eventually("the product is loaded", SOON, is_cached).await;
    }
}

#[tokio::test]
async fn lists_can_be_revalidated_and_are_private_with_credentials() {
    let world = World::with_http(|http| http.product_max_age_seconds = 60).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    for path in [LIST, "/v1/categories", "/v1/products?sku=A"] {
        let first = world.visit(path).fetch().await;
        let again = world
            .visit(path)
            .header("if-none-match", header(&first, "etag"));
        let again = again.fetch().await;
        assert_eq!(again.status(), 304, "{path}");
        for response in [first, again] {
            let caching = header(&response, "cache-control");
            assert_eq!(caching, "public, max-age=60, stale-if-error=300");
            assert_eq!(header(&response, "vary"), "authorization, accept-encoding");
        }
    }
    let old = header(&world.get_as(&writer, LIST).fetch().await, "etag");
    let (lamp, _) = world.product(&writer, "A", "active").await;
    let changed = world.get_as(&writer, LIST).header("if-none-match", old);
    assert_eq!(changed.status().await, 200);
    let lamp = format!("{LIST}/{}", lamp["id"].as_str().unwrap());
    for path in [LIST, &lamp, "/openapi.json", "/problems/not-found"] {
        let caching = header(&world.get_as(&writer, path).fetch().await, "cache-control");
        assert!(caching.starts_with("private, "), "{path}: {caching}");
    }
}

/// Starts nginx with the example configuration in front of a server.
fn nginx(directory: &TempDir, world: &World, port: u16) -> stanchion_testkit::Running {
    let directory = directory.path().display().to_string();
    let example = include_str!("../../../../deploy/nginx/stanchion.conf")
        .replace("/var/cache/nginx", &directory)
        .replace("10.0.0.11:8080", &world.address.to_string())
        .replace("listen 80", &format!("listen 127.0.0.1:{port}"));
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
    let temporary = temporary
        .map(|name| format!("{name}_temp_path {name};"))
        .concat();
    let main = "daemon off; master_process off; pid nginx.pid; events {}";
    let text = format!("{main} http {{ access_log off; {temporary}\n{example} }}");
    std::fs::write(format!("{directory}/nginx.conf"), text).unwrap();
    let arguments = ["-e", "stderr", "-p", &directory, "-c", "nginx.conf"];
    Process::new("nginx").args(arguments).start()
}

#[tokio::test]
#[ignore = "needs nginx"]
async fn nginx_shares_only_public_responses_and_serves_them_during_an_outage() {
    let origins = ["https://a.example", "https://b.example"];
    let mut world = World::with_http(|http| {
        http.product_max_age_seconds = 1;
        http.cors_origins = origins.map(str::to_owned).to_vec();
    })
    .await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    world.product(&writer, "DRAFT", "draft").await;
    for n in 0..6 {
        world.product(&writer, &format!("A{n}"), "active").await;
    }
    let directory = TempDir::new().unwrap();
    let port = free_port();
    let _nginx = nginx(&directory, &world, port);
    let client = world.http.clone();
    let get = || client.get(format!("http://127.0.0.1:{port}{LIST}"));
    let wait_for = async |state: &str, origin: &str, coding: &str| {
        let has_state = || async {
            let request = get()
                .header("origin", origin)
                .header("accept-encoding", coding);
            let Ok(response) = request.send().await else {
                return false;
            };
            assert_eq!(header(&response, "access-control-allow-origin"), origin);
            let is_compressed = response.headers().contains_key("content-encoding");
            assert_eq!(is_compressed, coding == "gzip");
            header(&response, "x-cache") == state
        };
        eventually(state, SOON, has_state).await;
    };
    for coding in ["gzip", "identity"] {
        for origin in origins {
            wait_for("HIT", origin, coding).await;
        }
    }
    for (request, count) in [(get(), 6), (get().bearer_auth(&writer), 7), (get(), 6)] {
        let page = request.read_json().await;
        assert_eq!(page["items"].as_array().unwrap().len(), count);
    }
    for path in ["/metrics", "/metrics?a", "//metrics", "/%6detrics"] {
        let metrics = client.get(format!("http://127.0.0.1:{port}{path}"));
        assert_eq!(metrics.status().await, 404, "{path}");
    }
    wait_for("REVALIDATED", origins[1], "gzip").await;
    world.stop.cancel();
    world.served.take().unwrap().await.unwrap();
    wait_for("STALE", origins[1], "gzip").await;
}
