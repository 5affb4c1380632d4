//! The decision of a batch.

use std::sync::Arc;
use std::time::Duration;

use stanchion_store::StoreError;

use super::{Pending, Response};
use crate::StockError;
use crate::backend::RowLock;
use crate::command::{Batch, Command};
use crate::engine::Engine;
use crate::locked_rows::LOCK_WAIT;
use crate::model::Outcome;
use crate::observe;
use crate::strategy::attempts::Attempts;
use crate::strategy::{atomic, pessimistic};

/// The next step after a failed batch.
enum Next {
    /// Repeat the batch without the commands on locked rows.
    Repeat,
    /// Decide both halves separately, to isolate the command that the database rejects.
    Split,
    /// Return the error to all callers.
    Fail,
}

/// Decides the commands of a batch and replies to their callers. The parts of a split batch share
/// one deadline.
pub(super) async fn decide(engine: &Arc<Engine>, batch: Vec<Pending>) {
    let until = engine.until();
    let mut parts = vec![batch];
    while let Some(part) = parts.pop() {
        let mut part = without_locked(engine, part);
        if part.is_empty() {
            continue;
        }
        if engine.clock.monotonic() >= until {
            fail(part, &engine.busy());
            continue;
        }
        observe::batch(part.len());
        let commands: Vec<Command> = part.iter().map(|one| one.command.clone()).collect();
        let mut batch = engine.batch(commands);
        batch.lock_wait = Some(LOCK_WAIT);
        let error = match decide_together(engine, batch.clone(), until).await {
            Ok(outcomes) => {
                for (pending, outcome) in part.into_iter().zip(outcomes) {
                    pending.respond(Ok(outcome));
                }
                continue;
            }
            Err(error) => error,
        };
        match next(engine, &error, &batch, until).await {
            Next::Repeat => parts.push(part),
            Next::Split => {
                let rest = part.split_off(part.len() / 2);
                parts.extend([rest, part]);
            }
            Next::Fail => fail(part, &error),
        }
    }
}

/// Returns the commands on locked rows to their callers, and keeps the others.
fn without_locked(engine: &Engine, batch: Vec<Pending>) -> Vec<Pending> {
    let is_blocked = |pending: &Pending| engine.locked.block(&pending.command);
    let (blocked, free): (Vec<_>, Vec<_>) = batch.into_iter().partition(is_blocked);
    for Pending { command, response } in blocked {
        let _is_received = response.send(Response::Locked(Box::new(command)));
    }
    free
}

fn fail(part: Vec<Pending>, error: &StockError) {
    tracing::warn!(%error, commands = part.len(), "a batch failed");
    for pending in part {
        pending.respond(Err(error.clone()));
    }
}

async fn decide_together(
    engine: &Engine,
    batch: Batch,
    until: Duration,
) -> Result<Vec<Outcome>, StockError> {
    if batch.commands.len() == 1 {
        return Ok(vec![atomic::run(engine, batch, until).await?]);
    }
    let attempts = Attempts::new(engine, "batched", until);
    pessimistic::decide(engine, batch, attempts).await
}

async fn next(engine: &Arc<Engine>, error: &StockError, batch: &Batch, until: Duration) -> Next {
    let is_single = batch.commands.len() == 1;
    match error {
        // Another client has locked the whole table, so that the search for locked rows would also
        // wait.
        StockError::Store(StoreError::Busy(_)) if engine.clock.monotonic() >= until => {
            return Next::Fail;
        }
        StockError::Store(StoreError::Busy(_)) => {}
        StockError::Store(StoreError::Database(_) | StoreError::Corrupt(_)) if !is_single => {
            return Next::Split;
        }
        _ => return Next::Fail,
    }
    match engine.find_locked(batch.skus()).await {
        Ok(true) => Next::Repeat,
        Ok(false) if is_single => {
            // Another transaction uses the same idempotency key, or has released the row a moment
            // ago.
            let lock = |sku| RowLock { sku, holder: None };
            engine.block_locked_rows(batch.skus().into_iter().map(lock).collect());
            Next::Repeat
        }
        Ok(false) => Next::Split,
        Err(_) => Next::Fail,
    }
}
