//! The batch queue of a server.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use stanchion_stock::conformance::{Fault, Faulty, Gate, Subject, config, over};
use stanchion_stock::{
    Line, Lines, Reservation, Reserve, Stock, StockConfig, StockError, Strategy,
};
use stanchion_store::StoreError;
use stanchion_testkit::{assert_matches, eventually};
use tokio::task::JoinHandle;

use crate::databases::{self, receive, reserve, reserve_briefly, wait_until_due};

type Call = JoinHandle<Result<Reservation, StockError>>;

fn call(stock: &Stock, sku: &str, quantity: i64) -> Call {
    let stock = stock.clone();
    let request = reserve(sku, quantity);
    tokio::spawn(async move { stock.reserve(request, None).await })
}

fn batched() -> StockConfig {
    config(Strategy::Batched)
}

async fn waiting(stock: &Stock, count: usize) {
    let is_so = || async { stock.waiting() == count };
    eventually("calls wait in the queue", Duration::from_mins(1), is_so).await;
}

/// Receives ten units of `A` and starts a batch, which reserves one and waits at the gate.
async fn with_running_batch(subject: &Subject, config: StockConfig) -> (Stock, Arc<Gate>, Call) {
    receive(&subject.stock, "A", 10).await;
    let gate = Arc::<Gate>::default();
    let backend = Faulty::new(subject.stock.backend(), Fault::Waits(Arc::clone(&gate)));
    let stock = over(backend, config);
    let first = call(&stock, "A", 1);
    let has_arrived = || async { gate.arrived() == 1 };
    eventually("a batch is running", Duration::from_mins(1), has_arrived).await;
    (stock, gate, first)
}

#[tokio::test]
async fn commands_that_arrive_during_a_batch_are_decided_together_in_order() {
    let (subject, _file) = databases::sqlite(Strategy::Batched).await;
    let (stock, gate, first) = with_running_batch(&subject, batched()).await;
    let mut calls = Vec::new();
    for (n, units) in [6, 5, 2, 1, 1].into_iter().enumerate() {
        calls.push(call(&stock, "A", units));
        waiting(&stock, n + 1).await;
    }
    // One write for the first command, and one for all others.
    gate.open(2);
    first.await.unwrap().unwrap();
    let served = join_all(calls)
        .await
        .into_iter()
        .map(|call| call.unwrap().is_ok());
    assert_eq!(served.collect::<Vec<_>>(), [true, false, true, true, false]);
    assert_eq!(gate.arrived(), 2);
}

#[tokio::test]
async fn commands_for_different_skus_share_a_batch() {
    let (subject, _file) = databases::sqlite(Strategy::Batched).await;
    let skus = ["B", "C", "D", "E", "F"];
    for sku in skus {
        receive(&subject.stock, sku, 1).await;
    }
    let (stock, gate, first) = with_running_batch(&subject, batched()).await;
    let calls = skus.map(|sku| call(&stock, sku, 1));
    waiting(&stock, skus.len()).await;
    gate.open(2);
    for call in [first].into_iter().chain(calls) {
        call.await.unwrap().unwrap();
    }
    assert_eq!(gate.arrived(), 2);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn busy_batches_are_committed_and_leave_no_transaction_open() {
    let (subject, database) = databases::postgres(Strategy::Batched).await;
    receive(&subject.stock, "A", 1_000).await;
    let mut sold = 0;
    for buyers in [20, 20, 3, 1, 20, 1, 20] {
        let calls = (0..buyers).map(|_| subject.stock.reserve(reserve("A", 1), None));
        assert!(join_all(calls).await.iter().all(Result::is_ok));
        sold += buyers;
    }
    let reserved = database
        .psql("SELECT reserved FROM stanchion_stock.stock")
        .await;
    assert_eq!(reserved.trim(), sold.to_string());
    let open = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'";
    let is_closed = || async { database.psql(open).await.trim() == "0" };
    eventually("no transaction is open", Duration::from_mins(1), is_closed).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_second_batch_takes_other_skus_and_keeps_the_order_of_each() {
    let (subject, _database) = databases::postgres(Strategy::Batched).await;
    receive(&subject.stock, "LAST", 1).await;
    receive(&subject.stock, "OTHER", 20).await;
    let (stock, gate, first) = with_running_batch(&subject, batched()).await;
    let lines = ["A", "LAST"].map(|sku| Line {
        sku: sku.to_owned(),
        quantity: 1,
    });
    let cart = Reserve::new(Lines::new(lines.to_vec()).unwrap());
    let buyer = stock.clone();
    let earlier = tokio::spawn(async move { buyer.reserve(cart, None).await });
    waiting(&stock, 1).await;
    let later = call(&stock, "LAST", 1);
    let others: Vec<_> = (0..20).map(|_| call(&stock, "OTHER", 1)).collect();

    let both_run = || async { gate.arrived() == 2 };
    eventually("two batches run", Duration::from_mins(1), both_run).await;
    assert_eq!(stock.waiting(), 2);
    gate.open(3);
    for call in [first, earlier].into_iter().chain(others) {
        call.await.unwrap().unwrap();
    }
    assert_matches!(later.await.unwrap(), Err(StockError::Refused(_)));
    assert_eq!(stock.audit(10).await.unwrap(), []);
}

#[tokio::test]
async fn a_full_queue_rejects_commands_at_once() {
    let (subject, _file) = databases::sqlite(Strategy::Batched).await;
    let bounds = StockConfig {
        max_waiting: 1,
        ..batched()
    };
    let (stock, gate, first) = with_running_batch(&subject, bounds).await;
    let second = call(&stock, "A", 1);
    waiting(&stock, 1).await;
    let refused = stock.reserve(reserve("A", 1), None).await;
    assert!(
        matches!(refused, Err(StockError::Busy { retry_after }) if retry_after > Duration::ZERO),
        "{refused:?}"
    );
    gate.open(2);
    assert!(first.await.unwrap().is_ok() && second.await.unwrap().is_ok());
    let row = subject.stock.row("A").await.unwrap().unwrap();
    assert_eq!(row.reserved, 2);
}

#[tokio::test]
async fn a_late_command_is_rejected_while_the_batch_before_it_hangs() {
    let (subject, _file) = databases::sqlite(Strategy::Batched).await;
    let bounds = StockConfig {
        deadline: Duration::from_millis(50),
        ..batched()
    };
    let (stock, gate, first) = with_running_batch(&subject, bounds).await;
    let second = call(&stock, "A", 1);
    waiting(&stock, 1).await;
    let late = tokio::time::timeout(Duration::from_secs(20), second).await;
    let late = late.unwrap().unwrap();
    assert_matches!(late, Err(StockError::Busy { .. }));
    gate.open(1);
    assert!(first.await.unwrap().is_ok());
    let row = subject.stock.row("A").await.unwrap().unwrap();
    assert_eq!(row.reserved, 1);
}

#[tokio::test]
async fn a_command_that_the_database_rejects_fails_alone() {
    let (subject, _file) = databases::sqlite(Strategy::Batched).await;
    for sku in ["A", "POISON"] {
        receive(&subject.stock, sku, 10).await;
    }
    let rejects = Fault::RejectsSku("POISON".to_owned());
    let stock = over(Faulty::new(subject.stock.backend(), rejects), batched());
    let skus = ["A", "A", "POISON", "A", "POISON", "A"];
    let responses = join_all(skus.map(|sku| stock.reserve(reserve(sku, 1), None))).await;
    for (sku, response) in skus.into_iter().zip(responses) {
        match response {
            Ok(_) => assert_eq!(sku, "A"),
            Err(StockError::Store(StoreError::Database(_))) => assert_eq!(sku, "POISON"),
            other => panic!("{other:?}"),
        }
    }
}

#[tokio::test]
async fn a_reservation_that_the_database_rejects_does_not_stop_the_expiry_of_others() {
    let (subject, _file) = databases::sqlite(Strategy::Batched).await;
    let skus = ["A", "POISON", "B", "C"];
    for sku in skus {
        receive(&subject.stock, sku, 10).await;
        reserve_briefly(&subject.stock, sku, 1).await;
    }
    wait_until_due(&subject.stock, 4).await;
    let rejects = Fault::RejectsSku("POISON".to_owned());
    let stock = over(Faulty::new(subject.stock.backend(), rejects), batched());
    assert_eq!(stock.expire_due(10).await.unwrap(), 3);
    assert_eq!(stock.expire_due(10).await.unwrap(), 0);
    assert_eq!(subject.stock.expire_due(10).await.unwrap(), 1);
}

#[tokio::test]
async fn a_waiting_command_is_decided_after_its_caller_went_away() {
    let (subject, _file) = databases::sqlite(Strategy::Batched).await;
    let (stock, gate, first) = with_running_batch(&subject, batched()).await;
    let second = call(&stock, "A", 2);
    waiting(&stock, 1).await;
    second.abort();
    gate.open(2);
    first.await.unwrap().unwrap();
    eventually("both were decided", Duration::from_mins(1), || async {
        subject.stock.row("A").await.unwrap().unwrap().reserved == 3
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_busy_queue_leaves_connections_for_other_calls_on_postgres() {
    let (subject, database) = databases::postgres(Strategy::Batched).await;
    let skus = ["A", "B", "C", "D"];
    for sku in skus {
        receive(&subject.stock, sku, 1_000_000).await;
    }
    // The queue shares a single connection with all other calls.
    let (_store, stock) = databases::on_one_connection(database.url(), Strategy::Batched).await;
    let over = Arc::new(AtomicBool::new(false));
    let client = |n: usize| {
        let stock = stock.clone();
        let over = Arc::clone(&over);
        tokio::spawn(async move {
            while !over.load(Ordering::Relaxed) {
                stock.reserve(reserve(skus[n % 4], 1), None).await.unwrap();
            }
        })
    };
    let clients: Vec<_> = (0..32).map(client).collect();
    for n in 0..50 {
        stock.row(skus[n % 4]).await.unwrap();
    }
    over.store(true, Ordering::Relaxed);
    for client in clients {
        client.await.unwrap();
    }
    assert_eq!(stock.audit(10).await.unwrap(), []);
}
