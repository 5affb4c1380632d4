//! The pause of a restored or copied database, so that a staging copy neither takes the messages of
//! production nor calls its webhooks.

use rusqlite::Connection;
use stanchion_guard::{Action, Entry, Origin, Switch};
use stanchion_kernel::{Ids, Timestamp, Uuid};
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError};

use crate::webhook::restore_dumped_cursors;

/// The switches that pause all sources and webhooks.
pub const ALL_SWITCHES: [Switch; 2] = [Switch::Sources, Switch::Webhooks];

const READ_LOCATION: &str = "SELECT location FROM stanchion_events.location";
const RECORD_LOCATION: &str =
    "INSERT INTO stanchion_events.location (one, location) VALUES (true, $1)
    ON CONFLICT (one) DO UPDATE SET location = excluded.location";

/// Pauses everything in a backup that is being restored. The pause is part of the restored data, so
/// no crash can separate the two.
pub fn pause_restored(backup: &Connection, id: Uuid, at: Timestamp) -> Result<(), StoreError> {
    let reason = "the database was restored from a backup";
    ALL_SWITCHES.into_iter().try_for_each(|switch| {
        let entry = pause(switch, id, at, "stanchion restore", reason);
        stanchion_guard::append_offline(backup, entry)
    })
}

/// Pauses everything if another tool has copied the database, and keeps the waiting events of a
/// dump. Call it before [`Store::ready`], after which a dump looks like an original.
pub async fn pause_if_copied(store: &Store, ids: &Ids) -> Result<(), StoreError> {
    if !store.is_writable().await? {
        return Ok(());
    }
    let is_dump = store.is_new_from_dump().await?;
    let has_moved = match recorded_location(store).await? {
        Some(recorded) => recorded != store.location().await?,
        None => false,
    };
    if !is_dump && !has_moved {
        return Ok(());
    }
    // The pause comes first, so that the next process starts over if this one crashes.
    for switch in ALL_SWITCHES {
        let now = store.clock().now();
        let entry = pause(
            switch,
            ids.next(),
            now,
            "stanchion",
            "the database is a copy",
        );
        stanchion_guard::append_overriding(store, entry).await?;
    }
    tracing::warn!(
        "the database is a copy, so sources and webhooks are paused; if it replaces the original, run `stanchion events resume`"
    );
    if is_dump {
        restore_dumped_cursors(store).await?;
    }
    record_location(store).await
}

/// Records where the database is, unless that is known. Only servers do so, because a database on
/// which none has run is a harmless template.
pub(crate) async fn record_first_location(store: &Store) -> Result<(), StoreError> {
    if recorded_location(store).await?.is_none() && store.is_writable().await? {
        record_location(store).await?;
    }
    Ok(())
}

async fn recorded_location(store: &Store) -> Result<Option<String>, StoreError> {
    let read = Query::new("location_read", READ_LOCATION).read(store, |row| row.get("location"));
    Ok(read.await?.pop())
}

async fn record_location(store: &Store) -> Result<(), StoreError> {
    let location = store.location().await?;
    let record = Query::new("location_record", RECORD_LOCATION).bind(location);
    record.execute(store).await
}

fn pause(switch: Switch, id: Uuid, at: Timestamp, credential: &str, reason: &str) -> Entry {
    Entry {
        id,
        at,
        server: String::new(),
        action: Action::Set(switch, false),
        origin: Origin {
            credential: credential.to_owned(),
            reason: Some(reason.to_owned()),
            ..Origin::default()
        },
    }
}
