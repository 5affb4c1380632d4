use std::os::unix::fs::MetadataExt as _;
use std::time::UNIX_EPOCH;

use stanchion_kernel::{Entropy, Ids, Uuid};

use crate::feed::{Start, position_at};
use crate::postgres::{query, query_as, query_scalar, script};
use crate::store::{Backend, Store};
use crate::{Postgres, Sqlite, StoreError};

const ENSURE_SQLITE: &str = "INSERT INTO stanchion_store_instance (one, id, secret) VALUES (1, ?1, ?2) ON CONFLICT DO NOTHING";
const SELECT_SQLITE: &str = "SELECT id, secret FROM stanchion_store_instance";
const ENSURE_POSTGRES: &str = "INSERT INTO stanchion_store.instance (id, secret, written_by, cluster)
    VALUES ($1, $2, pg_current_xact_id(), coalesce(stanchion_store.cluster_id(), 'stanchion_store.instance'::regclass::bigint))
    ON CONFLICT DO NOTHING";
const SELECT_POSTGRES: &str = "SELECT id, secret FROM stanchion_store.instance";
const RENEW_SQLITE: &str = "UPDATE stanchion_store_instance SET id = ?2 WHERE id = ?1";
const RENEW_POSTGRES: &str = include_str!("instance/renew_postgres.sql");
const IS_DUMP: &str = include_str!("instance/is_dump_postgres.sql");
const ADOPT_FEED: &str = include_str!("instance/adopt_feed_postgres.sql");
const DATABASE_OID: &str = "SELECT oid::text FROM pg_database WHERE datname = current_database()";
const CLEAR_TIMELINES: &str = "DELETE FROM stanchion_store.timelines";

/// Secret of a database. All servers on it see the same one; a new database has a new one.
#[derive(Clone)]
pub struct Instance {
    secret: Vec<u8>,
}

impl std::fmt::Debug for Instance {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Instance").finish_non_exhaustive()
    }
}

impl Instance {
    /// Derives a key for one purpose from the configured secret, or from the secret in the
    /// database.
    ///
    /// `context` contains application, date and purpose, as BLAKE3 requires for key derivation.
    pub fn derive_key(&self, context: &str) -> [u8; 32] {
        blake3::derive_key(context, &self.secret)
    }
}

impl Store {
    /// Reads the instance, or creates it at the first start.
    pub(crate) async fn read_instance(&self) -> Result<Instance, StoreError> {
        let (_, stored) = self.ensure_instance().await?;
        let secret = self.config().secret.clone().unwrap_or(stored);
        Ok(Instance { secret })
    }

    async fn ensure_instance(&self) -> Result<(Uuid, Vec<u8>), StoreError> {
        let secret: [u8; 32] = self.entropy().bytes();
        let (id, secret) = match self.backend() {
            Backend::Sqlite(sqlite) => ensure_sqlite(sqlite, self.new_id(), secret).await?,
            Backend::Postgres(postgres) => ensure_postgres(postgres, self.new_id(), secret).await?,
        };
        if id.is_nil() {
            let advice = "use a new database".to_owned();
            return Err(StoreError::IncompleteRestore(advice));
        }
        Ok((id, secret))
    }

    pub(crate) fn new_id(&self) -> Uuid {
        Ids::new(self.clock().clone(), Entropy::system()).next()
    }

    /// Whether the database was loaded from a dump of PostgreSQL, and no process has made it
    /// [ready](Store::ready) since. Call it only if the database [is writable](Store::is_writable).
    pub async fn is_new_from_dump(&self) -> Result<bool, StoreError> {
        let Backend::Postgres(postgres) = self.backend() else {
            return Ok(false);
        };
        let read = query_scalar(IS_DUMP).fetch_optional(postgres.pool());
        Ok(postgres.timed("is_dump", read).await?.unwrap_or(false))
    }

    /// Describes the SQLite file, or the database within its cluster. A copy of the file and a
    /// clone of the database get another text. A standby, a disk snapshot and the result of
    /// `pg_upgrade` do not.
    pub async fn location(&self) -> Result<String, StoreError> {
        match self.backend() {
            Backend::Sqlite(sqlite) => describe_file(sqlite).await.map_err(|error| {
                let path = sqlite.path().display();
                StoreError::Unavailable(format!("cannot read {path}: {error}"))
            }),
            Backend::Postgres(postgres) => {
                let read = query_scalar(DATABASE_OID).fetch_one(postgres.pool());
                let oid: String = postgres.timed("location", read).await?;
                Ok(format!("postgres database {oid}"))
            }
        }
    }

    /// Gives the database a new incarnation, as after a restore. Consumers of the change feed are
    /// notified, and each `ETag` becomes invalid.
    pub async fn renew_incarnation(&self) -> Result<(), StoreError> {
        let (id, _) = self.ensure_instance().await?;
        self.renew(id).await?;
        position_at(self, Start::Now).await.map(drop)
    }

    /// Replaces the id of the instance, unless another process has replaced it already.
    pub(crate) async fn renew(&self, instance: Uuid) -> Result<(), StoreError> {
        let new = self.new_id();
        let is_renewed = match self.backend() {
            Backend::Sqlite(sqlite) => {
                let renew = move |connection: &rusqlite::Connection| -> Result<bool, StoreError> {
                    let ids = (instance.as_bytes(), new.as_bytes());
                    Ok(connection.execute(RENEW_SQLITE, ids)? > 0)
                };
                sqlite.write_unhinted("renew_instance", renew).await?
            }
            Backend::Postgres(postgres) => renew_postgres(postgres, instance, new).await?,
        };
        if is_renewed {
            tracing::warn!("the database was restored or replaced; it has a new incarnation");
        }
        Ok(())
    }
}

/// Identifies a SQLite file by properties that a copy does not share.
pub(crate) async fn describe_file(sqlite: &Sqlite) -> std::io::Result<String> {
    let file = tokio::fs::metadata(sqlite.path()).await?;
    // The number of the device can change at a restart of the machine. Some file systems do not
    // record the creation.
    let created = file
        .created()
        .ok()
        .and_then(|at| at.duration_since(UNIX_EPOCH).ok());
    let created = created.unwrap_or_default().as_nanos();
    Ok(format!("sqlite file {}/{created}", file.ino()))
}

/// The feed keeps its entries in every case, because subscribers still wait for them.
async fn renew_postgres(
    postgres: &Postgres,
    instance: Uuid,
    new: Uuid,
) -> Result<bool, StoreError> {
    let mut tx = postgres.begin().await?;
    let is_dump: bool = query_scalar(IS_DUMP).fetch_one(&mut tx).await?;
    let renew = query_scalar(RENEW_POSTGRES).bind(instance).bind(new);
    let renewed: Option<bool> = renew.fetch_optional(&mut tx).await?;
    let Some(has_moved) = renewed else {
        tx.rollback().await?;
        return Ok(false);
    };
    if has_moved || is_dump {
        // Each cluster numbers its timelines from 1.
        script(CLEAR_TIMELINES).execute(&mut tx).await?;
    }
    if is_dump {
        // A restored feed can be large.
        tx.allow_long_work().await?;
        script(ADOPT_FEED).execute(&mut tx).await?;
    }
    tx.commit().await?;
    Ok(true)
}

async fn ensure_sqlite(
    sqlite: &Sqlite,
    id: Uuid,
    secret: [u8; 32],
) -> Result<(Uuid, Vec<u8>), StoreError> {
    let found = sqlite.read("instance", select_sqlite).await?;
    if let Some(found) = found {
        return Ok(found);
    }
    let write = move |connection: &rusqlite::Connection| {
        connection.execute(ENSURE_SQLITE, (id.as_bytes(), secret))?;
        select_sqlite(connection)?.ok_or_else(|| StoreError::Corrupt("no instance".to_owned()))
    };
    let written = sqlite.write("instance", write).await;
    written.map_err(|error| sqlite.explain(error))
}

fn select_sqlite(connection: &rusqlite::Connection) -> Result<Option<(Uuid, Vec<u8>)>, StoreError> {
    use rusqlite::OptionalExtension as _;
    let row = connection
        .query_row(SELECT_SQLITE, [], |row| {
            Ok((row.get::<_, [u8; 16]>(0)?, row.get(1)?))
        })
        .optional()?;
    Ok(row.map(|(id, secret)| (Uuid::from_bytes(id), secret)))
}

async fn ensure_postgres(
    postgres: &Postgres,
    id: Uuid,
    secret: [u8; 32],
) -> Result<(Uuid, Vec<u8>), StoreError> {
    let pool = postgres.pool();
    // A standby only allows the read.
    let found = query_as(SELECT_POSTGRES).fetch_optional(pool).await?;
    if let Some(found) = found {
        return Ok(found);
    }
    let ensured = query(ENSURE_POSTGRES)
        .bind(id)
        .bind(secret.as_slice())
        .execute(pool.for_writes())
        .await;
    ensured.map_err(StoreError::of_commit)?;
    Ok(query_as(SELECT_POSTGRES).fetch_one(pool).await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_second_of_two_concurrent_first_starts_keeps_the_identity() {
        let connection = rusqlite::Connection::open_in_memory().unwrap();
        let tables = include_str!("../migrations/sqlite/0001_init.sql");
        connection.execute_batch(tables).unwrap();
        for (byte, created) in [(1_u8, 1), (2, 0)] {
            let identity = ([byte; 16], [byte; 32]);
            assert_eq!(
                connection.execute(ENSURE_SQLITE, identity).unwrap(),
                created
            );
        }
        let (id, _) = select_sqlite(&connection).unwrap().unwrap();
        assert_eq!(id.into_bytes(), [1; 16]);
    }
}
