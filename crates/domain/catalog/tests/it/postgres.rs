use std::time::Duration;

use stanchion_catalog::{Catalog, CatalogError, Edit, ListQuery, Precondition, ProductInput};
use stanchion_kernel::Uuid;
use stanchion_store::{StoreConfig, StoreError};
use stanchion_testkit::{Direction, Postgres, Proxy, assert_matches, eventually};
use tokio::task::JoinSet;

use crate::databases::{self, import};

stanchion_catalog::conformance_cases!(conformance_tests #[ignore = "needs PostgreSQL"] databases::postgres;);

async fn with_lock_timeout(url: &str, timeout_ms: u64) -> Catalog {
    let mut config = StoreConfig::new(url);
    config.lock_timeout = Duration::from_millis(timeout_ms);
    databases::open_subject(config).await.catalog
}

/// Creates the product `LAMP-1` and returns its id.
async fn create_lamp(catalog: &Catalog) -> Uuid {
    let lamp = r#"{"sku": "LAMP-1", "name": "Lamp", "category": "c", "regular_price": 1, "currency": "EUR"}"#;
    let lamp: ProductInput = serde_json::from_str(lamp).unwrap();
    catalog
        .create(None, lamp.check().unwrap())
        .await
        .unwrap()
        .id
}

async fn import_1000_products(catalog: &Catalog) {
    assert_eq!(import(catalog, 0..1_000, "c").await.created, 1_000);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_import_updates_the_statistics_of_the_planner() {
    let (subject, database) = databases::postgres().await;
    import_1000_products(&subject.catalog).await;
    // The feed also has the new category.
    for (table, rows) in [
        ("stanchion_catalog.products", "1000"),
        ("stanchion_store.feed", "1001"),
    ] {
        let known = format!("SELECT reltuples FROM pg_class WHERE oid = '{table}'::regclass");
        assert_eq!(database.psql(&known).await, rows, "{table}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_role_that_does_not_own_the_tables_can_import() {
    let (_subject, database) = databases::postgres().await;
    let role = format!("writer_{}", database.name());
    let create = format!("CREATE ROLE {role} LOGIN IN ROLE pg_read_all_data, pg_write_all_data");
    database.psql(&create).await;
    let url = database.url().replace("//postgres@", &format!("//{role}@"));
    assert_ne!(url, database.url());
    let writer = databases::open_subject(StoreConfig::new(url)).await;
    import_1000_products(&writer.catalog).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_page_does_not_wait_for_the_rows_after_it() {
    const PRODUCTS: u64 = 200;
    const BYTES: u64 = 250_000;
    let (subject, database) = databases::postgres().await;
    let product = |n| {
        let text = format!(
            r#"{{"sku": "S-{n}", "name": "Lamp", "category": "c", "status": "active",
                "regular_price": 5, "currency": "EUR"}}"#
        );
        let product: ProductInput = serde_json::from_str(&text).unwrap();
        product.check().unwrap()
    };
    let products = (0..PRODUCTS).map(product).collect();
    subject.catalog.upsert(products).await.unwrap();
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
    assert!(page.items.len() < 10, "{} products", page.items.len());
    // Some megabytes are in the buffers of the sockets.
    let delivered = proxy.delivered_bytes(Direction::ToClient);
    assert!(delivered < PRODUCTS * BYTES / 2, "{delivered} bytes");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_product_with_a_locked_sku_cannot_be_deleted() {
    let (subject, database) = databases::postgres().await;
    let id = create_lamp(&subject.catalog).await;
    let mut tx = subject.store.begin().await.unwrap();
    let locked = subject
        .catalog
        .lock_skus(&mut tx, &["LAMP-2", "LAMP-1"], true);
    assert_eq!(locked.await.unwrap(), ["LAMP-1"]);
    let impatient = with_lock_timeout(database.url(), 1).await;
    let deleted = impatient.delete(None, id, &Precondition::Exists).await;
    assert_matches!(deleted, Err(CatalogError::Store(StoreError::Busy(_))));
    tx.rollback().await.unwrap();
    let deleted = subject.catalog.delete(None, id, &Precondition::Exists);
    deleted.await.unwrap();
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
    let id = create_lamp(&subject.catalog).await;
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
    for name in ["One", "Two", "Three"] {
        let edit = Edit::Patch(serde_json::json!({"name": name}));
        let update = subject
            .catalog
            .update(None, id, &Precondition::Exists, edit);
        assert_eq!(update.await.unwrap().name, name);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_import_waits_for_a_locked_product_without_keeping_other_locks() {
    let (subject, database) = databases::postgres().await;
    import(&subject.catalog, 0..9, "old").await;
    let mut tx = subject.store.begin().await.unwrap();
    subject
        .catalog
        .lock_skus(&mut tx, &["S-4"], true)
        .await
        .unwrap();
    let importer = with_lock_timeout(database.url(), 200).await;
    let unlock = async {
        let moved = "SELECT count(*) FROM stanchion_catalog.products WHERE category = 'new'";
        let is_done = || async { database.psql(moved).await == "8" };
        eventually("the others are committed", Duration::from_secs(8), is_done).await;
        tx.rollback().await.unwrap();
    };
    let (summary, ()) = tokio::join!(import(&importer, 0..9, "new"), unlock);
    assert_eq!(summary.updated, 9);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_import_gets_its_turn_while_others_change_a_product_all_the_time() {
    let (subject, database) = databases::postgres().await;
    import(&subject.catalog, 0..1, "old").await;
    let id = subject.catalog.products_by_sku(&["S-0"], 1).await.unwrap();
    let id = id[0].as_ref().unwrap().id;
    let other = databases::open_subject(StoreConfig::new(database.url())).await;
    let change = async |client| {
        for n in 0_u64.. {
            let edit = Edit::Patch(serde_json::json!({"description": format!("{client} {n}")}));
            let update = other.catalog.update(None, id, &Precondition::Exists, edit);
            update.await.unwrap();
        }
    };
    let imports = async {
        for category in ["a", "b", "c"] {
            assert_eq!(import(&subject.catalog, 0..1, category).await.updated, 1);
        }
    };
    tokio::select! {
        _ = futures_util::future::join_all((0..5).map(change)) => unreachable!(),
        () = imports => {}
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn imports_with_the_same_new_category_and_skus_succeed_together() {
    let (_subject, database) = databases::postgres().await;
    let catalog = with_lock_timeout(database.url(), 50).await;
    let import = |skus| import(&catalog, skus, "new");
    let (first, second) = tokio::join!(import(0..2_000), import(100..2_100));
    assert_eq!(first.created + second.created, 2_100);
}
