//! Migrations. Each crate has its own schema (a prefix in SQLite) and its own migration table.

mod apply_postgres;
mod apply_sqlite;
mod history;
mod registry;
mod release;

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::store::{Backend, Store};
use crate::{Postgres, StoreError, postgres};
use registry::when_unused;

pub use history::{Incompatible, MigrationHistory};
pub use registry::Registry;
pub use release::Release;

/// Time after which a migration stops trying to get its locks.
pub(crate) const MAX_WAIT: Duration = Duration::from_mins(10);
/// Pause between two attempts, in which the delayed sessions catch up.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Builds a crate's [`Migrations`] from the names of its SQL files, such as `0002_subtitle`.
///
/// Each step needs a file in both `migrations/sqlite` and `migrations/postgres`. The paths are
/// relative to the calling file, which must be directly in `src`.
#[macro_export]
macro_rules! migrations {
    (component: $component:literal, steps: [$($step:literal),+ $(,)?] $(,)?) => {
        $crate::Migrations {
            component: $component,
            sqlite: &[$($crate::Migration::from_file(
                $step,
                include_str!(concat!("../migrations/sqlite/", $step, ".sql")),
            )),+],
            postgres: &[$($crate::Migration::from_file(
                $step,
                include_str!(concat!("../migrations/postgres/", $step, ".sql")),
            )),+],
        }
    };
}

/// Schema of this crate: feed, idempotency keys, references to objects.
pub const MIGRATIONS: Migrations = migrations! {
    component: "store",
    steps: [
        "0001_init",
        "0002_pending",
        "0003_object_store",
        "0004_object_heartbeats",
    ],
};

/// Schema of one crate.
#[derive(Clone, Copy, Debug)]
pub struct Migrations {
    /// Name of the crate. Its tables are in the schema `stanchion_<component>`, or have the prefix
    /// `stanchion_<component>_`.
    pub component: &'static str,
    /// Steps for SQLite.
    pub sqlite: &'static [Migration],
    /// Steps for PostgreSQL.
    pub postgres: &'static [Migration],
}

impl Migrations {
    /// Applies the missing steps to a SQLite file that no [`Store`] has opened, and returns their
    /// number. It begins no transaction.
    pub fn apply_to_file(self, connection: &rusqlite::Connection) -> Result<usize, StoreError> {
        apply_sqlite::apply_to_file(connection, self)
    }
}

/// One step. It is applied once, in one transaction with all other missing steps.
#[derive(Clone, Copy, Debug)]
pub struct Migration {
    /// 1, 2, 3, … without gaps.
    pub version: i64,
    /// Short name.
    pub name: &'static str,
    /// SQL statements.
    pub sql: &'static str,
}

impl Migration {
    /// Creates a step from a file's name without the extension, and its contents.
    ///
    /// # Panics
    /// If the name is not of the form `0002_subtitle`. In a constant, that is a compile error.
    pub const fn from_file(stem: &'static str, sql: &'static str) -> Self {
        let (number, rest) = stem.split_at(4);
        let (separator, name) = rest.split_at(1);
        match (i64::from_str_radix(number, 10), separator.as_bytes()) {
            (Ok(version), b"_") => Self { version, name, sql },
            _ => panic!("name a migration like `0002_subtitle`"),
        }
    }

    fn checksum(&self) -> String {
        blake3::hash(self.sql.as_bytes()).to_hex().to_string()
    }
}

/// A step that a database lacks. It is displayed as `catalog/0002_subtitle`.
#[derive(Clone, Copy, Debug)]
pub struct PendingMigration {
    /// Name of the crate.
    pub component: &'static str,
    /// The step.
    pub step: &'static Migration,
}

impl fmt::Display for PendingMigration {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { component, step } = self;
        write!(formatter, "{component}/{:04}_{}", step.version, step.name)
    }
}

/// Result of [`Store::upgrade`].
#[derive(Clone, Debug, Default)]
pub struct Upgrade {
    /// Number of steps that this call has applied.
    pub applied: usize,
    /// Copy of the SQLite file from before these steps; `None` if the database was new or up to
    /// date.
    pub copy: Option<PathBuf>,
}

impl Store {
    /// Makes the store [ready](Store::ready) for a crate with these `tables`. Missing migrations
    /// are applied if `migrate` is set, and are an error otherwise.
    pub async fn prepare(&self, tables: Migrations, migrate: bool) -> Result<(), StoreError> {
        let schema = [MIGRATIONS, tables];
        if migrate {
            self.migrate(&schema).await?;
        } else {
            self.check_schema(&schema).await?;
        }
        self.ready().await
    }

    /// Applies all missing steps in one transaction, and returns their number. Stop all processes
    /// that use the old schema first.
    ///
    /// Several processes can migrate at the same time. A migration that cannot get its locks
    /// quickly backs off, so that other queries do not queue up behind it, and keeps retrying for
    /// ten minutes.
    ///
    /// # Errors
    /// [`StoreError::Incompatible`], [`StoreError::MigrationBlocked`], or another error of the
    /// database.
    pub async fn migrate(&self, sets: &[Migrations]) -> Result<usize, StoreError> {
        Ok(self.apply_pending(sets, None, None).await?.applied)
    }

    /// Like [`Store::migrate`], but first checks that no process in `registry` is running, and
    /// copies a SQLite file to [`Store::upgrade_copy_path`]. Pass all crates in one call, because
    /// each copy replaces the previous one.
    ///
    /// # Errors
    /// [`StoreError::InUse`] as soon as a registration is renewed, and those of [`Store::migrate`].
    pub async fn upgrade(
        &self,
        sets: &[Migrations],
        registry: Registry,
    ) -> Result<Upgrade, StoreError> {
        let copy = self.upgrade_copy_path();
        self.apply_pending(sets, Some(registry), copy.as_deref())
            .await
    }

    /// Returns the path of the copy from before the last upgrade; `None` for PostgreSQL.
    pub fn upgrade_copy_path(&self) -> Option<PathBuf> {
        match self.backend() {
            Backend::Sqlite(sqlite) => Some(sqlite.path().with_added_extension("before-upgrade")),
            Backend::Postgres(_) => None,
        }
    }

    async fn apply_pending(
        &self,
        sets: &[Migrations],
        registry: Option<Registry>,
        copy: Option<&Path>,
    ) -> Result<Upgrade, StoreError> {
        // A pooler can have short timeouts.
        let direct = match postgres::direct(self.config()) {
            Some(direct) => Some(Postgres::open(&direct, self.clock()).await?),
            None => None,
        };
        let postgres = match self.backend() {
            Backend::Postgres(pooled) => direct.as_ref().unwrap_or(pooled),
            Backend::Sqlite(sqlite) => {
                // A command that only reads must not wait for the write lock, and can use a
                // read-only file.
                if self.pending_migrations(sets).await?.is_empty() {
                    return Ok(Upgrade::default());
                }
                let attempt = || apply_sqlite::apply(self, sqlite, sets, registry, copy);
                return when_unused(attempt).await;
            }
        };
        let applied = when_unused(|| apply_postgres::apply(postgres, sets, registry)).await?;
        Ok(Upgrade {
            applied,
            copy: None,
        })
    }

    /// Returns the steps that [`Store::migrate`] would apply. It changes nothing.
    pub async fn pending_migrations(
        &self,
        sets: &[Migrations],
    ) -> Result<Vec<PendingMigration>, StoreError> {
        let history = self.migration_history(sets).await?;
        Ok(history.pending(sets, |set| self.steps(set))?)
    }

    /// Reads the applied steps of these crates, including those of newer releases.
    pub async fn migration_history(
        &self,
        sets: &[Migrations],
    ) -> Result<MigrationHistory, StoreError> {
        match self.backend() {
            Backend::Sqlite(sqlite) => {
                let sets = sets.to_vec();
                let read = move |connection: &rusqlite::Connection| {
                    apply_sqlite::history(connection, &sets)
                };
                sqlite.read("applied_migrations", read).await
            }
            Backend::Postgres(postgres) => {
                apply_postgres::history(&mut postgres.acquire().await?, sets).await
            }
        }
    }

    /// Checks that exactly the steps of `sets` have been applied.
    ///
    /// # Errors
    /// [`StoreError::Incompatible`], or else [`StoreError::SchemaTooOld`] for the first crate with
    /// missing steps.
    pub async fn check_schema(&self, sets: &[Migrations]) -> Result<(), StoreError> {
        let history = self.migration_history(sets).await?;
        history.check(sets)?;
        for set in sets {
            let found = history.version(set.component);
            let needed = self.latest_version(set);
            if found < needed {
                return Err(StoreError::SchemaTooOld {
                    component: set.component,
                    found,
                    needed,
                    release: history.release().cloned(),
                });
            }
        }
        Ok(())
    }

    fn steps(&self, set: &Migrations) -> &'static [Migration] {
        match self.backend() {
            Backend::Sqlite(_) => set.sqlite,
            Backend::Postgres(_) => set.postgres,
        }
    }

    fn latest_version(&self, set: &Migrations) -> i64 {
        self.steps(set).last().map_or(0, |step| step.version)
    }
}

/// Puts a crate's name into a statement. The name is a compile-time constant, never user input.
fn named(sql: &str, component: &'static str) -> String {
    sql.replace("{component}", component)
}
