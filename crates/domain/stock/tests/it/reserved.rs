//! The end of the last reservation, in the error for a SKU with reserved units.

use stanchion_stock::conformance::Subject;
use stanchion_stock::{StockError, Strategy};

use crate::databases::{self, receive, reserve};

const FILL_SQLITE: &str = "
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < 10100)
INSERT INTO stanchion_stock_reservations (id, state, lines, created_at_us, expires_at_us)
SELECT randomblob(16), 'held', '[{\"sku\": \"NEW\", \"quantity\": 1}]', 0, 4000000000000000 + n FROM numbers";
const FILL_POSTGRES: &str = "
INSERT INTO stanchion_stock.reservations
SELECT gen_random_uuid(), 'held', '[{\"sku\": \"NEW\", \"quantity\": 1}]', now(), now() + n * interval '1 day', NULL
FROM generate_series(1, 10100) AS n";

/// `fill` adds more later reservations than a search reads.
async fn the_end_is_known_beside_many_later_reservations(subject: &Subject, fill: impl AsyncFn()) {
    receive(&subject.stock, "OLD", 1).await;
    let made = subject.stock.reserve(reserve("OLD", 1), None).await;
    let ends_at = made.unwrap().expires_at;
    for is_exact in [true, false] {
        if !is_exact {
            fill().await;
        }
        let mut tx = subject.store.begin().await.unwrap();
        let refused = subject.stock.rename("OLD", None, &mut tx).await;
        tx.rollback().await.unwrap();
        let Err(StockError::Reserved { until, .. }) = refused else {
            panic!("{refused:?}");
        };
        let until = until.unwrap();
        assert!(until >= ends_at);
        assert_eq!(until == ends_at, is_exact);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_end_is_known_beside_many_later_reservations_on_sqlite() {
    let (subject, database) = databases::sqlite(Strategy::Batched).await;
    let file = database.connect();
    let fill = async || file.execute_batch(FILL_SQLITE).unwrap();
    the_end_is_known_beside_many_later_reservations(&subject, fill).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_end_is_known_beside_many_later_reservations_on_postgres() {
    let (subject, database) = databases::postgres(Strategy::Batched).await;
    let fill = async || drop(database.psql(FILL_POSTGRES).await);
    the_end_is_known_beside_many_later_reservations(&subject, fill).await;
}
