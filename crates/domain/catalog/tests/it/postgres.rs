use std::time::Duration;

use serde_json::json;
use stanchion_catalog::conformance::Subject;
use stanchion_catalog::{CatalogError, ListQuery};
use stanchion_store::{StoreConfig, StoreError};
use stanchion_testkit::{Direction, Postgres, Proxy, assert_matches};
use tokio::task::JoinSet;

use crate::databases::{self, lamp};

stanchion_catalog::conformance_cases!(conformance_tests #[ignore = "needs PostgreSQL"] databases::postgres;);

async fn with_lock_timeout(url: &str, timeout_ms: u64) -> Subject {
    let mut config = StoreConfig::new(url);
    config.lock_timeout = Duration::from_millis(timeout_ms);
    databases::open_subject(config).await
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_page_does_not_wait_for_the_rows_after_it() {
    const PRODUCTS: u64 = 200;
    const BYTES: u64 = 250_000;
    let (subject, database) = databases::postgres().await;
    let products = (0..PRODUCTS).map(|n| lamp(&format!("S-{n}"))).collect();
    subject.create_all(None, products).await.unwrap();
    let enlarge = "
        WITH list AS (SELECT jsonb_agg(repeat('x', 1000)) AS list FROM generate_series(1, 62))
        UPDATE stanchion_catalog.products
        SET attributes = (SELECT jsonb_object_agg('a' || n, list) FROM list, generate_series(1, 4) AS n)";
    database.psql(enlarge).await;
    let port = format!(":{}/", Postgres::shared().await.port());
    let proxy = Proxy::start(format!("127.0.0.1{port}").trim_end_matches('/'));
    let proxied = format!(":{}/", proxy.addr().port());
    let subject =
        databases::open_subject(StoreConfig::new(database.url().replace(&port, &proxied))).await;
    let query = ListQuery {
        limit: Some(200),
        ..ListQuery::default()
    };
    let page = subject.catalog.list(&query).await.unwrap();
    // A list ends with the product that reaches 8 MB.
    let count = page.items.len() as u64;
    assert!(count <= 8_000_000 / BYTES + 1, "{count} products");
    // Some megabytes are in the buffers of the sockets.
    let delivered = proxy.delivered_bytes(Direction::ToClient);
    assert!(delivered < PRODUCTS * BYTES / 2, "{delivered} bytes");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_product_with_a_locked_sku_cannot_be_deleted() {
    let (subject, database) = databases::postgres().await;
    let id = subject.create(lamp("LAMP-1")).await.id;
    let mut tx = subject.store.begin().await.unwrap();
    let locked = subject
        .catalog
        .lock_skus(&mut tx, &["LAMP-2", "LAMP-1"], true);
    assert_eq!(locked.await.unwrap(), ["LAMP-1"]);
    let impatient = with_lock_timeout(database.url(), 1).await;
    let deleted = impatient.try_delete(id).await;
    assert_matches!(deleted, Err(CatalogError::Store(StoreError::Busy(_))));
    tx.rollback().await.unwrap();
    subject.try_delete(id).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_locked_sku_blocks_neither_its_product_nor_the_other_variants() {
    let (subject, database) = databases::postgres().await;
    let id = subject.create(lamp("LAMP-1")).await.id;
    let mut tx = subject.store.begin().await.unwrap();
    let locked = subject.catalog.lock_skus(&mut tx, &["LAMP-1"], true);
    assert_eq!(locked.await.unwrap(), ["LAMP-1"]);
    let impatient = with_lock_timeout(database.url(), 1_000).await;
    let patch = json!({"name": "Light", "variants": [{"sku": "LAMP-2", "regular_price": 5}]});
    impatient.edit(id, patch).await.unwrap();
    tx.rollback().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_change_gets_its_turn_while_others_lock_the_sku_all_the_time() {
    let (_subject, database) = databases::postgres().await;
    let config = StoreConfig {
        max_connections: 16,
        ..StoreConfig::new(database.url())
    };
    let subject = databases::open_subject(config).await;
    let id = subject.create(lamp("LAMP-1")).await.id;
    let mut others = JoinSet::new();
    for _ in 0..8 {
        let store = subject.store.clone();
        let catalog = subject.catalog.clone();
        others.spawn(async move {
            loop {
                let mut tx = store.begin().await.unwrap();
                // Long enough to overlap with the transactions of the others.
                for _ in 0..20 {
                    catalog.lock_skus(&mut tx, &["LAMP-1"], true).await.unwrap();
                }
                tx.commit().await.unwrap();
            }
        });
    }
    for amount in 1..=3 {
        let edited = subject.edit(id, json!({"regular_price": amount})).await;
        assert_eq!(edited.unwrap().variants[0].price.amount, amount);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_shared_batch_skips_locked_products_and_variants() {
    let (subject, _database) = databases::postgres().await;
    let catalog = &subject.catalog;
    let mut writes = Vec::new();
    for sku in ["PRODUCT", "VARIANT", "FREE"] {
        let product = subject.create(lamp(sku)).await;
        let mut input = product.to_input();
        input.variants[0].fields.regular_price = 7;
        writes.extend(catalog.prepare(Some(&product), input).unwrap());
    }
    writes.extend(catalog.prepare(None, lamp("NEW")).unwrap());
    let mut other = subject.store.begin().await.unwrap();
    catalog
        .lock_product(&mut other, writes[0].id)
        .await
        .unwrap();
    catalog
        .lock_skus(&mut other, &["VARIANT"], true)
        .await
        .unwrap();

    let mut tx = subject.store.begin().await.unwrap();
    let saved = catalog.write_unless_locked(&mut tx, writes.clone().into());
    let saved = saved.await.unwrap();
    assert_matches!(&saved[..], [None, None, Some(_), Some(_)]);
    tx.commit().await.unwrap();
    for (write, expected) in writes.iter().zip([(1, 5), (1, 5), (2, 7), (1, 5)]) {
        let product = catalog.product(write.id).await.unwrap().unwrap();
        let price = product.variants[0].price.amount;
        assert_eq!((product.revision.version, price), expected);
    }
}
