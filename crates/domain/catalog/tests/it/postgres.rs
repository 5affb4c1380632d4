use std::time::Duration;

use serde_json::json;
use stanchion_catalog::conformance::Subject;
use stanchion_catalog::{CatalogError, ListQuery, ProductInput};
use stanchion_store::{StoreConfig, StoreError, Tx};
use stanchion_testkit::{Database, Direction, Postgres, Proxy, assert_matches, eventually};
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

/// Creates a product without committing it, so that a lookup does not find its slug or its SKU yet.
async fn uncommitted(subject: &Subject, input: ProductInput) -> Tx {
    let mut tx = subject.store.begin().await.unwrap();
    subject
        .create_all(Some(&mut tx), vec![input])
        .await
        .unwrap();
    tx
}

/// Runs `loser`, and commits `winner` once the loser waits for it.
async fn lose_race<T>(database: &Database, winner: Tx, loser: impl Future<Output = T>) -> T {
    let waiting = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let win = async {
        let waits = async || database.psql(waiting).await.trim() == "1";
        eventually("the loser waits", Duration::from_secs(30), waits).await;
        winner.commit().await.unwrap();
    };
    tokio::join!(loser, win).0
}

fn with_slug(sku: &str, slug: &str) -> ProductInput {
    let mut input = lamp(sku);
    slug.clone_into(&mut input.fields.slug);
    input
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_write_that_loses_a_race_names_the_winner_or_takes_another_slug() {
    let (_subject, database) = databases::postgres().await;
    let subject = with_lock_timeout(database.url(), 30_000).await;
    // Otherwise the writes would wait for the currency and the category.
    subject.create(with_slug("FIRST", "first")).await;

    let winner = uncommitted(&subject, with_slug("A", "a")).await;
    let loser = subject.create_all(None, vec![with_slug("A", "lost")]);
    let lost = lose_race(&database, winner, loser).await;
    assert_matches!(lost, Err(CatalogError::SkuTaken { id: Some(_), .. }));
    assert_eq!(subject.catalog.resolve_slug("lost").await.unwrap(), None);

    let winner = uncommitted(&subject, with_slug("B", "lamp")).await;
    let second = lose_race(&database, winner, subject.create(lamp("C"))).await;
    assert_eq!(second.fields.slug, "lamp-2");

    // A caller with a transaction learns of the conflict before its next statement.
    let winner = uncommitted(&subject, with_slug("D", "d")).await;
    let mut tx = subject.store.begin_with_reads().await.unwrap();
    let loser = subject.create_all(Some(&mut tx), vec![with_slug("E", "d")]);
    let lost = lose_race(&database, winner, loser).await;
    assert_matches!(lost, Err(CatalogError::Store(StoreError::Conflict(_))));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_batch_gives_up_at_an_uncommitted_sku_and_stores_nothing() {
    let (_subject, database) = databases::postgres().await;
    let subject = with_lock_timeout(database.url(), 600_000).await;
    subject.create(lamp("FIRST")).await;
    let _other = uncommitted(&subject, with_slug("B", "other")).await;
    let batch = subject.create_all(None, vec![lamp("A"), lamp("B")]).await;
    assert_matches!(batch, Err(CatalogError::Store(StoreError::Busy(_))));
    let count = "SELECT count(*) FROM stanchion_catalog.products";
    assert_eq!(database.psql(count).await.trim(), "1");
}
