use stanchion_kernel::Uuid;
use stanchion_kernel::json::JsonError;
use stanchion_store::StoreError;

use crate::Unreadable;
use crate::model::{FieldError, Product};

/// Errors of the catalog. A write that fails changes nothing.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CatalogError {
    /// The product does not exist or is deleted.
    #[error("product not found")]
    NotFound,
    /// The product has another revision than the precondition requires.
    #[error("the product has changed: its version is now {}", .current.version)]
    RevisionConflict {
        /// The product as it is now.
        current: Box<Product>,
    },
    /// Another product has the same SKU.
    #[error("another product has the SKU `{sku}`")]
    SkuTaken {
        /// The SKU.
        sku: String,
        /// Id of the other product; `None` if it has lost the SKU in the meantime.
        id: Option<Uuid>,
    },
    /// Another variant with the same slug has the same values of the options.
    #[error("another variant of this slug has the same option values{}", .sku.as_ref().map(|sku| format!(": `{sku}`")).unwrap_or_default())]
    OptionsTaken {
        /// SKU of the other variant, if it is known.
        sku: Option<String>,
    },
    /// The slug has [`MAX_VARIANTS`](crate::MAX_VARIANTS) variants.
    #[error("a slug can have at most {} variants", crate::MAX_VARIANTS)]
    TooManyVariants,
    /// The shop has products, so its currency cannot change.
    #[error("the shop has products in {currency}, so its currency cannot change")]
    CurrencyInUse {
        /// The shop's currency.
        currency: String,
    },
    /// The category has products or subcategories.
    #[error("the category has products or subcategories; move or delete them first")]
    CategoryInUse,
    /// The catalog has [`MAX_CATEGORIES`](crate::MAX_CATEGORIES) categories.
    #[error(
        "a catalog can have at most {} categories; delete unused ones first",
        crate::MAX_CATEGORIES
    )]
    TooManyCategories,
    /// The row of the product contains values that cannot be read.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// A write of many products would change `components`, which must be written together with the stock.
    #[error("components can only be changed together with the stock")]
    ChangesComponents,
    /// The input has invalid fields.
    #[error("{} invalid fields", .0.len())]
    Invalid(Vec<FieldError>),
    /// The result of the merge patch is not a product.
    #[error("the patched product is invalid: {0}")]
    InvalidPatch(String),
    /// The cursor was not created by this catalog for this query.
    #[error("invalid cursor: start again with the first page")]
    InvalidCursor,
    /// The query is not supported.
    #[error("invalid query: {0}")]
    InvalidQuery(String),
    /// Error of the database.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl CatalogError {
    /// Whether the other variants of its slug have prevented the write of a product.
    pub fn is_group_conflict(&self) -> bool {
        matches!(self, Self::OptionsTaken { .. } | Self::TooManyVariants)
    }
}

impl From<rusqlite::Error> for CatalogError {
    fn from(error: rusqlite::Error) -> Self {
        Self::Store(error.into())
    }
}

impl From<sqlx::Error> for CatalogError {
    fn from(error: sqlx::Error) -> Self {
        Self::Store(error.into())
    }
}

impl From<JsonError> for CatalogError {
    fn from(error: JsonError) -> Self {
        match error {
            JsonError::Value { pointer, message } if !pointer.is_empty() => {
                Self::Invalid(vec![FieldError { pointer, message }])
            }
            JsonError::Value { message, .. } => Self::InvalidPatch(message),
            JsonError::Syntax {
                message, column, ..
            } => Self::InvalidPatch(format!("{message} at column {column}")),
        }
    }
}

/// The error for a stored value that cannot be read.
pub(crate) fn corrupt(reason: &dyn std::fmt::Display) -> CatalogError {
    CatalogError::Store(StoreError::Corrupt(reason.to_string()))
}
