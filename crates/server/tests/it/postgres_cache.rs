//! Statistics, removal and audit of cached products, and values that servers share.

use std::sync::atomic::{AtomicU32, Ordering};

use reqwest::Method;
use serde_json::json;
use sqlx::{Connection as _, PgConnection};
use stanchion_testkit::{
    Fetch as _, Postgres, PostgresOptions, Process, Redis, RedisOptions, TempDir, assert_contains,
    eventually, free_port,
};

use crate::process::{Arguments as _, DEADLINE, fail, new_key, stanchion, succeed};
use crate::server::{Server, serve};
use crate::site::Site;

async fn cache_status(server: &Server, path: &str) -> String {
    let response = server.visit(path).fetch().await;
    let status = response.headers()["cache-status"].to_str();
    status.expect("a string").to_owned()
}

async fn wait_for_hit(server: &Server, path: &str) {
    let is_hit = || async { cache_status(server, path).await == "stanchion; hit" };
    eventually("the product is cached", DEADLINE, is_hit).await;
}

/// Creates a product and returns its path.
async fn new_product(server: &Server) -> String {
    let created = server.create(&server.key, "MINE-1").await;
    let location = created.headers()["location"].to_str();
    location.expect("a path").to_owned()
}

#[tokio::test]
async fn a_command_shows_the_statistics_and_removes_entries_from_running_servers() {
    let site = Site::on_sqlite().await;
    let process = site.serve();
    let server = Server::with_key(process.env("STANCHION_CACHE__WARM_PRODUCTS", "0")).await;
    let path = new_product(&server).await;
    let id = path.rsplit('/').next().expect("an id");
    for purge in [&["cache", "purge", id][..], &["cache", "purge", "--all"]] {
        wait_for_hit(&server, &path).await;
        succeed(stanchion(site.path()).args(purge)).await;
        let is_removed = || async { cache_status(&server, &path).await == "stanchion; fwd=miss" };
        eventually("the product is removed", DEADLINE, is_removed).await;
    }
    let url = format!("{}/metrics", server.base);
    let anonymous = || stanchion(site.path()).args(["cache", "stats", "--url", &url]);
    assert_contains(&fail(anonymous()).await, "metrics:read");
    let stats = || anonymous().args(["--key", &server.key]);
    let table = succeed(stats()).await;
    let table = table.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_contains(&table, "products 1 entries");
    let json = succeed(stats().arg("--json")).await;
    let json: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert!(
        json["products"]["loads"]["loaded"].as_f64() >= Some(3.0),
        "{json}"
    );
    server.stop().await;
}

/// Changes a product and reads it. Returns whether the first read found it in the cache.
async fn first_read_is_hit(server: &Server, path: &str, name: &str) -> bool {
    let change = server.request(Method::PATCH, path);
    let change = change.header("if-match", "*").json(&json!({"name": name}));
    let changed = change.fetch().await;
    assert_eq!(changed.status(), 200);
    // The server can load the product meanwhile.
    assert_eq!(server.status("/healthz").await, 200);
    let read = server.visit(path).fetch().await;
    let is_hit = read.headers()["cache-status"] == "stanchion; hit";
    let product: serde_json::Value = read.json().await.expect("JSON");
    assert_eq!(product["name"], name);
    is_hit
}

#[tokio::test]
async fn a_changed_product_is_cached_before_its_first_read_only_with_the_policy_through() {
    for policy in ["aside", "through"] {
        let site = Site::on_sqlite().await;
        let process = site.serve();
        let server = Server::with_key(process.env("STANCHION_CACHE__POLICY", policy)).await;
        let path = new_product(&server).await;
        wait_for_hit(&server, &path).await;
        let mut hits = 0;
        let mut reads = 0;
        while hits == 0 && reads < if policy == "through" { 1_000 } else { 10 } {
            let name = format!("Lamp {reads}");
            hits += u32::from(first_read_is_hit(&server, &path, &name).await);
            reads += 1;
        }
        assert_eq!(hits > 0, policy == "through", "{policy}: {reads} reads");
        server.stop().await;
    }
}

#[tokio::test]
async fn popular_products_are_cached_before_the_first_request() {
    let site = Site::on_sqlite().await;
    let key = new_key(stanchion(site.path()), "catalog:write").await;
    let server = Server::start(site.serve()).await.using(&key);
    let path = new_product(&server).await;
    server.stop().await;
    let server = Server::start(site.serve()).await;
    for path in [path.as_str(), "/v1/products/product-mine-1"] {
        assert_eq!(cache_status(&server, path).await, "stanchion; hit");
    }
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_server_starts_although_it_cannot_load_popular_products() {
    let site = Site::on_postgres().await;

    let process = || site.command(&[]);

    let other = PgConnection::connect(site.postgres().url()).await;
    let mut other = other.expect("a session");
    let lock = sqlx::raw_sql("BEGIN; LOCK TABLE stanchion_catalog.products");
    lock.execute(&mut other).await.expect("a lock");
    let server = Server::start(process().serving().with_default_timeouts()).await;
    assert_eq!(server.status("/healthz").await, 200);
    other.close().await.expect("the lock is free");
    server.wait_for_status("/readyz", 200).await;
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_cached_product_that_differs_from_the_database_is_reported() {
    let site = Site::on_postgres().await;

    let process = site.serve();
    let server = Server::with_key(process).await;
    let path = new_product(&server).await;
    let is_cached = || async { cache_status(&server, &path).await == "stanchion; fwd=miss" };
    eventually("the product is loaded", DEADLINE, is_cached).await;
    // Only a bug in the server, or another application, changes a product without the change feed.
    site.postgres()
        .psql("UPDATE stanchion_catalog.products SET version = version + 1")
        .await;
    let is_reported = || async {
        cache_status(&server, &path).await;
        let metrics = server.scrape().await;
        metrics.contains(r#"stanchion_cache_audits_total{outcome="stale"} 1"#)
    };
    eventually("the difference is reported", DEADLINE, is_reported).await;
    let line = "a cached product is older than the database";
    server.running.wait_for_line(line, DEADLINE).await;
    server.stop().await;
}

#[tokio::test]
async fn a_cache_that_is_larger_than_the_memory_is_rejected() {
    let site = Site::on_sqlite().await;
    let bytes = (1_u64 << 40).to_string();
    let process = site.serve().env("STANCHION_CACHE__L1_BYTES", bytes);
    let complaint = fail(process).await;
    assert_contains(&complaint, "`cache.l1_bytes` is 1099511627776");
}

#[tokio::test]
#[ignore = "needs PostgreSQL and Redis"]
async fn servers_share_products_through_redis() {
    let directory = TempDir::new().expect("a directory");
    // Transactions of other tests would delay the use of shared values.
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let redis = Redis::start(RedisOptions::default()).await;
    let with = |process: Process, redis: String| {
        process
            .migrating(postgres.url())
            .env("STANCHION_CACHE__REDIS_URLS", redis)
    };
    let first = Server::with_key(with(serve(directory.path()), redis.url())).await;
    let second = Server::start(with(serve(directory.path()), redis.url())).await;
    let second = second.using(&first.key);
    let number = AtomicU32::new(0);
    let is_shared = || async {
        let sku = format!("MINE-{}", number.fetch_add(1, Ordering::Relaxed));
        let created = first.create(&first.key, &sku).await;
        let path = created.headers()["location"].to_str().expect("a path");
        cache_status(&first, path).await;
        cache_status(&second, path).await == "stanchion; hit; detail=redis"
    };
    eventually("the servers share products", DEADLINE, is_shared).await;
    let metrics = second.scrape().await;
    let hits = r#"stanchion_cache_redis_reads_total{cache="products",outcome="hit"}"#;
    assert_contains(&metrics, hits);

    let check = |redis| {
        with(
            stanchion(directory.path()).args(["serve", "--check"]),
            redis,
        )
    };
    let printed = succeed(check(redis.url())).await;
    assert_contains(&printed, "`maxmemory` is 0");
    let nowhere = format!("redis://127.0.0.1:{}", free_port());
    let printed = succeed(check(nowhere)).await;
    assert_contains(&printed, "the cache's Redis is unreachable");
    first.stop().await;
    second.stop().await;
}
