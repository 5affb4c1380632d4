//! Migrates PostgreSQL, with all steps in one transaction.
//!
//! Our own processes have stopped, but applications keep enqueuing jobs through SQL, and PostgreSQL
//! grants locks in the order of arrival. If `ALTER TABLE` waits for a report that reads the jobs,
//! every enqueue queues up behind it, although the report alone would block none of them. So the
//! migration waits only briefly, rolls back, and tries again after a pause.

use std::convert::Infallible;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use super::history::Applied;
use super::registry::{Attempt, Registration, registration};
use super::{
    Incompatible, MAX_WAIT, MigrationHistory, Migrations, PendingMigration, RETRY_PAUSE, Registry,
    Release, named,
};
use crate::error::LOCK_TIMED_OUT;
use crate::postgres::{Executor, query, query_as, query_scalar, script};
use crate::query::Row;
use crate::{Postgres, StoreError};

/// Longest wait for each lock. It is above PostgreSQL's `deadlock_timeout` of 1 s, after which an
/// autovacuum that is in the way gets canceled. It is below twice that, so that the migration gives
/// way before a session that it has deadlocked with during the wait.
const LOCK_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Interval between looks for a blocking session. PostgreSQL can name it only during the wait.
const WATCH_INTERVAL: Duration = Duration::from_millis(100);

const CREATE: &str = include_str!("create_postgres.sql");
const SETTINGS: &str = include_str!("settings_postgres.sql");
const BLOCKER: &str = include_str!("blocker_postgres.sql");
const INVALID_INDEXES: &str = include_str!("invalid_indexes_postgres.sql");
/// With `to_jsonb`, a table without the release columns is reported as
/// [`Incompatible::Unversioned`] and not as a SQL error.
const APPLIED: &str =
    "SELECT version, checksum, to_jsonb(m) ->> 'applied_by', to_jsonb(m) ->> 'min_release'
    FROM stanchion_{component}.migrations AS m ORDER BY version";
const RECORD: &str = "INSERT INTO stanchion_{component}.migrations (version, name, checksum, applied_by, min_release)
    VALUES ($1, $2, $3, $4, $4)";
const EXISTS: &str = "SELECT to_regclass($1) IS NOT NULL";
const LOCK: &str = "SELECT pg_advisory_xact_lock(hashtextextended('stanchion migrate', 0))";
/// A process that starts in the meantime has to wait, so that it sees the new schema.
const LOCK_HISTORY: &str = "LOCK TABLE stanchion_{component}.migrations";
/// A transaction cannot build an index concurrently, and has no need to while no server runs.
const CONCURRENT_INDEX: &str = "INDEX CONCURRENTLY";

/// Applies the missing steps, and returns their number.
pub(super) async fn apply(
    postgres: &Postgres,
    sets: &[Migrations],
    registry: Option<Registry>,
) -> Result<Attempt<usize>, StoreError> {
    let runner = Runner {
        postgres,
        sets,
        registry,
        pid: AtomicI32::new(0),
    };
    let mut blocker = "a session that could not be identified".to_owned();
    let result = tokio::select! {
        result = Box::pin(runner.retry()) => result,
        never = runner.watch(&mut blocker) => match never {},
    };
    match result {
        Err(error) if is_blocked(&error) => Err(StoreError::MigrationBlocked(blocker)),
        result => result,
    }
}

struct Runner<'a> {
    postgres: &'a Postgres,
    sets: &'a [Migrations],
    registry: Option<Registry>,
    /// PostgreSQL's process id for the current attempt; 0 between attempts.
    pid: AtomicI32,
}

impl Runner<'_> {
    async fn retry(&self) -> Result<Attempt<usize>, StoreError> {
        let clock = &self.postgres.clock;
        let deadline = clock.monotonic() + MAX_WAIT;
        let mut is_logged = false;
        loop {
            let result = self.attempt().await;
            self.pid.store(0, Ordering::Relaxed);
            if !result.as_ref().is_err_and(is_blocked) || clock.monotonic() >= deadline {
                return result;
            }
            if !is_logged {
                tracing::info!("the migration did not get a lock, and keeps trying");
                is_logged = true;
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Runs the transaction. With nothing to apply it only reads, so it also works on a standby.
    async fn attempt(&self) -> Result<Attempt<usize>, StoreError> {
        let before = history(&mut self.postgres.acquire().await?, self.sets).await?;
        if before.pending(self.sets, |set| set.postgres)?.is_empty() {
            return Ok(Attempt::Done(0));
        }
        let mut tx = self.postgres.begin().await?;
        tx.allow_long_work().await?;
        let pid: i32 = query_scalar(SETTINGS)
            .bind(LOCK_TIMEOUT.as_millis().to_string())
            .fetch_one(&mut tx)
            .await?;
        self.pid.store(pid, Ordering::Relaxed);
        script(LOCK).execute(&mut tx).await?;
        // Another process may have migrated while this one waited for the lock.
        let history = history(&mut tx, self.sets).await?;
        let pending = history.pending(self.sets, |set| set.postgres)?;
        let registry = self
            .registry
            .filter(|registry| !pending.is_empty() && history.has(registry.component));
        let mut running = registered(&mut tx, registry).await?;
        if running.is_empty() {
            apply_steps(&mut tx, &pending).await?;
            // A process registers only after it has checked the schema.
            running = registered(&mut tx, registry).await?;
        }
        if !running.is_empty() {
            tx.rollback().await?;
            return Ok(Attempt::InUse(running));
        }
        tx.commit().await?;
        Ok(Attempt::Done(pending.len()))
    }

    /// Logs each session that blocks the migration, and keeps the description of the last one in
    /// `blocker`.
    async fn watch(&self, blocker: &mut String) -> Infallible {
        let mut logged_pid = None;
        loop {
            tokio::time::sleep(WATCH_INTERVAL).await;
            let own_pid = self.pid.load(Ordering::Relaxed);
            if own_pid == 0 {
                continue;
            }
            let query = query_as::<(i32, String)>(BLOCKER).bind(own_pid);
            match query.fetch_optional(self.postgres.pool()).await {
                Ok(Some((pid, description))) => {
                    if logged_pid.replace(pid) != Some(pid) {
                        tracing::warn!("the migration is waiting for {description}");
                    }
                    *blocker = description;
                }
                Ok(None) => {}
                // Some managed services do not let the role read `pg_stat_activity`.
                Err(_) => tokio::time::sleep(RETRY_PAUSE).await,
            }
        }
    }
}

async fn registered(
    tx: &mut dyn Executor,
    registry: Option<Registry>,
) -> Result<Vec<Registration>, StoreError> {
    let Some(registry) = registry else {
        return Ok(Vec::new());
    };
    let rows = (registry.query)().into_postgres().fetch_all(tx).await?;
    rows.iter()
        .map(|row| registration(&Row::Postgres(row)))
        .collect()
}

async fn apply_steps(
    tx: &mut dyn Executor,
    pending: &[PendingMigration],
) -> Result<(), StoreError> {
    for steps in pending.chunk_by(|first, second| first.component == second.component) {
        for sql in [CREATE, LOCK_HISTORY] {
            let statement = named(sql, steps[0].component);
            script(statement).execute(&mut *tx).await?;
        }
    }
    for PendingMigration { component, step } in pending {
        if step.sql.contains(CONCURRENT_INDEX) {
            let drops: Vec<String> = query_scalar(INVALID_INDEXES)
                .bind(*component)
                .bind(step.sql)
                .fetch_all(&mut *tx)
                .await?;
            for statement in drops {
                script(statement).execute(&mut *tx).await?;
            }
        }
        let sql = step.sql.replace(CONCURRENT_INDEX, "INDEX");
        script(sql).execute(&mut *tx).await?;
        query(named(RECORD, component))
            .bind(step.version)
            .bind(step.name)
            .bind(step.checksum())
            .bind(Release::current().0)
            .execute(&mut *tx)
            .await?;
    }
    Ok(())
}

/// Whether an attempt has ended with a lock timeout or a deadlock.
fn is_blocked(error: &StoreError) -> bool {
    matches!(
        error,
        StoreError::Busy(LOCK_TIMED_OUT) | StoreError::Conflict(_)
    )
}

pub(super) async fn history(
    connection: &mut dyn Executor,
    sets: &[Migrations],
) -> Result<MigrationHistory, StoreError> {
    let mut applied = Vec::new();
    for set in sets {
        let exists: bool = query_scalar(EXISTS)
            .bind(format!("stanchion_{}.migrations", set.component))
            .fetch_one(&mut *connection)
            .await?;
        if !exists {
            continue;
        }
        let rows: Vec<(i64, String, Option<String>, Option<String>)> =
            query_as(named(APPLIED, set.component))
                .fetch_all(&mut *connection)
                .await?;
        for (version, checksum, applied_by, min_release) in rows {
            applied.push(Applied {
                component: set.component.to_owned(),
                version,
                checksum,
                applied_by: Release(applied_by.ok_or(Incompatible::Unversioned)?),
                min_release: Release(min_release.ok_or(Incompatible::Unversioned)?),
            });
        }
    }
    Ok(MigrationHistory(applied))
}
