use std::time::Duration;

use stanchion_store::StoreError;

use crate::StockError;
use crate::command::{Action, Batch, Command};
use crate::decide::View;
use crate::engine::Engine;
use crate::model::{Outcome, Refusal};
use crate::observe;

/// The attempts at one batch: bounded in number and time, with pauses between them.
///
/// An attempt that fails because its effect is there already is followed by one more, which only
/// reads the outcome.
pub(crate) struct Attempts<'a> {
    engine: &'a Engine,
    name: &'static str,
    until: Duration,
    done: u32,
    is_retry: bool,
    has_looked: bool,
    unknown: Option<StoreError>,
}

impl<'a> Attempts<'a> {
    /// `name` is the label in metrics. No attempt begins after `until`, except for the first.
    pub(crate) fn new(engine: &'a Engine, name: &'static str, until: Duration) -> Self {
        Self {
            engine,
            name,
            until,
            done: 0,
            is_retry: false,
            has_looked: false,
            unknown: None,
        }
    }

    /// Prepares a batch for the next attempt.
    pub(crate) fn begin(&self, batch: &mut Batch) {
        observe::attempt(self.name);
        batch.is_retry = self.is_retry;
        // The transaction in doubt may hold the locks, and its end has to be awaited.
        if self.unknown.is_some() {
            batch.lock_wait = None;
        }
    }

    /// Returns the outcomes of the last attempt, without those that an unknown commit can still
    /// overturn.
    ///
    /// A late write is rejected by a unique index if the last attempt has stored the key or the
    /// reservation, and by a version if the reservation has changed. Row locks are not enough: an
    /// uncounted SKU has no row, and a statement on its way holds no lock yet.
    pub(crate) fn finish(&self, batch: &Batch, mut outcomes: Vec<Outcome>) -> Vec<Outcome> {
        for (command, outcome) in batch.commands.iter().zip(&mut outcomes) {
            let is_open = match (&command.action, &outcome) {
                (Action::Update { step, .. }, Outcome::Refused(refusal))
                    if step.is_repeatable() =>
                {
                    matches!(refusal, Refusal::Insufficient { .. }) && !command.stores_refusal()
                }
                (Action::Reserve { .. } | Action::Update { .. }, Outcome::Refused(_)) => {
                    !command.stores_refusal()
                }
                (_, outcome) => matches!(outcome, Outcome::Stale | Outcome::Unexpanded(_)),
            };
            if is_open && self.unknown.is_some() {
                *outcome = Outcome::InDoubt;
            }
        }
        outcomes
    }

    /// Waits until the next attempt.
    ///
    /// # Errors
    /// The error that the caller gets after the last attempt.
    pub(crate) async fn failed(
        &mut self,
        error: StoreError,
        batch: &Batch,
    ) -> Result<(), StockError> {
        match &error {
            StoreError::Conflict(_) => observe::conflict(self.name),
            // Nothing was stored.
            StoreError::Unavailable(_) | StoreError::ReadOnly(_) => {}
            StoreError::Duplicate(_) => {
                self.is_retry = true;
                if !std::mem::replace(&mut self.has_looked, true) {
                    self.done += 1;
                    return Ok(());
                }
            }
            StoreError::CommitUnknown(_) => {
                self.is_retry = true;
                self.unknown = Some(error.clone());
            }
            _ => return Err(self.last(error, batch).await),
        }
        let pause = self.engine.pause(self.done);
        self.done += 1;
        let later = self.engine.clock.monotonic().saturating_add(pause);
        if self.done >= self.engine.config.attempts || later >= self.until {
            return Err(self.last(error, batch).await);
        }
        // The timer would turn an empty pause into a millisecond.
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        Ok(())
    }

    /// The error for the caller. An unknown commit has priority, because it may still have
    /// happened.
    async fn last(&mut self, error: StoreError, batch: &Batch) -> StockError {
        match self.unknown.take().unwrap_or(error) {
            StoreError::Conflict(_) | StoreError::Duplicate(_) => contended(self.engine, batch)
                .await
                .unwrap_or_else(StockError::from),
            error => error.into(),
        }
    }
}

/// The error after too many conflicts. It promises that nothing was done for the batch, also by
/// another call with the same key.
async fn contended(engine: &Engine, batch: &Batch) -> Result<StockError, StoreError> {
    // Once the locks are free, the transactions that held them have ended, and their effects are
    // visible.
    let rows = engine.backend.rows_under_lock(batch.skus()).await?;
    let mut batch = batch.clone();
    batch.is_retry = true;
    let view = engine.backend.view(&batch).await?;
    if batch.commands.iter().any(|command| is_done(&view, command)) {
        let found = "the effect exists, but was found too late to read its outcome";
        return Err(StoreError::CommitUnknown(found.to_owned()));
    }
    Ok(StockError::Contended { rows })
}

/// Whether a command had its effect: its key has an outcome, or its reservation exists.
fn is_done(view: &View, command: &Command) -> bool {
    let is_known = command.key.as_ref().is_some_and(|key| {
        let scope = (&key.caller, &key.route, &key.key);
        let mut known = view.known.iter().map(|known| &known.key);
        known.any(|known| (&known.caller, &known.route, &known.key) == scope)
    });
    let is_made = match command.action {
        Action::Reserve { id, .. } => view.reservations.iter().any(|made| made.id == id),
        _ => false,
    };
    is_known || is_made
}
