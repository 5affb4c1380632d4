use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use super::{HeldLine, Line, LineTotals, MAX_LINES};

/// The state of a reservation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = ReservationState)]
pub enum State {
    /// The units are promised to a cart until `expires_at`.
    Held,
    /// The order is paid for, and has units that are not shipped yet. It does not expire.
    Confirmed,
    /// All units were shipped.
    Fulfilled,
    /// The cart was given up, or the unshipped rest of the order was canceled.
    Released,
    /// The cart expired. It can still be confirmed if its units are available.
    Expired,
}

impl State {
    /// The stored name, which is also the name in responses.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::Confirmed => "confirmed",
            Self::Fulfilled => "fulfilled",
            Self::Released => "released",
            Self::Expired => "expired",
        }
    }

    /// Whether a reservation in this state keeps its unshipped units from being sold to others.
    #[must_use]
    pub fn is_open(self) -> bool {
        matches!(self, Self::Held | Self::Confirmed)
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for State {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        [
            Self::Held,
            Self::Confirmed,
            Self::Fulfilled,
            Self::Released,
            Self::Expired,
        ]
        .into_iter()
        .find(|state| state.as_str() == text)
        .ok_or(())
    }
}

/// A reservation of units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Reservation {
    /// The id, a UUIDv7.
    pub id: Uuid,
    /// The state.
    pub state: State,
    /// The version. It starts at 1, and increases with each change.
    pub version: i64,
    /// The last version in which it was held, or `None` while it still is. A confirmation accepts
    /// this version's `ETag` even after the cart has expired.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held_version: Option<i64>,
    /// Whether it represents unshipped orders that were imported from another shop system.
    pub imported: bool,
    /// The caller's name for the reservation, such as the id of a cart or an order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// The locations from which units may be reserved, in order. Without a list, all locations are
    /// tried by priority.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub locations: Vec<String>,
    /// The lines, sorted by SKU.
    pub lines: Vec<HeldLine>,
    /// The lines given in the confirmation, if any. They are used to recognize a repeated
    /// confirmation, even after the order was reduced or a SKU has changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub confirmed_lines: Vec<Line>,
    /// The totals of each line that was confirmed, even if it has been removed since. Carts have
    /// none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub totals: Vec<LineTotals>,
    /// Time of the reservation, by the database's clock.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Time at which the reservation expires unless it is confirmed, by the database's clock.
    #[schema(value_type = String, format = DateTime)]
    pub expires_at: Timestamp,
    /// Time of the confirmation. It stays if the order is canceled.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub confirmed_at: Option<Timestamp>,
    /// Time of the last change of a fulfilled, released or expired reservation. The retention
    /// period starts then.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub settled_at: Option<Timestamp>,
}

impl Reservation {
    /// Creates the first version of a reservation.
    pub(crate) fn held(
        id: Uuid,
        lines: Vec<HeldLine>,
        reference: Option<String>,
        now: Timestamp,
        ttl: Duration,
    ) -> Self {
        Self {
            id,
            state: State::Held,
            version: 1,
            held_version: None,
            imported: false,
            reference,
            locations: Vec::new(),
            lines,
            confirmed_lines: Vec::new(),
            totals: Vec::new(),
            created_at: now,
            expires_at: now.saturating_add(ttl),
            confirmed_at: None,
            settled_at: None,
        }
    }

    /// The lines, with the components in place of each bundle. A SKU can occur more than once.
    pub fn parts(&self) -> impl Iterator<Item = &HeldLine> {
        self.lines.iter().flat_map(HeldLine::parts)
    }

    /// Checks the stored lines, before units are moved by them.
    pub(crate) fn checked(self) -> Result<Self, String> {
        if !(1..=MAX_LINES).contains(&self.lines.len()) {
            return Err(format!("a reservation has {} lines", self.lines.len()));
        }
        match self.lines.iter().find(|line| !line.is_valid()) {
            Some(line) => Err(format!("the quantities of {} do not add up", line.sku)),
            None => Ok(self),
        }
    }
}
