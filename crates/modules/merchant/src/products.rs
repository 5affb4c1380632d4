//! Writes of products.

pub(crate) mod actions;
mod categories;
mod cleared_stock;
mod deletions;
pub(crate) mod import;
pub(crate) mod save;
mod shared_writes;
pub(crate) mod shop_files;
mod tracking;
pub(crate) mod translations;

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::Deserialize;
use stanchion_catalog::history::{Action, ActionKind};
use stanchion_catalog::{
    CatalogError, LanguageTag, LocaleEdit, MarketEdit, Markets, Precondition, Product, ProductEdit,
    ProductInput, ProductKey, SavedLocale, SavedMarket, Variant, Write,
};
use stanchion_images::ImageLists;
use stanchion_importer::Importer;
use stanchion_kernel::{Author, Uuid};
use stanchion_shop::{ATTEMPTS, Shop, ShopError};
use stanchion_store::Tx;
use stanchion_store::idempotency::{IdempotencyKey, StoredResponse};
use stanchion_storefront::{CatalogCache, Freshness, Written};
use stanchion_web::audit;
use stanchion_web::auth::Caller;
use stanchion_web::idempotency::{KeyedResponse, run_once};
use tokio::sync::{Mutex, Notify};

pub use deletions::WriteOff;
use save::Counts;
use shared_writes::{Respond, SharedWrites};

/// The writes of products and categories. Cheap to clone.
///
/// Every write fails with [`ShopError::SwitchedOff`] while the switch `read-only` is enabled. Once
/// it has returned, each read of this process contains it, also from the cache. Only the writes of
/// a handle from [`Products::by`] are recorded in the history.
#[derive(Clone, Debug)]
pub struct Products {
    shared: Arc<Shared>,
    shop: Shop,
}

/// The parts that do not depend on the author.
#[derive(Debug)]
struct Shared {
    writes: SharedWrites,
    importer: Importer,
    cache: CatalogCache,
    image_lists: ImageLists,
    /// Wakes the task that runs bulk changes.
    action_started: Notify,
    /// All labels of a locale share one version, so translators take turns instead of making each
    /// other start over.
    label_turn: Mutex<()>,
}

impl Products {
    /// Writes to the catalog of `shop`, and keeps `cache` up to date.
    pub fn new(shop: &Shop, cache: &CatalogCache) -> Self {
        let host = shop.host();
        let shared = Shared {
            writes: SharedWrites::new(host, shop.catalog()),
            importer: Importer::new(
                &host.store,
                shop.catalog().clone(),
                host.ids.clone(),
                host.guard.pacer.clone(),
            ),
            cache: cache.clone(),
            image_lists: ImageLists::new(shop),
            action_started: Notify::new(),
            label_turn: Mutex::new(()),
        };
        Self {
            shared: Arc::new(shared),
            shop: shop.clone(),
        }
    }

    /// Returns a handle whose writes are recorded as one edit by this author, who is also named in
    /// their stock movements.
    #[must_use]
    pub fn by(&self, author: Author) -> Self {
        self.new_action(ActionKind::Edit, author)
    }

    fn new_action(&self, kind: ActionKind, author: Author) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
            shop: self.shop.new_action(kind, author),
        }
    }

    pub(crate) fn acting(&self, action: Action) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
            shop: self.shop.acting(action),
        }
    }

    /// See [`Shop::limited_to`]. Every route that can create or change a variant needs it.
    pub(crate) fn limited_to(&self, caller: &Caller) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
            shop: self.shop.limited_to(caller),
        }
    }

    /// Returns the catalog and the stock. A write to them skips the rules of this type.
    pub fn shop(&self) -> &Shop {
        &self.shop
    }

    /// Returns the cache of products and lists.
    pub fn cache(&self) -> &CatalogCache {
        &self.shared.cache
    }

    /// Creates a product. Concurrent calls share a transaction, except for those with bundles.
    ///
    /// # Errors
    /// Those of `Catalog::prepare` and `Catalog::write`, [`CatalogError::Invalid`] for an unknown
    /// component, and errors of the stock.
    pub async fn create(&self, input: ProductInput) -> Result<Product, ShopError> {
        let write = self.prepare_new(input)?;
        self.create_prepared(write, Counts::default()).await
    }

    /// Like [`Products::create`], from a document that can also state the first stock.
    ///
    /// # Errors
    /// Those of [`ProductEdit::apply`] and [`Products::create`].
    pub async fn create_from(&self, edit: &ProductEdit) -> Result<Product, ShopError> {
        let (write, counts) = self.plan_new(edit).await?;
        self.create_prepared(write, counts).await
    }

    /// Creates a product once for each idempotency key. The result of `respond`, whose body is the
    /// product, is stored for retries.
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
        let (write, counts) = self.plan_new(edit).await?;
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
                run_once(self.shop.host(), key, alone).await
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
                    ..Written::default()
                },
                Err(_) => Written::default(),
            }
        };
        self.cache().write(create, written).await
    }

    /// Returns the markets against which an edit is checked. The cache's copy saves a round trip,
    /// but may lack a market that the edit names.
    async fn markets_for(&self, edit: &ProductEdit) -> Result<Markets, CatalogError> {
        if !edit.names_markets()
            && let Some(cached) = self.cache().try_markets(Freshness::Known)
        {
            return Ok(cached.value);
        }
        Ok(self.shop.catalog().markets().await?)
    }

    /// Returns the tags of the shop's locales, if the edit has translations to check against them.
    async fn locales_for(&self, edit: &ProductEdit) -> Result<BTreeSet<String>, CatalogError> {
        if !edit.names_locales() {
            return Ok(BTreeSet::new());
        }
        Ok(self.shop.catalog().locale_tags().await?)
    }

    async fn plan_new(&self, edit: &ProductEdit) -> Result<(Write, Counts), CatalogError> {
        let markets = self.markets_for(edit).await?;
        let locales = self.locales_for(edit).await?;
        let input = edit.apply_in(
            &markets,
            &locales,
            None,
            &Precondition::Any,
            self.shop.host().clock.now(),
        )?;
        let counts = Counts::of(edit, &input)?;
        let write = self.prepare_new(input)?;
        if !markets.is_empty()
            && let Some(currency) = self.shop.catalog().currency().await?
        {
            write.check_conversions(&markets, &currency)?;
        }
        Ok((write, counts))
    }

    fn prepare_new(&self, input: ProductInput) -> Result<Write, CatalogError> {
        let write = self.shop.catalog().prepare(None, input)?;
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
                let mut tx = self.shop.begin().await?;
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
        self.cache().write(create, written).await
    }

    /// Changes a product, its variants and their quantities in one transaction. The stock of a
    /// variant moves to its new SKU, and that of a removed variant is written off.
    ///
    /// # Errors
    /// Those of [`ProductEdit::apply`] and [`Products::create`]; [`ShopError::StockChanged`]; and
    /// those of [`Products::delete`] for a variant that is removed or gets another SKU.
    pub async fn update(
        &self,
        product: ProductKey<'_>,
        edit: &ProductEdit,
        precondition: &Precondition,
        write_off: WriteOff,
    ) -> Result<Product, ShopError> {
        // Boxed, so that the middleware does not copy the state of a transaction.
        let save = Box::pin(self.save(product, edit, precondition, write_off));
        let (product, _) = self
            .cache()
            .write(save, |(_, written)| written.clone())
            .await?;
        Ok(product)
    }

    /// Deletes a product, and writes off the stock of its variants in the same transaction.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] or [`CatalogError::Changed`];
    /// [`Reserved`](stanchion_stock::StockError::Reserved) while carts hold units;
    /// [`ShopError::Unshipped`] and [`ShopError::WriteOffForbidden`]; errors of the stock.
    pub async fn delete(
        &self,
        id: Uuid,
        precondition: &Precondition,
        write_off: WriteOff,
    ) -> Result<(), ShopError> {
        let delete = self.delete_with_stock(id, precondition, write_off);
        self.cache().write(delete, |()| Some(id)).await
    }

    /// Sets the shop's currency.
    ///
    /// # Errors
    /// Those of `Catalog::set_currency`.
    pub async fn set_currency(&self, code: &str) -> Result<(), ShopError> {
        self.shop.check_writable()?;
        Ok(self.shop.catalog().set_currency(code).await?)
    }

    /// Creates or changes a market.
    ///
    /// # Errors
    /// Those of `Catalog::put_market`.
    pub async fn put_market(
        &self,
        key: &str,
        edit: MarketEdit,
        by: &Caller,
    ) -> Result<SavedMarket, ShopError> {
        // Only an edit without a version can create a market, and only one with a version can
        // change it.
        let action = match edit.version {
            None => audit::Action::MarketCreated,
            Some(_) => audit::Action::MarketUpdated,
        };
        let entry = audit::Entry::new(by, action)
            .named_target(key)
            .details(edit.fields.clone());
        let put = async {
            Ok(self
                .shop
                .catalog()
                .put_market(key, edit, entry.into_queries())
                .await?)
        };
        let written = Written {
            has_market: true,
            ..Vec::new().into()
        };
        self.cache().write(put, |_| written).await
    }

    /// Creates or changes a locale.
    ///
    /// # Errors
    /// Those of `Catalog::put_locale`.
    pub async fn put_locale(
        &self,
        tag: &LanguageTag,
        edit: LocaleEdit,
    ) -> Result<SavedLocale, ShopError> {
        let put = async { Ok(self.shop.catalog().put_locale(tag, edit).await?) };
        let written = Written {
            has_locale: true,
            ..Vec::new().into()
        };
        self.cache().write(put, |_| written).await
    }

    fn forget_statuses(&self, variants: &[Variant]) {
        let skus = variants.iter().map(|variant| variant.fields.sku.as_str());
        self.shop.status_cache().remove(skus);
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
