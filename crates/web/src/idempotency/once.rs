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
    let mut tx = host.store.begin().await.map_err(OnceError::from)?;
    let claim = claim(host, key, &mut tx).await?;
    finish(claim, key, tx, write).await
}

/// Like [`run_once`], but changes nothing and returns `None` if another caller has applied the same
/// request with the same key.
pub(super) async fn run_once_for_all_callers<E: From<OnceError>>(
    host: &Host,
    key: &IdempotencyKey,
    write: impl AsyncFnOnce(&mut Tx) -> Result<StoredResponse, E>,
) -> Result<Option<KeyedResponse>, E> {
    let mut tx = host.store.begin().await.map_err(OnceError::from)?;
    let claim = key.claim_for_all_callers(&mut tx, retention(host)).await;
    let Some(claim) = claim.map_err(claim_error)? else {
        tx.rollback().await.map_err(OnceError::from)?;
        return Ok(None);
    };
    finish(claim, key, tx, write).await.map(Some)
}

/// Runs `write` if the key is fresh, and ends the transaction of the claim.
async fn finish<E: From<OnceError>>(
    claim: Claim,
    key: &IdempotencyKey,
    mut tx: Tx,
    write: impl AsyncFnOnce(&mut Tx) -> Result<StoredResponse, E>,
) -> Result<KeyedResponse, E> {
    match claim {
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

/// Claims the [shared form](IdempotencyKey::shared) of a key, in the transaction that has claimed
/// the key itself, and stores a `note` with it. If another caller has done so first, it returns
/// that caller's note instead.
///
/// # Errors
/// As for [`run_once`].
pub async fn claim_shared(
    host: &Host,
    key: &IdempotencyKey,
    tx: &mut Tx,
    note: &[u8],
) -> Result<Option<Vec<u8>>, OnceError> {
    let shared = key.shared();
    match claim(host, &shared, tx).await? {
        Claim::Mismatch => Err(OnceError::KeyReused),
        Claim::Answered(first) => Ok(Some(first.body)),
        Claim::Fresh => {
            let stored = StoredResponse {
                body: note.to_vec(),
                ..StoredResponse::empty()
            };
            shared.respond(tx, &stored).await?;
            Ok(None)
        }
    }
}

async fn claim(host: &Host, key: &IdempotencyKey, tx: &mut Tx) -> Result<Claim, OnceError> {
    key.claim(tx, retention(host)).await.map_err(claim_error)
}

fn retention(host: &Host) -> Duration {
    Duration::from_secs(host.http.idempotency_retention_seconds)
}

fn claim_error(error: StoreError) -> OnceError {
    match error {
        StoreError::Busy(_) => OnceError::KeyInUse,
        error => error.into(),
    }
}
