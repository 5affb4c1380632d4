#![doc = include_str!("../README.md")]

mod barrier;
mod batcher;
mod config;
mod cursor;
mod delay;
mod error;
pub mod feed;
mod heartbeat;
pub mod idempotency;
mod instance;
mod migrate;
#[cfg(feature = "objects")]
pub mod objects;
pub mod observe;
pub mod postgres;
pub mod query;
mod reserved;
mod shared_reads;
mod sqlite;
mod statement;
mod store;
mod tx;

pub use barrier::Barrier;
pub use batcher::Batcher;
pub use config::StoreConfig;
pub use cursor::Cursors;
pub use delay::StatementDelay;
pub use error::StoreError;
pub use feed::Listener;
pub use instance::Instance;
pub use migrate::{
    Incompatible, MIGRATIONS, Migration, MigrationHistory, Migrations, PendingMigration, Registry,
    Release, Upgrade,
};
pub use postgres::{Postgres, StoredTime};
pub use reserved::Reserved;
pub use shared_reads::SharedReads;
pub use sqlite::{Sqlite, SqliteTx, restore_mark};
pub use statement::{Dialect, Rendered, Statement};
pub use store::{Backend, Store};
pub use tx::{Transaction, Tx, TxKind};
