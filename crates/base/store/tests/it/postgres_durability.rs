//! The value of `synchronous_commit` with which our writes commit.

use std::time::Duration;

use stanchion_store::postgres::{query, query_scalar};
use stanchion_store::{Store, StoreConfig};
use stanchion_testkit::{Database, PgBouncer, Postgres, PostgresOptions, eventually};

use crate::databases::{backend, open};

const SETTING: &str = "SELECT current_setting('synchronous_commit')";
const WRITE: &str = "INSERT INTO writes DEFAULT VALUES";
/// A deferred trigger runs during the commit, so it sees the value that counts.
const RECORD_COMMITS: &str = "CREATE TABLE writes (); CREATE TABLE commits (setting text);
    CREATE FUNCTION record_commit() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN INSERT INTO commits VALUES (current_setting('synchronous_commit')); RETURN NULL; END $$;
    CREATE CONSTRAINT TRIGGER record_commit AFTER INSERT ON writes INITIALLY DEFERRED
        FOR EACH ROW EXECUTE FUNCTION record_commit()";
/// Defaults of a database, and the values with which we commit there.
const CASES: [(&str, &str); 3] = [
    ("off", "on"),
    ("local", "local"),
    ("remote_apply", "remote_apply"),
];

async fn database_with_default(value: &str) -> Database {
    let database = Postgres::shared().await.empty_database().await;
    let name = database.name();
    let set = format!("ALTER DATABASE {name} SET synchronous_commit = {value}; {RECORD_COMMITS}");
    database.psql(&set).await;
    database
}

/// Writes with a transaction, with a single statement, and with one that is sent like a read.
async fn assert_commits_with(expected: &str, store: &Store) {
    let postgres = backend(store);
    let pool = postgres.pool();
    let mut tx = postgres.begin().await.unwrap();
    query(WRITE).execute(&mut tx).await.unwrap();
    tx.commit().await.unwrap();
    query(WRITE).execute(pool.for_writes()).await.unwrap();
    query(WRITE).execute(pool).await.unwrap();
    let settings = query_scalar::<String>("SELECT setting FROM commits");
    assert_eq!(settings.fetch_all(pool).await.unwrap(), [expected; 3]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn only_synchronous_commit_off_is_raised() {
    for (default, expected) in CASES {
        let database = database_with_default(default).await;
        assert_commits_with(expected, &open(database.url()).await).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn behind_a_pooler_synchronous_commit_is_raised_only_for_our_commits() {
    // With one server connection for each database, the other client gets the one that we used.
    let pooler = PgBouncer::start(Postgres::shared().await, 1).await;
    for (default, expected) in CASES {
        let database = database_with_default(default).await;
        let config = StoreConfig {
            pooler: true,
            ..StoreConfig::new(pooler.url(database.url()))
        };
        assert_commits_with(expected, &open(config.clone()).await).await;

        let other_client = open(config).await;
        let inherited = query_scalar::<String>(SETTING).fetch_one(backend(&other_client).pool());
        assert_eq!(inherited.await.unwrap(), default);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn an_open_connection_follows_a_reload_except_to_synchronous_commit_off() {
    const DEADLINE: Duration = Duration::from_secs(30);
    let server = Postgres::start(PostgresOptions::default()).await;
    let reload = async |value: &str| {
        let set = format!("ALTER SYSTEM SET synchronous_commit = {value}");
        server.psql(&set).await;
        server.psql("SELECT pg_reload_conf()").await;
        let is_loaded = async || server.psql(SETTING).await.trim() == value;
        eventually("the server has reloaded", DEADLINE, is_loaded).await;
    };
    let store = open(server.url()).await;
    let postgres = backend(&store);
    let setting = || query_scalar::<String>(SETTING);

    let mut connection = postgres.acquire().await.unwrap();
    reload("off").await;
    assert_eq!(setting().fetch_one(&mut connection).await.unwrap(), "on");
    drop(connection);

    reload("local").await;
    let follows = async || setting().fetch_one(postgres.pool()).await.unwrap() == "local";
    eventually("the connection has the new value", DEADLINE, follows).await;
}
