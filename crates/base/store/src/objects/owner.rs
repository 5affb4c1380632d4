//! The database that may delete objects of a store.
//!
//! A copy of a database contains the same references, but does not see the references that the
//! original adds later. If it deleted objects, the original would lose them. Therefore the store
//! names one database, by properties that a copy does not share. The processes of that database
//! write a heartbeat to the store, because the store is all that they share with a copy.

use std::time::Duration;

use object_store::{ObjectStoreExt as _, PutMode, PutOptions, PutPayload};
use stanchion_kernel::Uuid;

use super::{Objects, ObjectsError, references};
use crate::instance::describe_file;
use crate::postgres::query_scalar;
use crate::{Backend, StoreError};

/// Name of the object that contains the owner. Keys of other objects have no capital letters.
const NAME: &str = "OWNER";
/// Age at which a heartbeat expires. It allows for failed writes and for clock skew.
const HEARTBEAT_EXPIRY: Duration = Duration::from_mins(2);
/// Id of the cluster and of the database. Both are new after `pg_restore`, and the first after
/// `pg_upgrade`.
const DATABASE: &str = include_str!("database_postgres.sql");

/// Behavior of [`Objects::take_ownership`] if another database owns the store and is alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IfAlive {
    /// Change nothing.
    Refuse,
    /// Take the store. The previous owner can then lose objects.
    Force,
}

impl Objects {
    /// Checks that this database is the owner of the store. A store without an owner gets this
    /// database as its owner.
    ///
    /// # Errors
    /// [`ObjectsError::OtherStore`], [`ObjectsError::NotOwner`], or errors of the object store and
    /// the database.
    pub async fn claim(&self) -> Result<(), ObjectsError> {
        // A database can own several stores, if each server has started with one of its own.
        self.is_recorded().await?;
        let database = self.database().await?;
        let owner = self.owner_as_seen_by(&database).await?;
        if owner.as_ref() == Some(&database) {
            return Ok(());
        }
        self.check_newest().await?;
        if let Some(owner) = owner {
            return Err(ObjectsError::NotOwner { owner });
        }
        let at = self.at(NAME);
        let create = PutOptions::from(PutMode::Create);
        let payload = PutPayload::from(database.clone());
        match self.objects.put_opts(&at, payload, create).await {
            Ok(_) => Ok(()),
            // Another database was faster.
            Err(object_store::Error::AlreadyExists { .. }) => {
                is_owner(&database, self.owner().await?.unwrap_or_default())
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Like [`Objects::claim`], but only checks that no other database owns the store.
    pub async fn check_owner(&self) -> Result<(), ObjectsError> {
        let database = self.database().await?;
        match self.owner_as_seen_by(&database).await? {
            Some(owner) => is_owner(&database, owner),
            None => Ok(()),
        }
    }

    /// Makes this database the owner of the store, and the store the one with its objects. Returns
    /// the previous owner if it was another database.
    ///
    /// # Errors
    /// [`ObjectsError::OwnerAlive`] if that database has a heartbeat of the last two minutes, or
    /// errors of the object store and the database.
    pub async fn take_ownership(&self, if_alive: IfAlive) -> Result<Option<String>, ObjectsError> {
        let database = self.database().await?;
        let owner = self.owner_as_seen_by(&database).await?;
        let previous = owner.filter(|owner| *owner != database);
        if previous.is_some()
            && if_alive == IfAlive::Refuse
            && let Some(heartbeat) = self.last_heartbeat().await?
        {
            let age = self.store.clock().now().since(heartbeat.at);
            if age < HEARTBEAT_EXPIRY {
                return Err(ObjectsError::OwnerAlive { age });
            }
        }
        self.replace_identity().await?;
        self.objects.put(&self.at(NAME), database.into()).await?;
        self.take_lead().await?;
        Ok(previous)
    }

    /// Like [`Objects::check_identity`], and also detects a store that has lost its objects.
    ///
    /// # Errors
    /// [`ObjectsError::OtherStore`], or errors of the object store and the database.
    pub async fn check_content(&self) -> Result<(), ObjectsError> {
        self.is_recorded().await?;
        self.check_newest().await
    }

    /// Checks that the store contains one of the newest objects of this database, if there are any.
    /// Objects that were already missing when [`Objects::take_ownership`] was called are ignored.
    pub(super) async fn check_newest(&self) -> Result<(), ObjectsError> {
        let newest = references::newest(&self.store, Uuid::nil()).await?;
        for key in &newest {
            match self.call(self.objects.head(&self.at(key))).await? {
                Ok(_) => return Ok(()),
                Err(object_store::Error::NotFound { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        if newest.is_empty() || self.is_newer_than_references().await? {
            return Ok(());
        }
        Err(ObjectsError::OtherStore)
    }

    /// Whether this database became the owner of the store after it added its newest reference.
    async fn is_newer_than_references(&self) -> Result<bool, ObjectsError> {
        if self.owner().await? != Some(self.database().await?) {
            return Ok(false);
        }
        let owned_since = self.objects.head(&self.at(NAME)).await?.last_modified;
        let millis = u128::try_from(owned_since.timestamp_millis()).unwrap_or_default();
        // A UUIDv7 starts with its time in milliseconds, in 48 bits.
        let first = Uuid::from_u128(millis << 80);
        Ok(references::newest(&self.store, first).await?.is_empty())
    }

    /// Returns the owner. The text differs from `database` if that is only a snapshot of the owner.
    async fn owner_as_seen_by(&self, database: &str) -> Result<Option<String>, ObjectsError> {
        match self.owner().await? {
            Some(owner) if owner == database && self.is_behind().await? => {
                Ok(Some(format!("a later state of {owner}")))
            }
            owner => Ok(owner),
        }
    }

    pub(super) async fn owner(&self) -> Result<Option<String>, ObjectsError> {
        self.text(NAME).await
    }

    pub(super) async fn text(&self, name: &str) -> Result<Option<String>, ObjectsError> {
        let read = async { self.objects.get(&self.at(name)).await?.bytes().await };
        match self.call(read).await? {
            Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Identifies the database. A disk snapshot and a physical copy of a PostgreSQL cluster have
    /// the same text as the original, and only their heartbeats tell them apart.
    pub(super) async fn database(&self) -> Result<String, ObjectsError> {
        match self.store.backend() {
            Backend::Sqlite(sqlite) => Ok(describe_file(sqlite).await?),
            Backend::Postgres(postgres) => {
                let read = query_scalar(DATABASE).fetch_one(postgres.pool());
                let read = postgres.timed("object_owner", read).await;
                let id: String = read.map_err(StoreError::from)?;
                Ok(format!("postgres database {id}"))
            }
        }
    }
}

fn is_owner(database: &str, owner: String) -> Result<(), ObjectsError> {
    if owner == database {
        Ok(())
    } else {
        Err(ObjectsError::NotOwner { owner })
    }
}
