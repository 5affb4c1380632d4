use std::future::pending;
use std::time::Duration;

use stanchion_jobs::{Context, Failure, Reason, State, WorkerConfig};
use stanchion_testkit::on_both_databases;

use super::bench::{
    Gate, Work, all_become, becomes, config, enqueue, enqueue_several, gated, handlers, nothing,
    row, start, works,
};
use crate::databases::TestQueue;

on_both_databases! {
    a_stopping_worker_lets_its_jobs_end
    a_stopping_worker_returns_jobs_without_a_failure
    the_jobs_of_a_vanished_worker_return_to_the_queue
}

async fn a_stopping_worker_lets_its_jobs_end(TestQueue { subject, .. }: TestQueue) {
    let gate = Gate::new();
    let worker = works(&subject, gated(&gate));
    let running = enqueue_several(&subject, 3).await;
    gate.entered(3).await;
    worker.request_stop();
    let late = enqueue(&subject, "late").await;
    gate.open(10);
    worker.ended().await;
    for id in running {
        assert_eq!(row(&subject, id).await.state, State::Completed);
    }
    assert_eq!(row(&subject, late).await.state, State::Waiting);
}

async fn a_stopping_worker_returns_jobs_without_a_failure(TestQueue { subject, .. }: TestQueue) {
    let impatient = WorkerConfig {
        grace: Duration::from_millis(50),
        ..config("one")
    };
    let slow = |what: String, context: Context| async move {
        match &*what {
            "0" => pending().await,
            _ => {
                context.cancelled().await;
                Err(Failure::from(std::io::Error::other("interrupted")))
            }
        }
    };
    let worker = start(&subject, handlers::<Work>(slow), impatient);
    let ids = enqueue_several(&subject, 4).await;
    all_become(&subject, &ids, State::Running).await;
    worker.stop().await;
    for id in &ids {
        let job = row(&subject, *id).await;
        let end = (job.state, job.failures, job.lost_leases);
        assert_eq!(end, (State::Waiting, 0, 0));
        assert_eq!(job.attempts.last().unwrap().reason, Reason::GivenBack);
    }
    let next = works(&subject, nothing);
    for id in ids {
        assert_eq!(becomes(&subject, id, State::Completed).await.failures, 0);
    }
    next.stop().await;
}

async fn the_jobs_of_a_vanished_worker_return_to_the_queue(TestQueue { subject, .. }: TestQueue) {
    let worker = works(&subject, |_what: String, _context: Context| pending());
    let ids = enqueue_several(&subject, 3).await;
    all_become(&subject, &ids, State::Running).await;
    worker.abort_tasks().await;
    let next = works(&subject, nothing);
    for id in ids {
        let done = becomes(&subject, id, State::Completed).await;
        assert_eq!((done.failures, done.lost_leases), (0, 1));
        assert_eq!(done.attempts[0].reason, Reason::LostLease);
    }
    next.stop().await;
}
