//! Undoing an action that is still writing.

use std::io;
use std::sync::Arc;

use futures_util::{StreamExt as _, stream};
use reqwest::Method;
use serde_json::{Value, json};
use stanchion_catalog::history::{Action, ActionKind};
use stanchion_catalog::{Catalog, CatalogError, Write};
use stanchion_kernel::Author;
use stanchion_shop::ShopError;
use stanchion_stock::Count;
use stanchion_store::query::Query;
use stanchion_testkit::{
    DatabaseKind, Fetch as _, Fixture as _, eventually, id_of, on_both_databases,
};
use tokio::sync::oneshot;

use crate::shop::Shop;
use crate::world::BULK_TIMEOUT;

on_both_databases! {
    an_undo_stops_a_running_import_and_reverts_all_of_it
    no_kind_of_write_joins_an_undone_action
}

/// Returns an action that has written nothing yet.
fn new_import(shop: &Shop) -> Action {
    Action {
        id: shop.world.products.shop().host().ids.next(),
        kind: ActionKind::Import,
        author: Author {
            id: "command:import".to_owned(),
            name: "stanchion import".to_owned(),
        },
    }
}

/// Prepares the write that gives a product the price 0.01.
async fn wrong_price(catalog: &Catalog, id: &Value) -> Arc<[Write]> {
    let id = id.as_str().unwrap().parse().unwrap();
    let product = catalog.product(id).await.unwrap().unwrap();
    let mut input = product.to_input();
    input.variants[0].fields.regular_price = 1;
    Arc::from([catalog.prepare(Some(&product), input).unwrap().unwrap()])
}

async fn an_undo_stops_a_running_import_and_reverts_all_of_it(shop: Shop) {
    shop.create("a", json!({})).await;
    shop.create("b", json!({})).await;
    // These lines fill the first batch, so that it is written before the file ends.
    let first = "{\"sku\": \"a\", \"regular_price\": 1}\n".repeat(1_000);
    let (send_rest, rest) = oneshot::channel::<String>();
    let parts = stream::iter([first]).chain(stream::once(async { rest.await.unwrap() }));
    let body = reqwest::Body::wrap_stream(parts.map(Ok::<_, io::Error>));
    let request = shop.request(Method::POST, "/v1/catalog/import?allow_duplicates=true");
    let undo = async {
        let has_begun = || async { shop.last_action().await["kind"] == "import" };
        eventually("the first batch", BULK_TIMEOUT, has_begun).await;
        let import = shop.last_action().await;
        shop.undo(&import).await;
        let rest = json!({"sku": "b", "regular_price": 1});
        send_rest.send(rest.to_string()).unwrap();
        import
    };
    let (report, import) = tokio::join!(request.timeout(BULK_TIMEOUT).body(body).read_text(), undo);

    assert_eq!(shop.variants("/regular_price").await, json!([4999, 4999]));
    assert!(report.contains("action-undone"), "{report}");
    let import = shop.get(&format!("/v1/actions/{}", id_of(&import))).await;
    assert_eq!(import["undone"]["completely"], true);
}

async fn no_kind_of_write_joins_an_undone_action(shop: Shop) {
    let id = shop.create("a", json!({})).await;
    let import = shop.world.products.shop().acting(new_import(&shop));
    let catalog = import.catalog();
    let write = wrong_price(catalog, &id).await;
    catalog.write(None, write).await.unwrap();
    shop.undo(&shop.last_action().await).await;

    let write = wrong_price(catalog, &id).await;
    let product = write[0].id;
    let saved = catalog.write(None, write).await;
    assert!(
        matches!(saved, Err(CatalogError::ActionUndone)),
        "{saved:?}"
    );

    let mut tx = import.begin().await.unwrap();
    let count = Count {
        sku: "a".to_owned(),
        on_hand: 100,
        ..Count::default()
    };
    let counted = import.count(&mut tx, &[count], "import").await;
    assert!(
        matches!(counted, Err(ShopError::Catalog(CatalogError::ActionUndone))),
        "{counted:?}"
    );
    tx.rollback().await.unwrap();

    let mut tx = import.begin().await.unwrap();
    let product = catalog.lock_product(&mut tx, product).await.unwrap();
    let deleted = catalog.delete(&mut tx, &product).await;
    assert!(
        matches!(deleted, Err(CatalogError::ActionUndone)),
        "{deleted:?}"
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_undo_waits_for_the_batch_that_is_being_written() {
    const WAITING: &str = "SELECT 1 FROM pg_locks JOIN pg_database ON oid = database
        WHERE locktype = 'advisory' AND NOT granted AND datname = current_database()";
    let shop = Shop::on(DatabaseKind::Postgres).await;
    let first = shop.create("a", json!({})).await;
    let last = shop.create("b", json!({})).await;
    let catalog = shop
        .world
        .products
        .shop()
        .catalog()
        .acting(new_import(&shop));
    let write = wrong_price(&catalog, &first).await;
    catalog.write(None, write).await.unwrap();
    let import = shop.last_action().await;

    let write = wrong_price(&catalog, &last).await;
    let mut tx = shop.world.store.begin().await.unwrap();
    catalog.write(Some(&mut tx), write).await.unwrap();
    let commit = async {
        let is_waiting = || async {
            let waiting = Query::new("test", WAITING).read(&shop.world.store, |_| Ok(()));
            !waiting.await.unwrap().is_empty()
        };
        eventually("the undo to wait", BULK_TIMEOUT, is_waiting).await;
        tx.commit().await.unwrap();
    };
    let (undo, ()) = tokio::join!(shop.undo(&import), commit);

    assert_eq!(undo["progress"]["total"], 2);
    assert_eq!(shop.variants("/regular_price").await, json!([4999, 4999]));
}
