//! Shows that the check finds the breaches of faulty implementations.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{Context, Handlers, JobId, JobStore, State, WorkerConfig};
use stanchion_testkit::eventually;
use tokio::sync::Semaphore;

use super::LONG;
use super::check::{Breach, Expected, History};
use super::observer::Observer;
use super::task::{Plan, Task, TaskRunner};
use crate::broken::wrong::{Broken, Wrong};
use crate::databases;
use crate::worker::bench::{Gate, config, handlers, runner, spawn};

/// Number of the job whose first attempt is paused until its lease has expired. It does not lock its row.
const PAUSED: u64 = 101;
/// Numbers of the other jobs: two that fail once, one that panics, and correct ones. None locks its row first, because a faulty
/// implementation could block there.
const OTHERS: [u64; 7] = [1, 3, 5, 7, 49, 149, 199];

/// Synchronizes two attempts of one job.
struct Attempts {
    has_started: AtomicBool,
    first: Arc<Gate>,
    first_ended: Semaphore,
}

/// Pauses the first attempt of a job at its gate. Later attempts wait until the first one has ended.
fn pausing(tasks: &TaskRunner, attempts: &Arc<Attempts>, paused: JobId) -> Handlers {
    let (tasks, attempts) = (tasks.clone(), Arc::clone(attempts));
    handlers::<Task>(move |number: u64, context: Context| {
        let (tasks, attempts) = (tasks.clone(), Arc::clone(&attempts));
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

/// Runs some jobs. One worker loses its lease, and continues while a second worker runs the same job.
async fn run(subject: &Subject, job_store: Arc<dyn JobStore>) -> History {
    let tasks = TaskRunner::new(subject.store.clone());
    let mut expected = BTreeMap::new();
    let mut expect = |number: u64, id: JobId| {
        let (plan, acknowledged) = (Plan::of(number), true);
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
    let not_renewed = Broken::new(&job_store, &subject.store, Wrong::NeverReopens);
    let first = spawn(runner(not_renewed, pausing(&tasks, &attempts, id), short));
    tasks.jobs.enqueue_all(None, vec![job]).await.unwrap();
    attempts.first.entered(1).await;
    first.tell();
    let row = || async { tasks.jobs.get(id).await.unwrap() };
    let has_expired = || async { row().await.leased_until < Some(job_store.now().await.unwrap()) };
    eventually("the lease has expired", LONG, has_expired).await;
    for number in OTHERS {
        let other = tasks.jobs.enqueue::<Task>(None, &number).await.unwrap();
        expect(number, other.id());
    }
    // A faulty implementation may need several connections for one attempt.
    let one_by_one = WorkerConfig {
        concurrency: 1,
        ..config("second")
    };
    let handlers = pausing(&tasks, &attempts, id);
    let second = spawn(runner(Arc::clone(&job_store), handlers, one_by_one));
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
    Observer::new(&subject.store).history(expected).await
}

async fn passes(subject: Subject) {
    let history = run(&subject, Arc::clone(&subject.backend)).await;
    assert_eq!(history.breaches(), []);
    assert!(history.jobs.iter().any(|one| one.lost_leases > 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_correct_implementation_passes_on_sqlite() {
    let (subject, _file) = databases::sqlite().await;
    passes(subject).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_correct_implementation_passes_on_postgres() {
    let (subject, _database) = databases::postgres().await;
    passes(subject).await;
}

async fn breaches(subject: Subject, wrong: Wrong) -> Vec<Breach> {
    let broken = Broken::new(&subject.backend, &subject.store, wrong);
    let breaches = run(&subject, broken).await.breaches().into_iter();
    breaches.map(|(_, breach)| breach).collect()
}

macro_rules! found {
    ($($(#[$mark:meta])? $test:ident: $database:ident $wrong:ident by $breach:pat,)*) => {
        $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        $(#[$mark])?
        async fn $test() {
            let (subject, _database) = databases::$database().await;
            let breaches = breaches(subject, Wrong::$wrong).await;
            let is_found = breaches.iter().any(|breach| matches!(breach, $breach));
            assert!(is_found, "{breaches:?}");
        })*
    };
}

found! {
    a_completion_without_a_fence_is_found_on_sqlite: sqlite CompletesWithoutFence by Breach::EffectOfOldAttempt,
    #[ignore = "needs PostgreSQL"]
    a_completion_without_a_fence_is_found_on_postgres:
        postgres CompletesWithoutFence by Breach::EffectOfOldAttempt,
    #[ignore = "needs PostgreSQL"]
    an_acknowledgement_before_the_effect_is_found_on_postgres: postgres AcknowledgesBeforeTheEffect by Breach::NoEffect,
    a_rescue_of_a_completed_job_is_found: sqlite RescuesCompleted by Breach::Unexpected,
    a_reused_attempt_number_is_found:
        sqlite ForgetsAttempts by Breach::EffectOfOldAttempt | Breach::NotCompleted(..),
    a_penalty_for_other_jobs_of_a_dead_worker_is_found:
        sqlite QuarantinesOthers by Breach::NotCompleted(State::Cancelled, _),
}
