//! Checks synonyms on their way into the database, and loads them for the index.

use stanchion_catalog::{CatalogError, Fallbacks, FieldError, LanguageTag};
use stanchion_search::Synonyms;
use stanchion_shop::{Shop, ShopError};
use stanchion_store::StoreError;

use super::Search;

const MAX_GROUPS: usize = 1_000;

impl Search {
    /// Replaces all synonyms of a language, and returns their new version. Each server learns of
    /// them from the change feed.
    pub(crate) async fn put_synonyms(
        &self,
        locale: Option<&LanguageTag>,
        groups: &[Vec<String>],
        required_version: Option<i64>,
    ) -> Result<i64, ShopError> {
        self.0.shop.check_writable()?;
        add_groups(&mut Synonyms::default(), groups)?;
        let catalog = self.0.shop.catalog();
        Ok(catalog
            .put_synonyms(locale, groups, required_version)
            .await?)
    }
}

/// Reads the synonyms for an index. `fr-CH` also gets those of `fr`, and the original's if the
/// shop's own texts are French too.
///
/// The search goes on without synonyms that were damaged by hand, and without an inherited group
/// that would give a phrase too many.
pub(super) async fn load(
    shop: &Shop,
    fallbacks: Option<&Fallbacks>,
) -> Result<Synonyms, StoreError> {
    let locales = fallbacks.map(Fallbacks::locales).unwrap_or_default();
    let mut sources: Vec<_> = locales.iter().map(|locale| Some(&locale.tag)).collect();
    let original_language = shop.settings().catalog.language.code();
    if locales
        .first()
        .is_none_or(|locale| locale.tag.language() == original_language)
    {
        sources.push(None);
    }
    let mut synonyms = Synonyms::default();
    for source in sources {
        let added = match shop.catalog().synonyms(source).await {
            Ok(stored) => add_groups(&mut synonyms, &stored.groups),
            Err(error @ StoreError::Corrupt(_)) => Err(error.into()),
            Err(error) => return Err(error),
        };
        if let Err(error) = added {
            let locale = source.map(LanguageTag::as_str);
            tracing::warn!(%error, locale, "the stored synonyms are invalid, so some or all are ignored; replace them with PUT /v1/search/synonyms");
        }
    }
    Ok(synonyms)
}

/// Adds the valid groups, and reports the others.
fn add_groups(synonyms: &mut Synonyms, groups: &[Vec<String>]) -> Result<(), CatalogError> {
    if groups.len() > MAX_GROUPS {
        let message = format!("must have at most {MAX_GROUPS} groups");
        return Err(FieldError::new("/groups", message).into());
    }
    let mut errors = Vec::new();
    for (at, group) in groups.iter().enumerate() {
        if let Err(rule) = synonyms.add(group) {
            errors.push(FieldError::new(format!("/groups/{at}"), rule));
        }
    }
    FieldError::none_in(errors)
}
