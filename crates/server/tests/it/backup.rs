//! Backups of a running server, and their restores to both databases.

mod blocked_jobs;
mod events;
mod interrupted;
mod quotas;
mod recovery;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use reqwest::{Method, RequestBuilder};
use rusqlite::Connection;
use rusqlite::types::ValueRef;
use serde_json::{Value, json};
use stanchion_testkit::{
    Fetch as _, Postgres, Process, S3, TempDir, UNUSUAL_DEFAULTS, assert_contains, eventually,
    id_of, small_or_large,
};

use crate::process::{Arguments as _, DEADLINE, fail, finish, new_key, stanchion, succeed};
use crate::server::{Server, photo, status};
use crate::site::Site;

const SCOPES: &str = "catalog:read,catalog:write,stock:read,stock:write,jobs:admin,jobs:enqueue,jobs:work,limits:admin,limits:check,ops";

const SHOP: &str = "sqlite:shop.db";

/// Tables without rows in a backup for which no events wait.
const NOT_IN_BACKUPS: [&str; 15] = [
    "stanchion_events_attempts",
    "stanchion_events_location",
    "stanchion_guard_servers",
    "stanchion_incident_incidents",
    "stanchion_incident_lease",
    "stanchion_limiter_servers",
    "stanchion_server_last_backup",
    "stanchion_store_collection_pauses",
    "stanchion_store_feed",
    "stanchion_store_feed_pending",
    "stanchion_store_heartbeats",
    "stanchion_store_object_heartbeats",
    "stanchion_store_object_store",
    "stanchion_web_password_links",
    "stanchion_web_sessions",
];

/// Name of a database for a file.
fn name(database: &str) -> String {
    database.replace(['/', ':', '@', '?'], "-")
}

/// Directory with the images of a database.
fn media(database: &str) -> String {
    format!("media-{}", name(database))
}

/// A command with its own database and image store in `directory`.
fn process(directory: &Path, database: &str, arguments: &[&str]) -> Process {
    let media = format!("file:{}", media(database));
    stanchion(directory)
        .migrating(database)
        .without_search()
        .env("STANCHION_MEDIA__STORE", media)
        .env("STANCHION_MEDIA__DIRECTORY", "work")
        .env("STANCHION_MEDIA__COLLECT_GRACE_SECONDS", "1")
        .args(arguments)
}

/// Restores the backup `one` to `database`, with the image store of `shop.db`.
fn restore_beside(directory: &Path, database: &str) -> Process {
    let media = format!("file:{}", media(SHOP));
    process(directory, database, &["restore", "one"]).env("STANCHION_MEDIA__STORE", media)
}

async fn serve(directory: &Path, database: &str, key: &str) -> Server {
    let arguments = ["serve", "--listen", "127.0.0.1:0"];
    Server::start(process(directory, database, &arguments))
        .await
        .using(key)
}

/// Starts a server, which creates a missing database, and creates a key.
async fn start(directory: &Path, database: &str) -> Server {
    let server = Server::start(process(directory, database, &[]).serving()).await;
    server.using(&new_key(process(directory, database, &[]), SCOPES).await)
}

async fn send(request: RequestBuilder) -> Value {
    let (status, body) = request.status_and_json().await;
    assert!((200..300).contains(&status), "{status} {body}");
    body
}

async fn upload(server: &Server, product: &str, number: u64) -> Value {
    let request = server.request(Method::POST, &format!("{product}/images"));
    let request = request.body(photo(number));
    send(request.header("content-type", "image/jpeg")).await
}

async fn etag(server: &Server, path: &str) -> String {
    let response = server.visit(path).fetch().await;
    let tag = response.headers()["etag"].to_str();
    tag.expect("a tag").to_owned()
}

fn reserve(server: &Server) -> RequestBuilder {
    let body = json!({"lines": [{"sku": "TENT", "quantity": 2}], "ttl_seconds": 3600});
    let request = server.request(Method::POST, "/v1/reservations");
    request.header("idempotency-key", "cart-1").json(&body)
}

/// Creates a product with a disabled variant, a linked image, a previous slug and a previous price.
/// Returns the paths of the product, its image and its price history.
async fn fill_tent(server: &Server) -> [String; 3] {
    let product = json!({
        "name": "Tent für zwei", "slug": "tent", "categories": ["camping", "Sale/Summer"], "status": "active", "currency": "EUR",
        "attributes": {"color": "moss"}, "private_attributes": {"supplier": "Nord"},
        "variants": [
            {
                "sku": "TENT", "options": {"Size": "Small"}, "attributes": {"people": 2, "weight": 2.35},
                "regular_price": 13900, "barcode": "4006381333931", "cost": 7100,
                "sale": {"price": 12900, "starts_at": "2020-01-01T00:00:00Z", "ends_at": "2100-01-01T00:00:00Z"},
            },
            {"sku": "TENT-M", "options": {"Size": "Medium"}, "regular_price": 17900, "description": "Für drei"},
            {"sku": "TENT-L", "options": {"Size": "Large"}, "regular_price": 19900, "enabled": false},
        ],
    });
    let created = server.post("/v1/products", product).await;
    let tent = format!("/v1/products/{}", id_of(&created));
    let uploaded = upload(server, &tent, 1).await;
    let image_id = uploaded["image_id"].as_str().expect("an id");
    let image = format!("/v1/images/{image_id}");
    let is_rendered = |image: &Value| image["renditions"].as_array().map(Vec::len) == Some(6);
    server.until(&image, is_rendered).await;
    server.patch(&image, json!({"alt": "Zelt"})).await;
    let edit = json!({
        "slug": "moss-tent",
        "variants": [{"sku": "TENT", "regular_price": 14900}, {"sku": "TENT-M", "image_ids": [image_id]}],
    });
    let edited = server.patch(&tent, edit).await;
    assert_eq!(edited["variants"][1]["image_ids"], json!([image_id]));
    let view = server.anonymous(Method::POST, &format!("{tent}/views"));
    assert_eq!(status(view).await, 204);
    let prices = format!("/v1/variants/{}/prices", id_of(&created["variants"][0]));
    [tent, image, prices]
}

/// Creates data of all parts, and returns the paths that show it.
async fn fill(server: &Server) -> Vec<String> {
    let tent = fill_tent(server).await;
    // The child comes before its parent, by name and by age.
    let outdoors = json!({"name": "Outdoors", "seo_title": "Outdoor gear", "seo_description": "Tents and more", "in_menu": false});
    server.put("/v1/categories/outdoors", outdoors).await;
    server
        .patch(
            "/v1/categories/outdoors",
            json!({"slug": "outside", "rule": {"all": ["on_sale=true"]}}),
        )
        .await;
    server
        .put("/v1/categories/camping", json!({"parent": "outdoors"}))
        .await;
    server.product("LAMP").await;
    let gone = server.product("GONE").await;
    server.delete(&format!("/v1/products/{gone}")).await;

    server.adjust("TENT", 10).await;
    let reserved = send(reserve(server)).await;
    let job = json!({"kind": "mail.send", "queue": "mail", "args": {"to": "buyer"}});
    let job = server.post("/v1/jobs", job).await;
    let limit = json!({"rate": {"tokens": 1000, "period_seconds": 1}, "burst": 7});
    server.put("/v1/limits/mails", limit.clone()).await;
    server.put("/v1/limits/mails/override?key=vip", limit).await;
    server.set_switch("imports", false).await;
    let paths = [
        "/v1/switches".to_owned(),
        "/v1/limits/mails".to_owned(),
        "/v1/limits/mails/overrides".to_owned(),
        "/v1/products?sort=name&details=true".to_owned(),
        "/v1/products?category=tests".to_owned(),
        "/v1/variants?barcode=4006381333931".to_owned(),
        "/v1/products?category=Sale".to_owned(),
        "/v1/stock/TENT".to_owned(),
        format!("/v1/reservations/{}", id_of(&reserved)),
        format!("/v1/jobs/{}", id_of(&job)),
        "/v1/keys".to_owned(),
        "/v1/categories?details=true".to_owned(),
    ];
    tent.into_iter().chain(paths).collect()
}

/// Adds a location, a bundle, backorders above their lowered limit, and a short order of a renamed
/// SKU. Returns the paths that show them.
async fn fill_inventory(server: &Server) -> [String; 7] {
    server
        .put(
            "/v1/locations/berlin",
            json!({"name": "Berlin", "public": true}),
        )
        .await;
    server.adjust("LAMP", 3).await;
    let transfer = json!({"from": "default", "to": "berlin", "quantity": 2});
    server.post("/v1/stock/LAMP/transfers", transfer).await;
    let mut kit = crate::server::product("KIT");
    kit["components"] = json!([{"sku": "LAMP", "quantity": 2}]);
    server.post("/v1/products", kit).await;
    let limit = |units: i64| server.patch("/v1/stock/LAMP", json!({"backorder_limit": units}));
    limit(5).await;
    let cart = json!({"lines": [{"sku": "KIT", "quantity": 3}], "ttl_seconds": 3600});
    server.post("/v1/reservations", cart).await;
    limit(0).await;
    let settings =
        json!({"safety_stock": 1, "preorder": true, "restock_expected_at": "2100-03-01T00:00:00Z"});
    server.patch("/v1/stock/LAMP", settings).await;

    let mug = format!("/v1/products/{}", server.product("MUG").await);
    server.adjust("MUG", 2).await;
    let cart = json!({"lines": [{"sku": "MUG", "quantity": 2}]});
    let cart = server.post("/v1/reservations", cart).await;
    let confirm = format!("/v1/reservations/{}/confirm", id_of(&cart));
    server.post(&confirm, json!({})).await;
    let rename = server.request(Method::PATCH, &mug).header("if-match", "*");
    send(rename.json(&json!({"sku": "CUP"}))).await;
    let damaged = json!({"name": "Damaged", "sellable": false});
    server.put("/v1/locations/damaged", damaged).await;
    let transfer = json!({"from": "default", "to": "damaged", "quantity": 1});
    server.post("/v1/stock/CUP/transfers", transfer).await;
    // A write-off beyond the shelf is recorded as a count.
    server.adjust("CUP", -5).await;
    [
        "reservations?short=true",
        "stock/CUP",
        "stock/CUP/movements",
        "locations",
        "stock/KIT",
        "stock/LAMP",
        "stock/LAMP/movements",
    ]
    .map(|path| format!("/v1/{path}"))
}

/// Adds a partly shipped order with a damaged return. Its variant then gets another SKU, and a
/// count leaves it short. Returns the paths that show them.
async fn fill_orders(server: &Server) -> [String; 4] {
    let damaged = json!({"name": "Damaged", "sellable": false});
    server.put("/v1/locations/damaged", damaged).await;
    let product = format!("/v1/products/{}", server.product("POT").await);
    server.adjust("POT", 6).await;
    server
        .patch("/v1/stock/POT", json!({"backorder_limit": 1}))
        .await;
    let pots = |quantity: i64| json!([{"sku": "POT", "quantity": quantity}]);
    let order = server
        .post("/v1/reservations", json!({"lines": pots(3)}))
        .await;
    server
        .fulfill(id_of(&order), json!({"lines": pots(1)}))
        .await;
    let returns = format!("/v1/reservations/{}/returns", id_of(&order));
    server
        .post(
            &returns,
            json!({"lines": pots(1), "location": "damaged", "occurred_at": "0001-01-01T00:00:00Z"}),
        )
        .await;
    server.patch(&product, json!({"sku": "PAN"})).await;
    let count = server.request(Method::POST, "/v1/stock-counts");
    let count = count.header("content-type", "application/x-ndjson");
    let counted = send(count.body(r#"{"sku": "PAN", "on_hand": 1}"#)).await;
    assert_eq!(counted["summary"]["updated"], 1);
    [
        "reservations?short=true",
        "stock/PAN",
        "stock/PAN/movements",
        "stock/POT/movements",
    ]
    .map(|path| format!("/v1/{path}"))
}

/// Returns the responses for all paths.
async fn state(server: &Server, paths: &[String]) -> Vec<Value> {
    let mut state = Vec::new();
    for path in paths {
        state.push(server.get(path).await);
    }
    state
}

/// Reads all rows of a backup as text, by table.
fn rows(backup: &Path) -> BTreeMap<String, Vec<String>> {
    let database = Connection::open(backup.join("database.sqlite")).expect("a database");
    let mut tables = database
        .prepare(include_str!("backup/columns.sql"))
        .expect("a statement");
    let tables = tables.query_map([], |row| Ok((row.get(0)?, row.get(1)?)));
    let read = |table: rusqlite::Result<(String, String)>| {
        let (table, columns) = table.expect("a table");
        let select = format!("SELECT {columns} FROM {table}");
        let mut select = database.prepare(&select).expect("a statement");
        let count = select.column_count();
        let rows = select.query_map([], |row| {
            (0..count)
                .map(|column| Ok(text(row.get_ref(column)?)))
                .collect()
        });
        let rows = rows.expect("rows").map(|row| row.expect("a row"));
        let mut rows: Vec<String> = rows.collect();
        rows.sort();
        (table, rows)
    };
    tables.expect("tables").map(read).collect()
}

/// Text of a value. PostgreSQL changes the spaces in JSON and the order of fields.
fn text(value: ValueRef<'_>) -> String {
    let json = value.as_str().ok().map(serde_json::from_str::<Value>);
    match json {
        Some(Ok(json)) => format!("{json} "),
        _ => format!("{value:?} "),
    }
}

async fn wait_for_recorded_switches(server: &Server, count: usize) {
    let has_all = |page: &Value| page["items"].as_array().map(Vec::len) == Some(count);
    server
        .until("/v1/audit-log?action=switch.set", has_all)
        .await;
}

/// Each hop backs up a running server and restores the backup to another database.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_shop_moves_between_sqlite_and_postgres_with_all_its_data() {
    let site = Site::new();
    let directory = site.path();
    let postgres = Postgres::shared().await.empty_database().await;
    postgres.psql(UNUSUAL_DEFAULTS).await;
    let mut database = SHOP;
    let mut server = start(directory, database).await;
    let key = server.key.clone();
    let mut paths = fill(&server).await;
    paths.extend(fill_inventory(&server).await);
    paths.extend(fill_orders(&server).await);
    let is_counted = |report: &Value| report["pending_orders"] == 0;
    server.until("/v1/reports/sales", is_counted).await;
    wait_for_recorded_switches(&server, 1).await;
    let rare = include_str!("backup/rare_rows.sql");
    site.connect().execute_batch(rare).expect("rare rows");
    let before = state(&server, &paths).await;
    let reserved = send(reserve(&server)).await;
    let rendition = before[1]["renditions"][0]["url"].as_str().expect("a URL");
    let mut etags = vec![etag(&server, &paths[0]).await];

    for (next, switches) in [(postgres.url(), 5), ("sqlite:moved.db", 9)] {
        let backup = format!("backup-of-{}", name(database));
        succeed(process(directory, database, &["backup", &backup])).await;
        server.stop().await;
        let printed = succeed(process(directory, next, &["restore", &backup])).await;
        assert_contains(&printed, "7 image files; 0 missing");
        succeed(process(directory, next, &["audit"])).await;
        succeed(process(directory, next, &["events", "resume"])).await;
        server = serve(directory, next, &key).await;
        wait_for_recorded_switches(&server, switches).await;
        assert_eq!(state(&server, &paths).await, before, "{database} to {next}");
        assert_eq!(server.status(rendition).await, 200);
        assert_eq!(server.json("/v1/products/tent").await["slug"], "moss-tent");
        assert_eq!(send(reserve(&server)).await["id"], reserved["id"]);
        // Clients and consumers of the change feed do not confuse the histories.
        let etag = etag(&server, &paths[0]).await;
        assert!(!etags.contains(&etag), "{etag}");
        etags.push(etag);
        database = next;
    }
    succeed(process(directory, database, &["backup", "last"])).await;
    let first = rows(&directory.join("backup-of-sqlite-shop.db"));
    let mut last = rows(&directory.join("last"));
    // Each hop has paused and resumed two switches.
    let trail = last.get_mut("stanchion_guard_entries").expect("a table");
    let hops = trail.extract_if(.., |row| row.contains("\"stanchion "));
    assert_eq!(hops.count(), 8);
    // The audit log has those changes too, and both restores.
    let log = last.get_mut("stanchion_web_audit_log").expect("a table");
    let hops = log.extract_if(.., |row| !first["stanchion_web_audit_log"].contains(row));
    assert_eq!(hops.count(), 10);
    let empty = first.iter().filter(|(_, rows)| rows.is_empty());
    let empty: Vec<&str> = empty.map(|(table, _)| table.as_str()).collect();
    // A new table needs a row in this test, or an exclusion in `src/backup/schema.rs`.
    assert_eq!(empty, NOT_IN_BACKUPS);
    assert_eq!(last, first);

    server.adjust("TENT", 1).await;
    assert_eq!(server.create(&server.key, "GONE").await.status(), 201);
    // The restored database owns its images.
    server.delete(&paths[1]).await;
    eventually("the unused images are deleted", DEADLINE, || async {
        let files = std::fs::read_dir(directory.join(media(database)));
        // `ID`, `OWNER` and `HEARTBEAT` remain, and the original for an undo.
        files.expect("a directory").count() == 4
    })
    .await;
}

/// Sells, uploads and deletes until `end` is true.
async fn buy_and_edit(server: &Server, end: &AtomicBool) {
    let mut number = 1;
    while !end.load(Ordering::Relaxed) {
        number += 1;
        let sku = format!("LAMP-{number}");
        let lamp = format!("/v1/products/{}", server.product(&sku).await);
        upload(server, &lamp, number % 5).await;
        server.adjust("TENT", 1).await;
        let reservation = json!({"lines": [{"sku": "TENT", "quantity": 1}], "ttl_seconds": 60});
        server.post("/v1/reservations", reservation).await;
        server.delete(&lamp).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_backup_of_a_busy_server_is_consistent_on_sqlite_and_postgres() {
    let site = Site::new();
    let directory = site.path();
    let postgres = Postgres::shared().await.empty_database().await;
    for database in [SHOP, postgres.url()] {
        let server = start(directory, database).await;
        fill(&server).await;
        let end = AtomicBool::new(false);
        let name = |number| format!("{number}-{}", media(database));
        let names: Vec<_> = (1..=small_or_large(1, 2)).map(name).collect();
        let back_up = async {
            for name in &names {
                succeed(process(directory, database, &["backup", name])).await;
            }
            end.store(true, Ordering::Relaxed);
        };
        tokio::join!(buy_and_edit(&server, &end), back_up);
        for name in &names {
            let restored = format!("sqlite:{name}.db");
            succeed(process(directory, &restored, &["restore", name])).await;
            succeed(process(directory, &restored, &["audit"])).await;
        }
    }
}

/// Returns a file whose path contains `name`.
fn find(directory: &Path, name: &str) -> PathBuf {
    let entries = std::fs::read_dir(directory).expect("a directory");
    let mut paths = entries.map(|entry| entry.expect("an entry").path());
    let found = paths.find(|path| path.display().to_string().contains(name));
    found.expect("a file with this name")
}

/// Starts a server on `shop.db` with the data of [`fill`].
async fn filled() -> (Site, Server) {
    let site = Site::on_sqlite().await;
    let server = start(site.path(), SHOP).await;
    fill(&server).await;
    (site, server)
}

#[tokio::test]
async fn missing_and_damaged_files_are_reported() {
    let (site, _server) = filled().await;
    let directory = site.path();
    let new = "sqlite:new.db";
    let other = "sqlite:other.db";
    let fails = async |database: &str, arguments: &[&str], error: &str| {
        assert_contains(&fail(process(directory, database, arguments)).await, error);
    };
    succeed(process(directory, SHOP, &["backup", "one"])).await;
    fails(SHOP, &["backup", "one"], "not empty").await;
    fails(SHOP, &["restore", "one"], "in use or contains data").await;
    succeed(process(directory, new, &["restore", "--check", "one"])).await;
    fails(new, &["restore", "none"], "no complete backup").await;

    let original = find(&directory.join("one/objects"), "o-");
    std::fs::write(&original, b"damaged").expect("a damaged file");
    fails(new, &["restore", "--check", "one"], "missing: o-").await;
    fails(new, &["restore", "one"], "missing: o-").await;
    succeed(process(directory, new, &["audit"])).await;
    let (_, beside) = finish(restore_beside(directory, "sqlite:beside.db")).await;
    assert_contains(&beside.stderr(), "stanchion media adopt");

    std::fs::remove_file(find(&directory.join(media(SHOP)), "o-")).expect("a file");
    fails(SHOP, &["backup", "two"], "missing: o-").await;
    let mut bytes = std::fs::read(directory.join("two/database.sqlite")).expect("the database");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    site.write("two/database.sqlite", bytes);
    fails(other, &["restore", "two"], "the backup is damaged").await;
    std::fs::remove_file(directory.join("two/manifest.json")).expect("an interrupted backup");
    fails(other, &["restore", "two"], "no complete backup").await;
    assert!(!site.has("other.db"));
}

/// Returns an original and a rendition in the image store of `shop.db`.
fn two_images(site: &Site) -> [PathBuf; 2] {
    ["/o-", ".webp"].map(|name| find(&site.path().join(media(SHOP)), name))
}

#[tokio::test]
async fn damaged_images_are_neither_certified_nor_restored() {
    let (site, _server) = filled().await;
    let files = two_images(&site);
    let read = |file| std::fs::read(file).expect("an image");
    let intact = files.each_ref().map(read);
    let write = |change: fn(&[u8]) -> Vec<u8>| {
        for (file, bytes) in files.iter().zip(&intact) {
            std::fs::write(file, change(bytes)).expect("a file");
        }
    };
    let assert_two_missing = async |name| {
        for arguments in [&["backup", name][..], &["restore", "--check", name]] {
            let (status, ended) = finish(process(site.path(), SHOP, arguments)).await;
            assert_contains(&ended.stdout(), "5 image files; 2 missing");
            assert_eq!(status.code(), Some(1));
        }
    };
    write(|_| Vec::new());
    assert_two_missing("truncated").await;
    write(|bytes| vec![0; bytes.len()]);
    assert_two_missing("one").await;

    write(<[u8]>::to_vec);
    finish(restore_beside(site.path(), "sqlite:new.db")).await;
    assert!(files.each_ref().map(read) == intact, "damaged again");
}

#[tokio::test]
async fn a_restore_repairs_damaged_images_of_the_right_size() {
    let (site, _server) = filled().await;
    succeed(process(site.path(), SHOP, &["backup", "one"])).await;
    let files = two_images(&site);
    let read = |file| std::fs::read(file).expect("an image");
    let intact = files.each_ref().map(read);
    for file in &files {
        std::fs::write(file, vec![0; read(file).len()]).expect("a damaged file");
    }

    succeed(restore_beside(site.path(), "sqlite:new.db")).await;
    assert!(files.each_ref().map(read) == intact, "still damaged");
}

#[tokio::test]
async fn a_backup_without_its_image_store_says_what_to_do() {
    let (site, _server) = filled().await;
    let back_up = || {
        let backup = process(site.path(), SHOP, &["backup", "one"]);
        backup.env("STANCHION_MEDIA__STORE", "file:volume")
    };
    let refusal = fail(back_up()).await;
    assert_contains(&refusal, "no backup was made");
    assert_contains(&refusal, "/volume does not exist");
    assert!(!site.has("one") && !site.has("volume"));

    // A volume that is not mounted can leave an empty directory.
    std::fs::create_dir(site.path().join("volume")).expect("a directory");
    let note = fail(back_up()).await;
    assert_contains(&note, "has none of the shop's images");
    assert!(site.has("one/manifest.json"));
}

#[tokio::test]
async fn a_restore_without_images_leaves_the_store_to_its_running_owner() {
    let (site, _server) = filled().await;
    let store = site.path().join(media(SHOP));
    for name in ["/o-"].into_iter().chain(["/r-"; 6]) {
        std::fs::remove_file(find(&store, name)).expect("an image");
    }
    fail(process(site.path(), SHOP, &["backup", "one"])).await;
    let owner = || std::fs::read_to_string(store.join("OWNER")).expect("an owner");
    let before = owner();

    let note = fail(restore_beside(site.path(), "sqlite:new.db")).await;
    assert_eq!(owner(), before, "{note}");
}

#[tokio::test]
async fn tags_of_a_replaced_database_are_invalid_after_its_adoption() {
    let site = Site::on_sqlite().await;
    let directory = site.path();
    let database = SHOP;
    let server = start(directory, database).await;
    let tent = format!("/v1/products/{}", server.product("TENT").await);
    let before = etag(&server, &tent).await;
    server.stop().await;
    succeed(process(directory, database, &["media", "adopt"])).await;
    let server = serve(directory, database, &server.key).await;
    assert_ne!(etag(&server, &tent).await, before);
    server.stop().await;
}

#[tokio::test]
#[ignore = "needs moto (S3)"]
async fn a_backup_can_be_stored_on_s3() {
    let directory = TempDir::new().expect("a directory");
    let cloud = S3::start().await;
    let directory = directory.path();
    let with_cloud = |database, arguments: &[&str]| {
        process(directory, database, arguments).envs(cloud.settings())
    };
    let server = start(directory, SHOP).await;
    let paths = fill(&server).await;
    let before = state(&server, &paths).await;
    let location = cloud.url("backups/monday");
    succeed(with_cloud(SHOP, &["backup", &location])).await;
    succeed(with_cloud("sqlite:new.db", &["restore", &location])).await;
    succeed(with_cloud("sqlite:new.db", &["events", "resume"])).await;
    let restored = serve(directory, "sqlite:new.db", &server.key).await;
    assert_eq!(state(&restored, &paths).await, before);
}
