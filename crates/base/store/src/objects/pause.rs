//! Pauses of the collection, so that a backup can copy all objects of its snapshot.

use std::time::Duration;

use rusqlite::Connection;
use stanchion_kernel::{Ids, Uuid};

use crate::{Backend, Store, StoreError};

const PAUSE_SQLITE: &str = include_str!("pause_sqlite.sql");
const PAUSE_POSTGRES: &str = include_str!("pause_postgres.sql");
const EXTEND_SQLITE: &str = include_str!("extend_pause_sqlite.sql");
const EXTEND_POSTGRES: &str = include_str!("extend_pause_postgres.sql");
const END_SQLITE: &str = include_str!("end_pause_sqlite.sql");
const END_POSTGRES: &str = include_str!("end_pause_postgres.sql");

/// Time after which a pause ends if it is not extended.
const DURATION: Duration = Duration::from_mins(10);
const EXTEND_INTERVAL: Duration = Duration::from_mins(1);

/// A period in which no server deletes objects.
#[derive(Debug)]
pub struct Pause {
    store: Store,
    id: Uuid,
}

impl Pause {
    /// Begins a pause. Objects that have references after this call are kept until its end.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn begin(store: &Store) -> Result<Self, StoreError> {
        let ids = Ids::new(store.clock().clone(), store.entropy().clone());
        let pause = Self {
            store: store.clone(),
            id: ids.next(),
        };
        pause.write((PAUSE_SQLITE, PAUSE_POSTGRES)).await?;
        Ok(pause)
    }

    /// Extends the pause periodically. Returns if it has ended, because the database was unavailable for too long.
    pub async fn keep(&self) {
        loop {
            tokio::time::sleep(EXTEND_INTERVAL).await;
            match self.extend().await {
                Ok(true) => {}
                Ok(false) => return,
                Err(error) => tracing::warn!(%error, "cannot extend the pause of the collection"),
            }
        }
    }

    /// Extends the pause. Returns `false` if it had ended.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn extend(&self) -> Result<bool, StoreError> {
        Ok(self.write((EXTEND_SQLITE, EXTEND_POSTGRES)).await? > 0)
    }

    /// Ends the pause, and deletes those of killed processes.
    ///
    /// # Errors
    /// Errors of the database.
    pub async fn end(self) -> Result<(), StoreError> {
        self.write((END_SQLITE, END_POSTGRES)).await.map(drop)
    }

    async fn write(
        &self,
        (on_sqlite, on_postgres): (&'static str, &'static str),
    ) -> Result<u64, StoreError> {
        match self.store.backend() {
            Backend::Sqlite(sqlite) => {
                let (id, now) = (self.id, self.store.clock().now());
                let times = (now.as_micros(), now.saturating_add(DURATION).as_micros());
                let write = move |connection: &Connection| -> Result<u64, StoreError> {
                    let mut statement = connection.prepare_cached(on_sqlite)?;
                    let values: [&dyn rusqlite::ToSql; 3] = [id.as_bytes(), &times.0, &times.1];
                    // Each statement uses some of the values.
                    for (index, value) in
                        values.iter().take(statement.parameter_count()).enumerate()
                    {
                        statement.raw_bind_parameter(index + 1, value)?;
                    }
                    Ok(statement.raw_execute()? as u64)
                };
                sqlite.write_unhinted("collection_pause", write).await
            }
            Backend::Postgres(postgres) => {
                let mut write = sqlx::query(on_postgres).bind(self.id);
                if on_postgres != END_POSTGRES {
                    write = write.bind(DURATION.as_secs_f64());
                }
                let write = async { Ok(write.execute(postgres.pool()).await?) };
                let written: Result<_, StoreError> =
                    postgres.timed_commit("collection_pause", write).await;
                Ok(written?.rows_affected())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use stanchion_testkit::Postgres;

    use super::*;
    use crate::objects::{Collected, Objects};
    use crate::{MIGRATIONS, TxKind};

    /// Lets all pauses expire, as after a killed backup.
    async fn expire(store: &Store) {
        let mut tx = store.begin().await.unwrap();
        match tx.kind() {
            TxKind::Sqlite(tx, _) => {
                let expire = "UPDATE stanchion_store_collection_pauses SET ends_at_us = 0";
                let step = |connection: &Connection| -> Result<usize, StoreError> {
                    Ok(connection.execute(expire, [])?)
                };
                assert_eq!(tx.run(step).await.unwrap(), 1);
            }
            TxKind::Postgres(tx) => {
                let expire = "UPDATE stanchion_store.collection_pauses SET ends_at = now()";
                sqlx::query(expire).execute(&mut **tx).await.unwrap();
            }
        }
        tx.commit().await.unwrap();
    }

    async fn objects_are_kept_until_a_pause_ends_or_expires(url: &str) {
        let store = Store::connect(url).await.unwrap();
        store.migrate(&[MIGRATIONS]).await.unwrap();
        let directory = tempfile::tempdir().unwrap();
        let objects = format!("file:{}", directory.path().display());
        let objects = Objects::open(&store, &objects, &[]).unwrap();
        let collected = async |name: &str| {
            objects.stage(&name.parse().unwrap()).await.unwrap();
            let Collected { deleted, .. } = objects.collect(Duration::ZERO, 10).await.unwrap();
            deleted
        };
        let pause = Pause::begin(&store).await.unwrap();
        assert_eq!(collected("one").await, 0);
        assert!(pause.extend().await.unwrap());
        pause.end().await.unwrap();
        assert_eq!(collected("two").await, 2);
        let pause = Pause::begin(&store).await.unwrap();
        expire(&store).await;
        assert!(!pause.extend().await.unwrap());
        assert_eq!(collected("three").await, 1);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn objects_are_kept_until_a_pause_ends_or_expires_on_sqlite_and_postgres() {
        let directory = tempfile::tempdir().unwrap();
        let url = format!("sqlite:{}", directory.path().join("store.db").display());
        objects_are_kept_until_a_pause_ends_or_expires(&url).await;
        let database = Postgres::shared().await.empty_database().await;
        objects_are_kept_until_a_pause_ends_or_expires(database.url()).await;
    }
}
