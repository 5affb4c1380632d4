use std::time::Duration;

use super::{LONG, Subject, dead, kind, priority, queue, retry};
use crate::model::{
    Args, Backoff, Enqueued, InputHash, Jitter, NewJob, Outcome, Policy, Priority, Reason, RunAt,
    Traceparent, Unique, UniqueScope,
};
use crate::states::State;

pub(super) async fn a_job_is_read_as_it_was_enqueued(subject: Subject) {
    let args = Args::parse("{\"text\": \"a \\u0000 and \u{1f980}\", \"n\": 1e300}");
    let parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    let enqueued_job = NewJob {
        priority: Priority::MOST_URGENT,
        input: InputHash([7; 32]),
        run_at: RunAt::Now,
        policy: Policy {
            max_attempts: 3,
            max_lost_leases: 2,
            timeout: Duration::from_millis(1500),
            backoff: Backoff {
                base: Duration::from_micros(10),
                cap: Duration::from_secs(60),
                jitter: Jitter::Equal,
            },
        },
        traceparent: Traceparent::new(parent).ok(),
        ..NewJob::new(
            subject.id(),
            kind("render"),
            queue("renditions"),
            args.expect("JSON"),
        )
    };
    subject.enqueue(vec![enqueued_job.clone()]).await;
    let found = subject
        .other
        .job(enqueued_job.id)
        .await
        .expect("a result")
        .expect("a job");
    assert_eq!(found.state, State::Waiting);
    assert_eq!(
        (found.kind, found.queue, found.priority),
        (enqueued_job.kind, enqueued_job.queue, enqueued_job.priority)
    );
    assert_eq!(
        (found.args, found.input, found.policy),
        (enqueued_job.args, enqueued_job.input, enqueued_job.policy)
    );
    assert_eq!(found.traceparent, enqueued_job.traceparent);
    assert_eq!(
        (found.attempt, found.failures, found.lost_leases),
        (0, 0, 0)
    );
    assert_eq!(found.created_at, found.run_at);
}

pub(super) async fn a_unique_job_is_enqueued_once_by_two_servers(subject: Subject) {
    for round in 0..10 {
        let args = format!("round {round}");
        let one = unique(&subject, &args);
        let two = unique(&subject, &args);
        let (first, second) = tokio::join!(
            subject.backend.enqueue(vec![one.clone()]),
            subject.other.enqueue(vec![two.clone()])
        );
        let first = first.expect("a result")[0];
        let second = second.expect("a result")[0];
        assert_eq!(first.id(), second.id());
        let (new, kept) = match first {
            Enqueued::New(id) => (id, two.id),
            Enqueued::Duplicate { of } => (of, one.id),
        };
        assert_eq!(subject.state(new).await, State::Waiting);
        assert_eq!(subject.backend.job(kept).await.expect("a result"), None);
    }
}

pub(super) async fn a_unique_key_prevents_duplicates_within_its_scope(subject: Subject) {
    for scope in UniqueScope::ALL {
        let args = format!("{scope:?}");
        let id = subject.enqueue_job(scoped(&subject, &args, scope)).await;
        let is_duplicate = async || {
            let another = scoped(&subject, &args, scope);
            let mut tx = subject.store.begin().await.expect("begun");
            let enqueued = subject.backend.enqueue_in(&mut tx, vec![another]).await;
            tx.rollback().await.expect("undone");
            enqueued.expect("a result")[0] == Enqueued::Duplicate { of: id }
        };
        assert!(is_duplicate().await, "{scope:?} waiting");
        let claimed = subject.claim_one().await;
        let is_in_scope = scope > UniqueScope::Unstarted;
        assert_eq!(is_duplicate().await, is_in_scope, "{scope:?} running");
        subject.end(claimed.fence, dead(Reason::Error)).await;
        let is_in_scope = scope > UniqueScope::Unfinished;
        assert_eq!(is_duplicate().await, is_in_scope, "{scope:?} dead");
        if scope == UniqueScope::Remembered {
            let id = subject
                .enqueue_job(scoped(&subject, "another", scope))
                .await;
            subject.attempt(Outcome::Completed(None)).await;
            let again = scoped(&subject, "another", scope);
            let again = subject.backend.enqueue(vec![again]).await;
            assert_eq!(again.expect("a result")[0].id(), id);
        }
    }
}

pub(super) async fn the_first_of_two_jobs_with_a_unique_key_is_enqueued(subject: Subject) {
    let jobs = vec![
        unique(&subject, "a"),
        unique(&subject, "a"),
        subject.work("a"),
    ];
    let ids: Vec<_> = jobs.iter().map(|job| job.id).collect();
    let enqueued = subject.backend.enqueue(jobs).await;
    let expected = [
        Enqueued::New(ids[0]),
        Enqueued::Duplicate { of: ids[0] },
        Enqueued::New(ids[2]),
    ];
    assert_eq!(enqueued.expect("a result"), expected);
}

pub(super) fn unique(subject: &Subject, args: &str) -> NewJob {
    scoped(subject, args, UniqueScope::Unfinished)
}

pub(super) fn scoped(subject: &Subject, args: &str, scope: UniqueScope) -> NewJob {
    let key = Unique::key(&super::queue("main"), &kind("work"), args.as_bytes());
    NewJob {
        unique: Some(Unique { key, scope }),
        ..subject.work(args)
    }
}

pub(super) async fn a_duplicate_can_expedite_its_own_unstarted_job(subject: Subject) {
    let job = |producer: &str, run_at, level, expedite| NewJob {
        unique: Some(Unique {
            key: [7; 32],
            scope: UniqueScope::Unfinished,
        }),
        producer: Some(producer.to_owned()),
        priority: priority(level),
        run_at,
        expedite,
        ..subject.work("unique")
    };
    let id = subject
        .enqueue_job(job("own", RunAt::After(LONG), 7, false))
        .await;
    let first = subject.job(id).await;
    let without_effect = [
        job("own", RunAt::Now, 0, false),
        job("other", RunAt::Now, 0, true),
        job("own", RunAt::After(2 * LONG), 9, true),
    ];
    subject.enqueue(without_effect.to_vec()).await;
    assert_eq!(subject.job(id).await, first);

    subject.enqueue(vec![job("own", RunAt::Now, 9, true)]).await;
    // Claims of the new priority pass the job's position before it gets there.
    subject.enqueue_one("later").await;
    subject.attempt(Outcome::Completed(None)).await;
    subject
        .enqueue(vec![job("own", RunAt::After(LONG), 4, true)])
        .await;
    assert_eq!(subject.attempt(retry(LONG)).await.fence.job, id);

    let retrying = subject.job(id).await;
    subject.enqueue(vec![job("own", RunAt::Now, 0, true)]).await;
    assert_eq!(subject.job(id).await, retrying);
}
