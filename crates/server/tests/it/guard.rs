//! Mitigations and circuit breakers of the whole server.

use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use reqwest::Method;
use serde_json::json;
use sqlx::{Connection as _, PgConnection};
use stanchion_testkit::{
    Fetch as _, Postgres, PostgresOptions, Process, Redis, RedisOptions, TempDir, assert_contains,
    eventually, hold, patiently,
};

use crate::process::{Arguments as _, DEADLINE, fail, new_key, stanchion, succeed};
use crate::server::{Server, photo, product, serve, status};
use crate::site::Site;

const NO_SEARCH: &str = "start quiet --disable search --reason outage --author Ann --ttl";

fn mitigate(directory: &Path, key: &str, servers: &[Server], line: &str) -> Process {
    let servers = servers.iter().flat_map(|server| ["--server", &server.base]);
    let process = stanchion(directory)
        .env("STANCHION_KEY", key)
        .arg("mitigate");
    process.args(servers).args(line.split(' '))
}

async fn is_search_off(server: &Server) -> bool {
    let search = server.visit("/v1/search?q=a");
    search.read_text().await.contains("switched-off")
}

/// Sends requests until the breaker of a dependency rejects calls.
async fn open_breaker(server: &Server, dependency: &str, path: &str) {
    let metric = format!("stanchion_breaker_rejected_total{{dependency=\"{dependency}\"}} ");
    eventually("the breaker rejects calls", DEADLINE, || async {
        join_all(
            (0..20)
                .map(|n| server.visit(&path.replace('N', &n.to_string())))
                .map(status),
        )
        .await;
        let metrics = server.scrape().await;
        metrics
            .lines()
            .filter_map(|line| line.strip_prefix(&metric))
            .any(|count| count != "0")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn search_is_switched_off_on_two_servers_while_postgres_is_stopped() {
    let home = TempDir::new().expect("a directory");
    let directory = home.path();
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let database = postgres.empty_database().await;
    let on_postgres =
        |process: Process| process.on_database(database.url()).with_default_timeouts();
    succeed(on_postgres(stanchion(directory)).arg("migrate")).await;
    // No server gets a request with this key before the outage.
    let key = new_key(on_postgres(stanchion(directory)), "ops").await;
    let servers = [
        Server::start(on_postgres(serve(directory)).with_metrics_listener()).await,
        Server::start(on_postgres(serve(directory)).with_metrics_listener()).await,
    ];
    for server in &servers {
        server.wait_for_metric("key_find").await;
    }
    let on_both = |line: &str| mitigate(directory, &key, &servers, line);

    postgres.stop().await;
    open_breaker(&servers[0], "database", "/v1/products?sku=N").await;
    hold("the cache of keys expires", Duration::from_secs(1)).await;
    let said = succeed(on_both(NO_SEARCH).arg("10m")).await;
    assert_eq!(said.matches("not stored yet").count(), 2, "{said}");
    assert!(is_search_off(&servers[0]).await && is_search_off(&servers[1]).await);
    succeed(on_both(
        "start short --disable imports --reason test --ttl 1s",
    ))
    .await;
    let is_over = || async { !succeed(on_both("list")).await.contains("short") };
    patiently("the timers end the mitigation", DEADLINE, is_over).await;
    let wrong = format!("{}{}", &key[..27], "A".repeat(43));
    fail(mitigate(directory, &wrong, &servers, "end quiet")).await;

    postgres.start_again().await;
    let is_stored = || async {
        database
            .psql("SELECT count(*) FROM stanchion_guard.entries")
            .await
            .trim()
            == "4"
    };
    patiently("the audit trail is complete", DEADLINE, is_stored).await;
    let history = succeed(on_both("history")).await;
    assert_contains(&history, "quiet: search disabled for 600 s by Ann (outage)");
    let third = Server::start(on_postgres(serve(directory))).await;
    assert!(is_search_off(&third).await);
    succeed(mitigate(directory, &key, &servers[..1], "end quiet")).await;
    for server in servers.iter().chain([&third]) {
        let searches = || async { server.status("/v1/search?q=a").await == 200 };
        patiently("the search is back", DEADLINE, searches).await;
    }

    postgres.pause().await;
    hold("the cache of keys expires", Duration::from_secs(1)).await;
    servers[0].running.sigkill();
    let complaint = fail(on_both(NO_SEARCH).arg("1h")).await;
    assert_contains(&complaint, &servers[0].base);
    assert!(is_search_off(&servers[1]).await);
    postgres.resume().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_mitigation_reaches_all_servers_while_their_pools_are_exhausted() {
    const WAITING: &str = "SELECT count(*) >= 4 FROM pg_stat_activity \
        WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let site = Site::on_postgres().await;
    let start = || {
        // One connection of each pool listens for notifications.
        let process = site.serve().env("STANCHION_DATABASE__MAX_CONNECTIONS", "3");
        let process = process.env("STANCHION_DATABASE__ACQUIRE_TIMEOUT_MS", "3600000");
        let process = process.env("STANCHION_DATABASE__STATEMENT_TIMEOUT_MS", "3600000");
        Server::with_key(process.env("STANCHION_SERVER__REQUEST_TIMEOUT_MS", "3600000"))
    };
    let servers = [start().await, start().await];
    let other = PgConnection::connect(site.postgres().url()).await;
    let mut other = other.expect("a session");
    let lock = sqlx::raw_sql("BEGIN; LOCK TABLE stanchion_stock.stock");
    lock.execute(&mut other).await.expect("a lock");
    for n in 0..40 {
        let read = servers[n % 2].request(Method::GET, &format!("/v1/stock/{n}"));
        tokio::spawn(read.send());
    }
    let is_exhausted = || async { site.postgres().psql(WAITING).await.trim() == "t" };
    eventually("all connections wait", DEADLINE, is_exhausted).await;

    // The server has never seen this key, so that it must query the database.
    let key = new_key(site.command(&[]), "ops").await;
    let run = |n: usize, line: &str| succeed(mitigate(site.path(), &key, &servers[n..=n], line));
    let start = "start calm --limit class:lists --rate 1 --reason pool --ttl 10m";
    assert_contains(&run(0, &format!("{start} --dry-run")).await, "dry run");
    for (line, is_active) in [(start, true), ("end calm", false)] {
        run(0, line).await;
        let has_arrived = || async { run(1, "list").await.contains("calm") == is_active };
        eventually("the other server follows", DEADLINE, has_arrived).await;
    }
    assert_contains(&run(1, "history").await, "calm");
    assert!(is_exhausted().await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disabled_queue_keeps_its_jobs_also_after_a_restart() {
    let site = Site::on_sqlite().await;
    let key = new_key(stanchion(site.path()), "ops").await;
    let first = Server::start(site.serve()).await.using(&key);
    let set = async |server: &Server, enabled: bool| {
        for name in ["queue.mail", "queue.renditions"] {
            server.set_switch(name, enabled).await;
        }
    };
    set(&first, false).await;
    first.stop().await;

    let server = Server::with_key(site.serve()).await;
    let upload = format!("/v1/products/{}/images", server.product("LAMP").await);
    let image = photo(1);
    assert_eq!(
        status(server.request(Method::POST, &upload).body(image)).await,
        202
    );
    let claim = async |queue: &str| {
        let job = json!({"queue": queue, "kind": "greet", "args": {}});
        server.post("/v1/jobs", job).await;
        let claim = json!({"worker": "w", "max": 9, "wait_seconds": 1});
        let claimed = server
            .post(&format!("/v1/queues/{queue}/claim"), claim)
            .await;
        claimed["jobs"].as_array().expect("jobs").len()
    };
    let images = async |filter: &str| {
        let page = server
            .get(&format!("/v1/jobs?queue=renditions{filter}"))
            .await;
        page["items"] != json!([])
    };
    eventually("an image waits", DEADLINE, || images("")).await;
    assert_eq!((claim("mail").await, claim("other").await), (0, 1));
    assert!(!images("&state=running").await && !images("&state=completed").await);
    set(&server, true).await;
    assert_eq!(claim("mail").await, 2);
    eventually("an image is rendered", DEADLINE, || {
        images("&state=completed")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and Redis"]
async fn breakers_open_while_redis_and_the_object_store_hang_and_close_afterwards() {
    let site = Site::on_postgres().await;
    let redis = Redis::start(RedisOptions::default()).await;

    let process = site
        .serve()
        .with_default_timeouts()
        .env("STANCHION_MEDIA__STORE_TIMEOUT_MS", "300");
    let process = process
        .env("STANCHION_LIMITER__ENABLED", "true")
        .env("STANCHION_LIMITER__BACKEND", "redis");
    let process = process
        .env("STANCHION_LIMITER__REDIS_URLS", redis.url())
        .env("STANCHION_LIMITER__LEASES", "false");
    let process = process
        .env("STANCHION_CACHE__REDIS_URLS", redis.url())
        .env("STANCHION_CACHE__TTL_SECONDS", "1");
    let server = Server::start(process.with_metrics_listener()).await;
    // A reader of a named pipe waits like a reader of a lost network file system.
    let image = format!("/media/r-{}.jpg", "0".repeat(64));
    let pipe = site.path().join(format!("stanchion-data{image}"));
    succeed(Process::new("mkfifo").arg(&pipe)).await;
    open_breaker(&server, "image_store", &image).await;
    redis.pause().await;
    for dependency in ["redis", "redis-cache"] {
        open_breaker(&server, dependency, "/v1/products?sku=N").await;
    }
    redis.resume();
    std::fs::remove_file(pipe).expect("a pipe");
    for dependency in ["image_store", "redis", "redis-cache"] {
        let closed =
            format!("stanchion_breakers{{dependency=\"{dependency}\",state=\"closed\"}} 1");
        eventually(&closed, DEADLINE, || async {
            tokio::join!(server.status(&image), server.status("/v1/products"));
            server.scrape().await.contains(&closed)
        })
        .await;
    }
}

#[tokio::test]
async fn commands_obey_read_only() {
    let site = Site::on_sqlite().await;
    let key = new_key(stanchion(site.path()), "ops").await;
    let server = Server::start(site.serve()).await.using(&key);
    let import = || {
        let import = stanchion(site.path()).args(["import", "-"]);
        import.input(product("TENT").to_string().as_bytes())
    };

    server.set_switch("read-only", true).await;
    let complaint = fail(import()).await;
    assert_contains(&complaint, "the switch `read-only`");
    let demo = Server::demo(site.serve()).await;
    assert_eq!(demo.json("/v1/products").await["items"], json!([]));
    server.set_switch("read-only", false).await;
    assert_contains(&succeed(import()).await, "1 created");
}

#[tokio::test]
async fn servers_do_not_wait_for_an_interrupted_import() {
    let site = Site::on_sqlite().await;
    let key = new_key(stanchion(site.path()), "ops").await;
    let server = Server::start(site.serve()).await.using(&key);
    // The input never ends, and has no line.
    let import = stanchion(site.path()).args(["import", "/dev/zero"]).start();
    let change = async || {
        server
            .put("/v1/switches/search", json!({"enabled": true}))
            .await
    };
    let is_known = async || {
        change().await["confirmed_by"]
            .to_string()
            .contains("import")
    };
    eventually("the import confirms switches", DEADLINE, is_known).await;
    import.interrupt();
    assert_eq!(import.wait(DEADLINE).await.code(), Some(130));
    assert_eq!(change().await["unconfirmed"], json!([]));
}
