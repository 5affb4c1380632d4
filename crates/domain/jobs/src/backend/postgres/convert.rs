//! Conversions of parameters and errors that several statements share.

use std::time::Duration;

use stanchion_store::StoreError;

use crate::model::Priority;

/// Converts the error of a statement that is its own transaction.
pub(super) fn committed<T>(result: Result<T, sqlx::Error>) -> Result<T, StoreError> {
    result.map_err(StoreError::of_commit)
}

pub(super) fn level(priority: Priority) -> i16 {
    priority.level().into()
}

pub(super) fn micros(duration: Duration) -> i64 {
    i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)
}
