use std::time::Duration;

use stanchion_kernel::Uuid;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Reserved, Store, StoreError, Tx, TxKind};

use super::{KeyCreator, KeyRecord, NewKey};
use crate::name_set::NameSet;
use crate::role::Role;

/// Finds a valid key and its remaining lifetime.
pub(super) async fn find_live(
    store: &Store,
    id: Uuid,
) -> Result<Option<(KeyRecord, Option<Duration>)>, StoreError> {
    let sql = "SELECT id, name, hash, scopes, queues, limits, created_at, expires_at, revoked_at, creator_key, creator_subject, creator_person,
            now() AS read_at
        FROM stanchion_web.keys WHERE id = $1 AND revoked_at IS NULL AND coalesce(expires_at > now(), true)";
    let find = Query::new("key_find", sql).bind(id);
    let found = find.reserved(Reserved::Keys).read(store, |row| {
        let key = record(row)?;
        let now = row.time("read_at")?;
        let remaining = key.expires_at.map(|expires_at| expires_at.since(now));
        Ok((key, remaining))
    });
    Ok(found.await?.pop())
}

/// Finds a valid session and its remaining lifetime. A damaged role has no scopes.
pub(super) async fn find_session(
    store: &Store,
    id: Uuid,
) -> Result<Option<(KeyRecord, Option<Duration>)>, StoreError> {
    let sql = "SELECT s.id, person_id, name, role, hash, s.created_at, expires_at, now() AS read_at
        FROM stanchion_web.sessions AS s JOIN stanchion_web.people AS p ON p.id = person_id
        WHERE s.id = $1 AND expires_at > now()";
    let find = Query::new("session_find", sql).bind(id);
    let found = find.reserved(Reserved::Keys).read(store, |row| {
        let role = row.get::<String>("role")?.parse::<Role>();
        let scopes = role.map(Role::scopes).unwrap_or_default();
        let expires_at = row.time("expires_at")?;
        let session = KeyRecord {
            id: row.get("id")?,
            name: row.lossy_text("name")?,
            hash: hash(row)?,
            scopes: scopes.iter().map(ToString::to_string).collect(),
            queues: NameSet::default(),
            limits: NameSet::default(),
            created_at: row.time("created_at")?,
            expires_at: Some(expires_at),
            revoked_at: None,
            created_by: None,
            session_of: Some(row.get("person_id")?),
        };
        Ok((session, Some(expires_at.since(row.time("read_at")?))))
    });
    Ok(found.await?.pop())
}

/// Inserts a key. Returns `None` if its creator is no longer valid.
pub(super) async fn insert(
    tx: &mut Tx,
    id: Uuid,
    hash: [u8; 32],
    new: NewKey,
) -> Result<Option<KeyRecord>, StoreError> {
    let (creator, person, subject) = match new.created_by {
        Some(KeyCreator::Key(id)) => (Some(id), None, None),
        Some(KeyCreator::Person(id)) => (None, Some(id), None),
        Some(KeyCreator::Token(subject)) => (None, None, Some(subject)),
        None => (None, None, None),
    };
    let insert = Query::new("key_insert", include_str!("insert.sql"))
        .bind(id)
        .bind(new.name)
        .bind(hash.to_vec())
        .bind_words(&new.scopes)
        .bind_duration(new.expires_in)
        .bind(creator)
        .bind(subject)
        .bind(new.queues.to_stored())
        .bind(person)
        .bind(new.limits.to_stored());
    Ok(insert.run_in(tx, record).await?.pop())
}

pub(super) async fn list(
    store: &Store,
    before: Uuid,
    limit: u32,
) -> Result<Vec<KeyRecord>, StoreError> {
    let sql = "SELECT id, name, hash, scopes, queues, limits, created_at, expires_at, revoked_at, creator_key, creator_subject, creator_person
        FROM stanchion_web.keys WHERE id < $1 ORDER BY id DESC LIMIT $2";
    let list = Query::new("key_list", sql).bind(before);
    list.bind(i64::from(limit)).read(store, record).await
}

/// Lists the ids of the newest valid keys with a scope.
pub(super) async fn with_scope(
    store: &Store,
    scope: &str,
    limit: u32,
) -> Result<Vec<Uuid>, StoreError> {
    let sql = "SELECT id FROM stanchion_web.keys WHERE revoked_at IS NULL AND coalesce(expires_at > now(), true)
        AND $1 = ANY (scopes) --? postgres
        AND instr(' ' || scopes || ' ', ' ' || $1 || ' ') > 0 --? !postgres
        ORDER BY id DESC LIMIT $2";
    let list = Query::new("key_with_scope", sql)
        .bind(scope.to_owned())
        .bind(i64::from(limit));
    list.read(store, |row| row.get("id")).await
}

/// Lists valid keys that a key or a person has created, directly or through other keys.
pub(super) async fn descendants(
    store: &Store,
    id: Uuid,
    limit: u32,
) -> Result<Vec<KeyRecord>, StoreError> {
    descendants_query(id, limit).read(store, record).await
}

/// Like [`descendants`], in a transaction.
pub(super) async fn descendants_in(
    tx: &mut Tx,
    id: Uuid,
    limit: u32,
) -> Result<Vec<KeyRecord>, StoreError> {
    descendants_query(id, limit).run_in(tx, record).await
}

fn descendants_query(id: Uuid, limit: u32) -> Query {
    Query::new("key_descendants", include_str!("descendants.sql"))
        .bind(id)
        .bind(i64::from(limit))
}

pub(super) async fn created_by_person(
    store: &Store,
    person: Uuid,
) -> Result<Vec<Uuid>, StoreError> {
    let sql = "WITH RECURSIVE created AS (
            SELECT id FROM stanchion_web.keys WHERE creator_person = $1
            UNION ALL
            SELECT child.id FROM created JOIN stanchion_web.keys AS child ON child.creator_key = created.id
        )
        SELECT id FROM created";
    let list = Query::new("key_by_person", sql).bind(person);
    list.read(store, |row| row.get("id")).await
}

/// Revokes up to `limit` of the key and its descendants, and returns their ids and names.
pub(super) async fn revoke(
    tx: &mut Tx,
    id: Uuid,
    with_descendants: bool,
    limit: u32,
) -> Result<Vec<(Uuid, String)>, StoreError> {
    // No key can be created until the commit. Otherwise a descendant could create one that the
    // statement does not see. SQLite has only one writer anyway.
    if matches!(tx.kind(), TxKind::Postgres(_)) {
        let lock = "LOCK TABLE stanchion_web.keys IN SHARE ROW EXCLUSIVE MODE";
        Query::new("key_lock", lock).run_in(tx, |_| Ok(())).await?;
    }
    let revoke = Query::new("key_revoke", include_str!("revoke.sql"))
        .bind(id)
        .bind(with_descendants)
        .bind(i64::from(limit));
    revoke
        .run_in(tx, |row| Ok((row.get("id")?, row.lossy_text("name")?)))
        .await
}

fn hash(row: &Row<'_>) -> Result<[u8; 32], StoreError> {
    row.get::<Vec<u8>>("hash")?
        .try_into()
        .map_err(|_| StoreError::Corrupt("a secret's hash is not 32 bytes long".to_owned()))
}

fn record(row: &Row<'_>) -> Result<KeyRecord, StoreError> {
    let creator_key = row.get::<Option<_>>("creator_key")?;
    let creator_subject = row.get::<Option<_>>("creator_subject")?;
    let creator_person = row.get::<Option<_>>("creator_person")?;
    Ok(KeyRecord {
        id: row.get("id")?,
        // One damaged name must not fail the list of all keys.
        name: row.lossy_text("name")?,
        hash: hash(row)?,
        scopes: row.words("scopes")?,
        queues: NameSet::from_stored(row.get("queues")?),
        limits: NameSet::from_stored(row.get("limits")?),
        created_at: row.time("created_at")?,
        expires_at: row.optional_time("expires_at")?,
        revoked_at: row.optional_time("revoked_at")?,
        created_by: creator_key
            .map(KeyCreator::Key)
            .or(creator_person.map(KeyCreator::Person))
            .or(creator_subject.map(KeyCreator::Token)),
        session_of: None,
    })
}
