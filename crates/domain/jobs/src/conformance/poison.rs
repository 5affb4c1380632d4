use std::time::Duration;

use super::{LONG, SHORT, Subject, assert_ended, dead, ids, queue};
use crate::backend::Retention;
use crate::model::{NewJob, Outcome, Reason};
use crate::states::State;

impl Subject {
    /// Enqueues a job and lets two processes die on it.
    async fn quarantine(&self, job: NewJob) {
        let id = self.enqueue_fragile(job).await;
        self.crash_next().await;
        let alone = self.suspected(SHORT).await;
        self.start(&alone).await;
        self.crash(&[alone]).await;
        let letter = self.job(id).await;
        assert_eq!(letter.reason, Some(Reason::Poison));
        assert!(letter.message.expect("a message").contains("jobs retry"));
    }
}

pub(super) async fn only_inputs_of_started_jobs_are_suspected(subject: Subject) {
    for args in ["started", "not begun"] {
        subject.enqueue_one(args).await;
    }
    let mut request = subject.request(2, SHORT);
    request.starts = false;
    let claimed = subject.backend.claim(request).await.expect("claimed");
    let started = &claimed[0];
    let waited = &claimed[1];
    subject.start(started).await;
    subject.crash(&claimed).await;
    assert!(subject.job(started.fence.job).await.alone);
    assert!(!subject.job(waited.fence.job).await.alone);
    assert_eq!(subject.claim_one().await.fence.job, waited.fence.job);
}

pub(super) async fn a_suspected_input_runs_alone_and_is_cleared(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    subject.crash_next().await;
    for _ in 0..100 {
        assert!(subject.claim(9, LONG).await.is_empty());
    }
    let alone = subject.suspected(LONG).await;
    assert_eq!((alone.fence.job, alone.crashes), (id, 1));
    assert!(subject.claim_suspected(LONG).await.is_none());
    // An error does not count as a crash, because the process is still running.
    let failed = Outcome::Retry {
        after: Duration::ZERO,
        reason: Reason::Panic,
        message: String::new(),
    };
    subject.end(alone.fence, failed).await;
    assert!(!subject.job(id).await.alone);
    let claimed = subject.claim_one().await;
    assert_eq!((claimed.fence.job, claimed.crashes), (id, 0));
}

pub(super) async fn a_suspected_input_is_cleared_by_any_end_without_a_crash(subject: Subject) {
    let early = Outcome::Snooze {
        after: Duration::ZERO,
    };
    for outcome in [early, Outcome::Cancelled] {
        subject.enqueue_one("a").await;
        subject.crash_next().await;
        let alone = subject.suspected(LONG).await;
        assert_eq!(alone.crashes, 1);
        subject.start(&alone).await;
        subject.end(alone.fence, outcome).await;
        // The input is no longer suspected, for this job and for others.
        if !subject.state(alone.fence.job).await.is_final() {
            let early = subject.claim_one().await;
            subject.end(early.fence, Outcome::Completed(None)).await;
        }
        let other = subject.enqueue_one("a").await;
        let plain = subject.claim_one().await;
        assert_eq!((plain.fence.job, plain.crashes), (other, 0));
        subject.end(plain.fence, Outcome::Completed(None)).await;
    }
}

pub(super) async fn lone_crashes_quarantine_an_input_and_no_other(subject: Subject) {
    let poison = subject.enqueue_one("poison").await;
    let others = subject.enqueue_many(3).await;
    // All jobs run in one process, which dies.
    let claimed = subject.claim(4, SHORT).await;
    assert_eq!(claimed.len(), 4);
    subject.crash(&claimed).await;
    // Each job runs alone now. Only the poison crashes its process again, six times.
    let mut done = Vec::new();
    while let Some(alone) = subject.claim_suspected(SHORT).await {
        subject.start(&alone).await;
        if alone.fence.job == poison {
            subject.crash(&[alone]).await;
        } else {
            done.push(alone.fence.job);
            subject.end(alone.fence, Outcome::Completed(None)).await;
        }
    }
    assert_eq!(done, others);
    let letter = subject.job(poison).await;
    assert_ended(&letter, State::Dead, Reason::Poison);
    assert_eq!(letter.failures, 0, "poison does not count as a failure");
    // New jobs with the same input are suspected, too.
    let again = subject.enqueue_one("poison").await;
    assert!(subject.claim(9, LONG).await.is_empty());
    let known = subject.suspected(LONG).await;
    assert_eq!((known.fence.job, known.crashes), (again, 6));
    subject.end(known.fence, dead(Reason::Poison)).await;
    let still = subject.enqueue_one("poison").await;
    assert!(subject.claim(9, LONG).await.is_empty());
    let known = subject.suspected(LONG).await;
    assert_eq!((known.fence.job, known.crashes), (still, 6));
}

pub(super) async fn a_suspected_job_that_never_started_is_not_quarantined(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    subject.crash_next().await;
    // The worker dies before it starts the job.
    for _ in 0..4 {
        let alone = subject.suspected(SHORT).await;
        assert_eq!(alone.crashes, 1);
        assert_eq!(subject.job(id).await.started_at, None);
        subject.crash(&[alone]).await;
        let job = subject.job(id).await;
        assert_eq!((job.state, job.alone), (State::Waiting, true));
    }
    let alone = subject.suspected(SHORT).await;
    subject.start(&alone).await;
    assert!(subject.job(id).await.started_at.is_some());
    subject.crash(&[alone]).await;
    assert_eq!(subject.job(id).await.reason, Some(Reason::Poison));
}

pub(super) async fn one_crash_of_two_jobs_with_the_same_input_counts_once(subject: Subject) {
    let same = [
        subject.enqueue_one("same").await,
        subject.enqueue_one("same").await,
    ];
    let claimed = subject.claim(2, SHORT).await;
    assert_eq!(ids(&claimed), same);
    subject.crash(&claimed).await;
    for id in same {
        let alone = subject.suspected(LONG).await;
        assert_eq!((alone.fence.job, alone.crashes), (id, 1));
    }
}

pub(super) async fn a_reported_crash_makes_the_input_suspected(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let claimed = subject.claim_one().await;
    let crashed = |reason| Outcome::Retry {
        after: Duration::ZERO,
        reason,
        message: "signal 11".to_owned(),
    };
    subject.end(claimed.fence, crashed(Reason::Crash)).await;
    let job = subject.job(id).await;
    assert_eq!((job.failures, job.alone), (1, true));
    let alone = subject.suspected(LONG).await;
    assert_eq!(alone.crashes, 1);
    subject.end(alone.fence, crashed(Reason::OutOfMemory)).await;
    let alone = subject.suspected(LONG).await;
    assert_eq!((alone.crashes, alone.failures), (2, 2));
    let reasons: Vec<Reason> = subject
        .job(id)
        .await
        .attempts
        .iter()
        .map(|attempt| attempt.reason)
        .collect();
    assert_eq!(reasons, [Reason::Crash, Reason::OutOfMemory]);
}

pub(super) async fn poison_is_a_crash_only_if_the_attempt_had_started(subject: Subject) {
    subject.enqueue_one("a").await;
    subject.crash_next().await;
    let alone = subject.suspected(LONG).await;
    assert_eq!(alone.crashes, 1);
    subject.start(&alone).await;
    subject.end(alone.fence, dead(Reason::Poison)).await;
    for _ in 0..2 {
        let again = subject.enqueue_one("a").await;
        assert!(subject.claim(9, LONG).await.is_empty());
        let known = subject.suspected(LONG).await;
        assert_eq!((known.fence.job, known.crashes), (again, 2));
        subject.end(known.fence, dead(Reason::Poison)).await;
    }
}

pub(super) async fn new_jobs_with_a_suspected_input_are_set_aside(subject: Subject) {
    let first = subject.enqueue_one("same").await;
    let second = subject.enqueue_one("same").await;
    let healthy = subject.enqueue_one("other").await;
    let claimed = subject.claim_for(SHORT).await;
    assert_eq!(claimed.fence.job, first);
    subject.crash(&[claimed]).await;
    let mut given = Vec::new();
    for _ in 0..100 {
        given.extend(ids(&subject.claim(1, LONG).await));
    }
    assert_eq!(given, [healthy]);
    let mut alone = Vec::new();
    while let Some(one) = subject.claim_suspected(LONG).await {
        alone.push(one.fence.job);
    }
    assert_eq!(alone, [first, second]);
}

pub(super) async fn due_jobs_with_suspected_inputs_are_reported(subject: Subject) {
    let has_suspected = async || {
        let found = subject
            .backend
            .has_suspected(vec![queue("main")], LONG)
            .await;
        found.expect("a result")
    };
    subject.enqueue_one("a").await;
    assert!(!has_suspected().await);
    subject.crash_next().await;
    assert!(has_suspected().await);
    let elsewhere = subject
        .backend
        .has_suspected(vec![queue("other")], LONG)
        .await;
    assert!(!elsewhere.expect("a result"));
    subject.suspected(LONG).await;
    assert!(!has_suspected().await);
}

pub(super) async fn a_job_without_named_content_shares_no_quarantine(subject: Subject) {
    let nightly = || {
        let job = subject.work("nightly");
        NewJob::new(job.id, job.kind, job.queue, job.args)
    };
    let first = nightly();
    subject.quarantine(first.clone()).await;
    subject
        .enqueue(vec![nightly(), first.with_id(subject.id())])
        .await;
    assert_eq!(subject.claim(9, LONG).await.len(), 2);
}

pub(super) async fn a_quarantine_ends_after_its_retention(subject: Subject) {
    subject.quarantine(subject.work("image")).await;
    for (suspected, claimed) in [(LONG, 0), (Duration::ZERO, 1)] {
        let keep = Retention {
            suspected,
            ..Retention::default()
        };
        subject.backend.prune(keep, 9).await.expect("a result");
        subject.enqueue_one("image").await;
        assert_eq!(subject.claim(9, LONG).await.len(), claimed);
    }
}
