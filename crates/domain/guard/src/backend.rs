//! The audit trail and the registered servers, in either database.

use std::collections::BTreeMap;
use std::time::Duration;

use rusqlite::Connection;
use serde::Serialize;
use stanchion_kernel::Uuid;
use stanchion_store::{Backend, Migration, Migrations, Reserved, Store, StoreError};

use crate::Entry;

/// Tables of this crate.
pub const MIGRATIONS: Migrations = Migrations {
    component: "guard",
    sqlite: &[Migration {
        version: 1,
        name: "init",
        sql: include_str!("../migrations/sqlite/0001_init.sql"),
    }],
    postgres: &[Migration {
        version: 1,
        name: "init",
        sql: include_str!("../migrations/postgres/0001_init.sql"),
    }],
};

/// Id of the newest applied entry by subject.
pub(crate) type Applied = BTreeMap<String, Uuid>;

/// Returns the database with a reserved connection, because mitigations are needed most while the pool is exhausted.
fn reserved(store: &Store) -> Backend {
    store.backend().reserved(Reserved::Feed)
}

/// Appends an entry whose effect ends after `remaining`. A repeated call changes nothing.
pub(crate) async fn append(
    store: &Store,
    entry: &Entry,
    remaining: Duration,
) -> Result<(), StoreError> {
    let (id, subject, json) = (entry.id, entry.action.subject(), to_json(entry));
    match &reserved(store) {
        Backend::Sqlite(sqlite) => {
            let ends_at = store.clock().now().saturating_add(remaining).as_micros();
            let append = move |connection: &Connection| -> Result<(), StoreError> {
                let row = (id.as_bytes(), subject, json, ends_at);
                connection.execute(include_str!("backend/sqlite/append.sql"), row)?;
                Ok(())
            };
            sqlite.write_unhinted("guard_append", append).await
        }
        Backend::Postgres(postgres) => {
            let append = sqlx::query(include_str!("backend/postgres/append.sql"));
            let append = append
                .bind(id)
                .bind(subject)
                .bind(json)
                .bind(remaining.as_secs_f64());
            // The statement takes no write permit, because writes that wait for locks can hold all of them.
            postgres
                .timed("guard_append", append.execute(postgres.pool()))
                .await?;
            Ok(())
        }
    }
}

/// Appends an entry to a SQLite file that no server uses, such as a backup that is being restored. It overrides all earlier entries,
/// also if their clock was ahead.
///
/// # Errors
/// Errors of the database.
pub fn append_offline(connection: &Connection, mut entry: Entry) -> Result<(), StoreError> {
    let newest = include_str!("backend/sqlite/newest.sql");
    let newest: Option<[u8; 16]> = connection.query_row(newest, [], |row| row.get(0))?;
    let after = newest.map_or(0, |id| u128::from_be_bytes(id).saturating_add(1));
    entry.id = entry.id.max(Uuid::from_u128(after));
    let ends_at = entry.at.saturating_add(entry.action.lifetime()).as_micros();
    let row = (
        entry.id.as_bytes(),
        entry.action.subject(),
        to_json(&entry),
        ends_at,
    );
    connection.execute(include_str!("backend/sqlite/append.sql"), row)?;
    Ok(())
}

/// Reads the newest entry of each subject with its remaining time. Entries with switches of a newer release are skipped.
pub(crate) async fn current(store: &Store) -> Result<Vec<(Entry, Duration)>, StoreError> {
    let rows: Vec<(String, i64)> = match &reserved(store) {
        Backend::Sqlite(sqlite) => {
            let now = [store.clock().now().as_micros()];
            let read = move |connection: &Connection| {
                rows(connection, include_str!("backend/sqlite/current.sql"), now)
            };
            sqlite.read("guard_current", read).await?
        }
        Backend::Postgres(postgres) => {
            let read = sqlx::query_as(include_str!("backend/postgres/current.sql"));
            postgres
                .timed("guard_current", read.fetch_all(postgres.pool()))
                .await?
        }
    };
    let entry = |(json, remaining_us): (String, i64)| {
        let remaining = Duration::from_micros(remaining_us.try_into().unwrap_or_default());
        Some((serde_json::from_str(&json).ok()?, remaining))
    };
    Ok(rows.into_iter().filter_map(entry).collect())
}

/// Reads entries, newest first. Those with switches of a newer release are skipped.
pub(crate) async fn history(
    store: &Store,
    before: Uuid,
    limit: u32,
) -> Result<Vec<Entry>, StoreError> {
    let rows: Vec<(String,)> = match &reserved(store) {
        Backend::Sqlite(sqlite) => {
            let page = (*before.as_bytes(), limit);
            let read = move |connection: &Connection| {
                rows(connection, include_str!("backend/sqlite/history.sql"), page)
            };
            sqlite.read("guard_history", read).await?
        }
        Backend::Postgres(postgres) => {
            let read = sqlx::query_as(include_str!("backend/postgres/history.sql"));
            let read = read.bind(before).bind(i64::from(limit));
            postgres
                .timed("guard_history", read.fetch_all(postgres.pool()))
                .await?
        }
    };
    let entries = rows.iter().map(|(json,)| serde_json::from_str(json));
    Ok(entries.flatten().collect())
}

/// Registers a server for `lifetime`, and deletes expired registrations.
pub(crate) async fn register(
    store: &Store,
    server: &str,
    applied: &Applied,
    lifetime: Duration,
) -> Result<(), StoreError> {
    let (server, applied) = (server.to_owned(), to_json(applied));
    match &reserved(store) {
        Backend::Sqlite(sqlite) => {
            let now = store.clock().now();
            let register = move |connection: &Connection| -> Result<(), StoreError> {
                let row = (server, applied, now.saturating_add(lifetime).as_micros());
                connection.execute(include_str!("backend/sqlite/register.sql"), row)?;
                connection.execute(include_str!("backend/sqlite/expire.sql"), [now.as_micros()])?;
                Ok(())
            };
            sqlite.write_unhinted("guard_register", register).await
        }
        Backend::Postgres(postgres) => {
            let register = sqlx::query(include_str!("backend/postgres/register.sql"));
            let register = register
                .bind(server)
                .bind(applied)
                .bind(lifetime.as_secs_f64());
            postgres
                .timed("guard_register", register.execute(postgres.pool()))
                .await?;
            Ok(())
        }
    }
}

/// Lists up to 1,000 registered servers by name.
pub(crate) async fn servers(store: &Store) -> Result<Vec<(String, Applied)>, StoreError> {
    let rows: Vec<(String, String)> = match &reserved(store) {
        Backend::Sqlite(sqlite) => {
            let now = [store.clock().now().as_micros()];
            let read = move |connection: &Connection| {
                rows(connection, include_str!("backend/sqlite/servers.sql"), now)
            };
            sqlite.read("guard_servers", read).await?
        }
        Backend::Postgres(postgres) => {
            let read = sqlx::query_as(include_str!("backend/postgres/servers.sql"));
            postgres
                .timed("guard_servers", read.fetch_all(postgres.pool()))
                .await?
        }
    };
    let server = |(name, applied): (String, String)| {
        (name, serde_json::from_str(&applied).unwrap_or_default())
    };
    Ok(rows.into_iter().map(server).collect())
}

pub(crate) fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("all keys are strings")
}

fn rows<T>(
    connection: &Connection,
    sql: &str,
    values: impl rusqlite::Params,
) -> Result<Vec<T>, StoreError>
where
    T: for<'a> TryFrom<&'a rusqlite::Row<'a>, Error = rusqlite::Error>,
{
    let mut statement = connection.prepare_cached(sql)?;
    let rows = statement.query_map(values, |row| T::try_from(row))?;
    Ok(rows.collect::<Result<_, _>>()?)
}
