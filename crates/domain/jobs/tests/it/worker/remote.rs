//! Workers in other processes.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::remote::{
    AttemptEnd, ClaimRequest, Completion, Extension, RemoteConfig, RemoteWorkers,
};
use stanchion_jobs::{
    Fence, Handlers, JobResult, JobStore, JobsError, NewJob, State, Unique, UniqueScope, Worker,
    WorkerConfig,
};
use stanchion_kernel::{Clock, Entropy};
use stanchion_store::postgres::query;
use stanchion_store::{StoreError, TxKind};
use stanchion_testkit::{assert_matches, hold, on_both_databases};
use tokio_util::sync::CancellationToken;

use super::alone::{claim, crash, holder};
use super::bench::{
    Gate, LONG, Work, becomes, config, enqueue, enqueue_several, enqueue_with, gated, handlers,
    queue, row, start, works,
};
use super::faults::faulty;
use crate::databases::TestQueue;
use crate::faulty::Faulty;

on_both_databases! {
    concurrent_reports_share_their_commits
    a_rejected_report_does_not_affect_others
    a_new_server_waits_a_whole_lease_for_heartbeats
    a_stopping_server_ends_no_leases
    a_heartbeat_keeps_the_duration_of_its_lease
    a_worker_without_kinds_gets_suspected_and_parked_jobs
    a_parked_job_of_a_known_kind_keeps_its_place
    only_the_first_completion_within_reach_counts
    a_completion_frees_the_unique_key_and_clears_the_input
}

const JOBS: usize = 40;

pub(super) fn server(
    job_store: Arc<dyn JobStore>,
    config: RemoteConfig,
    clock: Clock,
) -> RemoteWorkers {
    let stop = CancellationToken::new();
    RemoteWorkers::new(job_store, config, clock, Entropy::system(), stop)
}

/// Claims all of [`JOBS`] for a remote worker.
async fn claimed(subject: &Subject) -> (Arc<Faulty>, RemoteWorkers, Vec<Fence>) {
    enqueue_several(subject, JOBS).await;
    let faulty = faulty(subject);
    let remote = server(faulty.clone(), RemoteConfig::default(), Clock::system());
    let mut fences = Vec::new();
    while fences.len() < JOBS {
        let mut request = request("remote", 100, LONG);
        request.wait = Duration::from_secs(10);
        let claimed = remote.claim(request).await.unwrap();
        fences.extend(claimed.into_iter().map(|job| job.fence));
    }
    (faulty, remote, fences)
}

async fn concurrent_reports_share_their_commits(TestQueue { subject, .. }: TestQueue) {
    let (faulty, remote, fences) = claimed(&subject).await;
    let renew = |fence: &Fence| remote.heartbeat(*fence, None, Extension::default());
    try_join_all(fences.iter().map(renew)).await.unwrap();
    let (completed, failed) = fences.split_at(JOBS / 2);
    let complete = |fence: &Fence| remote.complete(vec![(*fence).into()]);
    let complete = join_all(completed.iter().map(complete));
    let fail = join_all(failed.iter().map(|fence| {
        let end = AttemptEnd::Panicked("it broke".to_owned());
        remote.fail(*fence, end)
    }));
    let (complete, fail) = tokio::join!(complete, fail);
    assert!(complete.iter().flatten().all(Result::is_ok));
    assert!(fail.iter().all(|job| job.as_ref().unwrap().failures == 1));
    for calls in [&faulty.faults.settle_calls, &faulty.faults.renew_calls] {
        let calls = calls.load(Ordering::SeqCst);
        assert!(calls < JOBS / 2, "{calls} commits for {JOBS} reports");
    }
}

async fn a_rejected_report_does_not_affect_others(TestQueue { subject, .. }: TestQueue) {
    let (faulty, remote, fences) = claimed(&subject).await;
    faulty.faults.reject(fences[7].job);
    let results = remote
        .complete(fences.iter().map(|fence| (*fence).into()).collect())
        .await;
    for (fence, result) in fences.iter().zip(results) {
        let is_rejected = matches!(result, Err(JobsError::Store(StoreError::Database(_))));
        assert_eq!(is_rejected, *fence == fences[7], "{result:?}");
        let state = row(&subject, fence.job).await.state;
        assert_eq!(state == State::Running, is_rejected);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn locked_jobs_delay_no_other_results_on_postgres() {
    let (subject, _database) = crate::databases::postgres().await;
    let (_, _, fences) = claimed(&subject).await;
    let backend = subject.backend.clone();
    let remote = server(backend, RemoteConfig::default(), Clock::system());
    let gate = Gate::new();
    let mut config = config("own");
    config.lease = LONG;
    let worker = start(&subject, handlers::<Work>(gated(&gate)), config);
    let own = enqueue(&subject, "locked").await;
    gate.entered(1).await;
    let mut tx = subject.store.begin().await.unwrap();
    let TxKind::Postgres(client) = tx.kind() else {
        panic!("PostgreSQL")
    };
    let lock = query("SELECT FROM stanchion_jobs.jobs WHERE id <> ALL ($1) FOR UPDATE");
    let lock = lock.bind(vec![fences[0].job.0, fences[1].job.0]);
    lock.execute(client).await.unwrap();
    // The worker stores other results while one of its jobs is locked.
    gate.open(3);
    let other = enqueue(&subject, "free").await;
    becomes(&subject, other, State::Completed).await;
    // Each locked job of a remote worker would otherwise wait for the timeout of its lock.
    let complete = || remote.complete(fences[1..].iter().map(|fence| (*fence).into()).collect());
    let fail = remote.fail(fences[0], AttemptEnd::GivenBack);
    let both = tokio::time::timeout(LONG, async { tokio::join!(complete(), fail) });
    let (results, failed) = both.await.unwrap();
    assert!(results[0].is_ok() && failed.is_ok());
    let is_busy = |result| matches!(result, &Err(JobsError::Store(StoreError::Busy(_))));
    assert!(results[1..].iter().all(is_busy), "{results:?}");
    tx.rollback().await.unwrap();
    assert!(complete().await.iter().all(Result::is_ok));
    assert_eq!(becomes(&subject, own, State::Completed).await.attempt, 1);
    worker.stop().await;
}

async fn a_new_server_waits_a_whole_lease_for_heartbeats(TestQueue { subject, .. }: TestQueue) {
    let lease = Duration::from_secs(1);
    let id = enqueue(&subject, "long").await;
    let request = claim(holder(&subject, lease), 1);
    subject.backend.claim(request).await.unwrap();
    hold("no server runs", lease).await;
    let restart = subject.backend.now().await.unwrap();
    let config = WorkerConfig {
        queues: Vec::new(),
        lease: lease / 2,
        ..config("server")
    };
    let server = start(&subject, Handlers::new(), config);
    let job = becomes(&subject, id, State::Waiting).await;
    assert!(job.attempts[0].ended_at.since(restart) >= lease);
    server.stop().await;
}

async fn a_stopping_server_ends_no_leases(TestQueue { subject, .. }: TestQueue) {
    let gate = Gate::new();
    let server = works(&subject, gated(&gate));
    enqueue(&subject, "delays the stop").await;
    gate.entered(1).await;
    let id = enqueue_with(&subject, "remote", |job| job.queue = queue("remote")).await;
    server.request_stop();
    let lease = Duration::from_secs(1);
    let mut request = claim(holder(&subject, lease), 1);
    request.quotas[0].queue = queue("remote");
    subject.backend.claim(request).await.unwrap();
    hold("the server accepts no heartbeats", 2 * lease).await;
    gate.open(1);
    server.ended().await;
    assert_eq!(row(&subject, id).await.state, State::Running);
}

async fn a_heartbeat_keeps_the_duration_of_its_lease(TestQueue { subject, .. }: TestQueue) {
    let (_, remote, fences) = claimed(&subject).await;
    let before = subject.backend.now().await.unwrap();
    remote
        .heartbeat(fences[0], None, Extension::default())
        .await
        .unwrap();
    let until = row(&subject, fences[0].job).await.leased_until.unwrap();
    assert!(until.since(before) >= LONG);
}

async fn a_worker_without_kinds_gets_suspected_and_parked_jobs(
    TestQueue { subject, .. }: TestQueue,
) {
    enqueue(&subject, "suspected").await;
    crash(&subject, 1).await;
    let (clock, hand) = Clock::manual(subject.backend.now().await.unwrap());
    let remote = server(subject.backend.clone(), RemoteConfig::default(), clock);
    let request = request("remote", 1, LONG);
    for _ in 0..2 {
        let claimed = remote.claim(request.clone()).await.unwrap();
        let parked = remote.fail(claimed[0].fence, AttemptEnd::UnknownKind).await;
        assert_eq!(parked.unwrap().state, State::Parked);
        assert_eq!(remote.claim(request.clone()).await.unwrap(), []);
        hand.advance(RemoteConfig::default().max_parked_time);
    }
}

async fn a_parked_job_of_a_known_kind_keeps_its_place(TestQueue { subject, .. }: TestQueue) {
    let ids = enqueue_several(&subject, 2).await;
    let remote = server(
        subject.backend.clone(),
        RemoteConfig::default(),
        Clock::system(),
    );
    let mut request = request("remote", 1, LONG);
    let first = remote.claim(request.clone()).await.unwrap().remove(0);
    remote
        .fail(first.fence, AttemptEnd::UnknownKind)
        .await
        .unwrap();
    request.kinds = vec![first.kind];
    for id in ids {
        let claimed = remote.claim(request.clone()).await.unwrap();
        assert_eq!(claimed[0].fence.job, id);
    }
}

async fn only_the_first_completion_within_reach_counts(TestQueue { subject, .. }: TestQueue) {
    let id = enqueue(&subject, "twice").await;
    let remote = server(
        subject.backend.clone(),
        RemoteConfig::default(),
        Clock::system(),
    );
    let fence = remote.claim(request("remote", 1, LONG)).await.unwrap()[0].fence;
    let completion = |result: u8| Completion {
        fence,
        result: Some(JobResult::of(&result).unwrap()),
    };
    for queues in [vec![], vec![queue("main.other")]] {
        let results = remote
            .within(Some(queues))
            .complete(vec![completion(0)])
            .await;
        assert_matches!(&results[0], Err(JobsError::NoJob(_)));
    }
    let remote = remote.within(Some(vec![queue("other"), queue("main")]));
    let stale = Fence {
        attempt: 9,
        ..fence
    };
    let results = remote
        .complete(vec![stale.into(), completion(1), completion(2)])
        .await;
    assert_matches!(&results[..], [Err(JobsError::Lost(_)), Ok(()), Ok(())]);
    assert_eq!(row(&subject, id).await.result, completion(1).result);
}

async fn a_completion_frees_the_unique_key_and_clears_the_input(
    TestQueue { subject, .. }: TestQueue,
) {
    let unique = |job: &mut NewJob| {
        job.unique = Some(Unique {
            key: [1; 32],
            scope: UniqueScope::Unfinished,
        });
    };
    let suspect = enqueue_with(&subject, "same", unique).await;
    crash(&subject, 1).await;
    let other = enqueue(&subject, "other").await;
    let remote = server(
        subject.backend.clone(),
        RemoteConfig::default(),
        Clock::system(),
    );
    for id in [suspect, other] {
        let fence = remote.claim(request("remote", 1, LONG)).await.unwrap()[0].fence;
        assert_eq!(fence.job, id);
        assert!(remote.complete(vec![fence.into()]).await[0].is_ok());
    }
    let again = enqueue_with(&subject, "same", unique).await;
    let claimed = remote.claim(request("remote", 1, LONG)).await.unwrap();
    assert_eq!((claimed[0].fence.job, claimed[0].crashes), (again, 0));
}

/// A request for jobs of the queue `main` that does not wait.
pub(super) fn request(worker: &str, max_jobs: u32, lease: Duration) -> ClaimRequest {
    ClaimRequest {
        queue: queue("main"),
        worker: Worker::new(worker).unwrap(),
        max_jobs,
        lease: Some(lease),
        wait: Duration::ZERO,
        kinds: Vec::new(),
    }
}
