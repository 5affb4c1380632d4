//! The stored form of outcomes, and of the columns that contain lists.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use stanchion_store::StoreError;

use super::corrupt;
use crate::model::{
    BACKORDER, DEFAULT_LOCATION, HeldLine, LineTotals, OrderedLine, Outcome, Refusal, Reservation,
    StockRow, StoredLine, Units,
};

/// An outcome in the table of keyed requests. Of a new reservation only what an amendment can
/// change is stored, because its own row has the rest.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Stored {
    Reserved {
        id: Uuid,
        lines: Vec<StoredLine>,
        ttl_us: u64,
    },
    Updated(Reservation),
    Changed(StockRow),
    Refused(Refusal),
}

impl Stored {
    pub(super) fn text(outcome: &Outcome) -> Result<String, StoreError> {
        let stored = match outcome {
            Outcome::Reserved(made) => Self::Reserved {
                id: made.id,
                ttl_us: made
                    .expires_at
                    .as_micros()
                    .abs_diff(made.created_at.as_micros()),
                lines: made.lines.iter().map(StoredLine::from).collect(),
            },
            Outcome::Updated(reservation) => Self::Updated(reservation.clone()),
            Outcome::Changed(row) => Self::Changed(row.clone()),
            Outcome::Refused(refusal) => Self::Refused(refusal.clone()),
            other => {
                return Err(corrupt(format!(
                    "an outcome that is never stored: {other:?}"
                )));
            }
        };
        serde_json::to_string(&stored).map_err(corrupt)
    }

    pub(crate) fn parse(text: &str) -> Result<Self, StoreError> {
        serde_json::from_str(text).map_err(corrupt)
    }

    /// The id of the reservation that [`Stored::outcome`] needs.
    pub(super) fn made(&self) -> Option<Uuid> {
        match self {
            Self::Reserved { id, .. } => Some(*id),
            Self::Updated(_) | Self::Changed(_) | Self::Refused(_) => None,
        }
    }

    /// The id of the reservation that the outcome is about.
    pub(crate) fn reservation_id(&self) -> Option<Uuid> {
        match self {
            Self::Updated(reservation)
            | Self::Refused(
                Refusal::Settled { reservation } | Refusal::ReservationChanged { reservation },
            ) => Some(reservation.id),
            _ => self.made(),
        }
    }

    /// The first outcome. `reservations` contains the one that [`Stored::made`] names.
    pub(super) fn outcome(self, reservations: &[Reservation]) -> Result<Outcome, StoreError> {
        Ok(match self {
            Self::Reserved { id, lines, ttl_us } => {
                let found = reservations.iter().find(|reservation| reservation.id == id);
                let found = found.ok_or_else(|| corrupt("an outcome without its reservation"))?;
                let reference = found.reference.clone();
                let ttl = Duration::from_micros(ttl_us);
                let lines = lines.into_iter().map(HeldLine::from).collect();
                Outcome::Reserved(Reservation {
                    locations: found.locations.clone(),
                    ..Reservation::held(id, lines, reference, found.created_at, ttl)
                })
            }
            Self::Updated(reservation) => Outcome::Updated(reservation),
            Self::Changed(row) => Outcome::Changed(row),
            Self::Refused(refusal) => Outcome::Refused(refusal),
        })
    }
}

/// The column `lines` of a reservation.
pub(super) fn lines(reservation: &Reservation) -> Result<String, StoreError> {
    let lines: Vec<_> = reservation.lines.iter().map(StoredLine::from).collect();
    serde_json::to_string(&lines).map_err(corrupt)
}

/// The column `ordered_lines` of a reservation.
pub(super) fn ordered_lines(reservation: &Reservation) -> Option<String> {
    let lines: Vec<_> = reservation.totals.iter().map(OrderedLine::from).collect();
    json(&lines)
}

/// Returns totals that still need [`Reservation::update_totals`].
pub(super) fn parse_ordered_lines(text: Option<&str>) -> Result<Vec<LineTotals>, StoreError> {
    let lines: Vec<OrderedLine> = parse_json(text)?;
    Ok(lines.into_iter().map(LineTotals::from).collect())
}

/// The column `locations` of a reservation: codes with spaces between them.
pub(super) fn locations(reservation: &Reservation) -> Option<String> {
    (!reservation.locations.is_empty()).then(|| reservation.locations.join(" "))
}

pub(super) fn parse_locations(text: Option<&str>) -> Vec<String> {
    text.unwrap_or_default()
        .split_whitespace()
        .map(str::to_owned)
        .collect()
}

/// The column `location` of a movement, which is NULL for the default one and empty for backorders.
pub(super) fn location(code: &str) -> Option<&str> {
    (code != DEFAULT_LOCATION).then_some(code)
}

pub(crate) fn parse_location(code: Option<String>) -> Option<String> {
    let place = code.unwrap_or_else(|| DEFAULT_LOCATION.to_owned());
    (place != BACKORDER).then_some(place)
}

/// The column `elsewhere` of a stock row. The backorders are one of its entries, so that the
/// default location has the rest of the totals.
pub(super) fn elsewhere(row: &StockRow) -> Option<String> {
    let mut places: BTreeMap<&str, Units> = row
        .elsewhere
        .iter()
        .map(|(code, units)| (&**code, *units))
        .collect();
    if !row.backorders.is_empty() {
        places.insert(BACKORDER, row.backorders);
    }
    json(&places)
}

/// Returns the locations and the backorders in the column `elsewhere`.
pub(super) fn parse_elsewhere(
    text: Option<&str>,
) -> Result<(BTreeMap<String, Units>, Units), StoreError> {
    let mut places: BTreeMap<String, Units> = parse_json(text)?;
    let backorders = places.remove(BACKORDER).unwrap_or_default();
    Ok((places, backorders))
}

/// A JSON column, which is NULL if it is empty.
pub(super) fn json<T: Serialize + Default + PartialEq>(value: &T) -> Option<String> {
    let text = || serde_json::to_string(value).expect("strings and integers can always be written");
    (*value != T::default()).then(text)
}

pub(super) fn parse_json<T: DeserializeOwned + Default>(
    text: Option<&str>,
) -> Result<T, StoreError> {
    text.map_or_else(
        || Ok(T::default()),
        |text| serde_json::from_str(text).map_err(corrupt),
    )
}
