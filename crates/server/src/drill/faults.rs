use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use stanchion_ops::{Drill, DrillFault};
use stanchion_stock::Adjust;
use stanchion_store::StatementDelay;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{interval, sleep};

use super::Drills;
use super::shop::{BESTSELLERS, Sender, Shop, job, new_key};

/// Number of concurrent requests of buyers or of the crawler.
const CONCURRENT_REQUESTS: usize = 600;

/// Creates the condition that a fault needs. It also applies to the baseline, and ends on drop.
pub(super) fn prepare(fault: DrillFault) -> Option<StatementDelay> {
    // With a fast disk, batches serve the whole crowd within a few milliseconds.
    (fault == DrillFault::HotSku)
        .then(|| StatementDelay::start("stock_decide", Duration::from_millis(25)))
}

/// Causes a fault until the future is dropped.
pub(super) async fn inject(
    fault: DrillFault,
    drills: &Drills,
    shop: &Arc<Shop>,
) -> anyhow::Result<()> {
    match fault {
        DrillFault::NoFault => {}
        DrillFault::SlowStatement => {
            let _delay = StatementDelay::start("product_list", Duration::from_millis(300));
            std::future::pending::<()>().await;
        }
        DrillFault::LockPileUp => loop {
            hold_locks(drills, &shop.skus[..BESTSELLERS]).await?;
            sleep(Duration::from_millis(70)).await;
        },
        DrillFault::QueueBacklog => {
            let mut ticks = interval(Duration::from_millis(250));
            loop {
                ticks.tick().await;
                shop.json("/v1/jobs/bulk", Some(json!({"jobs": vec![job(); 9]})))
                    .await;
            }
        }
        DrillFault::HotSku => crowd(shop, None).await,
        DrillFault::GreedyClient => {
            let key = new_key(drills, "drill crawler", Drill::TRAFFIC).await?;
            crowd(shop, Some(key.to_string())).await;
        }
    }
    Ok(())
}

/// Locks the stock of products in a transaction that is rolled back.
async fn hold_locks(drills: &Drills, skus: &[String]) -> anyhow::Result<()> {
    let mut tx = drills.store.begin().await?;
    for sku in skus {
        drills
            .stock
            .adjust(Adjust::new(sku, 1), Some(&mut tx))
            .await?;
    }
    sleep(Duration::from_millis(700)).await;
    Ok(tx.rollback().await?)
}

/// Sends concurrent lookups with the key of a crawler, or else concurrent reservations. A rejected
/// sender pauses.
async fn crowd(shop: &Arc<Shop>, crawler: Option<String>) {
    let mut senders = JoinSet::new();
    for first in 0..CONCURRENT_REQUESTS {
        let shop = Arc::clone(shop);
        let crawler = crawler.clone();
        senders.spawn(async move {
            for number in (100_000_000 + first..).step_by(CONCURRENT_REQUESTS) {
                let response = match &crawler {
                    Some(key) => shop.look_up(Sender::Key(key), number).await,
                    None => shop.reserve_hot_product(number).await,
                };
                match response {
                    Some(_) => yield_now().await,
                    None => sleep(Duration::from_millis(1_000 + 5 * first as u64)).await,
                }
            }
        });
    }
    senders.join_all().await;
}
