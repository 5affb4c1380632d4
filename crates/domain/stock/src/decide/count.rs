//! Counts of a shelf.
//!
//! The warehouse counts 12 tents at 6:00, ships 5 at 7:00, and its report reaches us at 8:00. Setting `on_hand` to 12 would put the shipped
//! tents back on sale, so the count is applied as of its time: 12, and then the movements since, which makes 7. If the same report comes
//! again, or an older one, it tells us nothing new.

use std::collections::BTreeMap;
use std::time::Duration;

use stanchion_kernel::{Timestamp, Uuid};

use super::allocate::Owner;
use super::levels::check_bounds;
use super::{CountHistory, Decider, Entry};
use crate::model::{
    BACKORDER, HeldLine, MAX_QUANTITY, MovementKind, Outcome, Refusal, Reservation, State, StockRow,
};
use crate::request::{Count, MAX_COUNT_AGE};

/// Time by which the clock of a warehouse may be ahead of the database's.
const CLOCK_SKEW: Duration = Duration::from_secs(5);

impl Decider {
    pub(super) fn count(
        &mut self,
        count: &Count,
        reason: Option<&str>,
        id: Uuid,
    ) -> Result<Outcome, Refusal> {
        let sku = &count.sku;
        let location = count.location();
        let current = self.own_stock(sku, None)?;
        let history = self.history(count);
        self.check_count(count, &current, history.last_count)?;
        let counted = (count.on_hand.max(0) + history.moved).max(0);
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
        self.record_count(sku, location, count.counted_at.unwrap_or(self.now));
        let entry = Entry::on_shelf(MovementKind::Counted, location, delta, reason);
        if delta != 0 {
            return Ok(Outcome::Changed(self.restock(sku, entry)));
        }
        Ok(match self.row(sku) {
            Some(row) if row.version == current.version => Outcome::Unchanged(current),
            Some(row) => Outcome::Changed(row.clone()),
            // Only the lock of a row orders two counts, so even a count of 0 creates it.
            None => Outcome::Unchanged(self.change(sku, entry).clone()),
        })
    }

    fn check_count(
        &self,
        count: &Count,
        row: &StockRow,
        last_count: Option<Timestamp>,
    ) -> Result<(), Refusal> {
        let location = count.location();
        let current = row.clone();
        let others = || row.elsewhere.keys();
        // A deleted location may be back under another code.
        let is_first = last_count.is_none()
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
            if last_count >= Some(at) {
                return Err(Refusal::Superseded);
            }
        }
        if count
            .expected
            .is_some_and(|expected| expected != row.on_hand_at(location))
        {
            return Err(Refusal::CountConflict { current });
        }
        Ok(())
    }

    /// Returns the stored history of a count, together with the earlier commands of this batch.
    fn history(&self, count: &Count) -> CountHistory {
        let location = count.location();
        let stored = self.histories.iter().find(|history| {
            history.sku == count.sku
                && history.location == location
                && history.counted_at == count.counted_at
        });
        let mut history = stored.cloned().unwrap_or_default();
        let key = (
            count.sku.clone(),
            self.epoch(&count.sku),
            location.to_owned(),
        );
        history.last_count = history.last_count.max(self.plan.counted.get(&key).copied());
        if count.counted_at.is_some_and(|at| at < self.now) {
            let planned = self.plan.movements.iter().filter(|movement| {
                movement.kind.is_physical()
                    && movement.sku == count.sku
                    && movement.location == location
            });
            history.moved += planned.map(|movement| movement.on_hand_delta).sum::<i64>();
        }
        history
    }

    fn record_count(&mut self, sku: &str, location: &str, at: Timestamp) {
        let key = (sku.to_owned(), self.epoch(sku), location.to_owned());
        let latest = self.plan.counted.entry(key).or_insert(at);
        *latest = at.max(*latest);
    }

    /// Returns how many of the units that leave a location were on its shelf according to us.
    ///
    /// If more leave than that, our number was wrong, and the movement does not say how many really left. An earlier count could not be
    /// brought up to date, so this ranks as a count of 0.
    pub(super) fn take_from_shelf(&mut self, sku: &str, location: &str, quantity: i64) -> i64 {
        let on_hand = self.row(sku).map_or(0, |row| row.on_hand_at(location));
        if quantity > on_hand {
            self.record_count(sku, location, self.now);
        }
        quantity.min(on_hand)
    }

    /// Sets the units of the SKU's imported reservation at the location of a count, or its backorders if the count has none.
    ///
    /// An available quantity of -2 says only that two units are missing. If an inventory file has listed 5 committed units there, they
    /// stay, and 3 are on hand. Returns the number of such kept units that are not on the shelf.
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
