//! Claims jobs by the shares of their priorities.

use std::sync::{Mutex, PoisonError};

use stanchion_kernel::Clock;
use stanchion_store::StoreError;

use crate::model::{Claimed, QueueName};
use crate::observe;
use crate::port::{Claim, Holder, Ledger};
use crate::share::Shares;

/// Maximum number of calls for one claim. A further call is made if priorities that were expected to have jobs were empty.
const MAX_CALLS: usize = 10;

/// Source of jobs for a worker.
pub(crate) struct Claims<'a> {
    pub(crate) ledger: &'a dyn Ledger,
    pub(crate) clock: &'a Clock,
    pub(crate) shares: &'a Mutex<Shares>,
    /// Queues of `shares` that are not paused.
    pub(crate) queues: &'a [QueueName],
}

impl Claims<'_> {
    /// Claims up to `most` jobs and passes them to `take` after each call. With `starts` they count as started. Returns whether
    /// there were as many as requested.
    pub(crate) async fn claim(
        &self,
        (most, starts): (u32, bool),
        holder: impl Fn() -> Holder,
        mut take: impl FnMut(Vec<Claimed>),
    ) -> Result<bool, StoreError> {
        if self.queues.is_empty() {
            return Ok(false);
        }
        let shares = || self.shares.lock().unwrap_or_else(PoisonError::into_inner);
        let mut left = most;
        for _ in 0..MAX_CALLS {
            let began = self.clock.monotonic();
            let request = shares().request(left, began);
            let mut quotas = request.quotas.clone();
            quotas.retain(|quota| self.queues.contains(&quota.queue));
            let claim = Claim {
                holder: holder(),
                quotas,
                most: left,
                starts,
            };
            let claimed = self.ledger.claim(claim).await?;
            let now = self.clock.monotonic();
            observe::claimed(now.saturating_sub(began), &claimed);
            let more = shares().record(&request, &claimed, now);
            let is_filled = claimed.len() >= left as usize;
            take(claimed);
            if is_filled || more == 0 {
                return Ok(is_filled);
            }
            left = more;
        }
        Ok(false)
    }
}
