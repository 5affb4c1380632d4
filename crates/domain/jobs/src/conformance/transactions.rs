use std::time::Duration;

use super::{LONG, Subject, assert_ended, dead, queue};
use crate::backend::{RescueRules, Verdict};
use crate::model::{Outcome, Reason, Settlement};
use crate::states::State;

pub(super) async fn a_job_is_enqueued_only_if_its_transaction_commits(subject: Subject) {
    let undone = subject.work("undone");
    let done = subject.work("done");
    let undone_id = undone.id;
    let done_id = done.id;
    let mut tx = subject.store.begin().await.expect("begun");
    let enqueued = subject.backend.enqueue_in(&mut tx, vec![undone]).await;
    enqueued.expect("enqueued");
    tx.rollback().await.expect("undone");
    let mut tx = subject.store.begin().await.expect("begun");
    let enqueued = subject.backend.enqueue_in(&mut tx, vec![done]).await;
    enqueued.expect("enqueued");
    let early = subject.other.job(done_id).await.expect("a result");
    assert_eq!(early, None, "the job is visible before the commit");
    tx.commit().await.expect("committed");
    let gone = subject.backend.job(undone_id).await.expect("a result");
    assert_eq!(gone, None, "the job exists after a rollback");
    assert_eq!(subject.claim_one().await.fence.job, done_id);
    assert!(subject.claim(9, LONG).await.is_empty());
}

pub(super) async fn only_a_commit_with_jobs_wakes_workers(subject: Subject) {
    let mut worker = subject.backend.listen(&[queue("main")]);
    let tx = subject.store.begin().await.expect("begun");
    tx.commit().await.expect("committed");
    assert!(!worker.wait(Duration::ZERO).await, "woken without a job");

    let mut tx = subject.store.begin().await.expect("begun");
    let jobs = vec![subject.work("a")];
    let enqueued = subject.backend.enqueue_in(&mut tx, jobs).await;
    enqueued.expect("enqueued");
    assert!(!worker.wait(Duration::ZERO).await, "woken too early");
    tx.commit().await.expect("committed");
    assert!(worker.wait(Duration::ZERO).await, "missed a new job");

    let given_back = vec![Settlement {
        fence: subject.claim_one().await.fence,
        outcome: Outcome::GiveBack,
    }];
    let mut tx = subject.store.begin().await.expect("begun");
    let settled = subject.backend.settle_in(&mut tx, given_back).await;
    assert_eq!(settled.expect("a result"), [Verdict::Held]);
    let mut worker = subject.backend.listen(&[queue("main")]);
    tx.commit().await.expect("committed");
    assert!(worker.wait(Duration::ZERO).await, "missed a returned job");

    let mut worker = subject.backend.listen(&[queue("main")]);
    subject.enqueue_one("b").await;
    assert!(worker.wait(Duration::ZERO).await, "missed a single job");
}

/// The effect is another job.
pub(super) async fn an_effect_and_the_completion_are_atomic(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let claimed = subject.claim_one().await;
    let completed = || {
        vec![Settlement {
            fence: claimed.fence,
            outcome: Outcome::Completed(None),
        }]
    };
    for is_committed in [false, true] {
        let effect = subject.work("effect");
        let effect_id = effect.id;
        let mut tx = subject.store.begin().await.expect("begun");
        let held = subject.backend.hold(&mut tx, claimed.fence).await;
        assert_eq!(held.expect("a result"), Verdict::Held);
        let settled = subject.backend.settle_in(&mut tx, completed()).await;
        assert_eq!(settled.expect("a result"), [Verdict::Held]);
        let enqueued = subject.backend.enqueue_in(&mut tx, vec![effect]).await;
        enqueued.expect("enqueued");
        let state = if is_committed {
            tx.commit().await.expect("committed");
            State::Completed
        } else {
            // The process dies before the commit.
            drop(tx);
            State::Running
        };
        // The database rolls the transaction back a little later.
        subject.settles_to(id, state).await;
        let there = subject.backend.job(effect_id).await.expect("a result");
        assert_eq!(there.is_some(), is_committed);
    }
}

pub(super) async fn a_job_is_dead_only_if_its_transaction_commits(subject: Subject) {
    let id = subject.enqueue_one("a").await;
    let claimed = subject.claim_one().await;
    let letter = || {
        vec![Settlement {
            fence: claimed.fence,
            outcome: dead(Reason::Permanent),
        }]
    };
    let mut tx = subject.store.begin().await.expect("begun");
    let settled = subject.backend.settle_in(&mut tx, letter()).await;
    assert_eq!(settled.expect("a result"), [Verdict::Held]);
    // The process dies before the commit.
    drop(tx);
    subject.settles_to(id, State::Running).await;
    let settled = subject.backend.settle(letter()).await;
    assert_eq!(settled.expect("a result"), [Verdict::Held]);
    let letter = subject.job(id).await;
    assert_ended(&letter, State::Dead, Reason::Permanent);
}

pub(super) async fn a_held_job_is_not_rescued(subject: Subject) {
    if matches!(subject.store.backend(), stanchion_store::Backend::Sqlite(_)) {
        // SQLite allows only one open transaction that writes.
        return;
    }
    let id = subject.enqueue_one("a").await;
    let claimed = subject.claim_expired().await;
    let mut tx = subject.store.begin().await.expect("begun");
    let held = subject.backend.hold(&mut tx, claimed.fence).await;
    assert_eq!(held.expect("a result"), Verdict::Held);
    for _ in 0..5 {
        let rescued = subject.other.rescue(RescueRules::default(), 10).await;
        assert_eq!(rescued.expect("a result"), []);
    }
    // A heartbeat does not wait for the transaction of its job.
    let heartbeat = crate::backend::Heartbeat {
        fence: claimed.fence,
        progress: None,
    };
    let renewed = subject.other.renew(vec![heartbeat], LONG);
    let renewed = tokio::time::timeout(Duration::from_secs(3), renewed).await;
    let pulse = renewed.expect("at once").expect("a result")[0];
    assert_eq!(pulse, crate::backend::LeaseStatus::Held);
    let completed = Settlement {
        fence: claimed.fence,
        outcome: Outcome::Completed(None),
    };
    let settled = subject.backend.settle_in(&mut tx, vec![completed]).await;
    assert_eq!(settled.expect("a result"), [Verdict::Held]);
    tx.commit().await.expect("committed");
    assert_eq!(subject.state(id).await, State::Completed);
    let rescued = subject.other.rescue(RescueRules::default(), 10).await;
    assert_eq!(rescued.expect("a result"), []);
}

pub(super) async fn an_expired_fence_cannot_be_held(subject: Subject) {
    subject.enqueue_one("a").await;
    let expired = subject.claim_expired().await;
    assert_eq!(subject.rescue().await.len(), 1);
    let current = subject.suspected(LONG).await;
    let mut tx = subject.store.begin().await.expect("begun");
    let held = subject.backend.hold(&mut tx, expired.fence).await;
    assert_eq!(held.expect("a result"), Verdict::Lost);
    let held = subject.backend.hold(&mut tx, current.fence).await;
    assert_eq!(held.expect("a result"), Verdict::Held);
    tx.rollback().await.expect("undone");
    subject.end(current.fence, Outcome::Completed(None)).await;
    let mut tx = subject.store.begin().await.expect("begun");
    let held = subject.backend.hold(&mut tx, current.fence).await;
    assert_eq!(held.expect("a result"), Verdict::Lost);
    tx.rollback().await.expect("undone");
}

impl Subject {
    /// Waits until a job is in this state.
    async fn settles_to(&self, id: crate::model::JobId, state: State) {
        for _ in 0..500 {
            // A write waits for the rollback.
            let probe = self.backend.cancel(self.id()).await;
            probe.expect("a result");
            if self.state(id).await == state {
                return;
            }
        }
        panic!("{id} is {:?}, not {state:?}", self.state(id).await);
    }
}
