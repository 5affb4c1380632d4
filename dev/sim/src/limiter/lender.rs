//! Connection of a server to the store, over an unreliable network.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use stanchion_kernel::Clock;
use stanchion_limiter::LimiterError;
use stanchion_limiter::backend::BucketStore;
use stanchion_limiter::operation::{Operation, Response};
use tokio_util::sync::CancellationToken;

use super::world::World;
use crate::lock;

/// Probability in permille that a server looks up the primary after a failure.
const LOOKS_AGAIN: u64 = 700;
/// Probability in permille that it does so before a call.
const LOOKS: u64 = 30;

#[derive(Debug)]
pub(super) struct SimLender {
    pub(super) world: Arc<World>,
    pub(super) server: usize,
    pub(super) clock: Clock,
    /// Cancelled when the server crashes.
    pub(super) life: CancellationToken,
    /// End of the server's suspension, in true time.
    pub(super) stopped_until: Mutex<Duration>,
    /// Node that it regards as the primary.
    pub(super) view: Mutex<usize>,
}

impl SimLender {
    /// Suspends the server until a moment.
    pub(super) fn stop_until(&self, until: Duration) {
        let mut stopped = lock(&self.stopped_until);
        *stopped = until.max(*stopped);
    }

    /// Waits until the server is no longer suspended.
    pub(super) async fn awake(&self) {
        loop {
            let now = self.world.time.elapsed();
            let wait = lock(&self.stopped_until).saturating_sub(now);
            if wait.is_zero() {
                self.world.time.catch_up();
                return;
            }
            self.world.time.pass(wait).await;
        }
    }

    async fn call(&self, operation: &Operation) -> Result<Response, LimiterError> {
        let within = self.world.setup.reply_within;
        self.world.time.catch_up();
        if self.world.random.permille(LOOKS) {
            self.look();
        }
        let until = self.clock.monotonic().saturating_add(within);
        let node = *lock(&self.view);
        let answered = self.world.send(self.server, node, operation);
        let answered = tokio::time::timeout(within, answered).await;
        self.awake().await;
        // The timer does not notice that the server was suspended.
        let is_late = self.clock.monotonic() >= until;
        let said = match answered {
            Ok(Ok(Ok(said))) if !is_late => return Ok(said),
            Ok(Ok(Err(refusal))) => format!("{refusal:?}"),
            _ => "no response in time".to_owned(),
        };
        if self.world.random.permille(LOOKS_AGAIN) {
            self.look();
        }
        Err(LimiterError::Unavailable(said))
    }

    /// Looks up the primary. A server that cannot reach it keeps its view.
    pub(super) fn look(&self) {
        let elected = self.world.pair().elected();
        if self.world.reaches(self.server, elected) {
            *lock(&self.view) = elected;
        }
    }
}

#[async_trait]
impl BucketStore for SimLender {
    /// Calls a node while the server lives. A crashed server never continues.
    async fn perform(&self, operation: Operation) -> Result<Response, LimiterError> {
        match self.life.run_until_cancelled(self.call(&operation)).await {
            Some(response) => response,
            None => std::future::pending().await,
        }
    }
}
