//! Pauses of the collection, so that a backup can copy all objects of its snapshot.

use std::time::Duration;

use stanchion_kernel::{Ids, Uuid};

use crate::query::Query;
use crate::{Store, StoreError};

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
    /// Begins a pause. Any object that is still referenced after this call is kept until the pause
    /// ends.
    pub async fn begin(store: &Store) -> Result<Self, StoreError> {
        let ids = Ids::new(store.clock().clone(), store.entropy().clone());
        let pause = Self {
            store: store.clone(),
            id: ids.next(),
        };
        let sql =
            "INSERT INTO stanchion_store.collection_pauses (id, ends_at) VALUES ($1, now() + $2)";
        pause.query(sql).execute(store).await?;
        Ok(pause)
    }

    /// Keeps extending the pause. It returns only if the pause has expired anyway, because the
    /// database was unavailable for too long.
    pub async fn keep(&self) {
        loop {
            tokio::time::sleep(EXTEND_INTERVAL).await;
            match self.extend().await {
                Ok(true) => {}
                Ok(false) => return,
                Err(error) => {
                    tracing::warn!(%error, "cannot keep the deletion of unused objects paused");
                }
            }
        }
    }

    /// Extends the pause. Returns `false` if it had ended.
    pub async fn extend(&self) -> Result<bool, StoreError> {
        let sql = "UPDATE stanchion_store.collection_pauses SET ends_at = now() + $2 WHERE id = $1 AND ends_at > now() RETURNING id";
        let extended = self.query(sql).write(&self.store, |_| Ok(()));
        Ok(!extended.await?.is_empty())
    }

    /// Ends the pause, and removes expired pauses that killed processes have left behind.
    pub async fn end(self) -> Result<(), StoreError> {
        let sql = "DELETE FROM stanchion_store.collection_pauses WHERE id = $1 OR ends_at <= now()";
        let end = Query::new("collection_pause", sql).bind(self.id);
        end.execute(&self.store).await
    }

    fn query(&self, sql: &'static str) -> Query {
        let query = Query::new("collection_pause", sql);
        query.bind(self.id).bind_duration(DURATION)
    }
}

#[cfg(test)]
mod tests {
    use stanchion_testkit::Postgres;

    use super::*;
    use crate::MIGRATIONS;
    use crate::objects::{Collected, Objects};

    /// Lets all pauses expire, as after a killed backup.
    async fn expire(store: &Store) {
        let expire = "UPDATE stanchion_store.collection_pauses SET ends_at = now() RETURNING id";
        let expired = Query::new("expire", expire).write(store, |_| Ok(()));
        assert_eq!(expired.await.unwrap().len(), 1);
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
