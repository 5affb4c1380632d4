//! The start of the search index, and its recovery.

use std::fs;
use std::io::{Seek as _, SeekFrom, Write as _};

use reqwest::Method;
use serde_json::json;
use sqlx::{Connection as _, PgConnection};
use stanchion_testkit::{
    Fetch as _, Postgres, PostgresOptions, Process, TempDir, assert_contains, eventually, patiently,
};

use crate::process::{Arguments as _, DEADLINE, import, stanchion, succeed};
use crate::server::{Server, product, serve};
use crate::site::Site;

fn lines(name: &str, count: usize) -> Vec<u8> {
    let line = |number| {
        let mut product = product(&format!("{name}-{number}"));
        product["name"] = name.into();
        product.to_string() + "\n"
    };
    (0..count).map(line).collect::<String>().into_bytes()
}

/// Starts a server, and checks its first search as soon as it has an index. `build` is the reason
/// for a new index.
async fn start(process: Process, (text, total): (&str, u32), build: Option<&str>) -> Server {
    let server = Server::start(process.with_metrics_listener()).await;
    server.wait_for_status("/v1/search", 200).await;
    assert_eq!(
        server.json(&format!("/v1/search?q={text}")).await["total"],
        total
    );
    let metrics = server.scrape().await;
    let reason = metrics
        .split("stanchion_search_builds_total{reason=\"")
        .nth(1);
    assert_eq!(reason.and_then(|rest| rest.split('"').next()), build);
    server
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_index_is_reused_after_a_kill_and_built_again_if_it_cannot_be_trusted() {
    let site = Site::on_sqlite().await;
    let path = site.path();
    let index = site.path().join("stanchion-data/search");
    import(stanchion(path), &lines("Bocaux", 30)).await;
    let server = start(serve(path), ("bocaux", 30), Some("missing")).await;
    import(stanchion(path), &lines("Kettle", 500)).await;
    server.running.sigkill();
    server.running.wait(DEADLINE).await;
    import(stanchion(path), &lines("Kettles", 20)).await;
    start(serve(path), ("kettle", 520), None).await.stop().await;

    let files = fs::read_dir(index.join("index-1"))
        .expect("an index")
        .flatten();
    for file in files.filter(|file| {
        file.path()
            .extension()
            .is_some_and(|extension| extension == "idx")
    }) {
        fs::write(file.path(), "damaged").expect("a file");
    }
    start(serve(path), ("kettle", 520), Some("damage"))
        .await
        .stop()
        .await;

    import(stanchion(path), &lines("Teapot", 5)).await;
    let database = rusqlite::Connection::open(path.join("shop.db")).expect("a database");
    database
        .execute_batch("DELETE FROM stanchion_store_feed")
        .expect("a pruned feed");
    start(serve(path), ("teapot", 5), Some("gap"))
        .await
        .stop()
        .await;

    let french = serve(path).env("STANCHION_CATALOG__LANGUAGE", "fr");
    let server = start(french, ("bocal", 30), Some("missing")).await;
    database
        .execute_batch("UPDATE stanchion_catalog_products SET name = 'Jug'")
        .expect("an edit by hand");
    succeed(stanchion(path).args(["cache", "purge", "--all"])).await;
    let is_found = async || server.json("/v1/search?q=jug").await["total"] == 555;
    patiently(
        "the old index serves until the new one is built",
        DEADLINE,
        is_found,
    )
    .await;
    let names = fs::read_dir(index)
        .expect("a directory")
        .flatten()
        .map(|entry| entry.file_name());
    assert_eq!(
        names.filter(|name| name != "lock").collect::<Vec<_>>(),
        ["index-5"]
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stored_index_learns_of_a_category_that_was_renamed_while_its_server_was_down() {
    let site = Site::on_sqlite().await;
    let path = site.path();
    let other = Server::with_key(serve(path).env("STANCHION_SEARCH__ENABLED", "false")).await;
    other
        .put("/v1/categories/c7", json!({"name": "Seating"}))
        .await;
    let mut sofa = product("SOFA");
    sofa["categories"] = json!(["c7"]);
    other.post("/v1/products", sofa).await;
    start(serve(path), ("seating", 1), Some("missing"))
        .await
        .stop()
        .await;
    other
        .put("/v1/categories/c7", json!({"name": "Lounge"}))
        .await;
    start(serve(path), ("lounge", 1), None).await.stop().await;
    start(serve(path), ("seating", 0), None).await.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stored_index_learns_of_a_rate_that_changed_while_its_server_was_down() {
    let site = Site::on_sqlite().await;
    let path = site.path();
    let other = Server::with_key(serve(path).env("STANCHION_SEARCH__ENABLED", "false")).await;
    let mut sofa = product("SOFA");
    sofa["regular_price"] = 1000.into();
    other.post("/v1/products", sofa).await;
    let market = json!({"currency": "CHF", "status": "public", "rate": "1", "follows_sales": true});
    other.put("/v1/markets/ch", market).await;
    let dearer = "sofa&market=ch&price_min=1100";
    start(serve(path), (dearer, 0), Some("missing"))
        .await
        .stop()
        .await;
    let stored = other.request(Method::GET, "/v1/markets/ch").fetch().await;
    let change = other
        .request(Method::PUT, "/v1/markets/ch")
        .header("if-match", &stored.headers()["etag"])
        .json(&json!({"rate": "1.1"}));
    assert_eq!(change.fetch().await.status(), 200);
    start(serve(path), (dearer, 1), None).await.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_item_fails_its_search_until_the_index_is_rebuilt() {
    let site = Site::on_sqlite().await;
    let path = site.path();
    import(stanchion(path), &lines("Kettle", 3)).await;
    let server = start(serve(path), ("kettle", 3), Some("missing")).await;
    let before = server.json("/v1/search").await;

    let store = fs::read_dir(path.join("stanchion-data/search/index-1"))
        .expect("an index")
        .flatten()
        .map(|file| file.path())
        .find(|file| file.extension() == Some("store".as_ref()))
        .expect("a file with the items");
    let name = br#""Kettle""#;
    let at = fs::read(&store)
        .expect("the items")
        .windows(name.len())
        .position(|bytes| bytes == name)
        .expect("a name");
    // The server has mapped the file, so it sees this change at once.
    let mut file = fs::File::options().write(true).open(store).expect("a file");
    file.seek(SeekFrom::Start(at as u64)).expect("a position");
    file.write_all(b"?").expect("a write");

    server.wait_for_status("/v1/search", 503).await;
    server.logs("a search index query failed").await;
    server.wait_for_status("/v1/search", 200).await;
    assert_eq!(server.json("/v1/search").await, before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_without_a_usable_directory_keeps_its_index_in_memory() {
    let site = Site::on_sqlite().await;
    let path = site.path();
    import(stanchion(path), &lines("Sofa", 3)).await;
    let first = start(serve(path), ("sofa", 3), Some("missing")).await;
    let second = start(serve(path), ("sofa", 3), Some("missing")).await;
    // Not even root can create this directory.
    let third = serve(path).env("STANCHION_SEARCH__DIRECTORY", "shop.db/search");
    let third = start(third, ("sofa", 3), Some("missing")).await;
    for server in [&second, &third] {
        server.logs("the index is kept in memory").await;
    }
    import(stanchion(path), &lines("Sofa", 4)).await;
    for server in [first, second, third] {
        let is_found = async || server.json("/v1/search?q=sofa").await["total"] == 4;
        eventually("the change is found", DEADLINE, is_found).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disabled_search_gets_501_and_the_rest_works() {
    let site = Site::on_sqlite().await;
    import(stanchion(site.path()), &lines("Sofa", 1)).await;
    let server = Server::start(site.serve().env("STANCHION_SEARCH__ENABLED", "false")).await;
    let related = server.json("/v1/products/sofa/related").await;
    assert_eq!(related, json!({"items": []}));
    for path in ["/v1/search", "/v1/search?q=a", "/v1/search?attribute=a:b"] {
        let (status, problem) = server.visit(path).status_and_json().await;
        assert_eq!(
            (status, &problem["type"]),
            (501, &json!("/problems/search-disabled"))
        );
    }
    for path in ["/readyz", "/v1/products"] {
        assert_eq!(server.status(path).await, 200);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_server_waits_for_its_index_only_while_another_server_has_one() {
    let directories = [(); 2].map(|()| TempDir::new().expect("a directory"));
    let database = Postgres::shared().await.empty_database().await;
    let process = |at: usize| {
        let store = format!("file:{}", directories[0].path().join("images").display());
        serve(directories[at].path())
            .migrating(database.url())
            .env("STANCHION_MEDIA__STORE", store)
    };
    let old = Server::with_key(process(0)).await;
    old.product("MUG-1").await;
    old.adjust("MUG-1", 5).await;
    let has_heartbeat = async || {
        !database
            .psql("TABLE stanchion_store.heartbeats")
            .await
            .trim()
            .is_empty()
    };
    eventually(
        "the old server announces its index",
        DEADLINE,
        has_heartbeat,
    )
    .await;
    // A build reads the categories, and a checkout does not.
    let mut other = PgConnection::connect(database.url())
        .await
        .expect("a session");
    let lock = sqlx::raw_sql("BEGIN; LOCK TABLE stanchion_catalog.categories");
    lock.execute(&mut other).await.expect("a lock");

    let new = Server::with_key(process(1)).await;
    let (status, problem) = new.visit("/readyz").status_and_json().await;
    assert_eq!(status, 503);
    assert_contains(&problem.to_string(), "the search index is being built");
    old.running.sigkill();
    new.wait_for_status("/readyz", 200).await;
    new.post(
        "/v1/reservations",
        json!({"lines": [{"sku": "MUG-1", "quantity": 1}]}),
    )
    .await;
    let search = new.visit("/v1/search?q=mug").fetch().await;
    assert!(search.status() == 503 && search.headers().contains_key("retry-after"));

    other.close().await.expect("the lock is free");
    new.wait_for_status("/v1/search?q=mug", 200).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn shoppers_can_search_while_postgres_is_stopped() {
    let directory = TempDir::new().expect("a directory");
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let server = Server::with_key(serve(directory.path()).migrating(postgres.url())).await;
    server.product("MUG-1").await;
    let market = json!({"currency": "CHF", "status": "public", "rate": "1", "follows_sales": true});
    server.put("/v1/markets/ch", market).await;
    assert_eq!(server.get("/v1/search?q=mug").await["total"], 1);
    server
        .put("/v1/locales/fr", json!({"status": "public"}))
        .await;
    assert_eq!(server.get("/v1/search?q=mug&locale=fr").await["total"], 1);
    postgres.stop().await;
    let is_marked = async || {
        let request = server.visit("/v1/search?q=mug&facet=category");
        let response = request.header("cache-control", "no-cache").fetch().await;
        let is_stale = response.headers().contains_key("cache-status");
        assert_eq!(
            response.json::<serde_json::Value>().await.expect("JSON")["total"],
            1
        );
        is_stale
    };
    eventually("the results are marked as stale", DEADLINE, is_marked).await;
    let abroad = server.json("/v1/search?market=ch").await;
    assert_eq!(abroad["items"][0]["variant"]["price"]["currency"], "CHF");
    let french = server.json("/v1/search?q=mug&locale=fr").await;
    assert_eq!(french["items"][0]["locale"], "fr");
    assert_eq!(server.json("/v1/search?q=kayak").await["total"], 0);
    server
        .logs("cannot save the counts of missed searches")
        .await;
    assert_eq!(
        server.call(Method::GET, "/v1/search", &json!(null)).await.0,
        503
    );
    postgres.start_again().await;
    let is_created = async || {
        matches!(
            server.create(&server.key, "MUG-2").await.status().as_u16(),
            201 | 409
        )
    };
    eventually("the database is back", DEADLINE, is_created).await;
    let is_found = async || server.json("/v1/search?q=mug").await["total"] == 2;
    eventually("the index follows again", DEADLINE, is_found).await;
    let is_counted = async || {
        server.json("/v1/search?q=canoe").await;
        let (_, misses) = server
            .call(Method::GET, "/v1/search/misses", &json!(null))
            .await;
        misses["items"][0]["q"] == "canoe"
    };
    eventually("misses are counted again", DEADLINE, is_counted).await;
}

async fn change_french(server: &Server, fields: serde_json::Value) {
    let stored = server.request(Method::GET, "/v1/locales/fr").fetch().await;
    let change = server
        .request(Method::PUT, "/v1/locales/fr")
        .header("if-match", &stored.headers()["etag"])
        .json(&fields);
    assert_eq!(change.fetch().await.status(), 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_locales_index_is_reused_after_a_restart_and_deleted_for_a_draft() {
    let site = Site::on_sqlite().await;
    let path = site.path();
    let other = Server::with_key(serve(path).env("STANCHION_SEARCH__ENABLED", "false")).await;
    other
        .put("/v1/locales/fr", json!({"status": "public"}))
        .await;
    let mut sofa = product("SOFA");
    sofa["attributes"] = json!({"color": "Red"});
    other.post("/v1/products", sofa).await;
    let red = "/v1/search?locale=fr&q=rouge";
    let server = Server::with_key(serve(path)).await;
    assert_eq!(server.get(red).await["total"], 0);
    server.stop().await;

    change_french(
        &other,
        json!({"labels": {"color": {"values": {"red": "Rouge"}}}}),
    )
    .await;
    let server = Server::with_key(serve(path)).await;
    assert_eq!(server.get(red).await["total"], 1);
    assert_contains(
        &server.scrape().await,
        "stanchion_search_indexed_variants{locale=\"fr\"} 1",
    );
    let french = path.join("stanchion-data/search/locale-fr");
    assert!(french.join("index-1").exists(), "it was built again");

    change_french(&other, json!({"status": "draft"})).await;
    eventually("the index is deleted", DEADLINE, async || !french.exists()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_original_answers_for_a_locale_whose_build_delays_no_other() {
    let site = Site::on_postgres().await;

    let server = Server::with_key(site.serve()).await;
    server
        .put("/v1/locales/de", json!({"status": "public"}))
        .await;
    server
        .put("/v1/locales/fr", json!({"status": "draft"}))
        .await;
    let mut jar = product("JAR");
    jar["translations"] = json!({"fr": {"name": "Bocal"}});
    let jar = server.post("/v1/products", jar).await;
    for path in ["/v1/search", "/v1/search?locale=de"] {
        assert_eq!(server.get(path).await["total"], 1);
    }
    // A build reads the synonyms, and a new price does not.
    let mut other = PgConnection::connect(site.postgres().url())
        .await
        .expect("a session");
    let lock = sqlx::raw_sql("BEGIN; LOCK TABLE stanchion_catalog.synonyms");
    lock.execute(&mut other).await.expect("a lock");
    change_french(&server, json!({"status": "public"})).await;

    let path = format!("/v1/products/{}", jar["id"].as_str().expect("an id"));
    let change = server
        .request(Method::PATCH, &path)
        .header("if-match", "*")
        .json(&json!({"regular_price": 7}));
    assert_eq!(change.fetch().await.status(), 200);
    for path in ["/v1/search?price_max=7", "/v1/search?price_max=7&locale=de"] {
        assert_eq!(server.get(path).await["total"], 1);
    }
    assert_eq!(server.status("/readyz").await, 200);
    let french = server
        .visit("/v1/search?price_max=7&locale=fr")
        .fetch()
        .await;
    assert_contains(
        french.headers()["cache-status"].to_str().expect("text"),
        "detail=stale",
    );
    let page: serde_json::Value = french.json().await.expect("JSON");
    assert_eq!(page["items"][0]["name"], "Bocal");
    let is_found = async || server.json("/v1/search?locale=fr&q=bocaux").await["total"] == 1;
    assert!(!is_found().await);

    other.close().await.expect("the lock is free");
    eventually("the French index answers", DEADLINE, is_found).await;
}
