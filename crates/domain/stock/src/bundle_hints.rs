//! The components that bundles had when this process last saw them.
//!
//! A sale locks all its rows with one statement, in the order of their SKUs. But only the row of a
//! kit says that the tent and the stove must be locked too. So the first sale of a kit takes two
//! attempts, and later ones lock the remembered components right away. The decision reads the real
//! components under the lock, so a wrong hint costs another attempt, and never a wrong sale.

use std::collections::HashMap;
use std::sync::{PoisonError, RwLock};

use crate::command::{Action, Step};
use crate::model::{HeldLine, MAX_CART_SKUS, StockRow};

/// Largest number of remembered bundles. All are forgotten when it is reached.
const MAX_HINTS: usize = 10_000;

#[derive(Debug, Default)]
pub(crate) struct BundleHints(RwLock<HashMap<String, Vec<String>>>);

impl BundleHints {
    /// Returns the probable components of the bundles in a cart; none if they exceed what a cart
    /// may lock.
    pub(crate) fn components(&self, action: &Action) -> Vec<String> {
        let (Action::Reserve { lines, .. }
        | Action::Update {
            step: Step::Amend {
                lines: Some(lines), ..
            },
            ..
        }) = action
        else {
            return Vec::new();
        };
        let hints = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let mut skus: Vec<_> = lines
            .skus()
            .filter_map(|sku| hints.get(sku))
            .flatten()
            .collect();
        skus.sort_unstable();
        skus.dedup();
        if skus.len() > MAX_CART_SKUS {
            return Vec::new();
        }
        skus.into_iter().cloned().collect()
    }

    /// Remembers the components of bundles, and returns them.
    pub(crate) fn learn(&self, bundles: Vec<StockRow>) -> Vec<String> {
        let mut hints = self.0.write().unwrap_or_else(PoisonError::into_inner);
        if hints.len() + bundles.len() > MAX_HINTS {
            hints.clear();
        }
        let mut all = Vec::new();
        for bundle in bundles {
            let skus: Vec<_> = bundle
                .components
                .into_iter()
                .map(|component| component.sku)
                .collect();
            all.extend(skus.iter().cloned());
            hints.insert(bundle.sku, skus);
        }
        all
    }

    /// Forgets the hints for lines that turned out to have other components, which later sales
    /// would lock in vain.
    pub(crate) fn verify(&self, lines: &[HeldLine]) {
        let mut hints = self.0.write().unwrap_or_else(PoisonError::into_inner);
        for line in lines {
            let actual = line.components.iter().map(|component| &component.sku);
            if hints.get(&line.sku).is_some_and(|hint| !actual.eq(hint)) {
                hints.remove(&line.sku);
            }
        }
    }
}
