//! Database errors: failed writes are reported, no data is lost, and reads still work.

use std::time::Duration;

use reqwest::StatusCode;
use serde_json::{Value, json};
use stanchion_testkit::{DatabaseKind, Fetch as _, problem};
use stanchion_web::auth::Scope;

use crate::world::{Options, World, merged, migrated, open, product};

/// Returns a product of 9 kB.
fn large(sku: &str) -> Value {
    merged(
        product(sku, "active"),
        &json!({"description": "d".repeat(9_000)}),
    )
}

async fn post(world: &World, writer: &str, sku: &str) -> reqwest::Response {
    let request = world.post_as(writer, "/v1/products");
    request.json(&large(sku)).fetch().await
}

#[tokio::test]
async fn a_full_disk_is_reported_and_no_data_is_lost() {
    let options = Options {
        database: Some(|config| config.max_bytes = 1024 * 1024),
        ..Options::default()
    };
    let world = World::with(options).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let mut made = 0;
    let refused = loop {
        let response = post(&world, &writer, &format!("FULL-{made:03}")).await;
        if response.status() != StatusCode::CREATED {
            break response;
        }
        made += 1;
        assert!(made < 500, "the database exceeds its maximum size");
    };
    let refused = problem(refused, "storage-full").await;
    assert_eq!(refused["detail"], "the database has no space left");
    assert!(made > 0);
    // Otherwise a full disk would remove all servers from the load balancer.
    assert_eq!(world.visit("/readyz").status().await, StatusCode::OK);
    let export = world.get_as(&writer, "/v1/catalog/export");
    assert_eq!(export.read_text().await.lines().count(), made);
    let import = world.post_as(&writer, "/v1/catalog/import");
    let import = import.header("content-type", "application/x-ndjson");
    let import = import.body(large("MORE").to_string());
    problem(import.fetch().await, "storage-full").await;
}

#[tokio::test]
async fn a_locked_sqlite_file_is_reported_until_it_is_unlocked() {
    let file = migrated(DatabaseKind::Sqlite).await;
    let options = Options {
        database: Some(|config| config.acquire_timeout = Duration::from_millis(100)),
        ..Options::default()
    };
    let world = World::over(&file.url(), options).await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let other = open(&file.url()).await;
    let held = other.begin().await.unwrap();
    let refused = post(&world, &writer, "A").await;
    assert_eq!(refused.headers()["retry-after"], "1");
    problem(refused, "unavailable").await;
    assert_eq!(world.visit("/v1/products").status().await, StatusCode::OK);
    held.rollback().await.unwrap();
    stanchion_testkit::eventually("the file is unlocked", crate::world::SOON, || async {
        post(&world, &writer, "A").await.status() == StatusCode::CREATED
    })
    .await;
}
