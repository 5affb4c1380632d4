//! Stored incidents and the lease for automatic mitigations, in either database.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::Uuid;
use stanchion_store::{Backend, Migration, Migrations, Store, StoreError};

use crate::Incident;

/// Tables of this crate.
pub const MIGRATIONS: Migrations = Migrations {
    component: "incident",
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

/// Creates or replaces an incident, and deletes incidents that are older than the newest 1,000.
///
/// # Errors
/// Errors of the database.
pub async fn save(store: &Store, incident: &Incident) -> Result<(), StoreError> {
    let (id, json) = (
        incident.id,
        serde_json::to_string(incident).expect("all keys are texts"),
    );
    match store.backend() {
        Backend::Sqlite(sqlite) => {
            let save = move |connection: &Connection| -> Result<(), StoreError> {
                connection.execute(include_str!("port/sqlite/save.sql"), (id.as_bytes(), json))?;
                connection.execute(include_str!("port/sqlite/prune.sql"), [])?;
                Ok(())
            };
            sqlite.write_unhinted("incident_save", save).await
        }
        Backend::Postgres(postgres) => {
            let save = sqlx::query(include_str!("port/postgres/save.sql"))
                .bind(id)
                .bind(json);
            postgres
                .timed("incident_save", save.execute(postgres.pool()))
                .await?;
            Ok(())
        }
    }
}

/// Reads up to `limit` incidents, newest first, from the id `newest`. Incidents with values of a newer release are `None`.
///
/// # Errors
/// Errors of the database.
pub async fn list(
    store: &Store,
    newest: Uuid,
    limit: u32,
) -> Result<Vec<(Uuid, Option<Incident>)>, StoreError> {
    let rows: Vec<(Uuid, String)> = match store.backend() {
        Backend::Sqlite(sqlite) => {
            let read = move |connection: &Connection| -> Result<_, StoreError> {
                let mut statement =
                    connection.prepare_cached(include_str!("port/sqlite/list.sql"))?;
                let rows = statement.query_map((newest.as_bytes(), limit), |row| {
                    Ok((Uuid::from_bytes(row.get(0)?), row.get(1)?))
                })?;
                Ok(rows.collect::<Result<_, _>>()?)
            };
            sqlite.read("incident_list", read).await?
        }
        Backend::Postgres(postgres) => {
            let read = sqlx::query_as(include_str!("port/postgres/list.sql"))
                .bind(newest)
                .bind(i64::from(limit));
            postgres
                .timed("incident_list", read.fetch_all(postgres.pool()))
                .await?
        }
    };
    Ok(rows
        .into_iter()
        .map(|(id, json)| (id, serde_json::from_str(&json).ok()))
        .collect())
}

/// Acquires or extends the lease for automatic mitigations. Returns a fence that is greater than all earlier ones; `None` if another
/// server holds the lease.
///
/// # Errors
/// Errors of the database.
pub async fn acquire(
    store: &Store,
    holder: &str,
    lifetime: Duration,
) -> Result<Option<i64>, StoreError> {
    match store.backend() {
        Backend::Sqlite(sqlite) => {
            let now = store.clock().now();
            let row = (
                holder.to_owned(),
                now.saturating_add(lifetime).as_micros(),
                now.as_micros(),
            );
            let acquire = move |connection: &Connection| -> Result<_, StoreError> {
                Ok(connection
                    .query_row(include_str!("port/sqlite/acquire.sql"), row, |row| {
                        row.get(0)
                    })
                    .optional()?)
            };
            sqlite.write_unhinted("incident_lease", acquire).await
        }
        Backend::Postgres(postgres) => {
            let acquire = sqlx::query_scalar(include_str!("port/postgres/acquire.sql"))
                .bind(holder)
                .bind(lifetime.as_secs_f64());
            Ok(postgres
                .timed("incident_lease", acquire.fetch_optional(postgres.pool()))
                .await?)
        }
    }
}
