use stanchion_jobs::conformance::Subject;
use stanchion_jobs::open as open_jobs;
use stanchion_store::{Migrations, Store, StoreConfig};
use stanchion_testkit::SqliteFile;
use stanchion_testkit::{Database, Postgres};

pub(crate) const MIGRATIONS: [Migrations; 2] =
    [stanchion_store::MIGRATIONS, stanchion_jobs::MIGRATIONS];

/// Creates an empty queue in SQLite. The file must live as long as the test.
pub(crate) async fn sqlite() -> (Subject, SqliteFile) {
    let file = SqliteFile::temporary();
    let url = file.url();
    open(&url).await.migrate(&MIGRATIONS).await.unwrap();
    (subject(&url).await, file)
}

/// Creates an empty queue in a new database of the shared PostgreSQL server.
pub(crate) async fn postgres() -> (Subject, Database) {
    let server = Postgres::shared().await;
    let migrate = |url: String| async move {
        open(&url).await.migrate(&MIGRATIONS).await.unwrap();
    };
    let database = server.database("jobs", migrate).await;
    (subject(database.url()).await, database)
}

pub(crate) async fn open(url: &str) -> Store {
    let config = StoreConfig {
        max_connections: 4,
        ..StoreConfig::new(url)
    };
    Store::connect(config).await.unwrap()
}

async fn subject(url: &str) -> Subject {
    let store = open(url).await;
    let other_store = open(url).await;
    store.ready().await.unwrap();
    other_store.ready().await.unwrap();
    let backend = open_jobs(&store);
    let other = open_jobs(&other_store);
    Subject::new(store, backend, other)
}
