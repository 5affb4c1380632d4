//! Keeps an author who may not change the stock from lifting its limit.
//!
//! A cart can take any quantity of an untracked variant, so turning off `track_stock` does as much as a made-up delivery.

use std::collections::HashMap;

use crate::{Catalog, CatalogError, VariantFields, Write};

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

    /// Whether a variant with this limit loses it by getting the `new` one. The components of a new bundle could be untracked.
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
    /// Checks that no variant stops being tracked, and no SKU by passing to another variant.
    pub(crate) fn check_keeps_tracking(&self) -> Result<(), CatalogError> {
        let changed = self
            .variants
            .iter()
            .filter_map(|variant| variant.before.as_ref());
        let removed = self.removed.iter().map(|variant| &variant.fields);
        let by_sku: HashMap<&str, &VariantFields> = changed
            .chain(removed)
            .map(|before| (before.sku.as_str(), before))
            .collect();
        for variant in &self.variants {
            let sku = &variant.fields.sku;
            let limit = Limit::of(&variant.fields);
            let mut predecessors = variant
                .before
                .iter()
                .chain(by_sku.get(sku.as_str()).copied());
            if predecessors.any(|before| Limit::of(before).is_lifted_by(limit)) {
                return Err(CatalogError::StopsTracking { sku: sku.clone() });
            }
        }
        Ok(())
    }
}
