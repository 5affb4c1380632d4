use std::collections::HashSet;
use std::time::Duration;

use stanchion_store::postgres::Pipeline;
use stanchion_store::{Backend, Transaction as _};

use super::{LONG, Subject, ids, priority, queue, retry};
use crate::backend::{Claim, Quota};
use crate::model::{JobId, NewJob, Outcome, RunAt};

pub(super) async fn every_job_is_claimed_once_by_two_servers(subject: Subject) {
    let jobs: Vec<NewJob> = (0..400)
        .map(|n| subject.work(&format!("job {n}")))
        .collect();
    let all: HashSet<JobId> = jobs.iter().map(|job| job.id).collect();
    subject.enqueue(jobs).await;
    let empty = async |backend: &dyn crate::backend::JobStore| {
        let mut mine = Vec::new();
        // Claims skip locked jobs, so the queue is empty only after several empty results.
        let mut idle = 0;
        while idle < 20 {
            let claimed = backend
                .claim(subject.request(7, LONG))
                .await
                .expect("claimed");
            idle = if claimed.is_empty() { idle + 1 } else { 0 };
            mine.extend(ids(&claimed));
        }
        mine
    };
    let (one, two) = tokio::join!(empty(&*subject.backend), empty(&*subject.other));
    let both: Vec<JobId> = one.into_iter().chain(two).collect();
    let distinct: HashSet<JobId> = both.iter().copied().collect();
    assert_eq!(both.len(), distinct.len(), "claimed twice");
    assert_eq!(distinct, all);
}

pub(super) async fn jobs_are_claimed_in_the_order_in_which_they_are_due(subject: Subject) {
    let expected = subject.enqueue_many(10).await;
    let mut claimed = Vec::new();
    for _ in 0..4 {
        claimed.extend(ids(&subject.claim(3, LONG).await));
    }
    assert_eq!(claimed, expected);
}

pub(super) async fn quotas_limit_each_queue_and_priority(subject: Subject) {
    let queues = [("main", 0), ("main", 9), ("aside", 0), ("aside", 9)];
    for (name, level) in queues {
        let jobs = (0..5).map(|n| NewJob {
            queue: queue(name),
            priority: priority(level),
            ..subject.work(&format!("{name} {level} {n}"))
        });
        subject.enqueue(jobs.collect()).await;
    }
    let quota = |(name, level): (&str, u8), jobs| Quota {
        queue: queue(name),
        priority: priority(level),
        jobs,
    };
    let claim = Claim {
        holder: subject.holder(LONG),
        quotas: vec![
            quota(queues[0], 2),
            quota(queues[1], 0),
            quota(queues[2], 9),
            quota(("empty", 4), 9),
        ],
        max_jobs: 99,
        starts: false,
    };
    let claimed = subject.backend.claim(claim).await.expect("claimed");
    let of = |(name, level): (&str, u8)| {
        let key = (queue(name), priority(level));
        let mine = claimed.iter();
        mine.filter(|one| (one.queue.clone(), one.priority) == key)
            .count()
    };
    assert_eq!(queues.map(of), [2, 0, 5, 0]);
    assert_eq!(claimed.len(), 7);
}

pub(super) async fn quotas_are_filled_in_order_up_to_the_limit(subject: Subject) {
    for level in [1, 5, 8] {
        let jobs = (0..3).map(|n| NewJob {
            priority: priority(level),
            ..subject.work(&format!("{level} {n}"))
        });
        subject.enqueue(jobs.collect()).await;
    }
    let claim = |max_jobs| Claim {
        max_jobs,
        quotas: [8, 5, 1]
            .map(|level| Quota {
                queue: queue("main"),
                priority: priority(level),
                jobs: 2,
            })
            .into(),
        ..subject.request(0, LONG)
    };
    for expected in [&[8, 8, 5][..], &[8, 5, 5], &[1, 1]] {
        // A claim can find less than its quotas. Later ones find the rest.
        let mut levels = Vec::new();
        while levels.len() < expected.len() {
            let max_jobs = expected.len() - levels.len();
            let max_jobs = u32::try_from(max_jobs).expect("a small number");
            let claimed = subject
                .backend
                .claim(claim(max_jobs))
                .await
                .expect("claimed");
            levels.extend(claimed.iter().map(|one| one.priority.level()));
        }
        levels.sort_by_key(|level| std::cmp::Reverse(*level));
        assert_eq!(levels, expected);
    }
}

pub(super) async fn a_delayed_job_is_claimed_when_it_is_due(subject: Subject) {
    let at_once = subject
        .enqueue_job(NewJob {
            run_at: RunAt::At(stanchion_kernel::Timestamp::from_micros(1)),
            ..subject.work("past")
        })
        .await;
    assert_eq!(subject.claim_one().await.fence.job, at_once);
    let now = subject.now().await;
    let delay = Duration::from_millis(60);
    let delayed = NewJob {
        run_at: RunAt::After(delay),
        ..subject.work("delayed")
    };
    let timed = NewJob {
        run_at: RunAt::At(now.saturating_add(delay)),
        ..subject.work("timed")
    };
    let far = NewJob {
        run_at: RunAt::After(LONG),
        ..subject.work("far")
    };
    let expected: HashSet<JobId> = [delayed.id, timed.id].into();
    subject.enqueue(vec![delayed, timed, far]).await;
    let mut claimed = HashSet::new();
    while claimed.len() < expected.len() {
        for one in subject.claim(9, LONG).await {
            assert!(one.claimed_at >= one.run_at, "claimed too early: {one:?}");
            assert!(one.claimed_at >= now.saturating_add(delay));
            claimed.insert(one.fence.job);
        }
        tokio::task::yield_now().await;
    }
    assert_eq!(claimed, expected);
}

pub(super) async fn a_job_of_a_slow_transaction_is_claimed(subject: Subject) {
    // SQLite allows only one open transaction that writes.
    if matches!(subject.store.backend(), Backend::Sqlite(_)) {
        return;
    }
    let slow = subject.work("slow");
    let id = slow.id;
    let mut tx = subject.store.begin().await.expect("begun");
    let enqueued = subject.backend.enqueue_in(&mut tx, vec![slow]).await;
    enqueued.expect("enqueued");
    // The insert would otherwise travel with the commit, and not be late.
    let postgres = tx.postgres().expect("PostgreSQL");
    postgres.send(Pipeline::new()).await.expect("inserted");
    let later = subject.enqueue_one("later").await;
    // Both servers claim past the position of the slow job.
    assert_eq!(subject.claim_one().await.fence.job, later);
    let nothing = subject.other.claim(subject.request(9, LONG)).await;
    assert!(nothing.expect("a result").is_empty());
    tx.commit().await.expect("committed");
    assert_eq!(subject.claim_one().await.fence.job, id);
}

pub(super) async fn a_returned_job_is_claimed_again(subject: Subject) {
    let first = subject.enqueue_one("first").await;
    let second = subject.enqueue_one("second").await;
    let mine = subject.claim(2, LONG).await;
    assert_eq!(ids(&mine), [first, second]);
    // One server returns the jobs, the other one claims them.
    let elsewhere = subject.other.claim(subject.request(1, LONG)).await;
    assert!(elsewhere.expect("a result").is_empty());
    subject.end(mine[0].fence, Outcome::GiveBack).await;
    subject.end(mine[1].fence, retry(Duration::ZERO)).await;
    let mut again = HashSet::new();
    for _ in 0..10_000 {
        let claimed = subject.other.claim(subject.request(2, LONG)).await;
        again.extend(ids(&claimed.expect("a result")));
        if again.len() == 2 {
            break;
        }
    }
    assert_eq!(again, [first, second].into());
}
