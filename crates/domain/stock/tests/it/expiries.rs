//! Expired reservations that cannot be ended do not stop the expiry of others.

use std::time::Duration;

use stanchion_stock::conformance::{Subject, config, over};
use stanchion_stock::{Breach, StockConfig, Strategy};

use crate::databases::{self, receive, reserve_briefly, wait_until_due};

/// Changes of the table `stock`, after which the reservations of `BAD` cannot be ended, and their
/// corrections.
const CORRUPTIONS: [(&str, &str); 2] = [
    ("reserved = 0", "reserved = 6"),
    ("version = version - 3", "version = version + 3"),
];

/// Reserves six units of `BAD` and then two of `GOOD`, each with its own reservation, and waits
/// until all have expired.
async fn fill(subject: &Subject) {
    for (sku, units) in [("BAD", 6), ("GOOD", 2)] {
        receive(&subject.stock, sku, 10).await;
        for _ in 0..units {
            reserve_briefly(&subject.stock, sku, 1).await;
        }
    }
    wait_until_due(&subject.stock, 8).await;
}

/// Ends expired reservations in pages of four. `change` changes the stock of `BAD`.
async fn rejections_hide_no_others(
    subject: &Subject,
    (corruption, correction): (&str, &str),
    change: impl AsyncFn(&str),
) {
    fill(subject).await;
    change(corruption).await;
    let service = StockConfig {
        attempts: 3,
        deadline: Duration::from_secs(2),
        ..config(Strategy::Batched)
    };
    let stock = over(subject.stock.backend(), service);
    let ended = [
        stock.expire_due(4).await.unwrap(),
        stock.expire_due(4).await.unwrap(),
        stock.expire_due(4).await.unwrap(),
    ];
    assert_eq!(ended, [0, 2, 0], "{corruption}");
    let good = stock.row("GOOD").await.unwrap().unwrap();
    assert_eq!(good.reserved, 0);
    if corruption == "reserved = 0" {
        let findings = stock.audit(100).await.unwrap().into_iter();
        let blocked = findings.filter(|finding| finding.breach == Breach::BlockedReservation);
        assert_eq!(blocked.count(), 6);
    }
    change(correction).await;
    assert_eq!(subject.other.expire_due(10).await.unwrap(), 6);
    assert_eq!(stock.audit(100).await.unwrap(), []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_reservations_hide_no_others_on_sqlite() {
    for corruption in CORRUPTIONS {
        let (subject, database) = databases::sqlite(Strategy::Batched).await;
        let file = database.connect();
        let change = async |change: &str| {
            let update = format!("UPDATE stanchion_stock_stock SET {change} WHERE sku = 'BAD'");
            assert_eq!(file.execute(&update, []).unwrap(), 1);
        };
        rejections_hide_no_others(&subject, corruption, change).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn rejected_reservations_hide_no_others_on_postgres() {
    for corruption in CORRUPTIONS {
        let (subject, database) = databases::postgres(Strategy::Batched).await;
        let change = async |change: &str| {
            let update = format!("UPDATE stanchion_stock.stock SET {change} WHERE sku = 'BAD'");
            database.psql(&update).await;
        };
        rejections_hide_no_others(&subject, corruption, change).await;
    }
}

/// SQLite has no row locks. A process that locks the file delays all changes, which continue
/// afterwards.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reservations_expire_after_another_process_has_released_the_file() {
    let (subject, database) = databases::sqlite(Strategy::Batched).await;
    fill(&subject).await;
    let file = database.connect();
    file.execute_batch("BEGIN IMMEDIATE").unwrap();
    let stock = subject.stock.clone();
    let expiry = tokio::spawn(async move { stock.expire_due(10).await });
    stanchion_testkit::hold("the lock of the file", Duration::from_millis(300)).await;
    assert!(!expiry.is_finished());
    file.execute_batch("ROLLBACK").unwrap();
    assert_eq!(expiry.await.unwrap().unwrap(), 8);
}
