//! A job that the database rejects does not stop the rescue of the others.

use std::time::Duration;

use stanchion_jobs::backend::RescueRules;
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{Args, JobId, Kind, NewJob, State};
use stanchion_store::TxKind;
use stanchion_store::postgres::query;
use stanchion_testkit::eventually;

use crate::databases;
use crate::worker::alone::{AT_ONCE, claim, holder};
use crate::worker::bench::queue;

const TEST_TIMEOUT: Duration = Duration::from_secs(20);

/// Claims a job of each kind with leases that expire at once. `reject` makes the database reject
/// the return of `bad` jobs, until its result is dropped.
async fn other_jobs_are_rescued<G>(subject: Subject, reject: impl AsyncFnOnce() -> G) {
    let jobs = ["bad", "good", "bad", "good"].map(|kind| {
        let id = JobId(subject.ids.next());
        let args = Args::of(&kind).unwrap();
        NewJob::new(id, Kind::new(kind).unwrap(), queue("main"), args)
    });
    subject.backend.enqueue(jobs.to_vec()).await.unwrap();
    for _ in &jobs {
        let claims = || async {
            let claimed = subject.backend.claim(claim(holder(&subject, AT_ONCE), 1));
            claimed.await.unwrap().len() == 1
        };
        eventually("a job is claimed", TEST_TIMEOUT, claims).await;
    }
    let _guard = reject().await;
    // The first search finds both bad jobs, and a later one only the good ones.
    let are_back = || async {
        let rescued = subject.backend.rescue(RescueRules::default(), 2);
        rescued.await.unwrap();
        let mut waiting = 0;
        for job in &jobs {
            let row = subject.backend.job(job.id).await.unwrap().unwrap();
            assert!(row.state == State::Running || row.kind.as_str() == "good");
            waiting += usize::from(row.state == State::Waiting);
        }
        waiting == 2
    };
    eventually("the good jobs wait again", TEST_TIMEOUT, are_back).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rejected_job_does_not_stop_the_rescue_of_others_on_sqlite() {
    let (subject, database) = databases::sqlite().await;
    let reject = async || {
        let trigger = "CREATE TRIGGER reject BEFORE UPDATE ON stanchion_jobs_jobs
            WHEN new.kind = 'bad' AND new.state = 'waiting' BEGIN SELECT RAISE(ABORT, 'rejected'); END";
        database.execute(trigger);
    };
    other_jobs_are_rescued(subject, reject).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_rejected_job_does_not_stop_the_rescue_of_others_on_postgres() {
    let (subject, database) = databases::postgres().await;
    let reject = async || {
        let constraint = "ALTER TABLE stanchion_jobs.jobs ADD CHECK (kind <> 'bad' OR state <> 'waiting') NOT VALID";
        database.psql(constraint).await;
    };
    other_jobs_are_rescued(subject, reject).await;
}

/// Another client has locked the records of the inputs, on which the workers of the `bad` jobs may
/// have crashed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_locked_row_does_not_stop_the_rescue_of_others_on_postgres() {
    let (subject, _database) = databases::postgres().await;
    let store = subject.store.clone();
    let lock = async || {
        let mut tx = store.begin().await.unwrap();
        let TxKind::Postgres(client) = tx.kind() else {
            panic!("PostgreSQL")
        };
        let insert = "INSERT INTO stanchion_jobs.suspects
            SELECT DISTINCT input, 1, now() FROM stanchion_jobs.jobs WHERE kind = 'bad'";
        let locked = query(insert).execute(client).await.unwrap();
        assert_eq!(locked, 2);
        tx
    };
    other_jobs_are_rescued(subject, lock).await;
}
