use rusqlite::Connection;
use serde_json::json;
use stanchion_catalog::{CatalogError, ListQuery};
use stanchion_store::Backend;

use crate::databases::{self, lamp};

stanchion_catalog::conformance_cases!(conformance_tests #[cfg(test)] databases::sqlite;);

/// The stored names have another order than the catalog would write.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn attributes_that_were_written_by_hand_are_read_like_any_others() {
    const STORED: &str = r#"{"size":"L","color":"moss"}"#;
    let (subject, _file) = databases::sqlite().await;
    let id = subject.create(lamp("LAMP")).await.id;
    let Backend::Sqlite(sqlite) = subject.store.backend() else {
        panic!("SQLite")
    };
    let replace = |connection: &Connection| -> Result<usize, CatalogError> {
        let replace = "UPDATE stanchion_catalog_products SET attributes = ?1";
        Ok(connection.execute(replace, [STORED])?)
    };
    assert_eq!(sqlite.write("replace", replace).await.unwrap(), 1);

    let catalog = &subject.catalog;
    let attributes = json!({"color": "moss", "size": "L"});
    let read = catalog.product(id).await.unwrap().unwrap();
    assert_eq!(json!(read.fields.attributes), attributes);
    let unchanged = subject.edit(id, json!({"attributes": attributes})).await;
    assert_eq!(unchanged.unwrap(), read);
    let listed = catalog.list(&ListQuery::default()).await.unwrap();
    assert_eq!(listed.items, [read]);
}
