use stanchion_jobs::conformance::Subject;
use stanchion_jobs::open as open_jobs;
use stanchion_store::{Migrations, Store, StoreConfig};
use stanchion_testkit::{Database, DatabaseKind, Fixture, Postgres, SqliteFile, TestDatabase};

pub(crate) const MIGRATIONS: [Migrations; 2] =
    [stanchion_store::MIGRATIONS, stanchion_jobs::MIGRATIONS];

/// An empty queue with its database, for a case on both databases.
pub(crate) struct TestQueue {
    pub subject: Subject,
    _database: TestDatabase,
}

impl Fixture for TestQueue {
    async fn on(kind: DatabaseKind) -> Self {
        let database = TestDatabase::copy_of(kind, "jobs", migrate).await;
        Self {
            subject: subject(&database.url()).await,
            _database: database,
        }
    }
}

/// Creates an empty queue in SQLite. The file must live as long as the test.
pub(crate) async fn sqlite() -> (Subject, SqliteFile) {
    let file = SqliteFile::copy_of("jobs", migrate).await;
    (subject(&file.url()).await, file)
}

/// Creates an empty queue in a new database of the shared PostgreSQL server.
pub(crate) async fn postgres() -> (Subject, Database) {
    let database = Postgres::shared().await.database("jobs", migrate).await;
    (subject(database.url()).await, database)
}

pub(crate) async fn migrate(url: String) {
    open(&url).await.migrate(&MIGRATIONS).await.unwrap();
}

pub(crate) async fn open(url: &str) -> Store {
    let config = StoreConfig {
        max_connections: 4,
        ..StoreConfig::new(url)
    };
    Store::connect(config).await.unwrap()
}

pub(crate) async fn subject(url: &str) -> Subject {
    let store = open(url).await;
    let other_store = open(url).await;
    store.ready().await.unwrap();
    other_store.ready().await.unwrap();
    let backend = open_jobs(&store);
    let other = open_jobs(&other_store);
    Subject::new(store, backend, other)
}
