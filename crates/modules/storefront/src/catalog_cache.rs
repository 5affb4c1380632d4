mod audit;
mod codec;
mod follow;
mod load;
mod pending;
mod tables;
mod views;
mod written;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use futures_util::TryFutureExt as _;
use futures_util::future::try_join_all;
use stanchion_cache::{Cache, CacheConfig, Cached, Invalidator, Need, Redis, Source};
use stanchion_catalog::{
    Catalog, CatalogError, ListQuery, Locales, MAX_LIMIT, Markets, PageContent, Product, Revision,
    Sort, ViewInputs,
};
use stanchion_guard::Class;
use stanchion_kernel::{Entropy, Uuid};
use stanchion_shop::problems::{from_catalog, to_problem};
use stanchion_shop::{CachePolicy, CacheSection, Shop, ShopError};
use stanchion_stock::Stock;
use stanchion_store::feed::{Change, Kind, append};
use stanchion_store::{Store, StoreError};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::body_hash;
use stanchion_web::{CompressOnce, Guard, Host, Problem};

use crate::page::{PageReads, ProductPage, Reader};
use audit::Auditor;
use pending::PendingWrites;
use tables::TableCache;
use views::EncodedInputs;
pub use written::Written;

/// Topic in the change feed of entries that an operator removes. The key is the id of a product, or
/// [`ALL`].
pub(crate) const PURGE: &str = "cache";
pub(crate) const ALL: &str = "*";
/// Share of the memory that lists get, and slugs too: one part of this number.
const SMALL_SHARE: u64 = 8;
/// Room for the single entry with all markets or all locales. Its content is not weighed, because
/// it must always fit.
const TABLE_BYTES: u64 = 4096;

/// Requirement of a reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// A list can lack the changes of the last minute.
    Stale,
    /// A list can lack the changes of the last `cache.list_ms`.
    Recent,
    /// The result contains all changes that this server knows. A list is never stale.
    Known,
    /// Like `Latest`, but a stale result replaces an error or a long wait.
    LatestOrStale,
    /// The result contains all changes that are committed before the call. It is never stale.
    Latest,
}

impl Freshness {
    /// Requirement for an entry; `None` if the feed must be read first.
    fn need(self) -> Option<Need> {
        match self {
            Self::Stale => Some(Need::Within(Duration::from_mins(1))),
            Self::Recent => Some(Need::Recent),
            Self::Known => Some(Need::Current),
            Self::LatestOrStale | Self::Latest => None,
        }
    }
}

/// A product page as its JSON document. A cache has only the shopper's view, also of a product that
/// shoppers cannot see.
#[derive(Clone, Debug)]
pub struct CachedProduct {
    /// The JSON document.
    pub json: Bytes,
    /// [`body_hash`] of the document. Unlike the revision, it also changes with the availability,
    /// the breadcrumbs, and a manual change in the database.
    pub hash: u64,
    /// Id of the product.
    pub id: Uuid,
    /// Its current slug.
    pub slug: String,
    /// Key of its main category.
    pub main_category: Option<String>,
    /// Its revision.
    pub revision: Revision,
    /// Whether shoppers may get the page.
    pub is_public: bool,
    /// Whether the product has [private parts](Product::has_private_parts). No cache contains them.
    pub has_private_parts: bool,
    /// The compressed document, after the first request for it.
    pub compressed: CompressOnce,
    view_inputs: EncodedInputs,
}

impl CachedProduct {
    /// Approximate size. A quarter is added as an estimate for the compressed document.
    fn bytes(&self) -> usize {
        self.json.len() * 5 / 4 + self.view_inputs.json.len()
    }

    fn new(content: PageContent, page: &ProductPage) -> Result<Self, CatalogError> {
        let json = json(page)?;
        let product = content.product;
        Ok(Self {
            view_inputs: EncodedInputs::new(&ViewInputs::new(
                &product,
                &content.prior,
                &content.breadcrumbs,
            ))?,
            main_category: product.fields.main_category().map(str::to_owned),
            hash: body_hash(&json),
            json,
            id: product.id,
            revision: product.revision,
            is_public: product.is_public(),
            has_private_parts: product.has_private_parts(),
            slug: product.fields.slug,
            compressed: CompressOnce::default(),
        })
    }
}

/// A list as its JSON document.
#[derive(Debug)]
pub struct CachedList {
    /// The JSON document.
    pub json: Bytes,
    /// [`body_hash`] of the document.
    pub hash: u64,
    /// The compressed document, after the first request for it.
    pub compressed: CompressOnce,
}

impl CachedList {
    fn new(json: Bytes) -> Arc<Self> {
        Arc::new(Self {
            hash: body_hash(&json),
            json,
            compressed: CompressOnce::default(),
        })
    }
}

/// Writes a value of the catalog as JSON.
pub fn json(value: &impl serde::Serialize) -> Result<Bytes, CatalogError> {
    let written = serde_json::to_vec(value);
    let written = written.map_err(|error| StoreError::Corrupt(error.to_string()))?;
    Ok(written.into())
}

/// Key of a cached list.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ListKey {
    /// A page of products.
    Products(ListQuery),
    /// The categories.
    Categories {
        /// Whether the list contains those without active products.
        all: bool,
        /// The categories that are listed because of what their rules match.
        filled_by_rules: Arc<BTreeSet<String>>,
        /// Whether it contains their rules.
        details: bool,
        /// With `locale`: the tags of the locales that its texts come from, best first.
        locales: Option<Vec<String>>,
    },
}

/// Key of a cached page.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum PageKey {
    /// The shop's own page of a product.
    Shop(Uuid),
    /// A page that is [computed](CatalogCache::view) from the shop's, with the hashes of that page,
    /// its [`ViewInputs`] and the context.
    View([u64; 3]),
}

type Products = Cache<PageKey, Option<Arc<CachedProduct>>, Problem>;
type Slugs = Cache<String, Option<Uuid>, Problem>;
type Lists = Cache<ListKey, Arc<CachedList>, Problem>;

/// Cached reads of the catalog. Cheap to clone.
///
/// Without [`CatalogCache::follow`], all reads use the database.
#[derive(Clone, Debug)]
pub struct CatalogCache {
    store: Store,
    catalog: Catalog,
    pages: Arc<PageReads>,
    guard: Guard,
    invalidator: Invalidator,
    products: Products,
    /// The product that has a slug, or else the last one that had it.
    slugs: Slugs,
    lists: Lists,
    markets: TableCache<Markets>,
    locales: TableCache<Locales>,
    pending_products: Arc<PendingWrites<Uuid>>,
    pending_slugs: Arc<PendingWrites<String>>,
    auditor: Arc<Auditor>,
    write_through: bool,
}

impl CatalogCache {
    /// Creates an empty cache with the shop's settings. All reads use the database until
    /// [`CatalogCache::follow`] runs.
    ///
    /// # Errors
    /// If an address in `cache.redis_urls` is invalid.
    pub fn open(shop: &Shop) -> anyhow::Result<Self> {
        let host = shop.host();
        let settings = shop.settings();
        let base_url = settings.media.base_url()?;
        // Cached values contain the URL.
        let format = format!("{}{base_url}", settings.format);
        let redis = settings.cache.redis_config(&format).map(Redis::new);
        let redis = redis.transpose().context("cannot use `cache.redis_urls`")?;
        // A seeded generator avoids system calls. Its numbers are not secret.
        let entropy = Entropy::seeded(u64::from_le_bytes(host.entropy.bytes()));
        Ok(Self::new(
            host,
            shop.catalog().clone(),
            shop.stock().clone(),
            &entropy,
            &settings.cache,
            redis.as_ref(),
        ))
    }

    /// Creates an empty cache for the catalog of `host`. `entropy` is not used for secrets. `redis`
    /// needs PostgreSQL.
    pub fn new(
        host: &Host,
        catalog: Catalog,
        stock: Stock,
        entropy: &Entropy,
        config: &CacheSection,
        redis: Option<&Redis>,
    ) -> Self {
        let store = &host.store;
        let stale_if_error = Duration::from_secs(config.stale_if_error_seconds);
        let invalidator = match redis {
            Some(_) => Invalidator::sharing(store, stale_if_error),
            None => Invalidator::new(store, stale_if_error),
        };
        let small_bytes = config.l1_bytes / SMALL_SHARE;
        let cache = |name, max_bytes, max_outdated| CacheConfig {
            name,
            max_bytes,
            ttl: Duration::from_secs(config.ttl_seconds),
            max_outdated,
            // The guard must be the first limit that a load meets, because only its queues are fair
            // and shed load.
            max_loads: host.http.max_in_flight,
        };
        let clock = store.clock();
        let age = invalidator.age();
        let page_bytes = config.l1_bytes - 2 * small_bytes;
        let mut products: Products = Cache::new(
            cache("products", page_bytes, Duration::ZERO),
            |_, product| product.as_ref().map_or(0, |product| product.bytes()),
            Arc::clone(&age),
            clock.clone(),
            entropy.clone(),
        );
        let mut slugs: Slugs = Cache::new(
            cache("slugs", small_bytes, Duration::ZERO),
            |slug: &String, _| slug.len(),
            Arc::clone(&age),
            clock.clone(),
            entropy.clone(),
        );
        let markets = Cache::new(
            cache("markets", TABLE_BYTES, Duration::ZERO),
            |(), _| 0,
            Arc::clone(&age),
            clock.clone(),
            entropy.clone(),
        );
        let locales = Cache::new(
            cache("locales", TABLE_BYTES, Duration::ZERO),
            |(), _| 0,
            Arc::clone(&age),
            clock.clone(),
            entropy.clone(),
        );
        let mut lists: Lists = Cache::new(
            cache("lists", small_bytes, Duration::from_millis(config.list_ms)),
            // A quarter is added as an estimate for the compressed document.
            |key: &ListKey, list: &Arc<CachedList>| key.bytes() + list.json.len() * 5 / 4,
            age,
            clock.clone(),
            entropy.clone(),
        );
        if let Some(redis) = redis {
            products = products.share(store, redis.clone(), codec::PRODUCTS);
            slugs = slugs.share(store, redis.clone(), codec::SLUGS);
            lists = lists.share(store, redis.clone(), codec::LISTS);
        }
        Self {
            products,
            slugs,
            lists,
            markets,
            locales,
            pending_products: Arc::default(),
            pending_slugs: Arc::default(),
            store: store.clone(),
            pages: Arc::new(PageReads::new(store, &catalog, stock)),
            catalog,
            guard: host.guard.clone(),
            invalidator,
            auditor: Arc::new(Auditor::new()),
            write_through: config.policy == CachePolicy::Through,
        }
    }

    /// Removes a product and all lists, or everything, from the caches of all servers. They learn
    /// of it through the change feed.
    pub async fn purge(store: &Store, id: Option<Uuid>) -> Result<(), StoreError> {
        let purge = Change {
            topic: PURGE.into(),
            key: id.map_or(ALL.to_owned(), |id| id.to_string()),
            version: 0,
            kind: Kind::Updated,
            state: None,
        };
        let mut tx = store.begin().await?;
        append(&mut tx, vec![purge]).await?;
        tx.commit().await
    }

    /// Removes all lists from the caches of all servers.
    pub async fn purge_lists(store: &Store) -> Result<(), StoreError> {
        // No product has this id.
        Self::purge(store, Some(Uuid::nil())).await
    }

    /// Loads the markets, the locales, and the `count` most popular public products with their
    /// slugs. Returns the number of products. The guard does not limit these loads, because the
    /// server does not accept requests yet.
    pub async fn warm(&self, count: u32) -> Result<u32, Arc<Problem>> {
        self.invalidator.started().await;
        self.warm_table(&self.markets).await?;
        self.warm_table(&self.locales).await?;
        let mut query = ListQuery {
            public_only: true,
            sort: Some(Sort::Popular),
            ..ListQuery::default()
        };
        let mut loaded = 0;
        while loaded < count {
            query.limit = Some((count - loaded).min(MAX_LIMIT));
            let page = self.catalog.list(&query).await;
            let page = page.map_err(|error| from_catalog(&error))?;
            let load = |product: &Product| self.warm_page(product.id, product.fields.slug.clone());
            let loads: Vec<_> = page.items.iter().map(load).collect();
            try_join_all(loads).await?;
            loaded += u32::try_from(page.items.len()).unwrap_or(u32::MAX);
            query.cursor = page.next_cursor;
            if query.cursor.is_none() {
                break;
            }
        }
        Ok(loaded)
    }

    async fn warm_page(&self, id: Uuid, slug: String) -> Result<(), Arc<Problem>> {
        let load = || self.query(id, Reader::Shopper);
        self.products.warm(&PageKey::Shop(id), load).await?;
        self.slugs.warm(&slug, || self.query_id(&slug)).await
    }

    /// Reads a product's page; `None` if it does not exist or is deleted. A load counts against the
    /// share of `caller`, or of the server.
    ///
    /// # Errors
    /// Overload and errors of the database, unless a stale product can replace them. A product with
    /// a known change never does.
    pub async fn product(
        &self,
        id: Uuid,
        freshness: Freshness,
        caller: Option<&Caller>,
    ) -> Result<Cached<Option<Arc<CachedProduct>>>, Problem> {
        self.pending_products.wait(&id).await;
        // A page with a known change has no entry. One that is merely outdated can only have old
        // breadcrumbs.
        let if_error = (freshness != Freshness::Latest).then_some(Need::Recent);
        let load = || self.load(id, caller);
        let key = PageKey::Shop(id);
        let found = self.read(&self.products, &key, freshness, if_error, load);
        let found = found.await?;
        if matches!(found.source, Source::Hit | Source::Shared) {
            self.sample(id);
        }
        Ok(found)
    }

    /// Like [`CatalogCache::product`], but returns `None` if the result needs the database.
    pub fn try_product(
        &self,
        id: Uuid,
        freshness: Freshness,
    ) -> Option<Cached<Option<Arc<CachedProduct>>>> {
        if self.pending_products.contains(&id) {
            return None;
        }
        let found = self
            .products
            .try_get(&PageKey::Shop(id), freshness.need()?, || {
                self.load(id, None)
            })?;
        if found.source == Source::Hit {
            self.sample(id);
        }
        Some(found)
    }

    /// Finds the product that has a slug, or else the last one that had it. That product may have
    /// been deleted since.
    ///
    /// # Errors
    /// As for [`CatalogCache::product`].
    pub async fn product_id(
        &self,
        slug: &String,
        freshness: Freshness,
        caller: Option<&Caller>,
    ) -> Result<Cached<Option<Uuid>>, Problem> {
        self.pending_slugs.wait(slug).await;
        // A slug with a known change has no entry. One that is merely outdated probably still
        // belongs to its product.
        let if_error = (freshness != Freshness::Latest).then_some(Need::Recent);
        let load = || self.load_id(slug, caller);
        self.read(&self.slugs, slug, freshness, if_error, load)
            .await
    }

    /// Like [`CatalogCache::product_id`], but returns `None` if the result needs the database.
    pub fn try_product_id(
        &self,
        slug: &String,
        freshness: Freshness,
    ) -> Option<Cached<Option<Uuid>>> {
        if self.pending_slugs.contains(slug) {
            return None;
        }
        self.slugs
            .try_get(slug, freshness.need()?, || self.load_id(slug, None))
    }

    /// Reads a list. `load` reads its JSON from the database, and counts against the share of
    /// `caller`, or of the server itself.
    ///
    /// # Errors
    /// Overload and the error of `load`, unless a stale list can replace them.
    pub async fn list<F, E: Into<ShopError> + 'static>(
        &self,
        key: &ListKey,
        freshness: Freshness,
        caller: Option<&Caller>,
        load: impl Fn() -> F,
    ) -> Result<Cached<Arc<CachedList>>, Problem>
    where
        F: Future<Output = Result<Bytes, E>> + Send + 'static,
    {
        let load = || {
            let list = load().map_ok(CachedList::new).map_err(to_problem);
            self.admitted(Class::Lists, caller, list)
        };
        let is_strict = matches!(freshness, Freshness::Known | Freshness::Latest);
        let if_error = (!is_strict).then_some(Need::Recent);
        self.read(&self.lists, key, freshness, if_error, load).await
    }

    /// Rejects a request for a list whose load would find no slot. That is much cheaper than
    /// starting the load.
    pub(crate) fn check_overload(&self, key: &ListKey, caller: &Caller) -> Result<(), Problem> {
        if self.guard.shedder.is_overloaded(Class::Lists) && self.lists.must_load(key) {
            self.guard.check(Class::Lists, caller)?;
        }
        Ok(())
    }

    /// Applies all committed changes if the feed can be read. Call it before a write is rejected
    /// because of the current state of a product, so that the client can read this state.
    pub async fn catch_up(&self) {
        let _cached_entries_stay_usable = self.invalidator.catch_up().await;
    }

    /// Whether products can be read while the database is unavailable.
    pub fn can_serve(&self) -> bool {
        self.products.can_serve()
    }
}

impl ListKey {
    /// Approximate size in bytes.
    fn bytes(&self) -> usize {
        let Self::Products(query) = self else {
            return 0;
        };
        let filters = [&query.slugs, &query.skus, &query.categories];
        let texts = filters.into_iter().flatten().chain(&query.cursor);
        let texts = texts.map(|text| size_of::<String>() + text.len());
        size_of::<ListQuery>() + query.ids.len() * size_of::<Uuid>() + texts.sum::<usize>()
    }
}
