//! Creates and changes a locale.

use std::sync::Arc;

use serde_json::{Map, Value};
use stanchion_store::feed::{self, Change, Kind};
use stanchion_store::query::Query;
use stanchion_store::{StoreError, Tx};

use super::{Summary, VERSIONS, read_summary};
use crate::limits::{MAX_LABEL_BYTES, MAX_LABELS, MAX_LOCALES, MAX_PUBLIC_LOCALES};
use crate::precondition::check_version;
use crate::sql::json;
use crate::{
    Catalog, CatalogError, FieldError, LOCALE_TOPIC, Labels, LanguageTag, Locale, LocaleStatus,
};

const SAVE: &str = include_str!("save.sql");

/// A change of a locale. What it does not name keeps its value.
#[derive(Clone, Debug, Default)]
pub struct LocaleEdit {
    /// The new status.
    pub status: Option<LocaleStatus>,
    /// The labels to change, as for [`Labels::merge`].
    pub labels: Map<String, Value>,
    /// The version that the caller has read; `None` to create the locale.
    pub version: Option<i64>,
}

/// The result of a [`LocaleEdit`].
#[derive(Clone, Debug)]
pub struct SavedLocale {
    /// The locale afterwards.
    pub locale: Arc<Locale>,
    /// Whether it was created.
    pub is_new: bool,
}

impl Catalog {
    /// Creates or changes a locale, and announces that in the change feed. An edit that changes
    /// nothing keeps the version.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`], [`CatalogError::VersionRequired`] or
    /// [`CatalogError::VersionChanged`].
    pub async fn put_locale(
        &self,
        tag: &LanguageTag,
        edit: LocaleEdit,
    ) -> Result<SavedLocale, CatalogError> {
        if tag.language() == LanguageTag::ORIGINAL {
            return Err(FieldError::new(
                "/tag",
                "must name a language: `und` stands for the original texts",
            )
            .into());
        }
        let locales = self.locales().await?;
        let stored = locales.get(tag.as_str());
        if edit.version.is_some() {
            check_version("locale", edit.version, stored.map(|locale| locale.version))?;
        }
        let status = edit
            .status
            .or(stored.map(|locale| locale.status))
            .unwrap_or_default();
        let mut labels = stored
            .map(|locale| locale.labels.clone())
            .unwrap_or_default();
        FieldError::none_in(labels.merge(&edit.labels))?;
        // A request that creates the locale can thus be repeated.
        if let Some(locale) =
            stored.filter(|locale| locale.status == status && locale.labels == labels)
        {
            return Ok(SavedLocale {
                locale: Arc::clone(locale),
                is_new: false,
            });
        }
        let encoded = encode(&labels)?;

        let mut tx = self.store.begin().await?;
        // One lock for all locales, because their number is limited.
        Query::advisory_lock("locales_lock", "stanchion locales")
            .run_in(&mut tx, |_| Ok(()))
            .await?;
        let (same, others): (Vec<_>, Vec<_>) = VERSIONS
            .query()
            .run_in(&mut tx, read_summary)
            .await?
            .into_iter()
            .partition(|summary| summary.tag == tag.as_str());
        check_version(
            "locale",
            edit.version,
            same.first().map(|summary| summary.version),
        )?;
        check_count(status, &others)?;
        let saved = save(&mut tx, tag, status, encoded).await?;
        tx.commit().await?;
        let locale = Locale {
            tag: tag.clone(),
            status,
            labels,
            version: saved.version,
            updated_at: saved.updated_at,
        };
        Ok(SavedLocale {
            locale: Arc::new(locale),
            is_new: same.is_empty(),
        })
    }
}

fn encode(labels: &Labels) -> Result<String, FieldError> {
    let encoded = json(&labels.to_map());
    if labels.iter().count() > MAX_LABELS || encoded.len() > MAX_LABEL_BYTES {
        return Err(FieldError::new(
            "/labels",
            "would give the locale more than 20,000 labels, or more than 4 MiB of them",
        ));
    }
    Ok(encoded)
}

fn check_count(status: LocaleStatus, others: &[Summary]) -> Result<(), FieldError> {
    if others.len() >= MAX_LOCALES {
        return Err(FieldError::new(
            "",
            format!("a shop can have at most {MAX_LOCALES} locales"),
        ));
    }
    let public = others
        .iter()
        .filter(|other| other.status == LocaleStatus::Public)
        .count();
    if status == LocaleStatus::Public && public >= MAX_PUBLIC_LOCALES {
        let message =
            format!("must be `draft`, because at most {MAX_PUBLIC_LOCALES} locales can be public");
        return Err(FieldError::new("/status", message));
    }
    Ok(())
}

async fn save(
    tx: &mut Tx,
    tag: &LanguageTag,
    status: LocaleStatus,
    labels: String,
) -> Result<Summary, StoreError> {
    let status = match status {
        LocaleStatus::Draft => "draft",
        LocaleStatus::Public => "public",
    };
    let saved = Query::new("locale_save", SAVE)
        .bind(tag.to_string())
        .bind(status.to_owned())
        .bind(labels)
        .run_in(tx, read_summary)
        .await?
        .remove(0);
    let change = Change {
        topic: LOCALE_TOPIC.into(),
        key: tag.to_string(),
        version: saved.version,
        kind: Kind::Updated,
        state: None,
    };
    feed::append(tx, vec![change]).await?;
    Ok(saved)
}
