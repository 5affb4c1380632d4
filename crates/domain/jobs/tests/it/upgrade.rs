//! Concurrency keys beside release 0.2, which does not know them.

use std::time::Duration;

use stanchion_jobs::backend::admit_offline;
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{Concurrency, MIGRATIONS, RunAt};
use stanchion_store::Migrations;
use stanchion_testkit::Postgres;

use crate::databases;
use crate::worker::alone::{claim, holder};
use crate::worker::bench::{enqueue_with, queue, row};

/// Ends the first of two jobs with `delete`, which knows nothing of keys.
async fn assert_admits_the_successor(subject: Subject, delete: impl AsyncFnOnce()) {
    let mut ids = Vec::new();
    for what in ["first", "second"] {
        ids.push(
            enqueue_with(&subject, what, |job| {
                job.concurrency = Concurrency::new("a", 1).ok();
            })
            .await,
        );
    }
    let claim = async || {
        let request = claim(holder(&subject, Duration::from_mins(9)), 9);
        let claimed = subject.backend.claim(request).await.unwrap();
        claimed.iter().map(|job| job.fence.job).collect::<Vec<_>>()
    };
    assert_eq!(claim().await, ids[..1]);
    delete().await;
    subject.backend.sweep(9).await.unwrap();
    assert_eq!(claim().await, ids[1..]);
}

#[tokio::test]
async fn sweeps_reach_every_wait_list_that_an_old_server_has_left_on_sqlite() {
    let (subject, file) = databases::sqlite().await;
    for name in ["a", "b"] {
        for key in ["1", "1", "2", "2", "3", "3"] {
            enqueue_with(&subject, "copy", |job| {
                job.queue = queue(name);
                job.concurrency = Concurrency::new(key, 1).ok();
            })
            .await;
        }
    }
    file.execute("DELETE FROM stanchion_jobs_jobs WHERE run_at_us = concurrency_since_us AND concurrency_key <> '1'");
    for _ in 0..3 {
        subject.backend.sweep(2).await.unwrap();
    }
    let depths = subject.backend.depth(9).await.unwrap();
    let counts: Vec<_> = depths
        .iter()
        .map(|depth| (depth.backlog, depth.blocked))
        .collect();
    assert_eq!(counts, [(3, 1), (3, 1)]);
}

#[tokio::test]
async fn a_job_that_an_old_server_ends_frees_its_slot_on_sqlite() {
    let (subject, file) = databases::sqlite().await;
    let delete = async || file.execute("DELETE FROM stanchion_jobs_jobs WHERE state = 'running'");
    assert_admits_the_successor(subject, delete).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_job_that_an_old_server_ends_frees_its_slot_on_postgres() {
    let (subject, database) = databases::postgres().await;
    let delete = async || {
        database
            .psql("DELETE FROM stanchion_jobs.jobs WHERE state = 'running'")
            .await;
    };
    assert_admits_the_successor(subject, delete).await;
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

/// Enqueues two jobs of one key and a delayed one. `restore` drops their keys and repeats the last migration.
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
            "UPDATE stanchion_jobs_jobs SET concurrency_key = NULL, concurrency_since_us = NULL",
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
        let migration = MIGRATIONS.postgres[6].sql;
        database.psql(&format!("UPDATE stanchion_jobs.jobs SET concurrency_key = NULL, concurrency_since = NULL; {migration}")).await;
    };
    assert_become_plain_jobs(subject, restore).await;
}

#[tokio::test]
async fn a_wait_list_that_an_old_server_has_left_is_admitted_in_a_backup() {
    let (subject, file) = databases::sqlite().await;
    let mut ids = Vec::new();
    for what in ["first", "second"] {
        ids.push(
            enqueue_with(&subject, what, |job| {
                job.concurrency = Concurrency::new("a", 1).ok();
            })
            .await,
        );
    }
    file.execute("DELETE FROM stanchion_jobs_jobs WHERE run_at_us = concurrency_since_us");
    admit_offline(&file.connect(), subject.backend.now().await.unwrap()).unwrap();
    assert!(!row(&subject, ids[1]).await.blocked);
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
