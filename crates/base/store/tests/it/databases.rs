use stanchion_store::{Backend, MIGRATIONS, Store, StoreConfig};
use stanchion_testkit::{Database, DatabaseKind, Fixture, Postgres, PostgresOptions, SqliteFile};

/// A migrated database with a store, for a case on both databases.
pub(crate) struct Subject {
    pub store: Store,
    pub guard: Guard,
}

impl Fixture for Subject {
    async fn on(kind: DatabaseKind) -> Self {
        let (store, guard) = match kind {
            DatabaseKind::Sqlite => sqlite().await,
            DatabaseKind::Postgres => postgres().await,
        };
        Self { store, guard }
    }
}

/// Keeps the database of a test alive.
pub(crate) enum Guard {
    File(SqliteFile),
    Database(Database),
    Server(Postgres),
}

impl Guard {
    /// Opens the same database again, like another process.
    pub(crate) async fn open_again(&self) -> Store {
        ready(open(self.url()).await).await
    }

    /// Opens the same database with other settings.
    pub(crate) async fn open_with(&self, change: impl FnOnce(&mut StoreConfig)) -> Store {
        let mut config = StoreConfig::new(self.url());
        change(&mut config);
        open(config).await
    }

    pub(crate) fn url(&self) -> String {
        match self {
            Self::File(file) => file.url(),
            Self::Database(database) => database.url().to_owned(),
            Self::Server(server) => server.url(),
        }
    }
}

pub(crate) async fn sqlite() -> (Store, Guard) {
    let guard = Guard::File(SqliteFile::temporary());
    (migrated(guard.url()).await, guard)
}

pub(crate) async fn postgres() -> (Store, Guard) {
    let server = Postgres::shared().await;
    let migrate = |url: String| async move {
        open(url).await.migrate(&[MIGRATIONS]).await.unwrap();
    };
    let guard = Guard::Database(server.database("store", migrate).await);
    (guard.open_again().await, guard)
}

/// Like [`postgres`], but with its own server, because transactions of other tests affect
/// snapshots.
pub(crate) async fn postgres_alone() -> (Store, Guard) {
    let guard = Guard::Server(Postgres::start(PostgresOptions::default()).await);
    (migrated(guard.url()).await, guard)
}

pub(crate) async fn open(config: impl Into<StoreConfig>) -> Store {
    let config = StoreConfig {
        max_connections: 6,
        ..config.into()
    };
    Store::connect(config).await.unwrap()
}

/// Opens a database and creates its tables.
pub(crate) async fn migrated(config: impl Into<StoreConfig>) -> Store {
    let store = open(config).await;
    store.migrate(&[MIGRATIONS]).await.unwrap();
    ready(store).await
}

/// The backend of a store on PostgreSQL.
pub(crate) fn backend(store: &Store) -> &stanchion_store::Postgres {
    match store.backend() {
        Backend::Postgres(postgres) => postgres,
        Backend::Sqlite(_) => panic!("PostgreSQL was asked for"),
    }
}

async fn ready(store: Store) -> Store {
    store.ready().await.unwrap();
    store
}
