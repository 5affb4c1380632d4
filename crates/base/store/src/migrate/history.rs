//! Decides whether this build can use a database or a backup.
//!
//! A build runs only on its own schema. It can migrate an older one, and refuses one with a step
//! that it does not know.

use std::collections::BTreeMap;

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
    /// Oldest release that can use the schema. It is what makes 0.4 and earlier refuse a step.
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
    /// The schema has a step that this build does not know.
    #[error(
        "has the schema of Stanchion {applied_by}, which is too new for {}: use that release or a newer one, or restore a backup \
         from before the upgrade",
        Release::current()
    )]
    TooNew {
        /// Release that migrated the schema.
        applied_by: Release,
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
                    unknown.push(&row.applied_by);
                } else if !known.any(|step| step.checksum() == row.checksum) {
                    return Err(Incompatible::Changed {
                        component: set.component,
                        version: row.version,
                        applied_by: row.applied_by.clone(),
                    });
                }
            }
        }
        match unknown.into_iter().max_by_key(|release| release.numbers()) {
            Some(newest) => Err(Incompatible::TooNew {
                applied_by: newest.clone(),
            }),
            None => Ok(()),
        }
    }

    /// Returns the number of applied steps of each crate.
    pub fn versions(&self) -> BTreeMap<String, i64> {
        // Each crate's rows are in the order of their versions.
        let rows = self.0.iter();
        rows.map(|row| (row.component.clone(), row.version))
            .collect()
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

    /// Whether a crate's first step has been applied.
    pub(super) fn has(&self, component: &'static str) -> bool {
        self.rows(component).next().is_some()
    }

    fn rows(&self, component: &'static str) -> impl Iterator<Item = &Applied> {
        self.0.iter().filter(move |row| row.component == component)
    }
}
