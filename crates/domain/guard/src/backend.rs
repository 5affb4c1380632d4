//! The audit trail and the registered servers, in either database.

use std::collections::BTreeMap;
use std::time::Duration;

use rusqlite::Connection;
use serde::Serialize;
use stanchion_kernel::Uuid;
use stanchion_store::query::{Query, Row};
use stanchion_store::{Migrations, Registry, Reserved, Store, StoreError, Tx, migrations};

use crate::Entry;

/// Tables of this crate.
pub const MIGRATIONS: Migrations = migrations! {
    component: "guard",
    steps: [
        "0001_init",
        "0002_audited",
        "0003_unaudited_entries",
    ],
};

/// The running servers, workers and commands, which must stop before a migration.
pub const REGISTRY: Registry = Registry {
    component: MIGRATIONS.component,
    query: || {
        // No registration lasts a minute, so a later end is from before the clock was set back.
        let sql = "SELECT name, expires_at FROM stanchion_guard.servers
            WHERE expires_at > now() AND expires_at < now() + $1";
        Query::new("guard_registered", sql).bind_duration(Duration::from_mins(1))
    },
};

/// Id of the newest applied entry by subject.
pub(crate) type Applied = BTreeMap<String, Uuid>;

/// Ended entries are read for ten more minutes, so that servers can confirm them and give the next
/// entry a greater id.
const CURRENT: &str = "SELECT e.entry, e.ends_at, now() AS read_at FROM stanchion_guard.entries AS e
    WHERE e.ends_at > now() - interval '10 minutes' --? postgres
    WHERE e.ends_at > now() - 600000000 --? !postgres
        AND NOT EXISTS (SELECT 1 FROM stanchion_guard.entries AS newer WHERE newer.subject = e.subject AND newer.id > e.id)
    ORDER BY e.ends_at DESC LIMIT 2000";
const HISTORY: &str =
    "SELECT entry FROM stanchion_guard.entries WHERE id < $1 ORDER BY id DESC LIMIT $2";
const HAS_UNAUDITED: &str =
    "SELECT id FROM stanchion_guard.entries WHERE NOT is_audited ORDER BY id LIMIT 1";
const UNAUDITED: &str =
    "SELECT id, entry FROM stanchion_guard.entries WHERE NOT is_audited ORDER BY id LIMIT 100
    FOR UPDATE SKIP LOCKED";

/// Creates a query on a reserved connection, because mitigations are needed most while the pool is
/// exhausted.
fn query(name: &'static str, sql: &'static str) -> Query {
    Query::new(name, sql).reserved(Reserved::Feed)
}

/// Appends an entry whose effect ends after `remaining`. A repeated call changes nothing.
pub(crate) async fn append(
    store: &Store,
    entry: &Entry,
    remaining: Duration,
) -> Result<(), StoreError> {
    let sql = "INSERT INTO stanchion_guard.entries (id, subject, entry, ends_at) VALUES ($1, $2, $3, now() + $4)
        ON CONFLICT (id) DO NOTHING";
    let append = query("guard_append", sql)
        .bind(entry.id)
        .bind(entry.action.subject())
        .bind(to_json(entry))
        .bind_duration(remaining);
    append.execute(store).await
}

/// Appends an entry to a SQLite file that no server uses, such as a backup that is being restored.
/// It overrides all earlier entries, also if their clock was ahead.
pub fn append_offline(connection: &Connection, mut entry: Entry) -> Result<(), StoreError> {
    let newest = "SELECT max(id) FROM stanchion_guard_entries";
    let newest: Option<Uuid> = connection.query_row(newest, [], |row| row.get(0))?;
    entry.id = id_after(newest, entry.id);
    let ends_at = entry.at.saturating_add(entry.action.lifetime()).as_micros();
    connection.execute(
        "INSERT INTO stanchion_guard_entries (id, subject, entry, ends_at_us) VALUES (?1, ?2, ?3, ?4) ON CONFLICT (id) DO NOTHING",
        (entry.id, entry.action.subject(), to_json(&entry), ends_at),
    )?;
    Ok(())
}

/// Like [`append_offline`], for a database that is open.
pub async fn append_overriding(store: &Store, mut entry: Entry) -> Result<(), StoreError> {
    let newest = "SELECT id FROM stanchion_guard.entries ORDER BY id DESC LIMIT 1";
    let newest = query("guard_newest", newest).read(store, |row| row.get("id"));
    entry.id = id_after(newest.await?.pop(), entry.id);
    append(store, &entry, entry.action.lifetime()).await
}

/// Raises `id` above that of the newest entry.
fn id_after(newest: Option<Uuid>, id: Uuid) -> Uuid {
    let after = newest.map_or(0, |id| id.as_u128().saturating_add(1));
    id.max(Uuid::from_u128(after))
}

/// Reads the newest entry of each subject with its remaining time. Damaged entries are skipped.
pub(crate) async fn current(store: &Store) -> Result<Vec<(Entry, Duration)>, StoreError> {
    let current = query("guard_current", CURRENT).read(store, |row| {
        let remaining = row.time("ends_at")?.since(row.time("read_at")?);
        Ok(entry(row)?.map(|entry| (entry, remaining)))
    });
    Ok(current.await?.into_iter().flatten().collect())
}

/// Reads entries, newest first. Damaged ones are skipped.
pub(crate) async fn history(
    store: &Store,
    before: Uuid,
    limit: u32,
) -> Result<Vec<Entry>, StoreError> {
    let history = query("guard_history", HISTORY).bind(before);
    let entries = history.bind(i64::from(limit)).read(store, entry).await?;
    Ok(entries.into_iter().flatten().collect())
}

pub(crate) async fn has_unaudited(store: &Store) -> Result<bool, StoreError> {
    let found = query("guard_has_unaudited", HAS_UNAUDITED).read(store, |_| Ok(()));
    Ok(!found.await?.is_empty())
}

/// Marks up to 100 entries as audited, and returns them, oldest first, for the caller to record in
/// the same transaction. Returns `None` if no entry is left that another transaction has not taken.
///
/// The stored entries lose the caller's name and address, because this history is kept for longer
/// than the audit log.
pub async fn take_unaudited(tx: &mut Tx) -> Result<Option<Vec<Entry>>, StoreError> {
    let rows = Query::new("guard_unaudited", UNAUDITED).run_in(tx, |row| {
        // A damaged entry must not hold up the later ones.
        Ok((row.get::<Uuid>("id")?, entry(row).ok().flatten()))
    });
    let rows = rows.await?;
    if rows.is_empty() {
        return Ok(None);
    }
    let mut changes = Vec::new();
    for (id, entry) in rows {
        let sql = "UPDATE stanchion_guard.entries SET is_audited = true, entry = coalesce($2, entry) WHERE id = $1";
        let mark = Query::new("guard_audited", sql)
            .bind(id)
            .bind(entry.clone().map(without_name_and_address));
        mark.run_in(tx, |_| Ok(())).await?;
        changes.extend(entry);
    }
    Ok(Some(changes))
}

fn without_name_and_address(mut entry: Entry) -> String {
    entry.origin.credential_name = None;
    entry.origin.address = None;
    to_json(&entry)
}

fn entry(row: &Row<'_>) -> Result<Option<Entry>, StoreError> {
    Ok(serde_json::from_str(&row.get::<String>("entry")?).ok())
}

/// Registers a server for `lifetime`, and deletes expired registrations.
pub(crate) async fn register(
    store: &Store,
    server: &str,
    applied: &Applied,
    lifetime: Duration,
) -> Result<(), StoreError> {
    let register = "INSERT INTO stanchion_guard.servers (name, applied, expires_at) VALUES ($1, $2, now() + $3)
        ON CONFLICT (name) DO UPDATE SET applied = excluded.applied, expires_at = excluded.expires_at";
    let register = query("guard_register", register)
        .bind(server.to_owned())
        .bind(to_json(applied))
        .bind_duration(lifetime);
    register.execute(store).await?;
    let expire = "DELETE FROM stanchion_guard.servers WHERE name {in SELECT name
        FROM stanchion_guard.servers WHERE expires_at <= now()
        FOR UPDATE SKIP LOCKED
    }";
    query("guard_expire", expire).execute(store).await
}

/// Lists up to 1,000 registered servers by name.
pub(crate) async fn servers(store: &Store) -> Result<Vec<(String, Applied)>, StoreError> {
    let sql = "SELECT name, applied FROM stanchion_guard.servers WHERE expires_at > now() ORDER BY name LIMIT 1000";
    let servers = query("guard_servers", sql).read(store, |row| {
        let applied = serde_json::from_str(&row.get::<String>("applied")?);
        Ok((row.get("name")?, applied.unwrap_or_default()))
    });
    servers.await
}

pub(crate) fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("all keys are strings")
}

#[cfg(test)]
mod tests {
    use stanchion_store::query::{for_postgres, for_sqlite};
    use stanchion_testkit::{Plan, Postgres, SqliteFile};

    use super::*;

    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn a_long_audit_trail_is_read_by_its_indexes_on_postgres() {
        let database = Postgres::shared().await.empty_database().await;
        let store = Store::connect(database.url()).await.unwrap();
        store.prepare(MIGRATIONS, true).await.unwrap();
        let fill = "INSERT INTO stanchion_guard.entries \
            SELECT gen_random_uuid(), 'm' || n % 50, '{}', now() - n * interval '1 hour', true FROM generate_series(1, 20000) AS n; ANALYZE";
        database.psql(fill).await;
        for sql in [CURRENT, HISTORY, HAS_UNAUDITED, UNAUDITED] {
            let plan = database.plan(for_postgres(sql), Plan::Generic).await;
            assert!(
                plan.contains("Index") && !plan.contains("Seq Scan"),
                "{plan}"
            );
        }
    }

    #[test]
    fn the_audit_trail_is_read_by_its_indexes_on_sqlite() {
        let file = SqliteFile::temporary();
        for migration in MIGRATIONS.sqlite {
            file.execute(migration.sql);
        }
        for sql in [HAS_UNAUDITED, UNAUDITED] {
            let plan = file.plan(for_sqlite(sql));
            assert!(plan.contains("stanchion_guard_unaudited_entries"), "{plan}");
        }
        for sql in [CURRENT, HISTORY] {
            let plan = file.plan(for_sqlite(sql));
            assert!(plan.contains("SEARCH") && !plan.contains("SCAN"), "{plan}");
        }
    }
}
