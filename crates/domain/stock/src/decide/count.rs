//! Counts of a shelf.
//!
//! The warehouse counts 12 tents at 6:00, ships 5 at 7:00, and its report reaches us at 8:00.
//! Setting `on_hand` to 12 would put the shipped tents back on sale, so the count is applied as of
//! its time: 12, and then the movements since, which makes 7. If the same report comes again, or an
//! older one, it tells us nothing new.

use std::collections::BTreeMap;
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};

use super::allocate::Owner;
use super::levels::check_bounds;
use super::{Decider, Entry};
use crate::history::{CLOCK_SKEW, History, LastCount};
use crate::model::{
    BACKORDER, HeldLine, MAX_QUANTITY, MovementKind, Outcome, Refusal, Reservation, State, StockRow,
};
use crate::request::{Count, MAX_COUNT_AGE};

impl Decider {
    pub(super) fn read(&self, sku: &str, location: &str) -> Outcome {
        let last = self.history(sku, location).last;
        Outcome::Read(self.row_or_new(sku), last.counted_at)
    }

    pub(super) fn count(
        &mut self,
        count: &Count,
        reason: Option<&str>,
        id: Uuid,
    ) -> Result<Outcome, Refusal> {
        let sku = &count.sku;
        let location = count.location();
        let current = self.own_stock(sku, None)?;
        let history = self.history(sku, location);
        self.check_count(count, &current, &history)?;
        let moved = count
            .counted_at
            .map_or(0, |at| history.moved_after(at).sum());
        let updated = count.on_hand.max(0) + moved;
        let counted = updated.max(0);
        let on_hand = current.on_hand_at(location);
        let confirmed = if count.excludes_confirmed {
            current.at(location).confirmed
        } else {
            0
        };
        check_bounds(&current, location, counted + confirmed - on_hand)?;
        let confirmed = match count.unshipped {
            Some(unshipped) => confirmed - self.import_orders(count, unshipped, id)?,
            None => confirmed,
        };
        let delta = counted + confirmed - on_hand;
        let counted_at = if count.only_if_different && delta == 0 {
            time_of_repetition(count).min(self.now)
        } else {
            count.counted_at.unwrap_or(self.now)
        };
        self.record_count(sku, location, counted_at);
        let mut entry = Entry::on_shelf(MovementKind::Counted, location, delta, reason);
        // More units have left than the count found, so a delivery may be unreported. The shortfall
        // begins right after the count.
        if updated < 0 {
            entry.unapplied_delta = updated;
            entry.occurred_at = count
                .counted_at
                .map(|at| at.saturating_add(Duration::from_micros(1)));
            self.record_stop(sku, location, entry.occurred_at);
        }
        if delta != 0 || updated < 0 {
            return Ok(Outcome::Changed(self.restock(sku, entry)));
        }
        Ok(match self.row(sku) {
            Some(row) if row.version == current.version => Outcome::Unchanged(current),
            Some(row) => Outcome::Changed(row.clone()),
            // Only the lock of a row orders two counts, so even a count of 0 creates it.
            None => Outcome::Unchanged(self.change(sku, entry).clone()),
        })
    }

    fn check_count(&self, count: &Count, row: &StockRow, history: &History) -> Result<(), Refusal> {
        let location = count.location();
        let current = row.clone();
        let others = || row.elsewhere.keys();
        // A deleted location may be back under another code.
        let is_first = history.last == LastCount::default()
            && !row.was_stocked(location)
            && row.on_hand_at(location) == 0
            && others().all(|code| self.is_location(code));
        if count.only_first && !is_first {
            return Err(Refusal::AlreadyStocked { current });
        }
        self.check_locations(&[location])?;
        if count.unshipped > Some(0) {
            self.check_sellable(&[location])?;
        }
        // The count may be the total of all locations, or that of any one.
        if count.location.is_none() && others().any(|code| self.locations.contains(code)) {
            return Err(Refusal::AmbiguousCount { current });
        }
        if let Some(at) = count.counted_at {
            if at > self.now.saturating_add(CLOCK_SKEW) || self.now.since(at) > MAX_COUNT_AGE {
                return Err(Refusal::CountTime);
            }
            // A write-off that stopped at 0 may only mean "all of them", so an earlier count cannot
            // be brought up to date.
            let has_stopped = history.shortfalls(at).keys().any(|left_at| *left_at > at);
            if history.last.counted_at >= Some(at) || has_stopped {
                return Err(Refusal::Superseded);
            }
        }
        if count
            .expected
            .is_some_and(|expected| expected != row.on_hand_at(location))
        {
            return Err(Refusal::CountConflict { current });
        }
        if count
            .unless_counted_since
            .is_some_and(|since| history.last.counted_at > Some(since))
        {
            return Err(Refusal::CountedSince);
        }
        Ok(())
    }

    /// Sets the units of the SKU's imported reservation at the location of a count, or its
    /// backorders if the count has none.
    ///
    /// An available quantity of -2 says only that two units are missing. If an inventory file has
    /// listed 5 committed units there, they stay, and 3 are on hand. Returns the number of such
    /// kept units that are not on the shelf.
    fn import_orders(&mut self, count: &Count, unshipped: i64, id: Uuid) -> Result<i64, Refusal> {
        let sku = &count.sku;
        let place = count.location.as_deref().unwrap_or(BACKORDER);
        let known = self
            .row(sku)
            .and_then(|row| self.reservations.get(&row.imported_reservation?));
        let known = known
            .filter(|order| order.state == State::Confirmed)
            .cloned();
        let is_new = known.is_none();
        let mut order = known.unwrap_or_else(|| self.empty_import(sku, id));
        let owner = Owner::of(&order);
        let Some(mut line) = order.lines.first().cloned() else {
            return Ok(0);
        };
        let known = line.unshipped().find(|(at, _)| *at == count.location());
        let known = known.map_or(0, |(_, units)| units);
        let (missing, added) = if count.excludes_confirmed {
            (known.min(unshipped), (unshipped - known).max(0))
        } else if place == BACKORDER {
            (0, unshipped)
        } else {
            (0, unshipped - known)
        };
        // The backorders of an earlier product file are among the orders of every later file.
        let mut deltas = BTreeMap::from([(BACKORDER, -line.backordered)]);
        *deltas.entry(place).or_default() += added;
        deltas.retain(|_, delta| *delta != 0);
        if deltas.is_empty() {
            return Ok(missing);
        }
        line.quantity += deltas.values().sum::<i64>();
        if line.quantity > MAX_QUANTITY {
            return Err(Refusal::TooManyUnits { sku: line.sku });
        }
        for (place, delta) in deltas {
            self.promise(owner, &mut line, MovementKind::Imported, place, delta);
        }
        // A reservation cannot be empty, so it keeps its last line when all orders are gone.
        if line.quantity == 0 {
            order.state = State::Released;
        } else {
            order.lines = vec![line];
            // The file says what is ordered now, and cancels nothing.
            order.totals.clear();
        }
        if is_new {
            if let Some(row) = self.rows.get_mut(sku).and_then(|slot| slot.now.as_mut()) {
                row.imported_reservation = Some(id);
            }
            self.reservations.insert(id, order.clone());
            self.plan.made.push(order);
        } else {
            self.store(order);
        }
        Ok(missing)
    }

    fn empty_import(&self, sku: &str, id: Uuid) -> Reservation {
        let line = HeldLine {
            sku: sku.to_owned(),
            epoch: self.epoch(sku),
            counted: true,
            ..HeldLine::default()
        };
        Reservation {
            state: State::Confirmed,
            held_version: Some(0),
            imported: true,
            confirmed_at: Some(self.now),
            ..Reservation::held(id, vec![line], None, self.now, Duration::from_secs(1))
        }
    }
}

/// Returns the time to record for a quantity that only repeats ours. It is as early as possible, so
/// that it hides no late report, but it still keeps the same sheet, or a file for first counts,
/// from applying after the units have been sold.
fn time_of_repetition(count: &Count) -> Timestamp {
    let just_after = |export: Timestamp| export.saturating_add(Duration::from_micros(1));
    count
        .unless_counted_since
        .map_or_else(Timestamp::default, just_after)
}
