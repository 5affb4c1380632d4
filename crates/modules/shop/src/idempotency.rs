use std::time::Duration;

use stanchion_store::idempotency::{Claim, IdempotencyKey, StoredResponse};
use stanchion_store::{Store, StoreError, Tx};

use crate::AppError;

/// Response to a request with an idempotency key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyedResponse {
    /// The request was run.
    First(StoredResponse),
    /// The request was a retry. This is the stored response; nothing was changed.
    Repeated(StoredResponse),
}

/// Runs `write` once for each idempotency key, and stores its response in the same transaction.
///
/// The key is kept for `keep`. A failed write stores nothing, so that a retry runs it again.
///
/// # Errors
/// [`AppError::KeyReused`], [`AppError::KeyInUse`], errors of the database and of `write`.
pub async fn run_once<E: From<AppError>>(
    store: &Store,
    key: &IdempotencyKey,
    keep: Duration,
    write: impl AsyncFnOnce(&mut Tx) -> Result<StoredResponse, E>,
) -> Result<KeyedResponse, E> {
    let mut tx = store.begin().await.map_err(AppError::from)?;
    let claimed = key
        .claim(&mut tx, keep)
        .await
        .map_err(|error| match error {
            StoreError::Busy(_) => AppError::KeyInUse,
            error => error.into(),
        })?;
    match claimed {
        Claim::Mismatch => Err(AppError::KeyReused.into()),
        Claim::Answered(response) => {
            tx.rollback().await.map_err(AppError::from)?;
            Ok(KeyedResponse::Repeated(response))
        }
        Claim::Fresh => {
            let response = write(&mut tx).await?;
            let stored = key.respond(&mut tx, &response).await;
            stored.map_err(AppError::from)?;
            tx.commit().await.map_err(AppError::from)?;
            Ok(KeyedResponse::First(response))
        }
    }
}
