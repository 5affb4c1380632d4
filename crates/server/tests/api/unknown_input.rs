//! Query parameters and fields that a route does not declare. The first tests take all routes from
//! the OpenAPI document, so that they also cover a new one.

use reqwest::{Method, Response, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, problem};
use stanchion_web::auth::Scope;

use crate::json_types::completed;
use crate::sent_back::{current_document, field_paths, nested};
use crate::shop::Shop;
use crate::world::{World, merged};

/// Alertmanager defines this body, and adds fields to it.
const TOLERANT: &str = "/v1/alerts";
/// The routes whose body is a file. Their own tests cover unknown fields.
const WITH_FILES: [&str; 3] = [
    "/v1/catalog/import",
    "/v1/products/{product}/images",
    "/v1/stock-counts",
];

/// Returns the method, the path and the description of each operation under `/v1`.
fn operations(document: &Value) -> Vec<(Method, &str, &Value)> {
    let mut found = Vec::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            let method = method.to_uppercase().parse().unwrap();
            found.push((method, path.as_str(), operation));
        }
    }
    found.retain(|(_, path, _)| path.starts_with("/v1/"));
    assert!(found.len() > 150, "{}", found.len());
    found
}

/// Uses the name of each path parameter as its value.
fn without_braces(path: &str) -> String {
    path.replace(['{', '}'], "")
}

async fn assert_unknown_parameter(response: Response, name: &str) {
    let url = response.url().clone();
    assert_eq!(response.status(), StatusCode::BAD_REQUEST, "{url}");
    let told = problem(response, "bad-request").await;
    assert_eq!(told["detail"], format!("unknown parameter `{name}`"));
}

#[tokio::test]
async fn every_route_rejects_exactly_the_parameters_that_it_does_not_declare() {
    let shop = Shop::start().await;
    let document = current_document();
    for (method, path, operation) in operations(&document) {
        let path = without_braces(path);
        let request = shop.request(method.clone(), &format!("{path}?nmae=1"));
        assert_unknown_parameter(request.fetch().await, "nmae").await;

        let parameters = operation["parameters"].as_array().into_iter().flatten();
        for parameter in parameters.filter(|parameter| parameter["in"] == "query") {
            let url = format!("{path}?{}=", parameter["name"].as_str().unwrap());
            let text = shop.request(method.clone(), &url).read_text().await;
            assert!(!text.contains("unknown parameter"), "{method} {url}");
        }
    }
}

#[tokio::test]
async fn every_body_rejects_an_unknown_field_at_any_depth() {
    let shop = Shop::start().await;
    // The keys of maps are `fr`, which must name a market and a locale.
    let (product, _) = shop.world.product(&shop.key, "A", "active").await;
    for (path, body) in [
        ("/v1/categories/key", json!({})),
        ("/v1/locales/fr", json!({})),
        ("/v1/markets/fr", json!({"currency": "EUR"})),
    ] {
        shop.send(Method::PUT, path, body).created().await;
    }
    let document = current_document();
    let mut checked = 0;
    let mut accepted = Vec::new();
    for (method, path, operation) in operations(&document) {
        let Some(content) = operation.pointer("/requestBody/content") else {
            continue;
        };
        if path == TOLERANT || WITH_FILES.contains(&path) {
            continue;
        }
        let fields = field_paths(&document, &content["application/json"]["schema"]);
        let mut objects: Vec<&str> = fields
            .iter()
            .map(|field| field.rsplit_once('/').unwrap().0)
            .chain([""])
            .collect();
        objects.sort_unstable();
        objects.dedup();
        let url = path
            .replace("{product}", id_of(&product))
            .replace("{id}", id_of(&product["variants"][0]))
            .replace("{tag}", "fr")
            .replace("/markets/{key}", "/markets/fr")
            .replace("/refund", "/refund?key=a")
            .replace("/override", "/override?key=a");
        let url = without_braces(&url);
        for object in objects {
            // In a merge patch, `null` removes a field, so the parser might never see it.
            for value in [json!(1), Value::Null] {
                let body = completed(path, nested(&format!("{object}/nmae"), value));
                let request = shop.overwrite(method.clone(), &url).json(&body);
                let text = request.read_text().await;
                checked += 1;
                if !text.contains(r#"/nmae""#) {
                    accepted.push(format!("{method} {path} {body}: {text}"));
                }
            }
        }
    }
    assert!(accepted.is_empty(), "{}", accepted.join("\n"));
    assert!(checked > 250, "{checked}");
}

#[tokio::test]
async fn every_write_without_a_body_rejects_a_field() {
    let shop = Shop::start().await;
    let document = current_document();
    for (method, path, operation) in operations(&document) {
        if method != Method::GET && operation.get("requestBody").is_none() {
            shop.send(method, &without_braces(path), json!({"dry_run": true}))
                .invalid_at("/dry_run")
                .await;
        }
    }
}

#[tokio::test]
async fn a_write_without_a_body_accepts_an_empty_one_even_from_a_shopper() {
    let shop = Shop::start().await;
    let (product, _) = shop.world.product(&shop.key, "A", "active").await;
    let path = format!("/v1/products/{}/views", id_of(&product));
    let view = |body: &'static str| shop.world.request(Method::POST, &path).body(body);
    for body in ["", "\n", "{}", "null"] {
        assert!(view(body).status().await.is_success(), "{body}");
    }
    view(r#"{"count":9}"#).fetch().invalid_at("/count").await;
    problem(view("count=9").fetch().await, "invalid-json").await;
}

#[tokio::test]
async fn a_name_is_decoded_and_checked_after_the_credentials() {
    let world = World::start().await;
    for query in ["", "&", "%6cimit=1&", "sku=a=b"] {
        world
            .visit(&format!("/v1/products?{query}"))
            .fetch()
            .ok()
            .await;
    }
    for (query, name) in [
        ("limit=1&%6dar%6bet=ch", "market"),
        ("page%0A", "page"),
        ("Limit=1", "Limit"),
        ("limit%3D1", "limit=1"),
        ("=1", ""),
        ("%ff=1", "\u{fffd}"),
    ] {
        let request = world.visit(&format!("/v1/products?{query}"));
        assert_unknown_parameter(request.fetch().await, name).await;
    }
    let head = world.request(Method::HEAD, "/v1/shop?nmae=1");
    assert_eq!(head.status().await, StatusCode::BAD_REQUEST);

    let path = "/v1/keys?nmae=1";
    problem(world.visit(path).fetch().await, "unauthenticated").await;
    let reader = world.key(&[Scope::CatalogRead]).await;
    problem(world.get_as(&reader, path).fetch().await, "forbidden").await;
    problem(world.visit("/v1/nothing?a=1").fetch().await, "not-found").await;
}

#[tokio::test]
async fn preflights_and_paths_outside_the_api_accept_any_parameter() {
    const ORIGIN: &str = "https://shop.example";
    let world = World::with_http(|http| http.cors_origins = vec![ORIGIN.to_owned()]).await;
    // An identity provider sends the browser back to the console, with parameters of its own.
    let callback = "code=a&state=b&iss=https%3A%2F%2Fid.example&session_state=c&authuser=0";
    for path in ["/", "/console/main.js", "/docs", "/healthz", "/media/a.jpg"] {
        let plain = world.visit(path).status().await;
        let appended = world.visit(&format!("{path}?{callback}&utm_source=mail"));
        assert_eq!(appended.status().await, plain, "{path}");
        assert_ne!(plain, StatusCode::BAD_REQUEST, "{path}");
    }
    // Without the preflight's success, a script could not read why its request is rejected.
    let preflight = world
        .request(Method::OPTIONS, "/v1/shop?nmae=1")
        .header("origin", ORIGIN)
        .header("access-control-request-method", "GET");
    assert_eq!(preflight.status().await, StatusCode::OK);
    let rejected = world.visit("/v1/shop?nmae=1").header("origin", ORIGIN);
    let rejected = rejected.fetch().await;
    assert_eq!(rejected.headers()["access-control-allow-origin"], ORIGIN);
    assert_unknown_parameter(rejected, "nmae").await;
}

#[tokio::test]
async fn a_dry_run_in_the_query_instead_of_the_body_cancels_no_job() {
    let shop = Shop::start().await;
    let job = json!({"kind": "mail.send", "queue": "mail"});
    let job = shop.send(Method::POST, "/v1/jobs", job).created().await;
    let selection = json!({"filter": {"queue": "mail", "state": "waiting"}});
    let response = shop.send(Method::POST, "/v1/jobs/cancel?dry_run=true", selection);
    assert_unknown_parameter(response.await, "dry_run").await;
    let job = shop.get(&format!("/v1/jobs/{}", id_of(&job))).await;
    assert_eq!(job["state"], "waiting");
}

#[tokio::test]
async fn a_bucket_key_without_the_path_of_its_override_deletes_no_quota() {
    let shop = Shop::start().await;
    let path = "/v1/limits/monthly";
    let quota = json!({"burst": 5, "quota": {"period": "month", "time_zone": "UTC"}});
    let stored = shop.send(Method::PUT, path, quota).created().await;
    let request = shop.request(Method::DELETE, "/v1/limits/monthly?key=a");
    assert_unknown_parameter(request.fetch().await, "key").await;
    assert_eq!(shop.get(path).await, stored);
}

#[tokio::test]
async fn a_misspelled_locale_does_not_overwrite_the_original_synonyms() {
    let shop = Shop::start().await;
    let path = "/v1/search/synonyms";
    let english = json!({"groups": [["lamp", "light"]]});
    shop.send(Method::PUT, path, english.clone()).ok().await;
    let french = json!({"groups": [["lampe", "luminaire"]]});
    let response = shop.send(Method::PUT, "/v1/search/synonyms?lcoale=fr", french);
    assert_unknown_parameter(response.await, "lcoale").await;
    assert_eq!(shop.get(path).await, english);
}

#[tokio::test]
async fn a_misspelled_start_in_a_product_that_is_sent_back_starts_no_sale() {
    let shop = Shop::start().await;
    let (product, _) = shop.world.product(&shop.key, "A", "active").await;
    let path = format!("/v1/products/{}", id_of(&product));
    let page = shop.get(&path).await;
    let sale = json!({"sale": {"price": 100, "start_at": "2999-01-01T00:00:00Z"}});
    let mut edited = page.clone();
    edited["variants"][0] = merged(page["variants"][0].clone(), &sale);
    let request = shop.overwrite(Method::PUT, &path).json(&edited);
    request
        .fetch()
        .invalid_at("/variants/0/sale/start_at")
        .await;
    assert_eq!(shop.get(&path).await, page);
}

#[tokio::test]
async fn a_stock_count_with_an_unknown_field_is_rejected() {
    let shop = Shop::start().await;
    shop.world.product(&shop.key, "A", "active").await;
    let request = shop.request(Method::POST, "/v1/stock-counts");
    let request = request.header("content-type", "application/x-ndjson");
    let line = json!({"sku": "A", "on_hand": 7, "locaton": "berlin"});
    let report = request.body(line.to_string()).read_text().await;
    assert!(report.contains("locaton"), "{report}");
    assert_eq!(shop.get("/v1/stock/A").await["on_hand"], 0);
}
