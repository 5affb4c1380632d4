//! The store on a database whose defaults someone else has chosen.

use stanchion_store::StoreConfig;
use stanchion_store::postgres::{query_scalar, script};
use stanchion_testkit::{Postgres, UNUSUAL_DEFAULTS};

use crate::databases::{backend, open};
use crate::postgres_pooler::pooled;

#[tokio::test]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn every_statement_runs_at_read_committed() {
    let (_pooler, database, pooled) = pooled().await;
    database.psql(UNUSUAL_DEFAULTS).await;
    let url = database.url();
    let with_option = format!("{url}&options=-cdefault_transaction_isolation%3Dserializable");
    for config in [pooled, StoreConfig::new(url), StoreConfig::new(with_option)] {
        let store = open(config).await;
        let postgres = backend(&store);
        let level = || query_scalar::<String>("SELECT current_setting('transaction_isolation')");
        let mut tx = postgres.begin_with_reads().await.unwrap();
        let in_transaction = level().fetch_one(&mut tx).await.unwrap();
        tx.rollback().await.unwrap();
        let alone = level().fetch_one(postgres.pool()).await.unwrap();
        assert_eq!([in_transaction, alone], ["read committed"; 2]);
    }
}

/// `transaction_timeout` needs PostgreSQL 17, which `STANCHION_POSTGRES_BIN` can select.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn long_work_has_none_of_the_servers_time_limits() {
    const LIMITS: &str =
        "FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout')";
    let database = Postgres::shared().await.empty_database().await;
    let store = open(StoreConfig::new(database.url())).await;
    let mut tx = backend(&store).begin().await.unwrap();
    let limit = script(format!("SELECT set_config(name, '1h', true) {LIMITS}"));
    limit.execute(&mut tx).await.unwrap();
    tx.allow_long_work().await.unwrap();
    let left = query_scalar::<String>(format!("SELECT name {LIMITS} AND setting <> '0'"));
    assert_eq!(left.fetch_all(&mut tx).await.unwrap(), [""; 0]);
}
