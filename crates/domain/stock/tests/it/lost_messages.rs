//! Messages between the service and the database that are lost.

use std::sync::atomic::AtomicU32;
use std::time::Duration;

use stanchion_stock::conformance::{Fault, Faulty, config, over};
use stanchion_stock::{Refusal, Reserve, Stock, StockError, Strategy};
use stanchion_store::{Backend, StoreError};
use stanchion_store::{Reserved, idempotency::IdempotencyKey};
use stanchion_testkit::{Direction, Postgres, Proxy, assert_matches, eventually};

use crate::databases::{self, receive, reserve};

const TEST_TIMEOUT: Duration = Duration::from_secs(20);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_reservation_whose_response_was_lost_is_found_on_postgres() {
    let (subject, database) = databases::postgres(Strategy::Atomic).await;
    receive(&subject.stock, "A", 100).await;
    let port = Postgres::shared().await.port();
    let proxy = Proxy::start(("127.0.0.1", port));
    let proxied = proxy.addr().port().to_string();
    let through = database.url().replace(&port.to_string(), &proxied);
    let (store, stock) = databases::on_one_connection(&through, Strategy::Atomic).await;
    // Wait until the change feed has its connection. The other one is for the reservation.
    let listens = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'LISTEN%'";
    let is_listening = || async { database.psql(listens).await.trim() == "3" };
    eventually("all listen", TEST_TIMEOUT, is_listening).await;
    // This prepares the statement, so that the next call is a single message with its response.
    stock.reserve(reserve("A", 1), None).await.unwrap();
    let Backend::Postgres(postgres) = store.backend() else {
        panic!("PostgreSQL")
    };
    let sales = postgres.reserved(Reserved::Sales);
    let is_idle = || async { sales.pool().num_idle() == 1 };
    eventually("the connection is idle", TEST_TIMEOUT, is_idle).await;
    proxy.drop_bytes(Direction::ToClient);
    let lossy = stock.clone();
    let call = tokio::spawn(async move { lossy.reserve(reserve("A", 1), None).await });
    let is_committed = || async {
        let row = subject.stock.row("A").await.unwrap();
        row.is_some_and(|row| row.reserved == 2)
    };
    eventually("the reservation is committed", TEST_TIMEOUT, is_committed).await;
    assert!(!call.is_finished());
    proxy.heal();
    let made = call.await.unwrap().unwrap();
    assert!(subject.stock.reservation(made.id).await.unwrap().is_some());
    assert!(is_committed().await, "there is a second reservation");
    assert_eq!(subject.stock.audit(10).await.unwrap(), []);
}

/// Requests two units when one is available, and loses the first statement.
async fn reserve_too_many(stock: &Stock, key: Option<IdempotencyKey>) -> Result<(), StockError> {
    receive(stock, "A", 1).await;
    let backend = Faulty::new(stock.backend(), Fault::LosesRequests(AtomicU32::new(1)));
    let request = Reserve {
        key,
        ..reserve("A", 2)
    };
    let lossy = over(backend, config(Strategy::Atomic));
    lossy.reserve(request, None).await.map(drop)
}

#[tokio::test]
async fn a_lost_statement_that_may_still_run_is_reported_as_unknown() {
    let (subject, _file) = databases::sqlite(Strategy::Atomic).await;
    let response = reserve_too_many(&subject.stock, None).await;
    assert_matches!(
        response,
        Err(StockError::Store(StoreError::CommitUnknown(_)))
    );
}

#[tokio::test]
async fn a_refusal_that_is_stored_with_its_key_is_reported() {
    let (subject, _file) = databases::sqlite(Strategy::Atomic).await;
    let key = IdempotencyKey {
        caller: "shop".to_owned(),
        route: "POST /v1/reservations".to_owned(),
        key: "order".to_owned(),
        fingerprint: [1; 32],
    };
    let response = reserve_too_many(&subject.stock, Some(key)).await;
    use Refusal::Insufficient;
    assert_matches!(response, Err(StockError::Refused(Insufficient { .. })));
}
