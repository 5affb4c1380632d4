//! Writes to all variants of a slug.

use serde_json::Value;
use stanchion_catalog::{CatalogError, Edit, FieldError, Precondition, Product, group_revision};

use super::{ATTEMPTS, Products};
use crate::catalog_cache::Written;
use crate::error::ShopError;

/// Fields in which the variants of a slug differ.
pub(super) const NOT_SHARED: [&str; 4] = ["sku", "barcode", "position", "components"];

impl Products {
    /// Applies a JSON Merge Patch to all variants of a slug in one transaction, and returns their slug afterwards. The
    /// [`group_revision`] must be one of `revisions`, if they are given.
    ///
    /// # Errors
    /// [`ShopError::GroupChanged`], [`CatalogError::Invalid`] for a field that variants cannot share, and the errors of
    /// [`Catalog::update`](stanchion_catalog::backend::CatalogStore::update).
    pub async fn update_group(
        &self,
        slug: &str,
        revisions: Option<&[String]>,
        patch: &Value,
    ) -> Result<String, ShopError> {
        let update = async {
            check_shared(patch)?;
            for _ in 0..ATTEMPTS {
                // The patch must reach unreadable variants too, because it changes all or none.
                let variants = self.catalog().backend().variants(&[slug]).await?;
                if variants.is_empty() {
                    return Err(CatalogError::NotFound.into());
                }
                let revision = group_revision(&variants);
                if revisions.is_some_and(|revisions| !revisions.contains(&revision)) {
                    break;
                }
                let ids: Vec<_> = variants.iter().map(|variant| variant.id).collect();
                match self.update_all(variants, patch).await {
                    // Another client was faster. The next attempt checks the precondition again.
                    Err(ShopError::Catalog(
                        CatalogError::NotFound | CatalogError::RevisionConflict { .. },
                    )) => {}
                    Err(error) if error.is_conflict() => {}
                    result => return result.map(|()| ids),
                }
            }
            Err(ShopError::GroupChanged)
        };
        let new_slug = patch["slug"].as_str().unwrap_or(slug).to_owned();
        let written = |ids: &Vec<_>| Written {
            ids: Some(ids.clone()),
            slug: Some(new_slug.clone()),
        };
        self.write(update, written).await?;
        Ok(new_slug)
    }

    async fn update_all(&self, mut variants: Vec<Product>, patch: &Value) -> Result<(), ShopError> {
        // Imports lock products in the same order.
        variants.sort_unstable_by(|a, b| a.sku.cmp(&b.sku));
        let mut tx = self.begin().await?;
        for variant in variants {
            let unchanged = Precondition::OneOf(vec![variant.revision()]);
            let edit = Edit::Patch(patch.clone());
            self.catalog()
                .update(Some(&mut tx), variant.id, &unchanged, edit)
                .await?;
        }
        Ok(tx.commit().await?)
    }
}

fn check_shared(patch: &Value) -> Result<(), CatalogError> {
    let own = NOT_SHARED
        .into_iter()
        .filter(|field| patch.get(field).is_some());
    let dissolves = patch.get("slug").is_some_and(Value::is_null);
    let reject = |field| FieldError {
        pointer: format!("/{field}"),
        message: "cannot have this value for a whole group: change each product instead".to_owned(),
    };
    let errors: Vec<FieldError> = own.chain(dissolves.then_some("slug")).map(reject).collect();
    if errors.is_empty() {
        Ok(())
    } else {
        Err(CatalogError::Invalid(errors))
    }
}
