//! Invalid requests: each returns a specific problem and changes nothing.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases, problem};
use stanchion_web::auth::Scope;

use crate::raw::Raw;
use crate::world::{World, header, product};

async fn post(world: &World, key: &str, body: impl Into<reqwest::Body>) -> reqwest::Response {
    let request = world.post_as(key, "/v1/products");
    request
        .header("content-type", "application/json")
        .body(body)
        .fetch()
        .await
}

/// Bodies with their descriptions.
type Bodies = Vec<(&'static str, Vec<u8>)>;

/// Invalid bodies by their expected problem.
fn broken(valid: &str) -> [(&'static str, Bodies); 3] {
    let with = |from: &str, to: &str| valid.replace(from, to).into_bytes();
    let second_sku = with("{\"attributes\"", "{\"sku\":\"B\",\"attributes\"");
    let second_color = with("\"color\":", "\"color\":1,\"color\":");
    let malformed = vec![
        ("nothing", Vec::new()),
        ("truncated", valid.as_bytes()[..40].to_vec()),
        ("two documents", valid.repeat(2).into_bytes()),
        ("not UTF-8", b"{\"sku\":\"\xff\xfe\"}".to_vec()),
        ("a lone surrogate", with("Lamp A", "\\ud800")),
        ("nested too deep", "[".repeat(30_000).into_bytes()),
        ("a field twice", second_sku),
        ("an attribute twice", second_color),
    ];
    let invalid = vec![
        ("a wrong type", with("4999", "\"4999\"")),
        ("an overflowing price", with("4999", "92233720368547758070")),
        ("a negative price", with("4999", "-1")),
        ("an unknown currency", with("EUR", "XXX")),
        ("an unknown field", with("\"sku\"", "\"id\":1,\"sku\"")),
    ];
    let large = vec![("too large", vec![b' '; 65 * 1024])];
    [
        ("invalid-json", malformed),
        ("validation", invalid),
        ("payload-too-large", large),
    ]
}

#[tokio::test]
async fn an_invalid_product_is_rejected_and_not_stored() {
    let world = World::with_http(|http| http.max_body_bytes = 64 * 1024).await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let valid = product("A", "active").to_string();
    for (kind, bodies) in broken(&valid) {
        for (what, body) in bodies {
            assert_ne!(body, valid.as_bytes(), "{what}: the body is still valid");
            let told = problem(post(&world, &key, body).await, kind).await;
            let is_explained = told["detail"].is_string() || told["errors"].is_array();
            assert!(is_explained, "{what}: {told}");
        }
    }
    let stored: Value = world.get_as(&key, "/v1/products").read_json().await;
    assert_eq!(stored["items"], json!([]));
}

#[tokio::test]
async fn an_unsupported_media_type_is_rejected() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let id = "/v1/products/0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11";
    for (method, path, media_type) in [
        (Method::POST, "/v1/products", "text/plain"),
        (Method::POST, "/v1/products", ""),
        (
            Method::POST,
            "/v1/products",
            "application/json; charset=latin1",
        ),
        (Method::PATCH, id, "application/json-patch+json"),
        (Method::PATCH, id, "application/x-www-form-urlencoded"),
        (Method::POST, "/v1/catalog/import", "application/json"),
        (Method::POST, "/v1/catalog/import", "multipart/mixed"),
    ] {
        let request = world.overwrite(method, path).bearer_auth(&key).body("{}");
        let request = request.header("content-type", media_type);
        problem(request.fetch().await, "unsupported-media-type").await;
    }
}

#[tokio::test]
async fn a_compressed_body_is_rejected_by_every_route() {
    let world = World::start().await;
    let scopes = [Scope::CatalogWrite, Scope::JobsEnqueue, Scope::StockWrite];
    let key = world.key(&scopes).await;
    let id = "0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a11";
    for (method, path, media_type) in [
        (Method::POST, "/v1/products", "application/json"),
        (Method::PATCH, "/v1/products/{id}", "application/json"),
        (Method::PATCH, "/v1/variants/{id}", "application/json"),
        (Method::POST, "/v1/catalog/import", "application/x-ndjson"),
        (Method::POST, "/v1/products/{id}/images", "image/jpeg"),
        (Method::POST, "/v1/jobs", "application/json"),
        (Method::POST, "/v1/reservations/{id}/release", ""),
    ] {
        let path = path.replace("{id}", id);
        let request = world.request(method, &path).bearer_auth(&key);
        let request = request.header("content-type", media_type).body("\x1f");
        let response = request.header("content-encoding", "gzip").fetch().await;
        assert_eq!(response.headers()["accept-encoding"], "identity", "{path}");
        let told = problem(response, "unsupported-media-type").await;
        let detail = told["detail"].as_str().unwrap();
        assert!(detail.contains("`Content-Encoding`"), "{path}: {detail}");
    }
    let plain = world.post_as(&key, "/v1/products");
    let plain = plain.header("content-encoding", "identity");
    let created = plain.json(&product("A", "active")).status().await;
    assert_eq!(created, StatusCode::CREATED);
    // Some clients send a compressed file without the header.
    let import = world.post_as(&key, "/v1/catalog/import");
    let import = import.header("content-type", "application/octet-stream");
    let import = import.body(b"\x1f\x8b\x08\0rest".to_vec());
    problem(import.fetch().await, "unsupported-media-type").await;
}

/// Invalid queries.
const REFUSED: [&str; 16] = [
    "limit=0",
    "limit=201",
    "limit=-1",
    "limit=1e3",
    "limit=99999999999999999999",
    "limit=1&limit=2",
    "sort=id",
    "status=deleted",
    "page=2",
    "sku=%00",
    "category=a%00b",
    "slug=%00",
    "id=1",
    "sort=relevance",
    "q=lamp",
    "attribute=color:moss",
];

/// Strings for injection attacks.
const HOSTILE: [&str; 9] = [
    "' OR '1'='1",
    "\"; DROP TABLE products; --",
    "a* OR b",
    "NEAR(",
    "(((",
    "%",
    "_",
    "\\",
    "\u{202e}",
];

async fn ask(world: &World, list: &str, parameter: &str, value: &str) -> reqwest::Response {
    let url = world.url(&format!("/v1/{list}"));
    let url = reqwest::Url::parse_with_params(&url, [(parameter, value)]).unwrap();
    world.http.get(url).fetch().await
}

on_both_databases! { hostile_queries_are_rejected_or_return_nothing }

async fn hostile_queries_are_rejected_or_return_nothing(world: World) {
    let key = world.key(&[Scope::CatalogWrite]).await;
    world.product(&key, "A", "active").await;
    for query in REFUSED {
        let request = world.visit(&format!("/v1/products?{query}"));
        problem(request.fetch().await, "bad-request").await;
    }
    let long = "A".repeat(5_000);
    for cursor in ["x", "", "AAAA", &long, "' OR 1=1 --", "../../etc/passwd"] {
        for list in ["products", "variants"] {
            problem(ask(&world, list, "cursor", cursor).await, "invalid-cursor").await;
        }
    }
    for text in HOSTILE {
        let page = ask(&world, "products", "category", text).ok().await;
        assert_eq!(page["items"], json!([]));
        assert_eq!(page["unmatched_filters"][0]["value"], text);
        for (list, parameter, value) in [
            ("products", "sku", text),
            ("products", "slug", text),
            ("variants", "sku", text),
            ("variants", "barcode", text),
            ("search", "q", text),
            ("search", "attribute", &format!("color:{text}")),
            ("search", "attribute", &format!("a'--:{text}")),
        ] {
            let page = ask(&world, list, parameter, value).ok().await;
            assert!(page["items"].as_array().unwrap().len() <= 1);
        }
    }
    let left: Value = world.visit("/v1/products").read_json().await;
    assert_eq!(left["items"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn invalid_ids_and_unknown_paths_are_not_found() {
    let world = World::start().await;
    for path in [
        "/v1/products/1",
        "/v1/products/x",
        "/v1/products/%00",
        "/v1/products/..%2f..",
        "/v1/products/0193a1f0-6a5c-7c3e-8f00-5b1d6b0f9a1",
        "/v1/products/'--",
        "/v1/variants/x",
        "/console/",
        "/v1",
        "/v1/products/",
        "/v2/products",
        "/docs/../v1",
        "/metrics/",
    ] {
        problem(world.visit(path).fetch().await, "not-found").await;
    }
}

#[tokio::test]
async fn an_unsupported_method_returns_the_allowed_methods() {
    let world = World::start().await;
    let response = world.request(Method::DELETE, "/v1/products").fetch().await;
    let allowed = header(&response, "allow");
    problem(response, "method-not-allowed").await;
    let allowed: Vec<&str> = allowed.split(',').map(str::trim).collect();
    assert!(
        allowed.contains(&"GET") && allowed.contains(&"POST"),
        "{allowed:?}"
    );
}

#[tokio::test]
async fn headers_cannot_be_injected_into_a_response() {
    let world = World::start().await;
    let id = "a%0d%0aset-cookie:x=1";
    let response = world
        .visit(&format!("/v1/products/{id}"))
        .header("x-request-id", "a b")
        .fetch()
        .await;
    assert!(!response.headers().contains_key("set-cookie"));
    assert_ne!(response.headers()["x-request-id"], "a b");
    problem(response, "not-found").await;
    let injected = "GET /healthz HTTP/1.1\r\nhost: x\r\nx-request-id: a\rb\r\n\r\n";
    let mut raw = Raw::open(world.address, injected).await;
    assert!(raw.rest().await.starts_with("HTTP/1.1 400"));
}

#[tokio::test]
async fn invalid_http_closes_only_its_connection() {
    let world = World::start().await;
    for bytes in [
        "\u{16}\u{3}\u{1}",
        "GET\r\n\r\n",
        "GET / HTTP/9.9\r\n\r\n",
        "\0\0\0\0\r\n\r\n",
    ] {
        let mut raw = Raw::open(world.address, bytes).await;
        raw.finish().await;
        let response = raw.rest().await;
        assert!(
            response.is_empty() || response.starts_with("HTTP/1.1 400"),
            "{bytes:?}: {response}"
        );
    }
    let smuggled = "POST /v1/products HTTP/1.1\r\nhost: x\r\ncontent-length: 5\r\ncontent-length: 6\r\n\r\nhello";
    let mut raw = Raw::open(world.address, smuggled).await;
    assert!(raw.rest().await.starts_with("HTTP/1.1 400"));
    assert_eq!(world.visit("/healthz").status().await, StatusCode::OK);
}

#[tokio::test]
async fn a_request_without_one_valid_host_or_with_another_transfer_coding_is_rejected() {
    let world = World::start().await;
    let coded =
        |codings| format!("GET /healthz HTTP/1.1\r\nhost: a\r\ntransfer-encoding: {codings}\r\n");
    for (head, status) in [
        ("GET /healthz HTTP/1.1\r\n", 400),
        ("GET /healthz HTTP/1.1\r\nhost: a\r\nhost: a\r\n", 400),
        ("GET /healthz HTTP/1.1\r\nhost: a/b\r\n", 400),
        ("GET /healthz HTTP/1.0\r\n", 200),
        (&coded("Chunked"), 200),
        (&coded("gzip, chunked"), 400),
        (&coded("chunked, chunked"), 400),
        (&coded("gzip\r\ntransfer-encoding: chunked"), 400),
    ] {
        let mut raw = Raw::open(world.address, format!("{head}connection: close\r\n\r\n")).await;
        let response = raw.rest().await;
        assert_eq!(response[9..12], status.to_string(), "{head}: {response}");
        assert_eq!(response.contains("/problems/bad-request"), status == 400);
    }
}
