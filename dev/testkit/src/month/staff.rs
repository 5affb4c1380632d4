//! The staff, who move units at once and often report it later.
//!
//! A returned tent is shelved on Monday and counted that evening, but its slip lies on a desk until
//! Wednesday. Slips and counts reach the shop in any order, and it must not take the one tent for
//! two.

use stanchion_kernel::Timestamp;

use super::product::{Product, Purchase, SELLABLE, Supply, index, take_any};
use super::{DAMAGED, Shop};

/// Number of units that the supplier of preorders promises at a time.
const BATCH: i64 = 12;

/// A count that is on its way.
#[derive(Clone, Copy)]
pub(super) struct Count {
    location: &'static str,
    on_hand: i64,
    counted_at: Timestamp,
    /// All units that had been stolen at the location by then.
    stolen: i64,
    day: usize,
}

/// A note of a fact that has not been booked yet.
pub(super) struct Slip<Id> {
    pub(super) fact: Fact<Id>,
    pub(super) location: &'static str,
    pub(super) occurred_at: Timestamp,
}

/// The content of a slip. All but a delivery concern one unit.
pub(super) enum Fact<Id> {
    Delivery(i64),
    WriteOff,
    /// A move to [`DAMAGED`].
    Breakage,
    Return(Id),
    /// A parcel has left. The rest of its order waits with the slip.
    Shipment(Purchase<Id>),
    /// A shipment was booked, but no parcel has left. The order waits with the slip.
    Correction(Purchase<Id>),
}

impl<Id> Fact<Id> {
    fn name(&self) -> &'static str {
        match self {
            Self::Delivery(_) => "delivery",
            Self::WriteOff => "write-off",
            Self::Breakage => "breakage",
            Self::Return(_) => "return",
            Self::Shipment(_) => "shipment",
            Self::Correction(_) => "correction",
        }
    }
}

impl<S: Shop> Product<'_, S> {
    /// Lets the supplier deliver up to `units`, or promise its next batch.
    pub(super) async fn resupply(&mut self, location: &'static str, units: i64) {
        match self.supply {
            Supply::Regular { .. } => self.deliver(location, units).await,
            Supply::Preorder { owed: 0 } => {
                self.shop.allow_preorders(self.sku, BATCH).await;
                self.supply = Supply::Preorder { owed: BATCH };
                self.note("new batch");
            }
            Supply::Preorder { owed } => self.deliver(location, units.min(owed)).await,
        }
    }

    pub(super) async fn deliver(&mut self, location: &'static str, units: i64) {
        self.shelf(location).units += units;
        if let Supply::Preorder { owed } = &mut self.supply {
            *owed = (*owed - units).max(0);
        }
        self.book_now_or_later(Fact::Delivery(units), location)
            .await;
    }

    pub(super) async fn write_off(&mut self, location: &'static str) {
        self.shelf(location).units -= 1;
        self.book_now_or_later(Fact::WriteOff, location).await;
    }

    pub(super) async fn break_unit(&mut self, location: &'static str) {
        self.shelf(location).units -= 1;
        self.shelf(DAMAGED).units += 1;
        self.book_now_or_later(Fact::Breakage, location).await;
    }

    pub(super) async fn take_return(&mut self, sellable: &'static str) {
        if let Some(id) = take_any(self.random, &mut self.shipped) {
            let location = [sellable, DAMAGED][index(self.random, 2)];
            self.shelf(location).units += 1;
            self.book_now_or_later(Fact::Return(id), location).await;
        }
    }

    /// Ships the orders of the days before, as far as the units are there and the shop lets them
    /// go.
    pub(super) async fn ship(&mut self) {
        for mut order in std::mem::take(&mut self.orders) {
            for location in SELLABLE {
                while order.quantity > 0
                    && self.shelves[location].units > 0
                    && self.shop.fulfill(&order.id, self.sku, location, None).await
                {
                    order.quantity -= 1;
                    self.shelf(location).units -= 1;
                    self.shipped.push(order.id.clone());
                }
            }
            if order.quantity > 0 {
                self.orders.push(order);
            }
        }
        self.note("shipping");
    }

    /// Sends a parcel without asking the shop, which may have allocated the unit to another order.
    pub(super) fn ship_without_booking(&mut self, location: &'static str) {
        if self.shelves[location].units > 0
            && let Some(mut order) = take_any(self.random, &mut self.orders)
        {
            order.quantity -= 1;
            self.shelf(location).units -= 1;
            self.write_slip(Fact::Shipment(order), location);
        }
    }

    /// Marks an order's unit as shipped, although nothing leaves.
    pub(super) async fn book_wrong_shipment(&mut self) {
        let location = self.any_location();
        if let Some(order) = take_any(self.random, &mut self.orders) {
            if self.shop.fulfill(&order.id, self.sku, location, None).await {
                self.write_slip(Fact::Correction(order), location);
            } else {
                self.orders.push(order);
            }
        }
    }

    /// Saves the product with its unchanged quantity, which must hide no slip, and then with two
    /// wrong ones. A parcel leaves and another shelf is counted before the mistakes are undone.
    pub(super) async fn mistype(&mut self) {
        let location = SELLABLE[self.day % 3 % 2];
        let mut actions = Vec::new();
        for mistake in [0, 90, -40] {
            let Some(action) = self.shop.save(self.sku, location, mistake).await else {
                return;
            };
            actions.extend((mistake != 0).then_some(action));
        }
        let earlier_slips = self.slips.len();
        self.ship_without_booking(location);
        for slip in self.slips.split_off(earlier_slips) {
            self.book_slip(slip).await;
        }
        let count = self.count(DAMAGED);
        self.send_count(count, "count").await;
        for action in actions.iter().rev() {
            if !self.shop.undo(action).await {
                let count = self.count(location);
                return self.send_count(count, "count instead of an undo").await;
            }
        }
        self.note("mistaken saves and their undo");
    }

    async fn book_now_or_later(&mut self, fact: Fact<S::Id>, location: &'static str) {
        let is_late = self.random.below(3) == 0;
        if !is_late && self.book(&fact, location, None).await {
            self.note(fact.name());
        } else {
            self.write_slip(fact, location);
        }
    }

    fn write_slip(&mut self, fact: Fact<S::Id>, location: &'static str) {
        let event = format!("slip for a {} at {location}", fact.name());
        self.slips.push(Slip {
            fact,
            location,
            occurred_at: self.shop.now(),
        });
        self.note(&event);
    }

    pub(super) async fn book_any_slip(&mut self) {
        if let Some(slip) = take_any(self.random, &mut self.slips) {
            self.book_slip(slip).await;
        }
    }

    /// Tries each slip once, in a random order.
    pub(super) async fn book_all_slips(&mut self) {
        for untried in (1..=self.slips.len()).rev() {
            let slip = self.slips.remove(index(self.random, untried));
            self.book_slip(slip).await;
        }
    }

    /// Books a slip, or puts it back at the end. The shop may refuse to move a unit whose delivery
    /// is still on another slip.
    async fn book_slip(&mut self, slip: Slip<S::Id>) {
        if !self
            .book(&slip.fact, slip.location, Some(slip.occurred_at))
            .await
        {
            self.slips.push(slip);
            return;
        }
        let mut event = format!("late {}", slip.fact.name());
        if self.was_counted(&slip) {
            event.push_str(" after a count");
        }
        if let Fact::Shipment(order) = &slip.fact {
            self.shipped.push(order.id.clone());
        }
        if let Fact::Shipment(order) | Fact::Correction(order) = slip.fact
            && order.quantity > 0
        {
            self.orders.push(order);
        }
        self.note(&event);
    }

    /// Tells the shop a fact; `false` if it refuses.
    async fn book(&self, fact: &Fact<S::Id>, location: &str, at: Option<Timestamp>) -> bool {
        let Self { shop, sku, .. } = self;
        match fact {
            Fact::Delivery(units) => shop.adjust(sku, location, *units, at).await,
            Fact::WriteOff => shop.adjust(sku, location, -1, at).await,
            Fact::Return(id) => shop.take_return(id, sku, location, at).await,
            Fact::Correction(order) => shop.unfulfill(&order.id, sku).await,
            Fact::Breakage => return shop.transfer(sku, location, DAMAGED, at).await,
            Fact::Shipment(order) => return shop.fulfill(&order.id, sku, location, at).await,
        }
        true
    }

    /// Counts a shelf, including the units that are paid for.
    pub(super) fn count(&mut self, location: &'static str) -> Count {
        let count = Count {
            location,
            on_hand: self.shelves[location].units,
            counted_at: self.shop.now(),
            stolen: self.shelves[location].stolen,
            day: self.day,
        };
        self.counts.push(count);
        self.note(&format!("counting at {location}"));
        count
    }

    pub(super) async fn send_count(&mut self, count: Count, event: &str) {
        self.shop
            .count(self.sku, count.location, count.on_hand, count.counted_at)
            .await;
        let shelf = self.shelf(count.location);
        shelf.reported = shelf.reported.max(count.stolen);
        shelf.counted_at = shelf.counted_at.max(Some(count.counted_at));
        self.note(event);
    }

    /// Sends one of the counts of the last days. It stays in the list, so it can arrive twice.
    pub(super) async fn send_old_count(&mut self) {
        self.counts.retain(|count| count.day + 4 > self.day);
        if !self.counts.is_empty() {
            let count = self.counts[index(self.random, self.counts.len())];
            self.send_count(count, "late count").await;
        }
    }
}
