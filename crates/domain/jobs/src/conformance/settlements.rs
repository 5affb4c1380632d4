use std::time::Duration;

use super::{LONG, SHORT, Subject, dead, kind, queue, retry};
use crate::backend::{Cancelled, LeaseStatus, RunningAttempt, Verdict};
use crate::model::{Fence, LeaseId, MAX_ATTEMPTS_KEPT, NewJob, Outcome, Reason, Settlement};
use crate::states::State;

pub(super) async fn a_completed_job_is_in_the_history(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let claimed = subject.claim_one().await;
    let running = subject.job(id).await;
    assert_eq!((running.state, running.attempt), (State::Running, 1));
    assert_eq!(running.worker.as_deref(), Some("tester"));
    assert!(running.leased_until > Some(claimed.claimed_at));
    let found = subject.backend.running(vec![claimed.fence]).await;
    let expected = RunningAttempt {
        lease: LONG,
        fence: claimed.fence,
        queue: claimed.queue,
        priority: claimed.priority,
        policy: claimed.policy,
        failures: 0,
        published_at: None,
        created_at: claimed.created_at,
        started_at: running.started_at,
        has_concurrency_key: false,
    };
    assert_eq!(found.expect("a result"), [expected]);
    subject.end(claimed.fence, Outcome::Completed(None)).await;
    let done = subject.job(id).await;
    assert_eq!((done.state, done.attempt), (State::Completed, 1));
    assert_eq!((done.reason, done.leased_until), (None, None));
    assert!(done.finished_at >= done.started_at && done.started_at.is_some());
    assert!(done.attempts.is_empty());
}

pub(super) async fn an_expired_fence_changes_nothing(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let expired = subject.claim_expired().await;
    assert_eq!(subject.rescue().await.len(), 1);
    // A started job runs alone after its lease has expired.
    let held = subject.suspected(LONG).await;
    let before = subject.job(id).await;
    let outcomes = [
        Outcome::Completed(None),
        retry(Duration::ZERO),
        dead(Reason::Error),
        Outcome::Snooze { after: LONG },
        Outcome::GiveBack,
        Outcome::Park,
        Outcome::Cancelled,
    ];
    let mut fences = vec![expired.fence];
    // All parts of the fence must match.
    fences.push(Fence {
        attempt: expired.fence.attempt,
        ..held.fence
    });
    fences.push(Fence {
        lease: expired.fence.lease,
        ..held.fence
    });
    fences.push(Fence {
        lease: LeaseId(subject.ids.next()),
        ..held.fence
    });
    for fence in fences {
        for outcome in &outcomes {
            let verdict = subject.settle(fence, outcome.clone()).await;
            assert_eq!(verdict, Verdict::Lost, "{fence:?} {outcome:?}");
        }
        assert_eq!(subject.renew(fence, LONG).await, LeaseStatus::Lost);
        let started = subject.backend.start(vec![fence]).await;
        assert_eq!(started.expect("a result"), [Verdict::Lost]);
        let running = subject.backend.running(vec![fence]).await;
        assert_eq!(running.expect("a result"), []);
        assert_eq!(subject.job(id).await, before, "changed by {fence:?}");
    }
    subject.end(held.fence, Outcome::Completed(None)).await;
}

pub(super) async fn a_completed_job_is_never_reopened(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let claimed = subject.claim_for(SHORT).await;
    let again = subject.job(id).await.leased_until.expect("a lease");
    subject.end(claimed.fence, Outcome::Completed(None)).await;
    let done = subject.job(id).await;
    subject.wait_past(again).await;
    assert_eq!(subject.rescue().await, []);
    let verdict = subject.settle(claimed.fence, Outcome::GiveBack).await;
    assert_eq!(verdict, Verdict::Lost);
    let cancelled = subject.backend.cancel(id).await.expect("a result");
    assert_eq!(cancelled, Cancelled::Ended(State::Completed));
    let requeued = subject.requeue(super::cleanup::by_id(&[id]), 10).await;
    assert_eq!(requeued.jobs, []);
    assert!(subject.claim(9, LONG).await.is_empty());
    assert!(subject.claim_suspected(LONG).await.is_none());
    assert_eq!(subject.job(id).await, done);
}

pub(super) async fn a_failed_job_is_counted_and_retried_later(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let claimed = subject.attempt(retry(LONG)).await;
    let job = subject.job(id).await;
    assert_eq!((job.state, job.failures), (State::Waiting, 1));
    assert!(job.run_at >= claimed.claimed_at.saturating_add(LONG));
    let attempt = &job.attempts[0];
    assert_eq!(
        (attempt.number, attempt.reason, attempt.message.as_str()),
        (1, Reason::Error, "it broke")
    );
    assert_eq!(attempt.worker, "tester");
    assert_eq!(attempt.started_at, Some(claimed.claimed_at));
    assert!(attempt.ended_at >= claimed.claimed_at);
    assert!(
        subject.claim(9, LONG).await.is_empty(),
        "the job is not due yet"
    );
}

pub(super) async fn attempt_numbers_only_increase(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let outcomes = [
        retry(Duration::ZERO),
        Outcome::Snooze {
            after: Duration::ZERO,
        },
        Outcome::GiveBack,
        dead(Reason::Error),
    ];
    let mut attempts = Vec::new();
    let mut leases = std::collections::HashSet::new();
    for outcome in outcomes {
        let claimed = subject.claim_one().await;
        attempts.push(claimed.fence.attempt);
        leases.insert(claimed.fence.lease);
        subject.end(claimed.fence, outcome).await;
    }
    subject.requeue(super::cleanup::by_id(&[id]), 10).await;
    attempts.push(subject.claim_one().await.fence.attempt);
    assert_eq!(attempts, [1, 2, 3, 4, 5]);
    assert_eq!(leases.len(), 4, "every claim has a lease of its own");
    let numbers: Vec<u32> = subject
        .job(id)
        .await
        .attempts
        .iter()
        .map(|attempt| attempt.number)
        .collect();
    assert_eq!(numbers, [1, 2, 3, 4]);
}

pub(super) async fn a_snooze_and_a_shutdown_are_no_failures(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let before = subject.job(id).await;
    subject.attempt(Outcome::GiveBack).await;
    let job = subject.job(id).await;
    assert_eq!((job.state, job.failures), (State::Waiting, 0));
    assert_eq!(job.run_at, before.run_at, "the job keeps its position");
    let claimed = subject.claim_one().await;
    let after = Duration::from_secs(100);
    subject.end(claimed.fence, Outcome::Snooze { after }).await;
    let job = subject.job(id).await;
    assert_eq!((job.failures, job.lost_leases), (0, 0));
    assert!(job.run_at >= claimed.claimed_at.saturating_add(after));
    let reasons: Vec<Reason> = job.attempts.iter().map(|attempt| attempt.reason).collect();
    assert_eq!(reasons, [Reason::GivenBack, Reason::Snoozed]);
}

pub(super) async fn the_last_attempts_are_recorded(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    for _ in 0..MAX_ATTEMPTS_KEPT + 3 {
        subject.attempt(Outcome::GiveBack).await;
    }
    let attempts = subject.job(id).await.attempts;
    assert_eq!(attempts.len(), MAX_ATTEMPTS_KEPT);
    assert_eq!(attempts[0].number, 4, "the oldest attempts are dropped");
}

pub(super) async fn each_settlement_of_a_batch_needs_a_valid_fence(subject: Subject) {
    for args in ["done", "again", "dead", "lost"] {
        subject.enqueue_one(args).await;
    }
    let claimed = subject.claim(4, LONG).await;
    let outcomes = [
        Outcome::Completed(None),
        retry(LONG),
        dead(Reason::Permanent),
        Outcome::Completed(None),
    ];
    let mut settlements: Vec<Settlement> = claimed
        .iter()
        .zip(outcomes)
        .map(|(one, outcome)| Settlement {
            fence: one.fence,
            outcome,
        })
        .collect();
    settlements[3].fence.attempt += 1;
    // The second settlement for a fence has no effect.
    settlements.push(Settlement {
        fence: claimed[0].fence,
        outcome: retry(LONG),
    });
    let verdicts = subject.backend.settle(settlements).await;
    let held = Verdict::Held;
    let expected = [held, held, held, Verdict::Lost, Verdict::Lost];
    assert_eq!(verdicts.expect("a result"), expected);
    let mut states = Vec::new();
    for one in &claimed {
        states.push(subject.state(one.fence.job).await);
    }
    let expected = [
        State::Completed,
        State::Waiting,
        State::Dead,
        State::Running,
    ];
    assert_eq!(states, expected);
    let letter = subject.job(claimed[2].fence.job).await;
    assert_eq!(
        (letter.reason, letter.failures),
        (Some(Reason::Permanent), 1)
    );
    assert_eq!(letter.message.as_deref(), Some("for good"));
    assert_eq!(letter.attempts.len(), 1);
}

pub(super) async fn a_parked_job_waits_for_a_worker_that_knows_its_kind(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    subject.attempt(Outcome::Park).await;
    let parked = subject.job(id).await;
    assert_eq!((parked.state, parked.failures), (State::Parked, 0));
    assert_eq!(parked.attempts[0].reason, Reason::UnknownKind);
    assert!(subject.claim(9, LONG).await.is_empty());
    let queues = vec![queue("main")];
    let others = vec![kind("else")];
    let others = subject.other.unpark(queues.clone(), others, 10).await;
    assert_eq!(others.expect("a result"), 0);
    let known = vec![kind("else"), kind("work")];
    let known = subject.other.unpark(queues, known, 10).await;
    assert_eq!(known.expect("a result"), 1);
    assert_eq!(subject.claim_one().await.fence.job, id);
}

pub(super) async fn a_parked_job_waits_for_a_worker_of_its_queue(subject: Subject) {
    let here = subject.enqueue_one("a").await;
    let there = subject
        .enqueue_job(NewJob {
            queue: queue("elsewhere"),
            ..subject.work("b")
        })
        .await;
    subject.attempt(Outcome::Park).await;
    let mut request = subject.request(1, LONG);
    request.quotas[0].queue = queue("elsewhere");
    let claimed = subject.backend.claim(request).await.expect("claimed");
    subject.end(claimed[0].fence, Outcome::Park).await;

    let known = vec![kind("work")];
    for (queues, unparked) in [
        (vec![], 0),
        (vec![queue("nowhere")], 0),
        (vec![queue("nowhere"), queue("elsewhere")], 1),
    ] {
        let response = subject.other.unpark(queues, known.clone(), 10).await;
        assert_eq!(response.expect("a result"), unparked);
    }
    let states = (subject.state(here).await, subject.state(there).await);
    assert_eq!(states, (State::Parked, State::Waiting));
    let all = vec![queue("elsewhere"), queue("main")];
    let response = subject.other.unpark(all, known, 10).await;
    assert_eq!(response.expect("a result"), 1);
    assert_eq!(subject.claim_one().await.fence.job, here);
}
