use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{BACKORDER, DEFAULT_LOCATION, FormerSku, Line, MAX_QUANTITY, is_sku};

/// A line of a reservation, or a component of such a line.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(from = "StoredLine")]
pub struct HeldLine {
    /// The SKU. If the product gets a new SKU after the reservation is confirmed, this shows the
    /// new one.
    pub sku: String,
    /// The SKU with which the line was confirmed, as in the order's `totals`. It is present only if
    /// `sku` has changed or is shared with another line. Send it with `sku` to name this line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub ordered_as: Option<String>,
    /// The SKU's [epoch](crate::StockRow::epoch), which distinguishes this product from others that
    /// had the same SKU before or after it.
    #[serde(skip)]
    pub epoch: i64,
    /// For an uncounted part of a cart: the rename that its product has had since. The cart keeps
    /// showing its own SKU until it is confirmed.
    #[serde(skip)]
    pub rename: Option<Box<FormerSku>>,
    /// Number of units, including shipped ones. For a component, this is the total for all bundles
    /// in its line.
    pub quantity: i64,
    /// Whether the line reserves stock. It is `false` for an untracked SKU, unless tracking is
    /// turned on and the line is paid for. For a bundle, it is `true` if any component reserves
    /// stock.
    pub counted: bool,
    /// Number of units that are promised but have no location yet, because they were not in stock.
    /// For a bundle, it is the number of bundles that lack a component.
    pub backordered: i64,
    /// Number of shipped units.
    pub fulfilled: i64,
    /// Number of shipped units that came back.
    pub returned: i64,
    /// The locations of the units that are not backordered; empty for an uncounted line and for a
    /// bundle.
    pub allocations: Vec<Allocation>,
    /// The contents of a bundle when the line was added or last increased, sorted by SKU.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(no_recursion)]
    pub components: Vec<HeldLine>,
}

/// The units of a line at one location.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Allocation {
    /// Code of the location.
    #[schema(example = "default")]
    pub location: String,
    /// Number of units, including shipped ones.
    pub quantity: i64,
    /// Number of units that were shipped from here.
    pub fulfilled: i64,
}

impl HeldLine {
    /// Creates a line whose units are in stock at the default location, or an uncounted one.
    #[must_use]
    pub fn new(line: &Line, counted: bool) -> Self {
        Self::from(StoredLine {
            sku: line.sku.clone(),
            quantity: line.quantity,
            counted: Some(counted),
            ..StoredLine::default()
        })
    }

    /// The SKU with which the line was confirmed.
    pub(crate) fn ordered_sku(&self) -> &str {
        self.ordered_as.as_ref().unwrap_or(&self.sku)
    }

    /// The components of a bundle, or else the line itself.
    #[must_use]
    pub fn parts(&self) -> &[Self] {
        if self.components.is_empty() {
            std::slice::from_ref(self)
        } else {
            &self.components
        }
    }

    pub(crate) fn parts_mut(&mut self) -> &mut [Self] {
        if self.components.is_empty() {
            std::slice::from_mut(self)
        } else {
            &mut self.components
        }
    }

    /// Returns how many units of a SKU these lines hold, directly or as components of bundles.
    #[must_use]
    pub fn units(lines: &[Self], sku: &str) -> i64 {
        let parts = lines.iter().flat_map(Self::parts);
        let held = parts.filter(|part| part.counted && part.sku == sku);
        held.map(|part| part.quantity).sum()
    }

    /// The unshipped units of a [part](HeldLine::parts) at each of its locations, followed by its
    /// backordered units under [`BACKORDER`].
    pub fn unshipped(&self) -> impl Iterator<Item = (&str, i64)> {
        let allocations = self.allocations.iter();
        allocations
            .map(|units| (&*units.location, units.quantity - units.fulfilled))
            .chain([(BACKORDER, self.backordered)])
            .filter(|(_, quantity)| *quantity > 0)
    }

    /// Number of shipped units that have not come back.
    pub(crate) fn returnable(&self) -> i64 {
        self.fulfilled - self.returned
    }

    /// Whether a part has one of these SKUs, and waits for a shipment without holding units.
    pub(crate) fn awaits_uncounted(&self, skus: &[String]) -> bool {
        !self.counted && self.fulfilled < self.quantity && skus.contains(&self.sku)
    }

    /// Adds unshipped units at a place of a part, or removes them if the quantity is negative.
    pub(crate) fn allocate(&mut self, place: &str, quantity: i64) {
        let mut allocations = self.allocations.iter_mut();
        match allocations.find(|allocation| allocation.location == place) {
            Some(allocation) => allocation.quantity += quantity,
            None if place == BACKORDER => self.backordered += quantity,
            None => self.allocations.push(Allocation {
                location: place.to_owned(),
                quantity,
                fulfilled: 0,
            }),
        }
        self.allocations.retain(|units| units.quantity > 0);
    }

    /// Derives the backorders of a bundle from those of its components.
    pub(crate) fn count_backordered_bundles(&mut self) {
        let lacking = |part: &Self| {
            let each = part.quantity / self.quantity;
            (part.backordered + each - 1) / each
        };
        self.backordered = self.parts().iter().map(lacking).max().unwrap_or_default();
    }

    /// Whether a stored line is within its bounds, and adds up.
    pub(crate) fn is_valid(&self) -> bool {
        is_sku(&self.sku) && self.quantity <= MAX_QUANTITY && self.adds_up()
    }

    /// Whether the quantities of a stored line agree with each other.
    fn adds_up(&self) -> bool {
        let is_ordered = |low, middle, high| 0 <= low && low <= middle && middle <= high;
        let part_adds_up = |part: &Self| {
            let mut allocations = part.allocations.iter();
            let total = allocations.try_fold(part.backordered, |total: i64, units| {
                is_ordered(units.fulfilled, units.quantity, part.quantity)
                    .then(|| total.checked_add(units.quantity))?
            });
            part.quantity > 0
                && part.quantity % self.quantity == 0
                && part.backordered >= 0
                && total == Some(if part.counted { part.quantity } else { 0 })
        };
        self.quantity > 0
            && is_ordered(self.returned, self.fulfilled, self.quantity)
            && self.parts().iter().all(part_adds_up)
    }
}

/// A line in the database. It omits the usual values, so that a line from the default location is
/// just a SKU and a quantity.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct StoredLine {
    sku: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    ordered_as: Option<String>,
    #[serde(default, skip_serializing_if = "is_zero")]
    epoch: i64,
    quantity: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    counted: Option<bool>,
    #[serde(default, skip_serializing_if = "is_zero")]
    backordered: i64,
    #[serde(default, skip_serializing_if = "is_zero")]
    fulfilled: i64,
    #[serde(default, skip_serializing_if = "is_zero")]
    returned: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    allocations: Option<Vec<Allocation>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    components: Vec<StoredLine>,
}

pub(super) fn is_zero(number: &i64) -> bool {
    *number == 0
}

impl From<&HeldLine> for StoredLine {
    fn from(line: &HeldLine) -> Self {
        let is_elsewhere = |allocation: &Allocation| allocation.location != DEFAULT_LOCATION;
        let is_located = line.backordered > 0 || line.allocations.iter().any(is_elsewhere);
        Self {
            sku: line.sku.clone(),
            ordered_as: line.ordered_as.clone(),
            epoch: line.epoch,
            quantity: line.quantity,
            counted: (!line.counted).then_some(false),
            backordered: line.backordered,
            fulfilled: line.fulfilled,
            returned: line.returned,
            allocations: is_located.then(|| line.allocations.clone()),
            components: line.components.iter().map(Self::from).collect(),
        }
    }
}

impl From<StoredLine> for HeldLine {
    fn from(line: StoredLine) -> Self {
        let counted = line.counted.unwrap_or(true);
        let at_default = || Allocation {
            location: DEFAULT_LOCATION.to_owned(),
            quantity: line.quantity,
            fulfilled: line.fulfilled,
        };
        let has_units = counted && line.components.is_empty();
        let implied = || has_units.then(at_default).into_iter().collect::<Vec<_>>();
        Self {
            allocations: line.allocations.unwrap_or_else(implied),
            sku: line.sku,
            ordered_as: line.ordered_as,
            rename: None,
            epoch: line.epoch,
            quantity: line.quantity,
            counted,
            backordered: line.backordered,
            fulfilled: line.fulfilled,
            returned: line.returned,
            components: line.components.into_iter().map(Self::from).collect(),
        }
    }
}
