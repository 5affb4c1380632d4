//! The model's changes of stock rows.

use stanchion_kernel::Uuid;
use stanchion_stock::{
    Adjust, Configure, Count, DEFAULT_LOCATION, Line, Movement, MovementKind, Outcome, Refusal,
    StockRow, Transfer,
};

use super::model::{Decided, Model};
use crate::stock::workload::LOCATIONS;

/// What causes a movement.
pub(super) enum Cause<'a> {
    Reservation(Uuid),
    Reason(Option<&'a str>),
}

pub(super) fn require_known<'a>(codes: impl IntoIterator<Item = &'a str>) -> Decided<()> {
    let unknown = codes.into_iter().filter(|code| !LOCATIONS.contains(code));
    let codes: Vec<_> = unknown.map(str::to_owned).collect();
    codes
        .is_empty()
        .then_some(())
        .ok_or(Refusal::UnknownLocations { codes })
}

impl Model {
    pub(super) fn adjust(&mut self, adjust: &Adjust) -> Decided<Outcome> {
        let location = adjust.location.as_deref().unwrap_or(DEFAULT_LOCATION);
        require_known([location])?;
        let current = self.own_row(&adjust.sku)?;
        if adjust
            .if_version
            .is_some_and(|version| version != current.version)
        {
            return Err(Refusal::VersionConflict { current });
        }
        self.restock(current, location, adjust.delta, adjust.reason.as_deref())
    }

    pub(super) fn count(&mut self, count: &Count, reason: Option<&str>) -> Decided<Outcome> {
        let location = count.location.as_deref().unwrap_or(DEFAULT_LOCATION);
        require_known([location])?;
        let current = self.own_row(&count.sku)?;
        let on_hand = current.at(location).on_hand;
        if count.location.is_none() && current.elsewhere.values().any(|units| units.on_hand > 0) {
            return Err(Refusal::AmbiguousCount { current });
        }
        match (count.expected, count.on_hand - on_hand) {
            (Some(expected), _) if expected != on_hand => Err(Refusal::CountConflict { current }),
            (_, 0) => Ok(Outcome::Unchanged(current)),
            (None, _) if on_hand < 0 => Err(Refusal::Owed { current }),
            (_, delta) => self.restock(current, location, delta, reason),
        }
    }

    pub(super) fn transfer(&mut self, transfer: &Transfer) -> Decided<Outcome> {
        let Transfer {
            sku,
            from,
            to,
            quantity,
            reason,
            ..
        } = transfer;
        require_known([&**from, &**to])?;
        require_available(self.own_row(sku)?, from, *quantity)?;
        for (location, delta) in [(from, -quantity), (to, *quantity)] {
            self.move_units(
                sku,
                location,
                MovementKind::Transferred,
                (delta, 0),
                &Cause::Reason(reason.as_deref()),
            );
        }
        Ok(Outcome::Changed(self.rows[sku].clone()))
    }

    pub(super) fn configure(&mut self, new: &Configure) -> Decided<Outcome> {
        let current = self.own_row(&new.sku)?;
        let low_stock = new.low_stock.unwrap_or(current.low_stock);
        let limit = new.backorder_limit.unwrap_or(current.backorder_limit);
        let is_own = current.has_own_low_stock || new.low_stock.is_some();
        if (low_stock, limit) == (current.low_stock, current.backorder_limit)
            && is_own == current.has_own_low_stock
        {
            return Ok(Outcome::Changed(current));
        }
        let row = self.note(
            &new.sku,
            &format!("low-stock threshold {low_stock}, backorder limit {limit}"),
        );
        let shortfall = -row.at(DEFAULT_LOCATION).available();
        row.low_stock = low_stock;
        row.backorder_limit = limit;
        row.has_own_low_stock = is_own;
        row.accepted_shortfall = if shortfall > limit { shortfall } else { 0 };
        Ok(Outcome::Changed(row.clone()))
    }

    /// The workload edits only SKUs that never have units, and that no bundle contains.
    pub(super) fn set_components(&mut self, sku: &str, new: &[Line]) -> Outcome {
        let old = self.row(sku).components;
        if old != new {
            for (lines, others, delta, verb) in [
                (&old[..], new, -1, "removed from"),
                (new, &old[..], 1, "added to"),
            ] {
                for line in lines
                    .iter()
                    .filter(|line| others.iter().all(|other| other.sku != line.sku))
                {
                    self.note(&line.sku, &format!("{verb} the bundle {sku}"))
                        .bundle_count += delta;
                }
            }
            self.note(sku, "the components were set").components = new.to_vec();
        }
        Outcome::Changed(self.row(sku))
    }

    fn row(&self, sku: &str) -> StockRow {
        self.rows.get(sku).cloned().unwrap_or_else(|| StockRow {
            sku: sku.to_owned(),
            updated_at: self.now,
            ..StockRow::default()
        })
    }

    fn own_row(&self, sku: &str) -> Decided<StockRow> {
        let row = Some(self.row(sku)).filter(|row| row.components.is_empty());
        row.ok_or_else(|| Refusal::IsBundle {
            sku: sku.to_owned(),
        })
    }

    fn restock(
        &mut self,
        current: StockRow,
        location: &str,
        delta: i64,
        reason: Option<&str>,
    ) -> Decided<Outcome> {
        let sku = current.sku.clone();
        let mut kind = MovementKind::Received;
        if delta < 0 {
            require_available(current, location, -delta)?;
            kind = MovementKind::Adjusted;
        }
        let row = self.move_units(&sku, location, kind, (delta, 0), &Cause::Reason(reason));
        Ok(Outcome::Changed(row.clone()))
    }

    fn note(&mut self, sku: &str, reason: &str) -> &mut StockRow {
        self.move_units(
            sku,
            DEFAULT_LOCATION,
            MovementKind::Configured,
            (0, 0),
            &Cause::Reason(Some(reason)),
        )
    }

    pub(super) fn move_units(
        &mut self,
        sku: &str,
        location: &str,
        kind: MovementKind,
        (on_hand_delta, reserved_delta): (i64, i64),
        cause: &Cause<'_>,
    ) -> &mut StockRow {
        let (reservation, reason) = match cause {
            Cause::Reservation(id) => (Some(*id), None),
            Cause::Reason(reason) => (None, reason.map(str::to_owned)),
        };
        let initial = self.row(sku);
        let row = self.rows.entry(sku.to_owned()).or_insert(initial);
        row.on_hand += on_hand_delta;
        row.reserved += reserved_delta;
        row.version += 1;
        row.updated_at = self.now;
        if location != DEFAULT_LOCATION {
            let units = row.elsewhere.entry(location.to_owned()).or_default();
            units.on_hand += on_hand_delta;
            units.reserved += reserved_delta;
        } else if reservation.is_none() && on_hand_delta != 0 {
            row.default_stocked = true;
        }
        self.movements.push(Movement {
            sku: sku.to_owned(),
            version: row.version,
            kind,
            location: location.to_owned(),
            on_hand_delta,
            reserved_delta,
            reservation,
            reason,
        });
        row
    }
}

fn require_available(current: StockRow, location: &str, units: i64) -> Decided<()> {
    let location = location.to_owned();
    if current.at(&location).available() >= units {
        Ok(())
    } else {
        Err(Refusal::OutOfBounds { current, location })
    }
}
