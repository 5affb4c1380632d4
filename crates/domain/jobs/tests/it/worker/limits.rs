//! Workers with concurrency keys and rates.

use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use futures_util::future::join_all;
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::remote::{ClaimRequest, RemoteConfig};
use stanchion_jobs::{Concurrency, Context, Job, Rate, RunAt, State, WorkerConfig};
use stanchion_kernel::Clock;
use stanchion_testkit::{eventually, on_both_databases, within};

use super::bench::{
    LONG, Work, all_become, becomes, config, enqueue_all, enqueue_several, enqueue_with, handlers,
    jobs, nothing, queue, row, start, works,
};
use super::remote::{request, server};
use crate::databases::TestQueue;

on_both_databases! {
    a_tenant_with_many_jobs_leaves_the_workers_to_the_others
    a_handler_that_blocks_past_its_timeout_keeps_its_key
    a_worker_admits_a_delayed_job
    a_worker_wakes_for_each_token
    waiting_requests_wake_for_each_token
}

/// A job of a tenant, who may run two at once.
struct OfTenant;

impl Job for OfTenant {
    const KIND: &'static str = "of_tenant";
    type Args = String;

    fn queue() -> &'static str {
        "main"
    }

    fn concurrency(tenant: &String) -> Option<(String, u16)> {
        Some((tenant.clone(), 2))
    }
}

/// Settings of a worker that only a hint or a token wakes.
fn without_polling() -> WorkerConfig {
    WorkerConfig {
        poll: Duration::from_hours(1),
        ..config("one")
    }
}

async fn put_rate(subject: &Subject) {
    let rate = Rate::new(20, Duration::from_secs(1), 1).unwrap();
    assert!(subject.backend.put_rate(queue("main"), rate).await.unwrap());
}

async fn a_tenant_with_many_jobs_leaves_the_workers_to_the_others(
    TestQueue { subject, .. }: TestQueue,
) {
    enqueue_all::<OfTenant>(&subject, std::iter::repeat_n("large".to_owned(), 2000)).await;
    let small =
        enqueue_all::<OfTenant>(&subject, std::iter::repeat_n("small".to_owned(), 10)).await;
    let handler = async |tenant: String, _: Context| {
        if tenant == "large" {
            std::future::pending::<()>().await;
        }
        Ok(())
    };
    let config = WorkerConfig {
        concurrency: 3,
        ..without_polling()
    };
    let worker = start(&subject, handlers::<OfTenant>(handler), config);
    all_become(&subject, &small, State::Completed).await;
    let depth = subject.backend.depth(9999).await.unwrap().remove(0);
    assert_eq!(
        (depth.in_flight, depth.backlog, depth.blocked),
        (2, 0, 1998)
    );
    worker.abort_tasks().await;
}

async fn a_handler_that_blocks_past_its_timeout_keeps_its_key(
    TestQueue { subject, .. }: TestQueue,
) {
    let (unblock, blocked) = mpsc::channel::<()>();
    let blocked = Arc::new(Mutex::new(blocked));
    let worker = works(&subject, move |_what: String, _: Context| {
        let blocked = Arc::clone(&blocked);
        async move {
            let _sender_gone = tokio::task::block_in_place(|| blocked.lock().unwrap().recv());
            Ok(())
        }
    });
    let id = enqueue_with(&subject, "slow", |job| {
        job.concurrency = Concurrency::new("order", 1).ok();
        job.policy.timeout = Duration::from_millis(100);
    })
    .await;
    let lease = config("one").lease;
    eventually("the first lease is over", LONG, || async {
        let job = row(&subject, id).await;
        assert_eq!(job.lost_leases, 0);
        let times = job.leased_until.zip(job.started_at);
        times.is_some_and(|(until, started_at)| until.since(started_at) > 2 * lease)
    })
    .await;
    drop(unblock);
    assert_eq!(becomes(&subject, id, State::Completed).await.attempt, 1);
    worker.stop().await;
}

async fn a_worker_admits_a_delayed_job(TestQueue { subject, .. }: TestQueue) {
    let mut job = jobs(&subject).job::<OfTenant>(&"a".to_owned()).unwrap();
    job.run_at = RunAt::After(Duration::from_millis(200));
    let id = job.id;
    jobs(&subject).enqueue_all(None, vec![job]).await.unwrap();
    let worker = start(&subject, handlers::<OfTenant>(nothing), config("one"));
    let job = becomes(&subject, id, State::Completed).await;
    assert!(job.started_at.unwrap().since(job.created_at) >= Duration::from_millis(200));
    worker.stop().await;
}

async fn a_worker_wakes_for_each_token(TestQueue { subject, .. }: TestQueue) {
    put_rate(&subject).await;
    let ids = enqueue_several(&subject, 6).await;
    let began = subject.backend.now().await.unwrap();
    let worker = start(&subject, handlers::<Work>(nothing), without_polling());
    all_become(&subject, &ids, State::Completed).await;
    let last = row(&subject, ids[5]).await;
    assert!(last.started_at.unwrap().since(began) >= Duration::from_millis(250));
    worker.stop().await;
}

async fn waiting_requests_wake_for_each_token(TestQueue { subject, .. }: TestQueue) {
    put_rate(&subject).await;
    let mut ids = enqueue_several(&subject, 6).await;
    let config = RemoteConfig {
        poll: Duration::from_hours(1),
        longest_wait: Duration::from_hours(1),
        ..RemoteConfig::default()
    };
    let remote = server(subject.backend.clone(), config, Clock::system());
    let claimed = Mutex::new(Vec::new());
    let claim = async |n: usize| {
        let request = ClaimRequest {
            wait: Duration::from_hours(1),
            ..request(&format!("worker-{n}"), 1, LONG)
        };
        let jobs = remote.claim(request).await.unwrap();
        claimed.lock().unwrap().push(jobs[0].fence.job);
    };
    within("each request gets a job", LONG, join_all((0..6).map(claim))).await;
    let mut claimed = claimed.into_inner().unwrap();
    claimed.sort();
    ids.sort();
    assert_eq!(claimed, ids);
}
