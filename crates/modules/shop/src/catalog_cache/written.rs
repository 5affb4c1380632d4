//! Eviction after a write that the change feed cannot deliver.

use stanchion_catalog::Product;
use stanchion_kernel::Uuid;

use super::CatalogCache;

/// The products that a write has changed.
#[derive(Clone, Debug)]
pub struct Written {
    /// Their ids; `None` if they are unknown, so that any cached product may be outdated.
    pub ids: Option<Vec<Uuid>>,
    /// The slug of the written product afterwards, if the write can have changed it.
    pub slug: Option<String>,
}

impl From<Vec<Uuid>> for Written {
    fn from(ids: Vec<Uuid>) -> Self {
        let ids = Some(ids);
        let slug = None;
        Self { ids, slug }
    }
}

/// One product that gets no new slug; `None` for unknown products.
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
            slug: Some(product.fields.slug.clone()),
        }
    }
}

impl CatalogCache {
    /// Removes the written products and their new slug. Any list may depend on them, so all lists become stale.
    pub(super) fn evict(&self, written: &Written) {
        match &written.ids {
            Some(ids) => ids.iter().for_each(|id| self.products.evict(id)),
            None => self.products.forget_all(),
        }
        self.lists.make_stale();
        // Not every caller knows the new slug.
        self.slugs.make_stale();
        if let Some(slug) = &written.slug {
            self.slugs.evict(slug);
        }
    }
}
