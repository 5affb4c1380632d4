//! Indexes that serve the statements about limits.

use stanchion_store::Store;
use stanchion_store::query::{for_postgres, for_sqlite};
use stanchion_testkit::SqliteFile;
use stanchion_testkit::{Plan, Postgres as Server};

use super::change::{DELETE, DELETE_OVERRIDE, NEXT_VERSION, VERSION};
use super::overrides::FIND_OVERRIDE;
use super::{FIND, MIGRATIONS};

const FILL_SQLITE: &str = "
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < 1000)
INSERT INTO stanchion_limiter_limits SELECT 'limit-' || n, 1, 1000000, 1, 'deny', NULL, 0, 1, n, 0, 'auto', NULL, 0, NULL, NULL, NULL, NULL
FROM numbers;
INSERT INTO stanchion_limiter_histories SELECT name, '0 0' FROM stanchion_limiter_limits;
INSERT INTO stanchion_limiter_overrides SELECT name, 'key', 1, 1, 1, 0 FROM stanchion_limiter_limits;
ANALYZE;
";
const FILL_POSTGRES: &str = "
INSERT INTO stanchion_limiter.limits
SELECT 'limit-' || n, 1, 1000000, 1, 'deny', NULL, false, 1, n, now() FROM generate_series(1, 1000) AS n;
INSERT INTO stanchion_limiter.histories SELECT name, '0 0' FROM stanchion_limiter.limits;
INSERT INTO stanchion_limiter.overrides SELECT name, 'key', 1, 1, 1, now() FROM stanchion_limiter.limits;
";

pub(crate) async fn migrated(url: &str) -> Store {
    let store = Store::connect(url).await.unwrap();
    store.prepare(MIGRATIONS, true).await.unwrap();
    store
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_statement_about_one_limit_is_served_by_an_index_on_sqlite() {
    let file = SqliteFile::temporary();
    migrated(&file.url()).await;
    file.execute(FILL_SQLITE);
    for sql in [FIND, VERSION, NEXT_VERSION, FIND_OVERRIDE, DELETE_OVERRIDE]
        .into_iter()
        .chain(DELETE)
    {
        let plan = file.plan(for_sqlite(sql));
        assert!(plan.contains("PRIMARY KEY"), "{sql}\n{plan}");
        assert!(!plan.contains("SCAN"), "{sql}\n{plan}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn every_statement_about_one_limit_is_served_by_an_index_on_postgres() {
    let database = Server::shared().await.empty_database().await;
    migrated(database.url()).await;
    database.psql(FILL_POSTGRES).await;
    database.psql("VACUUM ANALYZE").await;
    for sql in [FIND, VERSION, FIND_OVERRIDE, DELETE_OVERRIDE]
        .into_iter()
        .chain(DELETE)
    {
        let plan = database.plan(for_postgres(sql), Plan::Generic).await;
        assert!(plan.contains("_pkey"), "{sql}\n{plan}");
    }
}
