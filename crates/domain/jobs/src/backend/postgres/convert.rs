//! Conversions of parameters and errors that several statements share.

use stanchion_store::StoreError;

use crate::model::Priority;

/// Converts the error of a statement that is its own transaction.
pub(super) fn committed<T>(result: Result<T, sqlx::Error>) -> Result<T, StoreError> {
    result.map_err(StoreError::of_commit)
}

pub(super) fn level(priority: Priority) -> i16 {
    priority.level().into()
}
