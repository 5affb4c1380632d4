//! References to objects, in both databases.

use std::collections::BTreeSet;
use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::{Timestamp, Uuid};
use time::OffsetDateTime;

use super::ObjectKey;
use crate::postgres::{query, query_scalar};
use crate::{Backend, Store, StoreError, Tx, TxKind};

const CLAIM_SQLITE: &str = "INSERT INTO stanchion_store_objects (key) VALUES (?1) ON CONFLICT (key) DO UPDATE SET marked_at_us = NULL WHERE doomed_at_us IS NULL";
const CLAIM_POSTGRES: &str = "INSERT INTO stanchion_store.objects AS o (key)
    SELECT key FROM unnest($1::text[]) AS named (key) ORDER BY key
    ON CONFLICT (key) DO UPDATE SET marked_at = NULL WHERE o.doomed_at IS NULL";
const REFER_SQLITE: &str = "INSERT INTO stanchion_store_object_references (owner, key) VALUES (?1, ?2) ON CONFLICT DO NOTHING";
const REFER_POSTGRES: &str = "INSERT INTO stanchion_store.object_references (owner, key)
    SELECT $1, key FROM unnest($2::text[]) AS named (key)
    ON CONFLICT DO NOTHING";
const REFERS_SQLITE: &str =
    "SELECT EXISTS (SELECT 1 FROM stanchion_store_object_references WHERE owner = ?1 AND key = ?2)";
const REFERS_POSTGRES: &str =
    "SELECT EXISTS (SELECT FROM stanchion_store.object_references WHERE owner = $1 AND key = $2)";
const RELEASE_SQLITE: &str =
    "DELETE FROM stanchion_store_object_references WHERE owner = ?1 RETURNING key";
const RELEASE_POSTGRES: &str =
    "DELETE FROM stanchion_store.object_references WHERE owner = $1 RETURNING key";
const MARK_SQLITE: &str = "UPDATE stanchion_store_objects SET marked_at_us = ?2 WHERE key = ?1";
const MARK_POSTGRES: &str = include_str!("mark_postgres.sql");
const MARKED_SQLITE: &str = include_str!("marked_sqlite.sql");
const MARKED_POSTGRES: &str = include_str!("marked_postgres.sql");
const REFERRED_SQLITE: &str =
    "SELECT EXISTS (SELECT 1 FROM stanchion_store_object_references WHERE key = ?1)";
const REFERRED_POSTGRES: &str =
    "SELECT EXISTS (SELECT FROM stanchion_store.object_references WHERE key = $1)";
const UNMARK_SQLITE: &str = "UPDATE stanchion_store_objects SET marked_at_us = NULL WHERE key = ?1 AND doomed_at_us IS NULL";
const UNMARK_POSTGRES: &str =
    "UPDATE stanchion_store.objects SET marked_at = NULL WHERE key = $1 AND doomed_at IS NULL";
const BEGIN_DELETE_SQLITE: &str =
    "UPDATE stanchion_store_objects SET doomed_at_us = ?2 WHERE key = ?1";
const BEGIN_DELETE_POSTGRES: &str = "UPDATE stanchion_store.objects SET doomed_at = clock_timestamp() WHERE key = $1 RETURNING doomed_at";
const CANCEL_DELETE_SQLITE: &str = "UPDATE stanchion_store_objects SET doomed_at_us = NULL, marked_at_us = doomed_at_us WHERE key = ?1 AND doomed_at_us = ?2";
const CANCEL_DELETE_POSTGRES: &str = "UPDATE stanchion_store.objects SET doomed_at = NULL, marked_at = doomed_at WHERE key = $1 AND doomed_at = $2";
const NEWEST_SQLITE: &str = include_str!("newest_sqlite.sql");
const NEWEST_POSTGRES: &str = include_str!("newest_postgres.sql");
const FINISH_DELETE_SQLITE: &str =
    "DELETE FROM stanchion_store_objects WHERE key = ?1 AND doomed_at_us = ?2";
const FINISH_DELETE_POSTGRES: &str =
    "DELETE FROM stanchion_store.objects WHERE key = $1 AND doomed_at = $2";

/// The object can be created again after its deletion.
const BEING_DELETED: StoreError = StoreError::Busy("the object is being deleted");

/// Adds references from `owner` to the objects. None of them may be in deletion.
pub(super) async fn hold(tx: &mut Tx, owner: Uuid, keys: &[ObjectKey]) -> Result<(), StoreError> {
    // PostgreSQL rejects duplicate keys in one statement.
    let keys: BTreeSet<String> = keys.iter().map(ToString::to_string).collect();
    let keys: Vec<String> = keys.into_iter().collect();
    claim(tx, keys.clone()).await?;
    refer(tx, owner, keys).await
}

/// Creates or unmarks the rows of the objects. Fails if one of them is in deletion. Waits for a
/// collector that has locked a row.
pub(super) async fn claim(tx: &mut Tx, keys: Vec<String>) -> Result<(), StoreError> {
    let wanted = keys.len() as u64;
    let claimed = match tx.kind() {
        TxKind::Sqlite(tx, _) => {
            let step = move |connection: &Connection| -> Result<u64, StoreError> {
                let mut claim = connection.prepare_cached(CLAIM_SQLITE)?;
                let mut claimed = 0;
                for key in keys {
                    claimed += claim.execute([key])? as u64;
                }
                Ok(claimed)
            };
            tx.run(step).await?
        }
        TxKind::Postgres(tx) => {
            let claim = query(CLAIM_POSTGRES).bind(&keys);
            claim.execute(tx).await?
        }
    };
    if claimed < wanted {
        return Err(BEING_DELETED);
    }
    Ok(())
}

/// Adds references from `owner` to objects that have rows.
pub(super) async fn refer(tx: &mut Tx, owner: Uuid, keys: Vec<String>) -> Result<(), StoreError> {
    match tx.kind() {
        TxKind::Sqlite(tx, _) => {
            let step = move |connection: &Connection| -> Result<(), StoreError> {
                let mut refer = connection.prepare_cached(REFER_SQLITE)?;
                for key in keys {
                    refer.execute((owner.as_bytes(), key))?;
                }
                Ok(())
            };
            tx.run(step).await
        }
        TxKind::Postgres(tx) => {
            let refer = query(REFER_POSTGRES).bind(owner).bind(&keys);
            refer.execute(tx).await?;
            Ok(())
        }
    }
}

/// Whether `owner` has a reference to the object.
pub(super) async fn refers(tx: &mut Tx, owner: Uuid, key: &str) -> Result<bool, StoreError> {
    match tx.kind() {
        TxKind::Sqlite(tx, _) => {
            let key = key.to_owned();
            let step = move |connection: &Connection| -> Result<bool, StoreError> {
                let mut refers = connection.prepare_cached(REFERS_SQLITE)?;
                Ok(refers.query_row((owner.as_bytes(), key), |row| row.get(0))?)
            };
            tx.run(step).await
        }
        TxKind::Postgres(tx) => {
            let refers = query_scalar(REFERS_POSTGRES).bind(owner).bind(key);
            Ok(refers.fetch_one(tx).await?)
        }
    }
}

/// Returns the objects with the newest references from `first` or a later owner, at most 20.
pub(super) async fn newest(store: &Store, first: Uuid) -> Result<Vec<String>, StoreError> {
    match store.backend() {
        Backend::Sqlite(sqlite) => {
            let read = move |connection: &Connection| -> Result<Vec<String>, StoreError> {
                let mut newest = connection.prepare_cached(NEWEST_SQLITE)?;
                let keys = newest.query_map([first.as_bytes()], |row| row.get(0))?;
                Ok(keys.collect::<Result<_, _>>()?)
            };
            sqlite.read("newest_objects", read).await
        }
        Backend::Postgres(postgres) => {
            let read = query_scalar(NEWEST_POSTGRES).bind(first);
            let read = read.fetch_all(postgres.pool());
            Ok(postgres.timed("newest_objects", read).await?)
        }
    }
}

/// Removes all references of `owner` and marks the objects. The collector checks for other
/// references.
pub(super) async fn release(tx: &mut Tx, owner: Uuid) -> Result<(), StoreError> {
    let keys = match tx.kind() {
        TxKind::Sqlite(tx, _) => {
            let step = move |connection: &Connection| -> Result<Vec<String>, StoreError> {
                let mut release = connection.prepare_cached(RELEASE_SQLITE)?;
                let keys = release.query_map([owner.as_bytes()], |row| row.get(0))?;
                Ok(keys.collect::<Result<_, _>>()?)
            };
            tx.run(step).await?
        }
        TxKind::Postgres(tx) => {
            let release = query_scalar(RELEASE_POSTGRES).bind(owner);
            release.fetch_all(tx).await?
        }
    };
    mark(tx, keys).await
}

/// Marks objects for the collector.
pub(super) async fn mark(tx: &mut Tx, keys: Vec<String>) -> Result<(), StoreError> {
    match tx.kind() {
        TxKind::Sqlite(tx, clock) => {
            let now_us = clock.now().as_micros();
            let step = move |connection: &Connection| -> Result<(), StoreError> {
                let mut mark = connection.prepare_cached(MARK_SQLITE)?;
                for key in keys {
                    mark.execute((key, now_us))?;
                }
                Ok(())
            };
            tx.run(step).await
        }
        TxKind::Postgres(tx) => {
            let mark = query(MARK_POSTGRES).bind(&keys);
            mark.execute(tx).await?;
            Ok(())
        }
    }
}

/// Locks an object that has been marked for `grace` and is not locked. An object in deletion is
/// returned only if the deletion began `retry_after` ago. Returns `None` during a
/// [`Pause`](super::pause::Pause).
pub(super) async fn marked(
    tx: &mut Tx,
    grace: Duration,
    retry_after: Duration,
) -> Result<Option<String>, StoreError> {
    match tx.kind() {
        TxKind::Sqlite(tx, clock) => {
            let now = clock.now();
            let moments = [grace, retry_after, Duration::ZERO];
            let moments = moments.map(|ago| now.saturating_sub(ago).as_micros());
            let step = move |connection: &Connection| -> Result<Option<String>, StoreError> {
                let mut marked = connection.prepare_cached(MARKED_SQLITE)?;
                Ok(marked.query_row(moments, |row| row.get(0)).optional()?)
            };
            tx.run(step).await
        }
        TxKind::Postgres(tx) => {
            let marked = query_scalar(MARKED_POSTGRES)
                .bind(grace.as_secs_f64())
                .bind(retry_after.as_secs_f64());
            Ok(marked.fetch_optional(tx).await?)
        }
    }
}

/// Whether a locked object has references. The lock prevents new ones.
pub(super) async fn is_referred(tx: &mut Tx, key: &str) -> Result<bool, StoreError> {
    match tx.kind() {
        TxKind::Sqlite(tx, _) => {
            let key = key.to_owned();
            let step = move |connection: &Connection| -> Result<bool, StoreError> {
                let mut referred = connection.prepare_cached(REFERRED_SQLITE)?;
                Ok(referred.query_row([key], |row| row.get(0))?)
            };
            tx.run(step).await
        }
        TxKind::Postgres(tx) => {
            let referred = query_scalar(REFERRED_POSTGRES).bind(key);
            Ok(referred.fetch_one(tx).await?)
        }
    }
}

/// Unmarks an object. Returns `false` if it does not exist or is in deletion.
pub(super) async fn unmark(tx: &mut Tx, key: &str) -> Result<bool, StoreError> {
    match tx.kind() {
        TxKind::Sqlite(tx, _) => {
            let key = key.to_owned();
            let step = move |connection: &Connection| -> Result<bool, StoreError> {
                Ok(connection.prepare_cached(UNMARK_SQLITE)?.execute([key])? > 0)
            };
            tx.run(step).await
        }
        TxKind::Postgres(tx) => {
            let unmarked = query(UNMARK_POSTGRES).bind(key);
            Ok(unmarked.execute(tx).await? > 0)
        }
    }
}

/// Begins the deletion of a locked object and returns the time. The time identifies the deletion,
/// because another collector can begin a new one after a timeout.
pub(super) async fn begin_delete(tx: &mut Tx, key: &str) -> Result<Timestamp, StoreError> {
    match tx.kind() {
        TxKind::Sqlite(tx, clock) => {
            let key = key.to_owned();
            let now_us = clock.now().as_micros();
            let step = move |connection: &Connection| -> Result<(), StoreError> {
                connection
                    .prepare_cached(BEGIN_DELETE_SQLITE)?
                    .execute((key, now_us))?;
                Ok(())
            };
            tx.run(step).await?;
            Ok(Timestamp::from_micros(now_us))
        }
        TxKind::Postgres(tx) => {
            let begin = query_scalar(BEGIN_DELETE_POSTGRES).bind(key);
            let at: OffsetDateTime = begin.fetch_one(tx).await?;
            Ok(Timestamp::from_datetime(at))
        }
    }
}

/// Removes the row of an object after its deletion.
pub(super) async fn finish_delete(
    tx: &mut Tx,
    key: &str,
    began_at: Timestamp,
) -> Result<(), StoreError> {
    end(
        tx,
        (FINISH_DELETE_SQLITE, FINISH_DELETE_POSTGRES),
        key,
        began_at,
    )
    .await
}

/// Cancels the deletion of an object that still exists. It stays marked.
pub(super) async fn cancel_delete(
    tx: &mut Tx,
    key: &str,
    began_at: Timestamp,
) -> Result<(), StoreError> {
    end(
        tx,
        (CANCEL_DELETE_SQLITE, CANCEL_DELETE_POSTGRES),
        key,
        began_at,
    )
    .await
}

async fn end(
    tx: &mut Tx,
    (sqlite, postgres): (&'static str, &'static str),
    key: &str,
    began_at: Timestamp,
) -> Result<(), StoreError> {
    match tx.kind() {
        TxKind::Sqlite(tx, _) => {
            let key = key.to_owned();
            let step = move |connection: &Connection| -> Result<(), StoreError> {
                let mut end = connection.prepare_cached(sqlite)?;
                end.execute((key, began_at.as_micros()))?;
                Ok(())
            };
            tx.run(step).await
        }
        TxKind::Postgres(tx) => {
            let end = query(postgres).bind(key).bind(began_at.to_datetime());
            end.execute(tx).await?;
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use stanchion_testkit::Postgres;

    use super::*;
    use crate::{MIGRATIONS, Store};

    const FILL: &str = "
    INSERT INTO stanchion_store.objects
    SELECT 'object ' || n, CASE WHEN n % 100 = 0 THEN now() + n * interval '1 second' END
    FROM generate_series(1, 20000) AS n;
    INSERT INTO stanchion_store.object_references
    SELECT gen_random_uuid(), 'object ' || n FROM generate_series(1, 20000) AS n
    ";

    /// An object store can reject a deletion.
    async fn an_object_can_be_used_after_a_cancelled_deletion(url: &str) {
        let store = Store::connect(url).await.unwrap();
        store.migrate(&[MIGRATIONS]).await.unwrap();
        let keys = || vec!["kept".to_owned()];
        let mut tx = store.begin().await.unwrap();
        claim(&mut tx, keys()).await.unwrap();
        let began_at = begin_delete(&mut tx, "kept").await.unwrap();
        tx.commit().await.unwrap();
        let mut tx = store.begin().await.unwrap();
        // These calls belong to another deletion and have no effect.
        let another = began_at.saturating_sub(Duration::from_secs(1));
        cancel_delete(&mut tx, "kept", another).await.unwrap();
        finish_delete(&mut tx, "kept", another).await.unwrap();
        assert!(!unmark(&mut tx, "kept").await.unwrap());
        cancel_delete(&mut tx, "kept", began_at).await.unwrap();
        let again = marked(&mut tx, Duration::ZERO, Duration::from_hours(1)).await;
        assert_eq!(again.unwrap().as_deref(), Some("kept"));
        claim(&mut tx, keys()).await.unwrap();
        tx.commit().await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn an_object_can_be_used_after_a_cancelled_deletion_on_sqlite_and_postgres() {
        let directory = tempfile::tempdir().unwrap();
        let url = format!("sqlite:{}", directory.path().join("kept.db").display());
        an_object_can_be_used_after_a_cancelled_deletion(&url).await;
        let database = Postgres::shared().await.empty_database().await;
        an_object_can_be_used_after_a_cancelled_deletion(database.url()).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "needs PostgreSQL"]
    async fn every_statement_uses_an_index_on_postgres() {
        let database = Postgres::shared().await.empty_database().await;
        let store = Store::connect(database.url()).await;
        store.unwrap().migrate(&[MIGRATIONS]).await.unwrap();
        database.psql(FILL).await;
        database.psql("VACUUM ANALYZE").await;
        let statements = [
            (RELEASE_POSTGRES, "object_references_pkey"),
            (REFERS_POSTGRES, "object_references_"),
            (MARK_POSTGRES, "objects_pkey"),
            (MARKED_POSTGRES, "objects_by_mark"),
            (REFERRED_POSTGRES, "object_references_by_key"),
            (UNMARK_POSTGRES, "objects_pkey"),
            (BEGIN_DELETE_POSTGRES, "objects_pkey"),
            (CANCEL_DELETE_POSTGRES, "objects_pkey"),
            (FINISH_DELETE_POSTGRES, "objects_pkey"),
        ];
        database
            .assert_indexed(
                &statements,
                &["objects", "objects_pkey", "object_references"],
            )
            .await;
    }
}
