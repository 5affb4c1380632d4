//! Writes of products, and the rules that all writes to the catalog share.

mod categories;
mod changes;
mod creations;
mod deletions;
mod groups;
pub(crate) mod import;
pub(crate) mod save;
pub(crate) mod shop_files;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use serde::Deserialize;
use stanchion_cache::Redis;
use stanchion_catalog::backend::{UNTRACKED_POSTGRES, UNTRACKED_SQLITE};
use stanchion_catalog::{
    Catalog, CatalogError, Edit, NewProduct, Precondition, Product, Status, View,
};
use stanchion_guard::Switch;
use stanchion_jobs::Jobs;
use stanchion_kernel::{Entropy, Uuid};
use stanchion_stock::{Stock, StockConfig, UncountedSkus};
use stanchion_store::idempotency::{IdempotencyKey, StoredResponse};
use stanchion_store::{StoreError, Tx};
use stanchion_web::Host;
use stanchion_web::guard::SwitchedOff;
use stanchion_web::idempotency::{KeyedResponse, run_once};

use crate::catalog_cache::{CatalogCache, Written};
use crate::error::ShopError;
use crate::settings::ShopSettings;
use crate::status_cache::StatusCache;
use creations::{Creation, Creations, Respond};
pub use deletions::WriteOff;

/// Largest number of attempts at a transaction.
pub(crate) const ATTEMPTS: u32 = 5;

/// The products of a process, with their cache and their stock. Cheap to clone.
///
/// Every write fails with [`ShopError::SwitchedOff`] while the switch `read-only` is enabled. It is applied to the cache before it
/// returns, so that the next read of this process contains it.
#[derive(Clone, Debug)]
pub struct Products(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    host: Host,
    catalog: Catalog,
    creations: Creations,
    cache: CatalogCache,
    stock: Stock,
    statuses: StatusCache,
    jobs: Jobs,
    max_images: usize,
}

impl Products {
    /// Opens the catalog and the stock. All reads use the database until [`CatalogCache::follow`] runs.
    ///
    /// # Errors
    /// If an address in `cache.redis_urls` or `media.public_url` is invalid.
    pub fn new(host: &Host, settings: &ShopSettings) -> anyhow::Result<Self> {
        let store = &host.store;
        let base_url = settings.media.base_url()?;
        let catalog = Catalog::new(store, host.ids.clone()).with_public_url(base_url);
        // Cached values contain the URL.
        let format = format!("{}{base_url}", settings.format);
        let redis = settings.cache.redis_config(&format).map(Redis::new);
        let redis = redis.transpose().context("cannot use `cache.redis_urls`")?;
        // A seeded generator avoids system calls. Its numbers are not secret.
        let entropy = Entropy::seeded(u64::from_le_bytes(host.entropy.bytes()));
        let stock = StockConfig {
            keep_outcomes: Duration::from_secs(host.http.idempotency_keep_seconds),
            uncounted: Some(UncountedSkus {
                sqlite: UNTRACKED_SQLITE,
                postgres: UNTRACKED_POSTGRES,
            }),
            ..settings.stock.config()
        };
        Ok(Self(Arc::new(Inner {
            creations: Creations::new(host, &catalog),
            cache: CatalogCache::new(
                host,
                catalog.clone(),
                &entropy,
                &settings.cache,
                redis.as_ref(),
            ),
            stock: Stock::new(
                store,
                host.ids.clone(),
                store.clock().clone(),
                host.entropy.clone(),
                stock,
            ),
            statuses: StatusCache::new(host.clock.clone()),
            jobs: Jobs::new(stanchion_jobs::open(store), host.ids.clone()),
            max_images: settings.media.max_per_product,
            host: host.clone(),
            catalog,
        })))
    }

    /// Returns the catalog, for reads that bypass the cache. A write to it skips the rules of this type.
    pub fn catalog(&self) -> &Catalog {
        &self.0.catalog
    }

    /// Returns the cache of products and lists.
    pub fn cache(&self) -> &CatalogCache {
        &self.0.cache
    }

    /// Returns the stock, for reads. [`Sales`](crate::Sales) changes it.
    pub fn stock(&self) -> &Stock {
        &self.0.stock
    }

    /// Creates a product. Concurrent calls share a transaction, except for bundles.
    ///
    /// # Errors
    /// [`CatalogError::SkuTaken`], [`CatalogError::Invalid`] for an unknown component, errors of the stock and of the database.
    pub async fn create(&self, new: NewProduct) -> Result<Product, ShopError> {
        let create = async {
            if !new.components.is_empty() {
                let mut tx = self.begin().await?;
                let product = self.create_in(&mut tx, new).await?;
                tx.commit().await?;
                return Ok(product);
            }
            let creation = Creation {
                new: new.clone(),
                once: None,
            };
            match self.0.creations.create(creation).await? {
                Some((product, _)) => Ok(product),
                None => Ok(self.0.catalog.create(None, new).await?),
            }
        };
        self.write(create, |product| Written::from(product)).await
    }

    /// Creates a product once for each idempotency key. The result of `respond`, whose body is the product, is stored for retries.
    ///
    /// # Errors
    /// Those of [`Products::create`] and of `respond`, and [`ShopError::Once`].
    pub async fn create_once(
        &self,
        new: NewProduct,
        key: &IdempotencyKey,
        respond: impl Fn(&Product) -> Result<StoredResponse, ShopError> + Send + Sync + 'static,
    ) -> Result<KeyedResponse, ShopError> {
        #[derive(Deserialize)]
        struct Created {
            id: Uuid,
            slug: Option<String>,
        }
        let respond: Respond = Arc::new(respond);
        let create = async {
            let creation = Creation {
                new: new.clone(),
                once: Some((key.clone(), Arc::clone(&respond))),
            };
            if new.components.is_empty()
                && let Some((_, Some(response))) = self.0.creations.create(creation).await?
            {
                return Ok(KeyedResponse::First(response));
            }
            let alone = async |tx: &mut Tx| respond(&self.create_in(tx, new).await?);
            run_once(&self.0.host, key, alone).await
        };
        // A retry acknowledges the write too, and another server may have made it.
        let written = |(KeyedResponse::First(response) | KeyedResponse::Repeated(response)): &KeyedResponse| {
            let created = serde_json::from_slice::<Created>(&response.body);
            let (ids, slug) = created.map_or((None, None), |product| {
                (Some(vec![product.id]), product.slug)
            });
            Written { ids, slug }
        };
        self.write(create, written).await
    }

    /// Changes a product. If its SKU changes, its stock moves to the new SKU in the same transaction, and its bundles get that SKU.
    ///
    /// # Errors
    /// [`Reserved`](stanchion_stock::StockError::Reserved) if the SKU would change while carts hold units;
    /// [`ShopError::WriteOffForbidden`]; errors of
    /// [`Catalog::update`](stanchion_catalog::backend::CatalogStore::update) and of the stock.
    pub async fn update(
        &self,
        id: Uuid,
        precondition: &Precondition,
        edit: Edit,
        write_off: WriteOff,
    ) -> Result<Product, ShopError> {
        let update = async {
            // On SQLite, an update without a shared transaction is faster, because it shares its commit with other writes.
            if !changes::reaches_stock(&edit, None) {
                return Ok((
                    self.0.catalog.update(None, id, precondition, edit).await?,
                    Vec::new(),
                ));
            }
            let changed = self
                .change_product(id, precondition, Some(edit), write_off)
                .await?;
            Ok((
                changed.product.ok_or(CatalogError::NotFound)?,
                changed.bundles,
            ))
        };
        let written = |(product, bundles): &(Product, Vec<Uuid>)| Written {
            ids: Some([&[product.id], &bundles[..]].concat()),
            ..Written::from(product)
        };
        Ok(self.write(update, written).await?.0)
    }

    /// Deletes a product and writes off its stock in the same transaction.
    ///
    /// # Errors
    /// [`Reserved`](stanchion_stock::StockError::Reserved) while carts hold units; [`ShopError::Unshipped`] and
    /// [`ShopError::WriteOffForbidden`]; errors of
    /// [`Catalog::delete`](stanchion_catalog::backend::CatalogStore::delete) and of the stock.
    pub async fn delete(
        &self,
        id: Uuid,
        precondition: &Precondition,
        write_off: WriteOff,
    ) -> Result<(), ShopError> {
        let delete = async {
            // The backend also returns an unreadable product, which must be deletable.
            let found = self.0.catalog.backend().products(&[id]).await?;
            self.check_shipped(&found).await?;
            self.change_product(id, precondition, None, write_off).await
        };
        self.write(delete, |_| Some(id)).await.map(drop)
    }

    /// Sets the shop's currency.
    ///
    /// # Errors
    /// Those of [`Catalog::set_currency`].
    pub async fn set_currency(&self, code: &str) -> Result<(), ShopError> {
        self.check_writable()?;
        Ok(self.0.catalog.set_currency(code).await?)
    }

    /// Counts a view. It changes neither the version of the product nor the cache. With `read-only` the view is dropped, because a
    /// storefront could do nothing about an error.
    pub async fn count_view(&self, view: View) -> Result<(), ShopError> {
        if self.check_writable().is_err() {
            return Ok(());
        }
        Ok(self.0.catalog.count_view(view).await?)
    }

    pub(crate) fn host(&self) -> &Host {
        &self.0.host
    }

    pub(crate) fn jobs(&self) -> &Jobs {
        &self.0.jobs
    }

    pub(crate) fn max_images(&self) -> usize {
        self.0.max_images
    }

    /// Checks the switch `read-only`, for a caller that writes to the catalog or the stock directly.
    ///
    /// # Errors
    /// If it is enabled.
    pub fn check_writable(&self) -> Result<(), SwitchedOff> {
        self.0.host.guard.require_default(&Switch::ReadOnly)
    }

    /// Checks that a product exists and can be changed, before the work for a change begins.
    pub(crate) async fn require_writable(&self, id: Uuid) -> Result<(), ShopError> {
        self.check_writable()?;
        if self.0.catalog.product(id).await?.is_none() {
            self.0.cache.catch_up().await;
            return Err(CatalogError::NotFound.into());
        }
        Ok(())
    }

    /// Reads a product from the database in preparation for a change, and fails as that change would if the precondition does not hold.
    pub(crate) async fn read_if(
        &self,
        id: Uuid,
        precondition: &Precondition,
    ) -> Result<Product, ShopError> {
        let found = self.0.catalog.backend().products(&[id]).await?.pop();
        let product = found.ok_or(CatalogError::NotFound);
        let checked = product.and_then(|product| precondition.check(&product).map(|()| product));
        if checked.is_err() {
            self.0.cache.catch_up().await;
        }
        Ok(checked?)
    }

    /// Runs a write to the catalog with its rules. `written` names the changed products, which are evicted if the feed cannot be read.
    pub(crate) async fn write<T, W: Into<Written>>(
        &self,
        write: impl Future<Output = Result<T, ShopError>>,
        written: impl FnOnce(&T) -> W,
    ) -> Result<T, ShopError> {
        self.check_writable()?;
        let result = write.await;
        match &result {
            Ok(value) => self.0.cache.apply_write(written(value)).await,
            Err(error) if error.depends_on_state() => self.0.cache.catch_up().await,
            Err(_) => {}
        }
        result
    }

    /// Returns the status of each SKU as [`Catalog::statuses`] does. An active one may be up to 500 ms old.
    pub(crate) async fn statuses(
        &self,
        skus: &[&str],
    ) -> Result<Vec<Option<Status>>, CatalogError> {
        if let Some(statuses) = self.0.statuses.get(skus) {
            return Ok(statuses);
        }
        let statuses = self.0.catalog.statuses(skus).await?;
        self.0.statuses.put(skus, &statuses);
        Ok(statuses)
    }

    /// Begins a transaction that changes stock.
    pub(crate) async fn begin(&self) -> Result<Tx, StoreError> {
        let begin = tokio::time::timeout(self.0.stock.config().deadline, self.0.host.store.begin());
        let busy = || StoreError::Busy("timed out waiting for other changes");
        begin.await.unwrap_or_else(|_| Err(busy()))
    }
}
