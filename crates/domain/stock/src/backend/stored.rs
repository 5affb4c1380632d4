//! The stored form of outcomes.

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use stanchion_store::StoreError;

use super::corrupt;
use crate::model::{Outcome, Refusal, Reservation, State, StockRow};

/// An outcome in the table of keyed requests. A new reservation is stored by its id only, because its own row has the
/// rest.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Stored {
    Reserved(Uuid),
    Settled(Reservation),
    Changed(StockRow),
    Refused(Refusal),
}

impl Stored {
    pub(super) fn text(outcome: &Outcome) -> Result<String, StoreError> {
        let stored = match outcome.clone() {
            Outcome::Reserved(made) => Self::Reserved(made.id),
            Outcome::Settled(reservation) => Self::Settled(reservation),
            Outcome::Changed(row) => Self::Changed(row),
            Outcome::Refused(refusal) => Self::Refused(refusal),
        };
        serde_json::to_string(&stored).map_err(corrupt)
    }

    pub(super) fn parse(text: &str) -> Result<Self, StoreError> {
        serde_json::from_str(text).map_err(corrupt)
    }

    /// The id of the reservation that [`Stored::outcome`] needs.
    pub(super) fn made(&self) -> Option<Uuid> {
        match self {
            Self::Reserved(id) => Some(*id),
            Self::Settled(_) | Self::Changed(_) | Self::Refused(_) => None,
        }
    }

    /// The first outcome. `reservations` contains the one that [`Stored::made`] names.
    pub(super) fn outcome(self, reservations: &[Reservation]) -> Result<Outcome, StoreError> {
        Ok(match self {
            Self::Reserved(id) => {
                let found = reservations.iter().find(|reservation| reservation.id == id);
                let found = found.ok_or_else(|| corrupt("an outcome without its reservation"))?;
                Outcome::Reserved(first_state(found))
            }
            Self::Settled(reservation) => Outcome::Settled(reservation),
            Self::Changed(row) => Outcome::Changed(row),
            Self::Refused(refusal) => Outcome::Refused(refusal),
        })
    }
}

fn first_state(reservation: &Reservation) -> Reservation {
    let mut made = reservation.clone();
    made.state = State::Held;
    made.settled_at = None;
    for line in &mut made.lines {
        line.committed = None;
    }
    made
}
