//! A worker that is paused past its lease, and continues while another worker runs the same job.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{Context, Handlers, JobId, State, WorkerConfig};
use stanchion_testkit::eventually;
use tokio::sync::Semaphore;

use super::LONG;
use super::check::{Expected, History};
use super::observer::{Observer, history};
use super::task::{Plan, Task, TaskRunner};
use crate::databases;
use crate::faulty::Faulty;
use crate::worker::bench::{Gate, config, handlers, runner, spawn};

/// Number of the job whose first attempt is paused until its lease has expired. It does not lock
/// its row.
const PAUSED: u64 = 101;
/// Numbers of the other jobs: two that fail once, one that panics, and correct ones.
const OTHERS: [u64; 7] = [1, 3, 5, 7, 49, 149, 199];

/// Synchronizes two attempts of one job.
struct Attempts {
    has_started: AtomicBool,
    first: Arc<Gate>,
    first_ended: Semaphore,
}

/// Pauses the first attempt of a job at its gate. Later attempts wait until the first one has
/// ended.
fn pausing(tasks: &TaskRunner, attempts: &Arc<Attempts>, paused: JobId) -> Handlers {
    let tasks = tasks.clone();
    let attempts = Arc::clone(attempts);
    handlers::<Task>(move |number: u64, context: Context| {
        let tasks = tasks.clone();
        let attempts = Arc::clone(&attempts);
        async move {
            if context.job_id() != paused {
                return tasks.run(number, &context).await;
            }
            if attempts.has_started.swap(true, Ordering::SeqCst) {
                let _ended = attempts.first_ended.acquire().await?;
                return tasks.run(number, &context).await;
            }
            attempts.first.pass().await;
            let result = tasks.run(number, &context).await;
            attempts.first_ended.add_permits(1);
            result
        }
    })
}

/// Runs some jobs. One worker loses its lease, and continues while a second worker runs the same
/// job.
async fn run(subject: &Subject) -> History {
    let job_store = &subject.backend;
    let tasks = TaskRunner::new(subject.store.clone());
    let mut expected = BTreeMap::new();
    let mut expect = |number: u64, id: JobId| {
        let plan = Plan::of(number);
        let acknowledged = true;
        expected.insert(id, Expected { plan, acknowledged });
    };
    let job = tasks.jobs.job::<Task>(&PAUSED).unwrap();
    let id = job.id;
    expect(PAUSED, id);
    let attempts = Arc::new(Attempts {
        has_started: AtomicBool::new(false),
        first: Gate::new(),
        first_ended: Semaphore::new(0),
    });
    let short = WorkerConfig {
        lease: Duration::from_millis(200),
        ..config("paused")
    };
    let not_renewed = Faulty::paused(job_store);
    let first = spawn(runner(not_renewed, pausing(&tasks, &attempts, id), short));
    tasks.jobs.enqueue_all(None, vec![job]).await.unwrap();
    attempts.first.entered(1).await;
    first.request_stop();
    let row = || async { tasks.jobs.get(id).await.unwrap() };
    let has_expired = || async { row().await.leased_until < Some(job_store.now().await.unwrap()) };
    eventually("the lease has expired", LONG, has_expired).await;
    for number in OTHERS {
        let other = tasks.jobs.enqueue::<Task>(None, &number).await.unwrap();
        expect(number, other.id());
    }
    let one_by_one = WorkerConfig {
        concurrency: 1,
        ..config("second")
    };
    let handlers = pausing(&tasks, &attempts, id);
    let second = spawn(runner(Arc::clone(job_store), handlers, one_by_one));
    let is_taken = || async {
        let row = row().await;
        row.state.is_final() || (row.state == State::Running && row.attempt > 1)
    };
    eventually("the second worker has the job", LONG, is_taken).await;
    attempts.first.open(1);
    for id in expected.keys() {
        let has_ended = || async { tasks.jobs.get(*id).await.unwrap().state.is_final() };
        eventually("a job has ended", LONG, has_ended).await;
    }
    first.ended().await;
    second.stop().await;
    history(&Observer::new(&subject.store).all_jobs().await, expected)
}

async fn passes(subject: Subject) {
    let history = run(&subject).await;
    assert_eq!(history.breaches(), []);
    assert!(history.jobs.iter().any(|one| one.lost_leases > 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_old_attempt_of_a_paused_worker_has_no_effect_on_sqlite() {
    let (subject, _file) = databases::sqlite().await;
    passes(subject).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn the_old_attempt_of_a_paused_worker_has_no_effect_on_postgres() {
    let (subject, _database) = databases::postgres().await;
    passes(subject).await;
}
