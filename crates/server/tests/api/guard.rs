//! Load shedding, switches and mitigations.

use std::time::Duration;

use futures_util::FutureExt as _;
use reqwest::{Method, Response};
use serde_json::{Value, json};
use stanchion_guard::{Class, ClientId};
use stanchion_testkit::{Fetch as _, eventually, hold, id_of, problem};
use stanchion_web::auth::{ApiKey, Scope};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::revocation::{chunk, open_import};
use crate::world::{Options, RENDITION, SOON, World, product};

/// Starts a mitigation for ten minutes. Fields that are `null` are removed.
pub(crate) async fn start(world: &World, key: &str, name: &str, fields: Value) -> Response {
    let mut body = json!({"ttl_seconds": 600, "reason": "test"});
    let all = body.as_object_mut().unwrap();
    all.extend(fields.as_object().unwrap().clone());
    all.retain(|_, value| !value.is_null());
    let request = world.request(Method::PUT, &format!("/v1/mitigations/{name}"));
    request.bearer_auth(key).json(&body).fetch().await
}

pub(crate) async fn is_cached(world: &World, path: &str) -> bool {
    world.visit(path).fetch().await.headers()["cache-status"] == "stanchion; hit"
}

#[tokio::test]
async fn each_switch_rejects_only_its_requests() {
    let world = World::with(Options {
        rendition_bytes: Some(10),
        ..Options::default()
    })
    .await;
    let key = world.key(&Scope::ALL).await;
    let requests = [
        (&["search"][..], Method::GET, "/v1/search?%71=lamp"),
        (&["sort-popular"], Method::GET, "/v1/products?sort=popular"),
        (&["renditions"], Method::GET, RENDITION),
        (
            &["imports", "read-only"],
            Method::POST,
            "/v1/catalog/import",
        ),
        (&[], Method::POST, "/v1/jobs/complete"),
        (&[], Method::GET, "/v1/products"),
    ];
    for switch in [
        "search",
        "sort-popular",
        "renditions",
        "imports",
        "read-only",
    ] {
        let body = json!({"switch": switch, "enabled": switch == "read-only"});
        assert_eq!(start(&world, &key, "test", body).await.status(), 200);
        for (switches, method, path) in &requests {
            let response = world
                .request(method.clone(), path)
                .header("content-type", "application/x-ndjson")
                .bearer_auth(&key)
                .fetch()
                .await;
            if switches.contains(&switch) {
                assert_eq!(response.headers()["retry-after"], "30");
                let told = problem(response, "switched-off").await;
                assert_eq!([&told["switch"], &told["mitigation"]], [switch, "test"]);
            } else {
                assert!(!response.status().is_server_error(), "{switch} {path}");
            }
        }
    }
}

/// Returns a media type and a body that a route of the shop would accept.
fn valid_body(route: &str) -> (&'static str, serde_json::Value) {
    match route {
        "POST /v1/products" | "PUT /v1/products/{product}" => {
            ("application/json", product("B", "active"))
        }
        "POST /v1/catalog/import" | "POST /v1/stock-counts" => {
            ("application/x-ndjson", product("B", "active"))
        }
        "POST /v1/products/{product}/images" => ("image/jpeg", json!("")),
        "POST /v1/reservations" => (
            "application/json",
            json!({"lines": [{"sku": "A", "quantity": 1}]}),
        ),
        "POST /v1/reservations/{id}/returns" => (
            "application/json",
            json!({"lines": [{"sku": "A", "quantity": 1}], "restock": false}),
        ),
        "POST /v1/stock/{sku}/adjustments" => {
            ("application/json", json!({"delta": 1, "reason": "count"}))
        }
        "POST /v1/stock/{sku}/transfers" => (
            "application/json",
            json!({"from": "a", "to": "b", "quantity": 1}),
        ),
        "PUT /v1/search/synonyms" => ("application/json", json!({"groups": []})),
        "POST /v1/actions" | "POST /v1/actions/preview" => (
            "application/json",
            json!({"operation": {"type": "end_sale"}}),
        ),
        "POST /v1/translations" => ("application/json", json!({"items": []})),
        "PUT /v1/reports/settings" => ("application/json", json!({"time_zone": "UTC"})),
        "PUT /v1/shop" => ("application/json", json!({"currency": "EUR"})),
        "PUT /v1/stock-settings" => ("application/json", json!({"low_stock": 1})),
        "PUT /v1/locations/{code}" => ("application/json", json!({"name": "A"})),
        _ => ("application/json", json!({})),
    }
}

/// A new route that writes to the shop fails this test until it has a request here.
#[tokio::test]
async fn read_only_rejects_every_write_of_the_shop() {
    let world = World::start().await;
    let key = world.key(&Scope::ALL).await;
    let (lamp, _) = world.product(&key, "A", "active").await;
    let enable = json!({"switch": "read-only", "enabled": true});
    assert_eq!(start(&world, &key, "test", enable).await.status(), 200);
    let is_of_shop =
        |scope| [Scope::CatalogRead, Scope::CatalogWrite, Scope::StockWrite].contains(&scope);
    let writes = world.routes.iter().filter(|route| route.method != "GET");
    let writes: Vec<_> = writes
        .filter(|route| route.access.scope().is_some_and(is_of_shop))
        // An operator who has paused a wrong bulk change must be able to end it.
        .filter(|route| route.path != "/v1/actions/{id}/cancel")
        .collect();
    assert_eq!(writes.len(), 39);
    for (route, has_key) in writes
        .iter()
        .flat_map(|route| [(route, false), (route, true)])
    {
        let (media_type, body) = valid_body(&route.name());
        let path = route.path.replace("{sku}", "A").replace("{key}", "lamps");
        let path = path
            .replace("{code}", "a")
            .replace("{tag}", "fr")
            .replace("/misses", "/misses?q=a");
        // A view of an unknown product would get 404 if it reached the database.
        let path = path.replace(
            "{product}/views",
            "00000000-0000-7000-8000-000000000000/views",
        );
        let path = path.replace("{product}", id_of(&lamp));
        let path = path.replace("{id}", id_of(&lamp["variants"][0]));
        let mut request = world
            .overwrite(route.method.parse().unwrap(), &path)
            .bearer_auth(&key)
            .header("content-type", media_type);
        if (has_key && route.has_idempotency_key) || path.ends_with("fulfill") {
            request = request.header("idempotency-key", "1");
        }
        let response = request.body(body.to_string()).fetch().await;
        if path.ends_with("/views") {
            assert_eq!(response.status(), 204);
            continue;
        }
        assert_eq!(response.status(), 503, "{}", route.name());
        assert_eq!(response.headers()["retry-after"], "30");
        assert_eq!(
            problem(response, "switched-off").await["switch"],
            "read-only"
        );
    }
}

#[tokio::test]
async fn writes_that_a_switch_rejects_do_not_lower_the_concurrency_limit() {
    let world = World::start().await;
    let key = world.key(&Scope::ALL).await;
    let enable = json!({"switch": "read-only", "enabled": true});
    assert_eq!(start(&world, &key, "test", enable).await.status(), 200);
    let limit = async || {
        let state = world
            .visit("/v1/mitigations")
            .bearer_auth(&key)
            .read_json()
            .await;
        state["load_shedding"][Class::Writes as usize]["limit"]
            .as_u64()
            .unwrap()
    };
    let before = limit().await;
    // Failures lower the limit only while more than half of it is in use.
    let mut running = Vec::new();
    for client in 0..before / 2 {
        let slot = world
            .guard
            .shedder
            .admit(Class::Writes, ClientId::of(client));
        running.push(slot.await.unwrap());
    }
    for _ in 0..300 {
        let create = world
            .request(Method::POST, "/v1/products")
            .bearer_auth(&key);
        problem(
            create.json(&product("A", "active")).fetch().await,
            "switched-off",
        )
        .await;
    }
    assert_eq!(limit().await, before);
}

#[tokio::test]
async fn read_only_ends_an_import_that_has_begun() {
    let world = World::start().await;
    let key = world.key(&Scope::ALL).await;
    let mut import = open_import(&world, &key, &["bad"]).await;
    let _ = import.until("\"line\":1").await;
    let enable = json!({"switch": "read-only", "enabled": true});
    assert_eq!(start(&world, &key, "test", enable).await.status(), 200);
    let line = chunk(&product("A", "active").to_string());
    import.send(line + "0\r\n\r\n").await;
    let _ = import.until("/problems/switched-off").await;
    assert_eq!(world.catalog.statuses(&["A"]).await.unwrap(), [None]);
}

#[tokio::test]
async fn stale_reads_keep_old_lists_for_readers_only() {
    let mut options = Options::default();
    options.cache.list_ms = 100;
    let world = World::with(options).await;
    let key = world.key(&Scope::ALL).await;
    eventually("the list is cached", SOON, || {
        is_cached(&world, "/v1/products")
    })
    .await;
    start(
        &world,
        &key,
        "old",
        json!({"switch": "stale-reads", "enabled": true}),
    )
    .await;
    world.product(&key, "NEW", "active").await;
    hold(
        "the list is older than `list_ms`",
        Duration::from_millis(200),
    )
    .await;
    let list = || world.visit("/v1/products");
    assert_eq!(list().read_json().await["items"], json!([]));
    assert_eq!(
        list().bearer_auth(&key).read_json().await["items"][0]["variant"]["sku"],
        "NEW"
    );
    let end = world.request(Method::DELETE, "/v1/mitigations/old");
    assert_eq!(end.bearer_auth(&key).status().await, 200);
    let is_current = || async { list().read_json().await["items"][0]["variant"]["sku"] == "NEW" };
    eventually("the list is loaded again", SOON, is_current).await;
}

#[tokio::test]
async fn an_invalid_mitigation_and_a_dry_run_change_nothing() {
    let world = World::start().await;
    let key = world.key(&[Scope::Ops]).await;
    let imports = |enabled| json!({"switch": "imports", "enabled": enabled});
    start(&world, &key, "first", imports(false)).await;
    let conflict = start(&world, &key, "second", imports(true)).await;
    assert_eq!(
        problem(conflict, "mitigation-conflict").await["mitigation"],
        "first"
    );
    let search = |field: &str, value: Value| {
        let mut body = json!({"switch": "search", "enabled": false});
        body[field] = value;
        (format!("/{field}"), body)
    };
    let limit = |scope| {
        (
            "/scope".to_owned(),
            json!({"scope": scope, "requests_per_second": 0}),
        )
    };
    for (pointer, body) in [
        search("ttl_seconds", Value::Null),
        search("ttl_seconds", json!(0)),
        search("ttl_seconds", json!(86_401)),
        search("reason", json!(" ")),
        search("author", json!("a\nb")),
        search("switch", json!("serach")),
        limit("lists"),
        limit("class:control"),
        limit("route:GET /nothing"),
        limit("route:GET /v1/mitigations"),
        (String::new(), search("scope", json!("class:lists")).1),
    ] {
        let told = problem(start(&world, &key, "bad", body).await, "validation").await;
        assert_eq!(told["errors"][0]["pointer"], pointer, "{told}");
    }
    for path in ["/v1/search?q=a", "/v1/search", "/v1/search?q=b"] {
        assert_eq!(world.visit(path).status().await, 200);
    }
    let dry = start(
        &world,
        &key,
        "dry?dry_run=true",
        search("author", json!("Ann")).1,
    )
    .await;
    assert_eq!(dry.json::<Value>().await.unwrap()["affected_requests"], 2);
    assert_eq!(world.guard.mitigations.active().len(), 1);
}

#[tokio::test]
async fn a_limit_of_a_key_affects_neither_other_callers_nor_its_own_end() {
    let world = World::start().await;
    let key = world.key(&Scope::ALL).await;
    let scope = format!("key:{}", key.parse::<ApiKey>().unwrap().id);
    start(
        &world,
        &key,
        "greedy",
        json!({"scope": scope, "requests_per_second": 0}),
    )
    .await;
    let list = || world.visit("/v1/products");
    let rejected = list().bearer_auth(&key).fetch().await;
    assert_eq!(
        problem(rejected, "overloaded").await["mitigation"],
        "greedy"
    );
    assert_eq!(list().status().await, 200);
    for status in [200, 404] {
        let end = world.request(Method::DELETE, "/v1/mitigations/greedy");
        assert_eq!(end.bearer_auth(&key).status().await, status);
    }
    assert_eq!(list().bearer_auth(&key).status().await, 200);
}

#[tokio::test]
async fn no_mitigation_locks_an_operator_out_of_the_console() {
    let world = World::start().await;
    let key = world.key(&[Scope::Ops]).await;
    let limit = json!({"scope": "class:lists", "requests_per_second": 0});
    start(&world, &key, "lists", limit).await;
    assert_eq!(world.visit("/v1/products").status().await, 503);
    for path in ["/", "/console/main.js", "/v1/keys/current", "/v1/overview"] {
        assert_eq!(world.get_as(&key, path).status().await, 200, "{path}");
    }
}

#[tokio::test]
async fn cached_products_and_sales_are_served_while_all_queues_are_full() {
    let world = World::start().await;
    let key = world.key(&Scope::ALL).await;
    let (product, _) = world.product(&key, "A", "active").await;
    let path = format!("/v1/products/{}", product["id"].as_str().unwrap());
    let post = |path, body| {
        world
            .request(Method::POST, path)
            .bearer_auth(&key)
            .json(&body)
            .fetch()
    };
    let deliver = || {
        post(
            "/v1/stock/A/adjustments",
            json!({"delta": 1, "reason": "delivery"}),
        )
    };
    // The delivery purges the page a moment later, and that must not happen once the queues are
    // full.
    eventually("the product is cached", SOON, || is_cached(&world, &path)).await;
    let sold_out = world.visit(&path).read_json().await;
    assert!(deliver().await.status().is_success());
    eventually("the new level is cached", SOON, || async {
        world.visit(&path).read_json().await != sold_out && is_cached(&world, &path).await
    })
    .await;
    eventually("the list is cached", SOON, || {
        is_cached(&world, "/v1/products")
    })
    .await;
    let mut hanging = Vec::new();
    for class in [Class::Lists, Class::Writes, Class::Reads] {
        for client in 0..1_000 {
            let mut request = world
                .guard
                .shedder
                .admit(class, ClientId::of(client).verified())
                .boxed();
            hanging.push(((&mut request).now_or_never(), request));
        }
    }
    problem(deliver().await, "overloaded").await;
    for path in ["/v1/stock/A", "/v1/products?sku=A", "/v1/catalog/export"] {
        let response = world.visit(path).bearer_auth(&key).fetch().await;
        assert_eq!(response.headers()["retry-after"], "1", "{path}");
        problem(response, "overloaded").await;
    }
    assert!(is_cached(&world, &path).await && is_cached(&world, "/v1/products").await);
    let order = json!({"lines": [{"sku": "A", "quantity": 1}], "ttl_seconds": 60});
    assert_eq!(post("/v1/reservations", order).await.status(), 201);
    let state = world
        .visit("/v1/mitigations")
        .bearer_auth(&key)
        .read_json()
        .await;
    assert_eq!(state["load_shedding"][4]["running"], 5);
    drop(hanging);
    assert_eq!(world.visit("/v1/products?sku=A").status().await, 200);
}

#[tokio::test]
async fn writes_that_wait_for_their_bodies_hold_no_slots() {
    let world = World::start().await;
    let key = world.key(&Scope::ALL).await;
    let mut stream = TcpStream::connect(world.address).await.unwrap();
    let head = format!(
        "POST /v1/products HTTP/1.1\r\nhost: shop\r\nauthorization: Bearer {key}\r\n\
         content-type: application/json\r\ncontent-length: 9\r\nexpect: 100-continue\r\n\r\n"
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    // The server sends this status when it begins to read the body.
    let mut status = [0; 12];
    stream.read_exact(&mut status).await.unwrap();
    assert_eq!(&status, b"HTTP/1.1 100");
    assert_eq!(world.guard.shedder.load(Class::Writes).running, 0);
}
