use std::sync::Arc;

use stanchion_catalog::{CatalogError, FieldError};

use super::{Problem, ProblemKind};

impl From<CatalogError> for Problem {
    fn from(error: CatalogError) -> Self {
        Self::from_catalog(&error)
    }
}

impl From<Arc<CatalogError>> for Problem {
    fn from(error: Arc<CatalogError>) -> Self {
        Self::from_catalog(&error)
    }
}

impl Problem {
    /// Converts an error of the catalog.
    pub(crate) fn from_catalog(error: &CatalogError) -> Self {
        match error {
            CatalogError::NotFound => Self::new(ProblemKind::NotFound),
            CatalogError::RevisionConflict { current } => {
                Self::new(ProblemKind::PreconditionFailed)
                    .detail(format!("the current version is {}", current.version))
                    .with("current_version", current.version)
            }
            CatalogError::SkuTaken { sku, id } => Self::new(ProblemKind::SkuTaken)
                .with("sku", sku.clone())
                .with("id", id.map(|id| id.to_string())),
            CatalogError::Invalid(errors) => {
                let named = |error: &FieldError| (error.pointer.clone(), error.message.clone());
                Self::new(ProblemKind::Validation).errors(errors.iter().map(named))
            }
            CatalogError::InvalidPatch(why) => Self::invalid("", why),
            CatalogError::InvalidCursor => Self::new(ProblemKind::InvalidCursor),
            CatalogError::InvalidQuery(why) => {
                Self::new(ProblemKind::BadRequest).detail(why.clone())
            }
            CatalogError::Store(error) => Self::from_store(error),
            other => {
                tracing::error!(error = %other, "unexpected error of the catalog");
                Self::new(ProblemKind::Internal)
            }
        }
    }
}
