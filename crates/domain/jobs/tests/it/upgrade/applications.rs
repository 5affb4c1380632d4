//! Applications that use the SQL function `enqueue` while the database is migrated.

use sqlx::{Connection as _, PgConnection};
use stanchion_jobs::conformance::Subject;
use stanchion_jobs::{JobId, MIGRATIONS};
use stanchion_testkit::{Database, Postgres, assert_contains, eventually};

use super::{STEPS_OF_0_2, STEPS_OF_0_4, install, run_all};
use crate::databases;
use crate::worker::bench::LONG;

const ENQUEUE: &str =
    "SELECT id FROM stanchion_jobs.enqueue('copy', 'main', concurrency_key => 'a')";

async fn installed(steps: usize) -> Database {
    let database = Postgres::shared().await.empty_database().await;
    install(database.url(), steps).await;
    database
}

async fn connect(database: &Database) -> PgConnection {
    PgConnection::connect(database.url()).await.unwrap()
}

async fn execute(connection: &mut PgConnection, sql: &'static str) {
    sqlx::raw_sql(sql).execute(connection).await.unwrap();
}

/// Enqueues a job with a statement that the connection prepares once.
async fn enqueue(connection: &mut PgConnection) -> JobId {
    let id = sqlx::query_scalar(ENQUEUE).fetch_one(connection).await;
    JobId(id.unwrap())
}

async fn wait_for_waiting_sessions(database: &Database, sessions: u32) {
    let sql = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'";
    eventually("sessions wait for the table of jobs", LONG, || async {
        database.psql(sql).await == sessions.to_string()
    })
    .await;
}

/// Runs the step in a transaction of its own, so that the test decides when it commits.
async fn assert_converts_concurrent_enqueues(begin: &'static str) {
    let database = installed(STEPS_OF_0_4).await;
    let mut migration = connect(&database).await;
    let mut early = connect(&database).await;
    let mut waiting = connect(&database).await;
    let mut late = connect(&database).await;
    let mut ids = Vec::new();
    // After five calls, PostgreSQL keeps a generic plan.
    for _ in 0..6 {
        ids.push(enqueue(&mut waiting).await);
        ids.push(enqueue(&mut late).await);
    }
    for application in [&mut early, &mut waiting, &mut late] {
        execute(application, begin).await;
        execute(application, "SELECT 1").await;
    }

    // One transaction has enqueued before the step, and commits while the step waits for it.
    ids.push(enqueue(&mut early).await);
    execute(&mut migration, "BEGIN").await;
    let step = execute(&mut migration, MIGRATIONS.postgres[STEPS_OF_0_4].sql);
    tokio::join!(step, async {
        wait_for_waiting_sessions(&database, 1).await;
        ids.push(enqueue(&mut early).await);
        execute(&mut early, "COMMIT").await;
    });

    // Another has entered the old function, and waits for the step.
    let (id, ()) = tokio::join!(enqueue(&mut waiting), async {
        wait_for_waiting_sessions(&database, 1).await;
        execute(&mut migration, "COMMIT").await;
    });
    ids.push(id);
    ids.push(enqueue(&mut waiting).await);
    execute(&mut waiting, "COMMIT").await;
    for later in &MIGRATIONS.postgres[STEPS_OF_0_4 + 1..] {
        execute(&mut migration, later.sql).await;
    }

    // The third was open all along, and calls the function that it has cached.
    ids.push(enqueue(&mut late).await);
    execute(&mut late, "COMMIT").await;
    ids.push(enqueue(&mut late).await);

    let forms = "SELECT DISTINCT state, run_at = created_at, concurrency_since, renewed_at FROM stanchion_jobs.jobs";
    assert_eq!(database.psql(forms).await, "blocked|t||");
    let store = databases::open(database.url()).await;
    let job_store = stanchion_jobs::open(&store);
    job_store.sweep(99).await.unwrap();
    let subject = Subject::new(store, job_store.clone(), job_store);
    assert_eq!(run_all(&subject).await, ids);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn jobs_that_are_enqueued_during_the_migration_are_converted() {
    assert_converts_concurrent_enqueues("BEGIN").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn jobs_that_are_enqueued_during_the_migration_are_converted_at_repeatable_read() {
    assert_converts_concurrent_enqueues("BEGIN ISOLATION LEVEL REPEATABLE READ").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_migration_keeps_the_grants_on_enqueue() {
    for steps in [STEPS_OF_0_2, STEPS_OF_0_4] {
        let database = installed(steps).await;
        let shop = format!("\"Shop {}\"", database.name());
        let other = format!("other_{}", database.name());
        let setup = format!(
            "CREATE ROLE {shop}; CREATE ROLE {other};
            GRANT USAGE ON SCHEMA stanchion_jobs TO {shop}, {other};
            GRANT EXECUTE ON FUNCTION stanchion_jobs.enqueue TO {shop} WITH GRANT OPTION;
            ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO {other}"
        );
        database.psql(&setup).await;
        let grants = "SELECT proacl FROM pg_proc WHERE oid = 'stanchion_jobs.enqueue'::regproc";
        let before = database.psql(grants).await;

        databases::migrate(database.url().to_owned()).await;
        assert_eq!(database.psql(grants).await, before);
        let orders =
            format!("SET ROLE {shop}; SELECT stanchion_jobs.enqueue('a', 'b', '{{}}'); {ENQUEUE}");
        database.psql(&orders).await;
        let jobs =
            "SELECT count(*) FROM stanchion_jobs.jobs WHERE starts_with(producer, 'role:Shop')";
        assert_eq!(database.psql(jobs).await, "2");
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn objects_that_use_a_dropped_function_stop_the_migration_and_are_named() {
    let database = installed(STEPS_OF_0_4).await;
    let setup = format!(
        "CREATE VIEW public.copies AS {ENQUEUE};
        CREATE VIEW public.receipts AS SELECT * FROM stanchion_jobs.enqueue_0_2('a', 'b');
        CREATE FUNCTION public.remind() RETURNS uuid BEGIN ATOMIC SELECT id FROM stanchion_jobs.enqueue_0_2('a', 'b'); END;
        SELECT FROM public.copies"
    );
    database.psql(&setup).await;
    let state = "SELECT state, run_at, (SELECT count(*) FROM stanchion_jobs.migrations) FROM stanchion_jobs.jobs";
    let before = database.psql(state).await;

    let store = databases::open(database.url()).await;
    let error = store.migrate(&databases::MIGRATIONS).await.unwrap_err();
    assert_contains(
        &error.to_string(),
        "used by function public.remind(), view public.receipts: drop these objects, migrate, and create them again",
    );
    assert_eq!(database.psql(state).await, before);

    let remedy = "DROP VIEW public.receipts; DROP FUNCTION public.remind";
    database.psql(remedy).await;
    store.migrate(&databases::MIGRATIONS).await.unwrap();
    database.psql("SELECT FROM public.copies").await;
    let states = database.psql("SELECT state FROM stanchion_jobs.jobs").await;
    assert_eq!(states, "blocked\nblocked");
}
