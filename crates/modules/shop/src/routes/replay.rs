//! Idempotency keys of changes of stock, whose outcomes the ledger keeps itself.

use axum::response::{IntoResponse as _, Response};
use stanchion_stock::{Outcome, Refusal};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_web::idempotency::replayed;
use stanchion_web::problem::{Problem, ProblemKind};

use crate::{KeyLookup, Shop};

/// Runs a change of stock, unless its key has an outcome. A retry gets the response of `replay`.
pub(crate) async fn once_in_stock(
    shop: &Shop,
    key: Option<IdempotencyKey>,
    change: impl AsyncFnOnce(Option<IdempotencyKey>) -> Result<Response, Problem>,
    replay: impl AsyncFnOnce(Outcome) -> Result<Response, Problem>,
) -> Result<Response, Problem> {
    let Some(key) = key else {
        return change(None).await;
    };
    match shop.sales.look_up(&key).await? {
        KeyLookup::New(_guard) => change(Some(key)).await,
        KeyLookup::Known(Outcome::Refused(Refusal::KeyReused)) => {
            Err(ProblemKind::IDEMPOTENCY_KEY_REUSED.into())
        }
        KeyLookup::Known(refusal @ Outcome::Refused(_)) => {
            Ok(replayed(replay(refusal).await.into_response()))
        }
        KeyLookup::Known(outcome) => replay(outcome).await.map(replayed),
    }
}
