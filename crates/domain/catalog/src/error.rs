use stanchion_kernel::Uuid;
use stanchion_kernel::json::JsonError;
use stanchion_store::StoreError;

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
    /// The input has invalid fields.
    #[error("{} invalid fields", .0.len())]
    Invalid(Vec<FieldError>),
    /// The result of the merge patch is not a product.
    #[error("the result of the patch is not a valid product: {0}")]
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
