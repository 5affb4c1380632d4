use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{Context, Handler, State, WorkerConfig};
use stanchion_testkit::on_both_databases;

use super::alone::crash;
use super::bench::{
    Work, Working, all_become, becomes, config, enqueue, enqueue_several, handlers, jobs, nothing,
    row, runner, spawn,
};
use crate::databases::TestQueue;
use crate::faulty::Faulty;

on_both_databases! {
    a_result_is_stored_after_an_outage
    a_rejected_result_does_not_affect_others
    a_suspected_job_starts_after_the_result_of_the_one_before_is_stored
    a_worker_continues_after_failed_claims
}

pub(super) fn faulty(subject: &Subject) -> Arc<Faulty> {
    Faulty::new(&subject.backend)
}

/// Starts a worker on a faulty job store.
fn start(faulty: &Arc<Faulty>, handler: impl Handler<Work>) -> Working {
    let config = WorkerConfig {
        lease: Duration::from_millis(800),
        ..config("one")
    };
    let job_store = Arc::<Faulty>::clone(faulty);
    spawn(runner(job_store, handlers::<Work>(handler), config))
}

async fn a_result_is_stored_after_an_outage(TestQueue { subject, .. }: TestQueue) {
    let faulty = faulty(&subject);
    faulty.faults.settles.store(5, Ordering::SeqCst);
    let worker = start(&faulty, nothing);
    for id in enqueue_several(&subject, 20).await {
        assert_eq!(becomes(&subject, id, State::Completed).await.attempt, 1);
    }
    assert_eq!(faulty.faults.settles.load(Ordering::SeqCst), 0);
    worker.stop().await;
}

async fn a_rejected_result_does_not_affect_others(TestQueue { subject, .. }: TestQueue) {
    let faulty = faulty(&subject);
    let mut ids = enqueue_several(&subject, 20).await;
    let inside = Arc::clone(&faulty);
    let rejected = ids.remove(7);
    faulty.faults.reject(rejected);
    faulty.faults.after_rejection.store(3, Ordering::SeqCst);
    let worker = start(&faulty, move |_what: String, context: Context| {
        if context.attempt() > 1 {
            *inside.faults.rejected.lock().unwrap() = None;
        }
        async { Ok(()) }
    });
    for id in ids {
        assert_eq!(becomes(&subject, id, State::Completed).await.attempt, 1);
    }
    // The lease is no longer renewed, so the job returns to the queue.
    let done = becomes(&subject, rejected, State::Completed).await;
    assert_eq!((done.attempt, done.lost_leases), (2, 1));
    worker.stop().await;
}

async fn a_worker_continues_after_failed_claims(TestQueue { subject, .. }: TestQueue) {
    let faulty = faulty(&subject);
    faulty.faults.claims.store(4, Ordering::SeqCst);
    let worker = start(&faulty, nothing);
    let ids = enqueue_several(&subject, 20).await;
    all_become(&subject, &ids, State::Completed).await;
    worker.stop().await;
    let left = enqueue(&subject, "left").await;
    assert_eq!(row(&subject, left).await.state, State::Waiting);
}

async fn a_suspected_job_starts_after_the_result_of_the_one_before_is_stored(
    TestQueue { subject, .. }: TestQueue,
) {
    let ids = enqueue_several(&subject, 2).await;
    crash(&subject, 2).await;
    let faulty = faulty(&subject);
    faulty.faults.settles.store(5, Ordering::SeqCst);
    let peak = Arc::new(AtomicUsize::new(0));
    let jobs = jobs(&subject);
    let seen = Arc::clone(&peak);
    let both = ids.clone();
    let count_running = move |_what: String, _context: Context| {
        let jobs = jobs.clone();
        let seen = Arc::clone(&seen);
        let ids = both.clone();
        async move {
            let mut running = 0;
            for id in ids {
                let job = jobs.get(id).await?;
                running += usize::from(job.state == State::Running);
            }
            seen.fetch_max(running, Ordering::SeqCst);
            Ok(())
        }
    };
    let worker = start(&faulty, count_running);
    all_become(&subject, &ids, State::Completed).await;
    worker.stop().await;
    assert_eq!(peak.load(Ordering::SeqCst), 1);
}
