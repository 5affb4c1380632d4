use std::future::pending;
use std::sync::Arc;

use stanchion_jobs::backend::Cancelled;
use stanchion_jobs::{Context, Failure, JobId, Reason, State};
use stanchion_testkit::{eventually, on_both_databases};

use super::bench::{Gate, LONG, becomes, enqueue, nothing, row, works};
use crate::databases::TestQueue;

on_both_databases! {
    a_running_job_is_asked_to_stop
    a_handler_that_does_not_stop_is_dropped
    a_cancelled_waiting_job_never_starts
    progress_is_visible_while_the_job_runs
}

async fn a_running_job_is_asked_to_stop(TestQueue { subject, .. }: TestQueue) {
    let worker = works(&subject, |_what: String, context: Context| async move {
        context.cancelled().await;
        assert!(context.is_cancelled());
        Err(Failure::Cancelled)
    });
    let id = enqueue(&subject, "long").await;
    becomes(&subject, id, State::Running).await;
    let cancelled = subject.backend.cancel(id).await.unwrap();
    assert_eq!(cancelled, Cancelled::Requested);
    let ended = becomes(&subject, id, State::Cancelled).await;
    assert_eq!((ended.reason, ended.failures), (Some(Reason::Cancelled), 0));
    let again = subject.backend.cancel(id).await.unwrap();
    assert_eq!(again, Cancelled::Ended(State::Cancelled));
    worker.stop().await;
}

async fn a_handler_that_does_not_stop_is_dropped(TestQueue { subject, .. }: TestQueue) {
    let worker = works(&subject, |_what: String, _context: Context| pending());
    let id = enqueue(&subject, "hangs").await;
    becomes(&subject, id, State::Running).await;
    subject.backend.cancel(id).await.unwrap();
    becomes(&subject, id, State::Cancelled).await;
    worker.stop().await;
}

async fn a_cancelled_waiting_job_never_starts(TestQueue { subject, .. }: TestQueue) {
    let id = enqueue(&subject, "cancelled").await;
    assert_eq!(subject.backend.cancel(id).await.unwrap(), Cancelled::Now);
    let worker = works(&subject, nothing);
    let other = enqueue(&subject, "other").await;
    becomes(&subject, other, State::Completed).await;
    let ended = row(&subject, id).await;
    assert_eq!((ended.state, ended.attempt), (State::Cancelled, 0));
    worker.stop().await;
    let missing = subject.backend.cancel(JobId(subject.ids.next())).await;
    assert_eq!(missing.unwrap(), Cancelled::NoJob);
}

async fn progress_is_visible_while_the_job_runs(TestQueue { subject, .. }: TestQueue) {
    let gate = Gate::new();
    let inside = Arc::clone(&gate);
    let worker = works(&subject, move |_what: String, context: Context| {
        let gate = Arc::clone(&inside);
        async move {
            context.progress(40, "decoded");
            gate.pass().await;
            Ok(())
        }
    });
    let id = enqueue(&subject, "image").await;
    let is_visible = || async {
        let progress = row(&subject, id).await.progress;
        progress.is_some_and(|progress| (progress.percent, &*progress.message) == (40, "decoded"))
    };
    eventually("the progress is visible", LONG, is_visible).await;
    gate.open(1);
    becomes(&subject, id, State::Completed).await;
    worker.stop().await;
}
