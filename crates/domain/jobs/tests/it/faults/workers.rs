//! Starts worker processes, and starts each one again after its death.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use stanchion_testkit::{Process, Running};
use tokio::task::JoinSet;

type Processes = dyn Fn(usize, &str) -> Process + Send + Sync;

/// Running workers. Dropping this kills them.
pub(super) struct Workers {
    shared: Arc<Shared>,
    supervisors: JoinSet<()>,
}

struct Shared {
    process: Box<Processes>,
    running: Vec<Mutex<Arc<Running>>>,
    deaths: AtomicUsize,
    stopping: AtomicBool,
}

impl Workers {
    /// Starts `workers` processes. `process` gets the number of the worker, and a name that is new
    /// after each restart.
    pub(super) fn start(
        workers: usize,
        process: impl Fn(usize, &str) -> Process + Send + Sync + 'static,
    ) -> Self {
        let start = |worker| Mutex::new(Arc::new(process(worker, &name(worker, 0)).start()));
        let running = (0..workers).map(start).collect();
        let shared = Arc::new(Shared {
            process: Box::new(process),
            running,
            deaths: AtomicUsize::new(0),
            stopping: AtomicBool::new(false),
        });
        let mut supervisors = JoinSet::new();
        for worker in 0..workers {
            supervisors.spawn(supervise(Arc::clone(&shared), worker));
        }
        Self {
            shared,
            supervisors,
        }
    }

    /// Returns the current process of a worker.
    pub(super) fn process(&self, worker: usize) -> Arc<Running> {
        self.shared.process(worker)
    }

    /// Whether one of the processes has printed this text.
    pub(super) fn have_printed(&self, text: &str) -> bool {
        let mut workers = 0..self.shared.running.len();
        workers.any(|worker| self.process(worker).stdout().contains(text))
    }

    /// Stops all workers and returns how many died before.
    pub(super) async fn stop(mut self) -> usize {
        self.shared.stopping.store(true, Ordering::SeqCst);
        for worker in 0..self.shared.running.len() {
            self.process(worker).terminate();
        }
        while let Some(ended) = self.supervisors.join_next().await {
            ended.expect("a worker stops without an error");
        }
        self.shared.deaths.load(Ordering::SeqCst)
    }
}

impl Shared {
    fn process(&self, worker: usize) -> Arc<Running> {
        Arc::clone(&self.running[worker].lock().unwrap())
    }
}

fn name(worker: usize, restarts: usize) -> String {
    format!("{}{restarts}", name_prefix(worker))
}

/// Returns the start of a worker's name, which stays the same after restarts.
pub(super) fn name_prefix(worker: usize) -> String {
    format!("worker-{worker}-")
}

async fn supervise(shared: Arc<Shared>, worker: usize) {
    for restarts in 1.. {
        let status = shared.process(worker).wait(Duration::MAX).await;
        if shared.stopping.load(Ordering::SeqCst) {
            let printed = shared.process(worker).stderr();
            assert!(status.success(), "{status}: {printed}");
            return;
        }
        shared.deaths.fetch_add(1, Ordering::SeqCst);
        let next = (shared.process)(worker, &name(worker, restarts)).start();
        *shared.running[worker].lock().unwrap() = Arc::new(next);
    }
}
