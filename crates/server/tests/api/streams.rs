//! Import and export.

use std::io::Read as _;

use futures_util::stream;
use reqwest::StatusCode;
use serde_json::{Value, json};
use stanchion_stock::{Adjust, Lines, Reserve};
use stanchion_testkit::data::{RETAIL_PRODUCTS, retail_products};
use stanchion_testkit::{Fetch as _, on_both_databases, problem, small_or_large};
use stanchion_web::auth::Scope;

use crate::world::{World, product};

async fn import(world: &World, key: &str, body: Vec<u8>) -> Vec<Value> {
    import_to(world, key, "", body).await
}

async fn import_to(world: &World, key: &str, query: &str, body: Vec<u8>) -> Vec<Value> {
    // The chunks do not end at line breaks, as on a real network.
    let chunks: Vec<_> = body
        .chunks(7_001)
        .map(|chunk| Ok::<_, std::io::Error>(chunk.to_vec()))
        .collect();
    let request = world.post_as(key, &format!("/v1/catalog/import{query}"));
    let request = request.header("content-type", "application/x-ndjson");
    let request = request.timeout(std::time::Duration::from_secs(60));
    let response = request
        .body(reqwest::Body::wrap_stream(stream::iter(chunks)))
        .fetch()
        .await;
    assert_eq!(response.status(), StatusCode::OK);
    let text = response.text().await.unwrap();
    text.lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

async fn export(world: &World, key: &str) -> String {
    let response = world.get_as(key, "/v1/catalog/export").fetch().await;
    assert_eq!(response.headers()["content-type"], "application/x-ndjson");
    response.text().await.unwrap()
}

on_both_databases! { an_import_can_be_exported newer_exports_of_a_shop_update_in_place }

const HEADER: &str = "Handle,Title,Option1 Name,Option1 Value,Option2 Name,Option2 Value,SKU,Price,Inventory quantity,Image Src";

async fn newer_exports_of_a_shop_update_in_place(world: World) {
    let key = world.key(&Scope::ALL).await;
    for step in include_str!("shop_exports.txt").split("\n\n").skip(1) {
        let lines: Vec<&str> = step.lines().filter(|line| !line.starts_with('#')).collect();
        let [query, rows @ .., expected] = &lines[..] else {
            panic!("{step}")
        };
        if let Some((_, sku)) = step
            .lines()
            .find_map(|line| line.split_once("Reserved from here on: "))
        {
            let stock = &world.stock;
            stock.adjust(Adjust::new(sku, 2), None).await.unwrap();
            let hold = Reserve::new(Lines::one(sku, 2).unwrap());
            stock.reserve(hold, None).await.unwrap();
        }
        if let Some((_, sku)) = step
            .lines()
            .find_map(|line| line.split_once("At a depot from here on: "))
        {
            let put = world.request(reqwest::Method::PUT, "/v1/locations/depot");
            let put = put.bearer_auth(&key).json(&json!({"name": "Depot"}));
            assert_eq!(put.status().await, StatusCode::CREATED);
            let delivery = Adjust {
                location: Some("depot".to_owned()),
                ..Adjust::new(sku, 2)
            };
            world.stock.adjust(delivery, None).await.unwrap();
        }
        let query = format!("?currency=EUR{query}");
        let body = format!("{HEADER}\n{}", rows.join("\n"));
        let report = import_to(&world, &key, &query, body.into_bytes()).await;
        let counts = |names: &str| {
            let summary = &report.last().unwrap()["summary"];
            let counts = names
                .split(' ')
                .map(|pointer| summary.pointer(pointer).unwrap().to_string());
            counts.collect::<Vec<_>>().join("/")
        };
        let jobs = world
            .get_as(&key, "/v1/jobs?queue=images")
            .read_json()
            .await;
        let mut found = vec![format!(
            "{} {} {}",
            counts("/created /updated /unchanged /failed"),
            counts("/stock/applied /stock/skipped"),
            jobs["items"].as_array().unwrap().len()
        )];
        let mut variants = Vec::new();
        for line in export(&world, &key).await.lines() {
            let product: Value = serde_json::from_str(line).unwrap();
            variants.extend_from_slice(product["variants"].as_array().unwrap());
        }
        variants.sort_by(|a, b| a["sku"].as_str().cmp(&b["sku"].as_str()));
        for variant in variants {
            let sku = variant["sku"].as_str().unwrap();
            let units = world.stock.row(sku).await.unwrap().unwrap().on_hand;
            let options = variant.get("options").cloned().unwrap_or(json!({}));
            found.push(format!("{sku} {options} {units}"));
        }
        assert_eq!(found.join("; "), *expected, "{step}\n{report:?}");
    }
}

#[tokio::test]
async fn partial_exports_of_woocommerce_mix_up_neither_products_nor_prices() {
    let world = World::start().await;
    let key = world.key(&Scope::ALL).await;
    let header = "ID,Type,SKU,Name,Sale price,Regular price,Parent,Attribute 1 value(s)";
    let second = format!("{header}\n2,simple,B,Ring,,5,,");
    let first = format!("{header}\n1,simple,A,Ring,8,10,,");
    let both = format!("{first}\n2,simple,B,Ring,,5,,");
    let files = [&first, &second, &both, &second, "SKU,Regular price\nA,12"];
    for (file, unchanged) in files.into_iter().zip([0, 0, 2, 1, 0]) {
        let report = import_to(&world, &key, "?currency=EUR", file.into()).await;
        assert_eq!(report[0]["summary"]["unchanged"], unchanged, "{report:?}");
    }
    let products = export(&world, &key).await;
    let products = products
        .lines()
        .map(|line| serde_json::from_str(line).unwrap());
    let [a, b]: [Value; 2] = products.collect::<Vec<_>>().try_into().unwrap();
    assert_eq!(a["slug"], "ring", "{a}");
    assert!(
        a["variants"][0]["sale"]["price"] == 800 && a["variants"][0]["regular_price"] == 1200,
        "{a}"
    );
    assert_ne!(b["slug"], "ring");
}

#[tokio::test]
async fn the_content_of_an_import_decides_on_its_options() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    for (media_type, query, body, status) in [
        ("text/csv", "currency=EUR", HEADER, 200),
        ("application/vnd.ms-excel", "currency=eur", HEADER, 200),
        ("", "currency=EUR", HEADER, 200),
        ("", "", HEADER, 400),
        ("", "currency=ECU", HEADER, 400),
        ("", "currency=EUR&replace=true", HEADER, 400),
        ("", "currency=EUR&set_stock=true", HEADER, 403),
        ("text/csv", "currency=EUR", "{}", 200),
        ("text/csv", "currency=EUR", "Order,Total\n1,2", 415),
    ] {
        let request = world.post_as(&key, &format!("/v1/catalog/import?{query}"));
        let request = request.header("content-type", media_type).body(body);
        assert_eq!(
            request.status().await,
            status,
            "{media_type} {query} {body}"
        );
    }
}

async fn an_import_can_be_exported(world: World) {
    // Even the small catalog is more than one page of an export.
    let count = small_or_large(300, RETAIL_PRODUCTS);
    let (_, all) = retail_products();
    let lines = all.split_inclusive(|byte| *byte == b'\n');
    let products = lines.take(count).collect::<Vec<_>>().concat();
    let key = world.key(&[Scope::CatalogWrite]).await;
    let first = import(&world, &key, products.clone()).await;
    let summary = &first.last().unwrap()["summary"];
    assert_eq!(summary["lines"], count, "{summary}");
    let failed = summary["failed"].as_u64().unwrap();
    assert_eq!(first.len() as u64, failed + 1, "a line for each bad line");
    let exported = export(&world, &key).await;
    let again = import(&world, &key, exported.clone().into_bytes()).await;
    let unchanged = again.last().unwrap()["summary"]["unchanged"]
        .as_u64()
        .unwrap();
    assert_eq!(unchanged, exported.lines().count() as u64);
    assert_eq!(export(&world, &key).await, exported);
}

#[tokio::test]
async fn invalid_lines_are_reported_and_the_others_are_imported() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let body = format!(
        "{}\nnot JSON\n\n{{\"sku\":\"B\"}}\n{}",
        product("A", "active"),
        product("C", "draft")
    );
    let mut bytes = body.into_bytes();
    bytes.extend_from_slice(b"\n\xff\xff\n");
    let lines = import(&world, &key, bytes).await;
    let mut numbers: Vec<_> = lines
        .iter()
        .filter_map(|line| line["line"].as_u64())
        .collect();
    numbers.sort_unstable();
    assert_eq!(numbers, [2, 4, 6], "{lines:?}");
    assert!(lines[..3].iter().all(|line| !line["reason"].is_null()));
    assert_eq!(
        lines[3],
        json!({"summary": {"lines": 5, "created": 2, "updated": 0, "unchanged": 0, "failed": 3}})
    );
    let reader = world.key(&[Scope::CatalogRead]).await;
    assert_eq!(export(&world, &key).await.lines().count(), 2);
    assert_eq!(
        export(&world, &reader).await.lines().count(),
        1,
        "drafts are not shown"
    );
}

#[tokio::test]
async fn an_import_can_replace_products_and_accept_duplicates() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    world.product(&key, "A", "active").await;
    let line = |name: &str| {
        json!({"sku": "A", "name": name, "categories": ["lamps"], "regular_price": 1}).to_string()
    };
    let both = format!("{}\n{}", line("First"), line("Second")).into_bytes();
    let lines = import_to(&world, &key, "", both.clone()).await;
    let duplicate = json!({"line": 2, "reason": {"duplicate_sku": {"first_line": 1}}});
    assert_eq!(lines[0], duplicate);
    let stored = || async { serde_json::from_str::<Value>(&export(&world, &key).await).unwrap() };
    let merged = stored().await;
    assert_eq!(merged["name"], "First");
    assert_eq!(merged["description"], "A lamp.");
    let lines = import_to(&world, &key, "?replace=true&allow_duplicates=true", both).await;
    assert_eq!(lines[0]["summary"]["updated"], 2, "{lines:?}");
    let replaced = stored().await;
    assert_eq!(replaced["name"], "Second");
    assert_eq!(replaced["description"], "");
    for query in ["?replace=1", "?replace=true&replace=true", "?merge=true"] {
        let path = format!("/v1/catalog/import{query}");
        let request = world.post_as(&key, &path);
        problem(request.fetch().await, "bad-request").await;
    }
}

#[tokio::test]
async fn an_empty_import_has_an_empty_summary() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    let lines = import(&world, &key, Vec::new()).await;
    assert_eq!(lines.len(), 1);
    assert_eq!(lines[0]["summary"]["lines"], 0);
    assert_eq!(export(&world, &key).await, "");
}

#[tokio::test]
async fn an_export_can_be_compressed() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    for n in 0..20 {
        world.product(&key, &format!("A-{n}"), "active").await;
    }
    let request = world.get_as(&key, "/v1/catalog/export");
    let response = request.header("accept-encoding", "gzip").fetch().await;
    assert_eq!(response.headers()["content-encoding"], "gzip");
    let compressed = response.bytes().await.unwrap();
    let mut plain = String::new();
    let mut decoder = flate2::read::GzDecoder::new(&*compressed);
    decoder.read_to_string(&mut plain).unwrap();
    assert_eq!(plain, export(&world, &key).await);
}
