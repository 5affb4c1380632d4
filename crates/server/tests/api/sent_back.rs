//! Responses that a client sends back, after a newer release has added a field to them.

use std::collections::BTreeSet;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion::modules::api;
use stanchion_testkit::{Fetch as _, Pending as _, id_of};

use crate::shop::Shop;
use crate::world::{header, merged};

const IGNORED: &str = "ignored-fields";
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

fn current_document() -> Value {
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

/// Returns the fields in the responses to a resource's `GET` and `PUT`, as in
/// `/variants/*/sale/price`.
fn response_fields(document: &Value, resource: &str) -> BTreeSet<String> {
    let mut fields = BTreeSet::new();
    for method in ["get", "put"] {
        let response = &document["paths"][resource][method]["responses"]["200"];
        let schema = &response["content"]["application/json"]["schema"];
        add_fields(document, schema, "", &mut fields);
    }
    fields
}

fn add_fields(document: &Value, schema: &Value, path: &str, fields: &mut BTreeSet<String>) {
    if let Some(reference) = schema["$ref"].as_str() {
        let target = document.pointer(&reference[1..]).unwrap();
        add_fields(document, target, path, fields);
    }
    for keyword in ["items", "additionalProperties"] {
        if let Some(item) = schema.get(keyword) {
            add_fields(document, item, &format!("{path}/*"), fields);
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
        _ => panic!("{resource} needs `accepts_response` and an example, or belongs in STRICT"),
    }
}

/// Saves a body, and returns the names of the ignored fields.
async fn save(shop: &Shop, path: &str, body: &Value) -> Option<String> {
    let response = shop.overwrite(Method::PUT, path).json(body).fetch().await;
    let status = response.status();
    let has_ignored = response.headers().contains_key(IGNORED);
    let ignored = has_ignored.then(|| header(&response, IGNORED));
    let text = response.text().await.unwrap();
    assert!(status.is_success(), "{path} {body}: {text}");
    ignored
}

/// Imports one line, and returns the first line of the report.
async fn import_line(shop: &Shop, line: &Value) -> Value {
    let request = shop.request(Method::POST, "/v1/catalog/import");
    let request = request.header("content-type", "application/x-ndjson");
    let report = request.body(line.to_string()).read_text().await;
    serde_json::from_str(report.lines().next().unwrap()).unwrap()
}

#[tokio::test]
async fn every_response_that_is_sent_back_can_have_unknown_fields_at_any_depth() {
    let shop = Shop::start().await;
    let variant_path = create_kit(&shop).await;
    let document = current_document();
    let mut checked = BTreeSet::new();
    for resource in resources(&document) {
        let (url, handwritten) = example(resource, &variant_path);
        assert_eq!(save(&shop, url, &handwritten).await, None, "{url}");
        let response = shop.get(url).await;
        assert_eq!(save(&shop, url, &response).await, None, "{url}");

        let fields = response_fields(&document, resource);
        for pointer in objects(&response, "") {
            let path = pointer.replace("/0", "/*");
            let prefix = format!("{path}/");
            let is_map = fields
                .iter()
                .filter_map(|field| field.strip_prefix(&prefix))
                .all(|rest| rest.starts_with('*'));
            if is_map {
                continue;
            }
            let newer = with_field(&shop.get(url).await, &pointer, "badge");
            let ignored = save(&shop, url, &newer).await;
            assert_eq!(ignored, Some(format!("{path}/badge")), "{url}");
            for marker in ["market", "locale"] {
                let view = with_field(&response, &pointer, marker);
                let expected = format!("{pointer}/{marker}");
                shop.overwrite(Method::PUT, url)
                    .json(&view)
                    .fetch()
                    .invalid_at(&expected)
                    .await;
            }
            checked.insert(path);
        }
        // Each save of a limit counts as a change.
        let revision = json!({"version": null, "updated_at": null});
        let saved = merged(shop.get(url).await, &revision);
        assert_eq!(saved, merged(response.clone(), &revision), "{url}");

        // The synonyms have only one field, so their body cannot be told from a response.
        if handwritten != response {
            let typo = with_field(&handwritten, "", "nmae");
            shop.overwrite(Method::PUT, url)
                .json(&typo)
                .fetch()
                .invalid_at("/nmae")
                .await;
        }
        let headers = &document["paths"][resource]["put"]["responses"]["200"]["headers"];
        assert!(headers.get("Ignored-Fields").is_some(), "{resource}");
    }
    for path in ["/rate", "/variants/*/price/compare_at", "/components/*"] {
        assert!(checked.contains(path), "{path} is not in {checked:?}");
    }
}

#[tokio::test]
async fn the_edits_in_a_page_with_unknown_fields_are_saved_or_rejected() {
    let shop = Shop::start().await;
    let variant_path = create_kit(&shop).await;
    let url = "/v1/products/lamp-lamp";
    let mut page = with_field(&shop.get(url).await, "", "badge");
    page["attributes"]["badge"] = json!("New");
    page["variants"][0]["stock"] = json!({"on_hand": 3});
    assert_eq!(save(&shop, url, &page).await.unwrap(), "/badge");
    assert_eq!(shop.get(url).await["attributes"], page["attributes"]);
    assert_eq!(shop.get("/v1/stock/LAMP").await["on_hand"], 3);

    // No response has `stock`, so a field in it is the client's own.
    page["variants"][0]["stock"] = json!({"on_hand": 5, "expected": 3, "locaton": "berlin"});
    let pointer = "/variants/0/stock/locaton";
    shop.overwrite(Method::PUT, url)
        .json(&page)
        .fetch()
        .invalid_at(pointer)
        .await;

    let page = shop.get(PRODUCT).await;
    let priced = merged(page.clone(), &json!({"price": 100}));
    shop.overwrite(Method::PUT, PRODUCT)
        .json(&priced)
        .fetch()
        .invalid_at("/price")
        .await;
    let item = &shop.get("/v1/products?limit=1").await["items"][0];
    let url = format!("/v1/products/{}", id_of(item));
    shop.overwrite(Method::PUT, &url)
        .json(item)
        .fetch()
        .invalid_at("/variant")
        .await;
    let in_dollars = merged(page["variants"][0].clone(), &json!({"currency": "USD"}));
    let refused = shop
        .overwrite(Method::PUT, &variant_path)
        .json(&in_dollars)
        .fetch()
        .await;
    assert_eq!(refused.status(), StatusCode::UNPROCESSABLE_ENTITY);
}

#[tokio::test]
async fn a_variant_is_recognized_in_a_handwritten_body() {
    let shop = Shop::start().await;
    create_kit(&shop).await;
    let variant = with_field(&shop.get(PRODUCT).await["variants"][0], "", "badge");
    let body = json!({"variants": [variant]});
    let ignored = save(&shop, PRODUCT, &body).await;
    assert_eq!(ignored.unwrap(), "/variants/*/badge");
    let typo = with_field(&body, "", "nmae");
    shop.overwrite(Method::PUT, PRODUCT)
        .json(&typo)
        .fetch()
        .invalid_at("/nmae")
        .await;
}

#[tokio::test]
async fn a_handwritten_variant_in_a_response_stays_strict() {
    let shop = Shop::start().await;
    create_kit(&shop).await;
    let mut page = shop.get(PRODUCT).await;
    let variants = page["variants"].as_array_mut().unwrap();
    let pointer = format!("/variants/{}/enabeld", variants.len());
    variants.push(json!({"sku": "NEW", "regular_price": 1, "enabeld": false}));
    shop.overwrite(Method::PUT, PRODUCT)
        .json(&page)
        .fetch()
        .invalid_at(&pointer)
        .await;
}

#[tokio::test]
async fn the_header_escapes_hostile_names_and_is_bounded() {
    let shop = Shop::start().await;
    create_kit(&shop).await;
    let response = shop.get("/v1/shop").await;
    let hostile = with_field(&response, "", "a\r\nSet-Cookie: ä, /*\0");
    let ignored = save(&shop, "/v1/shop", &hostile).await.unwrap();
    assert_eq!(ignored, "/a%0D%0ASet-Cookie%3A%20%C3%A4%2C%20~1%2A%00");

    let mut crowded = response;
    for number in 0..200 {
        crowded[format!("{number}{}", "🏕".repeat(200))] = json!(1);
    }
    let ignored = save(&shop, "/v1/shop", &crowded).await.unwrap();
    assert!(ignored.len() <= 1_005, "{ignored}");
    assert!(ignored.ends_with(", ..."), "{ignored}");
}

#[tokio::test]
async fn an_import_ignores_and_reports_the_unknown_fields_of_a_response() {
    let shop = Shop::start().await;
    create_kit(&shop).await;
    let path = "/v1/catalog/export?complete=true";
    let export = shop.request(Method::GET, path).read_text().await;
    let kit = export.lines().find(|line| line.contains("KIT")).unwrap();
    let kit: Value = serde_json::from_str(kit).unwrap();
    assert_eq!(import_line(&shop, &kit).await.get("warnings"), None);

    let mut newer = with_field(&with_field(&kit, "", "badge"), "/variants/0/sale", "label");
    newer["name"] = json!("Lamp kit");
    let report = import_line(&shop, &newer).await;
    let warning = &report["warnings"][0];
    assert_eq!(warning["kind"], "unknown_fields", "{report}");
    assert_eq!(warning["example"], "/badge, /variants/*/sale/label");
    assert_eq!(shop.get(PRODUCT).await["name"], "Lamp kit");

    for (line, pointer) in [
        (with_field(&kit, "", "locale"), "/locale"),
        (
            with_field(&kit, "/variants/0", "market"),
            "/variants/0/market",
        ),
        (json!({"id": kit["id"], "nmae": "Kit"}), "/nmae"),
    ] {
        let report = import_line(&shop, &line).await;
        let error = &report["reason"]["invalid"][0];
        assert_eq!(error["pointer"], pointer, "{report}");
    }
}
