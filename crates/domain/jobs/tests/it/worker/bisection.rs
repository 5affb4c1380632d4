//! Jobs of remote workers that die. A worker dies by claiming with a lease that expires at once.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::remote::{AttemptEnd, RemoteConfig, RemoteWorkers};
use stanchion_jobs::{Claimed, Failure, Policy, Priority, Reason, State};
use stanchion_kernel::Clock;
use stanchion_testkit::{eventually, on_both_databases};

use super::alone::{AT_ONCE, crash, rescued};
use super::bench::{LONG, enqueue, enqueue_several, enqueue_with, queue, row};
use super::remote::{self, request};
use crate::databases::TestQueue;

on_both_databases! {
    a_crashing_job_is_the_only_dead_letter_of_ten_slots
    a_healthy_job_survives_workers_that_are_killed
    suspects_run_in_halves_and_keep_their_priority
    a_suspect_reserves_one_worker_in_all_queues_for_a_while
    leases_that_expire_one_by_one_are_one_group
}

fn server(subject: &Subject, aging: Duration) -> RemoteWorkers {
    let config = RemoteConfig {
        aging,
        ..RemoteConfig::default()
    };
    remote::server(Arc::clone(&subject.backend), config, Clock::system())
}

async fn claim(server: &RemoteWorkers, worker: &str, max_jobs: u32) -> Vec<Claimed> {
    server
        .claim(request(worker, max_jobs, AT_ONCE))
        .await
        .unwrap()
}

async fn a_crashing_job_is_the_only_dead_letter_of_ten_slots(TestQueue { subject, .. }: TestQueue) {
    let ids = enqueue_several(&subject, 30).await;
    let poison = ids[0];
    let mut groups = Vec::new();
    let server = server(&subject, Duration::MAX);
    for _ in 0..100 {
        let slots = join_all((0..10).map(|_| claim(&server, "ten slots", 1))).await;
        let fences: Vec<_> = slots.concat().iter().map(|job| job.fence).collect();
        if fences.iter().any(|fence| fence.job == poison) {
            groups.push(fences.len());
            rescued(&subject, u32::try_from(fences.len()).unwrap()).await;
        } else if fences.is_empty() {
            break;
        } else {
            server
                .complete(fences.into_iter().map(Into::into).collect())
                .await;
        }
    }
    for id in &ids[1..] {
        assert_eq!(row(&subject, *id).await.state, State::Completed);
    }
    assert_eq!(row(&subject, poison).await.reason, Some(Reason::Poison));
    let is_halved = |pair: &[usize]| pair[1] <= pair[0].div_ceil(2);
    assert!(groups.windows(2).all(is_halved), "{groups:?}");
}

async fn a_healthy_job_survives_workers_that_are_killed(TestQueue { subject, .. }: TestQueue) {
    let id = enqueue(&subject, "healthy").await;
    let server = server(&subject, Duration::MAX);
    for _ in 0..2 {
        for _ in 0..Policy::default().max_lost_leases {
            claim(&server, "one slot", 1).await;
            rescued(&subject, 1).await;
            assert_eq!(row(&subject, id).await.state, State::Waiting);
        }
        let fence = claim(&server, "one slot", 1).await[0].fence;
        let snooze = AttemptEnd::Returned(Err(Failure::Snooze(Duration::ZERO)));
        server.fail(fence, snooze).await.unwrap();
    }
}

async fn suspects_run_in_halves_and_keep_their_priority(TestQueue { subject, .. }: TestQueue) {
    enqueue_several(&subject, 20).await;
    crash(&subject, 20).await;
    for level in [0, 0, 9] {
        let priority = Priority::new(level).unwrap();
        enqueue_with(&subject, "other", |job| job.priority = priority).await;
    }
    let levels = async |aging, worker, max_jobs| -> Vec<u8> {
        let claimed = claim(&server(&subject, aging), worker, max_jobs).await;
        claimed.iter().map(|job| job.priority.level()).collect()
    };
    let never = Duration::MAX;
    let normal = Priority::NORMAL.level();
    assert_eq!(levels(never, "a", 1).await, [0]);
    // Urgent jobs do not starve suspects.
    assert_eq!(levels(AT_ONCE, "b", 1).await, [normal]);
    assert_eq!(levels(never, "a", 1).await, [0]);
    assert_eq!(levels(never, "a", 100).await, [normal; 8]);
    assert_eq!(levels(never, "b", 100).await, [normal; 9]);
    assert_eq!(levels(never, "c", 100).await, [normal; 2]);
    // Other jobs fill a group, but do not exceed it.
    assert_eq!(levels(never, "b", 100).await, [0; 0]);
    assert_eq!(levels(never, "c", 100).await, [9]);
}

async fn a_suspect_reserves_one_worker_in_all_queues_for_a_while(
    TestQueue { subject, .. }: TestQueue,
) {
    let ids = enqueue_several(&subject, 3).await;
    crash(&subject, 1).await;
    for _ in 0..3 {
        enqueue_with(&subject, "other", |job| job.queue = queue("other")).await;
    }
    let server = server(&subject, Duration::MAX);
    let get = async |name, worker| {
        let mut request = request(worker, 1, LONG);
        request.queue = queue(name);
        server.claim(request).await.unwrap()
    };
    let held = get("other", "a").await;
    get("other", "b").await;
    // The suspect waits for the job of `b` only for the lease that `b` asks for, or for an eighth
    // of its own wait.
    let is_released = || async {
        let claimed = claim(&server, "b", 1).await;
        claimed.iter().any(|job| job.fence.job == ids[1])
    };
    eventually("`b` gets the next job", LONG, is_released).await;
    assert_eq!(get("main", "a").await, []);
    assert_eq!(get("other", "a").await, []);
    assert_eq!(get("main", "b").await[0].fence.job, ids[2]);
    server.complete(vec![held[0].fence.into()]).await;
    assert_eq!(get("main", "a").await[0].fence.job, ids[0]);
}

async fn leases_that_expire_one_by_one_are_one_group(TestQueue { subject, .. }: TestQueue) {
    enqueue_several(&subject, 4).await;
    let server = server(&subject, Duration::MAX);
    let longer = request("dies", 1, Duration::from_secs(2));
    server.claim(longer).await.unwrap();
    claim(&server, "dies", 3).await;
    rescued(&subject, 3).await;
    rescued(&subject, 1).await;
    assert_eq!(claim(&server, "next", 4).await.len(), 2);
}
