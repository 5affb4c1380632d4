//! Rows that a manual change has made unreadable. They stop nothing else, are reported, and can be
//! repaired.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{
    Fetch as _, assert_contains, assert_lacks, eventually, id_of, on_both_databases,
};

use crate::process::{DEADLINE, assert_exit, import};
use crate::server::{Server, product};
use crate::site::Site;

on_both_databases! {
    unreadable_products_stop_no_start_list_or_sale_and_can_be_deleted
    an_unreadable_product_leaves_the_index_and_returns_after_its_repair
    only_an_edit_that_overwrites_the_unreadable_fields_repairs_a_product
    an_unreadable_variant_blocks_its_product_until_it_is_repaired_or_removed
    imports_continue_after_unreadable_rows
    commands_name_an_unreadable_product_and_a_backup_keeps_it
    odd_rows_of_other_tables_stop_no_start_list_or_follower
}

/// A manual change of a row: the assignments of an `UPDATE`.
#[derive(Clone, Copy)]
enum Change {
    Product(&'static str),
    Variant(&'static str),
}

const CATEGORIES: Change = Change::Product("categories = '[2026]'");
const VARIANT_ATTRIBUTES: Change = Change::Variant(r#"attributes = '{"a": 1, "b": null}'"#);
/// Changes that both databases accept.
const DAMAGE: [Change; 10] = [
    CATEGORIES,
    Change::Product("options = '[{}]'"),
    Change::Product(r#"attributes = '{"size": {"eu": 42}}'"#),
    Change::Product(r#"attributes = '{"size": 1, "size": 2}'"#),
    Change::Product(r#"attributes = '{"size": "\ud800"}'"#),
    Change::Product(r#"private_attributes = '{"supplier": null}'"#),
    Change::Product(r#"origin = '{"id": []}'"#),
    Change::Variant(r#"options = '{"Size": {}}'"#),
    Change::Variant("components = '[{}]'"),
    Change::Variant("image_ids = '[1]'"),
];
/// SQLite also accepts JSON5, and text that is not UTF-8.
const SQLITE_DAMAGE: [Change; 7] = [
    Change::Product("attributes = '{size: 42}'"),
    Change::Product("name = CAST(x'fc' AS TEXT)"),
    Change::Product("description = CAST(x'fc' AS TEXT)"),
    Change::Product(r#"categories = '["' || CAST(x'fc' AS TEXT) || '"]'"#),
    Change::Product("slug = CAST(x'fc' AS TEXT)"),
    Change::Variant("sku = sku || CAST(x'fc' AS TEXT)"),
    Change::Variant("description = CAST(x'fc' AS TEXT)"),
];

/// A product with the variants `MUG-S` and `MUG-L`.
fn mug() -> Value {
    let variant = |size: &str| json!({"sku": format!("MUG-{size}"), "options": {"Size": size}, "regular_price": 1});
    json!({"name": "Mug", "categories": ["tests"], "status": "active", "currency": "EUR", "variants": [variant("S"), variant("L")]})
}

async fn import_all(site: &Site, products: impl IntoIterator<Item = Value>) {
    let lines = products
        .into_iter()
        .map(|product| product.to_string() + "\n");
    import(site.command(&[]), lines.collect::<String>().as_bytes()).await;
}

/// Changes the variant with this SKU, or its product.
async fn change(site: &Site, sku: &str, change: Change) {
    let (table, id, assignments) = match change {
        Change::Product(assignments) => ("products", "product_id", assignments),
        Change::Variant(assignments) => ("variants", "id", assignments),
    };
    site.execute(&format!(
        "UPDATE stanchion_catalog.{table} SET {assignments} WHERE id = (SELECT {id} FROM stanchion_catalog.variants WHERE sku = '{sku}')"
    ))
    .await;
}

/// Gives the product of a SKU an image with unreadable renditions, and returns its id.
async fn add_bad_image(site: &Site, sku: &str) -> &'static str {
    let (id, time, rest) = if site.is_sqlite() {
        (
            "unhex(printf('%032d', 7))",
            "created_at_us",
            "zeroblob(32), 0",
        )
    } else {
        (
            "lpad('7', 32, '0')::uuid",
            "created_at",
            "sha256(''), now()",
        )
    };
    site.execute(&format!(
        "INSERT INTO stanchion_catalog.images (id, product_id, position, state, media_type, bytes, width, height, renditions, content_hash, {time})
        SELECT {id}, product_id, 0, 'ready', 'image/png', 1, 1, 1, '[1]', {rest} FROM stanchion_catalog.variants WHERE sku = '{sku}'"
    ))
    .await;
    "00000000-0000-0000-0000-000000000007"
}

async fn ready(site: &Site) -> Server {
    let server = Server::with_key(site.serve()).await;
    server.wait_for_status("/readyz", 200).await;
    server
}

/// Follows the cursors of a list, and returns one field of its items, sorted.
async fn all(server: &Server, path: &str, field: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut page = server.get(path).await;
    for _ in 0..100 {
        let items = page["items"].as_array().expect("items").iter();
        found.extend(items.map(|item| item[field].as_str().expect("a text").to_owned()));
        let Some(cursor) = page["next_cursor"].as_str() else {
            found.sort();
            return found;
        };
        let cursor: String = cursor.bytes().map(|byte| format!("%{byte:02x}")).collect();
        page = server.get(&format!("{path}&cursor={cursor}")).await;
    }
    panic!("{path} does not end");
}

async fn wait_for_search(server: &Server, total: u32, unreadable: u32) {
    server
        .until("/v1/search", |page| page["total"] == total)
        .await;
    let count = format!("\nstanchion_catalog_unreadable_products {unreadable}\n");
    server.wait_for_metric(&count).await;
}

/// Runs a command, expects this exit code, and returns both of its outputs.
async fn output(site: &Site, arguments: &[&str], code: i32) -> String {
    let running = site.command(arguments).start();
    assert_exit(&running, code).await;
    running.stdout() + &running.stderr()
}

async fn assert_can_be_sold(server: &Server, sku: &str) {
    server.adjust(sku, 1).await;
    let line = |sku: &str| json!({"sku": sku, "quantity": 1});
    let cart = json!({"lines": [line(sku), line("UNKNOWN")]});
    let (status, refusal) = server.call(Method::POST, "/v1/reservations", &cart).await;
    assert_eq!(
        (status, &refusal["lines"][0]["sku"]),
        (409, &json!("UNKNOWN"))
    );
    let held = server
        .post("/v1/reservations", json!({"lines": [line(sku)]}))
        .await;
    server.fulfill(id_of(&held), json!({})).await;
}

async fn unreadable_products_stop_no_start_list_or_sale_and_can_be_deleted(site: Site) {
    let more = SQLITE_DAMAGE.into_iter().filter(|_| site.is_sqlite());
    let damage: Vec<Change> = DAMAGE.into_iter().chain(more).collect();
    let bad = (0..damage.len()).map(|n| product(&format!("BAD-{n}")));
    let others = [product("BAD-IMAGE"), mug(), product("Z")];
    import_all(&site, [product("A")].into_iter().chain(bad).chain(others)).await;
    for (n, damage) in damage.iter().enumerate() {
        change(&site, &format!("BAD-{n}"), *damage).await;
    }
    add_bad_image(&site, "BAD-IMAGE").await;
    change(&site, "MUG-S", VARIANT_ATTRIBUTES).await;

    let server = ready(&site).await;
    for path in [
        "/v1/search?limit=1",
        "/v1/products?limit=1",
        "/v1/products?limit=1&sort=name",
        "/v1/products?limit=1&sort=-name",
        "/v1/products?limit=1&sort=popular",
        "/v1/products?limit=1&category=tests",
        "/v1/products?limit=1&details=true",
    ] {
        let slugs = all(&server, path, "slug").await;
        assert_eq!(slugs, ["product-a", "product-z"], "{path}");
    }
    assert_eq!(server.status("/v1/products/mug").await, 409);
    for list in ["availability", "variants"] {
        let path = format!("/v1/{list}?sku=MUG-S&sku=MUG-L&sku=A");
        assert_eq!(all(&server, &path, "sku").await, ["A", "MUG-L"], "{list}");
    }
    let variants = all(&server, "/v1/variants?limit=1", "sku").await;
    assert_eq!(variants.last().map(String::as_str), Some("Z"));
    assert_eq!(
        all(&server, "/v1/stock?limit=1", "sku").await.len(),
        damage.len() + 5
    );

    for sku in ["BAD-0", "MUG-S", "MUG-L"] {
        assert_can_be_sold(&server, sku).await;
    }

    let found = output(&site, &["audit", "--json"], 1).await;
    let found = found
        .lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let found: Vec<Value> = found
        .filter(|finding| finding["breach"] == "unreadable_product")
        .collect();
    assert_eq!(found.len(), damage.len() + 2);
    for finding in found {
        let id = finding["subject"].as_str().expect("an id");
        server.logs(id).await;
        server.delete(&format!("/v1/products/{id}")).await;
    }
    wait_for_search(&server, 2, 0).await;
    site.succeed(&["audit"]).await;
}

async fn an_unreadable_product_leaves_the_index_and_returns_after_its_repair(site: Site) {
    let server = ready(&site).await;
    let bad = server.product("BAD").await;
    let other = server.product("A").await;
    wait_for_search(&server, 2, 0).await;
    change(&site, "BAD", CATEGORIES).await;
    assert_eq!(
        all(&server, "/v1/products?limit=9", "slug").await,
        ["product-a"]
    );
    wait_for_search(&server, 1, 1).await;
    let line = server.logs("a product is unreadable").await;
    for part in [&*bad, "product-bad", "categories"] {
        assert_contains(&line, part);
    }
    let archive = json!({"status": "archived"});
    server
        .patch(&format!("/v1/products/{other}"), archive)
        .await;
    wait_for_search(&server, 0, 1).await;
    assert_eq!(
        server
            .running
            .stderr()
            .matches("a product is unreadable")
            .count(),
        1
    );
    server.stop().await;

    // Neither a list nor a build meets the product in this server.
    let process = site.serve().env("STANCHION_CACHE__WARM_PRODUCTS", "0");
    let server = Server::with_key(process).await;
    wait_for_search(&server, 0, 1).await;
    change(&site, "BAD", Change::Product(r#"categories = '["tests"]'"#)).await;
    wait_for_search(&server, 1, 0).await;
}

/// Expects that a request is rejected because of one unreadable field.
async fn assert_rejected(
    server: &Server,
    (method, path): (Method, &str),
    body: Value,
    field: &str,
) {
    let (status, problem) = server.call(method, path, &body).await;
    assert_eq!(
        (status, &problem["fields"]),
        (409, &json!([field])),
        "{path}: {problem}"
    );
}

async fn only_an_edit_that_overwrites_the_unreadable_fields_repairs_a_product(site: Site) {
    let server = ready(&site).await;
    let created = server.post("/v1/products", mug()).await;
    let path = &format!("/v1/products/{}", id_of(&created));
    let variant = &format!("/v1/variants/{}", id_of(&created["variants"][0]));
    change(&site, "MUG-S", CATEGORIES).await;
    for (method, path, body) in [
        (Method::PATCH, path.as_str(), json!({"name": "Cup"})),
        (Method::PATCH, variant.as_str(), json!({"regular_price": 2})),
        (Method::GET, "/v1/catalog/export", Value::Null),
    ] {
        assert_rejected(&server, (method, path), body, "categories").await;
    }
    server.wait_for_status(path, 409).await;
    let repaired = server
        .patch("/v1/products/mug", json!({"categories": null}))
        .await;
    assert_eq!(
        (&repaired["name"], &repaired["version"]),
        (&json!("Mug"), &json!(2))
    );

    let draft = r#"status = 'draft', listing = 'draft', attributes = '{"a": 1, "b": null}'"#;
    change(&site, "MUG-S", Change::Product(draft)).await;
    site.succeed(&["cache", "purge", "--all"]).await;
    server.wait_for_status(path, 404).await;
    assert_rejected(&server, (Method::GET, path), Value::Null, "attributes").await;
    let merge = json!({"attributes": {"b": 2}});
    assert_rejected(&server, (Method::PATCH, path), merge.clone(), "attributes").await;
    let put = server.request(Method::PUT, path).header("if-match", "*");
    assert_eq!(put.json(&merge).read_json().await["version"], 3);

    let image = add_bad_image(&site, "MUG-S").await;
    let field = format!("images/{image}");
    assert_rejected(
        &server,
        (Method::PATCH, path),
        json!({"images": null}),
        &field,
    )
    .await;
    server.delete(&format!("/v1/images/{image}")).await;
    assert_eq!(server.get(path).await["images"], json!([]));
}

async fn an_unreadable_variant_blocks_its_product_until_it_is_repaired_or_removed(site: Site) {
    let server = ready(&site).await;
    let created = server.post("/v1/products", mug()).await;
    let path = "/v1/products/mug";
    let [bad, other] = [0, 1].map(|at| format!("/v1/variants/{}", id_of(&created["variants"][at])));
    let field = format!("variants/{}/attributes", id_of(&created["variants"][0]));
    let clear = json!({"attributes": null});
    change(&site, "MUG-S", VARIANT_ATTRIBUTES).await;
    for (method, path, body) in [
        (Method::GET, bad.as_str(), Value::Null),
        (Method::PATCH, path, clear.clone()),
        (Method::PATCH, other.as_str(), clear.clone()),
        (Method::PATCH, bad.as_str(), json!({"attributes": {"b": 2}})),
    ] {
        assert_rejected(&server, (method, path), body, &field).await;
    }
    server.wait_for_status(path, 409).await;
    assert_eq!(server.patch(&bad, clear).await["version"], 2);
    assert_eq!(
        server.get(path).await["variants"][0]["attributes"],
        json!({})
    );

    change(&site, "MUG-S", VARIANT_ATTRIBUTES).await;
    server.delete(&bad).await;
    assert_eq!(server.get(path).await["variants"][0]["sku"], "MUG-L");
    site.succeed(&["audit"]).await;
}

async fn imports_continue_after_unreadable_rows(site: Site) {
    let file = |sku: &str, price: u32| {
        let header = "Handle,Title,Option1 Name,Option1 Value,Variant SKU,Variant Price,Image Src";
        let mug = format!("mug,Mug,Title,Default Title,{sku},{price},https://example.com/mug.png");
        site.write("shop.csv", format!("{header}\n{mug}\ncup,Cup,Title,Default Title,CUP,{price},https://example.com/cup.png\n"));
        ["import", "shop.csv", "--currency", "EUR", "--json"]
    };
    site.succeed(&file("MUG", 5)).await;
    let damage = Change::Product(r#"private_attributes = '{"supplier": null}'"#);
    change(&site, "MUG", damage).await;
    let list = if site.is_sqlite() { "'['" } else { "'[1]'" };
    site.execute(&format!(
        "UPDATE stanchion_catalog.image_lists SET list = {list}"
    ))
    .await;
    for (sku, price) in [("MUG", 6), ("MUG-2", 7)] {
        let report = output(&site, &file(sku, price), 1).await;
        for part in [
            "unreadable values in private_attributes",
            r#""created":0"#,
            r#""updated":1"#,
        ] {
            assert_contains(&report, part);
        }
    }
    site.write("all.ndjson", product("MUG").to_string());
    site.succeed(&["import", "--replace", "all.ndjson"]).await;
    assert_eq!(site.succeed(&["export"]).await.lines().count(), 2);
}

async fn commands_name_an_unreadable_product_and_a_backup_keeps_it(site: Site) {
    import_all(&site, [product("A"), product("BAD")]).await;
    change(&site, "BAD", CATEGORIES).await;
    let exported = site.fail(&["export", "--output", "all.ndjson"]).await;
    assert!(!site.has("all.ndjson"));
    let backed_up = output(&site, &["backup", "monday"], 0).await;
    let checked = output(&site, &["restore", "--check", "monday"], 1).await;
    let copy = if site.is_sqlite() {
        Site::new()
    } else {
        Site::on_empty_postgres().await
    };
    let backup = site.path().join("monday").display().to_string();
    let restored = output(&copy, &["restore", &backup], 1).await;
    let audited = output(&copy, &["audit"], 1).await;
    for output in [exported, backed_up, checked, restored, audited] {
        assert_contains(&output, r#"the product "product-bad""#);
        assert_contains(&output, "unreadable values in categories");
        assert_lacks(&output, "product-a");
    }
}

const ODD_SQLITE: &str = "
    UPDATE stanchion_catalog.categories SET name = CAST(x'436166e9' AS TEXT);
    UPDATE stanchion_stock.reservations SET lines = '[{}]';
    UPDATE stanchion_web.keys SET name = CAST(x'e9' AS TEXT);
    UPDATE stanchion_events.webhooks SET state = '{';";
const ODD_POSTGRES: &str = "
    UPDATE stanchion_catalog.categories SET created_at = 'infinity';
    UPDATE stanchion_catalog.products SET created_at = '-infinity', updated_at = 'infinity', edited_at = 'infinity';
    UPDATE stanchion_catalog.variants SET created_at = '-infinity', updated_at = 'infinity';
    UPDATE stanchion_web.keys SET expires_at = 'infinity', scopes = array_append(scopes, NULL);
    UPDATE stanchion_stock.stock SET updated_at = 'infinity';
    UPDATE stanchion_stock.reservations SET expires_at = 'infinity', lines = '[{}]';
    UPDATE stanchion_jobs.jobs SET run_at = 'infinity';
    UPDATE stanchion_guard.entries SET ends_at = 'infinity';
    INSERT INTO stanchion_limiter.overrides VALUES ('anonymous', 'till', 1, 1000000, 1, 'infinity');
    UPDATE stanchion_events.webhooks SET state = '{';";

async fn odd_rows_of_other_tables_stop_no_start_list_or_follower(site: Site) {
    let secret = format!("whsec_{}", "A".repeat(44));
    let hook = format!("webhooks.hook = {{ url = 'http://127.0.0.1:9/', secrets = ['{secret}'] }}");
    site.write("hook.toml", hook);
    let serve = || site.serve().args(["--config", "hook.toml"]);
    let first = Server::with_key(serve()).await;
    first.product("A").await;
    first.adjust("A", 2).await;
    let cart = json!({"lines": [{"sku": "A", "quantity": 1}]});
    let held = first.post("/v1/reservations", cart.clone()).await;
    first
        .post("/v1/jobs", json!({"kind": "greet", "queue": "mail"}))
        .await;
    first.set_switch("read-only", false).await;
    first.stop().await;
    site.execute(if site.is_sqlite() {
        ODD_SQLITE
    } else {
        ODD_POSTGRES
    })
    .await;

    let server = Server::start(serve()).await.using(&first.key);
    server.wait_for_status("/readyz", 200).await;
    for list in [
        "products",
        "variants",
        "categories",
        "stock",
        "reservations",
        "keys",
        "jobs",
        "webhooks",
    ] {
        let page = server.get(&format!("/v1/{list}")).await;
        assert_eq!(page["items"].as_array().map(Vec::len), Some(1), "{list}");
    }
    server.post("/v1/reservations", cart).await;
    let (column, now) = if site.is_sqlite() {
        ("at_us", "unixepoch() * 1000000")
    } else {
        ("at", "now()")
    };
    let typo = format!(
        "INSERT INTO stanchion_store.feed (topic, key, version, kind, {column}) VALUES ('stock', 'A', 9, 'update', {now})"
    );
    site.execute(&typo).await;
    server.product("B").await;
    let is_found = async || server.json("/v1/search").await["total"] == 2;
    eventually("the index follows the feed", DEADLINE, is_found).await;
    assert_contains(&output(&site, &["audit"], 1).await, id_of(&held));
    site.succeed(&["backup", "monday"]).await;
    site.succeed(&["restore", "--check", "monday"]).await;
}
