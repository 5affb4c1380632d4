//! One queue for all SKUs, whose commands are decided together in batches.
//!
//! Several queues would not help. A cart with a lamp and a bulb can be in only one of them, so their batches would wait for each other's
//! row locks, and each batch would share its commit with fewer carts.

mod batch;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::gather;
use stanchion_store::StoreError;
use tokio::sync::{Notify, oneshot};

use crate::backend::StickyConnection;
use crate::batch_queue::{BUSY, BatchQueue, Bounds, Offer};
use crate::command::Command;
use crate::config::StockConfig;
use crate::engine::Engine;
use crate::model::Outcome;
use crate::{StockError, observe};

/// How long an idle queue keeps its connection.
const LINGER: Duration = Duration::from_millis(5);

/// Interval at which the commands that wait for a slow batch are checked for their deadlines.
const LATE_CHECK: Duration = Duration::from_millis(100);

/// A command in a queue.
#[derive(Debug)]
pub(crate) struct Pending {
    command: Command,
    response: oneshot::Sender<Response>,
}

/// The reply of a queue to a caller.
#[derive(Debug)]
enum Response {
    Decided(Result<Outcome, StockError>),
    /// Another client has locked a row of the command. The caller waits for it outside of the queue.
    Locked(Command),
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
            Ok(Response::Locked(returned)) => command = returned,
            Err(_) => {
                let abandoned = "the worker of the queue ended early".to_owned();
                return Err(StoreError::CommitUnknown(abandoned).into());
            }
        }
    }
}

/// Decides the batches of the queue until it is empty.
async fn work(mut worker: Worker) {
    while let Some(batch) = worker.next() {
        let callers = batch.len();
        tokio::select! {
            biased;
            () = batch::decide(&worker.engine, &mut worker.connection, batch) => {}
            () = reject_late(&worker.engine, &worker.queue) => {}
        }
        worker.admit_callers(callers).await;
        worker.linger().await;
    }
}

/// Rejects the commands whose deadline passes while the batch before them is decided, forever. A lost connection can delay a
/// batch for many seconds.
async fn reject_late(engine: &Engine, queue: &Queue) {
    loop {
        tokio::time::sleep(LATE_CHECK).await;
        let late = queue.lock().take_late(engine.clock.monotonic());
        for pending in late {
            pending.respond(Err(engine.busy()));
        }
    }
}

/// The only worker of a busy queue. Dropping it early, by a panic or with the runtime, makes the queue idle again.
struct Worker {
    engine: Arc<Engine>,
    queue: Arc<Queue>,
    connection: StickyConnection,
    /// Whether most callers of the last batch came back at once with their next call.
    callers_return: bool,
    is_done: bool,
}

impl Worker {
    fn new(engine: &Arc<Engine>, queue: &Arc<Queue>) -> Self {
        Self {
            engine: Arc::clone(engine),
            queue: Arc::clone(queue),
            connection: StickyConnection::default(),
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
    /// Callers behind a network cannot come back that quickly. For them a busy queue goes on at once, so that the database works on the
    /// next batch while their responses are written.
    async fn admit_callers(&mut self, callers: usize) {
        let before = self.queue.depth();
        if before >= BUSY && !self.callers_return {
            return;
        }
        let waiting = gather(|| self.queue.depth()).await;
        self.callers_return = waiting.saturating_sub(before) > callers / 2;
    }

    /// Keeps the connection for a moment while the queue is empty, because its server process has warm caches.
    async fn linger(&self) {
        let over = tokio::time::sleep(LINGER);
        tokio::pin!(over);
        while self.connection.is_kept() && self.queue.depth() == 0 {
            tokio::select! {
                () = self.queue.arrival.notified() => {}
                () = &mut over => return,
            }
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        if !self.is_done {
            drop(self.queue.lock().abandon());
        }
    }
}
