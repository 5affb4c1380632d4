use std::time::Duration;

use stanchion_store::StoreError;

use super::attempts::Attempts;
use super::pessimistic;
use crate::StockError;
use crate::backend::StickyConnection;
use crate::command::{Action, Batch, Command};
use crate::engine::{Engine, only};
use crate::model::Outcome;

/// Reserves a single line with one statement, and decides everything else under a lock. The batch has one command.
pub(crate) async fn run(
    engine: &Engine,
    connection: &mut StickyConnection,
    mut batch: Batch,
    until: Duration,
) -> Result<Outcome, StockError> {
    let mut attempts = Attempts::new(engine, "atomic", until);
    let mut unknown = None;
    if batch.commands.iter().all(is_single_line) {
        attempts.begin(&mut batch);
        match engine.backend.take(connection, &batch).await {
            Ok(Some(made)) => return Ok(Outcome::Reserved(made)),
            Ok(None) => {}
            Err(error) => {
                unknown = may_run_later(&error, &batch).then(|| error.clone());
                attempts.failed(error, &batch).await?;
            }
        }
    }
    let outcome = only(pessimistic::decide(engine, connection, batch, attempts).await?)?;
    match (outcome, unknown) {
        (Outcome::Refused(_), Some(unknown)) => Err(unknown.into()),
        (outcome, _) => Ok(outcome),
    }
}

fn is_single_line(command: &Command) -> bool {
    matches!(&command.action, Action::Reserve { lines, .. } if lines.single().is_some())
}

/// Whether a statement without a response may still run after its command was refused. It holds no lock before it reaches the
/// database. If the command has a key, or if a later attempt succeeds, a unique index rejects the late statement.
fn may_run_later(error: &StoreError, batch: &Batch) -> bool {
    let is_keyed = batch.commands.iter().any(|command| command.key.is_some());
    !is_keyed && matches!(error, StoreError::CommitUnknown(_))
}
