//! What a caller must have read to change something.
//!
//! A product has one sequence of revisions, and each of its parts remembers the revision that last
//! edited it. A merchant who has read version 7 may overwrite the description, which was last
//! edited in version 3, even if an ERP has changed a price in version 8. She may not overwrite that
//! price, and she may not delete the product, because she has not seen everything.

use crate::{CatalogError, Product, Revision};

/// The condition of a change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Precondition {
    /// There is none.
    #[default]
    Any,
    /// The caller has read one of these revisions, from an `ETag`.
    Read(Vec<Revision>),
    /// The part was last edited in this version.
    Version(i64),
}

impl Precondition {
    /// Checks that the caller knows the last edit of one part of a product: its own fields, or a
    /// variant.
    ///
    /// # Errors
    /// [`CatalogError::Changed`].
    pub fn check_edit(&self, product: &Product, edited: Revision) -> Result<(), CatalogError> {
        // A revision that the product lacks was lost in a restore.
        let knows = |read: &Revision| read.includes(edited) && product.revision.includes(*read);
        let holds = match self {
            Self::Any => true,
            Self::Read(revisions) => revisions.iter().any(knows),
            Self::Version(version) => *version == edited.version,
        };
        if holds {
            return Ok(());
        }
        let version = product.revision.version;
        Err(CatalogError::Changed { version })
    }

    /// Returns the newest version of a product that the caller knows.
    pub(crate) fn read_version(&self, product: &Product) -> i64 {
        match self {
            Self::Any => product.revision.version,
            Self::Read(revisions) => revisions
                .iter()
                .filter(|read| product.revision.includes(**read))
                .map(|read| read.version)
                .max()
                .unwrap_or(0),
            Self::Version(version) => *version,
        }
    }

    /// Checks that nothing at all has changed, as a deletion requires.
    ///
    /// # Errors
    /// [`CatalogError::Changed`].
    pub fn check_unchanged(&self, product: &Product) -> Result<(), CatalogError> {
        self.check_edit(product, product.revision)
    }
}

/// Compares the version of a market or a locale with the one that the caller has read. `None`
/// stands for one that does not exist.
pub(crate) fn check_version(
    kind: &'static str,
    read: Option<i64>,
    stored: Option<i64>,
) -> Result<(), CatalogError> {
    match read {
        _ if read == stored => Ok(()),
        Some(_) => Err(CatalogError::VersionChanged(kind)),
        None => Err(CatalogError::VersionRequired(kind)),
    }
}
