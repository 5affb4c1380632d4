//! Values of a wrong type in each JSON body of the OpenAPI document.

use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, id_of};
use stanchion_web::auth::Scope;

use crate::world::{World, merged};

/// Words of Rust and of `serde`.
const FOREIGN: &str =
    "struct enum newtype sequence map tuple unit field fields u8 u16 u32 u64 usize i32 i64 f64";

/// Messages for an array in place of an object.
const REJECTIONS: [&str; 2] = ["must be an object", "must be a JSON object"];

/// Returns a value of each JSON type for a schema, and for each of its fields and items. The flag
/// marks an array in place of an object.
fn bodies(document: &Value, schema: &Value) -> Vec<(Value, bool)> {
    if let Some(reference) = schema["$ref"].as_str() {
        return bodies(document, document.pointer(&reference[1..]).unwrap());
    }
    if let Some(first) = schema["oneOf"].get(0).or(schema["allOf"].get(0)) {
        return bodies(document, first);
    }
    let others = [json!(-1.5), json!("?"), json!({"?": null})];
    let mut all = others.map(|value| (value, false)).to_vec();
    all.push((json!([]), schema["type"] == "object"));
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let values = bodies(document, field).into_iter();
        all.extend(values.map(|(value, flag)| (json!({name: value}), flag)));
    }
    if let Some(item) = schema.get("items") {
        let values = bodies(document, item).into_iter();
        all.extend(values.map(|(value, flag)| (json!([value]), flag)));
    }
    all
}

/// Adds the required fields around a part that is read only if the rest is valid: a product's
/// `stock`, or the `job` of a batch's item.
pub(crate) fn completed(path: &str, mut body: Value) -> Value {
    if path == "/v1/jobs/batch" && body.pointer("/items/0/job").is_some() {
        body["items"][0]["idempotency_key"] = json!("1");
    }
    if !path.starts_with("/v1/products") {
        return body;
    }
    let pointer = if body["variants"].is_array() {
        "/variants/0"
    } else {
        ""
    };
    if let Some(variant) = body.pointer_mut(pointer)
        && variant.get("stock").is_some()
    {
        *variant = merged(json!({"sku": "A", "regular_price": 1}), variant);
        body["name"] = json!("Lamp");
    }
    body
}

#[tokio::test]
async fn no_body_accepts_an_array_as_an_object_or_names_a_rust_type() {
    let world = World::start().await;
    let key = world.key(&Scope::ALL).await;
    let mut product = crate::world::product("A", "active");
    product["categories"] = json!(["key"]);
    let product = world
        .post_as(&key, "/v1/products")
        .json(&product)
        .read_json()
        .await;
    let document = world.visit("/openapi.json").read_json().await;
    let mut arrays = 0;
    let mut wrong = Vec::new();
    for (path, operations) in document["paths"].as_object().unwrap() {
        let path = path
            .replace("{product}", id_of(&product))
            .replace("{id}", id_of(&product["variants"][0]))
            .replace(['{', '}'], "")
            .replace("/refund", "/refund?key=a")
            .replace("/override", "/override?key=a");
        for (method, operation) in operations.as_object().unwrap() {
            let schema = operation.pointer("/requestBody/content/application~1json/schema");
            for (body, is_array) in schema
                .map(|schema| bodies(&document, schema))
                .unwrap_or_default()
            {
                let body = completed(&path, body);
                let request = world.overwrite(method.to_uppercase().parse().unwrap(), &path);
                let request = request.bearer_auth(&key).json(&body);
                let text = request.read_text().await;
                // A translator's row has a field that is called `field`.
                let prose = text
                    .replace(r#""pointer":"/items/0/field""#, "")
                    .replace("`id`, `field`, `locale`", "");
                let mut words = prose.split(|c: char| !c.is_alphanumeric());
                let is_foreign = words.any(|word| FOREIGN.split(' ').any(|other| other == word))
                    || text.contains("unknown variant");
                let is_rejected = REJECTIONS.iter().any(|rejection| text.contains(rejection));
                arrays += usize::from(is_array);
                if is_foreign || (is_array && !is_rejected) {
                    wrong.push(format!("{method} {path} {body}: {text}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(arrays > 30, "{arrays}");
}
