//! Commands that only read work on a read-only database, and servers and workers start on a
//! standby.

use std::fs::{Permissions, set_permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use reqwest::Method;
use serde_json::json;
use stanchion_testkit::{
    Fetch as _, PgBouncer, Postgres, PostgresOptions, PostgresPair, Process, Proxy, TempDir,
    assert_contains, assert_lacks, eventually, free_port, http_client, id_of,
};

use crate::permissions::with_permissions;
use crate::process::{
    Arguments as _, DEADLINE, fail, finish, new_key, stanchion, succeed, terminate,
};
use crate::server::{Server, product, status};
use crate::site::Site;
use crate::webhook::Webhook;

/// Creates a product and a key.
async fn fill(process: impl Fn() -> Process) {
    let import = process().args(["import", "-"]);
    succeed(import.input(product("TENT").to_string().as_bytes())).await;
    new_key(process(), "catalog:read").await;
}

/// Runs all commands that read a database. `directory` is for the images and the backup.
async fn assert_readable(process: impl Fn() -> Process, directory: &Path) {
    let media = format!("file:{}", directory.join("media").display());
    let backup = directory.join("backup").display().to_string();
    for (command, expected) in [
        (&["export"][..], "\"TENT\""),
        (&["audit"], "the ledger is consistent"),
        (&["key", "list"], "catalog:read"),
        (&["jobs", "list"], ""),
        (&["backup", &backup], "0 missing"),
        (&["restore", "--check", &backup], "0 missing"),
    ] {
        let process = process().env("STANCHION_MEDIA__STORE", &media);
        let (status, ended) = finish(process.args(command)).await;
        let log = ended.stderr();
        assert!(status.success() && !log.contains("ERROR"), "{log}");
        assert_contains(&ended.stdout(), expected);
    }
    let refused = fail(process().args(["backup", "--record", &backup])).await;
    assert_contains(&refused, "read-only");
    let restored = || stanchion(directory).env("STANCHION_MEDIA__STORE", &media);
    succeed(restored().args(["restore", &backup])).await;
    let exported = succeed(restored().arg("export")).await;
    assert_contains(&exported, "\"TENT\"");
}

#[tokio::test]
async fn a_sqlite_file_in_a_read_only_directory_can_be_read() {
    let site = Site::on_sqlite().await;
    let other = TempDir::new().expect("a directory");
    fill(|| stanchion(site.path())).await;
    let set_mode = |mode| set_permissions(site.path(), Permissions::from_mode(mode));
    set_mode(0o555).expect("our own directory");
    let process = || with_permissions(site.path());
    assert_readable(process, other.path()).await;
    let check = fail(process().args(["serve", "--check"])).await;
    set_mode(0o755).expect("our own directory");
    assert_contains(&check, "the database is read-only");
}

#[tokio::test]
async fn a_directory_that_cannot_be_written_is_reported_before_the_first_upload() {
    let site = Site::on_sqlite().await;
    let locked = site.path().join("locked");
    std::fs::create_dir(&locked).expect("a directory");
    set_permissions(&locked, Permissions::from_mode(0o555)).expect("our own directory");
    let process = || with_permissions(site.path());
    let check = ["serve", "--check"];
    for command in [&check[..], &["serve", "--listen", "127.0.0.1:0"], &["work"]] {
        let complaint = fail(process().env("TMPDIR", &locked).args(command)).await;
        assert_contains(&complaint, "or set `media.directory`");
    }
    for (name, value) in [
        ("STANCHION_DATABASE__URL", "sqlite:locked/new/shop.db"),
        ("STANCHION_MEDIA__STORE", "file:locked/new"),
    ] {
        let complaint = fail(process().env(name, value).args(check)).await;
        assert_contains(&complaint, "directory, ./locked/new");
    }
}

/// Restarts a primary as a standby.
async fn demote(postgres: &Postgres) {
    let signal = postgres.directory().join("data/standby.signal");
    let signal = format!("COPY (SELECT) TO '{}'", signal.display());
    postgres.psql(&signal).await;
    postgres.stop().await;
    postgres.start_again().await;
    assert_eq!(postgres.psql("SELECT pg_is_in_recovery()").await, "t");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_standby_of_postgres_can_be_read() {
    let other = TempDir::new().expect("a directory");
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let url = postgres.url();
    let process = || stanchion(other.path()).on_database(&url);
    succeed(process().arg("migrate")).await;
    fill(process).await;
    demote(&postgres).await;
    assert_readable(process, other.path()).await;
    let migrating = process().env("STANCHION_DATABASE__AUTO_MIGRATE", "true");
    succeed(migrating.arg("export")).await;
    let checked = succeed(process().args(["serve", "--check"])).await;
    assert_contains(&checked, "the database is read-only");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_server_and_a_worker_start_on_a_standby_and_take_up_their_work_after_its_promotion() {
    let site = Site::new();
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let old_hook = Webhook::start().await;
    let new_hook = Webhook::start().await;
    let config = old_hook.section("old", "*");
    let process = site.configured(&config).migrating(postgres.url());
    let first = Server::with_key(process.serving()).await;
    first.product("TENT").await;
    first.adjust("TENT", 1).await;
    first.stop().await;
    // The search index on disk lacks this product.
    let import = stanchion(site.path()).on_database(postgres.url());
    let lamp = product("LAMP").to_string();
    succeed(import.args(["import", "-"]).input(lamp.as_bytes())).await;
    demote(&postgres).await;

    // The primary is gone, and neither the new webhook nor the new limit can be stored.
    let hosts = format!("127.0.0.1:{},127.0.0.1:{}", free_port(), postgres.port());
    let url = format!("postgres://postgres@{hosts}/postgres");
    let limit = "[[limiter.limits]]\nname = 'new'\nrate = '1000/s'\nburst = 1000\nper = 'check'\n";
    let config = config + &new_hook.section("new", "*") + limit;
    let process = site.configured(&config).migrating(url);
    let work = ["work", "--metrics-listen", "127.0.0.1:0"];
    let worker = process.without_args().args(work).start();
    let server = Server::start(process.serving()).await.using(&first.key);
    serves_only_reads(&server).await;
    let metrics = worker.wait_for_line("metrics    http", DEADLINE).await;
    let metrics = metrics.rsplit(' ').next().expect("a URL");
    let probe = metrics.replace("/metrics", "/readyz");
    let worker_status = async || status(http_client().get(&probe)).await;
    assert_eq!(worker_status().await, 503);

    postgres.psql("SELECT pg_promote()").await;
    for hook in [&old_hook, &new_hook] {
        let has_gap = async || {
            hook.accepted()
                .iter()
                .any(|event| event["type"] == "feed.gap")
        };
        eventually("the webhook reports a gap", DEADLINE, has_gap).await;
    }
    let is_ready = async || worker_status().await == 200;
    eventually("the worker is ready", DEADLINE, is_ready).await;
    takes_up_its_work(&server, [&old_hook, &new_hook]).await;
    server.stop().await;
    terminate(&worker).await;
    for log in [server.running.stderr(), worker.stderr()] {
        assert_lacks(&log, "will restart");
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn a_standby_that_lags_refuses_no_write_for_good() {
    let site = Site::new();
    let pair = PostgresPair::asynchronous().await;
    let serve = || stanchion(site.path()).without_search().serving();
    let first = Server::with_key(serve().migrating(pair.primary.url())).await;
    first.product("TENT").await;
    first.adjust("TENT", 1).await;
    let address = Proxy::start(("127.0.0.1", pair.primary.port()));
    let pooler = PgBouncer::in_front_of(address.addr().port(), 8).await;
    let url = format!("postgres://postgres@127.0.0.1:{}/postgres", pooler.port());
    let pooled = serve()
        .on_database(url)
        .env("STANCHION_DATABASE__POOLER", "transaction");
    let pooled = Server::start(pooled).await.using(&first.key);

    pair.isolate_standby().await;
    let cart = json!({"lines": [{"sku": "TENT", "quantity": 1}]});
    let cart = first.post("/v1/reservations", cart).await;
    let cart = format!("/v1/reservations/{}", id_of(&cart));
    first.product("LAMP").await;
    let job = json!({"kind": "mail", "queue": "mail"});
    let job = first.post("/v1/jobs", job).await;
    let new_key = new_key(
        serve().without_args().on_database(pair.primary.url()),
        "stock:write",
    )
    .await;
    first.stop().await;
    let direct = Server::start(serve().on_database(pair.standby.url())).await;
    let direct = direct.using(&first.key);
    // This server has started on the primary, and keeps its connections to the pooler.
    address.redirect(pair.standby.port());
    let disconnect = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity \
        WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
    pair.primary.psql(disconnect).await;

    for server in [&pooled, &direct] {
        let lacks_cart = async || status(server.request(Method::GET, &cart)).await == 404;
        eventually("the server reads the standby", DEADLINE, lacks_cart).await;
        for (path, body) in [
            (format!("{cart}/confirm"), json!({})),
            (format!("{cart}/fulfill"), json!({})),
            (format!("{cart}/release"), json!({})),
            (format!("{cart}/expire"), json!({})),
            ("/v1/stock/LAMP/adjustments".to_owned(), json!({"delta": 1})),
            ("/v1/jobs/cancel".to_owned(), json!({"ids": [job["id"]]})),
        ] {
            for key in [&first.key, &new_key] {
                let mut request = server.post_as(key, &path).json(&body);
                if path.ends_with("fulfill") {
                    request = request.header("idempotency-key", "parcel");
                }
                let (status, problem) = request.status_and_json().await;
                assert_eq!(status, 503, "{path}: {problem}");
            }
        }
        let counts = server.request(Method::POST, "/v1/stock-counts");
        let counts = counts.header("content-type", "application/x-ndjson");
        let report = counts
            .body(r#"{"sku": "LAMP", "on_hand": 1}"#)
            .fetch()
            .await;
        assert_contains(
            &report.text().await.expect("a body"),
            "the database is read-only",
        );
    }

    let cancel = site.command(&["jobs", "cancel", id_of(&job)]);
    let complaint = fail(cancel.on_database(pair.standby.url())).await;
    assert_contains(&complaint, "the database is read-only");

    // The promotion loses the cart, which is final.
    pair.switch_over().await;
    let confirm = format!("{cart}/confirm");
    for server in [&pooled, &direct] {
        let is_lost = async || server.call(Method::POST, &confirm, &json!({})).await.0 == 404;
        eventually("the primary refuses the payment", DEADLINE, is_lost).await;
        server.stop().await;
    }
}

async fn serves_only_reads(server: &Server) {
    server.wait_for_status("/readyz", 200).await;
    for path in [
        "/v1/products",
        "/v1/search?q=lamp",
        "/v1/products/product-lamp",
        "/v1/variants?sku=LAMP",
    ] {
        assert_contains(&server.text(path).await, "\"LAMP\"");
    }
    assert_eq!(server.get("/v1/stock/TENT").await["on_hand"], 1);
    let reservation = json!({"lines": [{"sku": "TENT", "quantity": 1}]});
    for (path, body) in [
        ("/v1/products", product("DESK")),
        ("/v1/reservations", reservation),
        ("/v1/jobs", json!({"kind": "mail", "queue": "mail"})),
    ] {
        let (status, problem) = server.call(Method::POST, path, &body).await;
        assert_eq!(status, 503, "{path}: {problem}");
        assert_contains(&problem.to_string(), "the database is read-only");
    }
}

/// Checks writes, the search index, the cache, webhooks and the expiry of reservations.
async fn takes_up_its_work(server: &Server, hooks: [&Webhook; 2]) {
    let id = server.product("DESK").await;
    let is_found = || async { server.text("/v1/search?q=desk").await.contains(&id) };
    eventually("the search finds the product", DEADLINE, is_found).await;
    let is_cached = || async {
        let response = server.visit("/v1/products").fetch().await;
        response.headers()["cache-status"] == "stanchion; hit"
    };
    eventually("the cache works", DEADLINE, is_cached).await;
    let reservation = json!({"lines": [{"sku": "TENT", "quantity": 1}], "ttl_seconds": 1});
    let reservation = server.post("/v1/reservations", reservation).await;
    for hook in hooks {
        hook.event("reservation.expired", id_of(&reservation)).await;
    }
}
