//! The physical world of one SKU: its shelves, its customers, and the paperwork that the shop has
//! not seen yet.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};

use stanchion_kernel::{Entropy, Timestamp};

use super::staff::{Count, Fact, Slip};
use super::{DAMAGED, Failure, STORE, Shop, Summary, WAREHOUSE};

pub(super) const SELLABLE: [&str; 2] = [WAREHOUSE, STORE];
/// Number of lines in [`Failure::diary`].
const DIARY_LINES: usize = 40;

/// The way in which a product gets new units.
#[derive(Clone, Copy)]
pub(super) enum Supply {
    /// The supplier always has more.
    Regular { backorder_limit: i64 },
    /// The supplier promises a batch, and delivers only the units that it still owes.
    Preorder { owed: i64 },
}

impl Supply {
    pub(super) fn backorder_limit(self) -> i64 {
        match self {
            Self::Regular { backorder_limit } => backorder_limit,
            Self::Preorder { .. } => 0,
        }
    }

    pub(super) fn owed(self) -> i64 {
        match self {
            Self::Regular { .. } => 0,
            Self::Preorder { owed } => owed,
        }
    }
}

/// A cart, or the unshipped rest of an order.
pub(super) struct Purchase<Id> {
    pub(super) id: Id,
    pub(super) quantity: i64,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Shelf {
    pub(super) units: i64,
    /// All units that were ever stolen here, and those of them that the shop has learned of through
    /// a count.
    pub(super) stolen: i64,
    pub(super) reported: i64,
    /// Time of the newest count that has reached the shop.
    pub(super) counted_at: Option<Timestamp>,
}

pub(super) struct Product<'a, S: Shop> {
    pub(super) shop: &'a S,
    pub(super) random: &'a Entropy,
    pub(super) summary: &'a RefCell<Summary>,
    pub(super) sku: &'static str,
    pub(super) supply: Supply,
    pub(super) day: usize,
    pub(super) shelves: BTreeMap<&'static str, Shelf>,
    pub(super) carts: Vec<Purchase<S::Id>>,
    pub(super) orders: Vec<Purchase<S::Id>>,
    /// The order of each unit that a customer has.
    pub(super) shipped: Vec<S::Id>,
    pub(super) counts: Vec<Count>,
    pub(super) slips: Vec<Slip<S::Id>>,
    diary: VecDeque<String>,
}

impl<'a, S: Shop> Product<'a, S> {
    pub(super) fn new(
        shop: &'a S,
        random: &'a Entropy,
        summary: &'a RefCell<Summary>,
        sku: &'static str,
        supply: Supply,
    ) -> Self {
        Self {
            shop,
            random,
            summary,
            sku,
            supply,
            day: 0,
            shelves: [WAREHOUSE, STORE, DAMAGED]
                .map(|code| (code, Shelf::default()))
                .into(),
            carts: Vec::new(),
            orders: Vec::new(),
            shipped: Vec::new(),
            counts: Vec::new(),
            slips: Vec::new(),
            diary: VecDeque::new(),
        }
    }

    pub(super) fn shelf(&mut self, location: &'static str) -> &mut Shelf {
        self.shelves.entry(location).or_default()
    }

    /// Adds up a number of the sellable shelves.
    fn sum(&self, number: fn(&Shelf) -> i64) -> i64 {
        SELLABLE
            .iter()
            .map(|location| number(&self.shelves[location]))
            .sum()
    }

    /// The units that are paid for and have not left, whatever the shop has been told.
    pub(super) fn unshipped(&self) -> i64 {
        let set_aside = self.slips.iter().filter_map(|slip| match &slip.fact {
            Fact::Shipment(order) | Fact::Correction(order) => Some(order),
            _ => None,
        });
        self.orders
            .iter()
            .chain(set_aside)
            .map(|order| order.quantity)
            .sum()
    }

    /// The sellable units that are not paid for; negative if the orders need more.
    pub(super) fn unsold(&self) -> i64 {
        self.sum(|shelf| shelf.units) - self.unshipped()
    }

    /// The unsold units, with the allowed backorders and preorders.
    pub(super) fn for_sale(&self) -> i64 {
        self.unsold() + self.supply.backorder_limit() + self.supply.owed()
    }

    /// The units that the shop may take for unsold, because it has not heard of a loss or a mistake
    /// yet.
    ///
    /// A late delivery, return or shipment is no such excuse, except for preorders: if a unit
    /// arrives and is lost before its delivery is booked, the shop still expects it from the
    /// supplier.
    pub(super) fn unreported(&self) -> i64 {
        let on_slips = self.slips.iter().map(|slip| match slip.fact {
            Fact::WriteOff | Fact::Breakage if !self.was_counted(slip) => 1,
            Fact::Correction(_) => 1,
            Fact::Delivery(units) if matches!(self.supply, Supply::Preorder { .. }) => units,
            _ => 0,
        });
        self.sum(|shelf| shelf.stolen - shelf.reported) + on_slips.sum::<i64>()
    }

    /// Whether the shop has a count that was taken after a slip was written.
    pub(super) fn was_counted(&self, slip: &Slip<S::Id>) -> bool {
        self.shelves[slip.location].counted_at >= Some(slip.occurred_at)
    }

    pub(super) fn any_location(&self) -> &'static str {
        SELLABLE[index(self.random, SELLABLE.len())]
    }

    pub(super) fn up_to(&self, max: u64) -> i64 {
        1 + self.random.below(max).cast_signed()
    }

    pub(super) fn note(&mut self, event: &str) {
        self.summary.borrow_mut().happened.insert(event.to_owned());
        if self.diary.len() == DIARY_LINES {
            self.diary.pop_front();
        }
        self.diary.push_back(format!(
            "day {}, {event}: {} in the warehouse, {} in the store, {} owed, {} unshipped, {} unreported, {} slips",
            self.day,
            self.shelves[WAREHOUSE].units,
            self.shelves[STORE].units,
            self.supply.owed(),
            self.unshipped(),
            self.unreported(),
            self.slips.len(),
        ));
    }

    /// Records a failure. The month goes on, so that its summary shows the whole damage.
    pub(super) fn fail(&mut self, what: &str) {
        self.summary
            .borrow_mut()
            .failure
            .get_or_insert_with(|| Failure {
                what: format!("day {}, {}: {what}", self.day, self.sku),
                diary: self.diary.make_contiguous().join("\n"),
            });
    }
}

pub(super) fn index(random: &Entropy, len: usize) -> usize {
    usize::try_from(random.below(len as u64)).unwrap_or_default()
}

/// Removes a random item.
pub(super) fn take_any<T>(random: &Entropy, items: &mut Vec<T>) -> Option<T> {
    (!items.is_empty()).then(|| items.remove(index(random, items.len())))
}
