//! Stores the results of attempts in batches.

use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Backoff, Jitter, gather};
use stanchion_store::StoreError;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::attempt::Held;
use super::shared::Shared;
use crate::backend::Verdict;
use crate::model::{Fence, Outcome, Settlement};
use crate::observe;

/// An attempt that has ended.
#[derive(Debug)]
pub(super) struct Ended {
    pub(super) held: Held,
    pub(super) outcome: Outcome,
    /// Run time of the handler; `None` if it was not started.
    pub(super) ran: Option<Duration>,
    /// Whether the handler may have completed the job in its own transaction.
    pub(super) may_be_completed: bool,
}

/// Pauses between attempts to store results.
const PAUSES: Backoff = Backoff {
    base: Duration::from_millis(20),
    cap: Duration::from_secs(2),
    jitter: Jitter::Equal,
};

/// Longest time until the next attempt to store the result of a locked job.
const LOCKED_PAUSE: Duration = Duration::from_millis(50);

impl Ended {
    fn fence(&self) -> Fence {
        self.held.claimed.fence
    }
}

/// Signals that end a settler.
#[derive(Clone, Debug, Default)]
pub(super) struct Closing {
    /// All attempts have ended: store the remaining results.
    pub(super) last: CancellationToken,
    /// No time is left: the remaining jobs wait until their leases expire.
    pub(super) give_up: CancellationToken,
}

pub(super) async fn run(shared: Arc<Shared>, mut ended: mpsc::Receiver<Ended>, closing: Closing) {
    let max_batch_size = shared.config().settle_batch.max(1);
    let settling = async {
        // Between two batches, it contains the attempts whose jobs were locked.
        let mut batch = Vec::with_capacity(max_batch_size);
        loop {
            let has_locked = !batch.is_empty();
            let is_closing = closing.last.is_cancelled();
            if is_closing && ended.is_empty() && !has_locked {
                return;
            }
            tokio::select! {
                1.. = ended.recv_many(&mut batch, max_batch_size) => {}
                () = tokio::time::sleep(LOCKED_PAUSE), if has_locked => {}
                () = closing.last.cancelled(), if !is_closing => {
                    ended.close();
                    continue;
                }
            }
            gather(|| ended.len()).await;
            let room = max_batch_size.saturating_sub(batch.len());
            batch.extend(std::iter::from_fn(|| ended.try_recv().ok()).take(room));
            let results = settle(&shared, &batch).await;
            for (ended, result) in std::mem::take(&mut batch).into_iter().zip(results) {
                if matches!(result, Ok(None)) {
                    batch.push(ended);
                    continue;
                }
                shared.leases.remove(&ended.fence());
                if let Ok(Some(verdict)) = result {
                    measure(&shared, &ended, verdict);
                }
            }
            shared.settled.notify_one();
        }
    };
    closing.give_up.run_until_cancelled(settling).await;
}

/// Stores a batch of results. If the database rejects it, each result is stored alone, so that one
/// bad result does not affect the others. The verdict of a locked job is `None`.
async fn settle(shared: &Shared, batch: &[Ended]) -> Vec<Result<Option<Verdict>, StoreError>> {
    if let Ok(verdicts) = store(shared, batch).await {
        return verdicts.into_iter().map(Ok).collect();
    }
    let mut verdicts = Vec::with_capacity(batch.len());
    for one in batch {
        let stored = store(shared, std::slice::from_ref(one)).await;
        if let Err(error) = &stored {
            tracing::error!(%error, job = %one.fence().job, "cannot store a job's result; the job is retried when its lease expires");
        }
        verdicts.push(stored.map(|verdicts| verdicts.first().copied().flatten()));
    }
    verdicts
}

/// Stores results, and retries transient errors without a limit. The leases are renewed in the
/// meantime.
async fn store(shared: &Shared, batch: &[Ended]) -> Result<Vec<Option<Verdict>>, StoreError> {
    let settlement = |ended: &Ended| Settlement {
        fence: ended.fence(),
        outcome: ended.outcome.clone(),
    };
    let settlements: Vec<_> = batch.iter().map(settlement).collect();
    let mut attempt: u32 = 0;
    loop {
        match shared.job_store().try_settle(settlements.clone()).await {
            Ok(verdicts) => return Ok(verdicts),
            Err(error) => {
                observe::failed("settle");
                tracing::warn!(%error, jobs = batch.len(), "cannot store the results of jobs");
                if !error.is_transient() {
                    return Err(error);
                }
                tokio::time::sleep(PAUSES.pause(attempt, shared.random())).await;
                attempt = attempt.saturating_add(1);
            }
        }
    }
}

fn measure(shared: &Shared, ended: &Ended, verdict: Verdict) {
    let claimed = &ended.held.claimed;
    let since_claim = shared.now().saturating_sub(ended.held.claimed_at);
    let outcome = match verdict {
        Verdict::Held => &ended.outcome,
        Verdict::Lost if ended.may_be_completed => &Outcome::Completed(None),
        Verdict::Lost => {
            observe::lost(&claimed.queue);
            tracing::warn!(job = %ended.fence().job, "the lease expired before the result was stored");
            return;
        }
    };
    let since_enqueue = claimed.claimed_at.since(claimed.created_at) + since_claim;
    let queue = (&claimed.queue, claimed.priority);
    let in_broker = claimed.published_at.map(|at| claimed.created_at.since(at));
    observe::settled(queue, outcome, ended.ran, since_enqueue, in_broker);
}
