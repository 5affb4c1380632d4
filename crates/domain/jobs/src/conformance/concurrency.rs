use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures_util::future::join_all;

use super::cleanup::by_id;
use super::{LONG, Subject, ids, kind, priority, queue, retry};
use crate::backend::{Cancelled, Filter, JobStore, Verdict};
use crate::model::{Concurrency, JobId, NewJob, Outcome, Reason, RunAt, Settlement};
use crate::states::State;

const DONE: Outcome = Outcome::Completed(None);

impl Subject {
    fn keyed(&self, key: &str, max: u16) -> NewJob {
        let id = self.id();
        NewJob {
            concurrency: Some(Concurrency::new(key, max).expect("a limit")),
            ..self.work(&id.to_string())
        }
    }

    /// Enqueues one job of the key `a` for each of these limits.
    async fn wait_list<const N: usize>(&self, limits: [u16; N]) -> [JobId; N] {
        let jobs = limits.map(|max| self.keyed("a", max));
        self.enqueue(jobs.to_vec()).await;
        jobs.map(|job| job.id)
    }

    async fn sweep(&self) -> u64 {
        self.other.sweep(100).await.expect("a result")
    }

    /// Checks that a job is blocked by another one, also after a sweep.
    async fn assert_blocked(&self, id: JobId, by: JobId) {
        self.sweep().await;
        let job = self.job(id).await;
        assert_eq!((job.blocked, job.blocked_by), (true, Some(by)));
        assert!(job.run_at <= self.now().await);
    }
}

pub(super) async fn the_end_of_a_job_admits_the_next_of_its_key(subject: Subject) {
    let wait_list = subject.wait_list([1, 1, 1, 1]).await;
    let other_key = subject.enqueue_job(subject.keyed("b", 1)).await;
    let other_queue = NewJob {
        queue: queue("other"),
        ..subject.keyed("a", 1)
    };
    let other_queue = subject.enqueue_job(other_queue).await;
    assert!(!subject.job(other_queue).await.blocked);

    let claimed = subject.claim(9, LONG).await;
    assert_eq!(ids(&claimed), [wait_list[0], other_key]);
    subject.assert_blocked(wait_list[1], wait_list[0]).await;
    let mut worker = subject.backend.listen(&[queue("main")]);
    subject.end(claimed[0].fence, DONE).await;
    assert!(worker.wait(Duration::ZERO).await, "no worker was woken");
    let ended = subject.job(wait_list[0]).await;
    assert_eq!(ended.concurrency, Concurrency::new("a", 1).ok());

    // No sweep is needed after a completion, a dead letter or a cancellation.
    let dead = subject.attempt(super::dead(Reason::Permanent)).await;
    assert_eq!(dead.fence.job, wait_list[1]);
    let cancelled = subject.backend.cancel(wait_list[2]).await;
    assert_eq!(cancelled.expect("a result"), Cancelled::Now);
    assert_eq!(subject.claim_one().await.fence.job, wait_list[3]);
}

pub(super) async fn a_job_keeps_its_slot_until_it_has_ended(subject: Subject) {
    let [first, second] = subject.wait_list([1, 1]).await;
    let snooze = Outcome::Snooze { after: LONG };
    for outcome in [retry(LONG), snooze, Outcome::GiveBack, Outcome::Park] {
        assert_eq!(subject.attempt(outcome).await.fence.job, first);
        subject.assert_blocked(second, first).await;
        subject.backend.run_now(first).await.expect("a result");
    }
    let unpark = subject
        .backend
        .unpark(vec![queue("main")], vec![kind("work")], 9);
    assert_eq!(unpark.await.expect("a result"), 1);
    subject.crash_next().await;
    subject.assert_blocked(second, first).await;
    subject.end(subject.suspected(LONG).await.fence, DONE).await;
    assert_eq!(subject.claim_one().await.fence.job, second);
}

pub(super) async fn neither_a_priority_nor_a_retry_skips_the_wait_list(subject: Subject) {
    let [dead, holder, next] = subject.wait_list([1, 1, 1]).await;
    let urgent = NewJob {
        priority: priority(0),
        ..subject.keyed("a", 1)
    };
    let urgent = subject.enqueue_job(urgent).await;
    subject.attempt(super::dead(Reason::Permanent)).await;
    assert_eq!(subject.requeue(by_id(&[dead]), 1).await.jobs, [dead]);
    assert!(subject.backend.run_now(urgent).await.expect("a result"));
    for id in [holder, next] {
        subject.assert_blocked(urgent, id).await;
        assert_eq!(subject.attempt(DONE).await.fence.job, id);
    }
    subject.assert_blocked(dead, urgent).await;
}

pub(super) async fn the_limit_of_the_oldest_job_counts(subject: Subject) {
    let wait_list = subject.wait_list([2, 1, 3, 1, 1, 1]).await;
    let claimed = subject.claim(9, LONG).await;
    assert_eq!(ids(&claimed), wait_list[..2]);
    subject.end(claimed[0].fence, DONE).await;
    subject.assert_blocked(wait_list[2], wait_list[1]).await;
    subject.end(claimed[1].fence, DONE).await;
    assert_eq!(ids(&subject.claim(9, LONG).await), wait_list[2..5]);
    subject.assert_blocked(wait_list[5], wait_list[2]).await;
}

pub(super) async fn a_delayed_job_asks_for_its_slot_when_it_is_due(subject: Subject) {
    let delayed = |delay| NewJob {
        run_at: RunAt::After(delay),
        ..subject.keyed("a", 1)
    };
    let tomorrow = subject.enqueue_job(delayed(LONG)).await;
    assert!(!subject.job(tomorrow).await.blocked);
    let [today] = subject.wait_list([1]).await;
    assert_eq!(subject.attempt(DONE).await.fence.job, today);

    let soon = subject
        .enqueue_job(delayed(Duration::from_millis(50)))
        .await;
    subject.wait_past(subject.job(soon).await.run_at).await;
    subject.sweep().await;
    let running = subject.claim_one().await;
    assert_eq!(running.fence.job, soon);
    assert!(subject.backend.run_now(tomorrow).await.expect("a result"));
    subject.assert_blocked(tomorrow, soon).await;
    subject.end(running.fence, DONE).await;
    assert_eq!(subject.attempt(DONE).await.fence.job, tomorrow);
    assert_eq!(subject.sweep().await, 0, "a request was left behind");
}

pub(super) async fn slots_change_only_if_their_transaction_commits(subject: Subject) {
    let jobs = [subject.keyed("a", 1), subject.keyed("a", 1)];
    let mut tx = subject.store.begin().await.expect("begun");
    let enqueued = subject.backend.enqueue_in(&mut tx, jobs.to_vec()).await;
    enqueued.expect("enqueued");
    tx.commit().await.expect("committed");
    subject.assert_blocked(jobs[1].id, jobs[0].id).await;

    let fence = subject.claim_one().await.fence;
    let complete = async || {
        let mut tx = subject.store.begin().await.expect("begun");
        let done = vec![Settlement {
            fence,
            outcome: DONE,
        }];
        let settled = subject.backend.settle_in(&mut tx, done).await;
        assert_eq!(settled.expect("a result"), [Verdict::Held]);
        tx
    };
    complete().await.rollback().await.expect("undone");
    subject.assert_blocked(jobs[1].id, jobs[0].id).await;
    complete().await.commit().await.expect("committed");
    assert_eq!(subject.claim_one().await.fence.job, jobs[1].id);
}

pub(super) async fn blocked_jobs_are_counted_and_listed_apart(subject: Subject) {
    let [holder, first, second] = subject.wait_list([1, 1, 1]).await;
    let later = NewJob {
        run_at: RunAt::After(LONG),
        ..subject.keyed("a", 1)
    };
    let later = subject.enqueue_job(later).await;
    let depth = async || subject.backend.depth(9).await.expect("a result").remove(0);
    let pause = Duration::from_millis(50);
    subject
        .wait_past(subject.now().await.saturating_add(pause))
        .await;
    let counted = depth().await;
    assert_eq!(
        (counted.backlog, counted.blocked, counted.scheduled),
        (1, 2, 1)
    );
    assert!(counted.blocking_age >= pause, "{counted:?}");
    assert_eq!(counted.contended_slots, 1);

    // The wait list has moved, so the key is not stuck, although its last job has waited for
    // longer.
    let moved_at = subject.now().await;
    subject.attempt(DONE).await;
    let counted = depth().await;
    assert!(counted.oldest_blocked_age >= pause, "{counted:?}");
    let age = counted.blocking_age;
    assert!(age <= subject.now().await.since(moved_at), "{age:?}");

    for (state, blocked, expected) in [
        (None, Some(true), vec![second]),
        (None, Some(false), vec![later, first, holder]),
        (Some(State::Waiting), None, vec![later, second, first]),
        (Some(State::Running), None, vec![]),
    ] {
        let filter = Filter {
            state,
            blocked,
            ..Filter::default()
        };
        let page = subject.backend.jobs(filter, None, 9).await.expect("a page");
        let listed: Vec<JobId> = page.jobs.iter().map(|job| job.id).collect();
        assert_eq!(listed, expected);
    }
    subject.backend.cancel(second).await.expect("a result");
    assert!(subject.job(second).await.run_at <= moved_at);
    // The only job on the wait list is not due yet.
    let counted = depth().await;
    assert_eq!(counted.blocking_age, Duration::ZERO);
    assert_eq!(counted.oldest_blocked_age, Duration::ZERO);
    assert_eq!(counted.contended_slots, 0);
}

pub(super) async fn a_wait_list_is_counted_where_no_other_job_waits(subject: Subject) {
    for name in ["main", "other"] {
        let jobs = [4, 0, 9, 9].map(|level| NewJob {
            queue: queue(name),
            priority: priority(level),
            ..subject.keyed("a", 1)
        });
        subject.enqueue(jobs.to_vec()).await;
    }
    subject.claim_one().await;
    let depths = subject.backend.depth(9).await.expect("a result");
    let counts: Vec<_> = depths
        .iter()
        .map(|depth| (depth.priority.level(), depth.blocked, depth.contended_slots))
        .collect();
    assert_eq!(counts, [(0, 1, 0), (4, 0, 1), (9, 2, 0)].repeat(2));
}

pub(super) async fn a_stuck_key_is_found_among_more_keys_than_are_counted(subject: Subject) {
    let keys = ["z", "z", "a", "b", "c"];
    subject
        .enqueue(keys.map(|key| subject.keyed(key, 1)).to_vec())
        .await;
    subject.wait_past(subject.now().await).await;
    let depth = subject.backend.depth(2).await.expect("a result").remove(0);
    assert!(depth.blocking_age > Duration::ZERO);
}

pub(super) async fn many_requests_for_one_key_do_not_delay_another(subject: Subject) {
    let mut tx = subject.store.begin().await.expect("begun");
    for key in ["a"; 20].into_iter().chain(["b"]) {
        let enqueued = subject
            .backend
            .enqueue_in(&mut tx, vec![subject.keyed(key, 1)]);
        enqueued.await.expect("enqueued");
    }
    tx.commit().await.expect("committed");
    for _ in 0..2 {
        subject.backend.sweep(3).await.expect("a result");
    }
    assert_eq!(subject.claim(9, LONG).await.len(), 2);
}

/// Each server enqueues, sweeps, claims and completes the jobs of one key, several times at once.
pub(super) async fn racing_servers_keep_the_limit_and_leave_no_job_blocked(subject: Subject) {
    const ROUNDS: u32 = 25;
    const LOOPS: u32 = 6;
    let running = AtomicU32::new(0);
    let completed = AtomicU32::new(0);
    let work = async |server: &dyn JobStore| {
        server.sweep(100).await.expect("a result");
        let claimed = server
            .claim(subject.request(9, LONG))
            .await
            .expect("claimed");
        let jobs = u32::try_from(claimed.len()).expect("a count");
        let others = running.fetch_add(jobs, Ordering::SeqCst);
        assert!(others + jobs <= 2, "{jobs} jobs started beside {others}");
        for job in claimed {
            server.now().await.expect("a clock");
            running.fetch_sub(1, Ordering::SeqCst);
            let done = Settlement {
                fence: job.fence,
                outcome: DONE,
            };
            server.settle(vec![done]).await.expect("a result");
            completed.fetch_add(1, Ordering::SeqCst);
        }
    };
    let servers = [&*subject.backend, &*subject.other].into_iter().cycle();
    join_all(servers.take(LOOPS as usize).map(async |server| {
        for _ in 0..ROUNDS {
            server
                .enqueue(vec![subject.keyed("a", 2)])
                .await
                .expect("enqueued");
            work(server).await;
        }
    }))
    .await;
    for _ in 0..10_000 {
        if completed.load(Ordering::SeqCst) == ROUNDS * LOOPS {
            return;
        }
        work(&*subject.backend).await;
    }
    panic!("only {completed:?} jobs have run");
}

/// There are more keys than one transaction locks on PostgreSQL.
pub(super) async fn thousands_of_keys_are_admitted(subject: Subject) {
    let jobs = (0..4000).map(|n| subject.keyed(&n.to_string(), 1));
    subject.enqueue(jobs.collect()).await;
    while subject.sweep().await > 0 {}
    let depth = subject
        .backend
        .depth(9999)
        .await
        .expect("a result")
        .remove(0);
    assert_eq!((depth.backlog, depth.blocked), (4000, 0));
}
