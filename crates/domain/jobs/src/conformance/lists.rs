use std::time::Duration;

use super::{LONG, Subject, dead, kind, priority, queue};
use crate::backend::{Cancelled, Claim, Filter, Holder, QueueDepth, Throughput};
use crate::model::{JobId, JobRow, NewJob, Outcome, Reason, RunAt, Worker};
use crate::states::State;

pub(super) async fn pages_contain_every_job_once(subject: Subject) {
    let jobs: Vec<NewJob> = (0..9).map(|n| subject.work(&format!("job {n}"))).collect();
    let mut expected: Vec<JobId> = jobs.iter().map(|job| job.id).collect();
    expected.reverse();
    subject.enqueue(jobs).await;
    for one in subject.claim(4, LONG).await {
        subject.end(one.fence, Outcome::Completed(None)).await;
    }
    let mut found = Vec::new();
    let mut before = None;
    loop {
        let page = subject.backend.jobs(Filter::default(), before, 2).await;
        let page = page.expect("a page");
        assert!(page.jobs.len() <= 2);
        found.extend(page.jobs.iter().map(|job| job.id));
        before = page.next;
        if before.is_none() {
            break;
        }
    }
    assert_eq!(found, expected);
}

fn in_state(state: State) -> Filter {
    Filter {
        state: Some(state),
        ..Filter::default()
    }
}

fn of_reason(reason: Reason) -> Filter {
    Filter {
        reason: Some(reason),
        ..Filter::default()
    }
}

pub(super) async fn filters_are_exact(subject: Subject) {
    let elsewhere = NewJob {
        queue: queue("elsewhere"),
        kind: kind("render"),
        ..subject.work("elsewhere")
    };
    let waiting = elsewhere.id;
    let input = elsewhere.input;
    subject.enqueue(vec![elsewhere]).await;
    let letter = subject.dead_work("dead", Reason::Panic).await;
    let done = subject.enqueue_one("done").await;
    subject.attempt(Outcome::Completed(None)).await;
    let running = subject.enqueue_one("running").await;
    subject.claim_one().await;
    let in_queue = |name| Filter {
        queue: Some(queue(name)),
        ..Filter::default()
    };
    let of_kind = Filter {
        kind: Some(kind("render")),
        ..Filter::default()
    };
    let on_input = Filter {
        input: Some(input),
        ..Filter::default()
    };
    let within = |names: &[&str]| Filter {
        within: Some(names.iter().map(|name| queue(name)).collect()),
        ..Filter::default()
    };
    let expected = [
        (within(&["elsewhere", "mainly"]), vec![waiting]),
        (within(&["else", "main"]), vec![running, done, letter]),
        (within(&[]), vec![]),
        (in_state(State::Waiting), vec![waiting]),
        (in_state(State::Running), vec![running]),
        (in_state(State::Parked), vec![]),
        (in_state(State::Completed), vec![done]),
        (in_state(State::Dead), vec![letter]),
        (in_state(State::Cancelled), vec![]),
        (of_reason(Reason::Panic), vec![letter]),
        (of_reason(Reason::Error), vec![]),
        (in_queue("elsewhere"), vec![waiting]),
        (in_queue("main"), vec![running, done, letter]),
        (of_kind, vec![waiting]),
        (on_input, vec![waiting]),
    ];
    for (filter, jobs) in expected {
        let page = subject.backend.jobs(filter.clone(), None, 10).await;
        let found: Vec<JobId> = page
            .expect("a page")
            .jobs
            .iter()
            .map(|job| job.id)
            .collect();
        assert_eq!(found, jobs, "{filter:?}");
    }
}

pub(super) async fn the_depth_counts_waiting_running_and_parked_jobs(subject: Subject) {
    assert_eq!(subject.backend.depth(100).await.expect("a result"), []);
    subject.enqueue_many(6).await;
    let urgent = |n: u32, run_at| NewJob {
        queue: queue("aside"),
        priority: priority(0),
        run_at,
        ..subject.work(&format!("aside {n}"))
    };
    let later = RunAt::After(LONG);
    let jobs = vec![urgent(0, RunAt::Now), urgent(1, later), urgent(2, later)];
    subject.enqueue(jobs).await;
    let claimed = subject.claim(3, LONG).await;
    subject.end(claimed[0].fence, Outcome::Park).await;
    subject.end(claimed[1].fence, dead(Reason::Error)).await;
    subject.wait_past(subject.now().await).await;
    let aged = |mut depth: Vec<QueueDepth>| {
        for one in &mut depth {
            assert_eq!(one.oldest_age > Duration::ZERO, one.backlog > 0, "{one:?}");
            one.oldest_age = Duration::ZERO;
        }
        depth
    };
    let depth = |queue_name, level, [backlog, scheduled, in_flight, parked]: [u64; 4]| QueueDepth {
        queue: queue(queue_name),
        priority: priority(level),
        backlog,
        oldest_age: Duration::ZERO,
        scheduled,
        in_flight,
        parked,
        retrying: 0,
        dead: u64::from(queue_name == "main"),
        blocked: 0,
        dependent: 0,
        oldest_blocked_age: Duration::ZERO,
        blocking_age: Duration::ZERO,
        contended_slots: 0,
    };
    let found = subject.backend.depth(100).await.expect("a result");
    let expected = [
        depth("aside", 0, [1, 2, 0, 0]),
        depth("main", 4, [3, 0, 1, 1]),
    ];
    assert_eq!(aged(found), expected);
    let found = subject.backend.depth(2).await.expect("a result");
    let expected = [
        depth("aside", 0, [1, 2, 0, 0]),
        depth("main", 4, [2, 0, 1, 1]),
    ];
    assert_eq!(aged(found), expected);
}

pub(super) async fn recent_jobs_have_their_times(subject: Subject) {
    let mut done = Vec::new();
    for n in 0..3 {
        subject.enqueue_one(&format!("job {n}")).await;
        let claimed = subject.attempt(Outcome::Completed(None)).await;
        done.push(claimed);
    }
    subject.dead_work("dead", Reason::Error).await;
    let recent = subject.backend.recent(2).await.expect("samples");
    let started: Vec<_> = recent.iter().map(|sample| sample.started_at).collect();
    let expected = [Some(done[2].claimed_at), Some(done[1].claimed_at)];
    assert_eq!(started, expected);
    for sample in recent {
        assert_eq!(sample.queue, queue("main"));
        assert_eq!(sample.kind, kind("work"));
        assert!(sample.created_at <= sample.run_at);
        assert!(Some(sample.finished_at) >= sample.started_at);
    }
}

fn took(job: &JobRow) -> Option<Duration> {
    let us = job.finished_at?.as_micros() - job.started_at?.as_micros();
    u64::try_from(us).ok().map(Duration::from_micros)
}

pub(super) async fn ended_jobs_are_counted_once_by_queue(subject: Subject) {
    let throughput = async |since, until, count_to| {
        let throughput = subject.backend.throughput(since, until, count_to).await;
        throughput.expect("a result")
    };
    // Waits until the clock advances, so that the periods are distinct.
    let next_period = async || {
        let at = subject.now().await;
        subject.wait_past(at).await;
        at
    };
    let before = next_period().await;
    let cancelled = subject.enqueue_one("cancelled").await;
    let response = subject.backend.cancel(cancelled).await.expect("a result");
    assert_eq!(response, Cancelled::Now);
    let mut ran = Duration::ZERO;
    for outcome in [
        Outcome::Completed(None),
        Outcome::Completed(None),
        dead(Reason::Error),
    ] {
        let id = subject.enqueue_one("main").await;
        let claimed = subject.claim_one().await;
        subject.wait_past(claimed.claimed_at).await;
        subject.end(claimed.fence, outcome).await;
        ran += took(&subject.job(id).await).expect("it ran");
    }
    // These jobs have not ended.
    subject.enqueue_one("retried").await;
    subject.attempt(super::retry(LONG)).await;
    subject.enqueue_one("waiting").await;
    let between = next_period().await;
    let aside_id = subject
        .enqueue_job(NewJob {
            queue: queue("aside"),
            ..subject.work("aside")
        })
        .await;
    subject.backend.cancel(aside_id).await.expect("a result");
    let after = next_period().await;
    let main = Throughput {
        queue: queue("main"),
        served: 3,
        ran,
        cancelled: 1,
    };
    let aside = Throughput {
        queue: queue("aside"),
        served: 0,
        ran: Duration::ZERO,
        cancelled: 1,
    };
    assert!(ran > Duration::ZERO);
    let both = [aside, main];
    assert_eq!(throughput(before, between, 9).await, both[1..]);
    assert_eq!(throughput(between, after, 9).await, both[..1]);
    assert_eq!(throughput(before, after, 9).await, both);
    assert_eq!(throughput(after, subject.now().await, 9).await, []);
    let bounded = throughput(before, between, 1).await;
    assert_eq!((bounded[0].served, bounded[0].cancelled), (2, 1));
}

pub(super) async fn holders_are_listed_with_the_number_of_their_jobs(subject: Subject) {
    let holders = async || subject.other.holders().await.expect("a result");
    assert_eq!(holders().await, []);
    subject.enqueue_many(4).await;
    let claim = async |name: &str, jobs| {
        let request = subject.request(jobs, LONG);
        let holder = Holder {
            worker: Worker::new(name).expect("a name"),
            ..request.holder.clone()
        };
        let claimed = subject.backend.claim(Claim { holder, ..request }).await;
        claimed.expect("claimed")
    };
    let mine = claim("b", 2).await;
    assert_eq!((mine.len(), claim("a", 1).await.len()), (2, 1));
    let names = |holders: Vec<(Worker, u64)>| {
        let holders = holders.into_iter();
        holders
            .map(|(worker, jobs)| (worker.to_string(), jobs))
            .collect::<Vec<_>>()
    };
    let expected = [("a".to_owned(), 1), ("b".to_owned(), 2)];
    assert_eq!(names(holders().await), expected);
    for claimed in mine {
        subject.end(claimed.fence, Outcome::Completed(None)).await;
    }
    assert_eq!(names(holders().await), expected[..1]);
}

pub(super) async fn retrying_jobs_are_counted_separately_and_can_run_now(subject: Subject) {
    let failed = subject.enqueue_one("failed").await;
    let claimed = subject.claim_one().await;
    assert!(!subject.backend.run_now(failed).await.expect("a result"));
    subject.end(claimed.fence, super::retry(LONG)).await;
    let later = NewJob {
        run_at: RunAt::After(LONG),
        ..subject.work("later")
    };
    let ids = [failed, later.id];
    subject.enqueue(vec![later]).await;
    for count_to in [1, 100] {
        let depth = &subject.backend.depth(count_to).await.expect("a result")[0];
        assert_eq!((depth.backlog, depth.scheduled, depth.retrying), (0, 1, 1));
    }
    let queues = vec![(queue("main"), claimed.priority)];
    assert_eq!(
        subject.backend.rewind(queues, 9).await.expect("a result"),
        0
    );
    for id in ids {
        assert!(subject.other.run_now(id).await.expect("a result"));
        let claimed = subject.claim_one().await;
        assert_eq!(claimed.fence.job, id);
        subject.end(claimed.fence, dead(Reason::Error)).await;
    }
    let depth = &subject.backend.depth(100).await.expect("a result")[0];
    assert_eq!((depth.unfinished(), depth.dead), (0, 2));
}

pub(super) async fn a_wait_does_not_include_earlier_attempts(subject: Subject) {
    subject.enqueue_one("a").await;
    let first = subject.claim_one().await;
    let ran_until = first.claimed_at.saturating_add(Duration::from_millis(20));
    // SQLite rounds the end of an attempt to milliseconds.
    subject
        .wait_past(ran_until.saturating_add(Duration::from_millis(2)))
        .await;
    subject.end(first.fence, Outcome::GiveBack).await;
    let age = subject.backend.depth(9).await.expect("a result")[0].oldest_age;
    assert!(age <= subject.now().await.since(ran_until));
    let second = subject.claim_one().await;
    assert!(second.waiting_since >= ran_until);
    subject.end(second.fence, Outcome::Completed(None)).await;
    let recent = subject.backend.recent(1).await.expect("samples");
    assert_eq!(recent[0].run_at, second.waiting_since);
}
