//! The notes of changed SKUs, from which the server makes `quantity.changed`.

use std::time::Duration;

use stanchion_stock::conformance::{Subject, config};
use stanchion_stock::{Stock, StockConfig, Strategy};
use stanchion_store::feed::Pending;

use crate::databases::{self, receive, reserve};

async fn every_strategy_notes_its_skus_only_on_request(subject: Subject) {
    let store = &subject.store;
    receive(&subject.stock, "A", 100).await;
    for strategy in Strategy::ALL {
        let by_default = databases::stock(store, strategy);
        by_default.reserve(reserve("A", 1), None).await.unwrap();
        assert!(
            Pending::read(store, Duration::ZERO)
                .await
                .unwrap()
                .is_none()
        );

        let config = StockConfig {
            notes_changed_skus: true,
            ..config(strategy)
        };
        let stock = Stock::builder().config(config).open(store).await.unwrap();
        stock.reserve(reserve("A", 1), None).await.unwrap();
        let pending = Pending::read(store, Duration::ZERO).await.unwrap().unwrap();
        assert_eq!(pending.keys, ["A".to_owned()].into(), "{strategy:?}");
        assert_eq!(pending.replace(store, Vec::new()).await.unwrap(), 1);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_strategy_notes_its_skus_only_on_request_on_sqlite() {
    let (subject, _file) = databases::sqlite(Strategy::default()).await;
    every_strategy_notes_its_skus_only_on_request(subject).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn every_strategy_notes_its_skus_only_on_request_on_postgres() {
    let (subject, _database) = databases::postgres(Strategy::default()).await;
    every_strategy_notes_its_skus_only_on_request(subject).await;
}
