//! Translations are made after an upgrade, and their originals are edited after a rollback.

use std::path::Path;

use reqwest::Method;
use serde_json::{Value, json};

use super::super::release::Release;
use super::super::shop::{SampleShop, stop};
use super::{binaries, start_server};
use crate::process::succeed;
use crate::server::{Server, product, status};
use crate::site::Site;

const CATEGORY: &str = "/v1/categories/tests";

#[tokio::test]
#[ignore = "needs PostgreSQL and git"]
async fn slow_translations_survive_a_rollback_and_notice_its_edits() {
    let [old, new] = binaries();
    for site in [Site::new(), Site::on_empty_postgres().await] {
        rehearse(site, &old, &new).await;
    }
}

async fn rehearse(site: Site, old: &Path, new: &Path) {
    let shop = SampleShop::new(site, old, Release::previous().path("")).await;
    let api_key = shop.install().await;
    let server = start_server(&shop, 0, old, &api_key).await;
    for slug in ["renamed", "rewritten", "imported", "repriced"] {
        server.post("/v1/products", original(slug)).await;
    }
    stop(&server).await;

    succeed(shop.command_of(new).arg("migrate")).await;
    let server = start_server(&shop, 0, new, &api_key).await;
    translate(&server).await;
    stop(&server).await;

    let server = start_server(&shop, 0, old, &api_key).await;
    edit_originals(&server).await;
    stop(&server).await;

    let server = start_server(&shop, 0, new, &api_key).await;
    for (slug, outdated) in [
        ("renamed", json!(["name"])),
        ("rewritten", json!(["description"])),
        ("imported", json!(["name", "description"])),
        ("repriced", json!([])),
    ] {
        let german = german(&server, &format!("/v1/products/{slug}")).await;
        assert_eq!(german["name"], "Ledersessel", "{slug}");
        assert_eq!(german["description"], "Sehr bequem", "{slug}");
        assert_eq!(german["outdated"], outdated, "{slug}");
    }
    let category = german(&server, CATEGORY).await;
    assert_eq!(category["name"], "Möbel");
    assert_eq!(category["outdated"], json!(["name"]));
    // The German index has stayed on disk meanwhile, and must catch up.
    let found = server
        .until("/v1/search?locale=de&q=sessel&price_min=500", |page| {
            page["total"] == 1
        })
        .await;
    assert_eq!(found["items"][0]["slug"], "repriced");
    stop(&server).await;
}

fn original(slug: &str) -> Value {
    let mut product = product(slug);
    product["slug"] = json!(slug);
    product["description"] = json!("Very comfortable");
    product
}

async fn translate(server: &Server) {
    server
        .put("/v1/locales/de", json!({"status": "public"}))
        .await;
    let texts = json!({"name": "Ledersessel", "description": "Sehr bequem"});
    for slug in ["renamed", "rewritten", "imported", "repriced"] {
        let path = format!("/v1/products/{slug}");
        server
            .patch(&path, json!({"translations": {"de": texts}}))
            .await;
    }
    let translation = json!({"translations": {"de": {"name": "Möbel"}}});
    server.patch(CATEGORY, translation).await;
    server
        .until("/v1/search?locale=de&q=sessel", |page| page["total"] == 4)
        .await;
}

/// Uses each kind of write, including those that replace a whole product or category.
async fn edit_originals(server: &Server) {
    server
        .patch("/v1/products/renamed", json!({"name": "Chair"}))
        .await;
    let price = json!({"regular_price": 500});
    server.patch("/v1/products/repriced", price).await;

    let mut page = server.get("/v1/products/rewritten").await;
    page["description"] = json!("Rather hard");
    let put = server.request(Method::PUT, "/v1/products/rewritten");
    assert_eq!(status(put.header("if-match", "*").json(&page)).await, 200);

    let mut line = original("imported");
    line["name"] = json!("Stool");
    line["description"] = json!("Three legs");
    let import = server.request(Method::POST, "/v1/catalog/import?replace=true");
    assert_eq!(status(import.body(format!("{line}\n"))).await, 200);

    server.put(CATEGORY, json!({"name": "Furniture"})).await;
}

/// Returns the German texts of a product or a category.
async fn german(server: &Server, path: &str) -> Value {
    let mut details = server.get(&format!("{path}?details=true")).await;
    details["translations"]["de"].take()
}
