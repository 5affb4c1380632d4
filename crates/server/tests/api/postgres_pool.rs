//! Writes that wait for rows of another client leave connections for reads.

use std::time::Duration;

use futures_util::future::join_all;
use reqwest::{Method, StatusCode};
use serde_json::json;
use stanchion_catalog::Catalog;
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_testkit::{Postgres, eventually};
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, Options, World, open};

/// More than the connections of the server.
const WRITES: usize = 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn products_can_be_read_while_writes_wait_for_locked_rows() {
    let database = Postgres::shared().await.empty_database().await;
    let world = World::over(database.url(), Options::default()).await;
    let scopes = [Scope::CatalogWrite, Scope::StockWrite];
    let key = world.key(&scopes).await;
    let (product, _) = world.product(&key, "LOCKED", "active").await;
    let id = product["id"].as_str().unwrap();
    let path = format!("/v1/products/{id}");
    let store = open(database.url()).await;
    let catalog = Catalog::new(&store, Ids::new(Clock::system(), Entropy::system()));
    let mut tx = store.begin().await.unwrap();
    let locked = catalog.lock_product(&mut tx, id.parse().unwrap()).await;
    locked.unwrap();

    let change = |n: usize| {
        let request = world.request(Method::PATCH, &path).bearer_auth(&key);
        let request = request.header("if-match", "*");
        tokio::spawn(request.json(&json!({"name": format!("Lamp {n}")})).fetch())
    };
    let changes: Vec<_> = (0..WRITES).map(change).collect();
    let waiting = "SELECT count(*) > 4 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let many_wait = || async { database.psql(waiting).await.trim() == "t" };
    eventually("writes wait", Duration::from_secs(20), many_wait).await;
    let reads = join_all((0..WRITES).map(|_| world.get(&path).status())).await;
    assert_eq!(reads, [StatusCode::OK; WRITES]);
    assert!(changes.iter().all(|change| !change.is_finished()));
    tx.rollback().await.unwrap();
    for changed in changes {
        assert_eq!(changed.await.unwrap().status(), StatusCode::OK);
    }
}
