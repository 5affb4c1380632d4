use std::time::Duration;

use super::attempts::Attempts;
use super::pessimistic;
use crate::StockError;
use crate::command::{Action, Batch, Command};
use crate::engine::{Engine, only};
use crate::model::Outcome;

/// Reserves a single line with one statement, and decides everything else under a lock. The batch
/// has one command.
pub(crate) async fn run(
    engine: &Engine,
    mut batch: Batch,
    until: Duration,
) -> Result<Outcome, StockError> {
    let mut attempts = Attempts::new(engine, "atomic", until);
    if batch.commands.iter().all(is_single_line) {
        attempts.begin(&mut batch);
        match engine.backend.take(&batch).await {
            Ok(Some(made)) => return Ok(Outcome::Reserved(made)),
            Ok(None) => {}
            Err(error) => attempts.failed(error, &batch).await?,
        }
    }
    only(pessimistic::decide(engine, batch, attempts).await?)
}

/// Whether a command reserves one line that is not known to be a bundle, from any location.
fn is_single_line(command: &Command) -> bool {
    let Action::Reserve {
        lines, locations, ..
    } = &command.action
    else {
        return false;
    };
    lines.single().is_some() && locations.is_empty() && command.components.is_empty()
}
