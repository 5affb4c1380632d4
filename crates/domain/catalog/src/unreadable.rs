//! Products whose rows contain values that the catalog cannot read, usually after a manual `UPDATE`.
//!
//! A backend returns such a product with placeholders and names their fields in [`Product::unreadable`], so that one row never fails a
//! query for many. Sales and writes can then use the rest of the row. [`Catalog`] keeps the product from readers, and remembers it.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use stanchion_kernel::Uuid;

use crate::backend::Edit;
use crate::{Catalog, CatalogError, Product};

/// Largest number of unreadable products that a catalog remembers and logs.
const MAX_KNOWN: usize = 1_000;
/// Number of products that are read again at once.
const CHUNK: usize = 100;

/// A product that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct Unreadable {
    /// Id of the product.
    pub id: Uuid,
    /// Its SKU.
    pub sku: String,
    /// The unreadable columns, and `images/ID` for each unreadable image. Their values are left out, because they can be private.
    pub fields: Vec<String>,
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sku = &self.sku;
        let id = self.id;
        let fields = self.fields.join(", ");
        write!(
            f,
            "the product {sku:?} ({id}) has unreadable values in {fields}"
        )
    }
}

/// Ids of the unreadable products that reads have met.
#[derive(Debug, Default)]
pub(crate) struct Known(Mutex<BTreeSet<Uuid>>);

impl Known {
    fn ids(&self) -> MutexGuard<'_, BTreeSet<Uuid>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Product {
    /// Checks that all fields have their stored values.
    ///
    /// # Errors
    /// The fields that contain placeholders.
    pub fn check_readable(&self) -> Result<(), Unreadable> {
        if self.unreadable.is_empty() {
            return Ok(());
        }
        Err(Unreadable {
            id: self.id,
            sku: self.sku.clone(),
            fields: self.unreadable.clone(),
        })
    }

    /// Checks that an edit overwrites all unreadable fields, so that no placeholder is ever stored.
    pub(crate) fn check_repaired_by(&self, edit: &Edit) -> Result<(), Unreadable> {
        let is_overwritten = |field: &String| match edit {
            _ if field.starts_with("images/") => false,
            Edit::Replace(_) => true,
            // An object would be merged into the placeholder.
            Edit::Patch(patch) => patch.get(field).is_some_and(|value| !value.is_object()),
        };
        if self.unreadable.iter().all(is_overwritten) {
            Ok(())
        } else {
            self.check_readable()
        }
    }
}

impl Catalog {
    /// Like [`Product::check_readable`], but also remembers an unreadable product and logs it once.
    ///
    /// # Errors
    /// The fields that contain placeholders.
    pub fn check_readable(&self, product: &Product) -> Result<(), Unreadable> {
        product.check_readable().inspect_err(|found| {
            let mut known = self.unreadable.ids();
            if known.len() < MAX_KNOWN && known.insert(found.id) {
                let fields = found.fields.join(", ");
                tracing::error!(id = %found.id, sku = found.sku, fields, "a product is unreadable");
            }
        })
    }

    /// Returns the ids of the unreadable products that reads have met, at most 1,000.
    pub fn known_unreadable(&self) -> BTreeSet<Uuid> {
        self.unreadable.ids().clone()
    }

    /// Reads the known unreadable products again, and forgets those that are repaired or deleted.
    pub async fn forget_repaired(&self) -> Result<(), CatalogError> {
        for ids in self
            .known_unreadable()
            .into_iter()
            .collect::<Vec<_>>()
            .chunks(CHUNK)
        {
            let mut found = self.backend().products(ids).await?;
            found.retain(|product| !product.unreadable.is_empty());
            let is_repaired =
                |id: &Uuid| ids.contains(id) && found.iter().all(|product| product.id != *id);
            self.unreadable.ids().retain(|id| !is_repaired(id));
        }
        Ok(())
    }
}
