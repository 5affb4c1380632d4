//! Conversions of parameters and errors that several statements share.

use stanchion_kernel::Uuid;
use stanchion_store::StoreError;
use stanchion_store::postgres::PgError;

use crate::backend::page::sorted;
use crate::model::{JobId, Priority};

/// Converts the error of a statement that is its own transaction.
pub(super) fn committed<T>(result: Result<T, PgError>) -> Result<T, StoreError> {
    result.map_err(StoreError::of_commit)
}

pub(super) fn level(priority: Priority) -> i16 {
    priority.level().into()
}

pub(super) fn uuids(ids: &[JobId]) -> Vec<Uuid> {
    sorted(ids).into_iter().map(|id| id.0).collect()
}
