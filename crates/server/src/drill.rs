//! Drills of a demo server: ordinary traffic and an injected fault.

mod faults;
mod shop;

use std::time::Duration;

use axum::Router;
use stanchion_ops::DrillFault;
use stanchion_stock::Stock;
use stanchion_store::Store;
use stanchion_web::keys::Keys;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use shop::Shop;

/// Duration of the ordinary traffic before a fault.
pub(crate) const BASELINE: Duration = Duration::from_secs(40);
/// Duration of a fault.
const FAULT: Duration = Duration::from_mins(5);
/// Duration of the traffic. It outlasts the fault and a mitigation, so that the recovery can be verified.
pub(crate) const TRAFFIC: Duration = Duration::from_mins(12);

/// Parts of the server that drills use.
#[derive(Clone)]
pub(crate) struct Drills {
    pub(crate) router: Router,
    pub(crate) store: Store,
    pub(crate) stock: Stock,
    pub(crate) keys: Keys,
}

impl Drills {
    /// Runs each requested drill until the next request.
    pub(crate) async fn follow(self, mut requests: watch::Receiver<DrillFault>) {
        let mut next = requests.changed().await;
        while next.is_ok() {
            let fault = *requests.borrow_and_update();
            next = tokio::select! {
                next = requests.changed() => next,
                result = self.run(fault) => {
                    if let Err(error) = result {
                        tracing::warn!(%error, "the drill has failed");
                    }
                    requests.changed().await
                }
            };
        }
    }

    async fn run(&self, fault: DrillFault) -> anyhow::Result<()> {
        let shop = Shop::open(self).await?;
        let _condition = faults::prepare(fault);
        schedule(shop.traffic(), faults::inject(fault, self, &shop)).await
    }
}

/// Runs the traffic and the fault for their durations. Both end on drop.
async fn schedule(
    traffic: impl Future,
    fault: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<()> {
    let fault = async {
        sleep(BASELINE).await;
        timeout(FAULT, fault).await.unwrap_or(Ok(()))
    };
    let traffic = async {
        let _elapsed = timeout(TRAFFIC, traffic).await;
        Ok(())
    };
    tokio::try_join!(traffic, fault).map(drop)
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
        let drill = tokio::spawn(schedule(pending::<()>(), fault));
        assert!(
            timeout(BASELINE + Duration::from_secs(299), &mut ended)
                .await
                .is_err()
        );
        assert!(timeout(Duration::from_secs(2), &mut ended).await.is_ok());
        timeout(TRAFFIC, drill).await.unwrap().unwrap().unwrap();
    }
}
