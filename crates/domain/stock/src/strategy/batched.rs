mod batch;
#[cfg(test)]
mod tests;

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_store::StoreError;
use tokio::sync::{Notify, oneshot};

use crate::backend::StickyConnection;
use crate::batch_queue::{BatchQueue, Bounds, Offer};
use crate::command::Command;
use crate::config::StockConfig;
use crate::engine::Engine;
use crate::model::Outcome;
use crate::{StockError, observe};

/// Largest number of turns of the runtime between two batches.
const TURNS: usize = 16;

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

/// The batch queues. Each SKU belongs to one of them.
#[derive(Debug)]
pub(crate) struct Queues(Vec<(Mutex<BatchQueue<Pending>>, Notify)>);

impl Queues {
    pub(crate) fn new(config: &StockConfig) -> Self {
        let bounds = Bounds {
            queue: config.max_waiting,
            batch_lines: config.batch_lines,
        };
        let queue = |_| (Mutex::new(BatchQueue::new(bounds)), Notify::new());
        Self((0..config.batch_queues.max(1)).map(queue).collect())
    }

    /// The number of the queue of a SKU.
    fn of(&self, sku: &str) -> usize {
        let mut hasher = DefaultHasher::new();
        sku.hash(&mut hasher);
        let queues = u64::try_from(self.0.len()).unwrap_or(u64::MAX);
        usize::try_from(hasher.finish() % queues).unwrap_or_default()
    }

    fn lock(&self, at: usize) -> MutexGuard<'_, BatchQueue<Pending>> {
        self.0[at].0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notified when a command joins a busy queue.
    fn arrival(&self, at: usize) -> &Notify {
        &self.0[at].1
    }

    /// Number of commands that wait in the queue of a SKU.
    pub(crate) fn depth(&self, sku: &str) -> usize {
        self.lock(self.of(sku)).depth()
    }
}

/// Decides a command in the queue of its lowest SKU.
pub(crate) async fn run(
    engine: &Arc<Engine>,
    queues: &Arc<Queues>,
    mut command: Command,
) -> Result<Outcome, StockError> {
    let until = engine.until();
    loop {
        let max_wait = until.saturating_sub(engine.clock.monotonic());
        if !engine.locked.wait(&command, max_wait).await {
            return Err(engine.busy());
        }
        let (response, answered) = oneshot::channel();
        let at = queues.of(command.first_sku());
        let lines = command.skus().len();
        let pending = Pending { command, response };
        let offer = queues.lock(at).offer(pending, lines, until);
        match offer {
            Offer::Start => drop(tokio::spawn(work(Worker::new(engine, queues, at)))),
            Offer::Wait => queues.arrival(at).notify_one(),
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

/// Decides the batches of a queue until it is empty.
async fn work(mut worker: Worker) {
    while let Some(batch) = worker.next() {
        tokio::select! {
            biased;
            () = batch::decide(&worker.engine, &mut worker.connection, batch) => {}
            () = reject_late(&worker.engine, &worker.queues, worker.at) => {}
        }
        worker.admit_callers().await;
        worker.linger().await;
    }
}

/// Rejects the commands whose deadline passes while the batch before them is decided, forever. A lost connection can delay a
/// batch for many seconds.
async fn reject_late(engine: &Engine, queues: &Queues, at: usize) {
    loop {
        tokio::time::sleep(LATE_CHECK).await;
        let late = queues.lock(at).take_late(engine.clock.monotonic());
        for pending in late {
            pending.respond(Err(engine.busy()));
        }
    }
}

/// The only worker of a busy queue. Dropping it early, by a panic or with the runtime, makes the queue idle again.
struct Worker {
    engine: Arc<Engine>,
    queues: Arc<Queues>,
    at: usize,
    connection: StickyConnection,
    is_done: bool,
}

impl Worker {
    fn new(engine: &Arc<Engine>, queues: &Arc<Queues>, at: usize) -> Self {
        Self {
            engine: Arc::clone(engine),
            queues: Arc::clone(queues),
            at,
            connection: StickyConnection::default(),
            is_done: false,
        }
    }

    /// Removes the next batch, and rejects the commands whose deadline has passed.
    fn next(&mut self) -> Option<Vec<Pending>> {
        let now = self.engine.clock.monotonic();
        let (next, depth) = {
            let mut queue = self.queues.lock(self.at);
            (queue.next(now), queue.depth())
        };
        observe::queue_depth(self.at, depth);
        // From now on another worker may own the queue.
        self.is_done = next.is_none();
        let next = next?;
        for late in next.late {
            late.respond(Err(self.engine.busy()));
        }
        Some(next.batch)
    }

    /// Lets callers that just got their result join the next batch with their next call. Ends when a turn of the runtime
    /// brings no new command.
    async fn admit_callers(&self) {
        let mut waiting = self.depth();
        for _ in 0..TURNS {
            tokio::task::yield_now().await;
            let more = self.depth();
            if more == waiting {
                break;
            }
            waiting = more;
        }
    }

    /// Keeps the connection for a moment while the queue is empty, because its server process has warm caches.
    async fn linger(&self) {
        let over = tokio::time::sleep(LINGER);
        tokio::pin!(over);
        while self.connection.is_kept() && self.depth() == 0 {
            tokio::select! {
                () = self.queues.arrival(self.at).notified() => {}
                () = &mut over => return,
            }
        }
    }

    fn depth(&self) -> usize {
        self.queues.lock(self.at).depth()
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        if !self.is_done {
            drop(self.queues.lock(self.at).abandon());
        }
    }
}
