//! The stock as shoppers see it.

use std::collections::{BTreeSet, HashMap};

use serde::{Deserialize, Serialize};
use stanchion_catalog::{Catalog, CatalogError, FoundVariant, Status, VariantFields};
use stanchion_kernel::Timestamp;
use stanchion_stock::{Level, Line, Location, Stock, StockRow};
use utoipa::ToSchema;

/// Stock level of a SKU as shoppers see it, without counts. The safety stock does not count as
/// available. The values are ordered from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Availability {
    /// No unit is available, or the variant is a bundle with an archived component.
    SoldOut,
    /// No unit is available, but the variant can be ordered for later delivery.
    Backorder,
    /// At least one unit is available, but no more than `low_stock`.
    Low,
    /// More units are available than the threshold `low_stock`, or the variant does not track its
    /// stock.
    InStock,
}

impl From<Level> for Availability {
    fn from(level: Level) -> Self {
        match level {
            Level::Enough => Self::InStock,
            Level::Low => Self::Low,
            Level::Backorder => Self::Backorder,
            // The row of a bundle has no units. `Supply` looks at its components.
            Level::SoldOut | Level::Bundle => Self::SoldOut,
        }
    }
}

impl Availability {
    /// Returns the availability of a tracked SKU that is not a bundle. Without a row, it has never
    /// received stock and is sold out.
    pub fn of(row: Option<&StockRow>) -> Self {
        row.map_or(Level::SoldOut, StockRow::level).into()
    }
}

/// The stock rows of some SKUs, and the rows and statuses of their components.
#[derive(Debug, Default)]
pub struct Supply {
    rows: HashMap<String, StockRow>,
    /// The status and `track_stock` of each component.
    components: HashMap<String, (Status, bool)>,
}

impl Supply {
    /// Reads it with one statement, and with two more if there are bundles.
    pub async fn read(
        catalog: &Catalog,
        stock: &Stock,
        skus: Vec<String>,
    ) -> Result<Self, CatalogError> {
        let rows = stock.rows(skus).await?;
        Self::with_components(catalog, stock, rows).await
    }

    /// Reads the components of the bundles among these rows, if there are any.
    pub async fn with_components(
        catalog: &Catalog,
        stock: &Stock,
        mut rows: Vec<StockRow>,
    ) -> Result<Self, CatalogError> {
        let skus = rows
            .iter()
            .flat_map(|row| &row.components)
            .map(|component| component.sku.clone());
        let unique_skus: BTreeSet<_> = skus.collect();
        let skus: Vec<_> = unique_skus.into_iter().collect();
        let mut components = HashMap::new();
        // A page of bundles can have thousands of components, and a variant can be large.
        for skus in skus.chunks(200) {
            rows.extend(stock.rows(skus.to_vec()).await?);
            let skus: Vec<_> = skus.iter().map(String::as_str).collect();
            let variants = catalog.variants_by_sku(&skus, false).await?;
            for found in variants.into_iter().flatten() {
                let status = found.status();
                let fields = found.variant.fields;
                components.insert(fields.sku, (status, fields.track_stock));
            }
        }
        let rows = rows.into_iter().map(|row| (row.sku.clone(), row)).collect();
        Ok(Self { rows, components })
    }

    /// Returns the stock of a SKU; `None` if it has never had any.
    pub fn row(&self, sku: &str) -> Option<&StockRow> {
        self.rows.get(sku)
    }

    /// The components of a bundle with their statuses; none for another SKU.
    pub fn components(&self, sku: &str) -> impl Iterator<Item = (&Line, Option<Status>)> {
        let components = self.row(sku).into_iter().flat_map(|row| &row.components);
        components.map(|component| {
            (
                component,
                self.components
                    .get(&component.sku)
                    .map(|(status, _)| *status),
            )
        })
    }

    /// Returns whether one unit of a variant can be ordered now.
    pub fn exact(&self, variant: &VariantFields) -> Availability {
        self.for_quantity(variant, 1, None)
    }

    /// Returns whether a new cart could reserve this quantity of a variant. It must be at most
    /// [`MAX_QUANTITY`](stanchion_stock::MAX_QUANTITY).
    pub fn can_order(
        &self,
        found: &FoundVariant,
        quantity: i64,
        location: Option<&Location>,
    ) -> bool {
        found.status() == Status::Active
            && self.for_quantity(&found.variant.fields, quantity, location) != Availability::SoldOut
    }

    /// Returns the level for a cart with this quantity. A cart that is restricted to a `location`
    /// cannot backorder.
    pub fn for_quantity(
        &self,
        variant: &VariantFields,
        quantity: i64,
        location: Option<&Location>,
    ) -> Availability {
        if location.is_some_and(|location| !location.sellable) {
            return Availability::SoldOut;
        }
        self.level(&variant.sku, variant.track_stock, quantity, location)
    }

    /// Returns the worst level of the rows that this quantity draws on.
    fn level(
        &self,
        sku: &str,
        track_stock: bool,
        quantity: i64,
        location: Option<&Location>,
    ) -> Availability {
        if self.has_archived_component(sku) {
            return Availability::SoldOut;
        }
        let levels = self.counted_parts(sku, track_stock).map(|(row, each)| {
            let Some(row) = row else {
                return Availability::SoldOut;
            };
            let (in_stock, backorderable) = match location {
                Some(location) => (row.offerable_at(&location.code), 0),
                None => (row.offerable_from_stock(), row.backorderable()),
            };
            let wanted = each * quantity;
            if wanted > in_stock + backorderable {
                Availability::SoldOut
            } else if wanted > in_stock {
                Availability::Backorder
            } else if in_stock <= row.low_stock {
                Availability::Low
            } else {
                Availability::InStock
            }
        });
        levels.min().unwrap_or(Availability::InStock)
    }

    /// Returns the largest quantity that a new cart could hold; `None` if there is no limit.
    pub fn offerable(&self, found: &FoundVariant) -> Option<i64> {
        let variant = &found.variant.fields;
        if found.status() != Status::Active || self.has_archived_component(&variant.sku) {
            return Some(0);
        }
        self.counted_parts(&variant.sku, variant.track_stock)
            .map(|(row, each)| row.map_or(0, StockRow::offerable) / each.max(1))
            .min()
    }

    /// Returns when a variant on backorder should be in stock again. A bundle waits for the last of
    /// its missing components, so it has no date unless each of them has one after `now`.
    pub fn restock_expected_at(
        &self,
        variant: &VariantFields,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let mut latest = None;
        for (row, each) in self.counted_parts(&variant.sku, variant.track_stock) {
            let row = row?;
            if row.offerable_from_stock() < each {
                let expected = row.restock_expected_at.filter(|at| *at > now)?;
                latest = latest.max(Some(expected));
            }
        }
        latest
    }

    /// Like [`Supply::exact`], for a caller that has only these fields. The feed announces each
    /// change of it, so the cache and the search index can keep it.
    pub fn announced(&self, sku: &str, track_stock: bool) -> Availability {
        self.level(sku, track_stock, 1, None)
    }

    /// Returns the number of complete bundles that the available units make up: 0 if a component is
    /// archived, and otherwise `None` if no component is counted.
    pub fn available_bundles(&self, sku: &str) -> Option<i64> {
        if self.has_archived_component(sku) {
            return Some(0);
        }
        let bundles = |component: &Line| {
            self.row(&component.sku)
                .map_or(0, StockRow::available)
                .max(0)
                / component.quantity.max(1)
        };
        self.counted_components(sku).map(bundles).min()
    }

    /// Lists the rows that one unit of a variant draws on, each with its quantity: the variant's
    /// own row, or those of its components.
    fn counted_parts(
        &self,
        sku: &str,
        track_stock: bool,
    ) -> impl Iterator<Item = (Option<&StockRow>, i64)> {
        let has_own_units = track_stock && self.components(sku).next().is_none();
        self.counted_components(sku)
            .map(|component| (self.row(&component.sku), component.quantity))
            .chain(has_own_units.then(|| (self.row(sku), 1)))
    }

    fn has_archived_component(&self, sku: &str) -> bool {
        self.components(sku)
            .any(|(_, status)| status == Some(Status::Archived))
    }

    fn counted_components(&self, sku: &str) -> impl Iterator<Item = &Line> {
        let is_counted = |component: &&Line| {
            self.components
                .get(&component.sku)
                .is_none_or(|(_, is_tracked)| *is_tracked)
        };
        self.components(sku)
            .map(|(component, _)| component)
            .filter(is_counted)
    }
}
