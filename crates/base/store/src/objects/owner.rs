//! The database that may delete objects of a store.
//!
//! A copy of a database contains the same references, but does not see the references that the
//! original adds later. If it deleted objects, the original would lose them. Therefore the store
//! names one database, by properties that a copy does not share. The processes of that database
//! write a heartbeat to the store, because the store is all that they share with a copy.

use std::os::unix::fs::MetadataExt as _;
use std::time::{Duration, UNIX_EPOCH};

use object_store::{ObjectStoreExt as _, PutMode, PutOptions, PutPayload};
use stanchion_kernel::{Timestamp, Uuid};

use super::{Objects, ObjectsError, references};
use crate::postgres::query_scalar;
use crate::{Backend, StoreError};

/// Name of the object that contains the owner. Keys of other objects have no capital letters.
const NAME: &str = "OWNER";
/// Name of the object with the time at which the owner was last alive, in microseconds since the
/// Unix epoch. It is separate from [`NAME`], so that a late heartbeat cannot undo a change of the
/// owner.
const HEARTBEAT: &str = "HEARTBEAT";
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(30);
/// Age at which a heartbeat expires. It allows for failed writes and for clock skew.
const HEARTBEAT_EXPIRY: Duration = Duration::from_mins(2);
/// Id of the cluster and of the database. Both are new after a restore with `pg_restore`.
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
        let database = self.database().await?;
        let owner = self.owner().await?;
        if owner.as_ref() == Some(&database) {
            return Ok(());
        }
        self.check_content().await?;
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

    /// Makes this database the owner of the store. Returns the previous owner if it was another
    /// database.
    ///
    /// # Errors
    /// [`ObjectsError::OwnerAlive`] if that database has a heartbeat of the last two minutes, or
    /// errors of the object store and the database.
    pub async fn take_ownership(&self, if_alive: IfAlive) -> Result<Option<String>, ObjectsError> {
        let database = self.database().await?;
        let previous = self.owner().await?.filter(|owner| *owner != database);
        if previous.is_some()
            && if_alive == IfAlive::Refuse
            && let Some(heartbeat) = self.text(HEARTBEAT).await?
        {
            // A damaged heartbeat does not prove that the owner has stopped.
            let now = self.store.clock().now();
            let age = now.since(heartbeat.parse().map_or(now, Timestamp::from_micros));
            if age < HEARTBEAT_EXPIRY {
                return Err(ObjectsError::OwnerAlive { age });
            }
        }
        self.objects.put(&self.at(NAME), database.into()).await?;
        self.write_heartbeat().await?;
        Ok(previous)
    }

    /// Writes a heartbeat every 30 seconds while this database owns the store, forever. Run it in
    /// each process that uses the objects.
    pub async fn heartbeat(&self) {
        let mut ticks = tokio::time::interval(HEARTBEAT_INTERVAL);
        let mut database = None;
        loop {
            ticks.tick().await;
            // The heartbeat continues during an outage of the database, which is when an operator
            // tries a restore.
            if let Ok(Ok(current)) = tokio::time::timeout(self.timeout, self.database()).await {
                database = Some(current);
            }
            let written = match self.owner().await {
                Ok(owner) if owner.is_some() && owner == database => self.write_heartbeat().await,
                other => other.map(drop),
            };
            if let Err(error) = written {
                tracing::warn!(%error, "cannot write the heartbeat to the object store");
            }
        }
    }

    async fn write_heartbeat(&self) -> Result<(), ObjectsError> {
        let now = self.store.clock().now().as_micros().to_string();
        self.objects.put(&self.at(HEARTBEAT), now.into()).await?;
        Ok(())
    }

    /// Checks that the store contains one of the newest objects of this database, if there are any.
    /// This detects a server that is configured with the wrong store. Objects that were already
    /// missing when [`Objects::take_ownership`] was called are ignored.
    ///
    /// # Errors
    /// [`ObjectsError::OtherStore`], or errors of the object store and the database.
    pub async fn check_content(&self) -> Result<(), ObjectsError> {
        let newest = references::newest(&self.store, Uuid::nil()).await?;
        for key in &newest {
            match self.objects.head(&self.at(key)).await {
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

    async fn owner(&self) -> Result<Option<String>, ObjectsError> {
        self.text(NAME).await
    }

    async fn text(&self, name: &str) -> Result<Option<String>, ObjectsError> {
        match self.objects.get(&self.at(name)).await {
            Ok(found) => {
                let bytes = found.bytes().await?;
                Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
            }
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Identifies the database. A disk snapshot and a physical copy of a PostgreSQL cluster have
    /// the same text as the original.
    async fn database(&self) -> Result<String, ObjectsError> {
        match self.store.backend() {
            Backend::Sqlite(sqlite) => {
                let file = tokio::fs::metadata(sqlite.path()).await?;
                // The number of the device can change at a restart of the machine. Some file
                // systems do not record the creation.
                let created = file
                    .created()
                    .ok()
                    .and_then(|at| at.duration_since(UNIX_EPOCH).ok());
                let created = created.unwrap_or_default().as_nanos();
                Ok(format!("sqlite file {}/{created}", file.ino()))
            }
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
