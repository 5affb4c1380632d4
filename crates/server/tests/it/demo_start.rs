use std::collections::HashSet;

use reqwest::Method;
use reqwest::header::{ETAG, IF_NONE_MATCH};
use serde_json::{Value, json};
use stanchion::demo;
use stanchion_media::demo::product_image;
use stanchion_testkit::{Postgres, TempDir, assert_contains, eventually};

use crate::process::{DEADLINE, fail, import, stanchion, succeed};
use crate::server::{Fetch as _, Server, id_of, serve, status};
use crate::site::Site;

const ADDED_FAILURES: &str = "added the demo's dead letter and webhook";

/// Counts the products of the demo, including its bundle.
fn with_bundle() -> usize {
    demo::products(demo::SEED, demo::VARIANTS).count() + 1
}

fn items(page: &Value) -> &[Value] {
    page["items"].as_array().expect("a list")
}

#[tokio::test]
async fn a_demo_start_creates_a_catalog_and_a_key() {
    let directory = TempDir::new().expect("a directory");
    let server = Server::demo(directory.path()).await;
    assert_eq!(
        server.json("/v1/products").await["items"]
            .as_array()
            .map(Vec::len),
        Some(50)
    );
    let categories = server.json("/v1/categories").await;
    let categories = categories["items"].as_array().expect("a list").len();
    assert_eq!(categories, demo::tree().concat().len());
    let fashion = server.json("/v1/products?category=fashion&sort=name").await;
    let mut fashion = fashion["items"].as_array().expect("a list").iter();
    assert!(fashion.any(|item| item["options"][1]["name"] == "Size" && item["variant_count"] == 6));
    server.wait_for_status("/v1/search", 200).await;
    let found = server
        .json("/v1/search?q=saucep&category=kitchen&sort=price&limit=5")
        .await;
    assert_eq!(found["items"].as_array().map(Vec::len), Some(5), "{found}");
    let sale = server.json("/v1/search?category=sale&limit=1").await;
    let reduced = &sale["items"][0]["variant"];
    assert_eq!(
        reduced["lowest_prior_price"]["amount"],
        reduced["regular_price"].as_i64().expect("a price")
    );
    for path in ["/docs", "/openapi.json", "/healthz", "/readyz", "/metrics"] {
        assert!(
            !server.text(path).await.is_empty() || path == "/docs",
            "{path}"
        );
    }

    let orders = server.get("/v1/reservations?state=confirmed").await;
    assert_eq!(
        orders["items"].as_array().map(Vec::len),
        Some(8),
        "{orders}"
    );
    server
        .wait_for_metric("\nstanchion_stock_oldest_unshipped_seconds ")
        .await;

    // The images change the versions of the demo products.
    let path = format!("/v1/products/{}", server.product("MINE-1").await);
    let one = server.anonymous(Method::GET, &path).fetch().await;
    let etag = one.headers()[ETAG].clone();
    assert_eq!(
        status(
            server
                .anonymous(Method::GET, &path)
                .header(IF_NONE_MATCH, etag)
        )
        .await,
        304
    );
    server.stop().await;
}

/// Checks the orders, and that each report has something to show.
async fn assert_has_history(server: &Server) {
    let waiting = server.get("/v1/reservations?state=confirmed").await;
    assert_eq!(items(&waiting).len(), 8, "{waiting}");
    let sales = server
        .until("/v1/reports/sales?days=59", |report| {
            report["pending_orders"] == 0
        })
        .await;
    // In the first hour of a day, that day has no orders yet.
    let mut past_days = items(&sales)[..58].iter();
    assert!(past_days.all(|day| day["sold"] != 0), "{sales}");
    assert!(sales["returned"].as_i64() > Some(0), "{sales}");
    let best = server.get("/v1/reports/best-sellers").await;
    assert!(items(&best).len() >= 20, "{best}");
    // These two need the times on sale, which are traced in the background.
    for path in ["/v1/reports/unsold", "/v1/reports/reorder"] {
        let is_believable = |report: &Value| matches!(report["total"].as_i64(), Some(3..100));
        server.until(path, is_believable).await;
    }
    let value = server.get("/v1/reports/stock-value").await;
    assert!(value["value"].as_f64() > Some(0.0), "{value}");
    assert!(value["skus_without_cost"].as_i64() > Some(0), "{value}");
}

#[tokio::test]
async fn the_demo_has_a_market_a_language_a_category_by_rule_and_sales() {
    let directory = TempDir::new().expect("a directory");
    let server = Server::demo(directory.path()).await;
    assert_has_history(&server).await;

    let missing = "/v1/translations?locale=fr&state=missing&type=product&type=category";
    assert_eq!(server.get(missing).await["items"], json!([]));
    server.wait_for_status("/v1/search", 200).await;
    let french = "/v1/search?locale=fr&market=ca&q=th%C3%A9i%C3%A8re&on_sale=true";
    // Until the French index is built, the original one answers.
    eventually("a French search", DEADLINE, || async {
        let name = server.json(french).await["items"][0]["name"].to_string();
        name.contains("Théière")
    })
    .await;
    let found = server.json(french).await;
    let teapot = &found["items"][0];
    assert_eq!(teapot["variant"]["price"]["currency"], "CAD", "{teapot}");
    let prior = &teapot["variant"]["lowest_prior_price"];
    assert!(prior["amount"].is_i64(), "{teapot}");

    let by_rule = server.json("/v1/search?category=gifts").await;
    assert!(!items(&by_rule).is_empty(), "{by_rule}");
    let assigned = server.json("/v1/products?category=gifts").await;
    assert_eq!(assigned["items"], json!([]));
    server.stop().await;
}

#[tokio::test]
async fn a_restart_completes_the_images_of_all_colors_and_restores_no_deleted_one() {
    let directory = TempDir::new().expect("a directory");
    let jackets = "/v1/products?category=outerwear";
    let counts = |page: &Value| -> Vec<usize> {
        let count = |item: &Value| item["images"].as_array().map_or(0, Vec::len);
        items(page).iter().map(count).collect()
    };
    let first = Server::demo(directory.path()).await;
    let page = first.until(jackets, |page| counts(page)[0] > 0).await;
    assert!(!counts(&page).contains(&1), "a color lacks its image");
    let image = id_of(&page["items"][0]["images"][1]);
    first.delete(&format!("/v1/images/{image}")).await;
    first.stop().await;

    let second = Server::demo(directory.path()).await;
    let is_complete = |page: &Value| counts(page)[1..].iter().all(|count| *count == 2);
    let page = second.until(jackets, is_complete).await;
    assert_eq!(counts(&page)[0], 1);
    second.stop().await;
}

#[tokio::test]
async fn slow_a_restart_repeats_no_order_and_completes_the_failures() {
    let site = Site::new();
    let first = Server::demo(site.path()).await;
    first.logs(ADDED_FAILURES).await;
    first.stop().await;
    let count_movements = || -> i64 {
        let count = "SELECT count(*) FROM stanchion_stock_stock_movements";
        let counted = site.connect().query_row(count, [], |row| row.get(0));
        counted.expect("a count")
    };
    let movements = count_movements();
    // Without its key, the fill counts as interrupted after its last step.
    site.execute("DELETE FROM stanchion_web_keys").await;
    let second = Server::demo(site.path()).await;
    second.logs(ADDED_FAILURES).await;
    assert_eq!(count_movements(), movements);

    // A stop in the middle of the failures leaves the mark, a claimed job, and a webhook with the broken receiver.
    let job = json!({"kind": "invoice.send", "queue": "invoices"});
    second.post("/v1/jobs", job).await;
    let claim = json!({"worker": "demo-mailer", "wait_seconds": 10});
    second.post("/v1/queues/invoices/claim", claim).await;
    let webhook = "/v1/webhooks/erp-demo";
    let url = format!("{}/demo/broken-webhook", second.base);
    let broken = json!({"url": url, "types": ["product.created"]});
    second.put(webhook, broken).await;
    second.stop().await;
    site.execute("UPDATE stanchion_web_keys SET scopes = scopes || ' demo-unfinished'")
        .await;
    let third = Server::demo(site.path()).await;
    third.logs(ADDED_FAILURES).await;
    let jobs = third.get("/v1/jobs?queue=invoices").await;
    let states: Vec<_> = items(&jobs).iter().map(|job| &job["state"]).collect();
    assert_eq!(states.len(), 3, "{jobs}");
    assert_eq!([states[0], states[2]], ["dead", "dead"], "{jobs}");
    let tested = third.post(&format!("{webhook}/test"), json!({})).await;
    assert_eq!(tested["status"], 200, "{tested}");
    third.stop().await;
}

#[tokio::test]
async fn drafts_are_hidden_without_a_key() {
    let directory = TempDir::new().expect("a directory");
    let server = Server::demo(directory.path()).await;
    let path = "/v1/products?status=draft";
    let drafts = server.get(path).await;
    let id = drafts["items"][0]["id"]
        .as_str()
        .expect("a draft")
        .to_owned();
    assert_eq!(server.status(&format!("/v1/products/{id}")).await, 404);
    server.stop().await;
}

#[tokio::test]
async fn the_first_page_shows_different_images_that_delay_no_upload() {
    let directory = TempDir::new().expect("a directory");
    let server = Server::demo(directory.path()).await;
    let upload = format!("/v1/products/{}/images", server.product("MINE-1").await);
    let upload = server
        .request(Method::POST, &upload)
        .body(product_image(1).expect("an image"));
    assert_eq!(status(upload).await, 202);
    let url = |item: &Value| {
        item["images"][0]["renditions"][0]["url"]
            .as_str()
            .map(str::to_owned)
    };
    let urls = |page: &Value| -> HashSet<_> {
        page["items"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(url)
            .collect()
    };
    server.wait_for_status("/v1/search", 200).await;
    let page = server
        .until("/v1/search?limit=24", |page| urls(page).len() == 24)
        .await;
    assert_contains(&page.to_string(), "knitwear");
    let shows_its_color = |item: &Value| {
        item["images"][1].is_object()
            && item["variant"]["image_ids"] == json!([item["images"][0]["id"]])
    };
    server
        .until("/v1/search?category=shirts", |page| {
            let mut items = page["items"].as_array().into_iter().flatten();
            items.any(shows_its_color)
        })
        .await;
    for url in urls(&page) {
        assert_eq!(server.status(&url).await, 200);
    }
    let jobs = server.get("/v1/jobs?queue=renditions").await;
    let jobs = jobs["items"].as_array().expect("a list");
    assert!(
        jobs.iter()
            .all(|job| job["args"]["image"] == jobs[0]["args"]["image"]),
        "only the upload has jobs: {jobs:?}"
    );
    server.stop().await;
}

#[tokio::test]
async fn the_demo_key_and_its_descendants_work_only_in_their_own_process() {
    let directory = TempDir::new().expect("a directory");
    let demo = Server::demo(directory.path()).await;
    assert_contains(
        &demo.logs("  console ").await,
        &format!("{}/#key={}", demo.base, demo.key),
    );
    let child = demo
        .post("/v1/keys", json!({"name": "child", "scopes": ["ops"]}))
        .await;
    // The demo still runs, so that nothing has been revoked, as after a crash.
    let other = Server::with_key(serve(directory.path())).await;
    for key in [&demo.key, child["key"].as_str().expect("a key")] {
        assert_eq!(status(demo.with(key, Method::GET, "/v1/keys")).await, 200);
        assert_eq!(status(other.with(key, Method::GET, "/v1/keys")).await, 401);
    }
    assert_eq!(
        status(demo.with(&other.key, Method::GET, "/v1/keys")).await,
        200
    );
    demo.stop().await;
    let keys = other.get("/v1/keys").await;
    let keys = keys["items"].as_array().expect("a list").iter();
    assert_eq!(keys.filter(|key| key["revoked_at"].is_string()).count(), 2);
    assert_eq!(status(other.request(Method::GET, "/v1/drill")).await, 404);
}

#[tokio::test]
async fn a_drill_keeps_its_traffic_when_the_fault_changes() {
    let directory = TempDir::new().expect("a directory");
    let server = Server::demo(directory.path()).await;
    let idle = json!({"fault": "no-fault", "started_at": null, "fault_starts_at": null});
    assert_eq!(server.get("/v1/drill").await, idle);
    let mut starts = HashSet::new();
    for fault in ["slow-statement", "lock-pile-up"] {
        server.put("/v1/drill", json!({"fault": fault})).await;
        let drill = server.get("/v1/drill").await;
        assert_eq!(drill["fault"], fault);
        starts.insert(
            drill["fault_starts_at"]
                .as_str()
                .expect("a time")
                .to_owned(),
        );
        let before = server.get("/v1/jobs?queue=drill").await["items"][0]["id"].clone();
        server
            .until("/v1/jobs?queue=drill", |jobs| {
                jobs["items"][0]["id"] != before
            })
            .await;
    }
    assert_eq!(starts.len(), 1, "the baseline does not begin again");
    assert_eq!(
        server
            .get("/v1/keys")
            .await
            .to_string()
            .matches("drill shop")
            .count(),
        1
    );
}

#[tokio::test]
async fn a_second_demo_start_reuses_the_data_and_replaces_the_key() {
    let directory = TempDir::new().expect("a directory");
    let first = Server::demo(directory.path()).await;
    assert_eq!(first.create(&first.key, "MINE-1").await.status(), 201);
    let dead = "/v1/jobs?state=dead";
    let log = "/v1/webhooks/erp-demo/attempts";
    first.logs(ADDED_FAILURES).await;
    let has_tests = |log: &Value| log.to_string().matches("webhook.test").count() == 2;
    let attempts = first.until(log, has_tests).await.to_string();
    assert_contains(&attempts, "invalid signature");
    assert_contains(&attempts, "received");
    first.until(dead, |page| page["items"][0].is_object()).await;
    let victim = first.json("/v1/products?sort=name&limit=1").await["items"][0].clone();
    let path = format!("/v1/products/{}", victim["id"].as_str().expect("an id"));
    first.delete(&path).await;
    first.stop().await;

    let second = Server::demo(directory.path()).await;
    assert_ne!(first.key, second.key);
    assert_eq!(
        status(second.with(&first.key, Method::GET, "/v1/keys")).await,
        401
    );
    assert_eq!(status(second.request(Method::GET, "/v1/keys")).await, 200);
    let jobs = second.get("/v1/jobs?queue=invoices").await;
    assert_eq!(jobs["items"].as_array().map(Vec::len), Some(1));
    assert!(has_tests(&second.get(log).await));
    let keys = second.get("/v1/keys").await.to_string();
    assert!(!keys.contains("demo-unfinished"), "{keys}");
    second.stop().await;
    let exported = succeed(stanchion(directory.path()).arg("export")).await;
    assert_eq!(
        exported.lines().count(),
        with_bundle(),
        "one was added and one deleted"
    );
    assert!(exported.contains("\"MINE-1\""));
}

#[tokio::test]
async fn a_demo_start_refuses_a_catalog_with_other_products() {
    let directory = TempDir::new().expect("a directory");
    let line = crate::server::product("KIT-000001").to_string();
    import(stanchion(directory.path()), line.as_bytes()).await;
    let lookalike = ["key", "create", "--name", "demo admin", "--scopes", "ops"];
    succeed(stanchion(directory.path()).args(lookalike)).await;
    let complaint = fail(serve(directory.path()).arg("--demo")).await;
    assert_contains(&complaint, "was not created as a demo");
    let exported = succeed(stanchion(directory.path()).arg("export")).await;
    assert_eq!(exported.lines().count(), 1);
}

#[tokio::test]
async fn a_demo_start_continues_an_interrupted_fill() {
    let directory = TempDir::new().expect("a directory");
    let mut lines = Vec::new();
    for product in demo::products(demo::SEED, 720) {
        serde_json::to_writer(&mut lines, &product).expect("JSON");
        lines.push(b'\n');
    }
    import(stanchion(directory.path()), &lines).await;
    Server::demo(directory.path()).await.stop().await;
    let exported = succeed(stanchion(directory.path()).arg("export")).await;
    assert_eq!(exported.lines().count(), with_bundle());
}

#[tokio::test]
async fn a_demo_start_keeps_the_currency_of_the_shop() {
    let directory = TempDir::new().expect("a directory");
    let mut first = demo::products(demo::SEED, 1).next().expect("a product");
    first.currency = "USD";
    let line = serde_json::to_vec(&first).expect("JSON");
    import(stanchion(directory.path()), &line).await;
    Server::demo(directory.path()).await.stop().await;
    let exported = succeed(stanchion(directory.path()).arg("export")).await;
    assert_eq!(
        exported.matches(r#""currency":"USD""#).count(),
        with_bundle()
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_demo_runs_on_postgres() {
    let directory = TempDir::new().expect("a directory");
    let database = Postgres::shared().await.empty_database().await;
    let process = || serve(directory.path()).env("STANCHION_DATABASE__URL", database.url());
    let complaint = fail(process().arg("--demo")).await;
    assert_contains(&complaint, "run `stanchion migrate`");
    let migrating = process()
        .arg("--demo")
        .env("STANCHION_DATABASE__AUTO_MIGRATE", "true");
    let server = Server::start_demo(migrating).await;
    assert_has_history(&server).await;
    server.logs(ADDED_FAILURES).await;
    assert_eq!(server.create(&server.key, "MINE-1").await.status(), 201);
    server.wait_for_status("/v1/search", 200).await;
    let found = server.json("/v1/search?q=teap").await;
    assert!(
        !found["items"].as_array().expect("a list").is_empty(),
        "{found}"
    );
    server.stop().await;
}
