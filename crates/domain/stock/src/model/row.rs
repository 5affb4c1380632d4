use std::collections::BTreeMap;
use std::ops::{Add, Neg};

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::Change;

use super::{BACKORDER, DEFAULT_LOCATION, Line};

/// Largest number of units of a SKU.
pub const MAX_ON_HAND: i64 = 1_000_000_000_000;

/// A SKU's stock at all locations. A change locks this whole row.
///
/// It stores the totals, the backorders, and the units at each location other than
/// [`DEFAULT_LOCATION`]. The default location's units are whatever remains of the totals. So the
/// totals always agree with the locations, and a shop with one warehouse stores nothing per
/// location.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StockRow {
    /// The SKU.
    pub sku: String,
    /// Units on the shelves of all sellable locations, including promised ones; 0 to
    /// [`MAX_ON_HAND`].
    pub on_hand: i64,
    /// Promised units: held and confirmed ones, including backorders.
    pub reserved: i64,
    /// The part of `reserved` that is paid for and not shipped yet.
    pub confirmed: i64,
    /// Version of the row. Each movement raises it by one.
    pub version: i64,
    /// Stock is reported as low when this many units or fewer are available. With 0, only sold-out
    /// stock is reported.
    pub low_stock: i64,
    /// Whether `low_stock` was set for this SKU. Otherwise it is a copy of the
    /// [default](crate::DefaultThreshold).
    pub has_own_low_stock: bool,
    /// Number of units that may be promised beyond the stock.
    pub backorder_limit: i64,
    /// Whether `backorder_limit` was set, even if to 0.
    pub has_backorder_limit: bool,
    /// Whether `backorder_limit` is a one-time allotment, which shrinks as units arrive. With a
    /// limit of 20, a delivery of 15 lowers it to 5. Otherwise the limit stays, and each delivery
    /// makes room for new backorders.
    pub preorder: bool,
    /// For a preorder: extra units that counts have found, and whose delivery has not been reported
    /// yet. They have already lowered the allotment, so the late report must not lower it again.
    pub counted_arrivals: i64,
    /// For a preorder: units that counts have found missing, and whose shipment or loss has not
    /// been reported yet.
    pub counted_departures: i64,
    /// When the merchant expects the next delivery. No decision depends on it.
    pub restock_expected_at: Option<Timestamp>,
    /// Number of available units that new carts cannot take. It does not apply while
    /// `backorder_limit` is above 0.
    pub safety_stock: i64,
    /// Whether `safety_stock` was set for this SKU. Otherwise it is a copy of the
    /// [default](crate::DefaultThreshold).
    pub has_own_safety_stock: bool,
    /// The version of the last report, such as a count, that left the SKU
    /// [short](StockRow::shortages); 0 if it is not short. The database rejects a shortage without
    /// this marker, as a safeguard against overselling.
    pub shortage_version: i64,
    /// The promised units that have no location yet. Their `on_hand` is 0.
    pub backorders: Units,
    /// The units at locations that are not sellable, by code. They are in none of the totals.
    pub unsellable: BTreeMap<String, i64>,
    /// Distinguishes the products that have used this SKU over time. It is the row's version when a
    /// product last stopped using the SKU, through a rename or deletion, or 0 if none has.
    ///
    /// Reservation lines record it, so that an old order cannot ship or return units of a later
    /// product with the same SKU.
    pub epoch: i64,
    /// The latest [imported](crate::Reservation::imported) reservation of this SKU.
    pub imported_reservation: Option<Uuid>,
    /// The units at sellable locations other than the default one, by code. An entry remains when
    /// its location runs out. Entries of deleted locations are dropped only once there are more
    /// than 64 entries.
    pub elsewhere: BTreeMap<String, Units>,
    /// Whether the default location has ever received units. For any location, use
    /// [`StockRow::was_stocked`].
    pub default_stocked: bool,
    /// The contents of one unit if the SKU is a bundle, sorted by SKU. A bundle has no units of its
    /// own.
    pub components: Vec<Line>,
    /// Number of bundles that contain this SKU.
    pub bundle_count: i64,
    /// The most units of this SKU that one bundle needs; 0 without bundles. It does not fall while
    /// any bundle is left, because that would mean reading all of them.
    pub max_per_bundle: i64,
    /// Time of the last movement, by the database's clock.
    pub updated_at: Timestamp,
}

/// The units of a SKU at one location, or a change of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Units {
    /// Units on the shelf, including promised ones.
    pub on_hand: i64,
    /// Promised units: held and confirmed ones.
    pub reserved: i64,
    /// The part of `reserved` that is paid for and not shipped yet.
    pub confirmed: i64,
}

impl Units {
    /// Units on a shelf that are not promised.
    pub(crate) fn on_shelf(on_hand: i64) -> Self {
        Self {
            on_hand,
            ..Self::default()
        }
    }

    /// A promise of units, to a cart or to a confirmed order.
    pub(crate) fn promised(quantity: i64, is_confirmed: bool) -> Self {
        Self {
            on_hand: 0,
            reserved: quantity,
            confirmed: if is_confirmed { quantity } else { 0 },
        }
    }

    /// Units that are promised to carts.
    #[must_use]
    pub fn held(self) -> i64 {
        self.reserved - self.confirmed
    }

    /// Units that are on hand and not promised; negative if more are promised.
    #[must_use]
    pub fn available(self) -> i64 {
        self.on_hand - self.reserved
    }

    /// Whether no unit is on hand or promised.
    #[must_use]
    pub fn is_empty(self) -> bool {
        self == Self::default()
    }
}

impl Add for Units {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            on_hand: self.on_hand + other.on_hand,
            reserved: self.reserved + other.reserved,
            confirmed: self.confirmed + other.confirmed,
        }
    }
}

impl Neg for Units {
    type Output = Self;

    fn neg(self) -> Self {
        Self {
            on_hand: -self.on_hand,
            reserved: -self.reserved,
            confirmed: -self.confirmed,
        }
    }
}

impl StockRow {
    /// The units at all sellable locations, together with the backorders.
    #[must_use]
    pub fn total(&self) -> Units {
        Units {
            on_hand: self.on_hand,
            reserved: self.reserved,
            confirmed: self.confirmed,
        }
    }

    /// Units that are promised to carts.
    #[must_use]
    pub fn held(&self) -> i64 {
        self.total().held()
    }

    /// Units that are on hand and not promised, at all sellable locations; negative if more are
    /// promised.
    #[must_use]
    pub fn available(&self) -> i64 {
        self.total().available()
    }

    /// The units at a sellable location, or at [`BACKORDER`]. For a location that is not sellable,
    /// it returns zeros, because those units cannot be promised.
    #[must_use]
    pub fn at(&self, place: &str) -> Units {
        match place {
            BACKORDER => self.backorders,
            DEFAULT_LOCATION => {
                let others = self.elsewhere.values().copied();
                self.total() + -others.fold(self.backorders, Add::add)
            }
            _ => self.elsewhere.get(place).copied().unwrap_or_default(),
        }
    }

    /// Number of units on the shelf of a location, whether it is sellable or not.
    #[must_use]
    pub fn on_hand_at(&self, location: &str) -> i64 {
        self.at(location).on_hand + self.unsellable.get(location).unwrap_or(&0)
    }

    /// The sellable locations at which units are on hand or promised: the default one first, then
    /// by code.
    pub fn locations(&self) -> impl Iterator<Item = (&str, Units)> {
        let elsewhere = self.elsewhere.iter().map(|(code, units)| (&**code, *units));
        [(DEFAULT_LOCATION, self.at(DEFAULT_LOCATION))]
            .into_iter()
            .chain(elsewhere)
            .filter(|(_, units)| !units.is_empty())
    }

    /// Whether any unit is on hand or promised, at any location.
    #[must_use]
    pub fn has_units(&self) -> bool {
        !self.total().is_empty() || !self.unsellable.is_empty()
    }

    /// Whether a sellable location has ever had units, even if it has sold them all.
    #[must_use]
    pub fn was_stocked(&self, location: &str) -> bool {
        match location {
            DEFAULT_LOCATION => self.default_stocked || self.at(location).on_hand != 0,
            _ => self.elsewhere.contains_key(location),
        }
    }

    /// Lists each location that has promised more units than it has, with the number missing.
    ///
    /// If the SKU as a whole has promised more than its stock plus its backorder limit, that excess
    /// is listed under [`BACKORDER`].
    pub fn shortages(&self) -> impl Iterator<Item = (&str, i64)> {
        self.lacking(|units| units.reserved)
    }

    /// Like [`StockRow::shortages`], but counts only confirmed units. Carts cannot take units from
    /// an order, because their confirmation would be refused.
    pub fn shortages_of_orders(&self) -> impl Iterator<Item = (&str, i64)> {
        self.lacking(|units| units.confirmed)
    }

    fn lacking(&self, promised: fn(Units) -> i64) -> impl Iterator<Item = (&str, i64)> {
        let limit = Units {
            on_hand: self.on_hand + self.backorder_limit,
            reserved: self.reserved,
            confirmed: self.confirmed,
        };
        self.locations()
            .chain([(BACKORDER, limit)])
            .map(move |(place, units)| (place, promised(units) - units.on_hand))
            .filter(|(_, missing)| *missing > 0)
    }

    /// Number of [missing](StockRow::shortages) units; 0 unless the SKU or one of its locations is
    /// short.
    #[must_use]
    pub fn shortage(&self) -> i64 {
        let at_locations = self.locations().map(|(_, units)| -units.available().min(0));
        (-self.available() - self.backorder_limit).max(at_locations.sum())
    }

    /// Units that can still be backordered; 0 or more.
    #[must_use]
    pub fn backorderable(&self) -> i64 {
        (self.backorder_limit + self.available().min(0)).max(0)
    }

    /// Available units minus the safety stock; 0 or more. The safety stock does not apply to a SKU
    /// that allows backorders.
    #[must_use]
    pub fn offerable_from_stock(&self) -> i64 {
        let kept = if self.backorder_limit > 0 {
            0
        } else {
            self.safety_stock
        };
        (self.available() - kept).max(0)
    }

    /// Largest quantity that a new cart can hold if it may use all locations, including backorders.
    #[must_use]
    pub fn offerable(&self) -> i64 {
        self.offerable_from_stock() + self.backorderable()
    }

    /// Largest quantity that a new cart can hold if it is restricted to one location.
    #[must_use]
    pub fn offerable_at(&self, location: &str) -> i64 {
        self.at(location)
            .available()
            .clamp(0, self.offerable_from_stock())
    }

    /// The level that the change feed announces.
    #[must_use]
    pub fn level(&self) -> Level {
        match self.offerable_from_stock() {
            _ if !self.components.is_empty() => Level::Bundle,
            ..=0 if self.backorderable() > 0 => Level::Backorder,
            ..=0 => Level::SoldOut,
            few if few <= self.low_stock => Level::Low,
            _ => Level::Enough,
        }
    }

    /// The units in stock and in all, as far as they decide whether one bundle can be ordered.
    pub(crate) fn supply_of_bundles(&self) -> [i64; 2] {
        [self.offerable_from_stock(), self.offerable()].map(|units| units.min(self.max_per_bundle))
    }

    /// Whether two rows differ at most in the values that every sale and every delivery at the
    /// default location writes.
    pub(crate) fn has_details_of(&self, other: &Self) -> bool {
        self.backorder_limit == other.backorder_limit
            && self.has_backorder_limit == other.has_backorder_limit
            && self.preorder == other.preorder
            && self.counted_arrivals == other.counted_arrivals
            && self.counted_departures == other.counted_departures
            && self.restock_expected_at == other.restock_expected_at
            && self.safety_stock == other.safety_stock
            && self.has_own_safety_stock == other.has_own_safety_stock
            && self.shortage_version == other.shortage_version
            && self.backorders == other.backorders
            && self.unsellable == other.unsellable
            && self.epoch == other.epoch
            && self.imported_reservation == other.imported_reservation
            && self.bundle_count == other.bundle_count
            && self.max_per_bundle == other.max_per_bundle
            && self.has_own_low_stock == other.has_own_low_stock
            && self.default_stocked == other.default_stocked
            && self.elsewhere == other.elsewhere
            && self.components == other.components
    }
}

/// A coarse stock status, such as low or sold out. The safety stock does not count as available
/// here. The change feed announces each change of level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// No unit is available, and none can be backordered.
    SoldOut,
    /// No unit is available, but some can be backordered.
    Backorder,
    /// At least one unit is available, but no more than [`StockRow::low_stock`].
    Low,
    /// More units are available.
    Enough,
    /// The SKU is a bundle, whose level depends on its components.
    Bundle,
}

impl Level {
    /// Returns the level that a change of stock in the feed announces.
    #[must_use]
    pub fn of_change(change: &Change) -> Self {
        let is_announced = |level: &Self| change.state.as_deref() == Some(level.as_str());
        let levels = [Self::Enough, Self::Low, Self::Backorder, Self::Bundle];
        let level = levels.into_iter().find(is_announced);
        level.unwrap_or(Self::SoldOut)
    }

    /// Returns the `state` in the change feed.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::SoldOut => "out",
            Self::Backorder => "backorder",
            Self::Low => "low",
            Self::Enough => "available",
            Self::Bundle => "bundle",
        }
    }
}
