//! The stored locales.
//!
//! Their labels can take megabytes, and the cache and every search index need them. So the catalog
//! keeps the locales that it has read last, and a read that finds the same versions shares those.

mod put;

use std::collections::BTreeSet;
use std::sync::{Arc, MutexGuard, PoisonError};

use stanchion_kernel::Timestamp;
use stanchion_store::query::Row;
use stanchion_store::{Statement, StoreError};

pub use self::put::{LocaleEdit, SavedLocale};
use crate::sql::statement;
use crate::{Catalog, Labels, LanguageTag, Locale, LocaleStatus, Locales};

static VERSIONS: Statement = statement(
    "locale_versions",
    "SELECT tag, status, version, updated_at FROM stanchion_catalog.locales ORDER BY tag",
);
static ONE: Statement = statement(
    "locale_read",
    "SELECT tag, status, labels, version, updated_at FROM stanchion_catalog.locales WHERE tag = $1",
);

/// A locale without its labels.
struct Summary {
    tag: String,
    status: LocaleStatus,
    version: i64,
    updated_at: Timestamp,
}

impl Summary {
    fn describes(&self, locale: &Locale) -> bool {
        self.version == locale.version && self.updated_at == locale.updated_at
    }
}

impl Catalog {
    /// Reads all locales, including drafts. This takes one small query, and another for each locale
    /// that has changed.
    pub async fn locales(&self) -> Result<Locales, StoreError> {
        let summaries = VERSIONS.query().read(&self.store, read_summary).await?;
        let known = self.known_locales().clone();
        let mut locales = Vec::new();
        for summary in summaries {
            match known.get(&summary.tag) {
                Some(locale) if summary.describes(locale) => locales.push(Arc::clone(locale)),
                _ => {
                    let rows = ONE
                        .query()
                        .bind(summary.tag)
                        .read(&self.store, read_locale)
                        .await?;
                    locales.extend(rows.into_iter().map(Arc::new));
                }
            }
        }
        let locales: Locales = locales.into_iter().collect();
        self.known_locales().clone_from(&locales);
        Ok(locales)
    }

    /// Reads the tags of all locales. A write can rely on them without a lock, because no locale is
    /// ever deleted.
    pub async fn locale_tags(&self) -> Result<BTreeSet<String>, StoreError> {
        let tags: Vec<String> = VERSIONS
            .query()
            .read(&self.store, |row| row.get("tag"))
            .await?;
        Ok(tags.into_iter().collect())
    }

    fn known_locales(&self) -> MutexGuard<'_, Locales> {
        self.known_locales
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

fn read_summary(row: &Row<'_>) -> Result<Summary, StoreError> {
    Ok(Summary {
        tag: row.get("tag")?,
        status: match row.get::<String>("status")?.as_str() {
            "public" => LocaleStatus::Public,
            _ => LocaleStatus::Draft,
        },
        version: row.get("version")?,
        updated_at: row.time("updated_at")?,
    })
}

/// Labels that were damaged by hand count as missing, so that pages still work.
fn read_locale(row: &Row<'_>) -> Result<Locale, StoreError> {
    let summary = read_summary(row)?;
    let tag: LanguageTag = summary
        .tag
        .parse()
        .map_err(|error| StoreError::Corrupt(format!("the locale `{}` {error}", summary.tag)))?;
    let mut labels = Labels::default();
    let is_intact = serde_json::from_str(&row.lossy_text("labels")?)
        .is_ok_and(|stored| labels.merge(&stored).is_empty());
    if !is_intact {
        tracing::warn!(%tag, "a locale's stored labels are damaged: send them again");
    }
    Ok(Locale {
        tag,
        status: summary.status,
        labels,
        version: summary.version,
        updated_at: summary.updated_at,
    })
}
