//! The one object store that has a database's objects.
//!
//! Suppose two servers share a database, and each has a directory of its own. Both would accept
//! uploads, and report the other's objects as deleted. To prevent that, a store has a random id,
//! and the first write records it in the database. Every other store then counts as unavailable.
//!
//! Until that write, any store will do, so a new shop can change its store freely. A copy of the
//! store has the same id, so the objects can move.

use object_store::{PutMode, PutOptions};

use super::{Found, ObjectKey, Objects, ObjectsError, Wanted};
use crate::StoreError;
use crate::query::Query;

/// Name of the object with the store's id.
const NAME: &str = "ID";
const READ: &str = "SELECT id FROM stanchion_store.object_store";
/// Keeps the id of a concurrent first write, unless `$2` is true.
const RECORD: &str =
    "INSERT INTO stanchion_store.object_store AS recorded (one, id) VALUES (true, $1)
    ON CONFLICT (one) DO UPDATE SET id = CASE WHEN $2 THEN excluded.id ELSE recorded.id END
    RETURNING id";

impl Objects {
    /// Like [`Objects::get`], but returns [`ObjectsError::NotFound`] only if the object is missing
    /// from the store with the database's objects. Use it if you take that error as final.
    ///
    /// # Errors
    /// Those of [`Objects::get`] and [`Objects::check_identity`].
    pub async fn get_checked(
        &self,
        key: &ObjectKey,
        wanted: Wanted,
    ) -> Result<Found, ObjectsError> {
        match self.get(key, wanted).await {
            Err(ObjectsError::NotFound) => {
                self.check_identity().await?;
                // The first read may have found the empty mount point of a volume that is back now.
                self.get(key, wanted).await
            }
            found => found,
        }
    }

    /// Checks that this is the store with the database's objects.
    ///
    /// # Errors
    /// [`ObjectsError::OtherStore`], or errors of the object store and the database.
    pub async fn check_identity(&self) -> Result<(), ObjectsError> {
        if self.is_recorded().await? {
            return Ok(());
        }
        self.check_newest().await
    }

    /// Like [`Objects::check_identity`], and records this store if the database has none yet. Call
    /// it before you write an object that is not derived from one in the store.
    pub async fn record_identity(&self) -> Result<(), ObjectsError> {
        if self.is_recorded().await? {
            return Ok(());
        }
        self.check_newest().await?;
        let id = self.ensure_id().await?;
        if self.record(&id, false).await? == Some(id) {
            Ok(())
        } else {
            Err(ObjectsError::OtherStore)
        }
    }

    /// Records this store in place of any other.
    pub(super) async fn replace_identity(&self) -> Result<(), ObjectsError> {
        let id = self.ensure_id().await?;
        self.record(&id, true).await?;
        Ok(())
    }

    /// Returns whether the database has recorded a store, and fails if that is another one.
    pub(super) async fn is_recorded(&self) -> Result<bool, ObjectsError> {
        let read = Query::new("object_store_id", READ).read(&self.store, |row| row.get("id"));
        let Some(recorded) = read.await?.pop() else {
            return Ok(false);
        };
        if self.text(NAME).await? == Some(recorded) {
            Ok(true)
        } else {
            Err(ObjectsError::OtherStore)
        }
    }

    /// Returns the id that the database has afterward.
    async fn record(&self, id: &str, replaces: bool) -> Result<Option<String>, StoreError> {
        let record = Query::new("object_store_record", RECORD)
            .bind(id.to_owned())
            .bind(replaces);
        Ok(record.write(&self.store, |row| row.get("id")).await?.pop())
    }

    /// Returns the store's id, which it creates if there is none.
    async fn ensure_id(&self) -> Result<String, ObjectsError> {
        let id = self.store.new_id().to_string();
        let at = self.at(NAME);
        let create = PutOptions::from(PutMode::Create);
        let put = self.objects.put_opts(&at, id.clone().into(), create);
        match self.call(put).await? {
            Ok(_) => Ok(id),
            Err(object_store::Error::AlreadyExists { .. }) => {
                self.text(NAME).await?.ok_or(ObjectsError::OtherStore)
            }
            Err(error) => Err(error.into()),
        }
    }
}
