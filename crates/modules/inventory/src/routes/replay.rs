//! Idempotency keys of changes of stock, whose outcomes the ledger keeps itself.

use axum::response::{IntoResponse as _, Response};
use stanchion_stock::{Outcome, Refusal, Reservation};
use stanchion_store::idempotency::IdempotencyKey;
use stanchion_web::idempotency::replayed;
use stanchion_web::problem::{Problem, ProblemKind};

use crate::Inventory;
use crate::sales::Wanted;

/// Runs a change of stock, unless its key has an outcome. A retry gets the response of `replay`.
pub(crate) async fn once_in_stock(
    inventory: &Inventory,
    wanted: Wanted,
    change: impl AsyncFnOnce(Option<IdempotencyKey>, Option<Reservation>) -> Result<Response, Problem>,
    replay: impl AsyncFnOnce(Outcome) -> Result<Response, Problem>,
) -> Result<Response, Problem> {
    let key = wanted.key.clone();
    let mut found = inventory.sales.look_up(wanted).await?;
    match found.outcome.take() {
        None => change(key, found.reservation.take()).await,
        Some(Outcome::Refused(Refusal::KeyReused)) => {
            Err(ProblemKind::IDEMPOTENCY_KEY_REUSED.into())
        }
        Some(refusal @ Outcome::Refused(_)) => Ok(replayed(replay(refusal).await.into_response())),
        Some(outcome) => replay(outcome).await.map(replayed),
    }
}
