use std::time::Duration;

use stanchion_kernel::{Clock, Entropy};
use stanchion_stock::backend::DueSearch;
use stanchion_stock::conformance::{Subject, config};
use stanchion_stock::{Adjust, Lines, Reserve, Stock, Strategy};
use stanchion_store::{Migrations, Store, StoreConfig};
use stanchion_testkit::{Database, DatabaseKind, Postgres, SqliteFile, TestDatabase, eventually};

const MIGRATIONS: [Migrations; 2] = [stanchion_store::MIGRATIONS, stanchion_stock::MIGRATIONS];

/// An empty ledger, opened by two servers, and its database.
pub(crate) async fn on(kind: DatabaseKind, strategy: Strategy) -> (Subject, TestDatabase) {
    let database = TestDatabase::copy_of(kind, "stock", migrate).await;
    (subject(&database.url(), strategy).await, database)
}

/// An empty ledger on SQLite, opened by two servers, and its file.
pub(crate) async fn sqlite(strategy: Strategy) -> (Subject, SqliteFile) {
    let file = SqliteFile::copy_of("stock", migrate).await;
    (subject(&file.url(), strategy).await, file)
}

/// An empty ledger on the shared PostgreSQL server, opened by two servers.
pub(crate) async fn postgres(strategy: Strategy) -> (Subject, Database) {
    let database = migrated_postgres().await;
    (subject(database.url(), strategy).await, database)
}

pub(crate) async fn migrated_postgres() -> Database {
    Postgres::shared().await.database("stock", migrate).await
}

/// The ledger at a URL, opened by two servers.
pub(crate) async fn migrated(url: &str, strategy: Strategy) -> Subject {
    migrate(url.to_owned()).await;
    subject(url, strategy).await
}

async fn migrate(url: String) {
    open(&url, 4).await.migrate(&MIGRATIONS).await.unwrap();
}

/// A ledger with a single connection, beside the one of the change feed.
pub(crate) async fn on_one_connection(url: &str, strategy: Strategy) -> (Store, Stock) {
    let store = open(url, 2).await;
    let stock = stock(&store, strategy);
    (store, stock)
}

pub(crate) async fn open(url: &str, max_connections: u32) -> Store {
    let config = StoreConfig {
        max_connections,
        ..StoreConfig::new(url)
    };
    Store::connect(config).await.unwrap()
}

pub(crate) async fn subject(url: &str, strategy: Strategy) -> Subject {
    let store = open(url, 4).await;
    let elsewhere = open(url, 4).await;
    store.ready().await.unwrap();
    elsewhere.ready().await.unwrap();
    let other = stock(&elsewhere, strategy);
    let stock = stock(&store, strategy);
    Subject {
        store,
        stock,
        other,
    }
}

pub(crate) fn stock(store: &Store, strategy: Strategy) -> Stock {
    let clock = Clock::system();
    let entropy = Entropy::system();
    let ids = stanchion_kernel::Ids::new(clock.clone(), entropy.clone());
    Stock::new(store, ids, clock, entropy, config(strategy))
}

pub(crate) fn reserve(sku: &str, quantity: i64) -> Reserve {
    Reserve::new(Lines::one(sku, quantity).unwrap())
}

/// Receives the first units of a SKU.
pub(crate) async fn receive(stock: &Stock, sku: &str, delta: i64) {
    let received = Adjust {
        sku: sku.to_owned(),
        delta,
        ..Adjust::default()
    };
    stock.adjust(received, None).await.unwrap();
}

/// Makes a reservation that expires at once.
pub(crate) async fn reserve_briefly(stock: &Stock, sku: &str, quantity: i64) {
    let mut short = reserve(sku, quantity);
    short.ttl = Some(Duration::from_micros(1));
    stock.reserve(short, None).await.unwrap();
}

/// Waits until this number of reservations, at most ten, have expired.
pub(crate) async fn wait_until_due(stock: &Stock, count: usize) {
    let search = || DueSearch {
        limit: 10,
        ..DueSearch::default()
    };
    let are_due = || async { stock.backend().due(search()).await.unwrap().len() == count };
    eventually("all have expired", Duration::from_secs(20), are_due).await;
}
