use serde_json::json;
use stanchion_catalog::conformance::Subject;
use stanchion_catalog::{Catalog, ListQuery, NewProduct, Product};

use crate::databases::{self, in_language};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn outdated_products_are_reindexed_without_a_change_on_sqlite() {
    let (subject, database) = databases::sqlite().await;
    let file = database.connect();
    let run = async |sql: &str| {
        let number: i64 = file
            .query_row(&sql.replace('.', "_"), [], |row| row.get(0))
            .unwrap();
        number.to_string()
    };
    check(&subject, run).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn outdated_products_are_reindexed_without_a_change_on_postgres() {
    let (subject, database) = databases::postgres().await;
    check(&subject, async |sql| database.psql(sql).await).await;
}

async fn check(subject: &Subject, run: impl AsyncFn(&str) -> String) {
    const CHANGES: &str = "SELECT count(*) FROM stanchion_store.feed";
    let (english, plain) = (&subject.catalog, in_language(subject, "none"));
    for sku in ["A", "B", "C"] {
        let new = json!({"sku": sku, "name": "Batteries", "category": "power", "price": {"amount": 1, "currency": "EUR"}});
        plain
            .create(None, NewProduct::from_json(new).unwrap())
            .await
            .unwrap();
    }
    let before = (found(english, "").await, run(CHANGES).await);
    assert_eq!(plain.count_outdated().await.unwrap(), 0);
    assert_eq!(found(english, "battery").await, []);
    for (outdated, batch) in [(3, 2), (1, 1), (0, 0)] {
        assert_eq!(found(english, "batteries").await.len(), 3);
        assert_eq!(english.count_outdated().await.unwrap(), outdated);
        assert_eq!(english.reindex(2).await.unwrap(), batch);
    }
    assert_eq!(
        (found(english, "battery").await, run(CHANGES).await),
        before
    );
}

async fn found(catalog: &Catalog, text: &str) -> Vec<Product> {
    let query = ListQuery {
        search: Some(text.to_owned()),
        ..ListQuery::default()
    };
    catalog.list(&query).await.unwrap().items
}
