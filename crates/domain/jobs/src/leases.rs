//! Leases of the jobs that this worker holds, for the thread that renews them.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::backend::Heartbeat;
use crate::ending::StopReason;
use crate::model::{Claimed, Fence, Progress};

/// Time after its timeout for which a handler that blocks its thread keeps its concurrency key. Any
/// other handler is dropped at once.
const KEY_OVERRUN: Duration = Duration::from_secs(30);

/// Lease of a job that this worker holds.
#[derive(Debug)]
pub(crate) struct HeldLease {
    fence: Fence,
    /// Time after the timeout for which the lease is still renewed.
    overrun: Duration,
    stop: CancellationToken,
    stop_reason: OnceLock<StopReason>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Monotonic time of the timeout.
    until: Option<Duration>,
    /// Progress that was not stored yet.
    progress: Option<Progress>,
}

impl HeldLease {
    pub(crate) fn fence(&self) -> Fence {
        self.fence
    }

    /// Sets the time of the timeout. `None` renews the lease until the end of the attempt is
    /// stored.
    pub(crate) fn renew_until(&self, until: Option<Duration>) {
        lock(&self.state).until = until;
    }

    pub(crate) fn set_progress(&self, progress: Progress) {
        lock(&self.state).progress = Some(progress);
    }

    /// Asks the handler to stop. Only the first reason is kept.
    pub(crate) fn stop(&self, reason: StopReason) {
        if self.stop_reason.set(reason).is_ok() {
            self.stop.cancel();
        }
    }

    /// Returns the reason of the stop request; `None` without a request.
    pub(crate) fn stop_reason(&self) -> Option<StopReason> {
        self.stop_reason.get().copied()
    }

    /// Waits for a stop request.
    pub(crate) async fn stopped(&self) {
        self.stop.cancelled().await;
    }

    /// Returns the heartbeat to send; `None` if the lease must not be renewed. A handler whose
    /// timeout has passed is asked to stop.
    fn heartbeat(&self, now: Duration) -> Option<Heartbeat> {
        let mut state = lock(&self.state);
        if let Some(late) = state.until.and_then(|until| now.checked_sub(until)) {
            self.stop(StopReason::TimedOut);
            if late >= self.overrun {
                return None;
            }
        }
        (self.stop_reason() != Some(StopReason::Lost)).then(|| Heartbeat {
            fence: self.fence,
            progress: state.progress.take(),
        })
    }
}

/// Leases of all jobs that this worker holds.
#[derive(Debug, Default)]
pub(crate) struct HeldLeases(Mutex<HashMap<Fence, Arc<HeldLease>>>);

impl HeldLeases {
    pub(crate) fn add(&self, claimed: &Claimed) -> Arc<HeldLease> {
        let fence = claimed.fence;
        let overrun = if claimed.has_concurrency_key {
            KEY_OVERRUN
        } else {
            Duration::ZERO
        };
        let lease = Arc::new(HeldLease {
            fence,
            overrun,
            stop: CancellationToken::new(),
            stop_reason: OnceLock::new(),
            state: Mutex::default(),
        });
        lock(&self.0).insert(fence, Arc::clone(&lease));
        lease
    }

    pub(crate) fn remove(&self, fence: &Fence) {
        lock(&self.0).remove(fence);
    }

    pub(crate) fn get(&self, fence: &Fence) -> Option<Arc<HeldLease>> {
        lock(&self.0).get(fence).cloned()
    }

    /// Asks all handlers to stop.
    pub(crate) fn stop_all(&self, reason: StopReason) {
        lock(&self.0).values().for_each(|lease| lease.stop(reason));
    }

    /// Returns the heartbeats to send.
    pub(crate) fn heartbeats(&self, now: Duration) -> Vec<Heartbeat> {
        let held: Vec<_> = lock(&self.0).values().cloned().collect();
        let due = held.iter().filter_map(|lease| lease.heartbeat(now));
        due.collect()
    }

    /// Takes the progress back from heartbeats that could not be sent, unless there is newer
    /// progress.
    pub(crate) fn not_sent(&self, heartbeats: Vec<Heartbeat>) {
        for Heartbeat { fence, progress } in heartbeats {
            if let (Some(lease), Some(progress)) = (self.get(&fence), progress) {
                lock(&lease.state).progress.get_or_insert(progress);
            }
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_job_with_a_key_is_renewed_for_a_while_after_its_timeout() {
        let timeout = Duration::from_secs(5);
        for has_concurrency_key in [false, true] {
            let lease = HeldLeases::default().add(&Claimed {
                has_concurrency_key,
                ..Claimed::example()
            });
            lease.renew_until(Some(timeout));
            assert_eq!(lease.heartbeat(timeout).is_some(), has_concurrency_key);
            assert_eq!(lease.stop_reason(), Some(StopReason::TimedOut));
            assert_eq!(lease.heartbeat(timeout + KEY_OVERRUN), None);
        }
    }
}
