//! Responses that a client sends back with `PUT`, or as a line of an import.

use std::collections::BTreeSet;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion::modules::api;
use stanchion_testkit::{Fetch as _, Pending as _, id_of, in_repository, problem};

use crate::shop::Shop;
use crate::world::merged;

const PRODUCT: &str = "/v1/products/kit";

/// The `PUT` routes whose body is never a response. All others must accept one.
const STRICT: [&str; 7] = [
    // These have a response with other fields than their body, or none.
    "/v1/drill",
    "/v1/limits/{name}/override",
    "/v1/mitigations/{name}",
    "/v1/switches/{name}",
    // The `definition` in a response is the client's own text.
    "/v1/schedules/{name}",
    // No route returns this body for a client to edit.
    "/v1/queues/{queue}/rate",
    // A response has only the origin of the URL, which must not replace the URL.
    "/v1/webhooks/{name}",
];

pub(crate) fn current_document() -> Value {
    serde_json::from_str(&api(None).openapi()).unwrap()
}

/// Returns the paths whose `PUT` must accept a response.
fn resources(document: &Value) -> Vec<&str> {
    let mut resources = Vec::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        if item.get("put").is_some() && !STRICT.contains(&path.as_str()) {
            resources.push(path.as_str());
        }
    }
    resources
}

/// Returns the fields in the responses to a resource's `GET` and `PUT`.
fn response_fields(document: &Value, resource: &str) -> BTreeSet<String> {
    let mut fields = BTreeSet::new();
    for method in ["get", "put"] {
        let response = &document["paths"][resource][method]["responses"]["200"];
        let schema = &response["content"]["application/json"]["schema"];
        fields.extend(field_paths(document, schema));
    }
    fields
}

/// Returns the fields of a schema at any depth, as in `/variants/0/markets/*/sale`.
pub(crate) fn field_paths(document: &Value, schema: &Value) -> BTreeSet<String> {
    let mut fields = BTreeSet::new();
    add_fields(document, schema, "", &mut fields);
    fields
}

fn add_fields(document: &Value, schema: &Value, path: &str, fields: &mut BTreeSet<String>) {
    if let Some(reference) = schema["$ref"].as_str() {
        let target = document.pointer(&reference[1..]).unwrap();
        add_fields(document, target, path, fields);
    }
    for (keyword, segment) in [("items", "0"), ("additionalProperties", "*")] {
        if let Some(item) = schema.get(keyword) {
            add_fields(document, item, &format!("{path}/{segment}"), fields);
        }
    }
    for keyword in ["allOf", "anyOf", "oneOf"] {
        for part in schema[keyword].as_array().into_iter().flatten() {
            add_fields(document, part, path, fields);
        }
    }
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}/{name}");
        add_fields(document, field, &path, fields);
        fields.insert(path);
    }
}

/// Builds a body that has only `value`, at one of the [`field_paths`]. A map gets the key `fr`.
pub(crate) fn nested(path: &str, value: Value) -> Value {
    let segments = path[1..].rsplit('/');
    segments.fold(value, |inner, segment| match segment {
        "0" => json!([inner]),
        "*" => json!({"fr": inner}),
        name => json!({name: inner}),
    })
}

/// Returns the JSON Pointers of all objects in a value.
fn objects(value: &Value, pointer: &str) -> Vec<String> {
    let mut found = Vec::new();
    if let Some(fields) = value.as_object() {
        found.push(pointer.to_owned());
        for (name, field) in fields {
            found.extend(objects(field, &format!("{pointer}/{name}")));
        }
    }
    for (index, item) in value.as_array().into_iter().flatten().enumerate() {
        found.extend(objects(item, &format!("{pointer}/{index}")));
    }
    found
}

fn with_field(body: &Value, pointer: &str, name: &str) -> Value {
    let mut body = body.clone();
    body.pointer_mut(pointer).unwrap()[name] = json!({"text": "New"});
    body
}

/// Creates a bundle that is on sale, so that its page has every kind of object that can be written.
/// Returns the path of its variant.
async fn create_kit(shop: &Shop) -> String {
    shop.world.product(&shop.key, "LAMP", "active").await;
    // In these maps, the name of a view's marker is ordinary data.
    let kit = json!({
        "name": "Kit", "status": "active", "categories": ["lamps"],
        "attributes": {"market": "ch"}, "private_attributes": {"locale": "fr"},
        "variants": [{
            "sku": "KIT", "options": {"locale": "de"}, "attributes": {"market": "at"}, "regular_price": 900,
            "sale": {"price": 800}, "components": [{"sku": "LAMP", "quantity": 2}],
        }],
    });
    let kit = shop.create_product(kit).await;
    format!("/v1/variants/{}", id_of(&kit["variants"][0]))
}

/// Returns the URL of an example of a resource, and a body for it as a person would write it.
fn example<'a>(resource: &'a str, variant_path: &'a str) -> (&'a str, Value) {
    match resource {
        "/v1/categories/{key}" => ("/v1/categories/lamps", json!({"name": "Lamps"})),
        "/v1/limits/{name}" => (
            "/v1/limits/mails",
            json!({"rate": {"tokens": 1, "period_seconds": 60}, "burst": 5}),
        ),
        "/v1/locations/{code}" => (
            "/v1/locations/berlin",
            json!({"code": "berlin", "name": "Berlin", "priority": 1}),
        ),
        "/v1/locales/{tag}" => (
            "/v1/locales/it",
            json!({"labels": {"color": {"label": "Colore"}}}),
        ),
        "/v1/markets/{key}" => (
            "/v1/markets/li",
            json!({"currency": "CHF", "rounding": {"step": 5}}),
        ),
        "/v1/products/{product}" => (PRODUCT, json!({"name": "Lamp kit", "version": 1})),
        "/v1/reports/settings" => (resource, json!({"time_zone": "Europe/Berlin"})),
        "/v1/search/synonyms" => (resource, json!({"groups": [["lamp", "light"]]})),
        "/v1/shop" => (resource, json!({"currency": "EUR"})),
        "/v1/stock-settings" => (resource, json!({"low_stock": 0})),
        "/v1/variants/{id}" => (variant_path, json!({"weight_grams": 700})),
        _ => panic!("{resource} needs an example, or belongs in STRICT"),
    }
}

async fn save(shop: &Shop, path: &str, body: &Value) {
    let response = shop.overwrite(Method::PUT, path).json(body).fetch().await;
    let status = response.status();
    let text = response.text().await.unwrap();
    assert!(status.is_success(), "{path} {body}: {text}");
}

async fn assert_rejected(shop: &Shop, path: &str, body: &Value, pointer: &str) {
    let request = shop.overwrite(Method::PUT, path).json(body);
    request.fetch().invalid_at(pointer).await;
}

/// Imports one line, and returns the first line of the report.
async fn import_line(shop: &Shop, line: &Value) -> Value {
    let request = shop.request(Method::POST, "/v1/catalog/import");
    let request = request.header("content-type", "application/x-ndjson");
    let report = request.body(line.to_string()).read_text().await;
    serde_json::from_str(report.lines().next().unwrap()).unwrap()
}

#[tokio::test]
async fn every_response_can_be_sent_back_but_not_with_an_unknown_field() {
    let shop = Shop::start().await;
    let variant_path = create_kit(&shop).await;
    let document = current_document();
    let mut checked = BTreeSet::new();
    for resource in resources(&document) {
        let (url, handwritten) = example(resource, &variant_path);
        save(&shop, url, &handwritten).await;
        let response = shop.get(url).await;
        save(&shop, url, &response).await;

        let fields = response_fields(&document, resource);
        for pointer in objects(&response, "") {
            let prefix = format!("{pointer}/");
            let is_map = fields
                .iter()
                .filter_map(|field| field.strip_prefix(&prefix))
                .all(|rest| rest.starts_with('*'));
            if is_map {
                continue;
            }
            for name in ["badge", "market", "locale"] {
                // A `price` is accepted only as a whole.
                let expected = match pointer.split_once("/price") {
                    Some((variant, _)) => format!("{variant}/price"),
                    None => format!("{pointer}/{name}"),
                };
                let edited = with_field(&response, &pointer, name);
                assert_rejected(&shop, url, &edited, &expected).await;
            }
            checked.insert(pointer);
        }
        // Each save of a limit counts as a change.
        let revision = json!({"version": null, "updated_at": null});
        let saved = merged(shop.get(url).await, &revision);
        assert_eq!(saved, merged(response, &revision), "{url}");
    }
    for pointer in [
        "/rate",
        "/variants/0/price/compare_at",
        "/components/0",
        "/breadcrumbs/0",
    ] {
        assert!(checked.contains(pointer), "{pointer} is not in {checked:?}");
    }
}

/// Exports and saved responses outlive the release that has written them.
#[tokio::test]
async fn no_field_in_a_response_of_any_release_is_unknown() {
    let shop = Shop::start().await;
    let variant_path = create_kit(&shop).await;
    save(&shop, "/v1/locales/fr", &json!({})).await;
    save(&shop, "/v1/markets/fr", &json!({"currency": "EUR"})).await;
    let mut documents = vec![current_document()];
    for release in std::fs::read_dir(in_repository("compatibility/releases")).unwrap() {
        let text = std::fs::read(release.unwrap().path().join("openapi.json")).unwrap();
        documents.push(serde_json::from_slice(&text).unwrap());
    }
    for resource in resources(&documents[0]) {
        let (url, handwritten) = example(resource, &variant_path);
        save(&shop, url, &handwritten).await;
        let fields: BTreeSet<String> = documents
            .iter()
            .flat_map(|document| response_fields(document, resource))
            .collect();
        for field in fields {
            // Only a view for a locale has these, and it cannot be saved.
            if resource == "/v1/products/{product}" && field.starts_with("/labels") {
                continue;
            }
            let body = nested(&field, Value::Null);
            let request = shop.overwrite(Method::PUT, url).json(&body);
            let text = request.read_text().await;
            assert!(!text.contains("is unknown"), "{url} {body}: {text}");
        }
    }
}

#[tokio::test]
async fn the_edits_in_a_page_are_saved_or_rejected() {
    let shop = Shop::start().await;
    let variant_path = create_kit(&shop).await;
    let url = "/v1/products/lamp-lamp";
    let mut page = shop.get(url).await;
    page["attributes"]["badge"] = json!("New");
    page["variants"][0]["stock"] = json!({"on_hand": 3});
    save(&shop, url, &page).await;
    assert_eq!(shop.get(url).await["attributes"], page["attributes"]);
    assert_eq!(shop.get("/v1/stock/LAMP").await["on_hand"], 3);

    page["variants"][0]["stock"] = json!({"on_hand": 5, "expected": 3, "locaton": "berlin"});
    assert_rejected(&shop, url, &page, "/variants/0/stock/locaton").await;

    let page = shop.get(PRODUCT).await;
    let priced = merged(page.clone(), &json!({"price": 100}));
    assert_rejected(&shop, PRODUCT, &priced, "/price").await;
    let item = &shop.get("/v1/products?limit=1").await["items"][0];
    let url = format!("/v1/products/{}", id_of(item));
    let refused = shop.overwrite(Method::PUT, &url).json(item).fetch().await;
    let told = problem(refused, "validation").await;
    let mut errors = told["errors"].as_array().unwrap().iter();
    assert!(errors.any(|error| error["pointer"] == "/variant"), "{told}");
    let in_dollars = merged(page["variants"][0].clone(), &json!({"currency": "USD"}));
    let refused = shop
        .overwrite(Method::PUT, &variant_path)
        .json(&in_dollars)
        .fetch()
        .await;
    assert_eq!(refused.status(), StatusCode::UNPROCESSABLE_ENTITY);
}

#[tokio::test]
async fn an_import_accepts_a_complete_export_but_no_unknown_field() {
    let shop = Shop::start().await;
    create_kit(&shop).await;
    let path = "/v1/catalog/export?complete=true";
    let export = shop.request(Method::GET, path).read_text().await;
    let kit = export.lines().find(|line| line.contains("KIT")).unwrap();
    let mut kit: Value = serde_json::from_str(kit).unwrap();
    kit["name"] = json!("Lamp kit");

    for (line, pointer) in [
        (with_field(&kit, "", "badge"), "/badge"),
        (
            with_field(&kit, "/variants/0/sale", "label"),
            "/variants/0/sale/label",
        ),
        (with_field(&kit, "", "locale"), "/locale"),
        (
            with_field(&kit, "/variants/0", "market"),
            "/variants/0/market",
        ),
        (json!({"id": kit["id"], "nmae": "Kit"}), "/nmae"),
        (json!({"sku": "KIT", "slae": null}), "/slae"),
        (
            json!({"sku": "KIT", "images": [{"src": "a.jpg"}]}),
            "/images/0/src",
        ),
    ] {
        let report = import_line(&shop, &line).await;
        let error = &report["reason"]["invalid"][0];
        assert_eq!(error["pointer"], pointer, "{report}");
    }
    assert_eq!(shop.get(PRODUCT).await["name"], "Kit");

    assert_eq!(import_line(&shop, &kit).await.get("warnings"), None);
    assert_eq!(shop.get(PRODUCT).await["name"], "Lamp kit");
}
