use stanchion_store::{MIGRATIONS, Store, StoreConfig};
use stanchion_testkit::{Database, Postgres, PostgresOptions};
use tempfile::TempDir;

/// Keeps the database of a test alive.
pub(crate) enum Guard {
    Directory(TempDir),
    Database(Database),
    Server(Postgres),
}

impl Guard {
    /// Opens the same database again, like another process.
    pub(crate) async fn open_again(&self) -> Store {
        ready(open(StoreConfig::new(self.url())).await).await
    }

    pub(crate) fn url(&self) -> String {
        match self {
            Self::Directory(directory) => {
                format!("sqlite:{}", directory.path().join("store.db").display())
            }
            Self::Database(database) => database.url().to_owned(),
            Self::Server(server) => server.url(),
        }
    }
}

pub(crate) async fn sqlite() -> (Store, Guard) {
    let guard = Guard::Directory(tempfile::tempdir().unwrap());
    let store = open(StoreConfig::new(guard.url())).await;
    store.migrate(&[MIGRATIONS]).await.unwrap();
    (ready(store).await, guard)
}

pub(crate) async fn postgres() -> (Store, Guard) {
    let server = Postgres::shared().await;
    let migrate = |url: String| async move {
        open(StoreConfig::new(url))
            .await
            .migrate(&[MIGRATIONS])
            .await
            .unwrap();
    };
    let guard = Guard::Database(server.database("store", migrate).await);
    (guard.open_again().await, guard)
}

/// Like [`postgres`], but with its own server, because transactions of other tests affect snapshots.
pub(crate) async fn postgres_alone() -> (Store, Guard) {
    let guard = Guard::Server(Postgres::start(PostgresOptions::default()).await);
    let store = open(StoreConfig::new(guard.url())).await;
    store.migrate(&[MIGRATIONS]).await.unwrap();
    (ready(store).await, guard)
}

pub(crate) async fn open(config: StoreConfig) -> Store {
    let config = StoreConfig {
        max_connections: 6,
        ..config
    };
    Store::connect(config).await.unwrap()
}

async fn ready(store: Store) -> Store {
    store.ready().await.unwrap();
    store
}

/// Defines a test for each database. An attribute of a case applies to its test on SQLite.
macro_rules! on_both {
    ($($(#[$mark:meta])? $name:ident)*) => {
        mod on_sqlite {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            $(#[$mark])?
            async fn $name() {
                let (store, guard) = crate::databases::sqlite().await;
                super::$name(store, guard).await;
            })*
        }
        mod on_postgres {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs PostgreSQL"]
            async fn $name() {
                let (store, guard) = crate::databases::postgres().await;
                super::$name(store, guard).await;
            })*
        }
    };
}
pub(crate) use on_both;
