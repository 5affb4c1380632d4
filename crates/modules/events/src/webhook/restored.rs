//! The cursors of webhooks in a restored database.
//!
//! A cursor names transactions, which mean nothing in another database. But the entries keep their
//! numbers, so each cursor is reduced to the number of its last delivered entry.

use rusqlite::Connection;
use stanchion_store::feed::ClientPosition;
use stanchion_store::query::Query;
use stanchion_store::{Backend, Store, StoreError};

use super::row::State;

const HAS_TABLE: &str =
    "SELECT EXISTS (SELECT 1 FROM main.sqlite_schema WHERE name = 'stanchion_events_webhooks')";
const STATES: &str = "SELECT name, state FROM stanchion_events_webhooks";
const SAVE: &str = "UPDATE stanchion_events_webhooks SET state = ?2 WHERE name = ?1";

/// Lists the name and the position of each webhook in the file of a backup.
pub fn backed_up_positions(
    backup: &Connection,
) -> Result<Vec<(String, ClientPosition)>, StoreError> {
    let states = states(backup)?.into_iter();
    Ok(states
        .map(|(name, state)| (name, state.cursor.position))
        .collect())
}

/// Makes each webhook in a backup that is being restored continue with `feed.gap` and its
/// undelivered events. `last_seq` is the number of the last entry in the backup's feed, or 0.
/// `first_unread` returns the number of a webhook's first undelivered entry.
pub fn restore_cursors(
    backup: &Connection,
    last_seq: i64,
    first_unread: impl Fn(&str) -> Result<Option<i64>, StoreError>,
) -> Result<(), StoreError> {
    for (name, mut state) in states(backup)? {
        state.cursor.position = ClientPosition::restored_before(first_unread(&name)?, last_seq);
        backup.execute(SAVE, (name, state.to_json()))?;
    }
    Ok(())
}

/// Like [`restore_cursors`], for a [new dump](Store::is_new_from_dump). It can be repeated.
pub(crate) async fn restore_dumped_cursors(store: &Store) -> Result<(), StoreError> {
    let Backend::Postgres(postgres) = store.backend() else {
        return Ok(());
    };
    let sql = "SELECT name, state FROM stanchion_events.webhooks";
    let read = Query::new("webhook_states", sql).read(store, |row| {
        Ok((row.get::<String>("name")?, row.get::<String>("state")?))
    });
    for (name, dumped) in read.await? {
        let Ok(mut state) = serde_json::from_str::<State>(&dumped) else {
            continue;
        };
        state.cursor.position = state.cursor.position.in_dump(postgres).await?;
        // If another process was faster, the entries may have had new transaction ids already.
        let sql = "UPDATE stanchion_events.webhooks SET state = $2 WHERE name = $1 AND state = $3";
        let save = Query::new("webhook_restore", sql)
            .bind(name)
            .bind(state.to_json())
            .bind(dumped);
        save.execute(store).await?;
    }
    Ok(())
}

/// Leaves out a webhook with an unreadable state, which continues with `feed.gap` anyway.
fn states(backup: &Connection) -> Result<Vec<(String, State)>, StoreError> {
    // A backup can have an older schema.
    if !backup.query_row(HAS_TABLE, [], |row| row.get::<_, bool>(0))? {
        return Ok(Vec::new());
    }
    let mut statement = backup.prepare(STATES)?;
    let mut rows = statement.query([])?;
    let mut states = Vec::new();
    while let Some(row) = rows.next()? {
        if let Ok((name, state)) = <(String, String)>::try_from(row)
            && let Ok(state) = serde_json::from_str(&state)
        {
            states.push((name, state));
        }
    }
    Ok(states)
}
