//! OpenAPI document and pages for browsers.

use std::collections::BTreeSet;

use reqwest::StatusCode;
use serde_json::{Map, Value};
use stanchion::modules::api;
use stanchion_testkit::{Fetch as _, assert_contains, assert_lacks, in_repository};
use stanchion_web::auth::{Access, Scope};
use stanchion_web::{MEDIA_TYPE, ProblemKind};

use crate::world::{World, header};

/// Routes for browsers, which are not part of the document.
const PAGES: [&str; 5] = [
    "/",
    "/console/{*path}",
    "/docs",
    "/docs/{file}",
    "/problems/{name}",
];

#[test]
fn the_document_is_the_one_in_the_repository() {
    let file = in_repository("docs/openapi.json");
    if std::env::var_os("STANCHION_BLESS").is_some() {
        std::fs::write(&file, api(None).openapi()).unwrap();
    }
    let kept = std::fs::read_to_string(&file).unwrap_or_default();
    assert!(
        kept == api(None).openapi(),
        "docs/openapi.json is not current: run cargo xtask openapi"
    );
}

fn operations(document: &Value) -> Vec<(String, &Value)> {
    let paths = document["paths"].as_object().unwrap();
    let named = paths.iter().flat_map(|(path, item)| {
        let methods = item.as_object().unwrap().iter();
        methods.map(move |(method, operation)| {
            (format!("{} {path}", method.to_uppercase()), operation)
        })
    });
    named.collect()
}

/// The ids become the clients' methods, so a user should be able to guess them from the route.
#[test]
fn the_verb_of_an_operation_id_follows_from_its_method() {
    let document: Value = serde_json::from_str(&api(None).openapi()).unwrap();
    let mut ids = BTreeSet::new();
    for (route, operation) in operations(&document) {
        let id = operation["operationId"].as_str().unwrap();
        assert!(ids.insert(id), "two operations are called {id}");
        let (verb, _noun) = id.split_once('_').unwrap();
        let method = match verb {
            "get" | "list" | "search" | "export" => "GET",
            "put" => "PUT",
            "update" => "PATCH",
            // A revoked API key stays in the list, so it is not deleted.
            "delete" | "revoke" => "DELETE",
            _ => "POST",
        };
        assert!(
            route.starts_with(method),
            "{route} is called {id}, but `{verb}` is a verb for {method}; see STYLE.md"
        );
    }
}

#[test]
fn no_schema_has_the_suffix_of_an_internal_type() {
    let document: Value = serde_json::from_str(&api(None).openapi()).unwrap();
    let schemas = document["components"]["schemas"].as_object().unwrap();
    for name in schemas.keys() {
        assert!(
            !name.ends_with("View") && !name.ends_with("Name"),
            "give {name} a public name with `#[schema(as = …)]`"
        );
    }
}

/// Returns the object schemas that a part of each operation contains or refers to, with the name of
/// their component or route.
fn objects_in<'a>(document: &'a Value, part: &str) -> Vec<(String, &'a Value)> {
    let mut pending: Vec<_> = operations(document)
        .into_iter()
        .map(|(route, operation)| (route, &operation[part]))
        .collect();
    let mut visited = BTreeSet::new();
    let mut objects = Vec::new();
    while let Some((name, value)) = pending.pop() {
        if let Some(reference) = value["$ref"].as_str()
            && visited.insert(reference)
        {
            let component = document.pointer(&reference[1..]).unwrap();
            pending.push((reference.to_owned(), component));
        }
        let fields = value.as_object().into_iter().flat_map(Map::values);
        let items = value.as_array().into_iter().flatten();
        pending.extend(fields.chain(items).map(|child| (name.clone(), child)));
        if value["properties"].is_object() {
            objects.push((name, value));
        }
    }
    objects
}

/// Returns whether OpenAPI Generator gives a Java field with this schema an initial value.
fn has_initial_value(document: &Value, schema: &Value) -> bool {
    if !schema["default"].is_null() {
        return true;
    }
    if let Some(reference) = schema["$ref"].as_str() {
        return has_initial_value(document, document.pointer(&reference[1..]).unwrap());
    }
    let is_map = schema["type"] == "object" && schema["properties"].is_null();
    is_map || schema["type"] == "array"
}

/// The client would send that value, and so replace a stored one that its caller wanted to keep.
#[test]
fn no_optional_field_of_a_request_has_an_initial_value_in_a_generated_client() {
    let document: Value = serde_json::from_str(&api(None).openapi()).unwrap();
    let objects = objects_in(&document, "requestBody");
    assert!(objects.len() > 50, "{}", objects.len());
    let mut wrong = BTreeSet::new();
    for (name, object) in objects {
        let required = object["required"].as_array().cloned().unwrap_or_default();
        for (field, schema) in object["properties"].as_object().unwrap() {
            if !required.contains(&field.as_str().into()) && has_initial_value(&document, schema) {
                wrong.insert(format!("{name}/{field}"));
            }
        }
    }
    assert_eq!(wrong, BTreeSet::new());
}

#[test]
fn every_response_may_gain_fields() {
    let document: Value = serde_json::from_str(&api(None).openapi()).unwrap();
    let objects = objects_in(&document, "responses");
    assert!(objects.len() > 100, "{}", objects.len());
    let closed: BTreeSet<_> = objects
        .into_iter()
        .filter(|(_, object)| object["additionalProperties"] == false)
        .map(|(name, _)| name)
        .collect();
    assert_eq!(closed, BTreeSet::new());
}

#[tokio::test]
async fn the_document_contains_the_access_of_every_route() {
    let world = World::start().await;
    let document: Value = world.visit("/openapi.json").read_json().await;
    assert_eq!(document["openapi"], "3.1.0");
    let described = operations(&document);
    for route in api(None).routes() {
        let name = format!("{} {}", route.method, route.path);
        if PAGES.contains(&&*route.path) {
            continue;
        }
        let (_, operation) = described.iter().find(|(known, _)| *known == name).unwrap();
        assert_eq!(operation["x-access"], route.access.to_string(), "{name}");
        assert!(operation["summary"].is_string(), "{name} has no summary");
        let security = operation["security"].as_array().unwrap();
        match route.access {
            Access::Open => assert!(security.is_empty()),
            Access::AnonymousRead(_) | Access::Either(..) => {
                assert_eq!(security.len(), 2, "{name}");
            }
            Access::AnyKey => assert_eq!(security[0]["bearer"], serde_json::json!([])),
            Access::Operator => assert_eq!(security[0]["bearer"][0], "ops", "{name}"),
            Access::Key(scope) => assert_eq!(security[0]["bearer"][0], scope.as_str(), "{name}"),
        }
    }
}

#[test]
fn the_handbook_explains_every_scope() {
    let page = std::fs::read_to_string(in_repository("docs/http-api.md")).unwrap();
    for scope in Scope::ALL {
        assert_contains(&page, &format!("| `{}` |", scope.as_str()));
    }
}

#[test]
fn every_problem_is_documented_by_an_operation() {
    let document: Value = serde_json::from_str(&api(None).openapi()).unwrap();
    let operations = operations(&document);
    for kind in api(None).problems() {
        let name = format!("`{}`", kind.name());
        let is_documented = operations.iter().any(|(_, operation)| {
            let response = &operation["responses"][kind.status().as_str()];
            let is_problem = response["content"].get(MEDIA_TYPE).is_some();
            is_problem && response["description"].as_str().unwrap().contains(&name)
        });
        // The router returns `method-not-allowed`, not an operation.
        let is_exempt = kind.name() == ProblemKind::METHOD_NOT_ALLOWED.name();
        assert!(is_documented || is_exempt, "no operation documents {name}");
    }
}

#[tokio::test]
async fn the_documentation_page_loads_only_files_of_this_server() {
    let world = World::start().await;
    let moved = world.visit("/docs").fetch().await;
    assert_eq!(moved.status(), StatusCode::PERMANENT_REDIRECT);
    let page = world.visit(&header(&moved, "location")).fetch().await;
    let policy = header(&page, "content-security-policy");
    assert_contains(&policy, "default-src 'none'");
    assert_contains(&policy, "script-src 'self';");
    let page = page.text().await.unwrap();
    assert_lacks(&page, "http://");
    assert_lacks(&page, "https://");
    let quoted = page
        .split('"')
        .filter(|text| text.ends_with(".js") || text.ends_with(".css"));
    let files: Vec<&str> = quoted.map(|text| text.trim_start_matches("./")).collect();
    assert!(files.len() >= 4, "{page}");
    for file in files {
        let response = world.visit(&format!("/docs/{file}")).fetch().await;
        assert_eq!(response.status(), StatusCode::OK, "{file}");
        assert!(!response.bytes().await.unwrap().is_empty());
    }
    for script in page.split("<script").skip(1) {
        let inline = script.split(['>', '<']).nth(1).unwrap();
        assert_eq!(inline.trim(), "");
    }
    let setup = world
        .visit("/docs/swagger-initializer.js")
        .read_text()
        .await;
    assert_contains(&setup, "/openapi.json");
    assert_contains(&setup, "showExtensions");
}

#[tokio::test]
async fn the_type_of_every_problem_is_the_url_of_its_explanation() {
    let world = World::start().await;
    for kind in api(None).problems() {
        let name = kind.name();
        let status = kind.status().as_u16();
        let response = world.visit(&format!("/problems/{name}")).fetch().await;
        assert_eq!(response.status(), StatusCode::OK);
        assert!(header(&response, "content-type").starts_with("text/markdown"));
        let section = response.text().await.unwrap();
        let first = format!("## {name}\n\n{status} · {}", kind.title());
        assert!(section.starts_with(&first), "{section}");
        assert_eq!(section.matches("\n## ").count(), 0);
        let browser = world
            .visit(&format!("/problems/{name}"))
            .header("accept", "text/html,*/*;q=0.8");
        let response = browser.fetch().await;
        assert!(header(&response, "content-type").starts_with("text/html"));
        assert!(
            header(&response, "vary")
                .split(", ")
                .any(|name| name == "accept")
        );
        assert_contains(
            &header(&response, "content-security-policy"),
            "default-src 'none'",
        );
        let page = response.text().await.unwrap();
        assert!(
            page.contains(&format!("<h1>{name}</h1>")) && !page.contains(".md"),
            "{page}"
        );
    }
    let sections = include_str!("../../../../docs/problems.md").matches("\n## ");
    assert_eq!(
        sections.count(),
        api(None).problems().len(),
        "every section is a type"
    );
    let unknown = world.visit("/problems/unknown").fetch().await;
    assert_eq!(unknown.status(), StatusCode::NOT_FOUND);
}
