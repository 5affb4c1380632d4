//! Database errors: failed writes are reported, no data is lost, and reads still work.

use std::time::Duration;

use reqwest::StatusCode;
use serde_json::Value;
use stanchion_testkit::TempDir;
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, Options, World, open, problem, product};

async fn post(world: &World, writer: &str, sku: &str) -> reqwest::Response {
    let mut body = product(sku, "active");
    body["description"] = Value::from("d".repeat(9_000));
    let request = world.post_as(writer, "/v1/products");
    request.json(&body).fetch().await
}

#[tokio::test]
async fn a_full_disk_is_reported_and_no_data_is_lost() {
    let database: fn(&mut stanchion_store::StoreConfig) = |config| config.max_bytes = 1024 * 1024;
    let world = World::with(Options {
        database: Some(database),
        ..Options::default()
    })
    .await;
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
    assert_eq!(world.get("/readyz").status().await, StatusCode::OK);
    let export = world.get_as(&writer, "/v1/products/export").fetch().await;
    assert_eq!(
        export.text().await.unwrap().lines().count(),
        made,
        "all acknowledged products are stored"
    );
    let import = world.post_as(&writer, "/v1/products/import");
    let import = import.header("content-type", "application/x-ndjson");
    let large = product("MORE", "active")
        .to_string()
        .replace("A lamp.", &"d".repeat(9_000));
    problem(import.body(large).fetch().await, "storage-full").await;
}

#[tokio::test]
async fn a_locked_sqlite_file_is_reported_until_it_is_unlocked() {
    let directory = TempDir::new().unwrap();
    let url = format!("sqlite:{}", directory.path().join("shop.db").display());
    let short: fn(&mut stanchion_store::StoreConfig) =
        |config| config.acquire_timeout = Duration::from_millis(100);
    let world = World::over(
        &url,
        Options {
            database: Some(short),
            ..Options::default()
        },
    )
    .await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let other = open(&url).await;
    let held = other.begin().await.unwrap();
    let refused = post(&world, &writer, "A").await;
    assert_eq!(refused.headers()["retry-after"], "1");
    problem(refused, "unavailable").await;
    assert_eq!(world.get("/v1/products").status().await, StatusCode::OK);
    held.rollback().await.unwrap();
    stanchion_testkit::eventually("the file is unlocked", crate::world::SOON, || async {
        post(&world, &writer, "A").await.status() == StatusCode::CREATED
    })
    .await;
}
