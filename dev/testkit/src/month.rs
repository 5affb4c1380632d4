//! A month of a shop, checked against its physical shelves.
//!
//! A ledger can be consistent and still oversell: if it forgets five paid tents that leave
//! tomorrow, tonight's count puts them on sale again. So the month keeps its own shelves, tells the
//! [`Shop`] what a real one would, often late, and checks two things:
//!
//! * No order is confirmed without a unit, an allowed backorder or a unit that the supplier still
//!   owes, unless a loss or a mistake has not been reported yet.
//! * Once everything is reported, all sellable units that are not paid for are offered and can be
//!   reserved.

mod customers;
mod days;
mod product;
mod staff;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stanchion_kernel::Timestamp;

/// Code of the sellable location that ships first.
pub const WAREHOUSE: &str = "berlin";
/// Code of the sellable location that has the till.
pub const STORE: &str = "default";
/// Code of the location that is not sellable.
pub const DAMAGED: &str = "damaged";

/// The operations of a shop system that has the locations [`WAREHOUSE`], [`STORE`] and [`DAMAGED`].
/// They panic on an unexpected result.
///
/// Only a late report has an `occurred_at`.
pub trait Shop {
    /// The id of a reservation.
    type Id: Clone;

    /// Reads the clock by which counts are ordered.
    fn now(&self) -> Timestamp;
    /// Lets simulated time pass. A shop on the real clock returns at once, so its carts do not
    /// expire.
    fn pass(&self, duration: Duration) -> impl Future<Output = ()>;
    /// Creates a product without units.
    fn add_product(&self, sku: &str, backorder_limit: i64) -> impl Future<Output = ()>;
    /// Deletes a product, and restores it with its stock; `false` if it cannot be deleted.
    fn delete_and_restore(&self, sku: &str) -> impl Future<Output = bool>;
    /// Takes preorders for the units that a supplier has promised.
    fn allow_preorders(&self, sku: &str, units: i64) -> impl Future<Output = ()>;
    /// Books a delivery or a write-off.
    fn adjust(
        &self,
        sku: &str,
        location: &str,
        delta: i64,
        occurred_at: Option<Timestamp>,
    ) -> impl Future<Output = ()>;
    /// Books the move of one unit; `false` if the shop knows of none at the source.
    fn transfer(
        &self,
        sku: &str,
        from: &str,
        to: &str,
        occurred_at: Option<Timestamp>,
    ) -> impl Future<Output = bool>;
    /// Reports a count, which may be superseded.
    fn count(
        &self,
        sku: &str,
        location: &str,
        on_hand: i64,
        counted_at: Timestamp,
    ) -> impl Future<Output = ()>;
    /// Saves a product with a quantity that differs by `mistake` from the shop's, and returns the
    /// id of that action. A ledger without a catalog has no saves.
    fn save(
        &self,
        _sku: &str,
        _location: &str,
        _mistake: i64,
    ) -> impl Future<Output = Option<String>> {
        async { None }
    }
    /// Undoes a save; `false` if the shop keeps the quantity, because more units have left the
    /// location than it had.
    fn undo(&self, _action: &str) -> impl Future<Output = bool> {
        async { false }
    }
    /// Reserves a cart; `None` if there are too few units.
    fn reserve(&self, sku: &str, quantity: i64) -> impl Future<Output = Option<Self::Id>>;
    /// Confirms a held or expired cart; `false` if there are too few units.
    fn confirm(&self, id: &Self::Id) -> impl Future<Output = bool>;
    /// Ships one unit of a cart or an order from a location; `false` if it gets none there.
    fn fulfill(
        &self,
        id: &Self::Id,
        sku: &str,
        location: &str,
        occurred_at: Option<Timestamp>,
    ) -> impl Future<Output = bool>;
    /// Takes back an order's last shipment of one unit.
    fn unfulfill(&self, id: &Self::Id, sku: &str) -> impl Future<Output = ()>;
    /// Gives up a cart, unless it has been paid for.
    fn expire(&self, id: &Self::Id) -> impl Future<Output = ()>;
    /// Cancels a cart or the rest of an order for good.
    fn release(&self, id: &Self::Id) -> impl Future<Output = ()>;
    /// Restocks one shipped unit.
    fn take_return(
        &self,
        id: &Self::Id,
        sku: &str,
        location: &str,
        occurred_at: Option<Timestamp>,
    ) -> impl Future<Output = ()>;
    /// Reads the quantity that other channels may offer.
    fn offerable(&self, sku: &str) -> impl Future<Output = i64>;
    /// Returns the quantity that the shop's marketplace shows, which may be out of date.
    fn marketplace_offer(&self, sku: &str) -> i64;
}

/// The result of a month.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// Number of units that customers paid for.
    pub sold: i64,
    /// Number of sold units that did not exist, although the shop had been told enough to know
    /// that.
    pub missing: i64,
    /// Number of checks that found sellable units which could not be reserved.
    pub strandings: i64,
    /// The quantity of each SKU that can be sold at the end, according to the shelves. It is at
    /// least 1.
    pub for_sale: BTreeMap<&'static str, i64>,
    /// The kinds of events that happened.
    pub happened: BTreeSet<String>,
    /// The first disagreement with the shelves. A correct shop has none.
    pub failure: Option<Failure>,
}

/// A disagreement between a shop and its shelves.
#[derive(Clone, Debug)]
pub struct Failure {
    /// Description of the failure.
    pub what: String,
    /// The last events of its product, one in each line.
    pub diary: String,
}

/// Runs 30 days that depend only on the seed and on the shop's responses.
pub async fn run(shop: &impl Shop, seed: u64) -> Summary {
    run_days(shop, seed, 30).await
}

/// Like [`run`], for a shop that is too slow for a whole month.
pub async fn run_days(shop: &impl Shop, seed: u64, days: usize) -> Summary {
    days::run(shop, seed, days).await
}
