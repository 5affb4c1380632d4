use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{Notify, mpsc};

use super::capacity::Capacity;
use super::settler::Ended;
use super::{Runner, WorkerConfig};
use crate::backend::JobStore;
use crate::leases::HeldLeases;
use crate::work::Weight;

/// State that the parts of a worker share.
#[derive(Debug)]
pub(super) struct Shared {
    pub(super) runner: Runner,
    pub(super) leases: Arc<HeldLeases>,
    /// Notified when a slot is free.
    pub(super) freed: Notify,
    /// Notified when results were stored.
    pub(super) settled: Notify,
    capacity: Mutex<Capacity>,
    ended: mpsc::Sender<Ended>,
}

impl Shared {
    pub(super) fn new(runner: Runner, leases: Arc<HeldLeases>, ended: mpsc::Sender<Ended>) -> Self {
        Self {
            leases,
            freed: Notify::new(),
            settled: Notify::new(),
            capacity: Mutex::new(Capacity::new(&runner.config, runner.handlers.weights())),
            ended,
            runner,
        }
    }

    pub(super) fn config(&self) -> &WorkerConfig {
        &self.runner.config
    }

    pub(super) fn job_store(&self) -> &Arc<dyn JobStore> {
        &self.runner.job_store
    }

    /// Returns the monotonic time.
    pub(super) fn now(&self) -> Duration {
        self.runner.clock.monotonic()
    }

    pub(super) fn random(&self) -> u64 {
        u64::from_le_bytes(self.runner.entropy.bytes())
    }

    pub(super) fn capacity(&self) -> MutexGuard<'_, Capacity> {
        self.capacity.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Passes an ended attempt to the settler. Waits while its queue is full.
    pub(super) async fn settle(&self, ended: Ended) {
        ended.held.lease.renew_until(None);
        if self.ended.send(ended).await.is_err() {
            tracing::error!(
                "an attempt ended after its worker had stopped; the job is retried when its lease expires"
            );
        }
    }
}

/// Slot of a running job. Dropping it frees the resources.
#[derive(Debug)]
pub(crate) struct Slot {
    shared: Arc<Shared>,
    weight: Weight,
    is_lent: AtomicBool,
}

impl Slot {
    /// Takes a slot if the job fits.
    pub(super) fn take(shared: &Arc<Shared>, weight: Weight) -> Option<Self> {
        let is_taken = shared.capacity().take(weight);
        is_taken.then(|| Self {
            shared: Arc::clone(shared),
            weight,
            is_lent: AtomicBool::new(false),
        })
    }

    /// Lets other jobs use the resources until the result is dropped. Returns `None` if they
    /// already may.
    pub(crate) fn lend(self: Arc<Self>) -> Option<LentSlot> {
        if self.is_lent.swap(true, Ordering::SeqCst) {
            return None;
        }
        self.shared.capacity().lend(self.weight);
        self.shared.freed.notify_one();
        Some(LentSlot(self))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.shared.capacity().release(self.weight);
        self.shared.freed.notify_one();
    }
}

/// Slot whose resources other jobs may use. Dropping it takes them back.
#[derive(Debug)]
pub(crate) struct LentSlot(Arc<Slot>);

impl Drop for LentSlot {
    fn drop(&mut self) {
        let slot = &self.0;
        slot.shared.capacity().reclaim(slot.weight);
        slot.is_lent.store(false, Ordering::SeqCst);
    }
}
