//! Writes of products, and the rules that all writes to the catalog share.

pub(crate) mod actions;
mod bulk_work;
mod categories;
mod deletions;
pub(crate) mod import;
pub(crate) mod save;
mod shared_writes;
pub(crate) mod shop_files;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use serde::Deserialize;
use stanchion_cache::Redis;
use stanchion_catalog::history::{Action, ActionKind};
use stanchion_catalog::{
    Catalog, CatalogError, Precondition, Product, ProductEdit, ProductInput, ProductKey, Status,
    UNTRACKED_POSTGRES, UNTRACKED_SQLITE, Variant, View, Write,
};
use stanchion_guard::Switch;
use stanchion_importer::Importer;
use stanchion_jobs::Jobs;
use stanchion_kernel::{Author, Entropy, Uuid};
use stanchion_stock::{Stock, StockConfig, UncountedSkus};
use stanchion_store::idempotency::{IdempotencyKey, StoredResponse};
use stanchion_store::{StoreError, Tx};
use stanchion_web::Host;
use stanchion_web::guard::SwitchedOff;
use stanchion_web::idempotency::{KeyedResponse, run_once};
use tokio::sync::Notify;

use crate::catalog_cache::{CatalogCache, Written};
use crate::error::ShopError;
use crate::routes::ProductRef;
use crate::settings::ShopSettings;
use crate::status_cache::StatusCache;
pub use deletions::WriteOff;
use save::Counts;
use shared_writes::{Respond, SharedWrites};

/// Largest number of attempts at a transaction.
pub(crate) const ATTEMPTS: u32 = 5;

/// The products of a process, with their cache and their stock. Cheap to clone.
///
/// Every write fails with [`ShopError::SwitchedOff`] while the switch `read-only` is enabled. Once it has returned, each read of
/// this process contains it, also from the cache. Only the writes of a handle from [`Products::by`] are recorded in the history.
#[derive(Clone, Debug)]
pub struct Products {
    shared: Arc<Shared>,
    catalog: Arc<Catalog>,
    stock: Stock,
}

/// The parts that do not depend on the author.
#[derive(Debug)]
struct Shared {
    host: Host,
    writes: SharedWrites,
    importer: Importer,
    cache: CatalogCache,
    statuses: StatusCache,
    jobs: Jobs,
    max_images: usize,
    /// Wakes the task that runs bulk changes.
    action_started: Notify,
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
            keep_outcomes: Duration::from_secs(host.http.idempotency_retention_seconds),
            uncounted: Some(UncountedSkus {
                sqlite: UNTRACKED_SQLITE,
                postgres: UNTRACKED_POSTGRES,
            }),
            ..settings.stock.config()
        };
        let stock = Stock::new(
            store,
            host.ids.clone(),
            store.clock().clone(),
            host.entropy.clone(),
            stock,
        );
        let shared = Shared {
            writes: SharedWrites::new(host, &catalog),
            importer: Importer::new(store, catalog.clone(), host.ids.clone()),
            cache: CatalogCache::new(
                host,
                catalog.clone(),
                stock.clone(),
                &entropy,
                &settings.cache,
                redis.as_ref(),
            ),
            statuses: StatusCache::new(host.clock.clone()),
            jobs: Jobs::new(stanchion_jobs::open(store), host.ids.clone()),
            max_images: settings.media.max_per_product,
            host: host.clone(),
            action_started: Notify::new(),
        };
        Ok(Self {
            shared: Arc::new(shared),
            catalog: Arc::new(catalog),
            stock,
        })
    }

    /// Returns a handle whose writes are recorded as one edit by this author, who is also named in their stock movements.
    #[must_use]
    pub fn by(&self, author: Author) -> Self {
        self.new_action(ActionKind::Edit, author)
    }

    fn new_action(&self, kind: ActionKind, author: Author) -> Self {
        let id = self.shared.host.ids.next();
        self.acting(Action { id, kind, author })
    }

    fn acting(&self, action: Action) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
            stock: self.stock.with_author(action.author.clone()),
            catalog: Arc::new(self.catalog.acting(action)),
        }
    }

    /// Returns the catalog, for reads that bypass the cache. A write to it skips the rules of this type.
    pub fn catalog(&self) -> &Catalog {
        &self.catalog
    }

    /// Returns the cache of products and lists.
    pub fn cache(&self) -> &CatalogCache {
        &self.shared.cache
    }

    /// Returns the stock, for reads. [`Sales`](crate::Sales) changes it.
    pub fn stock(&self) -> &Stock {
        &self.stock
    }

    /// Creates a product. Concurrent calls share a transaction, except for those with bundles.
    ///
    /// # Errors
    /// Those of [`Catalog::prepare`] and [`Catalog::write`], [`CatalogError::Invalid`] for an unknown component, and errors of the stock.
    pub async fn create(&self, input: ProductInput) -> Result<Product, ShopError> {
        let write = self.prepare_new(input)?;
        self.create_prepared(write, Counts::default()).await
    }

    /// Like [`Products::create`], from a document that can also state the first stock.
    ///
    /// # Errors
    /// Those of [`ProductEdit::apply`] and [`Products::create`].
    pub async fn create_from(&self, edit: &ProductEdit) -> Result<Product, ShopError> {
        let (write, counts) = self.plan_new(edit)?;
        self.create_prepared(write, counts).await
    }

    /// Creates a product once for each idempotency key. The result of `respond`, whose body is the product, is stored for retries.
    ///
    /// # Errors
    /// Those of [`Products::create_from`] and of `respond`, and [`ShopError::Once`].
    pub async fn create_once(
        &self,
        edit: &ProductEdit,
        key: &IdempotencyKey,
        respond: impl Fn(&Product) -> Result<StoredResponse, ShopError> + Send + Sync + 'static,
    ) -> Result<KeyedResponse, ShopError> {
        #[derive(Deserialize)]
        struct Created {
            id: Uuid,
            slug: Option<String>,
        }
        let (write, counts) = self.plan_new(edit)?;
        let respond: Respond = Arc::new(respond);
        let create = async {
            if counts.is_empty() && !write.reaches_stock() {
                let once = Some((key.clone(), Arc::clone(&respond)));
                let created = self.shared.writes.write(&write, once).await?;
                if let Some((_, Some(response))) = created {
                    return Ok(KeyedResponse::First(response));
                }
            }
            let writes = Arc::from([write]);
            retried(|| async {
                let alone =
                    async |tx: &mut Tx| respond(&self.create_in(tx, &writes, &counts).await?);
                run_once(&self.shared.host, key, alone).await
            })
            .await
        };
        // A retry acknowledges the write too, and another server may have made it.
        let written = |keyed: &KeyedResponse| {
            let (KeyedResponse::First(response) | KeyedResponse::Repeated(response)) = keyed;
            match serde_json::from_slice::<Created>(&response.body) {
                Ok(Created { id, slug }) => Written {
                    ids: Some(vec![id]),
                    slug,
                    is_complete: matches!(keyed, KeyedResponse::First(_)),
                },
                Err(_) => Written::default(),
            }
        };
        self.write(create, written).await
    }

    fn plan_new(&self, edit: &ProductEdit) -> Result<(Write, Counts), CatalogError> {
        let input = edit.apply(None, &Precondition::Any, self.host().clock.now())?;
        let counts = Counts::of(edit, &input)?;
        Ok((self.prepare_new(input)?, counts))
    }

    fn prepare_new(&self, input: ProductInput) -> Result<Write, CatalogError> {
        let write = self.catalog.prepare(None, input)?;
        Ok(write.expect("a new product always needs a write"))
    }

    async fn create_prepared(&self, write: Write, counts: Counts) -> Result<Product, ShopError> {
        let create = async {
            if counts.is_empty()
                && !write.reaches_stock()
                && let Some((saved, _)) = self.shared.writes.write(&write, None).await?
            {
                return Ok(write.applied_to(None, saved));
            }
            let writes = Arc::from([write]);
            retried(|| async {
                let mut tx = self.begin().await?;
                let product = self.create_in(&mut tx, &writes, &counts).await?;
                tx.commit().await?;
                Ok(product)
            })
            .await
        };
        let written = |product: &Product| Written {
            is_complete: true,
            ..product.into()
        };
        self.write(create, written).await
    }

    /// Changes a product, its variants and their quantities in one transaction. The stock of a variant moves to its new SKU, and that of a
    /// removed variant is written off.
    ///
    /// # Errors
    /// Those of [`ProductEdit::apply`] and [`Products::create`]; [`ShopError::StockChanged`]; and those of [`Products::delete`] for a
    /// variant that is removed or gets another SKU.
    pub async fn update(
        &self,
        product: ProductKey<'_>,
        edit: &ProductEdit,
        precondition: &Precondition,
        write_off: WriteOff,
    ) -> Result<Product, ShopError> {
        // Boxed, so that the middleware does not copy the state of a transaction.
        let save = Box::pin(self.save(product, edit, precondition, write_off));
        let (product, _) = self.write(save, |(_, written)| written.clone()).await?;
        Ok(product)
    }

    /// Deletes a product, and writes off the stock of its variants in the same transaction.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] or [`CatalogError::Changed`]; [`Reserved`](stanchion_stock::StockError::Reserved) while carts hold
    /// units; [`ShopError::Unshipped`] and [`ShopError::WriteOffForbidden`]; errors of the stock.
    pub async fn delete(
        &self,
        id: Uuid,
        precondition: &Precondition,
        write_off: WriteOff,
    ) -> Result<(), ShopError> {
        let delete = self.delete_with_stock(id, precondition, write_off);
        self.write(delete, |()| Some(id)).await
    }

    /// Finds the id of a product in the database, also by a slug that it had before. An id is not looked up.
    pub(crate) async fn resolve(&self, product: &ProductRef) -> Result<Uuid, ShopError> {
        let id = match product {
            ProductRef::Id(id) => Some(*id),
            ProductRef::Slug(slug) => self.catalog.resolve_slug(slug).await?,
        };
        Ok(id.ok_or(CatalogError::NotFound)?)
    }

    /// Like [`Products::resolve`], for a write. If there is no such product, the cache catches up, so that the next read does not find it
    /// either.
    pub(crate) async fn resolve_for_write(&self, product: &ProductRef) -> Result<Uuid, ShopError> {
        let resolved = self.resolve(product).await;
        if resolved.as_ref().is_err_and(ShopError::depends_on_state) {
            self.shared.cache.catch_up().await;
        }
        resolved
    }

    /// Sets the shop's currency.
    ///
    /// # Errors
    /// Those of [`Catalog::set_currency`].
    pub async fn set_currency(&self, code: &str) -> Result<(), ShopError> {
        self.check_writable()?;
        Ok(self.catalog.set_currency(code).await?)
    }

    /// Counts a view. It changes neither the version of the product nor the cache. With `read-only` the view is dropped, because a
    /// storefront could do nothing about an error.
    pub async fn count_view(&self, view: View) -> Result<(), ShopError> {
        if self.check_writable().is_err() {
            return Ok(());
        }
        Ok(self.catalog.count_view(view).await?)
    }

    pub(crate) fn host(&self) -> &Host {
        &self.shared.host
    }

    pub(crate) fn jobs(&self) -> &Jobs {
        &self.shared.jobs
    }

    pub(crate) fn max_images(&self) -> usize {
        self.shared.max_images
    }

    /// Checks the switch `read-only`, for a caller that writes to the catalog or the stock directly.
    ///
    /// # Errors
    /// If it is enabled.
    pub fn check_writable(&self) -> Result<(), SwitchedOff> {
        self.shared.host.guard.require_default(&Switch::ReadOnly)
    }

    /// Checks that a product exists and can be changed, before the work for a change begins.
    pub(crate) async fn require_writable(&self, id: Uuid) -> Result<(), ShopError> {
        self.check_writable()?;
        if self.catalog.product(id).await?.is_none() {
            self.shared.cache.catch_up().await;
            return Err(CatalogError::NotFound.into());
        }
        Ok(())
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
            Ok(value) => self.shared.cache.apply_write(written(value)).await,
            Err(error) if error.depends_on_state() => self.shared.cache.catch_up().await,
            Err(_) => {}
        }
        result
    }

    /// Returns the status of each SKU as [`Catalog::statuses`] does. An active one may be up to 500 ms old.
    pub(crate) async fn statuses(
        &self,
        skus: &[&str],
    ) -> Result<Vec<Option<Status>>, CatalogError> {
        if let Some(statuses) = self.shared.statuses.get(skus) {
            return Ok(statuses);
        }
        let statuses = self.catalog.statuses(skus).await?;
        self.shared.statuses.put(skus, &statuses);
        Ok(statuses)
    }

    pub(crate) fn status_cache(&self) -> &StatusCache {
        &self.shared.statuses
    }

    fn forget_statuses(&self, variants: &[Variant]) {
        let skus = variants.iter().map(|variant| variant.fields.sku.as_str());
        self.shared.statuses.remove(skus);
    }

    /// Begins a transaction that changes stock.
    pub(crate) async fn begin(&self) -> Result<Tx, StoreError> {
        self.within_deadline(self.shared.host.store.begin()).await
    }

    /// Like [`Products::begin`], for a transaction that starts with a lock, which saves a round trip.
    pub(crate) async fn begin_with_reads(&self) -> Result<Tx, StoreError> {
        let store = &self.shared.host.store;
        // Behind a pooler it is `BEGIN` that waits for a connection, so it has to be within the deadline.
        if store.config().pooler {
            return self.begin().await;
        }
        self.within_deadline(store.begin_with_reads()).await
    }

    async fn within_deadline(
        &self,
        begin: impl Future<Output = Result<Tx, StoreError>>,
    ) -> Result<Tx, StoreError> {
        let begin = tokio::time::timeout(self.stock.config().deadline, begin);
        let busy = || StoreError::Busy("timed out waiting for other changes");
        begin.await.unwrap_or_else(|_| Err(busy()))
    }
}

/// Runs a transaction again after a deadlock, for example with an import.
async fn retried<T, F>(transaction: impl Fn() -> F) -> Result<T, ShopError>
where
    F: Future<Output = Result<T, ShopError>>,
{
    let mut attempts = 1..ATTEMPTS;
    loop {
        match transaction().await {
            Err(error) if error.is_conflict() && attempts.next().is_some() => {
                tracing::debug!(%error, "retrying a product change");
            }
            outcome => return outcome,
        }
    }
}
