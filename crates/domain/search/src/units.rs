//! The order by stock. The index has no quantities, because every sale would change them, so the
//! query brings them along.

use std::sync::Arc;

use foldhash::HashMap;

use crate::schema::{ALWAYS_AVAILABLE, hash};
use crate::snapshot::{Doc, Docs, Snapshot};

/// Stock quantities by SKU, for sorting by stock. Cheap to clone.
///
/// Collect it from pairs of a SKU and its quantity, with `None` for a SKU that has no stock of its
/// own, such as a bundle. A SKU that is not listed has 0.
#[derive(Clone, Debug, Default)]
pub struct Units(Arc<HashMap<u64, Option<i64>>>);

impl FromIterator<(String, Option<i64>)> for Units {
    fn from_iter<I: IntoIterator<Item = (String, Option<i64>)>>(skus: I) -> Self {
        let hashed = skus.into_iter().map(|(sku, units)| (hash(&sku), units));
        Self(Arc::new(hashed.collect()))
    }
}

impl Units {
    /// Adds up all variants of each product that has one in `docs`. The sum is `None` if none of
    /// its variants is counted.
    pub(crate) fn by_product(&self, index: &Snapshot, docs: &Docs) -> HashMap<u128, Option<i64>> {
        let mut sums = HashMap::default();
        for doc in index.docs(docs) {
            sums.entry(doc.row.id).or_insert_with(|| {
                doc.variants()
                    .filter_map(|variant| self.of(variant))
                    .reduce(i64::saturating_add)
            });
        }
        sums
    }

    fn of(&self, variant: Doc<'_>) -> Option<i64> {
        match variant.row.sku {
            ALWAYS_AVAILABLE => None,
            sku => self.0.get(&sku).copied().unwrap_or(Some(0)),
        }
    }
}
