use std::time::Duration;

use super::{LONG, SHORT, Subject, assert_ended, ids, queue};
use crate::backend::{LeaseStatus, RescueRules, RescueScope};
use crate::error::JobsError;
use crate::model::{NewJob, Outcome, Policy, Reason};
use crate::states::State;

pub(super) async fn an_expired_lease_is_rescued_once_and_is_no_failure(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let claimed = subject.claim_expired().await;
    let (mine, others) = tokio::join!(
        subject.backend.rescue(RescueRules::default(), 10),
        subject.other.rescue(RescueRules::default(), 10)
    );
    let rescued = [mine.expect("a result"), others.expect("a result")].concat();
    assert_eq!(rescued.len(), 1, "{rescued:?}");
    assert_eq!(
        (rescued[0].fence, rescued[0].state),
        (claimed.fence, State::Waiting)
    );
    let job = subject.job(id).await;
    assert_eq!(
        (job.state, job.failures, job.lost_leases),
        (State::Waiting, 0, 1)
    );
    assert_eq!(job.attempts[0].reason, Reason::LostLease);
    assert_eq!(job.run_at, claimed.run_at, "the job keeps its position");
}

pub(super) async fn a_renewed_lease_is_not_rescued(subject: Subject) {
    let kept = subject.enqueue_one("kept").await;
    let lost = subject.enqueue_one("lost").await;
    let claimed = subject.claim(2, Duration::from_millis(100)).await;
    assert_eq!(ids(&claimed), [kept, lost]);
    assert_eq!(
        subject.renew(claimed[0].fence, LONG).await,
        LeaseStatus::Held
    );
    subject.wait_for_expiry(&claimed[1]).await;
    let rescued = subject.other.rescue(RescueRules::default(), 10).await;
    let rescued = rescued.expect("a result");
    let jobs: Vec<_> = rescued.iter().map(|one| one.fence.job).collect();
    assert_eq!(jobs, [lost]);
    // A short renewal does not shorten a lease.
    let until = subject.job(kept).await.leased_until;
    assert_eq!(
        subject.renew(claimed[0].fence, SHORT).await,
        LeaseStatus::Held
    );
    assert_eq!(subject.job(kept).await.leased_until, until);
}

pub(super) async fn a_job_that_loses_too_many_leases_is_dead(subject: Subject) {
    let id = subject
        .enqueue_job(NewJob {
            policy: Policy {
                max_lost_leases: 2,
                ..Policy::default()
            },
            ..subject.work("a")
        })
        .await;
    for lost in 0..3 {
        // The job never started, so its input is not suspected.
        let mut request = subject.request(1, SHORT);
        request.starts = false;
        let claimed = loop {
            let claimed = subject.backend.claim(request.clone()).await;
            if let Some(claimed) = claimed.expect("a result").pop() {
                break claimed;
            }
        };
        assert_eq!((claimed.lost_leases, claimed.failures), (lost, 0));
        subject.wait_for_expiry(&claimed).await;
        subject.rescue().await;
    }
    let letter = subject.job(id).await;
    assert_ended(&letter, State::Dead, Reason::LostLease);
    assert_eq!((letter.lost_leases, letter.failures), (3, 0));
    assert_eq!(letter.attempts.len(), 3);
    assert!(letter.attempts.iter().all(|one| one.started_at.is_none()));
}

pub(super) async fn a_rescue_is_limited(subject: Subject) {
    subject.enqueue_many(5).await;
    let claimed = subject.claim(5, SHORT).await;
    subject.wait_for_expiry(&claimed[4]).await;
    let mut rescued = Vec::new();
    for _ in 0..3 {
        let some = subject.backend.rescue(RescueRules::default(), 2).await;
        rescued.push(some.expect("a result").len());
    }
    assert_eq!(rescued, [2, 2, 1]);
}

pub(super) async fn an_expired_lease_is_valid_until_it_is_rescued(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let claimed = subject.claim_expired().await;
    assert!(subject.claim(9, LONG).await.is_empty());
    assert_eq!(subject.renew(claimed.fence, LONG).await, LeaseStatus::Held);
    assert_eq!(subject.rescue().await, []);
    subject.end(claimed.fence, Outcome::Completed(None)).await;
    assert_eq!(subject.state(id).await, State::Completed);
}

pub(super) async fn a_prolonged_lease_is_not_rescued(subject: Subject) {
    subject.enqueue_one("a").await;
    let claimed = subject.claim_expired().await;
    let prolonged = subject.other.prolong(LONG, 10).await;
    assert_eq!(prolonged.expect("a result"), 1);
    assert_eq!(subject.rescue().await, []);
    let prolonged = subject.other.prolong(LONG, 10).await;
    assert_eq!(prolonged.expect("a result"), 0);
    subject.end(claimed.fence, Outcome::Completed(None)).await;
}

pub(super) async fn a_slow_rescue_changes_nothing(subject: Subject) {
    subject.enqueue_one("a").await;
    subject.claim_expired().await;
    let hasty = RescueRules {
        search_timeout: Duration::ZERO,
        ..RescueRules::default()
    };
    let late = subject.backend.rescue(hasty, 10).await;
    assert!(matches!(late, Err(JobsError::SlowRescue)), "{late:?}");
    assert_eq!(subject.rescue().await.len(), 1);
}

pub(super) async fn a_rescue_ends_only_leases_in_its_scope(subject: Subject) {
    subject.enqueue_one("a").await;
    subject.claim_expired().await;
    let rescue = async |name, uptime| {
        let scope = RescueScope {
            queues: Some(vec![queue(name)]),
            uptime,
        };
        // A new job store searches from the start.
        let backend = subject.backend.reopen(LONG).await.expect("a job store");
        let rescued = backend
            .rescue_within(scope, RescueRules::default(), 9)
            .await;
        rescued.expect("a result").len()
    };
    assert_eq!(rescue("main", Duration::ZERO).await, 0);
    assert_eq!(rescue("main2", LONG).await, 0);
    assert_eq!(rescue("main", SHORT).await, 1);
}
