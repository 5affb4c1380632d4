//! Copies objects between the object store of a server and a backup.

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use rusqlite::Connection;
use stanchion_store::StoreError;
use stanchion_store::objects::place::{Place, at, probe};

use super::transfer::{Digest, transfer};
use super::{Archive, ArchiveError, Counts, Event, OBJECTS, Schema};

const REFERENCED: &str = "SELECT DISTINCT key FROM stanchion_store_object_references WHERE key > ?1 ORDER BY key LIMIT 500";
const ADD: &str = "INSERT INTO archived_objects (key, bytes, hash) VALUES (?1, ?2, ?3)";
const LIST: &str =
    "SELECT key, bytes, hash FROM archived_objects WHERE key > ?1 ORDER BY key LIMIT 500";
const REMOVE: &str = "DELETE FROM archived_objects WHERE key = ?1";
/// Number of objects that are copied at the same time.
const CONCURRENT: usize = 8;

/// Copies the objects with references to the backup, and records their checksums in `database`.
/// Missing and unreadable objects are skipped.
pub(super) async fn back_up(
    database: &Connection,
    from: &Place,
    backup: &Place,
    on_event: &mut dyn FnMut(Event),
) -> Result<Counts, ArchiveError> {
    let mut counts = Counts::default();
    let mut last = String::new();
    loop {
        let keys = referenced(database, &last)?;
        let Some(end) = keys.last() else {
            return Ok(counts);
        };
        last.clone_from(end);
        let copies = stream::iter(keys).map(|key| async move {
            let source = at(from, &key);
            let target = at(backup, &archived(&key));
            let copy = || transfer(&source, Some(&target), None);
            let copied = skip_unreadable(from, copy).await;
            copied.map(|digest| (key, digest))
        });
        let mut copies = copies.buffer_unordered(CONCURRENT);
        while let Some((key, digest)) = copies.try_next().await? {
            if let Some(Digest { bytes, hash }) = digest {
                database.prepare_cached(ADD)?.execute((
                    key,
                    i64::try_from(bytes).unwrap_or(i64::MAX),
                    hash,
                ))?;
                counts.add(bytes);
                on_event(Event::Objects(counts));
            }
        }
    }
}

/// Removes the objects of [`Schema::damaged_objects`] from `database` and `counts`. Their files
/// remain, because an operator may be able to salvage them.
pub(super) fn forget_damaged(
    database: &Connection,
    schema: &Schema,
    counts: &mut Counts,
) -> Result<(), StoreError> {
    let mut statement = database.prepare(schema.damaged_objects)?;
    let rows = statement.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
    for (key, bytes) in rows.collect::<Result<Vec<(String, i64)>, _>>()? {
        tracing::warn!(key, "skipped an object with damaged content");
        database.prepare_cached(REMOVE)?.execute([key])?;
        counts.objects = counts.objects.saturating_sub(1);
        counts.bytes = counts.bytes.saturating_sub(bytes.unsigned_abs());
    }
    Ok(())
}

/// Copies the objects of a backup to an object store; without one, only checks them. Removes
/// damaged objects from `database`.
pub(super) async fn restore(
    database: &Connection,
    backup: &Archive,
    to: Option<&Place>,
    on_event: &mut dyn FnMut(Event),
) -> Result<(), ArchiveError> {
    let mut counts = Counts::default();
    let mut last = String::new();
    loop {
        let objects = list(database, &last)?;
        let Some((end, _)) = objects.last() else {
            return Ok(());
        };
        last.clone_from(end);
        let copies = stream::iter(objects).map(|(key, digest)| async move {
            let to = to.map(|to| at(to, &key));
            let copied = restore_object(backup, &key, to, &digest);
            copied.await.map(|is_intact| (key, digest.bytes, is_intact))
        });
        let mut copies = copies.buffer_unordered(CONCURRENT);
        while let Some((key, bytes, is_intact)) = copies.try_next().await? {
            if is_intact {
                counts.add(bytes);
                on_event(Event::Objects(counts));
            } else {
                database.prepare_cached(REMOVE)?.execute([key])?;
            }
        }
    }
}

/// Copies an object unless the target has an intact copy. Returns `false` if it is missing,
/// unreadable or damaged.
async fn restore_object(
    backup: &Archive,
    key: &str,
    to: Option<Place>,
    digest: &Digest,
) -> Result<bool, ArchiveError> {
    if let Some(to) = &to {
        match transfer(to, None, Some(digest)).await {
            Ok(Some(_)) => return Ok(true),
            Ok(None) => {}
            Err(ArchiveError::Damaged(_)) => tracing::warn!(key, "the target has a damaged copy"),
            // If the whole object store is unavailable, the write fails.
            Err(error) => tracing::warn!(key, %error, "the target has no readable copy"),
        }
    }
    let Some(source) = backup.file(&archived(key)) else {
        return Ok(false);
    };
    let copy = || transfer(&source, to.as_ref(), Some(digest));
    match skip_unreadable(&backup.place, copy).await {
        Ok(copied) => Ok(copied.is_some()),
        Err(ArchiveError::Damaged(_)) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Copies an object from `store`. Treats an unreadable object like a missing one, unless the whole
/// object store is unavailable.
async fn skip_unreadable(
    store: &Place,
    copy: impl AsyncFn() -> Result<Option<Digest>, ArchiveError>,
) -> Result<Option<Digest>, ArchiveError> {
    let mut is_repeated = false;
    loop {
        match copy().await {
            Err(error @ ArchiveError::Unreadable { .. }) if probe(store).await.is_ok() => {
                if is_repeated {
                    tracing::warn!(%error, "skipped an object");
                    return Ok(None);
                }
                // The first copy can have failed because of an outage that has ended.
                is_repeated = true;
            }
            copied => return copied,
        }
    }
}

fn archived(key: &str) -> String {
    format!("{OBJECTS}/{key}")
}

fn referenced(database: &Connection, after: &str) -> Result<Vec<String>, StoreError> {
    let mut statement = database.prepare_cached(REFERENCED)?;
    let keys = statement.query_map([after], |row| row.get(0))?;
    Ok(keys.collect::<Result<_, _>>()?)
}

fn list(database: &Connection, after: &str) -> Result<Vec<(String, Digest)>, StoreError> {
    let mut statement = database.prepare_cached(LIST)?;
    let objects = statement.query_map([after], |row| {
        let bytes = u64::try_from(row.get::<_, i64>(1)?).unwrap_or_default();
        let hash = row.get(2)?;
        Ok((row.get(0)?, Digest { bytes, hash }))
    })?;
    Ok(objects.collect::<Result<_, _>>()?)
}

impl Counts {
    fn add(&mut self, bytes: u64) {
        self.objects += 1;
        self.bytes += bytes;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use stanchion_store::objects::{ObjectsError, place};

    use super::*;

    #[tokio::test]
    async fn an_object_is_copied_after_a_short_outage() {
        let directory = tempfile::tempdir().unwrap();
        let store = place::local(directory.path().to_str().unwrap()).unwrap();
        for (failures, is_copied) in [(0, true), (1, true), (2, false)] {
            let copies = Cell::new(0);
            let copy = async || {
                copies.set(copies.get() + 1);
                if copies.get() <= failures {
                    let object = "o-1".to_owned();
                    let error = "503".to_owned();
                    let error = ObjectsError::Unavailable(error);
                    return Err(ArchiveError::Unreadable { object, error });
                }
                let hash = String::new();
                Ok(Some(Digest { bytes: 1, hash }))
            };
            let copied = skip_unreadable(&store, copy).await.unwrap();
            assert_eq!(copied.is_some(), is_copied, "{failures} failures");
        }
    }
}
