use std::collections::HashMap;
use std::ops::Deref;
use std::sync::Arc;

use stanchion_kernel::{Clock, Ids, Uuid};
use stanchion_store::{Backend, Cursors, Store, Tx};
use tokio::sync::Semaphore;

use crate::CatalogError;
use crate::backend::CatalogStore;
use crate::backend::postgres::PostgresCatalog;
use crate::backend::sqlite::SqliteCatalog;
use crate::import::MAX_SKUS;
use crate::model::{NewProduct, Product, Status};
use crate::popularity::{ViewBatcher, view_batcher};
use crate::query::{ListQuery, MAX_PAGE_BYTES, Page, SizeLimit};
use crate::read_batcher::ReadBatcher;
use crate::row::Prepared;
use crate::unreadable::Known;
use crate::upsert::MAX_BYTES;

/// Purpose of the key for cursors. The key is derived from this text, so that another text makes all cursors invalid.
const CURSOR_CONTEXT: &str = "stanchion 2026-11 catalog cursor check";

/// The catalog in a database. Clones are cheap and share their state.
///
/// All methods of [`CatalogStore`] can be called on it as well: changes of products, images and categories.
#[derive(Clone, Debug)]
pub struct Catalog {
    pub(crate) store: Store,
    backend: Arc<dyn CatalogStore>,
    reads: Arc<ReadBatcher>,
    pub(crate) views: Arc<ViewBatcher>,
    pub(crate) clock: Clock,
    ids: Ids,
    pub(crate) cursors: Cursors,
    import_skus: Arc<Semaphore>,
    /// Text in front of the stored URLs of renditions.
    pub(crate) public_url: Arc<str>,
    /// Permits for upserts. All imports share them, so that other writes do not queue behind a batch of each import.
    pub(crate) upserts: Arc<Semaphore>,
    pub(crate) unreadable: Arc<Known>,
}

impl Deref for Catalog {
    type Target = dyn CatalogStore;

    fn deref(&self) -> &Self::Target {
        &*self.backend
    }
}

impl Catalog {
    /// Opens the catalog in `store`, which must be [ready](Store::ready) and have the schema of
    /// [`MIGRATIONS`](crate::MIGRATIONS).
    pub fn new(store: &Store, ids: Ids) -> Self {
        let backend: Arc<dyn CatalogStore> = match store.backend() {
            Backend::Sqlite(sqlite) => Arc::new(SqliteCatalog::new(store.clone(), sqlite.clone())),
            Backend::Postgres(postgres) => {
                Arc::new(PostgresCatalog::new(store.clone(), postgres.clone()))
            }
        };
        let cursor_key = store.instance().derive_key(CURSOR_CONTEXT);
        let clock = store.clock().clone();
        Self {
            store: store.clone(),
            reads: Arc::new(ReadBatcher::new(Arc::clone(&backend))),
            views: Arc::new(view_batcher(Arc::clone(&backend), clock.clone())),
            upserts: Arc::new(Semaphore::new(backend.parallel_upserts())),
            clock,
            backend,
            ids,
            public_url: Arc::default(),
            unreadable: Arc::default(),
            cursors: Cursors::new(cursor_key),
            import_skus: Arc::new(Semaphore::new(MAX_SKUS)),
        }
    }

    /// The backend, for example to wrap it.
    pub fn backend(&self) -> Arc<dyn CatalogStore> {
        Arc::clone(&self.backend)
    }

    /// Reads a product; `None` if it does not exist or is deleted. Concurrent calls share a query.
    ///
    /// # Errors
    /// [`CatalogError::Unreadable`], or [`CatalogError::Store`] if the database fails.
    pub async fn product(&self, id: Uuid) -> Result<Option<Product>, CatalogError> {
        let Some(product) = self.reads.products.read(vec![id]).await?.pop().flatten() else {
            return Ok(None);
        };
        self.check_readable(&product)?;
        Ok(Some(self.published(product)))
    }

    /// Like [`CatalogStore::statuses`], but concurrent calls share a query.
    pub async fn statuses(&self, skus: &[&str]) -> Result<Vec<Option<Status>>, CatalogError> {
        let skus = skus.iter().map(|sku| (*sku).to_owned());
        self.reads.statuses.read(skus.collect()).await
    }

    /// Reads the products of a page in the order of `ids`; `None` for one that does not exist or is unreadable. Like a list, it ends
    /// early after [`MAX_PAGE_BYTES`].
    pub async fn page_of(&self, ids: &[Uuid]) -> Result<Vec<Option<Product>>, CatalogError> {
        let found = self.products(ids).await?.into_iter();
        let mut found: HashMap<Uuid, Product> =
            found.map(|product| (product.id, product)).collect();
        let mut size = SizeLimit::new(MAX_PAGE_BYTES);
        let products = ids.iter().map(|id| found.remove(id));
        Ok(products
            .take_while(|product| {
                product
                    .as_ref()
                    .is_none_or(|product| !size.is_reached_before(product))
            })
            .collect())
    }

    /// Lists a page of products. It ends early after [`MAX_PAGE_BYTES`]. Unreadable products are left out, so that even an empty page can
    /// have a successor.
    ///
    /// All pages together contain each product exactly once, also if other products are written at the same time.
    ///
    /// # Errors
    /// [`CatalogError::InvalidQuery`], [`CatalogError::InvalidCursor`], or [`CatalogError::Store`].
    pub async fn list(&self, query: &ListQuery) -> Result<Page, CatalogError> {
        let mut checked = query.check()?;
        let fingerprint = query.fingerprint(checked.sort);
        let after = match &query.cursor {
            Some(text) => {
                let position = self.cursors.read(&fingerprint, text);
                Some(position.ok_or(CatalogError::InvalidCursor)?)
            }
            None => None,
        };
        // The fingerprint has the category as it was given, so that a cursor stays valid if the category gets another slug or is deleted.
        if let Some(category) = &mut checked.category
            && let Some(known) = self.backend.category_path(category).await?.pop()
        {
            *category = known.name;
        }
        let mut found = self.backend.list(&checked, after.as_ref()).await?;
        let mut size = SizeLimit::new(MAX_PAGE_BYTES);
        let page = found.iter().take(checked.limit as usize);
        let count = page
            .take_while(|listed| !size.is_reached_before(&listed.product))
            .count();
        let more = found.len() > count;
        found.truncate(count);
        let last = found.last().filter(|_| more);
        Ok(Page {
            next_cursor: last.map(|last| self.cursors.write(&fingerprint, &last.position)),
            items: self.all_published(found.into_iter().map(|listed| listed.product).collect()),
        })
    }

    /// Creates a product, in `tx` if it is given.
    ///
    /// # Errors
    /// [`CatalogError::SkuTaken`], a [group conflict](CatalogError::is_group_conflict), [`CatalogError::Invalid`] for its currency, or
    /// [`CatalogError::Store`].
    pub async fn create(
        &self,
        tx: Option<&mut Tx>,
        new: NewProduct,
    ) -> Result<Product, CatalogError> {
        Ok(self.create_all(tx, vec![new]).await?.remove(0))
    }

    /// Creates several products with the statements of one, and returns them in the same order.
    ///
    /// # Errors
    /// That of [`Catalog::create`] for any of the products. Others may be written then, so `tx` must be rolled back.
    pub async fn create_all(
        &self,
        tx: Option<&mut Tx>,
        batch: Vec<NewProduct>,
    ) -> Result<Vec<Product>, CatalogError> {
        let batch = batch.into_iter().map(|new| self.prepare(new));
        self.backend.create(tx, batch.collect()).await
    }

    /// Number of further SKUs that imports can compare.
    pub(crate) fn import_skus(&self) -> Arc<Semaphore> {
        Arc::clone(&self.import_skus)
    }

    /// Reads any number of products in bounded steps, and keeps what `pick` returns for each, by SKU.
    pub(crate) async fn pick_by_sku<T>(
        &self,
        skus: &[&str],
        pick: impl Fn(Product) -> Option<T>,
    ) -> Result<HashMap<String, T>, CatalogError> {
        let mut picked = HashMap::new();
        let mut rest = skus;
        let mut step = skus.len();
        while !rest.is_empty() {
            let next = &rest[..step.min(rest.len())];
            let found = self.products_by_sku(next, MAX_BYTES).await?;
            rest = &rest[found.len()..];
            step = 2 * found.len();
            let found = found.into_iter().flatten();
            picked.extend(found.filter_map(|product| Some((product.sku.clone(), pick(product)?))));
        }
        Ok(picked)
    }

    pub(crate) fn prepare(&self, new: NewProduct) -> Prepared {
        Prepared::new(self.ids.next(), new)
    }
}
