//! Checks synonyms on their way into the database, and loads them for the index.

use stanchion_catalog::{Catalog, CatalogError, FieldError};
use stanchion_search::Synonyms;
use stanchion_shop::ShopError;
use stanchion_store::StoreError;

use super::Search;

const MAX_GROUPS: usize = 1_000;

impl Search {
    /// Replaces all synonyms, and returns their new version. Each server learns of them from the change feed.
    pub(crate) async fn put_synonyms(
        &self,
        groups: &[Vec<String>],
        required_version: Option<i64>,
    ) -> Result<i64, ShopError> {
        self.0.shop.check_writable()?;
        parse(groups)?;
        let catalog = self.0.shop.catalog();
        Ok(catalog.put_synonyms(groups, required_version).await?)
    }
}

/// Reads the stored synonyms. If they were damaged by hand, the search goes on without them.
pub(super) async fn load(catalog: &Catalog) -> Result<Synonyms, StoreError> {
    let parsed = match catalog.synonyms().await {
        Ok(stored) => parse(&stored.groups),
        Err(error @ StoreError::Corrupt(_)) => Err(error.into()),
        Err(error) => return Err(error),
    };
    Ok(parsed.unwrap_or_else(|error| {
        tracing::warn!(%error, "the stored synonyms are invalid and are ignored; replace them with PUT /v1/search/synonyms");
        Synonyms::default()
    }))
}

fn parse(groups: &[Vec<String>]) -> Result<Synonyms, CatalogError> {
    if groups.len() > MAX_GROUPS {
        let message = format!("must have at most {MAX_GROUPS} groups");
        return Err(FieldError::new("/groups", message).into());
    }
    let mut synonyms = Synonyms::default();
    let mut errors = Vec::new();
    for (at, group) in groups.iter().enumerate() {
        if let Err(rule) = synonyms.add(group) {
            errors.push(FieldError::new(format!("/groups/{at}"), rule));
        }
    }
    FieldError::none_in(errors).map(|()| synonyms)
}
