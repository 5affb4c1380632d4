//! Eviction after a write that the change feed cannot deliver.

use std::collections::HashSet;

use stanchion_catalog::Product;
use stanchion_kernel::Uuid;

use super::{CatalogCache, ListKey};

/// The products that a write has changed.
#[derive(Clone, Debug)]
pub struct Written {
    /// Their ids; `None` if they are unknown, so that any cached product may be outdated.
    pub ids: Option<Vec<Uuid>>,
    /// Their slug afterwards, if the write can have added them to its group.
    pub slug: Option<String>,
}

impl From<Vec<Uuid>> for Written {
    fn from(ids: Vec<Uuid>) -> Self {
        let ids = Some(ids);
        let slug = None;
        Self { ids, slug }
    }
}

/// One product that stays in its group or leaves it; `None` for unknown products.
impl From<Option<Uuid>> for Written {
    fn from(id: Option<Uuid>) -> Self {
        let ids = id.map(|id| vec![id]);
        let slug = None;
        Self { ids, slug }
    }
}

impl From<&Product> for Written {
    fn from(product: &Product) -> Self {
        Self {
            ids: Some(vec![product.id]),
            slug: product.slug.clone(),
        }
    }
}

impl CatalogCache {
    /// Removes the written products with their old and new groups. Any list may depend on them, so all lists become stale.
    pub(super) fn evict(&self, written: &Written) {
        match &written.ids {
            Some(ids) => ids.iter().for_each(|id| self.products.evict(id)),
            None => self.products.forget_all(),
        }
        self.lists.make_stale();
        // The write can have changed stock, too, and not every caller knows the new slug.
        self.groups.make_stale();
        let ids: HashSet<Uuid> = written.ids.iter().flatten().copied().collect();
        self.groups.evict_where(|key, group| {
            matches!(key, ListKey::Group { slug, .. } if Some(slug) == written.slug.as_ref())
                || ids_in(&group.json).any(|id| ids.contains(&id))
        });
    }
}

/// Finds the ids in a document, so that a write need not read the old slug of its product. Other ids, such as those of images, match no
/// product.
fn ids_in(json: &[u8]) -> impl Iterator<Item = Uuid> {
    let values = str::from_utf8(json).unwrap_or_default().split(r#""id":""#);
    values.filter_map(|rest| rest.get(..36)?.parse().ok())
}
