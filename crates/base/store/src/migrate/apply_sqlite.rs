//! Migrates a SQLite file.
//!
//! The copy and the steps of all crates share one write transaction. So the copy has every write
//! from before the upgrade, and a crash leaves no half-upgraded file that the next start would copy
//! over the good one.

use std::error::Error;
use std::fs::{self, File};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::sync::Arc;

use rusqlite::{Connection, OpenFlags};

use super::history::Applied;
use super::registry::{Attempt, registration};
use super::{
    Incompatible, MAX_WAIT, MigrationHistory, Migrations, PendingMigration, RETRY_PAUSE, Registry,
    Release, Upgrade, named,
};
use crate::{Sqlite, Store, StoreError};

const CREATE: &str = include_str!("create_sqlite.sql");
/// With `*`, a table without the release columns is reported as [`Incompatible::Unversioned`] and
/// not as a SQL error.
const APPLIED: &str = "SELECT * FROM stanchion_{component}_migrations ORDER BY version";
const RECORD: &str = "INSERT INTO stanchion_{component}_migrations (version, name, checksum, applied_by, min_release)
    VALUES (?1, ?2, ?3, ?4, ?4)";
const EXISTS: &str = "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?1";
const COPY: &str = "VACUUM INTO CAST(?1 AS TEXT)";

/// Applies the missing steps. With `copy`, a database that already has tables is first copied to
/// that path.
pub(super) async fn apply(
    store: &Store,
    sqlite: &Sqlite,
    sets: &[Migrations],
    registry: Option<Registry>,
    copy: Option<&Path>,
) -> Result<Attempt<Upgrade>, StoreError> {
    let path = sqlite.path().to_owned();
    let copy = copy.map(Path::to_owned);
    let sets = sets.to_vec();
    let clock = store.clock();
    let store = store.clone();
    // The writer's thread goes on if this future is dropped, as it is after Ctrl-C.
    let waiting = Arc::new(());
    let caller = Arc::downgrade(&waiting);
    let write = move |connection: &Connection| -> Result<Attempt<Upgrade>, StoreError> {
        // Another process may have migrated the file while this one waited for the lock.
        let history = history(connection, &sets)?;
        if history.pending(&sets, |set| set.sqlite)?.is_empty() {
            return Ok(Attempt::Done(Upgrade::default()));
        }
        if let Some(registry) = registry.filter(|registry| history.has(registry.component)) {
            let running = (registry.query)().on_sqlite(&store, registration)(connection)?;
            if !running.is_empty() {
                return Ok(Attempt::InUse(running));
            }
        }
        let copy = copy.filter(|_| history.release().is_some());
        if let Some(copy) = &copy {
            replace_copy(&path, copy)?;
        }
        let mut applied = 0;
        for set in sets {
            applied += apply_to_file(connection, set)?;
        }
        if caller.strong_count() == 0 {
            let reason = "the migration was interrupted".to_owned();
            return Err(StoreError::Unavailable(reason));
        }
        Ok(Attempt::Done(Upgrade { applied, copy }))
    };
    let deadline = clock.monotonic() + MAX_WAIT;
    while clock.monotonic() < deadline {
        match sqlite.write_many("migrate", write.clone()).await {
            Err(StoreError::Busy(reason)) => tracing::warn!("the migration is waiting: {reason}"),
            result => return result.map_err(|error| sqlite.explain(error)),
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
    let blocker = format!("another process that writes to {}", sqlite.path().display());
    Err(StoreError::MigrationBlocked(blocker))
}

/// Copies the database. An earlier copy stays until the new one is complete. The caller holds the
/// write lock.
fn replace_copy(database: &Path, copy: &Path) -> Result<(), StoreError> {
    let partial = copy.with_added_extension("partial");
    let _exists_only_after_a_crash = fs::remove_file(&partial);
    write_copy(database, &partial, copy).map_err(|error| {
        let _may_not_exist = fs::remove_file(&partial);
        StoreError::CopyFailed {
            path: copy.to_owned(),
            reason: error.to_string(),
        }
    })
}

fn write_copy(database: &Path, partial: &Path, copy: &Path) -> Result<(), Box<dyn Error>> {
    // Only the owner may read it, because it contains secrets.
    let file = File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(partial)?;
    // `VACUUM` cannot run in the caller's transaction.
    let reader = Connection::open_with_flags(database, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    reader.execute(COPY, [partial.as_os_str().as_bytes()])?;
    file.sync_all()?;
    fs::rename(partial, copy)?;
    if let Some(directory) = copy.parent() {
        File::open(directory)?.sync_all()?;
    }
    Ok(())
}

/// Applies a crate's missing steps in the current transaction.
pub(super) fn apply_to_file(connection: &Connection, set: Migrations) -> Result<usize, StoreError> {
    connection.execute_batch(&named(CREATE, set.component))?;
    let pending = history(connection, &[set])?.pending(&[set], |set| set.sqlite)?;
    for PendingMigration { component, step } in &pending {
        connection.execute_batch(step.sql)?;
        let row = (
            step.version,
            step.name,
            step.checksum(),
            Release::current().0,
        );
        connection.execute(&named(RECORD, component), row)?;
    }
    Ok(pending.len())
}

pub(super) fn history(
    connection: &Connection,
    sets: &[Migrations],
) -> Result<MigrationHistory, StoreError> {
    let mut applied = Vec::new();
    for set in sets {
        let table = format!("stanchion_{}_migrations", set.component);
        if !connection.prepare(EXISTS)?.exists([table])? {
            continue;
        }
        let mut statement = connection.prepare(&named(APPLIED, set.component))?;
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            let release = |column: &str| {
                row.get(column)
                    .map(Release)
                    .map_err(|_| Incompatible::Unversioned)
            };
            applied.push(Applied {
                component: set.component.to_owned(),
                version: row.get("version")?,
                checksum: row.get("checksum")?,
                applied_by: release("applied_by")?,
                min_release: release("min_release")?,
            });
        }
    }
    Ok(MigrationHistory(applied))
}
