//! Migrates PostgreSQL while servers use it.
//!
//! PostgreSQL grants locks in the order of arrival. If `ALTER TABLE` waits for a report that reads
//! the stock, every checkout queues up behind it, although the report alone would block none of
//! them. So a step waits only briefly, rolls back, and tries again after a pause.
//!
//! The lock that keeps out other migrating processes has the same timeout. A waiting statement
//! holds a snapshot, and `CREATE INDEX CONCURRENTLY` waits for all older snapshots, so a patient
//! second process would deadlock with the first.

use std::convert::Infallible;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use super::history::Applied;
use super::{
    Incompatible, MAX_WAIT, MigrationHistory, Migrations, PendingMigration, RETRY_PAUSE, Release,
    named,
};
use crate::error::LOCK_TIMED_OUT;
use crate::postgres::{Executor, query, query_as, query_scalar, script};
use crate::{Postgres, StoreError};

/// Longest wait for each lock. Several such waits fit into a checkout's deadline of 2 s. It is also
/// far below PostgreSQL's `deadlock_timeout` of 1 s, so in a deadlock the migration gives way, and
/// not the request.
const LOCK_TIMEOUT: Duration = Duration::from_millis(100);
/// Interval between looks for a blocking session. PostgreSQL can name it only during the wait.
const WATCH_INTERVAL: Duration = Duration::from_millis(30);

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
    VALUES ($1, $2, $3, $4, $5)";
const IS_APPLIED: &str =
    "SELECT EXISTS (SELECT FROM stanchion_{component}.migrations WHERE version = $1)";
const EXISTS: &str = "SELECT to_regclass($1) IS NOT NULL";
const LOCK_TRANSACTION: &str =
    "SELECT pg_advisory_xact_lock(hashtextextended('stanchion migrate', 0))";
const LOCK_SESSION: &str = "SELECT pg_advisory_lock(hashtextextended('stanchion migrate', 0))";

/// Applies the missing steps, and returns the number of those that no other process has applied
/// first.
pub(super) async fn apply(postgres: &Postgres, sets: &[Migrations]) -> Result<usize, StoreError> {
    let pending = history(postgres, sets)
        .await?
        .pending(sets, |set| set.postgres)?;
    for migration in &pending {
        if postgres.pool().is_pooled() && !migration.step.is_transactional() {
            return Err(StoreError::Config(format!(
                "migration {migration} runs outside a transaction, so it has to bypass the pooler: set `database.direct_url`"
            )));
        }
    }
    let mut applied = 0;
    for migration in pending {
        let runner = Runner {
            postgres,
            migration,
            pid: AtomicI32::new(0),
        };
        applied += usize::from(Box::pin(runner.run()).await?);
    }
    Ok(applied)
}

/// Applies one step.
struct Runner<'a> {
    postgres: &'a Postgres,
    migration: PendingMigration,
    /// PostgreSQL's process id for the current attempt; 0 between attempts.
    pid: AtomicI32,
}

impl Runner<'_> {
    /// Returns `false` if another process has applied the step.
    async fn run(&self) -> Result<bool, StoreError> {
        let mut blocker = "a session that could not be identified".to_owned();
        let result = tokio::select! {
            result = self.retry() => result,
            never = self.watch(&mut blocker) => match never {},
        };
        match result {
            Err(error) if is_blocked(&error) => Err(StoreError::MigrationBlocked(blocker)),
            result => result,
        }
    }

    async fn retry(&self) -> Result<bool, StoreError> {
        let clock = &self.postgres.clock;
        let deadline = clock.monotonic() + MAX_WAIT;
        let mut is_logged = false;
        loop {
            let result = if self.migration.step.is_transactional() {
                self.attempt_in_transaction().await
            } else {
                self.attempt_without_transaction().await
            };
            self.pid.store(0, Ordering::Relaxed);
            if !result.as_ref().is_err_and(is_blocked) || clock.monotonic() >= deadline {
                return result;
            }
            if !is_logged {
                tracing::info!(
                    "migration {} did not get a lock, and keeps trying",
                    self.migration
                );
                is_logged = true;
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    async fn attempt_in_transaction(&self) -> Result<bool, StoreError> {
        let mut tx = self.postgres.begin().await?;
        tx.allow_long_work().await?;
        self.configure(&mut tx, LOCK_TIMEOUT).await?;
        script(LOCK_TRANSACTION).execute(&mut tx).await?;
        let is_missing = self.is_missing(&mut tx).await?;
        if is_missing {
            self.execute_and_record(&mut tx).await?;
        }
        tx.commit().await?;
        Ok(is_missing)
    }

    async fn attempt_without_transaction(&self) -> Result<bool, StoreError> {
        // The lock and the settings end with this connection, even if the future is dropped.
        let mut connection = self.postgres.pool().disposable().await?;
        self.configure(&mut connection, LOCK_TIMEOUT).await?;
        script(LOCK_SESSION).execute(&mut connection).await?;
        let is_missing = self.is_missing(&mut connection).await?;
        if is_missing {
            // Such a step blocks no request while it waits, and a timeout would throw away the
            // index that it has built.
            self.configure(&mut connection, MAX_WAIT).await?;
            let drops: Vec<String> = query_scalar(INVALID_INDEXES)
                .bind(self.migration.component)
                .bind(self.migration.step.sql)
                .fetch_all(&mut connection)
                .await?;
            for statement in drops {
                script(statement).execute(&mut connection).await?;
            }
            self.execute_and_record(&mut connection).await?;
        }
        Ok(is_missing)
    }

    async fn configure(
        &self,
        connection: &mut dyn Executor,
        lock_timeout: Duration,
    ) -> Result<(), StoreError> {
        let pid: i32 = query_scalar(SETTINGS)
            .bind(lock_timeout.as_millis().to_string())
            .bind(self.migration.step.is_transactional())
            .fetch_one(connection)
            .await?;
        self.pid.store(pid, Ordering::Relaxed);
        Ok(())
    }

    /// Creates the crate's migration table if necessary, and looks for the step in it.
    async fn is_missing(&self, connection: &mut dyn Executor) -> Result<bool, StoreError> {
        let PendingMigration { component, step } = self.migration;
        script(named(CREATE, component))
            .execute(&mut *connection)
            .await?;
        let is_applied: bool = query_scalar(named(IS_APPLIED, component))
            .bind(step.version)
            .fetch_one(connection)
            .await?;
        Ok(!is_applied)
    }

    async fn execute_and_record(&self, connection: &mut dyn Executor) -> Result<(), StoreError> {
        let PendingMigration { component, step } = self.migration;
        script(step.sql).execute(&mut *connection).await?;
        query(named(RECORD, component))
            .bind(step.version)
            .bind(step.name)
            .bind(step.checksum())
            .bind(Release::current().0)
            .bind(Release::oldest_compatible().0)
            .execute(connection)
            .await?;
        Ok(())
    }

    /// Logs each session that blocks the step, and keeps the description of the last one in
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
                        tracing::warn!("migration {} is waiting for {description}", self.migration);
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

/// Whether an attempt has ended with a lock timeout or a deadlock.
fn is_blocked(error: &StoreError) -> bool {
    matches!(
        error,
        StoreError::Busy(LOCK_TIMED_OUT) | StoreError::Conflict(_)
    )
}

pub(super) async fn history(
    postgres: &Postgres,
    sets: &[Migrations],
) -> Result<MigrationHistory, StoreError> {
    let mut connection = postgres.acquire().await?;
    let mut applied = Vec::new();
    for set in sets {
        let exists: bool = query_scalar(EXISTS)
            .bind(format!("stanchion_{}.migrations", set.component))
            .fetch_one(&mut connection)
            .await?;
        if !exists {
            continue;
        }
        let rows: Vec<(i64, String, Option<String>, Option<String>)> =
            query_as(named(APPLIED, set.component))
                .fetch_all(&mut connection)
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
