//! Reads the log.

use serde_json::{Map, Value};
use stanchion_kernel::Timestamp;
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError};

use super::{ActionFilter, AuditLog};

static LIST: Statement = Statement::new("audit_list", include_str!("list.sql"));

/// The entries to list, and their order.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// Whether the list starts with the oldest entry instead of the newest.
    pub is_oldest_first: bool,
    /// Id after which the list continues. Its entry need not exist.
    pub cursor: Option<i64>,
    /// An action, or a kind of actions.
    pub action: Option<ActionFilter>,
    /// Id of the actor.
    pub actor: Option<String>,
    /// Id of the target.
    pub target: Option<String>,
    /// Earliest time.
    pub since: Option<Timestamp>,
    /// The list has only entries before this time.
    pub until: Option<Timestamp>,
}

/// An entry of the log.
#[derive(Clone, Debug)]
pub struct StoredEntry {
    /// Id, which grows in commit order.
    pub id: i64,
    /// Time of the change.
    pub occurred_at: Timestamp,
    /// Name of the action.
    pub action: String,
    /// Id of the actor, such as `person:ID`.
    pub actor: String,
    /// The actor's name at that time.
    pub actor_name: Option<String>,
    /// The actor's IP address.
    pub address: Option<String>,
    /// Id of what was changed, such as `key:ID`.
    pub target: Option<String>,
    /// The target's name at that time.
    pub target_name: Option<String>,
    /// Further facts, which depend on the action.
    pub details: Map<String, Value>,
}

impl AuditLog {
    /// Lists up to `limit` entries.
    pub async fn list(&self, filter: Filter, limit: u32) -> Result<Vec<StoredEntry>, StoreError> {
        let action = filter.action.map(|action| match action {
            ActionFilter::Exactly(action) => ("action", action.as_str().to_owned()),
            ActionFilter::Kind(kind) => ("kind", kind),
        });
        let texts = [
            action,
            filter.actor.map(|actor| ("actor", actor)),
            filter.target.map(|target| ("target", target)),
        ];
        let times = [
            filter.since.map(|since| ("since", since)),
            filter.until.map(|until| ("until", until)),
        ];
        let mut flags = Vec::new();
        flags.extend(filter.is_oldest_first.then_some("oldest_first"));
        flags.extend(texts.iter().flatten().map(|(flag, _)| *flag));
        flags.extend(times.iter().flatten().map(|(flag, _)| *flag));

        let start = if filter.is_oldest_first { 0 } else { i64::MAX };
        let mut query = LIST.query_with(&flags).bind(filter.cursor.unwrap_or(start));
        for (_, text) in texts.into_iter().flatten() {
            query = query.bind(text);
        }
        for (_, time) in times.into_iter().flatten() {
            query = query.bind(time.as_micros());
        }
        query.bind(i64::from(limit)).read(&self.store, entry).await
    }
}

fn entry(row: &Row<'_>) -> Result<StoredEntry, StoreError> {
    Ok(StoredEntry {
        id: row.get("id")?,
        occurred_at: row.time("occurred_at")?,
        action: row.lossy_text("action")?,
        actor: row.lossy_text("actor")?,
        actor_name: row.get("actor_name")?,
        address: row.get("address")?,
        target: row.get("target")?,
        target_name: row.get("target_name")?,
        details: serde_json::from_str(&row.lossy_text("details")?).unwrap_or_default(),
    })
}

#[cfg(test)]
mod tests {
    use stanchion_store::Store;
    use stanchion_store::query::{for_postgres, for_sqlite};
    use stanchion_testkit::{Plan, Postgres, SqliteFile};

    use super::*;
    use crate::audit::PRUNE;
    use crate::keys::MIGRATIONS;

    const FLAGS: [&[&str]; 5] = [
        &[],
        &["oldest_first"],
        &["action"],
        &["actor"],
        &["oldest_first", "target"],
    ];

    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn a_long_log_is_read_and_pruned_by_its_indexes_on_postgres() {
        let database = Postgres::shared().await.empty_database().await;
        let store = Store::connect(database.url()).await.unwrap();
        store.prepare(MIGRATIONS, true).await.unwrap();
        let fill = "INSERT INTO stanchion_web.audit_log (id, occurred_at, action, actor, target, details) \
            SELECT n, now() + n * interval '1 minute', 'a' || n % 20, 'p' || n % 50, 't' || n % 500, '{}' \
            FROM generate_series(1, 20000) AS n; ANALYZE";
        database.psql(fill).await;
        let lists = FLAGS.map(|flags| LIST.postgres(flags).sql);
        for sql in lists.into_iter().chain([for_postgres(PRUNE)]) {
            let plan = database.plan(sql, Plan::Generic).await;
            assert!(
                plan.contains("Index") && !plan.contains("Seq Scan"),
                "{plan}"
            );
        }
    }

    #[test]
    fn the_log_is_read_and_pruned_by_its_indexes_on_sqlite() {
        let file = SqliteFile::temporary();
        for migration in MIGRATIONS.sqlite {
            file.execute(migration.sql);
        }
        let lists = FLAGS.map(|flags| LIST.sqlite(flags).sql);
        for sql in lists.into_iter().chain([for_sqlite(PRUNE)]) {
            let plan = file.plan(sql);
            assert!(plan.contains("SEARCH") && !plan.contains("SCAN"), "{plan}");
        }
    }
}
