//! How this server's own writes reach its cache.

use stanchion_catalog::{CatalogError, Product};
use stanchion_guard::Switch;
use stanchion_kernel::Uuid;
use stanchion_shop::ShopError;
use stanchion_shop::extract::ProductRef;
use stanchion_store::Backend;
use tokio::sync::watch;

use super::{CatalogCache, PageKey};

/// The products that a write has changed.
#[derive(Clone, Debug, Default)]
pub struct Written {
    /// Their ids; `None` if they are unknown, so that any cached product may be outdated.
    pub ids: Option<Vec<Uuid>>,
    /// The slug of the written product afterwards, if the write can have changed it.
    pub slug: Option<String>,
    /// Whether `ids` and `slug` name everything that has changed, apart from lists. That is not so
    /// if a bundle's availability can change.
    pub is_complete: bool,
    /// Whether a market has changed.
    pub has_market: bool,
    /// Whether a locale has changed.
    pub has_locale: bool,
}

impl From<Vec<Uuid>> for Written {
    fn from(ids: Vec<Uuid>) -> Self {
        let ids = Some(ids);
        Self {
            ids,
            ..Self::default()
        }
    }
}

/// One product that gets no new slug; `None` for unknown products.
impl From<Option<Uuid>> for Written {
    fn from(id: Option<Uuid>) -> Self {
        let ids = id.map(|id| vec![id]);
        Self {
            ids,
            ..Self::default()
        }
    }
}

impl From<&Product> for Written {
    fn from(product: &Product) -> Self {
        Self {
            ids: Some(vec![product.id]),
            slug: Some(product.fields.slug.clone()),
            ..Self::default()
        }
    }
}

impl CatalogCache {
    /// Runs a write to the catalog unless the switch `read-only` is enabled. Once it has returned,
    /// each read of this process contains it. `written` names the changed products, which are
    /// evicted if the feed cannot be read.
    pub async fn write<T, W: Into<Written>>(
        &self,
        write: impl Future<Output = Result<T, ShopError>>,
        written: impl FnOnce(&T) -> W,
    ) -> Result<T, ShopError> {
        self.guard.require_default(&Switch::ReadOnly)?;
        let result = write.await;
        match &result {
            Ok(value) => self.apply_write(written(value)).await,
            Err(error) if error.depends_on_state() => self.catch_up().await,
            Err(_) => {}
        }
        result
    }

    /// Checks that a product exists and can be changed, before the work for a change begins.
    pub async fn require_writable(&self, id: Uuid) -> Result<(), ShopError> {
        self.guard.require_default(&Switch::ReadOnly)?;
        if self.catalog.product(id).await?.is_none() {
            self.catch_up().await;
            return Err(CatalogError::NotFound.into());
        }
        Ok(())
    }

    /// Like [`ProductRef::resolve`], for a write. If there is no such product, the cache catches
    /// up, so that the next read does not find it either.
    pub async fn resolve_for_write(&self, product: &ProductRef) -> Result<Uuid, ShopError> {
        let resolved = product.resolve(&self.catalog).await;
        if resolved.as_ref().is_err_and(ShopError::depends_on_state) {
            self.catch_up().await;
        }
        resolved
    }

    /// Makes later reads contain a write. Call it after each commit, before the write is
    /// acknowledged.
    ///
    /// It reads the change feed. On PostgreSQL, that happens in the background if `written`
    /// [is complete](Written::is_complete).
    ///
    /// If the feed cannot be read, an outage may be beginning, so it evicts only the `written`
    /// products. Lists and other slugs stay as stale copies.
    pub async fn apply_write(&self, written: impl Into<Written>) {
        let written = written.into();
        if written.is_complete && matches!(self.store.backend(), Backend::Postgres(_)) {
            self.apply_in_background(written);
        } else {
            self.catch_up_or_evict(&written).await;
        }
    }

    /// Makes the readers of the written products wait instead of the writer. The timeout of the
    /// feed's read bounds that wait.
    fn apply_in_background(&self, written: Written) {
        let (applying, write) = watch::channel(());
        for id in written.ids.iter().flatten() {
            self.pending_products.insert(*id, &write);
        }
        if let Some(slug) = &written.slug {
            self.pending_slugs.insert(slug.clone(), &write);
        }
        // Every write concerns all lists, so their readers would hardly ever stop waiting.
        self.lists.outdate();
        let cache = self.clone();
        tokio::spawn(async move {
            cache.catch_up_or_evict(&written).await;
            for id in written.ids.iter().flatten() {
                cache.pending_products.remove(id, &write);
            }
            if let Some(slug) = &written.slug {
                cache.pending_slugs.remove(slug, &write);
            }
            drop(applying);
        });
    }

    async fn catch_up_or_evict(&self, written: &Written) {
        if self.invalidator.catch_up().await.is_err() {
            self.evict(written);
        }
    }

    /// Removes the written products and their new slug. Any list may depend on them, so all lists
    /// become stale.
    pub(super) fn evict(&self, written: &Written) {
        match &written.ids {
            Some(ids) => ids
                .iter()
                .for_each(|id| self.products.evict(&PageKey::Shop(*id))),
            None => self.products.forget_all(),
        }
        self.lists.make_stale();
        if written.has_market {
            self.reload_table(&self.markets);
        }
        if written.has_locale {
            self.reload_table(&self.locales);
        }
        // Not every caller knows the new slug.
        self.slugs.make_stale();
        if let Some(slug) = &written.slug {
            self.slugs.evict(slug);
        }
    }
}
