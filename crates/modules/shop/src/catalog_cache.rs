mod audit;
mod codec;
mod load;
mod written;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::TryFutureExt as _;
use futures_util::future::try_join_all;
use stanchion_cache::{Cache, CacheConfig, Cached, Changes, Invalidator, Need, Redis, Source};
use stanchion_catalog::backend::{CATEGORY_TOPIC, TOPIC};
use stanchion_catalog::{
    Catalog, CatalogError, ListQuery, MAX_LIMIT, Product, Revision, Sort, Status,
};
use stanchion_guard::Class;
use stanchion_kernel::{Entropy, Uuid};
use stanchion_store::feed::{Change, Entry, Kind, append};
use stanchion_store::{Store, StoreError};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::body_hash;
use stanchion_web::{CompressOnce, Guard, Host, Problem};
use tokio::sync::mpsc;

use crate::error::ShopError;
use crate::problems::{from_catalog, to_problem};
use crate::settings::{CachePolicy, CacheSection};
use audit::Auditor;
pub use written::Written;

/// Topic in the change feed of entries that an operator removes. The key is the id of a product, or [`ALL`].
pub(crate) const PURGE: &str = "cache";
pub(crate) const ALL: &str = "*";
/// Share of the memory that lists and groups get together: one part of this number.
const LIST_SHARE: u64 = 4;
/// Maximum number of changed products that wait for their load with the policy `through`. Their next reader loads further ones.
const MAX_CHANGED: usize = 100_000;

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

/// A product as its JSON document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CachedProduct {
    /// The JSON document.
    pub json: Bytes,
    /// [`body_hash`] of the document. Unlike the revision, it also changes with a manual change in the database.
    pub hash: u64,
    /// Revision of the product.
    pub revision: Revision,
    /// Status of the product.
    pub status: Status,
    /// Whether the product has [private fields](Product::has_private_fields). No cache contains them.
    pub has_private_fields: bool,
}

impl CachedProduct {
    /// Writes a product as JSON.
    pub fn new(product: &Product) -> Result<Self, CatalogError> {
        let json = json(product)?;
        Ok(Self {
            hash: body_hash(&json),
            json,
            revision: product.revision(),
            status: product.status,
            has_private_fields: product.has_private_fields(),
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
    /// A page of products that the search index selects.
    Search {
        /// Hash of the text, the filters and the order.
        fingerprint: [u8; 16],
        /// Names and values of the filters as they were sent, because `unmatched_filters` repeats them.
        filters: Vec<(String, String)>,
        /// Number of products on the page.
        limit: usize,
        /// `next_cursor` of the previous page.
        cursor: Option<String>,
    },
    /// The categories.
    Categories {
        /// Whether the list contains those without active products.
        all: bool,
    },
    /// A page of groups.
    Groups {
        /// Whether variants count that are not active.
        any_status: bool,
        /// Number of groups on the page.
        limit: Option<u32>,
        /// `next_cursor` of the previous page.
        cursor: Option<String>,
    },
    /// The variants of a slug with their availability.
    Group {
        /// Whether it contains variants that are not active.
        any_status: bool,
        /// The slug.
        slug: String,
    },
}

type Products = Cache<Uuid, Option<Arc<CachedProduct>>, Problem>;
type Lists = Cache<ListKey, Arc<CachedList>, Problem>;

/// Cached reads of the catalog. Cheap to clone.
///
/// Without [`CatalogCache::follow`], all reads use the database.
#[derive(Clone, Debug)]
pub struct CatalogCache {
    catalog: Catalog,
    guard: Guard,
    invalidator: Invalidator,
    products: Products,
    lists: Lists,
    /// Groups are apart from the lists, because stock levels outdate them too.
    groups: Lists,
    auditor: Arc<Auditor>,
    write_through: bool,
}

impl CatalogCache {
    /// Creates an empty cache for the catalog of `host`. `entropy` is not used for secrets. `redis` needs PostgreSQL.
    pub fn new(
        host: &Host,
        catalog: Catalog,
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
        let list_bytes = config.l1_bytes / LIST_SHARE;
        let cache = |name, max_bytes, max_outdated| CacheConfig {
            name,
            max_bytes,
            ttl: Duration::from_secs(config.ttl_seconds),
            max_outdated,
            // The guard must be the first limit that a load meets, because only its queues are fair and shed load.
            max_loads: host.http.max_in_flight,
        };
        let clock = store.clock();
        let age = invalidator.age();
        let products = cache("products", config.l1_bytes - list_bytes, Duration::ZERO);
        let [mut lists, groups] = ["lists", "groups"].map(|name| -> Lists {
            let config = cache(name, list_bytes / 2, Duration::from_millis(config.list_ms));
            Cache::new(
                config,
                // A quarter is added as an estimate for the compressed document.
                |key: &ListKey, list: &Arc<CachedList>| key.bytes() + list.json.len() * 5 / 4,
                Arc::clone(&age),
                clock.clone(),
                entropy.clone(),
            )
        });
        let mut products: Products = Cache::new(
            products,
            |_, product| product.as_ref().map_or(0, |product| product.json.len()),
            Arc::clone(&age),
            clock.clone(),
            entropy.clone(),
        );
        if let Some(redis) = redis {
            products = products.share(store, redis.clone(), codec::PRODUCTS);
            lists = lists.share(store, redis.clone(), codec::LISTS);
        }
        Self {
            products,
            lists,
            groups,
            catalog,
            guard: host.guard.clone(),
            invalidator,
            auditor: Arc::new(Auditor::new(store.clone())),
            write_through: config.policy == CachePolicy::Through,
        }
    }

    /// Removes a product and all lists, or everything, from the caches of all servers. They learn of it through the change feed.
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

    /// Keeps the cache up to date. Returns only if the change feed cannot be opened.
    ///
    /// # Errors
    /// Errors of the database at the start.
    pub async fn follow(&self) -> Result<Infallible, StoreError> {
        let (changed, to_load) = mpsc::channel(MAX_CHANGED);
        let age = self.invalidator.age();
        let forget = |id, transaction| {
            self.products.forget(&id, transaction);
            // The first read of the feed can contain old changes.
            if self.write_through && age.is_followed() {
                let _next_reader_loads_it = changed.try_send(id);
            }
        };
        let apply = |changes: Changes<'_>| match changes {
            Changes::Any => self.forget_all(),
            Changes::One(Entry {
                change,
                transaction,
                ..
            }) if change.topic == TOPIC || change.topic == PURGE => {
                self.lists.forget_all_after(*transaction);
                self.groups.forget_all_after(*transaction);
                match change.key.parse() {
                    Ok(id) => forget(id, *transaction),
                    Err(_) => self.products.forget_all_after(*transaction),
                }
            }
            Changes::One(entry) if entry.change.topic == CATEGORY_TOPIC => {
                self.lists.forget_all_after(entry.transaction);
                self.groups.forget_all_after(entry.transaction);
            }
            Changes::One(entry) if entry.change.topic == stanchion_stock::TOPIC => {
                self.groups.forget_all_after(entry.transaction);
            }
            Changes::One(_) => {}
        };
        tokio::select! {
            result = self.invalidator.follow(apply) => result,
            never = self.load_changed(to_load) => Ok(never),
        }
    }

    /// Loads the `count` most popular active products, one page after another. Returns their number. The guard does not limit these loads,
    /// because the server does not accept requests yet.
    pub async fn warm(&self, count: u32) -> Result<u32, Arc<Problem>> {
        self.invalidator.started().await;
        let mut query = ListQuery {
            statuses: vec![Status::Active],
            sort: Some(Sort::Popular),
            ..ListQuery::default()
        };
        let mut loaded = 0;
        while loaded < count {
            query.limit = Some((count - loaded).min(MAX_LIMIT));
            let page = self.catalog.list(&query).await;
            let page = page.map_err(|error| from_catalog(&error))?;
            let ids = page.items.iter().map(|product| product.id);
            let load = |id| async move { self.products.warm(&id, || self.query(id)).await };
            try_join_all(ids.map(load)).await?;
            loaded += u32::try_from(page.items.len()).unwrap_or(u32::MAX);
            query.cursor = page.next_cursor;
            if query.cursor.is_none() {
                break;
            }
        }
        Ok(loaded)
    }

    /// Reads a product; `None` if it does not exist or is deleted. A load counts against the share of `caller`, or of the server itself.
    ///
    /// # Errors
    /// Overload and errors of the database, unless a stale product can replace them. A product with a known change never does.
    pub async fn product(
        &self,
        id: Uuid,
        freshness: Freshness,
        caller: Option<&Caller>,
    ) -> Result<Cached<Option<Arc<CachedProduct>>>, Problem> {
        let if_error = (freshness != Freshness::Latest).then_some(Need::Current);
        let load = || self.load(id, caller);
        let found = self.read(&self.products, &id, freshness, if_error, load);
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
        let found = self
            .products
            .try_get(&id, freshness.need()?, || self.load(id, None))?;
        if found.source == Source::Hit {
            self.sample(id);
        }
        Some(found)
    }

    /// Reads a list. `load` reads its JSON from the database, and counts against the share of `caller`, or of the server itself.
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
        let load = || self.admitted(Class::Lists, caller, load().map_err(to_problem));
        self.list_with(key, freshness, load).await
    }

    /// Rejects a request for a list whose load would find no slot. That is much cheaper than starting the load.
    pub(crate) fn check_overload(&self, key: &ListKey, caller: &Caller) -> Result<(), Problem> {
        if self.guard.shedder.is_overloaded(Class::Lists) && self.lists_of(key).must_load(key) {
            self.guard.check(Class::Lists, caller)?;
        }
        Ok(())
    }

    /// Like [`CatalogCache::list`], for a load that takes its slot itself, because it must wait for something else first.
    pub(crate) async fn list_with<F>(
        &self,
        key: &ListKey,
        freshness: Freshness,
        load: impl Fn() -> F,
    ) -> Result<Cached<Arc<CachedList>>, Problem>
    where
        F: Future<Output = Result<Bytes, Problem>> + Send + 'static,
    {
        let load = || load().map_ok(CachedList::new);
        let is_strict = matches!(freshness, Freshness::Known | Freshness::Latest);
        let if_error = (!is_strict).then_some(Need::Recent);
        self.read(self.lists_of(key), key, freshness, if_error, load)
            .await
    }

    /// Applies all committed changes. Call it after each commit, before the write is acknowledged, so that later reads contain it.
    ///
    /// If the feed cannot be read, an outage may be beginning, so it evicts only the `written` products and their groups. Lists and other
    /// groups stay as stale copies.
    pub async fn apply_write(&self, written: impl Into<Written>) {
        let written = written.into();
        if self.invalidator.catch_up().await.is_err() {
            self.evict(&written);
        }
    }

    /// Applies all committed changes if the feed can be read. Call it before a write is rejected because of the present state of a
    /// product, so that the client can read this state.
    pub async fn catch_up(&self) {
        let _cached_entries_stay_usable = self.invalidator.catch_up().await;
    }

    /// Whether products can be read while the database is unavailable.
    pub fn can_serve(&self) -> bool {
        self.products.can_serve()
    }

    fn lists_of(&self, key: &ListKey) -> &Lists {
        match key {
            ListKey::Group { .. } => &self.groups,
            _ => &self.lists,
        }
    }

    fn forget_all(&self) {
        self.products.forget_all();
        self.lists.forget_all();
        self.groups.forget_all();
    }
}

impl ListKey {
    /// Approximate size in bytes.
    fn bytes(&self) -> usize {
        let query = match self {
            Self::Products(query) => query,
            Self::Search {
                filters, cursor, ..
            } => {
                let texts = filters.iter().flat_map(|(name, value)| [name, value]);
                return texts.chain(cursor).map(String::len).sum();
            }
            Self::Group { slug: text, .. }
            | Self::Groups {
                cursor: Some(text), ..
            } => return text.len(),
            _ => return 0,
        };
        let texts = [&query.sku, &query.category, &query.cursor];
        let texts = texts.into_iter().flatten().map(String::len);
        size_of::<ListQuery>() + texts.sum::<usize>()
    }
}
