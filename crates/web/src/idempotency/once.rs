use std::time::Duration;

use stanchion_store::idempotency::{Claim, IdempotencyKey, StoredResponse};
use stanchion_store::{StoreError, Tx};

use crate::host::Host;

/// Reason why a write with an idempotency key did not run.
#[derive(Debug, thiserror::Error)]
pub enum OnceError {
    /// The key was used with another request.
    #[error("the idempotency key was already used for a different request")]
    KeyReused,
    /// The first request with the key is still running.
    #[error("the first request with this idempotency key is still running")]
    KeyInUse,
    /// Error of the database.
    #[error(transparent)]
    Store(#[from] StoreError),
}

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
/// The key is kept for `server.idempotency_retention_seconds`. A failed write stores nothing, so
/// that a retry runs it again.
///
/// # Errors
/// [`OnceError::KeyReused`], [`OnceError::KeyInUse`], errors of the database and of `write`.
pub async fn run_once<E: From<OnceError>>(
    host: &Host,
    key: &IdempotencyKey,
    write: impl AsyncFnOnce(&mut Tx) -> Result<StoredResponse, E>,
) -> Result<KeyedResponse, E> {
    let keep = Duration::from_secs(host.http.idempotency_retention_seconds);
    let mut tx = host.store.begin().await.map_err(OnceError::from)?;
    let claimed = key
        .claim(&mut tx, keep)
        .await
        .map_err(|error| match error {
            StoreError::Busy(_) => OnceError::KeyInUse,
            error => error.into(),
        })?;
    match claimed {
        Claim::Mismatch => Err(OnceError::KeyReused.into()),
        Claim::Answered(response) => {
            tx.rollback().await.map_err(OnceError::from)?;
            Ok(KeyedResponse::Repeated(response))
        }
        Claim::Fresh => {
            let response = write(&mut tx).await?;
            let stored = key.respond(&mut tx, &response).await;
            stored.map_err(OnceError::from)?;
            tx.commit().await.map_err(OnceError::from)?;
            Ok(KeyedResponse::First(response))
        }
    }
}
