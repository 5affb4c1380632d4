//! `serve --demo`. Filling the catalog and drawing its images is expensive, so each test does only
//! the part that it is about.

use std::collections::HashSet;

use reqwest::Method;
use reqwest::header::{ETAG, IF_NONE_MATCH};
use serde_json::{Value, json};
use stanchion::demo::{self, Product};
use stanchion_media::demo::product_image;
use stanchion_testkit::{
    Fetch as _, Process, SqliteFile, assert_contains, id_of, patiently, small_or_large,
};

use crate::process::{Arguments as _, DEADLINE, fail, import, new_key, succeed};
use crate::server::{Server, product_lines, status};
use crate::site::Site;

const ADDED_FAILURES: &str = "added the demo's job and webhook";

/// Counts the products of the demo, including its bundle.
fn with_bundle() -> usize {
    demo::products(demo::SEED, demo::VARIANTS).count() + 1
}

fn items(page: &Value) -> &[Value] {
    page["items"].as_array().expect("a list")
}

/// With this setting, the server rejects the demo's first image and then draws no others.
const NO_IMAGES: (&str, &str) = ("STANCHION_MEDIA__MAX_PIXELS", "1");

/// Starts a whole demo. Only the large form draws its images, which takes much longer than the
/// rest.
async fn start_whole(process: Process) -> Server {
    Server::demo(process.envs(small_or_large(Some(NO_IMAGES), None))).await
}

/// Starts a demo that draws no images and builds no search index.
pub(crate) async fn start_lean(process: Process) -> Server {
    Server::demo(process.envs([NO_IMAGES, ("STANCHION_SEARCH__ENABLED", "false")])).await
}

/// Returns a site with a copy of a demo's database, which has everything but the images.
pub(crate) async fn filled_demo() -> Site {
    let fill = async |url| {
        let site = Site::new();
        let server = start_lean(site.serve().on_database(url)).await;
        server.logs(ADDED_FAILURES).await;
        server.stop().await;
    };
    let site = Site::with_copy_of(&SqliteFile::copy_of("demo", fill).await);
    succeed(site.command(&["events", "resume"])).await;
    site
}

/// Returns a site on which a demo adds no products, because it finds the key of an earlier demo.
pub(crate) async fn empty_demo() -> Site {
    let site = Site::on_sqlite().await;
    new_key(site.command(&[]), "ops").await;
    site.execute("UPDATE stanchion_web.keys SET scopes = scopes || ' demo'")
        .await;
    site
}

async fn import_demo_products(site: &Site, products: &[Product]) {
    let line = |product| json!(product).to_string() + "\n";
    let lines: String = products.iter().map(line).collect();
    import(site.command(&[]), lines.as_bytes()).await;
}

#[tokio::test]
async fn a_demo_start_creates_a_catalog_and_a_key() {
    let site = Site::new();
    let server = start_whole(site.serve()).await;
    the_demo_has_a_market_a_language_a_category_by_rule_and_sales(&server).await;
    drafts_are_hidden_without_a_key(&server).await;
    // This part comes last, because it adds a product.
    the_catalog_has_categories_variants_sales_and_orders(&server).await;
    server.stop().await;
}

async fn the_catalog_has_categories_variants_sales_and_orders(server: &Server) {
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
    for path in ["/docs", "/openapi.json", "/healthz", "/readyz"] {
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
    let one = server.visit(&path).fetch().await;
    let etag = one.headers()[ETAG].clone();
    assert_eq!(
        status(server.visit(&path).header(IF_NONE_MATCH, etag)).await,
        304
    );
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

async fn the_demo_has_a_market_a_language_a_category_by_rule_and_sales(server: &Server) {
    assert_has_history(server).await;

    let actions = server.get("/v1/actions?author=command:demo").await;
    let kinds: Vec<_> = items(&actions)
        .iter()
        .map(|action| &action["kind"])
        .collect();
    assert_eq!(kinds, ["edit", "edit", "import"], "{actions}");

    // Only the drafts lack a French name and description.
    let drafts = demo::products(demo::SEED, demo::VARIANTS)
        .filter(|product| product.status == demo::Status::Draft);
    let texts = "/v1/translations?locale=fr&count=true&type=product&type=category";
    assert_eq!(
        server.get(texts).await["counts"]["missing"],
        2 * drafts.count()
    );
    server.wait_for_status("/v1/search", 200).await;
    let french = "/v1/search?locale=fr&market=ca&q=th%C3%A9i%C3%A8re&on_sale=true";
    // Until the French index is built, the original one answers.
    patiently("a French search", DEADLINE, || async {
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
}

#[tokio::test]
async fn a_restart_completes_the_images_of_all_colors_and_restores_no_deleted_one() {
    // The whole demo has so many images that a stop interrupts them. Otherwise two jackets are
    // added during the stop.
    let is_whole_demo = small_or_large(false, true);
    let jackets: Vec<_> = demo::products(demo::SEED, demo::VARIANTS)
        .filter(|product| product.category() == "outerwear")
        .collect();
    let site = if is_whole_demo {
        Site::new()
    } else {
        let site = empty_demo().await;
        import_demo_products(&site, &jackets[..2]).await;
        site
    };
    let path = "/v1/products?category=outerwear";
    let count = |jacket: &Value| jacket["images"].as_array().map_or(0, Vec::len);
    let first = Server::demo(site.serve()).await;
    let page = first.until(path, |page| count(&page["items"][0]) > 0).await;
    assert!(
        items(&page).iter().all(|jacket| count(jacket) != 1),
        "a color lacks its image"
    );
    let edited = &page["items"][0];
    let image = id_of(&edited["images"][1]);
    first.delete(&format!("/v1/images/{image}")).await;
    first.stop().await;
    if !is_whole_demo {
        import_demo_products(&site, &jackets[2..4]).await;
    }

    let second = Server::demo(site.serve()).await;
    let is_edited = |jacket: &&Value| jacket["id"] == edited["id"];
    let is_complete = |page: &Value| {
        let mut others = items(page).iter().filter(|jacket| !is_edited(jacket));
        others.all(|jacket| count(jacket) == 2)
    };
    second.until(path, is_complete).await;
    if !is_whole_demo {
        second.logs("added the demo images").await;
    }
    let page = second.get(path).await;
    assert_eq!(items(&page).iter().find(is_edited).map(count), Some(1));
    second.stop().await;
}

#[tokio::test]
async fn a_restart_repeats_no_order_and_completes_the_failures() {
    let site = filled_demo().await;
    let count_movements = || -> i64 {
        let count = "SELECT count(*) FROM stanchion_stock_stock_movements";
        let counted = site.connect().query_row(count, [], |row| row.get(0));
        counted.expect("a count")
    };
    let movements = count_movements();
    // Without its key, the fill counts as interrupted after its last step.
    site.execute("DELETE FROM stanchion_web_keys").await;
    let second = start_lean(site.serve()).await;
    second.logs(ADDED_FAILURES).await;
    assert_eq!(count_movements(), movements);

    // A stop in the middle of the failures leaves the mark, a claimed job, and a webhook with the
    // broken receiver.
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
    let third = start_lean(site.serve()).await;
    third.logs(ADDED_FAILURES).await;
    let jobs = third.get("/v1/jobs?queue=invoices").await;
    let states: Vec<_> = items(&jobs).iter().map(|job| &job["state"]).collect();
    assert_eq!(states.len(), 3, "{jobs}");
    assert_eq!([states[0], states[2]], ["completed", "completed"], "{jobs}");
    let tested = third.post(&format!("{webhook}/test"), json!({})).await;
    assert_eq!(tested["status"], 200, "{tested}");
    third.stop().await;
}

async fn drafts_are_hidden_without_a_key(server: &Server) {
    let path = "/v1/products?status=draft";
    let drafts = server.get(path).await;
    let id = drafts["items"][0]["id"]
        .as_str()
        .expect("a draft")
        .to_owned();
    assert_eq!(server.status(&format!("/v1/products/{id}")).await, 404);
}

#[tokio::test]
async fn the_first_page_shows_different_images_that_delay_no_upload() {
    let site = Site::new();
    let server = Server::demo(site.serve()).await;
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
    let site = empty_demo().await;
    let demo = Server::demo(site.serve()).await;
    assert_contains(
        &demo.logs("  console ").await,
        &format!("{}/#key={}", demo.base, demo.key),
    );
    let child = demo
        .post("/v1/keys", json!({"name": "child", "scopes": ["ops"]}))
        .await;
    // The demo still runs, so that nothing has been revoked, as after a crash.
    let other = Server::with_key(site.serve()).await;
    for key in [&demo.key, child["key"].as_str().expect("a key")] {
        assert_eq!(status(demo.get_as(key, "/v1/keys")).await, 200);
        assert_eq!(status(other.get_as(key, "/v1/keys")).await, 401);
    }
    assert_eq!(status(demo.get_as(&other.key, "/v1/keys")).await, 200);
    demo.stop().await;
    let keys = other.get("/v1/keys").await;
    let is_revoked = |key: &Value| key["revoked_at"].is_string();
    let revoked: Vec<_> = items(&keys).iter().map(is_revoked).collect();
    // The keys of the other server, of the child, of this demo and of the earlier one.
    assert_eq!(revoked, [false, true, true, true]);
    assert_eq!(status(other.request(Method::GET, "/v1/drill")).await, 404);
}

#[tokio::test]
async fn a_drill_keeps_its_traffic_when_the_fault_changes() {
    let site = empty_demo().await;
    // The visitors of a drill read this many products.
    import(site.command(&[]), &product_lines(20)).await;
    let server = Server::demo(site.serve()).await;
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
    let site = filled_demo().await;
    let first = start_lean(site.serve()).await;
    assert_eq!(first.create(&first.key, "MINE-1").await.status(), 201);
    let log = "/v1/webhooks/erp-demo/attempts";

    let has_tests = |log: &Value| log.to_string().matches("webhook.test").count() == 2;
    let attempts = first.until(log, has_tests).await.to_string();
    assert_contains(&attempts, "invalid signature");
    assert_contains(&attempts, "received");
    let jobs = first.get("/v1/jobs?queue=invoices").await;
    assert_eq!(jobs["items"][0]["state"], "completed", "{jobs}");
    assert_eq!(jobs["items"][0]["attempt"], 3, "{jobs}");
    let victim = first.json("/v1/products?sort=name&limit=1").await["items"][0].clone();
    let path = format!("/v1/products/{}", victim["id"].as_str().expect("an id"));
    first.delete(&path).await;
    first.stop().await;

    let second = start_lean(site.serve()).await;
    assert_ne!(first.key, second.key);
    assert_eq!(status(second.get_as(&first.key, "/v1/keys")).await, 401);
    assert_eq!(status(second.request(Method::GET, "/v1/keys")).await, 200);
    let jobs = second.get("/v1/jobs?queue=invoices").await;
    assert_eq!(jobs["items"].as_array().map(Vec::len), Some(1));
    assert!(has_tests(&second.get(log).await));
    let keys = second.get("/v1/keys").await.to_string();
    assert!(!keys.contains("demo-unfinished"), "{keys}");
    second.stop().await;
    let exported = site.succeed(&["export"]).await;
    assert_eq!(
        exported.lines().count(),
        with_bundle(),
        "one was added and one deleted"
    );
    assert!(exported.contains("\"MINE-1\""));
}

#[tokio::test]
async fn a_demo_start_refuses_a_catalog_with_other_products() {
    let site = Site::on_sqlite().await;
    let line = crate::server::product("KIT-000001").to_string();
    import(site.command(&[]), line.as_bytes()).await;
    let lookalike = ["key", "create", "--name", "demo admin", "--scopes", "ops"];
    site.succeed(&lookalike).await;
    let complaint = fail(site.serve().arg("--demo")).await;
    assert_contains(&complaint, "was not created as a demo");
    let exported = site.succeed(&["export"]).await;
    assert_eq!(exported.lines().count(), 1);
}

#[tokio::test]
async fn a_demo_start_continues_an_interrupted_fill_in_the_currency_of_the_shop() {
    let site = Site::on_sqlite().await;
    let mut products: Vec<_> = demo::products(demo::SEED, 720).collect();
    for product in &mut products {
        product.currency = "USD";
    }
    import_demo_products(&site, &products).await;
    start_lean(site.serve()).await.stop().await;
    let exported = site.succeed(&["export"]).await;
    assert_eq!(exported.lines().count(), with_bundle());
    assert_eq!(
        exported.matches(r#""currency":"USD""#).count(),
        with_bundle()
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_demo_runs_on_postgres() {
    let site = Site::on_empty_postgres().await;
    let complaint = fail(site.serve().arg("--demo")).await;
    assert_contains(&complaint, "run `stanchion migrate`");
    let migrating = site.serve().migrating(site.url());
    let server = start_whole(migrating).await;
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
