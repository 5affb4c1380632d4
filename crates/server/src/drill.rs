//! Drills of a demo server: ordinary traffic and an injected fault.

mod faults;
mod shop;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use stanchion_ops::Drill;
use stanchion_stock::Stock;
use stanchion_store::Store;
use stanchion_web::keys::Keys;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use shop::Shop;

/// Parts of the server that drills use.
#[derive(Clone)]
pub(crate) struct Drills {
    pub(crate) router: Router,
    pub(crate) store: Store,
    pub(crate) stock: Stock,
    pub(crate) keys: Keys,
}

impl Drills {
    /// Runs the drills of a schedule, forever.
    pub(crate) async fn follow(self, schedule: watch::Sender<Drill>) {
        let mut requests = schedule.subscribe();
        while requests
            .wait_for(|drill| drill.started_at.is_some())
            .await
            .is_ok()
        {
            if let Err(error) = self.run(&mut requests).await {
                tracing::warn!(%error, "the drill has failed");
            }
            if !requests.has_changed().unwrap_or_default() {
                schedule.send_replace(Drill::default());
            }
        }
    }

    /// Sends traffic from one shop until the last request has expired, so that a change of the
    /// fault leaves no gap.
    async fn run(&self, requests: &mut watch::Receiver<Drill>) -> anyhow::Result<()> {
        let shop = Shop::open(self).await?;
        let result = tokio::select! {
            () = shop.traffic() => Ok(()),
            result = self.inject(&shop, requests) => result,
        };
        self.keys.revoke(shop.key_id, None).await?;
        result
    }

    /// Injects each requested fault until the next request.
    async fn inject(
        &self,
        shop: &Arc<Shop>,
        requests: &mut watch::Receiver<Drill>,
    ) -> anyhow::Result<()> {
        loop {
            let drill = *requests.borrow_and_update();
            let delay = drill
                .fault_starts_at
                .unwrap_or_default()
                .since(self.store.clock().now());
            let _condition = faults::prepare(drill.fault);
            tokio::select! {
                changed = requests.changed() => changed?,
                result = schedule(delay, faults::inject(drill.fault, self, shop)) => return result,
            }
        }
    }
}

/// Runs a fault after a delay, and returns at the end of the traffic. The fault also ends on drop.
async fn schedule(
    delay: Duration,
    fault: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<()> {
    let end = sleep(Drill::TRAFFIC);
    sleep(delay).await;
    timeout(Drill::FAULT, fault).await.unwrap_or(Ok(()))?;
    end.await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_fault_ends_by_itself_after_five_minutes() {
        let (running, mut ended) = tokio::sync::oneshot::channel::<()>();
        let fault = async move {
            let _running = running;
            pending().await
        };
        let drill = tokio::spawn(schedule(Drill::BASELINE, fault));
        assert!(
            timeout(Drill::BASELINE + Duration::from_secs(299), &mut ended)
                .await
                .is_err()
        );
        assert!(timeout(Duration::from_secs(2), &mut ended).await.is_ok());
        timeout(Drill::TRAFFIC, drill)
            .await
            .unwrap()
            .unwrap()
            .unwrap();
    }
}
