//! Stored incidents and the lease for automatic mitigations, in either database.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::Uuid;
use stanchion_store::feed::{Change, Kind, append_postgres, append_sqlite};
use stanchion_store::{Backend, Migration, Migrations, Reserved, Store, StoreError};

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

/// Topic of incidents in the change feed. Their states are `opened` and `resolved`.
pub const TOPIC: &str = "incident";

/// Creates or replaces an incident, announces its start and its end once, and deletes incidents that are older than the newest 1,000.
///
/// # Errors
/// Errors of the database.
pub async fn save(store: &Store, incident: &Incident) -> Result<(), StoreError> {
    let id = incident.id;
    let json = serde_json::to_string(incident).expect("all keys are strings");
    let due = 1 + i32::from(incident.status.is_final());
    let news = move |announced: Option<i32>| -> Vec<Change> {
        let all = [(1, Kind::Created, "opened"), (2, Kind::Updated, "resolved")];
        let is_new = |version: i32| version > announced.unwrap_or(0) && version <= due;
        let change = |(version, kind, state): (i32, Kind, &'static str)| Change {
            topic: TOPIC.into(),
            key: id.to_string(),
            version: version.into(),
            kind,
            state: Some(state.into()),
        };
        all.into_iter()
            .filter(|new| is_new(new.0))
            .map(change)
            .collect()
    };
    let has_news = match store.backend() {
        Backend::Sqlite(sqlite) => {
            let now = store.clock().now();
            let save = move |connection: &Connection| -> Result<bool, StoreError> {
                let read = include_str!("backend/sqlite/announced.sql");
                let announced = connection.query_row(read, [id.as_bytes()], |row| row.get(0));
                let news = news(announced.optional()?);
                append_sqlite(connection, now, &news)?;
                connection.execute(
                    include_str!("backend/sqlite/save.sql"),
                    (id.as_bytes(), json, due),
                )?;
                connection.execute(include_str!("backend/sqlite/prune.sql"), [])?;
                Ok(!news.is_empty())
            };
            sqlite.write_unhinted("incident_save", save).await?
        }
        Backend::Postgres(postgres) => {
            let mut tx = postgres.begin().await?;
            let save = async {
                let read = sqlx::query_scalar(include_str!("backend/postgres/announced.sql"));
                let news = news(read.bind(id).fetch_optional(&mut *tx).await?);
                append_postgres(&mut tx, &news).await?;
                let save = sqlx::query(include_str!("backend/postgres/save.sql"));
                save.bind(id).bind(json).bind(due).execute(&mut *tx).await?;
                Ok::<_, StoreError>(!news.is_empty())
            };
            let has_news = postgres.timed("incident_save", save).await?;
            postgres.commit(tx).await?;
            has_news
        }
    };
    if has_news {
        store.hint();
    }
    Ok(())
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
                    connection.prepare_cached(include_str!("backend/sqlite/list.sql"))?;
                let rows = statement.query_map((newest.as_bytes(), limit), |row| {
                    Ok((Uuid::from_bytes(row.get(0)?), row.get(1)?))
                })?;
                Ok(rows.collect::<Result<_, _>>()?)
            };
            sqlite.read("incident_list", read).await?
        }
        Backend::Postgres(postgres) => {
            let read = sqlx::query_as(include_str!("backend/postgres/list.sql"))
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
    // An exhausted pool can be the reason for the mitigation.
    match &store.backend().reserved(Reserved::Feed) {
        Backend::Sqlite(sqlite) => {
            let now = store.clock().now();
            let row = (
                holder.to_owned(),
                now.saturating_add(lifetime).as_micros(),
                now.as_micros(),
            );
            let acquire = move |connection: &Connection| -> Result<_, StoreError> {
                Ok(connection
                    .query_row(include_str!("backend/sqlite/acquire.sql"), row, |row| {
                        row.get(0)
                    })
                    .optional()?)
            };
            sqlite.write_unhinted("incident_lease", acquire).await
        }
        Backend::Postgres(postgres) => {
            let acquire = sqlx::query_scalar(include_str!("backend/postgres/acquire.sql"))
                .bind(holder)
                .bind(lifetime.as_secs_f64());
            Ok(postgres
                .timed("incident_lease", acquire.fetch_optional(postgres.pool()))
                .await?)
        }
    }
}
