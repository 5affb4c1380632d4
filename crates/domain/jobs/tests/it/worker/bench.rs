//! Workers and jobs for tests.

use std::sync::Arc;
use std::time::Duration;

use stanchion_jobs::backend::Filter;
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{
    Backoff, Context, Enqueued, Failure, Handler, Handlers, InputHash, Jitter, Job, JobId, JobRow,
    JobStore, Jobs, JobsError, Kind, Maintenance, NewJob, Policy, QueueName, Runner, State, Weight,
    Worker, WorkerConfig,
};
use stanchion_kernel::{Clock, Entropy};
use stanchion_testkit::eventually;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// Time limit that is never reached if all is well.
pub(crate) const LONG: Duration = Duration::from_secs(60);

/// The kind of most tests. Its argument is a description.
pub(crate) struct Work;

impl Job for Work {
    const KIND: &'static str = "work";
    type Args = String;

    fn queue() -> &'static str {
        "main"
    }

    fn policy() -> Policy {
        Policy {
            max_attempts: 3,
            backoff: Backoff {
                base: Duration::from_millis(5),
                cap: Duration::from_millis(20),
                jitter: Jitter::Full,
            },
            ..Policy::default()
        }
    }

    fn input(what: &String) -> Option<InputHash> {
        Some(InputHash(*blake3::hash(what.as_bytes()).as_bytes()))
    }

    fn weight() -> Weight {
        Weight {
            cpu_millis: 100,
            memory_bytes: 1,
        }
    }
}

/// A running worker.
pub(crate) struct Working {
    stop: CancellationToken,
    task: JoinHandle<Result<(), JobsError>>,
}

impl Working {
    /// Stops the worker and waits for its end.
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        self.ended().await;
    }

    /// Tells the worker to stop.
    pub(crate) fn request_stop(&self) {
        self.stop.cancel();
    }

    pub(crate) async fn ended(self) {
        self.task.await.unwrap().unwrap();
    }

    /// Ends the worker and its thread at once, as if its process had died.
    pub(crate) async fn abort_tasks(self) {
        self.task.abort();
        assert!(self.task.await.unwrap_err().is_cancelled());
    }
}

/// Holds handlers until the test lets them go on.
pub(crate) struct Gate {
    entered: Semaphore,
    open: Semaphore,
}

impl Gate {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            entered: Semaphore::new(0),
            open: Semaphore::new(0),
        })
    }

    /// Waits in a handler.
    pub(crate) async fn pass(&self) {
        self.entered.add_permits(1);
        self.open.acquire().await.unwrap().forget();
    }

    /// Waits until this many handlers have entered.
    pub(crate) async fn entered(&self, handlers: u32) {
        let entered = tokio::time::timeout(LONG, self.entered.acquire_many(handlers));
        entered.await.unwrap().unwrap().forget();
    }

    /// Lets this many handlers go on.
    pub(crate) fn open(&self, handlers: usize) {
        self.open.add_permits(handlers);
    }
}

pub(crate) fn queue(name: &str) -> QueueName {
    QueueName::new(name).unwrap()
}

/// Settings with short times for a worker of the queue `main`.
pub(crate) fn config(name: &str) -> WorkerConfig {
    let often = Duration::from_millis(50);
    WorkerConfig {
        lease: Duration::from_secs(2),
        scan: often,
        poll: often,
        grace: LONG,
        cancel_grace: Duration::from_millis(200),
        maintenance: Maintenance {
            cleanup: often,
            schedules: often,
            metrics: often,
            suspected: often,
        },
        ..WorkerConfig::new(Worker::new(name).unwrap(), vec![queue("main")])
    }
}

pub(crate) fn handlers<J: Job>(handler: impl Handler<J>) -> Handlers {
    Handlers::new().with::<J>(handler).unwrap()
}

pub(crate) fn runner(
    job_store: Arc<dyn JobStore>,
    handlers: Handlers,
    config: WorkerConfig,
) -> Runner {
    let clock = Clock::system();
    let entropy = Entropy::system();
    Runner::new(job_store, handlers, config, clock, entropy).unwrap()
}

pub(crate) fn spawn(runner: Runner) -> Working {
    let stop = CancellationToken::new();
    let task = tokio::spawn(runner.run(stop.clone()));
    Working { stop, task }
}

pub(crate) fn start(subject: &Subject, handlers: Handlers, config: WorkerConfig) -> Working {
    let job_store = stanchion_jobs::open(&subject.store);
    spawn(runner(job_store, handlers, config))
}

/// Starts a worker of the queue `main` with one handler for [`Work`].
pub(crate) fn works(subject: &Subject, handler: impl Handler<Work>) -> Working {
    start(subject, handlers::<Work>(handler), config("one"))
}

pub(crate) fn jobs(subject: &Subject) -> Jobs {
    Jobs::new(Arc::clone(&subject.backend), subject.ids.clone())
}

pub(crate) async fn enqueue(subject: &Subject, what: &str) -> JobId {
    enqueue_with(subject, what, |_| {}).await
}

/// Enqueues a job with changed fields.
pub(crate) async fn enqueue_with(
    subject: &Subject,
    what: &str,
    change: impl FnOnce(&mut NewJob),
) -> JobId {
    let mut job = jobs(subject).job::<Work>(&what.to_owned()).unwrap();
    change(&mut job);
    let id = job.id;
    let enqueued = jobs(subject).enqueue_all(None, vec![job]).await;
    assert_eq!(enqueued.unwrap(), [Enqueued::New(id)], "{what}");
    id
}

/// Enqueues a job for each of the arguments, in one call.
pub(crate) async fn enqueue_all<J: Job>(
    subject: &Subject,
    args: impl Iterator<Item = J::Args>,
) -> Vec<JobId> {
    let jobs = jobs(subject);
    let new = args.map(|args| jobs.job::<J>(&args).unwrap()).collect();
    let enqueued = jobs.enqueue_all(None, new).await.unwrap();
    enqueued.into_iter().map(Enqueued::id).collect()
}

/// Returns the jobs of a kind.
pub(crate) async fn rows<J: Job>(subject: &Subject) -> Vec<JobRow> {
    let filter = Filter {
        kind: Some(Kind::new(J::KIND).unwrap()),
        ..Filter::default()
    };
    subject.backend.jobs(filter, None, 100).await.unwrap().jobs
}

/// Enqueues jobs with the numbers from 0 as descriptions.
pub(crate) async fn enqueue_several(subject: &Subject, count: usize) -> Vec<JobId> {
    let mut ids = Vec::new();
    for n in 0..count {
        ids.push(enqueue(subject, &n.to_string()).await);
    }
    ids
}

pub(crate) async fn row(subject: &Subject, id: JobId) -> JobRow {
    jobs(subject).get(id).await.unwrap()
}

/// Waits until a job is in a state, and returns it.
pub(crate) async fn becomes(subject: &Subject, id: JobId, state: State) -> JobRow {
    let what = format!("the job is {}", state.as_str());
    let is_so = || async { row(subject, id).await.state == state };
    eventually(&what, LONG, is_so).await;
    row(subject, id).await
}

/// Waits until all these jobs are in a state.
pub(crate) async fn all_become(subject: &Subject, ids: &[JobId], state: State) {
    for id in ids {
        becomes(subject, *id, state).await;
    }
}

/// Returns a handler that waits at a gate.
pub(crate) fn gated(gate: &Arc<Gate>) -> impl Handler<Work> + use<> {
    let gate = Arc::clone(gate);
    move |_what: String, _context: Context| {
        let gate = Arc::clone(&gate);
        async move {
            gate.pass().await;
            Ok(())
        }
    }
}

/// A handler that completes every job.
pub(crate) async fn nothing(_args: String, _context: Context) -> Result<(), Failure> {
    Ok(())
}
