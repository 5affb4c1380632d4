//! Outcomes of earlier requests.

use stanchion_store::idempotency::IdempotencyKey;

use super::Stock;
use crate::command::{Action, Command, Step};
use crate::decide::Known;
use crate::error::StockError;
use crate::model::{Outcome, Refusal, Reservation, State, StockRow};
use crate::request::{Configure, check_key};

impl Stock {
    /// Reads the stored outcome of each idempotency key, without locks. A key that was used for a
    /// different request yields [`Refusal::KeyReused`].
    ///
    /// # Errors
    /// [`StockError::Invalid`] or [`StockError::Store`].
    pub async fn outcomes(
        &self,
        keys: &[IdempotencyKey],
    ) -> Result<Vec<Option<Outcome>>, StockError> {
        keys.iter().try_for_each(|key| check_key(Some(key)))?;
        // The database reads outcomes for a batch. These commands are never decided.
        let commands = keys
            .iter()
            .map(|key| Command::new(Action::Configure(Configure::default()), Some(key.clone())));
        let mut batch = self.engine.batch(commands.collect::<Vec<_>>());
        batch.is_retry = true;
        let known = self.engine.backend.outcomes(&batch).await?;
        Ok(keys.iter().map(|key| outcome_of(key, &known)).collect())
    }

    /// Returns the current state of a reservation. It is ended first if it has expired by the
    /// database's clock.
    ///
    /// # Errors
    /// As for [`Stock::release`].
    pub async fn refresh(&self, reservation: &Reservation) -> Result<Reservation, StockError> {
        let id = reservation.id;
        let action = Action::Update {
            seen: reservation.clone(),
            step: Step::Expire,
            if_version: None,
        };
        let batch = self.engine.batch([Command::new(action, None)]);
        let mut view = self.engine.backend.view(&batch).await?;
        let found = view
            .reservations
            .pop()
            .ok_or(Refusal::NoReservation { id })?;
        if found.state != State::Held || view.now < found.expires_at {
            return Ok(found);
        }
        // Only a write shows whether a confirmation came just in time.
        match self.take_step(id, Step::Expire, None, None, None).await {
            Err(StockError::Refused(Refusal::Settled { reservation })) => Ok(reservation),
            ended => ended,
        }
    }
}

/// Finds the outcome of an idempotency key among the stored ones.
pub(crate) fn outcome_of(key: &IdempotencyKey, known: &[Known]) -> Option<Outcome> {
    let scope = (&key.key, &key.caller, &key.route);
    let first = known
        .iter()
        .find(|one| (&one.key.key, &one.key.caller, &one.key.route) == scope)?;
    Some(if first.key.fingerprint == key.fingerprint {
        first.outcome.clone()
    } else {
        Outcome::Refused(Refusal::KeyReused)
    })
}

impl TryFrom<Outcome> for Reservation {
    type Error = StockError;

    fn try_from(outcome: Outcome) -> Result<Self, StockError> {
        super::reservation(outcome)
    }
}

impl TryFrom<Outcome> for StockRow {
    type Error = StockError;

    fn try_from(outcome: Outcome) -> Result<Self, StockError> {
        super::row(outcome)
    }
}
