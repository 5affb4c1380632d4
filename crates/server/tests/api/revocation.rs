//! Requests in progress end when their key is revoked or expires.

use std::time::Duration;

use reqwest::StatusCode;
use serde_json::{Value, json};
use stanchion_kernel::Uuid;
use stanchion_testkit::{Fetch as _, assert_contains, hold, problem};
use stanchion_web::auth::{ApiKey, NameSet, Scope};
use stanchion_web::keys::NewKey;

use crate::raw::Raw;
use crate::world::{World, product};

fn id(key: &str) -> Uuid {
    key.parse::<ApiKey>().unwrap().id
}

pub(crate) fn chunk(line: &str) -> String {
    format!("{:x}\r\n{line}\n\r\n", line.len() + 1)
}

/// Starts an import with these lines, and leaves it open.
pub(crate) async fn open_import(world: &World, key: &str, lines: &[&str]) -> Raw {
    let mut raw = Raw::connect(world.address).await;
    let head = format!(
        "POST /v1/catalog/import HTTP/1.1\r\nhost: x\r\nauthorization: Bearer {key}\r\n\
         content-type: application/x-ndjson\r\ntransfer-encoding: chunked\r\n\r\n"
    );
    raw.send(head).await;
    for line in lines {
        raw.send(chunk(line)).await;
    }
    raw
}

async fn count(world: &World) -> usize {
    let page: Value = world.visit("/v1/products").read_json().await;
    page["items"].as_array().unwrap().len()
}

#[tokio::test]
async fn a_revoked_key_cannot_continue_an_import() {
    let world = World::start().await;
    let line = product("LAMP-1", "active").to_string();
    // The response to the first import has not begun, the other one has.
    for lines in [&[&*line][..], &[&*line, "bad"]] {
        let key = world.key(&[Scope::CatalogWrite]).await;
        let mut import = open_import(&world, &key, lines).await;
        if lines.len() > 1 {
            let _ = import.until("\"line\":2").await;
        }
        assert!(world.keys.revoke(id(&key), None).await.unwrap());
        let response = import.rest().await;
        assert_contains(&response, "/problems/unauthenticated");
        assert_eq!(response.contains("summary"), lines.len() > 1, "{response}");
        assert_eq!(
            count(&world).await,
            0,
            "the incomplete batch is not written"
        );
    }
}

#[tokio::test]
async fn an_expired_key_cannot_continue_an_import() {
    let world = World::start().await;
    let new = NewKey {
        name: "short".to_owned(),
        scopes: vec![Scope::CatalogWrite.to_string()],
        queues: NameSet::default(),
        limits: NameSet::default(),
        expires_in: Some(Duration::from_secs(1)),
        created_by: None,
    };
    let made = world.keys.create(new).await.unwrap();
    let id = made.record.id;
    let secret = made.secret;
    let key = ApiKey { id, secret }.to_string();
    let line = product("LAMP-1", "active").to_string();
    let response = open_import(&world, &key, &[&line]).await.rest().await;
    assert!(response.starts_with("HTTP/1.1 401"), "{response}");
    assert_eq!(count(&world).await, 0);
}

#[tokio::test]
async fn a_revoked_key_cannot_continue_to_wait_for_jobs() {
    let world = World::start().await;
    let key = world.key(&[Scope::JobsWork]).await;
    let claim = world
        .post_as(&key, "/v1/queues/mail/claim")
        .json(&json!({"worker": "w", "wait_seconds": 9}));
    let claim = tokio::spawn(claim.fetch());
    let revoke = async {
        hold("the claim is waiting", Duration::from_millis(300)).await;
        world.keys.revoke(id(&key), None).await.unwrap()
    };
    assert!(revoke.await);
    problem(claim.await.unwrap(), "unauthenticated").await;
}

#[tokio::test]
async fn a_revoked_key_cannot_continue_an_export() {
    let world = World::start().await;
    let key = world.key(&[Scope::CatalogWrite]).await;
    // Each product has 256 kB, so the export is larger than the buffers of the sockets.
    let count = 80;
    let text = "x".repeat(1_000);
    let attributes: Value = (0..4)
        .map(|n| (format!("a{n}"), json!(vec![&text; 64])))
        .collect();
    let line = |n| {
        let mut large = product(&format!("LAMP-{n}"), "active");
        large["attributes"] = attributes.clone();
        large.to_string() + "\n"
    };
    let import = world
        .post_as(&key, "/v1/catalog/import")
        .header("content-type", "application/x-ndjson")
        .timeout(Duration::from_secs(60))
        .body((0..count).map(line).collect::<String>());
    assert_eq!(import.read_json().await["summary"]["created"], count);
    let export = world.get_as(&key, "/v1/catalog/export");
    let export = export.fetch().await;
    assert_eq!(export.status(), StatusCode::OK);
    world.keys.revoke(id(&key), None).await.unwrap();
    hold("the client does not read", Duration::from_secs(3)).await;
    let read = export.bytes().await;
    assert!(
        read.is_err(),
        "the export ends early: {:?}",
        read.map(|bytes| bytes.len())
    );
}
