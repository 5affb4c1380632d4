//! The heartbeat of the database that owns a store.
//!
//! Its time shows copies of the database that the owner is alive. Its number exposes a disk
//! snapshot, which has the same name as the owner. Suppose the snapshot is taken at heartbeat 100.
//! The original counts on, first in its database and then in the store. The snapshot finds 101 in
//! the store and only 100 in its database, so it is no owner, and never catches up.

use std::time::Duration;

use object_store::ObjectStoreExt as _;
use stanchion_kernel::Timestamp;

use super::{Objects, ObjectsError};
use crate::StoreError;
use crate::query::Query;

/// Name of the object. It is separate from the owner's name, so that a late heartbeat cannot undo a
/// change of the owner.
const NAME: &str = "HEARTBEAT";
const INTERVAL: Duration = Duration::from_secs(30);
/// Lead of a new owner, which outweighs the heartbeats that the previous one is still writing.
const LEAD: i64 = 1_000;
const READ: &str = "SELECT beats FROM stanchion_store.object_heartbeats";
/// Raises the number to `$1`, unless it is higher.
const RAISE: &str =
    "INSERT INTO stanchion_store.object_heartbeats AS counted (one, beats) VALUES (true, $1)
    ON CONFLICT (one) DO UPDATE SET beats = excluded.beats WHERE counted.beats < excluded.beats";

/// Content of the object: the time in microseconds since the Unix epoch, a space, and the number.
pub(super) struct Heartbeat {
    /// Time at which the owner was last alive.
    pub(super) at: Timestamp,
    number: i64,
}

impl Objects {
    /// Writes a heartbeat every 30 seconds while this database owns the store, forever. Run it in
    /// each process that uses the objects.
    pub async fn heartbeat(&self) {
        let mut ticks = tokio::time::interval(INTERVAL);
        let mut database = None;
        let mut is_behind = false;
        // The first heartbeat does not count, so that a running original gets ahead of a snapshot
        // that starts at once.
        let mut step = 0;
        loop {
            ticks.tick().await;
            // The heartbeat continues during an outage of the database, which is when an operator
            // tries a restore.
            if let Ok(Ok(current)) = tokio::time::timeout(self.timeout, self.database()).await {
                database = Some(current);
            }
            let written = match self.owner().await {
                Ok(owner) if owner.is_some() && owner == database => {
                    self.beat(step, &mut is_behind).await
                }
                other => other.map(drop),
            };
            if let Err(error) = written {
                tracing::warn!(%error, "cannot write the heartbeat to the object store");
            }
            step = 1;
        }
    }

    /// Writes a heartbeat, unless the database is behind the store. While the database is
    /// unavailable, `is_behind` and the number stay as they are.
    async fn beat(&self, step: i64, is_behind: &mut bool) -> Result<(), ObjectsError> {
        let stored = self.stored_number().await?;
        let count = async {
            let counted = self.counted_number().await?;
            *is_behind = counted < stored;
            let next = counted.saturating_add(step);
            if !*is_behind && next > counted {
                self.raise_number(next).await?;
            }
            Ok::<_, StoreError>(next)
        };
        let number = match tokio::time::timeout(self.timeout, count).await {
            Ok(Ok(number)) => number,
            _ => stored,
        };
        if *is_behind {
            return Ok(());
        }
        self.write_heartbeat(number).await
    }

    /// Writes the first heartbeat of a new owner, which leaves all copies of it behind.
    pub(super) async fn take_lead(&self) -> Result<(), ObjectsError> {
        let number = self.stored_number().await?.saturating_add(LEAD);
        self.raise_number(number).await?;
        self.write_heartbeat(number).await
    }

    /// Whether the store has a heartbeat that this database does not know.
    pub(super) async fn is_behind(&self) -> Result<bool, ObjectsError> {
        // The store is read first, because it is written last.
        let stored = self.stored_number().await?;
        Ok(self.counted_number().await? < stored)
    }

    pub(super) async fn last_heartbeat(&self) -> Result<Option<Heartbeat>, ObjectsError> {
        let Some(text) = self.text(NAME).await? else {
            return Ok(None);
        };
        // Release 0.4 wrote no number.
        let (micros, number) = text.split_once(' ').unwrap_or((&text, ""));
        // A damaged heartbeat does not prove that the owner has stopped.
        let now = self.store.clock().now();
        Ok(Some(Heartbeat {
            at: micros.parse().map_or(now, Timestamp::from_micros),
            number: number.parse().unwrap_or(0),
        }))
    }

    async fn write_heartbeat(&self, number: i64) -> Result<(), ObjectsError> {
        let text = format!("{} {number}", self.store.clock().now().as_micros());
        self.objects.put(&self.at(NAME), text.into()).await?;
        Ok(())
    }

    async fn stored_number(&self) -> Result<i64, ObjectsError> {
        let heartbeat = self.last_heartbeat().await?;
        Ok(heartbeat.map_or(0, |heartbeat| heartbeat.number))
    }

    async fn counted_number(&self) -> Result<i64, StoreError> {
        let read = Query::new("object_heartbeats", READ).read(&self.store, |row| row.get("beats"));
        Ok(read.await?.pop().unwrap_or(0))
    }

    async fn raise_number(&self, number: i64) -> Result<(), StoreError> {
        let raise = Query::new("object_heartbeat", RAISE).bind(number);
        raise.execute(&self.store).await
    }
}

#[cfg(test)]
mod tests {
    use stanchion_testkit::{TempDir, assert_matches};

    use super::*;
    use crate::objects::IfAlive;
    use crate::{MIGRATIONS, Store};

    #[tokio::test]
    async fn a_snapshot_falls_behind_and_owns_the_store_only_after_it_is_adopted() {
        let directory = TempDir::new().unwrap();
        let path = directory.path().display();
        let store = Store::connect(&format!("sqlite:{path}/shop.db"))
            .await
            .unwrap();
        store.migrate(&[MIGRATIONS]).await.unwrap();
        let objects = Objects::open(&store, &format!("file:{path}/media"), &[]).unwrap();
        let mut is_behind = false;
        objects.claim().await.unwrap();
        for _ in 0..2 {
            objects.beat(1, &mut is_behind).await.unwrap();
            objects.claim().await.unwrap();
        }

        let go_back = "UPDATE stanchion_store.object_heartbeats SET beats = 1";
        Query::new("test", go_back).execute(&store).await.unwrap();
        let last_beat = || std::fs::read(format!("{path}/media/{NAME}")).unwrap();
        let original = last_beat();
        for _ in 0..2 {
            objects.beat(1, &mut is_behind).await.unwrap();
            assert_matches!(objects.claim().await, Err(ObjectsError::NotOwner { .. }));
        }
        assert_eq!(last_beat(), original);
        let refused = objects.take_ownership(IfAlive::Refuse).await;
        assert_matches!(refused, Err(ObjectsError::OwnerAlive { .. }));

        objects.take_ownership(IfAlive::Force).await.unwrap();
        objects.beat(1, &mut is_behind).await.unwrap();
        assert!(!is_behind);
        objects.claim().await.unwrap();
    }
}
