//! A cart whose connection to PostgreSQL is cut after each of its messages in turn.

use std::pin::pin;

use stanchion_stock::{Line, Lines, Reserve, StockError, Strategy};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_store::{Store, StoreConfig, StoreError};
use stanchion_testkit::{Direction, PgBouncer, Postgres, PostgresProxy};

use crate::databases::{self, receive};

const SKUS: [&str; 3] = ["A", "B", "C"];
/// The numbers of reservations and idempotency keys, and the reserved units of each SKU, without
/// duplicates.
const COUNTS: &str = "SELECT count(*) FROM stanchion_stock.reservations
    UNION SELECT count(*) FROM stanchion_stock.requests WHERE caller = 'shop'
    UNION SELECT reserved FROM stanchion_stock.stock";

#[derive(Clone, Copy, PartialEq)]
enum Connection {
    Warm,
    Cold,
    Pooled,
}

fn cart(number: i64) -> Reserve {
    let lines = SKUS.map(|sku| Line {
        sku: sku.to_owned(),
        quantity: 1,
    });
    Reserve {
        key: Some(IdempotencyKey {
            caller: "shop".to_owned(),
            route: "POST /v1/reservations".to_owned(),
            key: number.to_string(),
            fingerprint: [1; 32],
        }),
        ..Reserve::new(Lines::new(lines.into()).unwrap())
    }
}

async fn cut_after_each_message(connection: Connection) {
    let (subject, database) = databases::postgres(Strategy::Batched).await;
    for sku in SKUS {
        receive(&subject.stock, sku, 10_000).await;
    }
    let mut url = database.url().to_owned();
    let mut pooler = None;
    if connection == Connection::Pooled {
        url = pooler
            .insert(PgBouncer::start(Postgres::shared().await, 2).await)
            .url(&url);
    }
    let proxy = PostgresProxy::start(&url).await;
    let open = async || {
        let config = StoreConfig {
            pooler: pooler.is_some(),
            ..StoreConfig::new(proxy.url())
        };
        databases::stock(&Store::connect(config).await.unwrap(), Strategy::Batched)
    };
    let mut stock = open().await;
    let mut carts = 0;
    for direction in [Direction::ToServer, Direction::ToClient] {
        for messages in 0.. {
            if connection == Connection::Cold {
                stock = open().await;
            } else {
                carts += 1;
                stock.reserve(cart(carts), None).await.unwrap();
            }
            carts += 1;
            let pause = proxy.pause_after("FOR NO KEY UPDATE", direction, messages);
            let mut sale = pin!(stock.reserve(cart(carts), None));
            tokio::select! {
                paused = pause => paused.cut(),
                result = &mut sale => {
                    result.unwrap();
                    assert!(messages > 10, "the proxy has missed the cart");
                    break;
                }
            }
            let told = sale.await;
            let point = format!("{messages} messages {direction:?}");
            // A retry on another server gets the same reservation, or makes the first one.
            let retried = subject.other.reserve(cart(carts), None).await.unwrap();
            match told {
                Ok(reservation) => assert_eq!(reservation.id, retried.id, "{point}"),
                Err(StockError::Store(
                    StoreError::Unavailable(_) | StoreError::CommitUnknown(_),
                )) => {}
                Err(error) => panic!("{point}: {error:?}"),
            }
        }
    }
    assert_eq!(database.psql(COUNTS).await, carts.to_string());
    assert_eq!(subject.stock.audit(10).await.unwrap(), []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_cart_is_reserved_once_wherever_its_connection_is_cut() {
    cut_after_each_message(Connection::Warm).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn slow_a_cart_is_reserved_once_wherever_a_new_connection_is_cut() {
    cut_after_each_message(Connection::Cold).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn a_cart_is_reserved_once_wherever_its_connection_to_a_pooler_is_cut() {
    cut_after_each_message(Connection::Pooled).await;
}
