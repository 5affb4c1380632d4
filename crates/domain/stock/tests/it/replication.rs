//! Sales that the primary has committed, but its synchronous standby has not confirmed.

use std::pin::pin;

use stanchion_stock::{Reserve, StockError, Strategy};
use stanchion_store::StoreError;
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_testkit::{PostgresPair, assert_matches};

use crate::databases::{migrated, receive, reserve};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_replay_waits_for_the_synchronous_standby() {
    let pair = PostgresPair::synchronous().await;
    for strategy in Strategy::ALL {
        let subject = migrated(&pair.url(), strategy).await;
        let sku = format!("{strategy:?}");
        receive(&subject.stock, &sku, 1).await;
        let keys = [IdempotencyKey {
            caller: "shop".to_owned(),
            route: "POST /v1/reservations".to_owned(),
            key: sku.clone(),
            fingerprint: [1; 32],
        }];
        let request = Reserve {
            key: Some(keys[0].clone()),
            ..reserve(&sku, 1)
        };
        pair.isolate_standby().await;

        // The first attempt writes the reservation, and the second one only finds it.
        let mut sale = pin!(subject.stock.reserve(request, None));
        for _ in 0..2 {
            tokio::select! {
                result = &mut sale => panic!("{strategy:?} did not wait: {result:?}"),
                () = pair.terminate_waiting_commits() => {}
            }
        }
        pair.link.heal();
        sale.await.unwrap();

        pair.isolate_standby().await;
        let lookup = async {
            let found = subject.other.outcomes(&keys).await;
            assert_matches!(found, Err(StockError::Store(StoreError::CommitUnknown(_))));
        };
        tokio::join!(lookup, pair.terminate_waiting_commits());
        pair.link.heal();
    }
}
