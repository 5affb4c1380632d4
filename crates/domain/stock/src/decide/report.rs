//! Reports that units have arrived or left, which can reach us late and in any order.
//!
//! A tent comes back at noon, the evening's count includes it, and the return is recorded on the
//! next day. Adding the tent then would put two on sale. So a report that a count has already seen
//! enters the ledger, but leaves `on_hand` alone.
//!
//! Reports can also overtake each other. Ten tents arrive on an empty shelf at 9:00, and one breaks
//! at 10:00. If the write-off comes first, it stops at 0, and its movement records the tent as
//! unapplied. We call that a *shortfall*. The late delivery then adds ten tents, and a second
//! movement takes the broken one. A delivery at 11:00 would keep all its tents, because the broken
//! one was not among them.

use stanchion_kernel::Timestamp;

use super::{Decider, Entry};
use crate::history::{CLOCK_SKEW, History, LastCount, PastMovement, Purpose, Shelf};
use crate::model::{MovementKind, Refusal};

impl Decider {
    /// Records a movement whose change of `on_hand` is the reported one, and applies as much of
    /// that as the shelf's history allows.
    pub(super) fn report(&mut self, sku: &str, mut entry: Entry<'_>) {
        let location = entry.place;
        let reported = entry.delta.on_hand;
        let on_hand = self.row(sku).map_or(0, |row| row.on_hand_at(location));
        if self.is_counted_since(sku, location, entry.occurred_at) {
            entry.delta.on_hand = 0;
        } else if on_hand + reported < 0 {
            entry.delta.on_hand = -on_hand;
            self.record_stop(sku, location, entry.occurred_at);
        }
        entry.unapplied_delta = reported - entry.delta.on_hand;
        self.change(sku, entry);
        if let Some(arrived_at) = entry.occurred_at
            && entry.delta.on_hand > 0
        {
            self.settle_shortfalls(sku, location, arrived_at, reported);
        }
    }

    /// Takes those of the arrived units from the shelf that have left it again before we heard of
    /// them.
    fn settle_shortfalls(
        &mut self,
        sku: &str,
        location: &str,
        arrived_at: Timestamp,
        mut arrived: i64,
    ) {
        let history = self.history(sku, location);
        let mut earlier = history.shortfalls(arrived_at);
        let later = earlier.split_off(&arrived_at);
        // An earlier loss may have found the shelf empty only because later shipments were reported
        // first, and took its units. One of them may be the very shipment that is being taken back.
        let taken_back = history
            .movements
            .iter()
            .filter(|movement| movement.shipped > 0 && movement.occurred_at == arrived_at)
            .map(|movement| movement.moved);
        let mut departed = -history
            .moved_after(arrived_at)
            .chain(taken_back)
            .filter(|moved| *moved < 0)
            .sum::<i64>();
        for (left_at, missing) in later.into_iter().chain(earlier) {
            let mut units = missing.min(arrived);
            if left_at < arrived_at {
                units = units.min(departed);
                departed -= units;
            }
            if units > 0 {
                let reason = Some("the rest of an earlier removal, which had stopped at 0");
                let entry = Entry {
                    occurred_at: Some(left_at),
                    unapplied_delta: units,
                    ..Entry::on_shelf(MovementKind::Adjusted, location, -units, reason)
                };
                self.change(sku, entry);
                arrived -= units;
            }
        }
    }

    pub(super) fn check_past(&self, occurred_at: Option<Timestamp>) -> Result<(), Refusal> {
        if occurred_at > Some(self.now.saturating_add(CLOCK_SKEW)) {
            return Err(Refusal::FutureTime);
        }
        Ok(())
    }

    /// Whether a count has seen the units that moved at a time. `None` is now, which is after all
    /// counts.
    pub(super) fn is_counted_since(
        &self,
        sku: &str,
        location: &str,
        time: Option<Timestamp>,
    ) -> bool {
        time.is_some() && self.history(sku, location).last.counted_at >= time
    }

    /// Returns the stored history of a shelf for the current command, together with the earlier
    /// changes of this batch.
    pub(super) fn history(&self, sku: &str, location: &str) -> History {
        let Some(purpose) = self.purpose else {
            return History::default();
        };
        let shelf = self.shelf(sku, location);
        let planned_count = self.plan.counted.get(&shelf).copied().unwrap_or_default();
        let mut history = self
            .histories
            .get(&(shelf, purpose))
            .cloned()
            .unwrap_or_default();
        history.last.merge(planned_count);
        if purpose != Purpose::LastCount {
            let planned = self
                .plan
                .movements
                .iter()
                .filter(|movement| movement.sku == sku && movement.location == location)
                .map(|movement| PastMovement::new(movement, self.now, purpose));
            history.movements.extend(planned);
        }
        history
    }

    pub(super) fn record_count(&mut self, sku: &str, location: &str, at: Timestamp) {
        let last = self.planned_count(sku, location);
        last.counted_at = last.counted_at.max(Some(at));
    }

    /// Notes that a shelf has a shortfall, so that late reports look for it in the ledger.
    pub(super) fn record_stop(
        &mut self,
        sku: &str,
        location: &str,
        occurred_at: Option<Timestamp>,
    ) {
        let at = occurred_at.max(Some(self.now));
        let last = self.planned_count(sku, location);
        last.stopped_at = last.stopped_at.max(at);
    }

    fn planned_count(&mut self, sku: &str, location: &str) -> &mut LastCount {
        let shelf = self.shelf(sku, location);
        self.plan.counted.entry(shelf).or_default()
    }

    fn shelf(&self, sku: &str, location: &str) -> Shelf {
        Shelf {
            sku: sku.to_owned(),
            epoch: self.epoch(sku),
            location: location.to_owned(),
        }
    }
}
