use stanchion_catalog::conformance::Subject;
use stanchion_catalog::{ListQuery, NewProduct};
use stanchion_testkit::relevance;

use crate::databases::{self, in_language};

/// Successful queries of each shop at rank 1 and up to rank 10. Raise the numbers when the search improves.
const REACHED: [(usize, usize); 5] = [(18, 19), (18, 18), (18, 18), (19, 19), (18, 19)];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn relevance_does_not_fall_on_sqlite() {
    check(databases::sqlite).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn relevance_does_not_fall_on_postgres() {
    check(databases::postgres).await;
}

async fn check<D>(open: impl AsyncFn() -> (Subject, D)) {
    for (shop, (at_1, at_10)) in relevance::own_shops().into_iter().zip(REACHED) {
        assert_eq!((shop.products.len(), shop.queries.len()), (40, 20));
        let (subject, _database) = open().await;
        let catalog = in_language(&subject, shop.language);
        let products = shop.products.iter().cloned().map(NewProduct::from_json);
        catalog
            .upsert(products.map(Result::unwrap).collect())
            .await
            .unwrap();
        let search = async |text: &str| {
            let query = ListQuery {
                search: Some(text.to_owned()),
                ..ListQuery::default()
            };
            let page = catalog.list(&query).await;
            page.map(|page| page.items.into_iter().map(|product| product.name).collect())
        };
        let success = shop.measure(search).await.unwrap();
        assert!(
            success.at_1 >= at_1 && success.at_10 >= at_10,
            "{}: {success:?}",
            shop.name
        );
    }
}
