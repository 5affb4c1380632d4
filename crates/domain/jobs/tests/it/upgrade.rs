//! Migrations, and the rows that a rollback to release 0.2 has left of jobs with concurrency keys.

use std::time::Duration;

use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{Concurrency, MIGRATIONS, RunAt};
use stanchion_store::Migrations;
use stanchion_testkit::Postgres;

use crate::databases;
use crate::worker::bench::{enqueue_with, queue};

/// Enqueues jobs whose concurrency keys say what an old release then does to them. `roll_back` ends
/// the jobs that have the slots of `all` and `delayed`, and one of those of `some`.
async fn assert_free_slots_are_filled(subject: Subject, roll_back: impl AsyncFnOnce()) {
    let tomorrow = RunAt::After(Duration::from_hours(24));
    for (name, key, max, run_at) in [
        ("a", "all", 2, &[RunAt::Now; 5][..]),
        ("b", "some", 2, &[RunAt::Now; 4]),
        ("c", "none", 2, &[RunAt::Now; 3]),
        ("d", "delayed", 1, &[RunAt::Now, tomorrow]),
    ] {
        for run_at in run_at {
            enqueue_with(&subject, "copy", |job| {
                job.queue = queue(name);
                job.run_at = *run_at;
                job.concurrency = Concurrency::new(key, max).ok();
            })
            .await;
        }
    }
    let counts = async || {
        let depths = subject.backend.depth(9).await.unwrap();
        let counts = depths.iter().map(|depth| (depth.backlog, depth.blocked));
        counts.collect::<Vec<_>>()
    };
    roll_back().await;
    assert_eq!(subject.backend.sweep(9).await.unwrap(), 0);
    assert_eq!(counts().await, [(0, 3), (1, 2), (2, 1), (0, 0)]);

    subject.store.migrate(&databases::MIGRATIONS).await.unwrap();
    assert_eq!(subject.backend.sweep(9).await.unwrap(), 3);
    assert_eq!(counts().await, [(2, 1), (2, 1), (2, 1), (0, 0)]);
}

#[tokio::test]
async fn a_migration_fills_the_slots_that_a_rollback_has_left_free_on_sqlite() {
    let (subject, file) = databases::sqlite().await;
    let roll_back = async || {
        file.execute(
            "DELETE FROM stanchion_jobs_jobs
            WHERE run_at_us = concurrency_since_us AND concurrency_key IN ('all', 'delayed') OR id = (
                SELECT id FROM stanchion_jobs_jobs WHERE concurrency_key = 'some' ORDER BY run_at_us LIMIT 1
            );
            DELETE FROM stanchion_jobs_migrations WHERE version = 8",
        );
    };
    assert_free_slots_are_filled(subject, roll_back).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_migration_fills_the_slots_that_a_rollback_has_left_free_on_postgres() {
    let (subject, database) = databases::postgres().await;
    let roll_back = async || {
        // The rows come from SQLite, where no trigger admits the next job.
        let sql = "ALTER TABLE stanchion_jobs.jobs DISABLE TRIGGER pass_on_places;
            DELETE FROM stanchion_jobs.jobs
            WHERE run_at = concurrency_since AND concurrency_key IN ('all', 'delayed') OR id = (
                SELECT id FROM stanchion_jobs.jobs WHERE concurrency_key = 'some' ORDER BY run_at LIMIT 1
            );
            DELETE FROM stanchion_jobs.migrations WHERE version = 8";
        database.psql(sql).await;
    };
    assert_free_slots_are_filled(subject, roll_back).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_migration_keeps_the_grants_on_enqueue_and_what_depends_on_it() {
    let database = Postgres::shared().await.empty_database().await;
    let store = databases::open(database.url()).await;
    let released = Migrations {
        postgres: &MIGRATIONS.postgres[..1],
        ..MIGRATIONS
    };
    store
        .migrate(&[stanchion_store::MIGRATIONS, released])
        .await
        .unwrap();
    let shop = format!("\"Shop {}\"", database.name());
    let other = format!("other_{}", database.name());
    let setup = format!(
        "CREATE ROLE {shop}; CREATE ROLE {other};
        GRANT USAGE ON SCHEMA stanchion_jobs TO {shop}, {other};
        GRANT EXECUTE ON FUNCTION stanchion_jobs.enqueue TO {shop} WITH GRANT OPTION;
        CREATE FUNCTION public.receipt() RETURNS boolean BEGIN ATOMIC SELECT duplicate FROM stanchion_jobs.enqueue('a', 'b'); END;
        ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO {other}"
    );
    database.psql(&setup).await;
    let grants = "SELECT proacl FROM pg_proc WHERE oid = 'stanchion_jobs.enqueue'::regproc";
    let before = database.psql(grants).await;

    store.migrate(&databases::MIGRATIONS).await.unwrap();
    assert_eq!(database.psql(grants).await, before);
    let orders = format!(
        "SET ROLE {shop};
        SELECT stanchion_jobs.enqueue('a', 'b', '{{}}'), stanchion_jobs.enqueue('a', 'b', concurrency_key => 'c'), public.receipt()"
    );
    database.psql(&orders).await;
    let jobs = database
        .psql("SELECT count(*) FROM stanchion_jobs.jobs WHERE starts_with(producer, 'role:Shop')")
        .await;
    assert_eq!(jobs.trim(), "3");
}

/// Enqueues two jobs of one key and a delayed one. `restore` leaves them as a restore by 0.2
/// left the jobs of 0.3, and repeats the migration that repairs them.
async fn assert_become_plain_jobs(subject: Subject, restore: impl AsyncFnOnce()) {
    for run_at in [
        RunAt::Now,
        RunAt::Now,
        RunAt::After(Duration::from_hours(1)),
    ] {
        enqueue_with(&subject, "copy", |job| {
            job.run_at = run_at;
            job.concurrency = Concurrency::new("a", 1).ok();
        })
        .await;
    }
    restore().await;
    let depth = subject.backend.depth(9).await.unwrap().remove(0);
    assert_eq!((depth.backlog, depth.scheduled), (2, 1));
}

#[tokio::test]
async fn jobs_whose_keys_an_old_restore_has_dropped_run_in_time_on_sqlite() {
    let (subject, file) = databases::sqlite().await;
    let restore = async || {
        file.execute(
            "UPDATE stanchion_jobs_jobs
            SET renewed_at_us = concurrency_since_us, concurrency_key = NULL, concurrency_since_us = NULL",
        );
        file.execute(MIGRATIONS.sqlite[6].sql);
    };
    assert_become_plain_jobs(subject, restore).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn jobs_whose_keys_an_old_restore_has_dropped_run_in_time_on_postgres() {
    let (subject, database) = databases::postgres().await;
    let restore = async || {
        let drop_keys = "UPDATE stanchion_jobs.jobs
            SET renewed_at = concurrency_since, concurrency_key = NULL, concurrency_since = NULL";
        database.psql(drop_keys).await;
        database.psql(MIGRATIONS.postgres[6].sql).await;
    };
    assert_become_plain_jobs(subject, restore).await;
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
    let admitted = "SELECT run_at <= now() FROM stanchion_jobs.jobs";
    assert_eq!(database.psql(admitted).await, "t");
}
