//! The availability of bundles in the index.
//!
//! The feed announces that the tent is sold out, but not that the camping kit is, because a sale
//! would have to lock all kits of a tent to find that out. So the indexer remembers the bundles of
//! each component, and reads their components again when one of them changes.

use std::collections::{BTreeSet, HashMap};

use stanchion_catalog::CatalogError;
use stanchion_shop::{Availability, Shop, Supply};

/// Number of bundles that are read at once.
const PAGE: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Bundles {
    /// The bundles that contain each SKU, or that have contained it since the index was opened.
    by_component: HashMap<String, BTreeSet<String>>,
    /// The bundles whose availability has to be read.
    outdated: BTreeSet<String>,
}

impl Bundles {
    /// Notes that a SKU is a new or changed bundle.
    pub(super) fn bundle_changed(&mut self, sku: String) {
        self.outdated.insert(sku);
    }

    /// Notes that the stock or the variant of a SKU has changed, which may be a component.
    pub(super) fn sku_changed(&mut self, sku: &str) {
        self.outdated
            .extend(self.by_component.get(sku).into_iter().flatten().cloned());
    }

    /// Reads the availability of the outdated bundles. After an error they stay outdated.
    pub(super) async fn refresh(
        &mut self,
        shop: &Shop,
    ) -> Result<Vec<(String, Availability)>, CatalogError> {
        let mut levels = Vec::new();
        for skus in self
            .outdated
            .iter()
            .cloned()
            .collect::<Vec<_>>()
            .chunks(PAGE)
        {
            let supply = Supply::read(shop.catalog(), shop.stock(), skus.to_vec()).await?;
            for sku in skus {
                for (component, _) in supply.components(sku) {
                    self.by_component
                        .entry(component.sku.clone())
                        .or_default()
                        .insert(sku.clone());
                }
                levels.push((sku.clone(), supply.announced(sku, true)));
            }
        }
        self.outdated.clear();
        Ok(levels)
    }
}
