use futures_util::StreamExt as _;
use rusqlite::Connection;
use stanchion_catalog::{CatalogError, ListQuery, ProductInput, Status};
use stanchion_store::Backend;

use crate::databases;

stanchion_catalog::conformance_cases!(conformance_tests #[cfg(test)] databases::sqlite;);

/// The names have another order than the catalog would write.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn responses_contain_the_stored_text_of_the_attributes() {
    const STORED: &str = r#"{"size":"L","color":"moss"}"#;
    let (subject, _file) = databases::sqlite().await;
    let tent = r#"{"sku": "TENT", "name": "Tent", "category": "camping", "status": "active",
        "regular_price": 5, "currency": "EUR"}"#;
    let tent: ProductInput = serde_json::from_str(tent).unwrap();
    let tent = subject.catalog.create(None, tent.check().unwrap());
    let tent = tent.await.unwrap();
    let Backend::Sqlite(sqlite) = subject.store.backend() else {
        panic!("SQLite")
    };
    let replace = |connection: &Connection| -> Result<usize, CatalogError> {
        let replace = "UPDATE stanchion_catalog_products SET attributes = ?1";
        Ok(connection.execute(replace, [STORED])?)
    };
    assert_eq!(sqlite.write("replace", replace).await.unwrap(), 1);

    let catalog = &subject.catalog;
    let mut products = vec![catalog.product(tent.id).await.unwrap().unwrap()];
    products.extend(catalog.list(&ListQuery::default()).await.unwrap().items);
    assert_eq!(products.len(), 2);
    let mut responses: Vec<String> = products
        .iter()
        .map(|product| serde_json::to_string(product).unwrap())
        .collect();
    let chunks: Vec<_> = catalog.export(&[Status::Active]).collect().await;
    let export = chunks[0].as_ref().unwrap();
    responses.push(String::from_utf8(export.to_vec()).unwrap());
    for response in responses {
        assert!(response.contains(STORED), "{response}");
    }
}

/// On one thread, so that the imports cannot continue while the other writer is not scheduled.
#[tokio::test]
async fn another_write_waits_for_few_products_of_several_imports() {
    let (subject, _file) = databases::sqlite().await;
    let Backend::Sqlite(sqlite) = subject.store.backend() else {
        panic!("SQLite")
    };
    let count = |connection: &Connection| -> Result<u32, CatalogError> {
        let count = "SELECT count(*) FROM stanchion_catalog_products";
        Ok(connection.query_row(count, [], |row| row.get(0))?)
    };
    let write = async {
        let mut before = 0;
        while before < 8_000 {
            let now = sqlite.write("count", count).await.unwrap();
            assert!(now - before <= 2_000, "waited from {before} to {now}");
            before = now;
        }
    };
    let import = |skus| databases::import(&subject.catalog, skus, "c");
    tokio::join!(import(0..4_000), import(4_000..8_000), write);
}
