use std::time::Duration;

use stanchion_store::Backend;
use stanchion_store::feed::Start;

use super::{LONG, Subject, assert_ended, dead, ids, retry};
use crate::backend::{CANCELLED_TOPIC, COMPLETED_TOPIC, Requeue, Retention, dependents_hint};
use crate::model::{Concurrency, JobId, NewJob, Outcome, Reason};
use crate::states::State;

const DONE: Outcome = Outcome::Completed(None);
const KEEP_NOTHING: Retention = Retention {
    done: Duration::ZERO,
    dead: Duration::ZERO,
    suspected: LONG,
};

impl Subject {
    fn after(&self, after: &[JobId]) -> NewJob {
        NewJob {
            after: after.to_vec(),
            ..self.work(&self.id().to_string())
        }
    }

    async fn resolve(&self) {
        while self
            .other
            .resolve_dependencies(100)
            .await
            .expect("a result")
            > 0
        {}
    }

    /// Enqueues a job and makes the first check of its dependencies, so that only an end leads to
    /// the next one.
    async fn enqueue_after(&self, after: &[JobId]) -> JobId {
        let id = self.enqueue_job(self.after(after)).await;
        self.resolve().await;
        id
    }

    async fn assert_waits_for(&self, id: JobId, awaited: &[JobId]) {
        self.resolve().await;
        let job = self.job(id).await;
        assert_eq!((job.state, job.blocked), (State::Waiting, true));
        assert_eq!(job.waiting_for, awaited);
        assert_eq!(job.blocked_by, Some(awaited[0]));
    }

    async fn revive(&self, id: JobId) {
        let requeue = Requeue {
            ids: vec![id],
            edit: None,
            dry_run: false,
        };
        self.backend.requeue(requeue).await.expect("requeued");
    }

    async fn prune_all(&self) -> u64 {
        self.wait_past(self.now().await).await;
        self.backend.prune(KEEP_NOTHING, 99).await.expect("pruned")
    }
}

pub(super) async fn a_job_starts_after_all_that_it_waits_for(subject: Subject) {
    let photos = subject.enqueue_many(2).await;
    let zip = subject
        .enqueue_after(&[photos[0], photos[1], photos[0]])
        .await;
    let claimed = subject.claim(9, LONG).await;
    assert_eq!(ids(&claimed), photos);
    let depth = subject.backend.depth(9).await.expect("a depth").remove(0);
    assert_eq!((depth.blocked, depth.dependent, depth.backlog), (1, 1, 0));
    assert!(depth.oldest_blocked_age > Duration::ZERO);

    let mut resolver = subject.backend.listen(&dependents_hint());
    subject.end(claimed[0].fence, DONE).await;
    assert!(resolver.wait(Duration::ZERO).await, "nobody was woken");
    assert!(subject.backend.run_now(zip).await.expect("a result"));
    subject.assert_waits_for(zip, &photos[1..]).await;
    assert_eq!(subject.claim(9, LONG).await, []);
    subject.end(claimed[1].fence, DONE).await;
    subject.resolve().await;
    assert_eq!(subject.attempt(DONE).await.fence.job, zip);

    let late = subject.enqueue_after(&photos).await;
    assert_eq!(subject.claim_one().await.fence.job, late);
}

pub(super) async fn a_dead_letter_blocks_until_it_is_retried(subject: Subject) {
    let retrying = subject.enqueue_one("retrying").await;
    subject.attempt(retry(LONG)).await;
    let letter = subject.enqueue_one("dead").await;
    let both = subject.enqueue_after(&[retrying, letter]).await;
    let one = subject.enqueue_after(&[letter]).await;
    subject.attempt(dead(Reason::Permanent)).await;
    subject.assert_waits_for(both, &[letter, retrying]).await;
    subject.assert_waits_for(one, &[letter]).await;
    subject.revive(letter).await;
    assert_eq!(subject.attempt(DONE).await.fence.job, letter);
    subject.assert_waits_for(both, &[retrying]).await;
    assert_eq!(subject.claim_one().await.fence.job, one);
}

pub(super) async fn an_end_without_a_completion_cancels_all_later_jobs(subject: Subject) {
    for end in ["cancel", "stop", "discard", "expire"] {
        let first = subject.enqueue_one(end).await;
        let second = subject.enqueue_after(&[first]).await;
        let third = subject.enqueue_after(&[second]).await;
        let backend = &subject.backend;
        match end {
            "cancel" => assert!(backend.cancel(first).await.is_ok()),
            "stop" => {
                let fence = subject.claim_one().await.fence;
                backend.cancel(first).await.expect("requested");
                subject.end(fence, Outcome::GiveBack).await;
            }
            "discard" => {
                subject.attempt(dead(Reason::Permanent)).await;
                backend.discard(vec![first]).await.expect("discarded");
            }
            _ => {
                subject.attempt(dead(Reason::Permanent)).await;
                subject.prune_all().await;
            }
        }
        subject.resolve().await;
        for (id, awaited) in [(second, first), (third, second)] {
            let job = subject.job(id).await;
            assert_ended(&job, State::Cancelled, Reason::Cancelled);
            let message = job.message.expect("a message");
            assert!(message.contains(&awaited.to_string()), "{end}: {message}");
        }
    }
}

pub(super) async fn a_dependent_job_is_on_no_wait_list(subject: Subject) {
    let keyed = |after: &[JobId]| NewJob {
        concurrency: Concurrency::new("a", 1).ok(),
        ..subject.after(after)
    };
    let awaited = subject.enqueue_one("awaited").await;
    let dependent = subject.enqueue_job(keyed(&[awaited])).await;
    let holder = subject.enqueue_job(keyed(&[])).await;
    subject.other.sweep(9).await.expect("swept");
    let claimed = subject.claim(9, LONG).await;
    assert_eq!(ids(&claimed), [awaited, holder]);
    subject.assert_waits_for(dependent, &[awaited]).await;
    let depth = subject.backend.depth(9).await.expect("a depth").remove(0);
    assert_eq!(depth.contended_slots, 0);
    assert_eq!(depth.blocking_age, Duration::ZERO);

    subject.end(claimed[0].fence, DONE).await;
    subject.resolve().await;
    assert_eq!(subject.job(dependent).await.blocked_by, Some(holder));
    subject.end(claimed[1].fence, DONE).await;
    assert_eq!(subject.claim_one().await.fence.job, dependent);
}

pub(super) async fn a_completed_job_is_kept_while_another_waits_for_it(subject: Subject) {
    let first = subject.enqueue_one("first").await;
    let second = subject.enqueue_after(&[first]).await;
    subject.attempt(DONE).await;
    assert_eq!(subject.prune_all().await, 0);
    subject.resolve().await;
    assert_eq!(subject.prune_all().await, 1);
    assert_eq!(subject.claim_one().await.fence.job, second);
}

pub(super) async fn many_dependent_jobs_are_unblocked_in_steps(subject: Subject) {
    let first = subject.enqueue_one("first").await;
    let later = (0..250).map(|_| subject.after(&[first])).collect();
    subject.enqueue(later).await;
    subject.resolve().await;
    subject.attempt(DONE).await;
    subject
        .other
        .resolve_dependencies(100)
        .await
        .expect("a step");
    assert_eq!(subject.claim(999, LONG).await.len(), 100);
    subject.resolve().await;
    assert_eq!(subject.claim(999, LONG).await.len(), 150);
}

pub(super) async fn a_completion_during_the_enqueue_strands_no_job(subject: Subject) {
    let first = subject.enqueue_one("first").await;
    let settlement = crate::Settlement {
        fence: subject.claim_one().await.fence,
        outcome: DONE,
    };
    let mut tx = subject.store.begin().await.expect("a transaction");
    let settled = subject.backend.settle_in(&mut tx, vec![settlement]).await;
    settled.expect("completed");
    // Neither the enqueue nor its first check sees the completion. SQLite has only one writer.
    let second = if let Backend::Postgres(_) = subject.store.backend() {
        let second = subject.enqueue_after(&[first]).await;
        tx.commit().await.expect("committed");
        second
    } else {
        let after = [first];
        let (second, committed) = tokio::join!(subject.enqueue_after(&after), tx.commit());
        committed.expect("committed");
        second
    };
    let mut hints = subject.backend.listen(&dependents_hint());
    for _ in 0..600 {
        subject.resolve().await;
        if !subject.job(second).await.blocked {
            break;
        }
        hints.wait(Duration::from_millis(100)).await;
    }
    assert_eq!(subject.claim_one().await.fence.job, second);
}

pub(super) async fn a_check_during_a_completion_postpones_no_job(subject: Subject) {
    let photos: Vec<NewJob> = (0..100).map(|_| subject.after(&[])).collect();
    subject.enqueue(photos).await;
    let claimed = subject.claim(100, LONG).await;
    let zip = subject.enqueue_job(subject.after(&ids(&claimed))).await;
    let complete = async {
        for photo in &claimed {
            subject.end(photo.fence, DONE).await;
        }
    };
    tokio::join!(complete, subject.resolve());
    subject.resolve().await;
    assert!(!subject.job(zip).await.blocked);
}

pub(super) async fn only_jobs_that_ask_for_it_announce_their_end(subject: Subject) {
    let tail = subject.store.tail("conformance", Start::Now).await;
    let mut tail = tail.expect("a tail");
    let notifying = |after: &[JobId]| NewJob {
        notify: true,
        producer: Some("token:a b".to_owned()),
        ..subject.after(after)
    };
    subject.enqueue_one("plain").await;
    subject.attempt(DONE).await;
    let retried = subject.dead_letter(notifying(&[]), Reason::Error).await;
    subject.revive(retried).await;
    subject.attempt(DONE).await;
    let discarded = subject.dead_letter(notifying(&[]), Reason::Error).await;
    let dependent = subject.enqueue_job(notifying(&[discarded])).await;
    subject
        .backend
        .discard(vec![discarded])
        .await
        .expect("discarded");
    subject.resolve().await;
    subject.dead_letter(notifying(&[]), Reason::Error).await;
    subject.prune_all().await;

    let mut announced = Vec::new();
    for _ in 0..10 {
        for entry in tail.poll().await.expect("polled").entries {
            let change = entry.change;
            if [COMPLETED_TOPIC, CANCELLED_TOPIC].contains(&&*change.topic) {
                assert_eq!(change.state.as_deref(), Some("main token:a b"));
                announced.push((change.topic.into_owned(), change.key, change.version));
            }
        }
    }
    let expected = [
        (COMPLETED_TOPIC, retried, 2),
        (CANCELLED_TOPIC, discarded, 1),
        (CANCELLED_TOPIC, dependent, 0),
    ];
    let expected =
        expected.map(|(topic, id, attempt)| (topic.to_owned(), id.0.to_string(), attempt));
    assert_eq!(announced, expected);
}
