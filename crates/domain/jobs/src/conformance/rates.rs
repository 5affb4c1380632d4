use std::time::Duration;

use futures_util::future::join_all;

use super::{LONG, Subject, ids, priority, queue, retry};
use crate::backend::{Claim, MAX_RATES, Quota};
use crate::model::{NewJob, Outcome, Priority, Rate};

const DAY: Duration = Duration::from_hours(24);

fn rate(tokens: u32, period: Duration, burst: u32) -> Rate {
    Rate::new(tokens, period, burst).expect("a rate")
}

impl Subject {
    async fn put_rate(&self, rate: Rate) {
        let is_stored = self.other.put_rate(queue("main"), rate).await;
        assert!(is_stored.expect("a result"));
    }
}

pub(super) async fn servers_share_the_tokens_of_a_queue(subject: Subject) {
    subject.put_rate(rate(1, DAY, 7)).await;
    // Claims without jobs cost nothing.
    assert!(subject.claim(9, LONG).await.is_empty());
    let jobs = subject.enqueue_many(20).await;
    let servers = [&subject.backend, &subject.other].into_iter().cycle();
    let claims = servers
        .take(8)
        .map(|server| server.claim(subject.request(2, LONG)));
    let claims = join_all(claims).await.into_iter();
    let mut claimed: Vec<_> = claims
        .flat_map(|jobs| ids(&jobs.expect("claimed")))
        .collect();
    claimed.sort();
    assert_eq!(claimed, jobs[..7]);

    let batch = subject.backend.claim_batch(subject.request(9, LONG)).await;
    let batch = batch.expect("a result");
    assert_eq!(batch.jobs, []);
    assert_eq!(batch.throttled[0].queue, queue("main"));
    assert!((DAY - LONG..=DAY).contains(&batch.throttled[0].next_token));
    assert_eq!(subject.job(jobs[7]).await.attempt, 0);
}

pub(super) async fn a_token_is_there_when_the_claim_said(subject: Subject) {
    subject.put_rate(rate(20, Duration::from_secs(1), 1)).await;
    let jobs = subject.enqueue_many(4).await;
    let began = subject.now().await;
    for id in jobs {
        let batch = subject.backend.claim_batch(subject.request(9, LONG)).await;
        let batch = batch.expect("a result");
        assert_eq!(ids(&batch.jobs), [id]);
        let next_token = batch.throttled[0].next_token;
        assert_eq!(next_token, Duration::from_millis(50));
        subject
            .wait_past(subject.now().await.saturating_add(next_token))
            .await;
    }
    assert!(subject.now().await.since(began) >= Duration::from_millis(200));
}

pub(super) async fn retries_and_suspects_pay_too(subject: Subject) {
    subject.put_rate(rate(1, DAY, 3)).await;
    subject.enqueue_one("a").await;
    subject.attempt(retry(Duration::ZERO)).await;
    subject.crash_next().await;
    let suspect = subject.suspected(LONG).await;
    subject.end(suspect.fence, Outcome::GiveBack).await;
    assert_eq!(subject.claim_suspected(LONG).await, None);
    subject.put_rate(rate(1, DAY, 4)).await;
    subject.suspected(LONG).await;
}

pub(super) async fn a_job_that_is_set_aside_pays_only_when_it_is_claimed(subject: Subject) {
    subject.enqueue_one("same").await;
    subject.crash_next().await;
    subject.suspected(LONG).await;
    subject.put_rate(rate(1, DAY, 1)).await;
    let id = subject.enqueue_one("same").await;
    assert_eq!(subject.claim(9, LONG).await, []);
    assert_eq!(subject.suspected(LONG).await.fence.job, id);
}

pub(super) async fn a_rate_covers_all_priorities_and_no_other_queue(subject: Subject) {
    subject.put_rate(rate(1, DAY, 3)).await;
    let lanes = [
        ("main", priority(0)),
        ("main", Priority::NORMAL),
        ("free", Priority::NORMAL),
    ];
    let mut quotas = Vec::new();
    let mut jobs = Vec::new();
    for (name, priority) in lanes {
        quotas.push(Quota {
            queue: queue(name),
            priority,
            jobs: 9,
        });
        for n in 0..2 {
            let job = NewJob {
                queue: queue(name),
                priority,
                ..subject.work(&n.to_string())
            };
            jobs.push(subject.enqueue_job(job).await);
        }
    }
    let claim = Claim {
        quotas,
        ..subject.request(5, LONG)
    };
    let mut claimed = ids(&subject.backend.claim(claim).await.expect("claimed"));
    claimed.sort();
    jobs.remove(3);
    assert_eq!(claimed, jobs);
}

pub(super) async fn a_changed_rate_keeps_the_used_tokens(subject: Subject) {
    subject.put_rate(rate(1, DAY, 2)).await;
    let jobs = subject.enqueue_many(6).await;
    assert_eq!(ids(&subject.claim(9, LONG).await), jobs[..2]);
    for same_burst in [rate(1, DAY, 2), rate(5, DAY, 2)] {
        subject.put_rate(same_burst).await;
        assert_eq!(subject.claim(9, LONG).await, []);
    }
    subject.put_rate(rate(5, DAY, 3)).await;
    assert_eq!(ids(&subject.claim(9, LONG).await), jobs[2..3]);
    let listed = subject.backend.rates().await.expect("a result");
    assert_eq!(listed, [(queue("main"), rate(5, DAY, 3))]);

    for existed in [true, false] {
        let deleted = subject.other.delete_rate(queue("main")).await;
        assert_eq!(deleted.expect("a result"), existed);
    }
    assert_eq!(ids(&subject.claim(9, LONG).await), jobs[3..]);
}

pub(super) async fn the_number_of_rates_is_bounded(subject: Subject) {
    let largest = rate(1, DAY, 1_000_000);
    let put = async |n: u32| {
        let is_stored = subject.backend.put_rate(queue(&format!("q{n}")), largest);
        is_stored.await.expect("a result")
    };
    for first in (0..MAX_RATES).step_by(4) {
        assert_eq!(join_all((first..first + 4).map(&put)).await, [true; 4]);
    }
    assert!(!put(MAX_RATES).await);
    assert!(put(0).await, "an existing rate can still be changed");
}
