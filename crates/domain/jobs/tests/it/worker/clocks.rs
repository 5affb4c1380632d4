//! A clock of the database that was ahead and is corrected.

use std::time::Duration;

use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{Concurrency, JobId, Outcome, Rate, RunAt, Schedule, State};
use stanchion_kernel::{Clock, Entropy, Timestamp};
use stanchion_store::Store;
use stanchion_testkit::eventually;

use super::alone::{claim, holder, settle};
use super::bench::{
    LONG, Work, all_become, becomes, config, enqueue, enqueue_several, enqueue_with, handlers,
    nothing, queue, row, rows, runner, spawn, works,
};
use crate::databases;

const DAY: Duration = Duration::from_hours(24);

/// Opens the SQLite file of `subject` with another clock.
async fn with_clock(subject: &Subject, clock: Clock) -> Subject {
    let store = Store::open(subject.store.config().clone(), clock, Entropy::system());
    let store = store.await.unwrap();
    store.ready().await.unwrap();
    let backend = stanchion_jobs::open(&store);
    Subject::new(store, backend.clone(), backend)
}

/// Creates a job of a dead worker, a returned one, a new one, and two of one key, in a queue with a
/// rate. The second result is a job for next week.
async fn fill(subject: &Subject) -> (Vec<JobId>, JobId) {
    let rate = Rate::new(100, Duration::from_secs(1), 2).unwrap();
    assert!(subject.backend.put_rate(queue("main"), rate).await.unwrap());
    let mut ids = enqueue_several(subject, 3).await;
    for what in ["admitted", "blocked"] {
        ids.push(
            enqueue_with(subject, what, |job| {
                job.concurrency = Concurrency::new("a", 1).ok();
            })
            .await,
        );
    }
    let request = claim(holder(subject, Duration::from_millis(100)), 2);
    let fence = subject.backend.claim(request).await.unwrap()[0].fence;
    let after = Duration::from_secs(1);
    settle(&*subject.backend, fence, Outcome::Snooze { after }).await;
    let later = enqueue_with(subject, "later", |job| job.run_at = RunAt::After(7 * DAY));
    (ids, later.await)
}

async fn assert_continues(subject: &Subject, (ids, later): (Vec<JobId>, JobId)) {
    let before = row(subject, later).await;
    let worker = works(subject, nothing);
    all_become(subject, &ids, State::Completed).await;
    assert_eq!(row(subject, later).await, before);
    worker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_continue_after_the_clock_was_ahead_on_sqlite() {
    let (subject, _file) = databases::sqlite().await;
    let (clock, _hand) = Clock::manual(Clock::system().now().saturating_add(DAY));
    let ids = fill(&with_clock(&subject, clock).await).await;
    assert_continues(&subject, ids).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn jobs_continue_after_the_clock_was_ahead_on_postgres() {
    let (subject, database) = databases::postgres().await;
    let ids = fill(&subject).await;
    let ahead = r#"
        UPDATE stanchion_jobs.jobs
        SET created_at = created_at + lead, run_at = run_at + lead, started_at = started_at + lead,
            concurrency_since = concurrency_since + lead,
            leased_until = leased_until + lead, renewed_at = renewed_at + lead,
            attempts = jsonb_set(attempts, '{0,ended_at}', '"2999-01-01T00:00:00Z"')
        FROM (VALUES (interval '1 day')) AS clock (lead);
        UPDATE stanchion_jobs.rates SET full_at_us = full_at_us + 86400000000"#;
    database.psql(ahead).await;
    assert_continues(&subject, ids).await;
}

/// Creates a job of a dead worker. `server` prolongs its expired lease.
async fn prolonged(subject: &Subject, server: &Subject) -> JobId {
    let id = enqueue(subject, "a").await;
    let request = claim(holder(subject, Duration::from_millis(100)), 1);
    subject.backend.claim(request).await.unwrap();
    eventually("the lease is prolonged", LONG, || async {
        server.backend.prolong(LONG, 1).await.unwrap() == 1
    })
    .await;
    id
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lease_ends_that_was_prolonged_while_the_clock_was_ahead_on_sqlite() {
    let (subject, _file) = databases::sqlite().await;
    let (clock, _hand) = Clock::manual(Clock::system().now().saturating_add(DAY));
    let id = prolonged(&subject, &with_clock(&subject, clock).await).await;
    let worker = works(&subject, nothing);
    becomes(&subject, id, State::Completed).await;
    worker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_lease_ends_that_was_prolonged_while_the_clock_was_ahead_on_postgres() {
    let (subject, database) = databases::postgres().await;
    let id = prolonged(&subject, &subject).await;
    // Moves only the times that were written after the first expiry.
    let ahead = "
        UPDATE stanchion_jobs.jobs
        SET leased_until = leased_until + lead,
            renewed_at = CASE WHEN renewed_at >= started_at + interval '100 ms' THEN renewed_at + lead ELSE renewed_at END
        FROM (VALUES (interval '1 day')) AS clock (lead)";
    database.psql(ahead).await;
    let worker = works(&subject, nothing);
    becomes(&subject, id, State::Completed).await;
    worker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_schedule_continues_after_the_clock_was_ahead() {
    let (subject, _file) = databases::sqlite().await;
    let start = Timestamp::default().saturating_add(10_000 * DAY);
    let (clock, hand) = Clock::manual(start.saturating_add(10_000 * DAY));
    let subject = with_clock(&subject, clock).await;
    let schedule = Schedule::new::<Work>("often", "* * * * *", &"tick".to_owned());
    let runner = runner(
        subject.backend.clone(),
        handlers::<Work>(nothing),
        config("clock"),
    );
    let worker = spawn(runner.with_schedules(vec![schedule.unwrap()]));
    for days in [20_000, 5_000] {
        let before = start.saturating_add(days * DAY);
        eventually("the schedule fires", LONG, || async {
            hand.advance(Duration::from_mins(1));
            let jobs = rows::<Work>(&subject).await;
            jobs.iter().any(|job| job.created_at < before)
        })
        .await;
        hand.step_wall(start);
    }
    worker.stop().await;
}
