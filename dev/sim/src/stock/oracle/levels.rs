//! The model's changes of stock rows.

use std::time::Duration;

use stanchion_kernel::Timestamp;
use stanchion_stock::{
    Adjust, BACKORDER, Configure, Count, DEFAULT_LOCATION, Line, Movement, MovementKind, Outcome,
    Refusal, StockRow, Transfer, Units,
};

use super::model::{Decided, Model};
use crate::stock::workload::{DAMAGED, LOCATIONS};

/// Time by which a count may be ahead of the database's clock.
const CLOCK_SKEW: Duration = Duration::from_secs(5);
/// The resolution of that clock.
const TICK: Duration = Duration::from_micros(1);

pub(super) fn require_known<'a>(codes: impl IntoIterator<Item = &'a str>) -> Decided<()> {
    let unknown = codes
        .into_iter()
        .filter(|code| !LOCATIONS.contains(code) && *code != DAMAGED);
    let codes: Vec<_> = unknown.map(str::to_owned).collect();
    codes
        .is_empty()
        .then_some(())
        .ok_or(Refusal::UnknownLocations { codes })
}

pub(super) fn require_sellable(codes: &[String]) -> Decided<()> {
    require_known(codes.iter().map(String::as_str))?;
    if codes.iter().any(|code| code == DAMAGED) {
        let codes = vec![DAMAGED.to_owned()];
        return Err(Refusal::UnsellableLocations { codes });
    }
    Ok(())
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
        let (kind, delta) = if adjust.delta > 0 {
            (MovementKind::Received, adjust.delta)
        } else {
            (
                MovementKind::Adjusted,
                -self.take_from_shelf(&adjust.sku, location, -adjust.delta),
            )
        };
        let row = self.apply(Movement {
            on_hand_delta: delta,
            unapplied_delta: adjust.delta - delta,
            ..fact(&adjust.sku, location, kind, adjust.reason.as_deref())
        });
        Ok(Outcome::Changed(row.clone()))
    }

    pub(super) fn count(&mut self, count: &Count, reason: Option<&str>) -> Decided<Outcome> {
        let sku = &count.sku;
        let location = count.location.as_deref().unwrap_or(DEFAULT_LOCATION);
        require_known([location])?;
        let current = self.own_row(sku)?;
        if count.location.is_none() && !current.elsewhere.is_empty() {
            return Err(Refusal::AmbiguousCount { current });
        }
        let mut counted = count.on_hand.max(0);
        if let Some(at) = count.counted_at {
            if at > self.now.saturating_add(CLOCK_SKEW) {
                return Err(Refusal::CountTime);
            }
            if self.counts.get(&(sku.clone(), location.to_owned())) >= Some(&at) {
                return Err(Refusal::Superseded);
            }
            let since = self.movements.iter().filter(|(moved_at, one)| {
                *moved_at > at
                    && one.sku == *sku
                    && one.location == location
                    && one.kind != MovementKind::Counted
            });
            counted += since.map(|(_, one)| one.on_hand_delta).sum::<i64>();
        }
        let on_hand = current.on_hand_at(location);
        if count.expected.is_some_and(|expected| expected != on_hand) {
            return Err(Refusal::CountConflict { current });
        }
        self.record_count(sku, location, count.counted_at.unwrap_or(self.now));
        let delta = counted.max(0) - on_hand;
        if counted < 0 {
            let row = self.apply(Movement {
                on_hand_delta: delta,
                unapplied_delta: counted,
                occurred_at: count.counted_at.map(|at| at.saturating_add(TICK)),
                ..fact(sku, location, MovementKind::Counted, reason)
            });
            return Ok(Outcome::Changed(row.clone()));
        }
        if delta != 0 || current.version == 0 {
            self.report(sku, location, MovementKind::Counted, delta, reason);
        }
        Ok(match delta {
            0 => Outcome::Unchanged(self.row(sku)),
            _ => Outcome::Changed(self.row(sku)),
        })
    }

    fn record_count(&mut self, sku: &str, location: &str, at: Timestamp) {
        let latest = self
            .counts
            .entry((sku.to_owned(), location.to_owned()))
            .or_default();
        *latest = at.max(*latest);
    }

    /// Returns how many of the units that leave were on hand. If there were fewer, this supersedes
    /// all earlier counts.
    pub(super) fn take_from_shelf(&mut self, sku: &str, location: &str, units: i64) -> i64 {
        let on_hand = self.row(sku).on_hand_at(location);
        if units > on_hand {
            self.record_count(sku, location, self.now.saturating_sub(TICK));
        }
        units.min(on_hand)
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
        let current = self.own_row(sku)?;
        if current.on_hand_at(from) < *quantity {
            let location = from.clone();
            return Err(Refusal::OutOfBounds { current, location });
        }
        for (location, delta) in [(from, -quantity), (to, *quantity)] {
            self.report(
                sku,
                location,
                MovementKind::Transferred,
                delta,
                reason.as_deref(),
            );
        }
        Ok(Outcome::Changed(self.rows[sku].clone()))
    }

    pub(super) fn configure(&mut self, new: &Configure) -> Decided<Outcome> {
        let current = self.own_row(&new.sku)?;
        let low_stock = new.low_stock.unwrap_or(current.low_stock);
        let limit = new.backorder_limit.unwrap_or(current.backorder_limit);
        let is_own = current.has_own_low_stock || new.low_stock.is_some();
        let has_limit = current.has_backorder_limit || new.backorder_limit.is_some();
        if (low_stock, limit) == (current.low_stock, current.backorder_limit)
            && (is_own, has_limit) == (current.has_own_low_stock, current.has_backorder_limit)
        {
            return Ok(Outcome::Changed(current));
        }
        let reason = format!("low-stock threshold {low_stock}, backorder limit {limit}");
        let row = self.apply(Movement {
            limit_delta: limit - current.backorder_limit,
            ..fact(
                &new.sku,
                DEFAULT_LOCATION,
                MovementKind::Configured,
                Some(&reason),
            )
        });
        row.low_stock = low_stock;
        row.has_own_low_stock = is_own;
        row.has_backorder_limit = has_limit;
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
                    let row = self.note(&line.sku, &format!("{verb} the bundle {sku}"));
                    row.bundle_count += delta;
                    if row.bundle_count == 0 {
                        row.max_per_bundle = 0;
                    } else if delta > 0 {
                        row.max_per_bundle = row.max_per_bundle.max(line.quantity);
                    }
                }
            }
            for line in new {
                if line.quantity > self.row(&line.sku).max_per_bundle {
                    let reason = format!("the bundle {sku} needs more units");
                    self.note(&line.sku, &reason).max_per_bundle = line.quantity;
                }
            }
            self.note(sku, "the components were set").components = new.to_vec();
        }
        Outcome::Changed(self.row(sku))
    }

    pub(super) fn row(&self, sku: &str) -> StockRow {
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

    fn note(&mut self, sku: &str, reason: &str) -> &mut StockRow {
        self.report(
            sku,
            DEFAULT_LOCATION,
            MovementKind::Configured,
            0,
            Some(reason),
        )
    }

    fn report(
        &mut self,
        sku: &str,
        location: &str,
        kind: MovementKind,
        on_hand_delta: i64,
        reason: Option<&str>,
    ) -> &mut StockRow {
        self.apply(Movement {
            on_hand_delta,
            ..fact(sku, location, kind, reason)
        })
    }

    /// Gives a movement its version, and adds it to its row.
    pub(super) fn apply(&mut self, mut movement: Movement) -> &mut StockRow {
        let initial = self.row(&movement.sku);
        let row = self.rows.entry(movement.sku.clone()).or_insert(initial);
        let delta = delta_of(&movement);
        row.version += 1;
        row.updated_at = self.now;
        row.backorder_limit += movement.limit_delta;
        match &*movement.location {
            _ if delta.is_empty() => {}
            DAMAGED => {
                *row.unsellable.entry(DAMAGED.to_owned()).or_default() += delta.on_hand;
                row.unsellable.retain(|_, on_hand| *on_hand != 0);
            }
            BACKORDER => row.backorders = row.backorders + delta,
            DEFAULT_LOCATION => row.default_stocked |= delta.on_hand > 0,
            location => {
                let units = row.elsewhere.entry(location.to_owned()).or_default();
                *units = *units + delta;
            }
        }
        if movement.location != DAMAGED {
            row.on_hand += delta.on_hand;
            row.reserved += delta.reserved;
            row.confirmed += delta.confirmed;
        }
        let is_in_transit = movement.kind == MovementKind::Reallocated && delta.reserved < 0;
        if !is_short(row) && !is_in_transit {
            row.shortage_version = 0;
        } else if movement.reservation.is_none() || movement.kind == MovementKind::Imported {
            row.shortage_version = row.version;
        }
        movement.version = row.version;
        self.movements.push((self.now, movement));
        row
    }
}

fn is_short(row: &StockRow) -> bool {
    row.reserved > row.on_hand + row.backorder_limit
        || LOCATIONS.iter().any(|code| row.at(code).available() < 0)
}

pub(super) fn delta_of(movement: &Movement) -> Units {
    Units {
        on_hand: movement.on_hand_delta,
        reserved: movement.reserved_delta,
        confirmed: movement.confirmed_delta,
    }
}

/// A movement without a reservation, before it has its deltas.
fn fact(sku: &str, location: &str, kind: MovementKind, reason: Option<&str>) -> Movement {
    Movement {
        sku: sku.to_owned(),
        version: 0,
        kind,
        location: location.to_owned(),
        on_hand_delta: 0,
        reserved_delta: 0,
        confirmed_delta: 0,
        unapplied_delta: 0,
        occurred_at: None,
        limit_delta: 0,
        reservation: None,
        reason: reason.map(str::to_owned),
        author: None,
    }
}
