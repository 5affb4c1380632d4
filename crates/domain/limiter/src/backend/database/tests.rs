//! Indexes that serve the statements about buckets.

use stanchion_store::Backend;
use stanchion_store::postgres::{query, query_scalar};
use stanchion_store::query::{for_postgres, for_sqlite};
use stanchion_testkit::SqliteFile;
use stanchion_testkit::{Plan, Postgres as Server};

use super::{postgres, sqlite};
use crate::registry::tests::migrated;
use crate::registry::usage::SCAN;

const FILL_SQLITE: &str = "
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < 20000)
INSERT INTO stanchion_limiter_buckets SELECT CAST('limit:' || n AS BLOB), zeroblob(40), n, n FROM numbers;
ANALYZE;
";
const FILL_POSTGRES: &str = "
INSERT INTO stanchion_limiter.buckets
SELECT convert_to('limit:' || n, 'UTF8'), decode(repeat('00', 40), 'hex'), now() + n * interval '1 second', now()
FROM generate_series(1, 20000) AS n;
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_statement_about_buckets_is_served_by_an_index_on_sqlite() {
    let file = SqliteFile::temporary();
    migrated(&file.url()).await;
    file.execute(FILL_SQLITE);
    for (sql, index) in [
        (sqlite::LOAD, "PRIMARY KEY"),
        (for_sqlite(SCAN), "PRIMARY KEY"),
        (sqlite::PRUNE, "stanchion_limiter_buckets_full_at"),
    ] {
        let plan = file.plan(sql);
        assert!(plan.contains(index) && !plan.contains("SCAN"), "{plan}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn every_statement_about_buckets_is_served_by_an_index_on_postgres() {
    let database = Server::shared().await.empty_database().await;
    migrated(database.url()).await;
    database.psql(FILL_POSTGRES).await;
    database.psql("VACUUM ANALYZE").await;
    for (sql, index) in [
        (postgres::LOAD, "buckets_pkey"),
        (postgres::READ, "buckets_pkey"),
        (for_postgres(SCAN), "buckets_pkey"),
        (postgres::UPDATE, "buckets_pkey"),
        (postgres::INSERT, "buckets_pkey"),
        (postgres::PRUNE, "buckets_full_at"),
    ] {
        let plan = database.plan(sql, Plan::Generic).await;
        assert!(plan.contains(index), "{sql}\n{plan}");
        assert!(!plan.contains("Seq Scan"), "{sql}\n{plan}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_server_that_stops_in_a_transaction_keeps_its_locks_for_a_second_on_postgres() {
    let database = Server::shared().await.empty_database().await;
    let store = migrated(database.url()).await;
    let Backend::Postgres(pool) = store.backend() else {
        panic!("PostgreSQL")
    };
    let mut transaction = pool.begin().await.unwrap();
    let load = query(postgres::LOAD).bind(vec![b"limit:new".as_slice()]);
    load.fetch_all(&mut transaction).await.unwrap();
    for (setting, value) in [
        ("lock_timeout", "250ms"),
        ("idle_in_transaction_session_timeout", "1s"),
    ] {
        let shown = query_scalar("SELECT current_setting($1)").bind(setting);
        let shown: String = shown.fetch_one(&mut transaction).await.unwrap();
        assert_eq!(shown, value, "{setting}");
    }
}
