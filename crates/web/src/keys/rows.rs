use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _, Row};
use sqlx::Row as _;
use sqlx::postgres::PgRow;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::{Backend, Reserved, Store, StoreError, StoredTime, Tx, TxKind};

use super::{KeyCreator, KeyRecord, NewKey};

const FIND_SQLITE: &str = include_str!("find_sqlite.sql");
const FIND_POSTGRES: &str = include_str!("find_postgres.sql");
const INSERT_SQLITE: &str = include_str!("insert_sqlite.sql");
const INSERT_POSTGRES: &str = include_str!("insert_postgres.sql");
const LIST_SQLITE: &str = include_str!("list_sqlite.sql");
const LIST_POSTGRES: &str = include_str!("list_postgres.sql");
const DESCENDANTS_SQLITE: &str = include_str!("descendants_sqlite.sql");
const DESCENDANTS_POSTGRES: &str = include_str!("descendants_postgres.sql");
const WITH_SCOPE_SQLITE: &str = include_str!("with_scope_sqlite.sql");
const WITH_SCOPE_POSTGRES: &str = include_str!("with_scope_postgres.sql");
const LOCK_POSTGRES: &str = include_str!("lock_postgres.sql");
const REVOKE_SQLITE: &str = include_str!("revoke_sqlite.sql");
const REVOKE_POSTGRES: &str = include_str!("revoke_postgres.sql");

/// Finds a valid key and its remaining lifetime.
pub(super) async fn find_live(
    store: &Store,
    id: Uuid,
) -> Result<Option<(KeyRecord, Option<Duration>)>, StoreError> {
    let (record, now) = match &store.backend().reserved(Reserved::Keys) {
        Backend::Sqlite(sqlite) => {
            let find = move |connection: &Connection| -> Result<_, StoreError> {
                let mut statement = connection.prepare_cached(FIND_SQLITE)?;
                Ok(statement
                    .query_row([id.as_bytes()], from_sqlite)
                    .optional()?)
            };
            (sqlite.read("key_find", find).await?, store.clock().now())
        }
        Backend::Postgres(postgres) => {
            let find = sqlx::query(FIND_POSTGRES)
                .bind(id)
                .fetch_optional(postgres.pool());
            match postgres.timed("key_find", find).await? {
                Some(row) => (
                    Some(from_postgres(&row)?),
                    Timestamp::from_datetime(row.try_get("now")?),
                ),
                None => (None, Timestamp::default()),
            }
        }
    };
    let Some(record) = record else {
        return Ok(None);
    };
    let Some(expires_at) = record.expires_at else {
        return Ok(Some((record, None)));
    };
    let remaining_us = u64::try_from(expires_at.as_micros() - now.as_micros()).unwrap_or(0);
    Ok((remaining_us > 0).then(|| (record, Some(Duration::from_micros(remaining_us)))))
}

/// Inserts a key. Returns `None` if its creator is no longer valid.
pub(super) async fn insert(
    tx: &mut Tx,
    id: Uuid,
    hash: [u8; 32],
    new: &NewKey,
) -> Result<Option<KeyRecord>, StoreError> {
    let new = new.clone();
    let (creator, subject) = match new.created_by {
        Some(KeyCreator::Key(id)) => (Some(id), None),
        Some(KeyCreator::Token(subject)) => (None, Some(subject)),
        None => (None, None),
    };
    match tx.kind() {
        TxKind::Sqlite(tx, clock) => {
            let now = clock.now();
            let step = move |connection: &Connection| -> Result<_, StoreError> {
                let row = (
                    id.as_bytes(),
                    new.name,
                    hash,
                    new.scopes.join(" "),
                    now.as_micros(),
                    new.expires_in
                        .map(|life| now.saturating_add(life).as_micros()),
                    creator.as_ref().map(Uuid::as_bytes),
                    subject,
                );
                let inserted = connection.query_row(INSERT_SQLITE, row, from_sqlite);
                Ok(inserted.optional()?)
            };
            tx.run(step).await
        }
        TxKind::Postgres(tx) => {
            let life = new
                .expires_in
                .map(|life| i64::try_from(life.as_micros()).unwrap_or(i64::MAX));
            let row = sqlx::query(INSERT_POSTGRES)
                .bind(id)
                .bind(new.name)
                .bind(hash.as_slice())
                .bind(new.scopes)
                .bind(life)
                .bind(creator)
                .bind(subject)
                .fetch_optional(&mut **tx)
                .await?;
            row.as_ref().map(from_postgres).transpose()
        }
    }
}

pub(super) async fn list(
    store: &Store,
    before: Uuid,
    limit: u32,
) -> Result<Vec<KeyRecord>, StoreError> {
    match store.backend() {
        Backend::Sqlite(sqlite) => {
            let read = move |connection: &Connection| -> Result<Vec<KeyRecord>, StoreError> {
                let mut statement = connection.prepare_cached(LIST_SQLITE)?;
                let rows = statement.query_map((before.as_bytes(), limit), from_sqlite)?;
                Ok(rows.collect::<Result<Vec<_>, _>>()?)
            };
            sqlite.read("key_list", read).await
        }
        Backend::Postgres(postgres) => {
            let list = sqlx::query(LIST_POSTGRES)
                .bind(before)
                .bind(i64::from(limit));
            let rows = postgres
                .timed("key_list", list.fetch_all(postgres.pool()))
                .await?;
            rows.iter().map(from_postgres).collect()
        }
    }
}

/// Lists the ids of the newest valid keys with a scope.
pub(super) async fn with_scope(
    store: &Store,
    scope: &'static str,
    limit: u32,
) -> Result<Vec<Uuid>, StoreError> {
    match store.backend() {
        Backend::Sqlite(sqlite) => {
            let now = store.clock().now().as_micros();
            let read = move |connection: &Connection| -> Result<Vec<Uuid>, StoreError> {
                let mut statement = connection.prepare_cached(WITH_SCOPE_SQLITE)?;
                let ids = statement
                    .query_map((scope, limit, now), |row| row.get(0).map(Uuid::from_bytes))?;
                Ok(ids.collect::<Result<_, _>>()?)
            };
            sqlite.read("key_with_scope", read).await
        }
        Backend::Postgres(postgres) => {
            let list = sqlx::query_scalar(WITH_SCOPE_POSTGRES)
                .bind(scope)
                .bind(i64::from(limit));
            Ok(postgres
                .timed("key_with_scope", list.fetch_all(postgres.pool()))
                .await?)
        }
    }
}

/// Lists valid keys that a key has created, directly or through other keys.
pub(super) async fn descendants(
    store: &Store,
    id: Uuid,
    limit: u32,
) -> Result<Vec<KeyRecord>, StoreError> {
    match store.backend() {
        Backend::Sqlite(sqlite) => {
            let now = store.clock().now().as_micros();
            let read = move |connection: &Connection| -> Result<Vec<KeyRecord>, StoreError> {
                let mut statement = connection.prepare_cached(DESCENDANTS_SQLITE)?;
                let rows = statement.query_map((id.as_bytes(), limit, now), from_sqlite)?;
                Ok(rows.collect::<Result<Vec<_>, _>>()?)
            };
            sqlite.read("key_descendants", read).await
        }
        Backend::Postgres(postgres) => {
            let list = sqlx::query(DESCENDANTS_POSTGRES)
                .bind(id)
                .bind(i64::from(limit));
            let rows = postgres
                .timed("key_descendants", list.fetch_all(postgres.pool()))
                .await?;
            rows.iter().map(from_postgres).collect()
        }
    }
}

/// Revokes up to `limit` of the key and its descendants, and returns their ids.
pub(super) async fn revoke(
    tx: &mut Tx,
    id: Uuid,
    with_descendants: bool,
    limit: u32,
) -> Result<Vec<Uuid>, StoreError> {
    match tx.kind() {
        TxKind::Sqlite(tx, clock) => {
            let now = clock.now().as_micros();
            let step = move |connection: &Connection| -> Result<Vec<Uuid>, StoreError> {
                let mut statement = connection.prepare_cached(REVOKE_SQLITE)?;
                let row = (id.as_bytes(), with_descendants, limit, now);
                let revoked =
                    statement.query_map(row, |row| row.get("id").map(Uuid::from_bytes))?;
                Ok(revoked.collect::<Result<Vec<_>, _>>()?)
            };
            tx.run(step).await
        }
        TxKind::Postgres(tx) => {
            // No key can be created until the commit. Otherwise a descendant could create one that the statement does not see.
            sqlx::query(LOCK_POSTGRES).execute(&mut **tx).await?;
            let revoked = sqlx::query_scalar(REVOKE_POSTGRES)
                .bind(id)
                .bind(with_descendants)
                .bind(i64::from(limit));
            Ok(revoked.fetch_all(&mut **tx).await?)
        }
    }
}

fn from_sqlite(row: &Row<'_>) -> rusqlite::Result<KeyRecord> {
    let scopes: String = row.get("scopes")?;
    let at = |micros: Option<i64>| micros.map(Timestamp::from_micros);
    Ok(KeyRecord {
        id: Uuid::from_bytes(row.get("id")?),
        // SQLite accepts text that is not UTF-8, and one such name must not fail the list of all keys.
        name: String::from_utf8_lossy(row.get_ref("name")?.as_bytes()?).into_owned(),
        hash: row.get("hash")?,
        scopes: scopes.split_whitespace().map(str::to_owned).collect(),
        created_at: Timestamp::from_micros(row.get("created_at_us")?),
        expires_at: at(row.get("expires_at_us")?),
        revoked_at: at(row.get("revoked_at_us")?),
        created_by: creator(
            row.get::<_, Option<_>>("creator_key")?
                .map(Uuid::from_bytes),
            row.get("creator_subject")?,
        ),
    })
}

fn from_postgres(row: &PgRow) -> Result<KeyRecord, StoreError> {
    let hash: Vec<u8> = row.try_get("hash")?;
    let scopes: Vec<Option<String>> = row.try_get("scopes")?;
    let at = |column: &str| -> Result<Option<Timestamp>, sqlx::Error> {
        Ok(row.try_get::<Option<_>, _>(column)?.map(StoredTime::get))
    };
    Ok(KeyRecord {
        id: row.try_get("id")?,
        name: row.try_get("name")?,
        hash: hash
            .try_into()
            .map_err(|_| StoreError::Corrupt("invalid hash of an API key".to_owned()))?,
        scopes: scopes.into_iter().flatten().collect(),
        created_at: StoredTime::get(row.try_get("created_at")?),
        expires_at: at("expires_at")?,
        revoked_at: at("revoked_at")?,
        created_by: creator(row.try_get("creator_key")?, row.try_get("creator_subject")?),
    })
}

fn creator(key: Option<Uuid>, subject: Option<String>) -> Option<KeyCreator> {
    key.map(KeyCreator::Key).or(subject.map(KeyCreator::Token))
}
