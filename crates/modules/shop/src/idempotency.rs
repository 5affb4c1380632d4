use std::time::Duration;

use stanchion_store::idempotency::{Claim, IdempotencyKey, StoredAnswer};
use stanchion_store::{Store, StoreError, Tx};

use crate::AppError;

/// Answer to a request with an idempotency key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyedAnswer {
    /// The request was run.
    First(StoredAnswer),
    /// The request was a retry. This is the stored answer; nothing was changed.
    Repeated(StoredAnswer),
}

/// Runs `write` once for each idempotency key, and stores its answer in the same transaction.
///
/// The key is kept for `keep`. A failed write stores nothing, so that a retry runs it again.
///
/// # Errors
/// [`AppError::KeyReused`], [`AppError::KeyInUse`], errors of the database and of `write`.
pub async fn run_once<E: From<AppError>>(
    store: &Store,
    key: &IdempotencyKey,
    keep: Duration,
    write: impl AsyncFnOnce(&mut Tx) -> Result<StoredAnswer, E>,
) -> Result<KeyedAnswer, E> {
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
        Claim::Answered(answer) => {
            tx.rollback().await.map_err(AppError::from)?;
            Ok(KeyedAnswer::Repeated(answer))
        }
        Claim::Fresh => {
            let answer = write(&mut tx).await?;
            let stored = key.answer(&mut tx, &answer).await;
            stored.map_err(AppError::from)?;
            tx.commit().await.map_err(AppError::from)?;
            Ok(KeyedAnswer::First(answer))
        }
    }
}
