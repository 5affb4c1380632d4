//! Decides whether this build can use a database or a backup.
//!
//! Release 0.1 cannot know whether a step of 0.3 has dropped a column that it needs. So the release
//! that applies a step records the oldest release that still works with it.

use serde::{Deserialize, Serialize};

use super::{Migration, Migrations, PendingMigration, Release};

const EXPORT_ADVICE: &str = "keep using the build that wrote it, or move the catalog to a new database with that build's \
    `stanchion export` and this one's `stanchion import`";

/// The migrations that have been applied to a database.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MigrationHistory(pub(super) Vec<Applied>);

/// A row of a crate's migration table.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Applied {
    pub(super) component: String,
    pub(super) version: i64,
    pub(super) checksum: String,
    pub(super) applied_by: Release,
    pub(super) min_release: Release,
}

/// The reason why this build cannot use a database or a backup. Its message is the rest of a
/// sentence, so put "the database" or "the backup" in front of it.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Incompatible {
    /// No release is recorded.
    #[error(
        "was written by a development build from before 0.1.0, and no release can read it: {}",
        EXPORT_ADVICE
    )]
    Unversioned,
    /// An applied migration is different from the one in this build.
    #[error(
        "was written by Stanchion {applied_by}, whose migration {version} of `{component}` is different from this build's: {}",
        advice_for_changed(.applied_by)
    )]
    Changed {
        /// Crate of the tables.
        component: &'static str,
        /// Version of the migration.
        version: i64,
        /// Release that applied it.
        applied_by: Release,
    },
    /// The schema is more than one release ahead.
    #[error(
        "has the schema of Stanchion {applied_by}, which is too new for {}: use Stanchion {min_release} or newer, or restore a backup \
         from before the upgrade",
        Release::current()
    )]
    TooNew {
        /// Release that migrated the schema.
        applied_by: Release,
        /// Oldest release that can use it.
        min_release: Release,
    },
}

fn advice_for_changed(applied_by: &Release) -> &'static str {
    if applied_by.is_unreleased() {
        EXPORT_ADVICE
    } else {
        "use an unmodified build of that release or a newer one"
    }
}

impl MigrationHistory {
    /// Returns the newest release that has applied a step; `None` for an empty database.
    pub fn release(&self) -> Option<&Release> {
        let releases = self.0.iter().map(|row| &row.applied_by);
        releases.max_by_key(|release| release.numbers())
    }

    /// Checks that a build with the migrations `sets` can use the data, once it has applied the
    /// missing steps.
    pub fn check(&self, sets: &[Migrations]) -> Result<(), Incompatible> {
        let mut unknown = Vec::new();
        for set in sets {
            for row in self.rows(set.component) {
                // A backup can come from either database.
                let steps = set.sqlite.iter().chain(set.postgres);
                let mut known = steps.filter(|step| step.version == row.version).peekable();
                if known.peek().is_none() {
                    unknown.push(row);
                } else if !known.any(|step| step.checksum() == row.checksum) {
                    return Err(Incompatible::Changed {
                        component: set.component,
                        version: row.version,
                        applied_by: row.applied_by.clone(),
                    });
                }
            }
        }
        match unknown.iter().max_by_key(|row| row.min_release.numbers()) {
            Some(row) if row.min_release.numbers() > Release::current().numbers() => {
                Err(Incompatible::TooNew {
                    applied_by: row.applied_by.clone(),
                    min_release: row.min_release.clone(),
                })
            }
            _ => Ok(()),
        }
    }

    /// Checks the history and returns the missing steps in order. `steps_of` selects the steps for
    /// one kind of database.
    pub(super) fn pending(
        &self,
        sets: &[Migrations],
        steps_of: impl Fn(&Migrations) -> &'static [Migration],
    ) -> Result<Vec<PendingMigration>, Incompatible> {
        self.check(sets)?;
        let mut pending = Vec::new();
        for set in sets {
            let component = set.component;
            for step in steps_of(set) {
                if !self.rows(component).any(|row| row.version == step.version) {
                    pending.push(PendingMigration { component, step });
                }
            }
        }
        Ok(pending)
    }

    /// Returns the version of a crate's schema; 0 if it has none.
    pub(super) fn version(&self, component: &'static str) -> i64 {
        self.rows(component)
            .map(|row| row.version)
            .max()
            .unwrap_or(0)
    }

    fn rows(&self, component: &'static str) -> impl Iterator<Item = &Applied> {
        self.0.iter().filter(move |row| row.component == component)
    }
}
