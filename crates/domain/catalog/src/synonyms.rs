//! The stored synonyms of the search. Those of a language are one document with one version,
//! because every server needs all of them.

use stanchion_store::StoreError;
use stanchion_store::feed::{self, Change, Kind};
use stanchion_store::query::{Query, Row};

use crate::sql::{json, locale_key};
use crate::{Catalog, CatalogError, LanguageTag, SYNONYMS_TOPIC};

const READ: &str = "SELECT version, phrases FROM stanchion_catalog.synonyms WHERE locale = $1";
const SAVE: &str = "INSERT INTO stanchion_catalog.synonyms AS s (locale, version, phrases) VALUES ($1, 1, $2)
    ON CONFLICT (locale) DO UPDATE SET version = s.version + 1, phrases = excluded.phrases RETURNING version";

/// The synonyms as a merchant has written them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredSynonyms {
    /// Number of times that they were saved.
    pub version: i64,
    /// Groups of words or phrases with the same meaning.
    pub groups: Vec<Vec<String>>,
}

impl Catalog {
    /// Reads the synonyms of a locale, or else of the original language.
    ///
    /// # Errors
    /// [`StoreError::Corrupt`] if they were damaged by hand. Replacing them repairs that.
    pub async fn synonyms(
        &self,
        locale: Option<&LanguageTag>,
    ) -> Result<StoredSynonyms, StoreError> {
        let query = Query::new("synonyms_read", READ).bind(locale_key(locale));
        let mut rows = query.read(&self.store, read_synonyms).await?;
        Ok(rows.pop().unwrap_or_default())
    }

    /// Replaces all synonyms of a language, announces that in the change feed, and returns their
    /// new version.
    ///
    /// # Errors
    /// [`CatalogError::SynonymsChanged`] unless they are at `required_version`.
    pub async fn put_synonyms(
        &self,
        locale: Option<&LanguageTag>,
        groups: &[Vec<String>],
        required_version: Option<i64>,
    ) -> Result<i64, CatalogError> {
        let mut tx = self.store.begin().await?;
        // Writing before comparing locks the row, even if it did not exist.
        let save = Query::new("synonyms_save", SAVE)
            .bind(locale_key(locale))
            .bind(json(groups));
        let version: i64 = save.run_in(&mut tx, |row| row.get("version")).await?[0];
        if required_version.is_some_and(|required| required != version - 1) {
            tx.rollback().await?;
            return Err(CatalogError::SynonymsChanged);
        }
        let change = Change {
            topic: SYNONYMS_TOPIC.into(),
            key: locale.map_or("all", LanguageTag::as_str).to_owned(),
            version,
            kind: Kind::Updated,
            state: None,
        };
        feed::append(&mut tx, vec![change]).await?;
        tx.commit().await?;
        Ok(version)
    }
}

fn read_synonyms(row: &Row<'_>) -> Result<StoredSynonyms, StoreError> {
    let groups = serde_json::from_str(&row.lossy_text("phrases")?);
    Ok(StoredSynonyms {
        version: row.get("version")?,
        groups: groups.map_err(|error| StoreError::Corrupt(format!("synonyms: {error}")))?,
    })
}
