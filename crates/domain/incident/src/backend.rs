//! Stored incidents and the lease for automatic mitigations, in either database.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension as _};
use stanchion_kernel::Uuid;
use stanchion_store::feed::{Change, Kind, append_postgres, append_sqlite};
use stanchion_store::postgres::{Pipeline, query, query_scalar};
use stanchion_store::query::Query;
use stanchion_store::{Backend, Migrations, Reserved, Store, StoreError, migrations};

use crate::{Incident, IncidentEvent, IncidentEventKind};

/// Tables of this crate.
pub const MIGRATIONS: Migrations = migrations! {
    component: "incident",
    steps: ["0001_init"],
};

/// Topic of incidents in the change feed. Their states are `opened`, `mitigation_started`,
/// `mitigation_ended` and `resolved`.
pub const TOPIC: &str = "incident";

const LIST: &str = "SELECT id, incident FROM stanchion_incident.incidents WHERE id <= $1 ORDER BY id DESC LIMIT $2";

/// Returns the entry of the change feed for an announced event.
fn change(id: Uuid, event: &IncidentEvent) -> Option<Change> {
    let (kind, state) = match event.kind {
        IncidentEventKind::Detected => (Kind::Created, "opened"),
        IncidentEventKind::Relapse => (Kind::Updated, "opened"),
        IncidentEventKind::MitigationStarted => (Kind::Updated, "mitigation_started"),
        IncidentEventKind::MitigationEnded => (Kind::Updated, "mitigation_ended"),
        IncidentEventKind::Recovered | IncidentEventKind::Unverified => (Kind::Updated, "resolved"),
        _ => return None,
    };
    Some(Change {
        topic: TOPIC.into(),
        key: id.to_string(),
        version: event.announcement?.into(),
        kind,
        state: Some(state.into()),
    })
}

/// Creates or replaces an incident, sends each announcement of its timeline once, and deletes
/// incidents that are older than the newest 1,000.
pub async fn save(store: &Store, incident: &Incident) -> Result<(), StoreError> {
    let id = incident.id;
    let json = serde_json::to_string(incident).expect("all keys are strings");
    let mut changes: Vec<_> = incident
        .timeline
        .iter()
        .filter_map(|event| change(id, event))
        .collect();
    changes.sort_by_key(|change| change.version);
    let due = changes.last().map_or(0, |change| change.version as i32);
    let news = move |announced: Option<i32>| -> Vec<Change> {
        let is_new = |change: &&Change| change.version > announced.unwrap_or(0).into();
        changes.iter().filter(is_new).cloned().collect()
    };
    let has_news = match store.backend() {
        Backend::Sqlite(sqlite) => {
            let now = store.clock().now();
            let save = move |connection: &Connection| -> Result<bool, StoreError> {
                let read = "SELECT announced FROM stanchion_incident_incidents WHERE id = ?1";
                let announced = connection.query_row(read, [id.as_bytes()], |row| row.get(0));
                let news = news(announced.optional()?);
                append_sqlite(connection, now, &news)?;
                connection.execute(
                    "INSERT INTO stanchion_incident_incidents (id, incident, announced) VALUES (?1, ?2, ?3)
                        ON CONFLICT (id) DO UPDATE SET incident = excluded.incident, announced = excluded.announced",
                    (id.as_bytes(), json, due),
                )?;
                connection.execute("DELETE FROM stanchion_incident_incidents
                    WHERE id <= (SELECT id FROM stanchion_incident_incidents ORDER BY id DESC LIMIT 1 OFFSET 1000)", [])?;
                Ok(!news.is_empty())
            };
            sqlite.write_unhinted("incident_save", save).await?
        }
        Backend::Postgres(postgres) => {
            let mut tx = postgres.begin_with_reads().await?;
            let read =
                "SELECT announced FROM stanchion_incident.incidents WHERE id = $1 FOR UPDATE";
            let announced = query_scalar::<i32>(read).bind(id).named("incident_lock");
            let news = news(announced.fetch_optional(&mut tx).await?);
            let mut writes = Pipeline::new();
            let save = query(include_str!("backend/postgres/save.sql"));
            writes.add(save.bind(id).bind(json).bind(due).named("incident_save"));
            if !news.is_empty() {
                writes.add(append_postgres(&news));
            }
            tx.commit_with(writes).await?;
            !news.is_empty()
        }
    };
    if has_news {
        store.hint();
    }
    Ok(())
}

/// Reads up to `limit` incidents, newest first, from the id `newest`. Those that are damaged or in
/// an earlier format are `None`.
pub async fn list(
    store: &Store,
    newest: Uuid,
    limit: u32,
) -> Result<Vec<(Uuid, Option<Incident>)>, StoreError> {
    let list = Query::new("incident_list", LIST).bind(newest);
    let list = list.bind(i64::from(limit)).read(store, |row| {
        let incident = serde_json::from_str(&row.get::<String>("incident")?);
        Ok((row.get("id")?, incident.ok()))
    });
    list.await
}

/// Acquires or extends the lease for automatic mitigations. Returns a fence that is greater than
/// all earlier ones; `None` if another server holds the lease.
pub async fn acquire(
    store: &Store,
    holder: &str,
    lifetime: Duration,
) -> Result<Option<i64>, StoreError> {
    let sql = "INSERT INTO stanchion_incident.lease AS lease (id, holder, fence, expires_at) VALUES (1, $1, 1, now() + $2)
        ON CONFLICT (id) DO UPDATE SET holder = $1, fence = lease.fence + 1, expires_at = excluded.expires_at
        WHERE lease.holder = $1 OR lease.expires_at <= now()
        RETURNING fence";
    let acquire = Query::new("incident_lease", sql)
        .bind(holder.to_owned())
        .bind_duration(lifetime)
        // An exhausted pool can be the reason for the mitigation.
        .reserved(Reserved::Feed);
    Ok(acquire.write(store, |row| row.get("fence")).await?.pop())
}

#[cfg(test)]
mod tests {
    use stanchion_store::query::{for_postgres, for_sqlite};
    use stanchion_testkit::{Plan, Postgres, SqliteFile};

    use super::*;

    #[test]
    fn incidents_are_listed_by_an_index_on_sqlite() {
        let file = SqliteFile::temporary();
        file.execute(MIGRATIONS.sqlite[0].sql);
        let plan = file.plan(for_sqlite(LIST));
        assert!(plan.starts_with("SEARCH"), "{plan}");
    }

    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn incidents_are_listed_by_an_index_on_postgres() {
        let database = Postgres::shared().await.empty_database().await;
        let store = Store::connect(database.url()).await.unwrap();
        store.prepare(MIGRATIONS, true).await.unwrap();
        let fill = "INSERT INTO stanchion_incident.incidents (id, incident, announced) \
            SELECT gen_random_uuid(), '{}', 1 FROM generate_series(1, 1000); ANALYZE";
        database.psql(fill).await;
        let plan = database.plan(for_postgres(LIST), Plan::Generic).await;
        assert!(plan.contains("Index"), "{plan}");
    }
}
