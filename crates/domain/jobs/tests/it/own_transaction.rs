//! Jobs in a transaction from the application's own sqlx pool.

use std::time::Duration;

use sqlx::PgPool;
use stanchion_jobs::backend::{Claim, Holder, Quota};
use stanchion_jobs::{
    CancellationToken, Context, Enqueued, Failure, Handlers, Job, JobId, Jobs, JobsError, LeaseId,
    Priority, QueueName, State, UniqueScope, Uuid, Worker,
};
use stanchion_testkit::{Database, assert_matches, eventually};

use crate::databases;

/// Grants a credit to a user, who has at most one such job.
struct Credit;

impl Job for Credit {
    const KIND: &'static str = "credit";
    type Args = i32;

    fn queue() -> &'static str {
        "credits"
    }

    fn unique(user: &i32) -> Option<(Vec<u8>, UniqueScope)> {
        Some((user.to_be_bytes().to_vec(), UniqueScope::Unfinished))
    }
}

/// An empty queue, and the pool of an application with a table of users.
async fn application() -> (Jobs, PgPool, Database) {
    let (_, database) = databases::postgres().await;
    let jobs = Jobs::builder().connect(database.url()).await.unwrap();
    let pool = PgPool::connect(database.url()).await.unwrap();
    let create = sqlx::query("CREATE TABLE users (id integer, credit integer DEFAULT 0)");
    create.execute(&pool).await.unwrap();
    (jobs, pool, database)
}

async fn sign_up(jobs: &Jobs, tx: &mut sqlx::PgTransaction<'_>, user: i32) -> Enqueued {
    let enqueued = jobs.enqueue::<Credit>(Some(tx), &user).await.unwrap();
    let insert = sqlx::query("INSERT INTO users (id) VALUES ($1)").bind(user);
    insert.execute(&mut **tx).await.unwrap();
    enqueued
}

async fn credits(pool: &PgPool) -> Vec<i32> {
    let credits = sqlx::query_scalar("SELECT credit FROM users").fetch_all(pool);
    credits.await.unwrap()
}

async fn is_missing(jobs: &Jobs, id: JobId) -> bool {
    matches!(jobs.get(id).await, Err(JobsError::NoJob(_)))
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_worker_runs_the_job_after_the_commit_and_its_effect_happens_once() {
    let (jobs, pool, _database) = application().await;
    let own = pool.clone();
    let handlers = Handlers::new().with::<Credit>(move |user: i32, context: Context| {
        let pool = own.clone();
        async move {
            let mut tx = pool.begin().await?;
            context.hold(&mut tx).await?;
            let grant = sqlx::query("UPDATE users SET credit = credit + 5 WHERE id = $1");
            grant.bind(user).execute(&mut *tx).await?;
            context.complete(&mut tx).await?;
            if context.attempt() == 1 {
                tx.rollback().await?;
                return Err(Failure::Snooze(Duration::ZERO));
            }
            Ok(tx.commit().await?)
        }
    });
    let stop = CancellationToken::new();
    let runner = jobs.runner(handlers.unwrap()).unwrap();
    let runner = runner.configure(|config| config.poll = Duration::from_millis(20));
    let worker = tokio::spawn(runner.unwrap().run(stop.clone()));

    let mut tx = pool.begin().await.unwrap();
    let id = sign_up(&jobs, &mut tx, 7).await.id();
    assert!(is_missing(&jobs, id).await);
    tx.commit().await.unwrap();
    let is_completed = || async { jobs.get(id).await.unwrap().state == State::Completed };
    eventually("the job completes", Duration::from_secs(60), is_completed).await;
    assert_eq!(credits(&pool).await, [5]);
    stop.cancel();
    worker.await.unwrap().unwrap();
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_rollback_of_the_application_undoes_the_job_and_frees_its_key() {
    let (jobs, pool, _database) = application().await;
    let mut tx = pool.begin().await.unwrap();
    let id = sign_up(&jobs, &mut tx, 7).await.id();
    tx.rollback().await.unwrap();
    assert!(is_missing(&jobs, id).await);
    assert!(credits(&pool).await.is_empty());
    let again = jobs.enqueue::<Credit>(None, &7).await.unwrap();
    assert_matches!(again, Enqueued::New(_));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_duplicate_leaves_the_transaction_usable() {
    let (jobs, pool, _database) = application().await;
    let of = jobs.enqueue::<Credit>(None, &7).await.unwrap().id();
    let mut tx = pool.begin().await.unwrap();
    assert_eq!(sign_up(&jobs, &mut tx, 7).await, Enqueued::Duplicate { of });
    tx.commit().await.unwrap();
    assert_eq!(credits(&pool).await, [0]);
}

/// Copies the current state of a user to another system.
struct SyncUser;

impl Job for SyncUser {
    const KIND: &'static str = "sync";
    type Args = i32;

    fn queue() -> &'static str {
        "syncs"
    }

    fn unique(user: &i32) -> Option<(Vec<u8>, UniqueScope)> {
        Some((user.to_string().into(), UniqueScope::Unstarted))
    }
}

#[derive(Clone, Copy, Debug)]
enum Api {
    Rust,
    Sql,
}

/// Opens a transaction that enqueues two duplicates of the job `of`.
async fn duplicates(
    jobs: &Jobs,
    pool: &PgPool,
    api: Api,
    of: JobId,
) -> sqlx::PgTransaction<'static> {
    let mut tx = pool.begin().await.unwrap();
    for _ in 0..2 {
        match api {
            Api::Rust => {
                let enqueued = jobs.enqueue::<SyncUser>(Some(&mut tx), &7).await;
                assert_eq!(enqueued.unwrap(), Enqueued::Duplicate { of });
            }
            Api::Sql => {
                let sql = "SELECT * FROM stanchion_jobs.enqueue('sync', 'syncs', '7', unique_key => '7', unique_scope => 'unstarted')";
                let row: (Uuid, bool) = sqlx::query_as(sql).fetch_one(&mut *tx).await.unwrap();
                assert_eq!(row, (of.0, true));
            }
        }
    }
    tx
}

/// Starts the due jobs, and returns their number.
async fn start_syncs(jobs: &Jobs) -> usize {
    let claim = Claim {
        quotas: vec![Quota {
            queue: QueueName::new("syncs").unwrap(),
            priority: Priority::NORMAL,
            jobs: 10,
        }],
        holder: Holder {
            worker: Worker::new("test").unwrap(),
            lease: LeaseId(Uuid::from_u128(1)),
            lease_for: Duration::from_mins(10),
        },
        starts: true,
        max_jobs: 10,
    };
    jobs.job_store().claim(claim).await.unwrap().len()
}

/// Counts the waiting jobs and the unique keys that are taken.
async fn waiting_and_keys(pool: &PgPool) -> (i64, i64) {
    let sql = "SELECT count(*), (SELECT count(*) FROM stanchion_jobs.uniques) FROM stanchion_jobs.jobs WHERE state = 'waiting'";
    sqlx::query_as(sql).fetch_one(pool).await.unwrap()
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_job_starts_after_the_commit_of_an_unstarted_duplicate() {
    for api in [Api::Rust, Api::Sql] {
        let (jobs, pool, _database) = application().await;
        let first = jobs.enqueue::<SyncUser>(None, &7).await.unwrap().id();
        let tx = duplicates(&jobs, &pool, api, first).await;
        assert_eq!(start_syncs(&jobs).await, 1, "the transaction stalls no job");
        tx.commit().await.unwrap();
        assert_eq!(waiting_and_keys(&pool).await, (1, 0), "{api:?}");
        let starts = || async { start_syncs(&jobs).await == 1 };
        eventually("another job starts", Duration::from_secs(60), starts).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_job_that_still_waits_at_the_commit_stays_the_only_one() {
    for api in [Api::Rust, Api::Sql] {
        let (jobs, pool, _database) = application().await;
        let first = jobs.enqueue::<SyncUser>(None, &7).await.unwrap().id();
        let mut slow = duplicates(&jobs, &pool, api, first).await;
        let fast = duplicates(&jobs, &pool, api, first).await;
        // This runs the triggers, like a commit that is not visible yet.
        let committing = sqlx::query("SET CONSTRAINTS ALL IMMEDIATE");
        committing.execute(&mut *slow).await.unwrap();
        fast.commit().await.unwrap();
        assert_eq!(start_syncs(&jobs).await, 0, "{api:?}");
        slow.commit().await.unwrap();
        assert_eq!(waiting_and_keys(&pool).await, (1, 1), "{api:?}");
        assert_eq!(start_syncs(&jobs).await, 1, "{api:?}");
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_sweep_admits_jobs_whatever_the_default_isolation_level_is() {
    let (_, database) = databases::postgres().await;
    let name = database.name();
    let setup = format!(
        "ALTER DATABASE {name} SET default_transaction_isolation = 'repeatable read';
        SELECT stanchion_jobs.enqueue('a', 'b', concurrency_key => 'c')"
    );
    database.psql(&setup).await;
    let job_store = stanchion_jobs::open(&databases::open(database.url()).await);
    job_store.sweep(9).await.unwrap();
    let admitted = "SELECT state = 'waiting' AND run_at <= now() FROM stanchion_jobs.jobs";
    assert_eq!(database.psql(admitted).await, "t");
}
