//! Claims that wait for jobs.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use stanchion_jobs::conformance::Subject;
use stanchion_jobs::remote::{AttemptEnd, ClaimRequest, RemoteConfig, RemoteWorkers};
use stanchion_jobs::{Claimed, Concurrency, JobId, JobsError, Rate, RunAt, WorkerConfig};
use stanchion_kernel::Clock;
use stanchion_testkit::{eventually, on_both_databases, within};
use tokio::task::JoinSet;

use super::alone::crash;
use super::bench::{
    LONG, Work, config, enqueue, enqueue_all, enqueue_with, handlers, jobs, nothing, queue, runner,
    spawn,
};
use super::remote::{request, server};
use crate::databases::TestQueue;
use crate::faulty::Faulty;

on_both_databases! {
    jobs_of_another_queue_cost_idle_workers_no_claims
    waiting_requests_share_one_poll
    one_hint_is_enough_for_many_jobs
    a_worker_without_room_leaves_a_new_job_to_the_others
    a_failed_claim_does_not_fail_the_other_waiting_requests
}

const NEVER: Duration = Duration::from_hours(1);

/// A server whose claims in the database are counted, with the requests that wait in it.
struct Waiting {
    job_store: Arc<Faulty>,
    remote: RemoteWorkers,
    requests: JoinSet<Result<Vec<Claimed>, JobsError>>,
}

impl Waiting {
    fn new(subject: &Subject, poll: Duration) -> Self {
        let job_store = Faulty::new(&subject.backend);
        let config = RemoteConfig {
            poll,
            longest_wait: NEVER,
            ..RemoteConfig::default()
        };
        Self {
            remote: server(job_store.clone(), config, Clock::system()),
            job_store,
            requests: JoinSet::new(),
        }
    }

    fn claims(&self) -> usize {
        self.job_store.faults.claim_calls.load(Ordering::SeqCst)
    }

    /// Sends a request for one job from each of the workers with these numbers, and waits for as
    /// many claims.
    async fn add(&mut self, name: &str, workers: std::ops::Range<usize>) {
        let expected = self.claims() + workers.len();
        for n in workers {
            let request = ClaimRequest {
                queue: queue(name),
                wait: NEVER,
                ..request(&format!("worker-{n}"), 1, LONG)
            };
            let remote = self.remote.clone();
            self.requests
                .spawn(async move { remote.claim(request).await });
        }
        let have_claimed = || async { self.claims() >= expected };
        eventually("the requests wait", LONG, have_claimed).await;
    }

    async fn next_job(&mut self) -> JobId {
        let next = within("a request gets a job", LONG, self.requests.join_next()).await;
        next.unwrap().unwrap().unwrap()[0].fence.job
    }
}

/// Enqueues and runs jobs of the queue `main` in each of the ways that wake workers.
async fn run_jobs(subject: &Subject) {
    let rate = Rate::new(1, Duration::from_secs(1), 1).unwrap();
    assert!(subject.backend.put_rate(queue("main"), rate).await.unwrap());
    assert!(subject.backend.delete_rate(queue("main")).await.unwrap());
    let config = RemoteConfig::default();
    let remote = server(subject.backend.clone(), config, Clock::system());
    let claim = async || remote.claim(request("busy", 1, LONG)).await.unwrap()[0].fence;
    for _ in 0..3 {
        let key = Concurrency::new("order", 1).ok();
        enqueue_with(subject, "with a key", |job| job.concurrency = key).await;
    }
    let mut tx = subject.store.begin().await.unwrap();
    let client = jobs(subject);
    let what = "in a transaction".to_owned();
    client.enqueue::<Work>(Some(&mut tx), &what).await.unwrap();
    tx.commit().await.unwrap();
    for _ in 0..4 {
        let given_back = remote.fail(claim().await, AttemptEnd::GivenBack).await;
        given_back.unwrap();
        assert!(remote.complete(vec![claim().await.into()]).await[0].is_ok());
    }
}

async fn jobs_of_another_queue_cost_idle_workers_no_claims(TestQueue { subject, .. }: TestQueue) {
    let mut idle = Waiting::new(&subject, NEVER);
    let config = WorkerConfig {
        queues: vec![queue("quiet")],
        poll: NEVER,
        ..config("embedded")
    };
    let handlers = handlers::<Work>(nothing);
    let embedded = spawn(runner(idle.job_store.clone(), handlers, config));
    eventually("the worker is idle", LONG, || async { idle.claims() > 0 }).await;
    idle.add("idle", 0..150).await;

    let before = idle.claims();
    run_jobs(&subject).await;
    assert_eq!(idle.claims() - before, 0, "claims for another queue's jobs");

    // A job of their own queue wakes one request, which wakes the next. PostgreSQL delivers the
    // hint a second time.
    let id = enqueue_with(&subject, "own", |job| job.queue = queue("idle")).await;
    assert_eq!(idle.next_job().await, id);
    embedded.stop().await;
    let claims = idle.claims() - before;
    assert!(claims <= 3, "{claims} claims for one job");
}

async fn waiting_requests_share_one_poll(TestQueue { subject, .. }: TestQueue) {
    const REQUESTS: usize = 30;
    let poll = Duration::from_millis(50);
    let clock = Clock::system();
    let began = clock.monotonic();
    let mut waiting = Waiting::new(&subject, poll);
    waiting.add("main", 0..REQUESTS).await;
    let later = RunAt::After(6 * poll);
    let id = enqueue_with(&subject, "has no hint", |job| job.run_at = later).await;
    assert_eq!(waiting.next_job().await, id);

    // The request that got the job has woken the next one.
    let polls = waiting.claims().saturating_sub(REQUESTS + 1);
    let took = clock.monotonic().saturating_sub(began);
    let allowed = took.as_millis() / poll.as_millis();
    assert!(polls as u128 <= allowed, "{polls} polls in {took:?}");
}

async fn one_hint_is_enough_for_many_jobs(TestQueue { subject, .. }: TestQueue) {
    let mut waiting = Waiting::new(&subject, NEVER);
    waiting.add("main", 0..10).await;
    let ids = enqueue_all::<Work>(&subject, (0..10).map(|n| n.to_string())).await;
    for _ in &ids {
        assert!(ids.contains(&waiting.next_job().await));
    }
}

async fn a_worker_without_room_leaves_a_new_job_to_the_others(
    TestQueue { subject, .. }: TestQueue,
) {
    // More than the hints of one job can wake.
    const FULL: usize = 4;
    let mut waiting = Waiting::new(&subject, NEVER);
    for n in 0..FULL {
        let suspect = enqueue(&subject, &format!("suspect {n}")).await;
        crash(&subject, 1).await;
        let alone = request(&format!("worker-{n}"), 1, LONG);
        let claimed = waiting.remote.claim(alone).await.unwrap();
        assert_eq!(claimed[0].fence.job, suspect);
    }
    // A new server has no hints left from these jobs.
    waiting = Waiting::new(&subject, NEVER);
    waiting.add("main", 0..FULL).await;
    waiting.add("main", FULL..FULL + 1).await;
    let id = enqueue(&subject, "new").await;
    assert_eq!(waiting.next_job().await, id);
}

async fn a_failed_claim_does_not_fail_the_other_waiting_requests(
    TestQueue { subject, .. }: TestQueue,
) {
    const REQUESTS: usize = 10;
    let mut waiting = Waiting::new(&subject, NEVER);
    waiting.add("main", 0..REQUESTS).await;
    let failures = &waiting.job_store.faults.claims;
    failures.store(u32::MAX, Ordering::SeqCst);
    enqueue(&subject, "wakes the first").await;
    let failed = within("a request fails", LONG, waiting.requests.join_next()).await;
    assert!(failed.unwrap().unwrap().is_err());

    // This leaves time for a chain of wake-ups. PostgreSQL delivers the hint a second time.
    for _ in 0..2 * REQUESTS {
        enqueue_with(&subject, "other", |job| job.queue = queue("other")).await;
    }
    let failed_claims = u32::MAX - failures.load(Ordering::SeqCst);
    assert!(failed_claims <= 2, "{failed_claims} claims have failed");
}
