use std::collections::BTreeMap;
use std::future::pending;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{
    Context, Enqueued, Failure, Job, JobId, JobRow, Policy, Reason, State, Traceparent,
    UniqueScope, WorkerConfig,
};
use stanchion_testkit::on_both_databases;

use super::bench::{
    Work, all_become, becomes, config, enqueue, enqueue_all, enqueue_several, enqueue_with,
    handlers, jobs, nothing, row, start, works,
};
use crate::databases::TestQueue;

on_both_databases! {
    each_job_runs_once
    a_failing_job_is_retried_and_becomes_a_dead_letter
    a_panic_does_not_affect_other_jobs
    a_panic_while_reading_arguments_does_not_affect_other_jobs
    a_panic_outside_of_the_handler_costs_a_lease_only
    a_handler_that_panics_when_it_is_dropped_has_timed_out
    a_handler_that_hangs_times_out
    a_snooze_is_no_failure
    a_handler_chooses_the_delay_of_its_retry
    a_permanent_failure_is_not_retried
    a_unique_job_runs_once
}

fn reasons(job: &JobRow) -> Vec<Reason> {
    job.attempts.iter().map(|attempt| attempt.reason).collect()
}

async fn each_job_runs_once(TestQueue { subject, .. }: TestQueue) {
    let runs = Arc::new(Mutex::new(BTreeMap::new()));
    let seen = Arc::clone(&runs);
    let worker = works(&subject, move |what: String, context: Context| {
        *seen.lock().unwrap().entry(what).or_insert(0) += 1;
        assert_eq!(context.attempt(), 1);
        async { Ok(()) }
    });
    let ids = enqueue_all::<Work>(&subject, (0..500).map(|n| n.to_string())).await;
    all_become(&subject, &ids, State::Completed).await;
    worker.stop().await;
    let expected = (0..500).map(|n| (n.to_string(), 1)).collect();
    assert_eq!(*runs.lock().unwrap(), expected);
}

async fn a_failing_job_is_retried_and_becomes_a_dead_letter(TestQueue { subject, .. }: TestQueue) {
    let worker = works(&subject, |what: String, context: Context| async move {
        assert_eq!(context.is_last_attempt(), context.attempt() == 3);
        match (&*what, context.attempt()) {
            ("fails", _) | ("recovers", 1) => Err(Failure::from(std::io::Error::other("no disk"))),
            _ => Ok(()),
        }
    });
    let fails = enqueue(&subject, "fails").await;
    let recovers = enqueue(&subject, "recovers").await;
    let letter = becomes(&subject, fails, State::Dead).await;
    assert_eq!(reasons(&letter), [Reason::Error; 3]);
    assert_eq!((letter.reason, letter.failures), (Some(Reason::Error), 3));
    assert!(letter.attempts.iter().all(|one| one.message == "no disk"));
    let done = becomes(&subject, recovers, State::Completed).await;
    assert_eq!((done.attempt, done.failures), (2, 1));
    worker.stop().await;
}

async fn a_panic_does_not_affect_other_jobs(TestQueue { subject, .. }: TestQueue) {
    let worker = works(&subject, |what: String, _context: Context| async move {
        assert!(what != "panics", "no such image");
        Ok(())
    });
    let panics = enqueue(&subject, "panics").await;
    let others = enqueue_several(&subject, 20).await;
    let letter = becomes(&subject, panics, State::Dead).await;
    assert_eq!(reasons(&letter), [Reason::Panic; 3]);
    assert!(letter.message.unwrap().contains("no such image"));
    for id in others {
        assert_eq!(becomes(&subject, id, State::Completed).await.attempt, 1);
    }
    worker.stop().await;
}

/// Seconds. The deserialization of a negative number panics.
#[derive(Serialize, Deserialize)]
#[serde(from = "f64")]
struct Seconds(f64);

impl From<f64> for Seconds {
    fn from(seconds: f64) -> Self {
        Self(Duration::from_secs_f64(seconds).as_secs_f64())
    }
}

struct Wait;

impl Job for Wait {
    const KIND: &'static str = "wait";
    type Args = Seconds;

    fn queue() -> &'static str {
        "main"
    }

    fn policy() -> Policy {
        Work::policy()
    }
}

async fn a_panic_while_reading_arguments_does_not_affect_other_jobs(
    TestQueue { subject, .. }: TestQueue,
) {
    let both = handlers::<Work>(nothing);
    let both = both.with::<Wait>(|_wait: Seconds, _context: Context| async { Ok(()) });
    let worker = start(&subject, both.unwrap(), config("one"));
    let enqueued = jobs(&subject).enqueue::<Wait>(None, &Seconds(-1.0)).await;
    let letter = becomes(&subject, enqueued.unwrap().id(), State::Dead).await;
    assert_eq!(reasons(&letter), [Reason::Panic; 3]);
    let other = enqueue(&subject, "other").await;
    becomes(&subject, other, State::Completed).await;
    worker.stop().await;
}

/// Enqueues a job with a short timeout.
async fn enqueue_hasty(subject: &Subject) -> JobId {
    let timeout = Duration::from_millis(80);
    enqueue_with(subject, "hasty", |job| job.policy.timeout = timeout).await
}

async fn a_handler_that_hangs_times_out(TestQueue { subject, .. }: TestQueue) {
    let worker = works(&subject, |_what: String, context: Context| async move {
        match context.attempt() {
            1 => pending().await,
            _ => Ok(()),
        }
    });
    let id = enqueue_hasty(&subject).await;
    let done = becomes(&subject, id, State::Completed).await;
    assert_eq!(reasons(&done), [Reason::Timeout]);
    worker.stop().await;
}

/// Panics without a backtrace, which can take longer than a lease to print.
fn panic_at_once(message: &'static str) {
    std::panic::resume_unwind(Box::new(message));
}

/// Panics when it is dropped.
struct Bomb;

impl Drop for Bomb {
    fn drop(&mut self) {
        panic_at_once("it went off");
    }
}

async fn a_handler_that_panics_when_it_is_dropped_has_timed_out(
    TestQueue { subject, .. }: TestQueue,
) {
    let worker = works(&subject, |_what: String, context: Context| async move {
        if context.attempt() == 1 {
            let _bomb = Bomb;
            pending::<()>().await;
        }
        Ok(())
    });
    let id = enqueue_hasty(&subject).await;
    let done = becomes(&subject, id, State::Completed).await;
    assert_eq!(reasons(&done), [Reason::Timeout]);
    worker.stop().await;
}

fn no_tracer(_span: &tracing::Span, _parent: &Traceparent) {
    panic_at_once("no tracer");
}

async fn a_panic_outside_of_the_handler_costs_a_lease_only(TestQueue { subject, .. }: TestQueue) {
    let config = WorkerConfig {
        link_trace: Some(no_tracer),
        ..config("one")
    };
    let worker = start(&subject, handlers::<Work>(nothing), config);
    let parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    let parent = Traceparent::new(parent).unwrap();
    let id = enqueue_with(&subject, "traced", |job| job.traceparent = Some(parent)).await;
    // The lease expires, and again when the job runs alone.
    let letter = becomes(&subject, id, State::Dead).await;
    assert_eq!(letter.reason, Some(Reason::Poison));
    let other = enqueue(&subject, "other").await;
    becomes(&subject, other, State::Completed).await;
    worker.stop().await;
}

async fn a_snooze_is_no_failure(TestQueue { subject, .. }: TestQueue) {
    let worker = works(&subject, |_what: String, context: Context| async move {
        match context.attempt() {
            1..=5 => Err(Failure::Snooze(Duration::from_millis(1))),
            _ => Ok(()),
        }
    });
    let id = enqueue(&subject, "early").await;
    let done = becomes(&subject, id, State::Completed).await;
    assert_eq!((done.attempt, done.failures), (6, 0));
    assert_eq!(reasons(&done), [Reason::Snoozed; 5]);
    worker.stop().await;
}

async fn a_handler_chooses_the_delay_of_its_retry(TestQueue { subject, .. }: TestQueue) {
    let after = Duration::from_millis(300);
    let handler = move |_what: String, context: Context| async move {
        match context.attempt() {
            1 => Err(Failure::retry_after(after, "try later")),
            _ => Ok(()),
        }
    };
    let worker = works(&subject, handler);
    let id = enqueue(&subject, "busy").await;
    let done = becomes(&subject, id, State::Completed).await;
    assert_eq!((done.failures, reasons(&done)), (1, vec![Reason::Error]));
    let failed = done.attempts[0].ended_at;
    assert!(done.started_at.unwrap() >= failed.saturating_add(after));
    worker.stop().await;
}

async fn a_permanent_failure_is_not_retried(TestQueue { subject, .. }: TestQueue) {
    let worker = works(&subject, |_what: String, _context: Context| async {
        Err(Failure::permanent("there is no such product"))
    });
    let id = enqueue(&subject, "gone").await;
    let letter = becomes(&subject, id, State::Dead).await;
    let end = (letter.attempt, letter.reason);
    assert_eq!(end, (1, Some(Reason::Permanent)));
    worker.stop().await;
}

/// A kind with one unfinished job for each argument.
struct Only;

impl Job for Only {
    const KIND: &'static str = "only";
    type Args = String;

    fn queue() -> &'static str {
        "main"
    }

    fn unique(args: &String) -> Option<(Vec<u8>, UniqueScope)> {
        Some((args.clone().into_bytes(), UniqueScope::Unfinished))
    }
}

async fn a_unique_job_runs_once(TestQueue { subject, .. }: TestQueue) {
    let jobs = jobs(&subject);
    let mut first = None;
    for _ in 0..3 {
        let enqueued = jobs.enqueue::<Only>(None, &"a".to_owned()).await.unwrap();
        let id = *first.get_or_insert(enqueued.id());
        assert_eq!(enqueued.id(), id);
    }
    let other = jobs.enqueue::<Only>(None, &"b".to_owned()).await.unwrap();
    assert!(matches!(other, Enqueued::New(_)));
    let worker = start(&subject, handlers::<Only>(nothing), config("one"));
    becomes(&subject, first.unwrap(), State::Completed).await;
    becomes(&subject, other.id(), State::Completed).await;
    let again = jobs.enqueue::<Only>(None, &"a".to_owned()).await.unwrap();
    assert!(matches!(again, Enqueued::New(_)), "the first one has ended");
    assert_eq!(row(&subject, first.unwrap()).await.attempt, 1);
    worker.stop().await;
}
