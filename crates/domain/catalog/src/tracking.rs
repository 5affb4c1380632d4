//! Keeps an author who may not change the stock from lifting its limit.
//!
//! A cart can take any quantity of an untracked variant, so turning off `track_stock` does as much
//! as a made-up delivery.
//!
//! A write itself shows whether it turns tracking off, so [`Catalog::prepare`] refuses that. But it
//! could also reuse the SKU of a variant that an earlier write has deleted or renamed, or leave a
//! bundle with only untracked components. That depends on other products and on the stock's ledger,
//! so whoever stores the write must look up the [`SkuFacts`] and call
//! [`Write::check_keeps_limits`].

use std::collections::{HashMap, HashSet};

use crate::{Catalog, CatalogError, VariantFields, VariantWrite, Write};

/// What the database knows about the SKUs of [`Write::skus_to_look_up`].
#[derive(Debug, Default)]
pub struct SkuFacts {
    /// The SKUs of variants that do not track their stock.
    pub untracked: HashSet<String>,
    /// The SKUs that have ever had units, also under an earlier variant.
    pub stocked: HashSet<String>,
}

type BySku<'a> = HashMap<&'a str, &'a VariantFields>;

/// What limits the sales of a variant.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Limit {
    OwnStock,
    Components,
    Unlimited,
}

impl Limit {
    fn of(variant: &VariantFields) -> Self {
        if !variant.components.is_empty() {
            Self::Components
        } else if variant.track_stock {
            Self::OwnStock
        } else {
            Self::Unlimited
        }
    }

    /// Whether a variant with this limit loses it by getting the `new` one. The components of a new
    /// bundle could be untracked.
    fn is_lifted_by(self, new: Self) -> bool {
        matches!(
            (self, new),
            (Self::OwnStock, Self::Components | Self::Unlimited)
                | (Self::Components, Self::Unlimited)
        )
    }
}

impl Catalog {
    /// Returns a handle whose [`Catalog::prepare`] refuses to stop tracking an existing variant.
    #[must_use]
    pub fn keeping_tracking(&self) -> Self {
        Self {
            keeps_tracking: true,
            ..self.clone()
        }
    }
}

impl Write {
    /// Checks that no variant stops being tracked, and no SKU by passing to another variant. It
    /// also makes the write subject to [`Write::check_keeps_limits`].
    pub(crate) fn keep_tracking(&mut self) -> Result<(), CatalogError> {
        self.keeps_tracking = true;
        let by_sku = self.previous_variants();
        for variant in &self.variants {
            let limit = Limit::of(&variant.fields);
            if predecessors(variant, &by_sku).any(|before| Limit::of(before).is_lifted_by(limit)) {
                let sku = variant.fields.sku.clone();
                return Err(CatalogError::StopsTracking { sku });
            }
        }
        Ok(())
    }

    /// Lists the SKUs whose facts [`Write::check_keeps_limits`] needs. There are none if the write
    /// cannot fail that check.
    pub fn skus_to_look_up(&self) -> Vec<&str> {
        if self.possibly_unlimited().next().is_none() {
            return Vec::new();
        }
        let by_sku = self.previous_variants();
        let mut skus = Vec::new();
        for variant in self.possibly_unlimited() {
            skus.push(variant.fields.sku.as_str());
            for fields in predecessors(variant, &by_sku).chain([&variant.fields]) {
                skus.extend(fields.components.iter().map(|part| part.sku.as_str()));
            }
        }
        skus
    }

    /// Checks that no bundle loses its last tracked component, and that no SKU that has had units
    /// comes back without a limit. The facts can be from before or after this write, but its stock
    /// must not have moved yet.
    ///
    /// # Errors
    /// [`CatalogError::StopsTracking`].
    pub fn check_keeps_limits(&self, facts: &SkuFacts) -> Result<(), CatalogError> {
        let before = self.previous_variants();
        let written = self.variants.iter().map(|variant| &variant.fields);
        let after: BySku<'_> = written.map(|new| (new.sku.as_str(), new)).collect();
        for variant in self.possibly_unlimited() {
            let sku = &variant.fields.sku;
            let is_reused = !before.contains_key(sku.as_str()) && facts.stocked.contains(sku);
            let was_limited =
                is_reused || predecessors(variant, &before).any(|old| facts.limits(old, &before));
            if was_limited && !facts.limits(&variant.fields, &after) {
                return Err(CatalogError::StopsTracking { sku: sku.clone() });
            }
        }
        Ok(())
    }

    /// Lists the untracked variants and the bundles that get a SKU or other components, if the
    /// author must keep tracking.
    pub(crate) fn possibly_unlimited(&self) -> impl Iterator<Item = &VariantWrite> {
        self.variants.iter().filter(|variant| {
            self.keeps_tracking
                && Limit::of(&variant.fields) != Limit::OwnStock
                && (variant.before.is_none()
                    || variant.former_sku().is_some()
                    || variant.changes_components())
        })
    }

    /// Returns the changed and the removed variants as they were before.
    fn previous_variants(&self) -> BySku<'_> {
        let changed = self
            .variants
            .iter()
            .filter_map(|variant| variant.before.as_ref());
        let removed = self.removed.iter().map(|variant| &variant.fields);
        changed
            .chain(removed)
            .map(|before| (before.sku.as_str(), before))
            .collect()
    }
}

impl SkuFacts {
    /// Whether any stock limits the sales of a variant. `own` has the variants of the same write,
    /// which take precedence over the facts.
    fn limits(&self, variant: &VariantFields, own: &BySku<'_>) -> bool {
        match Limit::of(variant) {
            Limit::OwnStock => true,
            Limit::Unlimited => false,
            Limit::Components => {
                variant
                    .components
                    .iter()
                    .any(|component| match own.get(component.sku.as_str()) {
                        Some(fields) => fields.track_stock,
                        None => !self.untracked.contains(&component.sku),
                    })
            }
        }
    }
}

/// Lists the previous state of a variant, and that of the variant that had its SKU.
fn predecessors<'a>(
    variant: &'a VariantWrite,
    previous: &BySku<'a>,
) -> impl Iterator<Item = &'a VariantFields> + use<'a> {
    let previous_owner = previous.get(variant.fields.sku.as_str()).copied();
    variant.before.iter().chain(previous_owner)
}
