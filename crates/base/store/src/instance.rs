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
const CLEAR_FEED: &str = include_str!("instance/clear_feed_postgres.sql");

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

    fn new_id(&self) -> Uuid {
        Ids::new(self.clock().clone(), Entropy::system()).next()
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

/// Also clears a feed from a dump, whose entries have the transaction ids of another cluster. A
/// database that has only lost commits keeps its feed, because subscribers still wait for those
/// entries.
async fn renew_postgres(
    postgres: &Postgres,
    instance: Uuid,
    new: Uuid,
) -> Result<bool, StoreError> {
    let mut tx = postgres.begin().await?;
    let renew = query_scalar(RENEW_POSTGRES).bind(instance).bind(new);
    let was_copied: Option<bool> = renew.fetch_optional(&mut tx).await?;
    if was_copied == Some(true) {
        // A restored feed can be large.
        tx.allow_long_work().await?;
        script(CLEAR_FEED).execute(&mut tx).await?;
    }
    tx.commit().await?;
    Ok(was_copied.is_some())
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
