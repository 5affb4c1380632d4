//! Products whose rows contain values that the catalog cannot read, usually after a manual
//! `UPDATE`.
//!
//! Such a product is read with placeholders, whose fields are named in [`Product::unreadable`], so
//! that one row never fails a query for many. Sales and writes can then use the rest of the row.
//! [`Catalog`] keeps the product from readers, and remembers it.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use rusqlite::Connection;
use stanchion_kernel::Uuid;
use stanchion_store::Statement;

use crate::lists::SCAN_BYTES;
use crate::row::read_id;
use crate::sql::statement;
use crate::{Catalog, CatalogError, Product, reads};

static ALL_IDS: Statement = statement(
    "product_check",
    "SELECT id FROM stanchion_catalog.products ORDER BY id",
);

/// Largest number of unreadable products that a catalog remembers and logs.
const MAX_KNOWN: usize = 1_000;

/// A product that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct Unreadable {
    /// Id of the product.
    pub id: Uuid,
    /// Its slug.
    pub slug: String,
    /// The paths of [`Product::unreadable`]. Their values are left out, because they can be
    /// private.
    pub fields: Vec<String>,
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let slug = &self.slug;
        let id = self.id;
        let fields = self.fields.join(", ");
        write!(
            f,
            "the product {slug:?} ({id}) has unreadable values in {fields}"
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
            slug: self.fields.slug.clone(),
            fields: self.unreadable.clone(),
        })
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
                tracing::error!(id = %found.id, slug = found.slug, fields, "a product is unreadable");
            }
        })
    }

    /// Returns the ids of the unreadable products that reads have met, at most 1,000.
    pub fn known_unreadable(&self) -> BTreeSet<Uuid> {
        self.unreadable.ids().clone()
    }

    /// Reads the known unreadable products again, and forgets those that are repaired or deleted.
    pub async fn forget_repaired(&self) -> Result<(), CatalogError> {
        let known: Vec<Uuid> = self.known_unreadable().into_iter().collect();
        let mut rest = known.as_slice();
        while !rest.is_empty() {
            let found = reads::read(&self.store, "product_check", rest, SCAN_BYTES).await?;
            for (id, product) in rest.iter().zip(&found) {
                if product
                    .as_ref()
                    .is_none_or(|product| product.unreadable.is_empty())
                {
                    self.unreadable.ids().remove(id);
                }
            }
            rest = &rest[found.len()..];
        }
        Ok(())
    }

    /// Reads all products, and lists the first `limit` of those that are unreadable.
    pub async fn find_unreadable(&self, limit: usize) -> Result<Vec<Unreadable>, CatalogError> {
        let mut unreadable = Vec::new();
        let mut after = None;
        while unreadable.len() < limit {
            let ids = self.scan_ids(after, &[]).await?;
            let found = reads::read(&self.store, "product_check", &ids, SCAN_BYTES).await?;
            let Some(last) = ids[..found.len()].last() else {
                break;
            };
            after = Some(*last);
            for product in found.into_iter().flatten() {
                unreadable.extend(product.check_readable().err());
            }
        }
        unreadable.truncate(limit);
        Ok(unreadable)
    }
}

/// Like [`Catalog::find_unreadable`], for a SQLite file with the schema of this release that is not
/// open as a store.
///
/// # Errors
/// [`CatalogError::Store`] if the file cannot be read.
pub fn unreadable_in_file(
    file: &Connection,
    limit: usize,
) -> Result<Vec<Unreadable>, CatalogError> {
    let mut unreadable = Vec::new();
    for id in ALL_IDS.rows(file, [], read_id)? {
        if unreadable.len() == limit {
            break;
        }
        let product = reads::one_on_sqlite(file, id)?;
        unreadable.extend(product.and_then(|product| product.check_readable().err()));
    }
    Ok(unreadable)
}
