//! Imports beside other clients of the database.

use std::ops::Range;
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use stanchion_catalog::CatalogError;
use stanchion_importer::ImportSummary;
use stanchion_store::{Backend, StoreConfig};
use stanchion_testkit::{eventually, small_or_large};

use crate::subject::Subject;

/// Imports the products `S-0`, `S-1` and so on into a category.
async fn import(subject: &Subject, skus: Range<u32>, category: &str) -> ImportSummary {
    let line = |n| {
        let product = json!({"sku": format!("S-{n}"), "name": format!("Lamp {n}"), "categories": [category], "regular_price": 5, "currency": "EUR"});
        product.to_string() + "\n"
    };
    subject.import(skus.map(line).collect::<String>()).await.0
}

async fn with_lock_timeout(url: &str, timeout_ms: u64) -> Subject {
    let mut config = StoreConfig::new(url);
    config.lock_timeout = Duration::from_millis(timeout_ms);
    Subject::open(config).await
}

/// On one thread, so that the imports cannot continue while the other writer is not scheduled.
#[tokio::test]
async fn another_write_waits_for_few_products_of_several_imports() {
    let subject = Subject::sqlite().await;
    let Backend::Sqlite(sqlite) = subject.store.backend() else {
        panic!("SQLite")
    };
    let count = |connection: &rusqlite::Connection| -> Result<u32, CatalogError> {
        let count = "SELECT count(*) FROM stanchion_catalog_products";
        Ok(connection.query_row(count, [], |row| row.get(0))?)
    };
    let all = small_or_large(4_400, 8_000);
    let write = async {
        let mut before = 0;
        while before < all {
            let now = sqlite.write("count", count).await.unwrap();
            assert!(now - before <= 2_000, "waited from {before} to {now}");
            before = now;
        }
    };
    let import = |skus| import(&subject, skus, "c");
    tokio::join!(import(0..all / 2), import(all / 2..all), write);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_import_updates_the_statistics_of_the_planner() {
    let (subject, database) = Subject::postgres().await;
    assert_eq!(import(&subject, 0..1_000, "c").await.created, 1_000);
    // The feed also has the new category.
    for (table, rows) in [
        ("stanchion_catalog.products", "1000"),
        ("stanchion_catalog.variants", "1000"),
        ("stanchion_store.feed", "1001"),
    ] {
        let known = format!("SELECT reltuples FROM pg_class WHERE oid = '{table}'::regclass");
        assert_eq!(database.psql(&known).await, rows, "{table}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_role_that_does_not_own_the_tables_can_import() {
    let (_subject, database) = Subject::postgres().await;
    let role = format!("writer_{}", database.name());
    let create = format!("CREATE ROLE {role} LOGIN IN ROLE pg_read_all_data, pg_write_all_data");
    database.psql(&create).await;
    let url = database.url().replace("//postgres@", &format!("//{role}@"));
    assert_ne!(url, database.url());
    let writer = Subject::open(StoreConfig::new(url)).await;
    assert_eq!(import(&writer, 0..1_000, "c").await.created, 1_000);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_import_waits_for_a_locked_product_without_keeping_other_locks() {
    let (subject, database) = Subject::postgres().await;
    import(&subject, 0..9, "old").await;
    let mut tx = subject.store.begin().await.unwrap();
    let id = subject.stored("S-4").await.id;
    subject.catalog.lock_product(&mut tx, id).await.unwrap();
    let importer = with_lock_timeout(database.url(), 200).await;
    let unlock = async {
        let moved =
            "SELECT count(*) FROM stanchion_catalog.products WHERE categories::text LIKE '%new%'";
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
    let (subject, database) = Subject::postgres().await;
    import(&subject, 0..1, "old").await;
    let id = subject.stored("S-0").await.id;
    let other = Subject::open(StoreConfig::new(database.url())).await;
    let change = async |client| {
        for n in 0_u64.. {
            other
                .patch(id, json!({"description": format!("{client} {n}")}))
                .await;
        }
    };
    let imports = async {
        for category in ["a", "b", "c"] {
            assert_eq!(import(&subject, 0..1, category).await.updated, 1);
        }
    };
    tokio::select! {
        _ = join_all((0..5).map(change)) => unreachable!(),
        () = imports => {}
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn imports_with_the_same_new_category_and_skus_succeed_together() {
    let (_subject, database) = Subject::postgres().await;
    let subject = with_lock_timeout(database.url(), 50).await;
    let import = |skus| import(&subject, skus, "new");
    let (first, second) = tokio::join!(import(0..2_000), import(100..2_100));
    assert_eq!(first.created + second.created, 2_100);
}
