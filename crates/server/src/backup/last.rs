//! The time of the last backup. It is in the database, because the servers that export it share
//! nothing else with a backup.

use stanchion_kernel::Timestamp;
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError};

/// Reads the time of the newest backup; the Unix epoch if there is none.
pub(crate) async fn read(store: &Store) -> Result<Timestamp, StoreError> {
    let sql = "SELECT created_at_us FROM stanchion_server.last_backup WHERE id = 1";
    let read = Query::new("last_backup", sql).read(store, |row| row.get("created_at_us"));
    Ok(Timestamp::from_micros(read.await?.pop().unwrap_or(0)))
}

/// Stores the time of a backup, unless a newer one is known.
pub(crate) async fn record(store: &Store, created_at: Timestamp) -> Result<(), StoreError> {
    // A failed write would be logged as a fault of the database, with each backup of a standby.
    if !store.is_writable().await? {
        return Err(StoreError::Unavailable("it is read-only".to_owned()));
    }
    // A time in the future would silence the alert.
    let micros = created_at.min(store.clock().now()).as_micros();
    let sql = "INSERT INTO stanchion_server.last_backup AS last (id, created_at_us) VALUES (1, $1)
        ON CONFLICT (id) DO UPDATE SET created_at_us = $1 WHERE last.created_at_us < $1";
    Query::new("last_backup", sql)
        .bind(micros)
        .execute(store)
        .await
}
