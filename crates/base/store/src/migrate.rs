//! Migrations. Each crate has its own schema (a prefix in SQLite) and its own migration table.

mod apply_postgres;
mod apply_sqlite;

use crate::store::{Backend, Store};
use crate::{Postgres, StoreError, postgres};

/// Schema of this crate: feed, idempotency keys, references to objects.
pub const MIGRATIONS: Migrations = Migrations {
    component: "store",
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

/// Schema of one crate. Each step only adds or only removes, because old servers run beside new ones.
#[derive(Clone, Copy, Debug)]
pub struct Migrations {
    /// Name of the crate. Its tables are in the schema `stanchion_<component>`, or have the prefix `stanchion_<component>_`.
    pub component: &'static str,
    /// Steps for SQLite.
    pub sqlite: &'static [Migration],
    /// Steps for PostgreSQL.
    pub postgres: &'static [Migration],
}

impl Migrations {
    /// Applies the missing steps to a SQLite file that no [`Store`] has opened, and returns their number. It begins no transaction.
    pub fn apply_to_file(self, connection: &rusqlite::Connection) -> Result<usize, StoreError> {
        apply_sqlite::apply_to_file(connection, self)
    }
}

/// One step. It is applied once, in its own transaction.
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
    fn checksum(&self) -> String {
        blake3::hash(self.sql.as_bytes()).to_hex().to_string()
    }
}

/// A migration in the migration table.
struct Applied {
    version: i64,
    checksum: String,
}

impl Store {
    /// Makes the store [ready](Store::ready) for a crate with these `tables`. Missing migrations are applied if `migrate` is set,
    /// and are an error otherwise.
    pub async fn prepare(&self, tables: Migrations, migrate: bool) -> Result<(), StoreError> {
        let schema = [MIGRATIONS, tables];
        if migrate {
            self.migrate(&schema).await?;
        } else {
            self.check_schema(&schema).await?;
        }
        self.warn_of_newer_schema(&schema).await?;
        self.ready().await
    }

    /// Applies all missing steps in order and returns their number.
    ///
    /// Several processes can migrate at the same time. Unknown steps of a newer version are ignored, because each step is
    /// compatible with the release before it; see [`Store::describe_newer_schema`].
    ///
    /// # Errors
    /// [`StoreError::MigrationChanged`] if an applied step is different in this binary, or another error of the database.
    pub async fn migrate(&self, sets: &[Migrations]) -> Result<usize, StoreError> {
        let mut applied = 0;
        // A pooler can have short timeouts.
        let direct = match postgres::direct(self.config()) {
            Some(direct) => Some(Postgres::open(&direct, self.clock()).await?),
            None => None,
        };
        for set in sets {
            applied += match self.backend() {
                Backend::Sqlite(sqlite) => apply_sqlite::apply(sqlite, *set).await?,
                Backend::Postgres(pooled) => {
                    apply_postgres::apply(direct.as_ref().unwrap_or(pooled), *set).await?
                }
            };
        }
        Ok(applied)
    }

    /// Checks that every step of `sets` has been applied.
    ///
    /// # Errors
    /// [`StoreError::SchemaTooOld`] for the first crate with missing steps, and the errors of [`Store::migrate`].
    pub async fn check_schema(&self, sets: &[Migrations]) -> Result<(), StoreError> {
        for set in sets {
            let (steps, applied) = self.steps(*set).await?;
            if let Some(missing) = pending(*set, steps, &applied)?.last() {
                let found = applied.iter().map(|step| step.version).max().unwrap_or(0);
                return Err(StoreError::SchemaTooOld {
                    component: set.component,
                    found,
                    needed: missing.version,
                });
            }
        }
        Ok(())
    }

    /// Returns a warning if the database has steps that `sets` lack. That is safe after one release, but not after two, and the
    /// steps do not tell how many releases they span.
    pub async fn describe_newer_schema(
        &self,
        sets: &[Migrations],
    ) -> Result<Option<String>, StoreError> {
        let mut newer = Vec::new();
        for set in sets {
            let (steps, applied) = self.steps(*set).await?;
            let component = set.component;
            let known = steps.len();
            let found = applied.len();
            if found > known {
                newer.push(format!(
                    "`{component}` has version {found} instead of {known}"
                ));
            }
        }
        Ok((!newer.is_empty()).then(|| {
            format!(
                "the schema is newer than this binary ({}): only the schema of the next release is supported, so upgrade soon",
                newer.join(", ")
            )
        }))
    }

    /// Logs the warning of [`Store::describe_newer_schema`].
    pub async fn warn_of_newer_schema(&self, sets: &[Migrations]) -> Result<(), StoreError> {
        if let Some(warning) = self.describe_newer_schema(sets).await? {
            tracing::warn!("{warning}");
        }
        Ok(())
    }

    /// Returns the steps of this binary and those of the database.
    async fn steps(
        &self,
        set: Migrations,
    ) -> Result<(&'static [Migration], Vec<Applied>), StoreError> {
        Ok(match self.backend() {
            Backend::Sqlite(sqlite) => (set.sqlite, apply_sqlite::applied(sqlite, set).await?),
            Backend::Postgres(postgres) => {
                (set.postgres, apply_postgres::applied(postgres, set).await?)
            }
        })
    }
}

/// Returns the steps that have not been applied.
fn pending<'a>(
    set: Migrations,
    steps: &'a [Migration],
    applied: &[Applied],
) -> Result<Vec<&'a Migration>, StoreError> {
    let mut missing = Vec::new();
    for step in steps {
        match applied.iter().find(|done| done.version == step.version) {
            Some(done) if done.checksum != step.checksum() => {
                return Err(StoreError::MigrationChanged {
                    component: set.component,
                    version: step.version,
                });
            }
            Some(_) => {}
            None => missing.push(step),
        }
    }
    Ok(missing)
}
