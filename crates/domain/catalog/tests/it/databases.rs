use serde_json::json;
use stanchion_catalog::conformance::Subject;
use stanchion_catalog::{Catalog, ProductInput};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_store::{Migrations, Store, StoreConfig};
use stanchion_testkit::{Database, Postgres, SqliteFile};

pub(crate) const MIGRATIONS: [Migrations; 2] =
    [stanchion_store::MIGRATIONS, stanchion_catalog::MIGRATIONS];

/// Creates an empty catalog in SQLite. The file must live as long as the test.
pub(crate) async fn sqlite() -> (Subject, SqliteFile) {
    let file = SqliteFile::copy_of("catalog", migrate).await;
    (open_subject(config(&file.url())).await, file)
}

/// Creates an empty catalog in a new database of the shared PostgreSQL server.
pub(crate) async fn postgres() -> (Subject, Database) {
    let database = Postgres::shared().await.database("catalog", migrate).await;
    (open_subject(config(database.url())).await, database)
}

async fn migrate(url: String) {
    open(config(&url)).await.migrate(&MIGRATIONS).await.unwrap();
}

/// Opens an existing catalog.
pub(crate) async fn open_subject(config: StoreConfig) -> Subject {
    let store = open(config).await;
    store.ready().await.unwrap();
    let catalog = Catalog::new(&store, Ids::new(Clock::system(), Entropy::system()));
    Subject { store, catalog }
}

pub(crate) fn config(url: &str) -> StoreConfig {
    StoreConfig {
        max_connections: 4,
        ..StoreConfig::new(url)
    }
}

async fn open(config: StoreConfig) -> Store {
    Store::connect(config).await.unwrap()
}

/// An active product with one variant.
pub(crate) fn lamp(sku: &str) -> ProductInput {
    let lamp = json!({"sku": sku, "name": "Lamp", "categories": ["c"], "status": "active", "regular_price": 5, "currency": "EUR"});
    ProductInput::from_json(lamp).unwrap()
}
