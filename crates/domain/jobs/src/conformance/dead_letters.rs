use std::time::Duration;

use stanchion_store::feed::{Kind, Start};

use super::cleanup::{by_filter, by_id};
use super::enqueues::unique;
use super::{LONG, SHORT, Subject, kind, queue};
use crate::backend::{Changed, Filter, Requeue, Retention, SkipReason, TOPIC};
use crate::cleanup::{Action, Selection};
use crate::model::{Args, InputHash, JobId, MAX_ARGS_BYTES, NewJob, Outcome, Reason};
use crate::states::State;

impl Subject {
    pub(super) async fn requeue(&self, selection: Selection, limit: u32) -> Changed {
        self.step(&Action::Retry(None), &selection, limit).await.0
    }
}

fn of_reason(reason: Reason) -> Selection {
    by_filter(Filter {
        reason: Some(reason),
        ..Filter::default()
    })
}

pub(super) async fn dead_letters_are_requeued_by_filter_within_a_limit(subject: Subject) {
    let mut errors = Vec::new();
    for n in 0..3 {
        let args = format!("error {n}");
        errors.push(subject.dead_work(&args, Reason::Error).await);
    }
    let panicked = subject.dead_work("panic", Reason::Panic).await;
    let done = subject.enqueue_one("done").await;
    subject.attempt(Outcome::Completed(None)).await;
    let first = subject.requeue(of_reason(Reason::Error), 2).await;
    assert_eq!(first.jobs, errors[..2]);
    let rest = subject.requeue(of_reason(Reason::Error), 2).await;
    assert_eq!(rest.jobs, errors[2..]);
    let nothing = subject.requeue(of_reason(Reason::Error), 2).await;
    assert_eq!(nothing, Changed::default());
    let elsewhere = Filter {
        queue: Some(queue("elsewhere")),
        ..Filter::default()
    };
    let nothing = subject.requeue(by_filter(elsewhere), 9).await;
    assert_eq!(nothing, Changed::default());
    assert_eq!(subject.state(panicked).await, State::Dead);
    assert_eq!(subject.state(done).await, State::Completed);
    let named = by_id(&[panicked, done, subject.id()]);
    assert_eq!(subject.requeue(named, 9).await.jobs, [panicked]);
}

pub(super) async fn a_requeued_job_has_its_attempts_and_new_arguments(subject: Subject) {
    let args = Args::parse(r#"{"size": 1, "name": "x"}"#).expect("JSON");
    let job = NewJob {
        input: InputHash::of(&kind("work"), &args),
        ..NewJob::new(subject.id(), kind("work"), queue("main"), args)
    };
    let id = subject.dead_letter(job, Reason::Timeout).await;
    let edit = Args::parse(r#"{"size": 2, "name": null}"#).expect("JSON");
    let requeue = Requeue {
        ids: vec![id],
        edit: Some(edit),
        dry_run: false,
    };
    let requeued = subject.backend.requeue(requeue).await.expect("a result");
    assert_eq!(requeued.jobs, [id]);
    let job = subject.job(id).await;
    let expected = Args::parse(r#"{"size":2}"#).expect("JSON");
    assert_eq!((job.state, job.failures), (State::Waiting, 0));
    assert_eq!(job.args, expected);
    assert_eq!(
        job.input,
        InputHash::of(&job.kind, &expected),
        "the input is the hash of the arguments"
    );
    assert_eq!(job.attempts[0].reason, Reason::Timeout);
    let claimed = subject.claim_one().await;
    assert_eq!((claimed.fence.attempt, claimed.args), (2, expected));
    subject.end(claimed.fence, super::dead(Reason::Error)).await;
    let long = "x".repeat(MAX_ARGS_BYTES - 10);
    let too_large = format!(r#"{{"a": "{long}"}}"#);
    let requeue = Requeue {
        ids: vec![id],
        edit: Args::parse(&too_large).ok(),
        dry_run: false,
    };
    let left = subject.backend.requeue(requeue).await.expect("a result");
    assert_eq!(left.left, [(id, SkipReason::ArgsTooLarge)]);
    assert_eq!(subject.state(id).await, State::Dead);
}

pub(super) async fn a_dry_run_changes_nothing(subject: Subject) {
    let id = subject.dead_work("a", Reason::Error).await;
    let before = subject.job(id).await;
    let requeue = Requeue {
        ids: vec![id],
        edit: None,
        dry_run: true,
    };
    let requeued = subject.backend.requeue(requeue).await;
    assert_eq!(requeued.expect("a result").jobs, [id]);
    assert_eq!(subject.job(id).await, before);
    assert!(subject.claim(9, LONG).await.is_empty());
}

pub(super) async fn a_dead_letter_with_a_taken_unique_key_is_skipped(subject: Subject) {
    let first = subject
        .dead_letter(unique(&subject, "a"), Reason::Error)
        .await;
    let second = subject
        .dead_letter(unique(&subject, "a"), Reason::Error)
        .await;
    let all = || by_filter(Filter::default());
    let requeued = subject.requeue(all(), 9).await;
    assert_eq!(requeued.jobs, [first]);
    assert_eq!(requeued.left, [(second, SkipReason::Duplicate(first))]);
    let requeued = subject.requeue(all(), 9).await;
    assert_eq!(requeued.left, [(second, SkipReason::Duplicate(first))]);
    subject.attempt(Outcome::Completed(None)).await;
    assert_eq!(subject.requeue(all(), 9).await.jobs, [second]);
}

pub(super) async fn requeued_poison_runs_alone(subject: Subject) {
    let id = subject.enqueue_fragile(subject.work("poison")).await;
    for _ in 0..2 {
        let claimed = match subject.claim(1, SHORT).await.pop() {
            Some(claimed) => claimed,
            None => subject.suspected(SHORT).await,
        };
        subject.start(&claimed).await;
        subject.wait_for_expiry(&claimed).await;
        subject.rescue().await;
    }
    assert_eq!(subject.job(id).await.reason, Some(Reason::Poison));
    let requeued = subject.requeue(of_reason(Reason::Poison), 9).await;
    assert_eq!(requeued.jobs, [id]);
    assert!(subject.claim(9, LONG).await.is_empty());
    let alone = subject.suspected(LONG).await;
    assert_eq!((alone.fence.job, alone.crashes), (id, 1));
    subject.end(alone.fence, Outcome::Completed(None)).await;
    // The job was completed, so the input is no longer suspected.
    let again = subject.enqueue_one("poison").await;
    assert_eq!(subject.claim_one().await.fence.job, again);
}

pub(super) async fn old_history_is_deleted_in_limited_batches(subject: Subject) {
    let mut done: Vec<JobId> = Vec::new();
    for n in 0..5 {
        done.push(subject.enqueue_one(&format!("done {n}")).await);
        subject.attempt(Outcome::Completed(None)).await;
    }
    let letter = subject
        .dead_letter(unique(&subject, "a"), Reason::Error)
        .await;
    let cancelled = subject.enqueue_one("cancelled").await;
    subject.backend.cancel(cancelled).await.expect("cancelled");
    let waiting = subject.enqueue_one("waiting").await;
    let young = Retention {
        suspected: LONG,
        done: LONG,
        dead: LONG,
    };
    assert_eq!(subject.backend.prune(young, 99).await.expect("a result"), 0);
    subject.wait_past(subject.now().await).await;
    let old = Retention {
        suspected: LONG,
        done: Duration::ZERO,
        dead: LONG,
    };
    let mut pruned = Vec::new();
    for _ in 0..3 {
        pruned.push(subject.backend.prune(old, 4).await.expect("a result"));
    }
    assert_eq!(pruned, [4, 2, 0]);
    for id in done.into_iter().chain([cancelled]) {
        assert_eq!(subject.backend.job(id).await.expect("a result"), None);
    }
    assert_eq!(subject.state(letter).await, State::Dead);
    assert_eq!(subject.state(waiting).await, State::Waiting);
    let old = Retention {
        suspected: LONG,
        done: LONG,
        dead: Duration::ZERO,
    };
    assert_eq!(subject.backend.prune(old, 4).await.expect("a result"), 1);
    assert_eq!(subject.backend.job(letter).await.expect("a result"), None);
}

pub(super) async fn only_dead_letters_appear_in_the_feed(subject: Subject) {
    let tail = subject.store.tail("conformance", Start::Now).await;
    let mut tail = tail.expect("a tail");
    subject.enqueue_one("done").await;
    subject.attempt(Outcome::Completed(None)).await;
    let dead = subject.dead_work("dead", Reason::Error).await;
    let requeued = subject.requeue(of_reason(Reason::Error), 1).await;
    assert_eq!(requeued.jobs, [dead]);
    subject.attempt(super::dead(Reason::Permanent)).await;
    let mut announced = Vec::new();
    for _ in 0..10 {
        let polled = tail.poll().await.expect("polled");
        let changes = polled.entries.into_iter().map(|entry| entry.change);
        let of_jobs = changes.filter(|change| change.topic == TOPIC);
        announced.extend(of_jobs.map(|change| (change.key, change.version, change.kind)));
    }
    let change = |version| (dead.0.to_string(), version, Kind::Updated);
    assert_eq!(announced, [change(1), change(2)]);
}
