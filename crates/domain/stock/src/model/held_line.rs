use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{DEFAULT_LOCATION, Line};

/// A line of a reservation, or a component of such a line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(from = "StoredLine")]
pub struct HeldLine {
    /// The SKU.
    pub sku: String,
    /// Number of reserved units. For a component, this is the total for all bundles in its line.
    pub quantity: i64,
    /// Whether the line holds units. This is `false` if the SKU's stock was not tracked when the line was added or last increased. A bundle
    /// holds units if one of its components does.
    pub counted: bool,
    /// Number of units that were not in stock when they were reserved. They are part of the allocation at `default`. For a bundle, it
    /// is the number of bundles that lack a component.
    pub backordered: i64,
    /// The locations of the units; empty for an uncounted line and for a bundle.
    pub allocations: Vec<Allocation>,
    /// The contents of a bundle when the line was added or last increased, sorted by SKU.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(no_recursion)]
    pub components: Vec<HeldLine>,
    /// Number of sold units, if the reservation is committed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub committed: Option<i64>,
}

/// The units of a line at one location.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Allocation {
    /// Code of the location.
    #[schema(example = "default")]
    pub location: String,
    /// Number of reserved units.
    pub quantity: i64,
    /// Number of sold units, if the reservation is committed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub committed: Option<i64>,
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

    /// Returns the number of units of a SKU that lines hold, alone or in bundles.
    #[must_use]
    pub fn units(lines: &[Self], sku: &str) -> i64 {
        let parts = lines.iter().flat_map(Self::parts);
        let held = parts.filter(|part| part.counted && part.sku == sku);
        held.map(|part| part.quantity).sum()
    }

    /// Whether the quantities of a stored line agree with each other.
    pub(crate) fn adds_up(&self) -> bool {
        self.parts().iter().all(|part| {
            let quantities = || {
                part.allocations
                    .iter()
                    .map(|allocation| allocation.quantity)
            };
            let at_default = part
                .allocations
                .iter()
                .find(|allocation| allocation.location == DEFAULT_LOCATION);
            part.quantity > 0
                && part.quantity % self.quantity == 0
                && quantities().all(|quantity| (1..=part.quantity).contains(&quantity))
                && quantities().try_fold(0, i64::checked_add)
                    == Some(if part.counted { part.quantity } else { 0 })
                && (0..=at_default.map_or(0, |allocation| allocation.quantity))
                    .contains(&part.backordered)
        })
    }
}

/// A line in the database. It omits the usual values, so that a line from the default location is just a SKU and a quantity.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct StoredLine {
    sku: String,
    quantity: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    counted: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    backordered: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    allocations: Option<Vec<Allocation>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    components: Vec<StoredLine>,
    #[serde(skip_serializing_if = "Option::is_none")]
    committed: Option<i64>,
}

impl From<&HeldLine> for StoredLine {
    fn from(line: &HeldLine) -> Self {
        let is_elsewhere = |allocation: &Allocation| allocation.location != DEFAULT_LOCATION;
        let is_located = line.allocations.iter().any(is_elsewhere);
        Self {
            sku: line.sku.clone(),
            quantity: line.quantity,
            counted: (!line.counted).then_some(false),
            backordered: (line.backordered > 0).then_some(line.backordered),
            allocations: is_located.then(|| line.allocations.clone()),
            components: line.components.iter().map(Self::from).collect(),
            committed: line.committed,
        }
    }
}

impl From<StoredLine> for HeldLine {
    fn from(line: StoredLine) -> Self {
        let counted = line.counted.unwrap_or(true);
        let at_default = || Allocation {
            location: DEFAULT_LOCATION.to_owned(),
            quantity: line.quantity,
            committed: line.committed,
        };
        let has_units = counted && line.components.is_empty();
        let implied = || has_units.then(at_default).into_iter().collect::<Vec<_>>();
        Self {
            allocations: line.allocations.unwrap_or_else(implied),
            sku: line.sku,
            quantity: line.quantity,
            counted,
            backordered: line.backordered.unwrap_or_default(),
            components: line.components.into_iter().map(Self::from).collect(),
            committed: line.committed,
        }
    }
}
