use super::attempts::Attempts;
use crate::StockError;
use crate::command::Batch;
use crate::engine::{Engine, only};
use crate::model::Outcome;

/// Locks the rows, decides and writes.
pub(crate) async fn run(engine: &Engine, batch: Batch) -> Result<Outcome, StockError> {
    let attempts = Attempts::new(engine, "pessimistic", engine.until());
    only(decide(engine, batch, attempts).await?)
}

/// Decides a batch in one transaction, with retries.
pub(crate) async fn decide(
    engine: &Engine,
    mut batch: Batch,
    mut attempts: Attempts<'_>,
) -> Result<Vec<Outcome>, StockError> {
    loop {
        attempts.begin(&mut batch);
        match engine.backend.decide(None, batch.clone()).await {
            Ok(outcomes) => return Ok(attempts.finish(&batch, outcomes)),
            Err(error) => attempts.failed(error, &batch).await?,
        }
    }
}
