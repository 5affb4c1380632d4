//! A month of a shop, checked against its physical shelves.
//!
//! A ledger can be consistent and still oversell: if it forgets five paid tents that leave tomorrow, tonight's count puts them on sale
//! again. So the month never reads the ledger. It keeps its own shelves, tells the [`Shop`] what a real one would, and checks two things:
//!
//! * No order is confirmed without a unit or an allowed backorder, unless a loss has not been reported yet.
//! * After a true count, all sellable units that are not paid for can be reserved.

mod days;

use std::collections::BTreeSet;
use std::time::Duration;

use stanchion_kernel::Timestamp;

/// Code of the sellable location that ships first.
pub const WAREHOUSE: &str = "berlin";
/// Code of the sellable location that has the till.
pub const STORE: &str = "default";
/// Code of the location that is not sellable.
pub const DAMAGED: &str = "damaged";

/// The operations of a shop system that has the locations [`WAREHOUSE`], [`STORE`] and [`DAMAGED`]. They panic on an unexpected result.
pub trait Shop {
    /// The id of a reservation.
    type Id: Clone;

    /// Reads the clock by which counts are ordered.
    fn now(&self) -> Timestamp;
    /// Lets simulated time pass. A shop on the real clock returns at once, so its carts do not expire.
    fn pass(&self, duration: Duration) -> impl Future<Output = ()>;
    /// Creates a product without units.
    fn add_product(&self, sku: &str, backorder_limit: i64) -> impl Future<Output = ()>;
    /// Books a delivery or a write-off.
    fn adjust(&self, sku: &str, location: &str, delta: i64) -> impl Future<Output = ()>;
    /// Books the move of one unit.
    fn transfer(&self, sku: &str, from: &str, to: &str) -> impl Future<Output = ()>;
    /// Reports a count, which may be superseded.
    fn count(
        &self,
        sku: &str,
        location: &str,
        on_hand: i64,
        counted_at: Timestamp,
    ) -> impl Future<Output = ()>;
    /// Reserves a cart; `None` if there are too few units.
    fn reserve(&self, sku: &str, quantity: i64) -> impl Future<Output = Option<Self::Id>>;
    /// Confirms a held or expired cart; `false` if there are too few units.
    fn confirm(&self, id: &Self::Id) -> impl Future<Output = bool>;
    /// Ships one unit of a cart or an order from a location; `false` if it gets none there.
    fn fulfill(&self, id: &Self::Id, sku: &str, location: &str) -> impl Future<Output = bool>;
    /// Gives up a cart, or cancels the rest of an order.
    fn release(&self, id: &Self::Id) -> impl Future<Output = ()>;
    /// Restocks one shipped unit.
    fn take_return(&self, id: &Self::Id, sku: &str, location: &str) -> impl Future<Output = ()>;
}

/// A disagreement between a shop and its shelves.
#[derive(Clone, Debug)]
pub struct Failure {
    /// Description of the failure.
    pub what: String,
    /// The last events of its product, one in each line.
    pub diary: String,
}

/// Runs 30 days that depend only on the seed and on the shop's responses. Returns the kinds of events that happened.
pub async fn run(shop: &impl Shop, seed: u64) -> Result<BTreeSet<&'static str>, Failure> {
    days::run(shop, seed).await
}
