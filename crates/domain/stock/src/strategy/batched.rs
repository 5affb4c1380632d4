//! One queue for all SKUs, whose commands are decided together in batches.
//!
//! Several queues would not help. A cart with a lamp and a bulb can be in only one of them, so
//! their batches would wait for each other's row locks, and each batch would share its commit with
//! fewer carts.
//!
//! But a batch spends two round trips waiting for the network, and the database is idle meanwhile.
//! So a busy queue starts a second batch with those commands that need none of the first one's
//! rows. The commands of each SKU keep their order.
//!
//! Servers that sell the same bestsellers take turns at their rows. Say that a batch waits 15 ms
//! for its locks. The carts that arrive meanwhile are too late for it, and need another turn. Had
//! it started 11 ms later, it would have included most of them and ended at the same time. So a
//! server that has waited for its turn pauses before its next batch. It does not if that batch was
//! small and its queue is empty: carts are then too rare to be worth waiting for. After a large
//! batch, an empty queue can also mean that all connections of the shop's application were in it.

mod batch;
#[cfg(test)]
mod tests;

use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use stanchion_kernel::gather;
use stanchion_store::StoreError;
use tokio::sync::{Notify, oneshot};

use crate::batch_queue::{BUSY, BatchQueue, Bounds, Offer};
use crate::command::Command;
use crate::config::StockConfig;
use crate::engine::Engine;
use crate::model::Outcome;
use crate::{StockError, observe};

/// Interval at which the commands that wait for a slow batch are checked for their deadlines.
const LATE_CHECK: Duration = Duration::from_millis(100);
/// The wait for locks that a pause leaves. Without it, the rows would be idle whenever another
/// server's turn is shorter than its last one.
const TARGET_LOCK_WAIT: Duration = Duration::from_millis(4);
/// Longest pause between two batches.
const MAX_PAUSE: Duration = Duration::from_millis(20);

/// A command in a queue.
#[derive(Debug)]
pub(crate) struct Pending {
    command: Command,
    response: oneshot::Sender<Response>,
}

/// The reply of a queue to a caller.
#[derive(Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "the large variant is the usual one"
)]
enum Response {
    Decided(Result<Outcome, StockError>),
    /// Another client has locked a row of the command. The caller waits for it outside of the
    /// queue.
    Locked(Box<Command>),
}

impl Pending {
    fn respond(self, outcome: Result<Outcome, StockError>) {
        // A caller that went away finds the outcome by the key or the id.
        let _is_received = self.response.send(Response::Decided(outcome));
    }
}

/// The commands that wait for the next batch.
#[derive(Debug)]
pub(crate) struct Queue {
    waiting: Mutex<BatchQueue<Pending>>,
    /// Notified when a command joins the busy queue.
    arrival: Notify,
}

impl Queue {
    pub(crate) fn new(config: &StockConfig) -> Self {
        let bounds = Bounds {
            queue: config.max_waiting,
            batch_lines: config.batch_lines,
        };
        Self {
            waiting: Mutex::new(BatchQueue::new(bounds)),
            arrival: Notify::new(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, BatchQueue<Pending>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Number of waiting commands.
    pub(crate) fn depth(&self) -> usize {
        self.lock().depth()
    }
}

/// Decides a command in the next batch.
pub(crate) async fn run(
    engine: &Arc<Engine>,
    queue: &Arc<Queue>,
    mut command: Command,
) -> Result<Outcome, StockError> {
    let until = engine.until();
    loop {
        let max_wait = until.saturating_sub(engine.clock.monotonic());
        if !engine.locked.wait(&command, max_wait).await {
            return Err(engine.busy());
        }
        let (response, answered) = oneshot::channel();
        let lines = command.skus().len();
        let pending = Pending { command, response };
        let offer = queue.lock().offer(pending, lines, until);
        match offer {
            Offer::Start => drop(tokio::spawn(work(Worker::new(engine, queue)))),
            Offer::Wait => queue.arrival.notify_one(),
            Offer::Full(_) => return Err(engine.busy()),
        }
        match answered.await {
            Ok(Response::Decided(outcome)) => return outcome,
            Ok(Response::Locked(returned)) => command = *returned,
            Err(_) => {
                let abandoned = "the worker of the queue ended early".to_owned();
                return Err(StoreError::CommitUnknown(abandoned).into());
            }
        }
    }
}

/// Decides the batches of the queue until it is empty.
async fn work(mut worker: Worker) {
    let mut pause = Duration::ZERO;
    while let Some(batch) = worker.next() {
        let callers = batch.len();
        tokio::select! {
            biased;
            () = worker.decide(batch) => {}
            () = reject_late(&worker.engine, &worker.queue) => {}
        }
        let engine = &worker.engine;
        pause = next_pause(
            pause,
            engine.backend.take_lock_wait(),
            expects_carts(callers, worker.queue.depth()),
            engine.config.deadline,
        );
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        worker.admit_callers(callers).await;
    }
}

/// Whether a pause would let the next batch grow, given the size of the last one and of the queue.
fn expects_carts(callers: usize, waiting: usize) -> bool {
    waiting > 0 || callers >= BUSY
}

/// Returns the pause with which the last batch would have waited [`TARGET_LOCK_WAIT`]. It takes
/// only a small part of a command's deadline.
fn next_pause(
    last_pause: Duration,
    lock_wait: Option<Duration>,
    expects_carts: bool,
    deadline: Duration,
) -> Duration {
    if !expects_carts {
        return Duration::ZERO;
    }
    let Some(lock_wait) = lock_wait else {
        return Duration::ZERO;
    };
    (last_pause + lock_wait)
        .saturating_sub(TARGET_LOCK_WAIT)
        .min(MAX_PAUSE)
        .min(deadline / 10)
}

/// Rejects the commands whose deadline passes while the batch before them is decided, forever. A
/// lost connection can delay a batch for many seconds.
async fn reject_late(engine: &Engine, queue: &Queue) {
    loop {
        tokio::time::sleep(LATE_CHECK).await;
        let late = queue.lock().take_late(engine.clock.monotonic());
        for pending in late {
            pending.respond(Err(engine.busy()));
        }
    }
}

/// The only worker of a busy queue. Dropping it early, by a panic or with the runtime, makes the
/// queue idle again.
struct Worker {
    engine: Arc<Engine>,
    queue: Arc<Queue>,
    /// Whether most callers of the last batch came back at once with their next call.
    callers_return: bool,
    is_done: bool,
}

impl Worker {
    fn new(engine: &Arc<Engine>, queue: &Arc<Queue>) -> Self {
        Self {
            engine: Arc::clone(engine),
            queue: Arc::clone(queue),
            callers_return: true,
            is_done: false,
        }
    }

    /// Removes the next batch, and rejects the commands whose deadline has passed.
    fn next(&mut self) -> Option<Vec<Pending>> {
        let now = self.engine.clock.monotonic();
        let (next, depth) = {
            let mut queue = self.queue.lock();
            (queue.next(now), queue.depth())
        };
        observe::queue_depth(depth);
        // From now on another worker may own the queue.
        self.is_done = next.is_none();
        let next = next?;
        for late in next.late {
            late.respond(Err(self.engine.busy()));
        }
        Some(next.batch)
    }

    /// Lets callers that just got their result join the next batch with their next call.
    ///
    /// Callers behind a network cannot come back that quickly. For them a busy queue goes on at
    /// once, so that the database works on the next batch while their responses are written.
    async fn admit_callers(&mut self, callers: usize) {
        let before = self.queue.depth();
        if before >= BUSY && !self.callers_return {
            return;
        }
        let waiting = gather(|| self.queue.depth()).await;
        self.callers_return = waiting.saturating_sub(before) > callers / 2;
    }

    /// Decides a batch and those that start beside it, until none is running.
    async fn decide(&self, batch: Vec<Pending>) {
        if !self.engine.backend.has_concurrent_writers() {
            return batch::decide(&self.engine, batch).await;
        }
        let mut first = self.start(batch);
        loop {
            let mut second = tokio::select! {
                biased;
                () = &mut first.decision => return,
                batch = self.next_beside(&first.skus) => self.start(batch),
            };
            tokio::select! {
                biased;
                () = &mut first.decision => first = second,
                () = &mut second.decision => {}
            }
        }
    }

    fn start(&self, batch: Vec<Pending>) -> Running<'_> {
        Running {
            skus: batch
                .iter()
                .flat_map(|pending| pending.command.skus())
                .map(str::to_owned)
                .collect(),
            decision: batch::decide(&self.engine, batch).boxed(),
        }
    }

    /// Waits until enough commands for a second batch need none of these SKUs, and removes them.
    async fn next_beside(&self, in_use: &HashSet<String>) -> Vec<Pending> {
        let mut enough = BUSY;
        loop {
            while self.queue.depth() < enough {
                self.queue.arrival.notified().await;
            }
            let waiting = gather(|| self.queue.depth()).await;
            let now = self.engine.clock.monotonic();
            let mut queue = self.queue.lock();
            if let Some(batch) = queue.next_beside(now, in_use, |pending| pending.command.skus()) {
                observe::queue_depth(queue.depth());
                return batch;
            }
            // In a flash sale all commands need the same row, and a search after each arrival would
            // take quadratic time.
            enough = BUSY.max(2 * waiting);
        }
    }
}

/// A batch that is being decided.
struct Running<'a> {
    skus: HashSet<String>,
    decision: BoxFuture<'a, ()>,
}

impl Drop for Worker {
    fn drop(&mut self) {
        if !self.is_done {
            drop(self.queue.lock().abandon());
        }
    }
}
