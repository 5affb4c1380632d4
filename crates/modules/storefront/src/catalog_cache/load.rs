//! Loads of the cache: their slots of the concurrency limit, and the stale results that replace
//! slow and failed ones.

use std::convert::Infallible;
use std::hash::Hash;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use stanchion_cache::{Cache, Cached, Need, Source};
use stanchion_guard::{Class, ClientId};
use stanchion_kernel::Uuid;
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::Caller;
use stanchion_web::{Problem, ProblemKind, guard};
use tokio::sync::mpsc;

use super::follow::Forgotten;
use super::{CachedProduct, CatalogCache, Freshness, PageKey};
use crate::page::{ProductPage, Reader};

/// Number of concurrent loads of the policy `through`. It is below the lowest concurrency limit of
/// reads, so that clients find a slot.
const THROUGH_LOADS: usize = 32;
/// Longest wait for a load while a stale value could replace it. An ordinary query is faster, so
/// this matters only under overload.
const MAX_WAIT: Duration = Duration::from_millis(250);
/// The same for a caller who has asked for the newest value with `no-cache`.
const MAX_WAIT_FOR_LATEST: Duration = Duration::from_secs(1);

type LoadedProduct = Result<Option<Arc<CachedProduct>>, Problem>;
type LoadedId = Result<Option<Uuid>, Problem>;

impl CatalogCache {
    /// Reads a value. `if_error` is the requirement for a stale one, which replaces a failed or
    /// slow load; `None` forbids it.
    pub(super) async fn read<K, V, F>(
        &self,
        cache: &Cache<K, V, Problem>,
        key: &K,
        freshness: Freshness,
        if_error: Option<Need>,
        load: impl Fn() -> F,
    ) -> Result<Cached<V>, Problem>
    where
        K: Clone + Eq + Hash + Send + Sync + 'static,
        V: Clone + Send + Sync + 'static,
        F: Future<Output = Result<V, Problem>> + Send + 'static,
    {
        let stale = || cache.get_stale(key, if_error?);
        let bypass = async || cache.bypass(load()).await.map_err(Arc::unwrap_or_clone);
        let need = match freshness.need() {
            Some(need) => need,
            None if self.invalidator.catch_up().await.is_ok() => Need::Current,
            None => match stale() {
                Some(found) => return Ok(found),
                None => return bypass().await,
            },
        };
        let is_own_load = AtomicBool::new(false);
        let own_load = || {
            is_own_load.store(true, Ordering::Relaxed);
            load()
        };
        let max_wait = match freshness {
            Freshness::LatestOrStale => MAX_WAIT_FOR_LATEST,
            _ => MAX_WAIT,
        };
        let mut found = match if_error {
            Some(stale) => {
                cache
                    .get_or_stale(key, need, stale, max_wait, &own_load)
                    .await
            }
            None => cache.get(key, need, &own_load).await,
        };
        if let Err(problem) = &found
            && problem.kind().status().is_server_error()
        {
            if let Some(found) = stale() {
                return Ok(found);
            }
            // The caller has joined the load of another client, who may have used up its share.
            if problem.kind() == ProblemKind::OVERLOADED && !is_own_load.load(Ordering::Relaxed) {
                found = cache.get(key, need, &load).await;
            }
        }
        match found {
            Ok(found) if if_error.is_none() && matches!(found.source, Source::Stale(_)) => {
                bypass().await
            }
            found => found.map_err(Arc::unwrap_or_clone),
        }
    }

    /// Loads changed pages and slugs in the order of their changes.
    pub(super) async fn load_changed(&self, mut changed: mpsc::Receiver<Forgotten>) -> Infallible {
        let load = |key| async move {
            let _next_reader_tries_again = match key {
                Forgotten::Page(id) => {
                    self.products
                        .warm(&PageKey::Shop(id), || self.load(id, None))
                        .await
                }
                Forgotten::Slug(slug) => self.slugs.warm(&slug, || self.load_id(&slug, None)).await,
            };
        };
        let changed = stream::poll_fn(|context| changed.poll_recv(context));
        changed.for_each_concurrent(THROUGH_LOADS, load).await;
        std::future::pending().await
    }

    /// Reads the shopper's view of a page from the database within the concurrency limit of reads.
    pub(super) fn load(
        &self,
        id: Uuid,
        caller: Option<&Caller>,
    ) -> impl Future<Output = LoadedProduct> + Send + use<> {
        self.admitted(Class::Reads, caller, self.query(id, Reader::Shopper))
    }

    /// Reads a page from the database without taking a slot.
    pub(crate) fn query(
        &self,
        id: Uuid,
        reader: Reader,
    ) -> impl Future<Output = LoadedProduct> + Send + use<> {
        let pages = Arc::clone(&self.pages);
        async move {
            let Some((content, supply)) = pages.read(id).await.map_err(to_problem)? else {
                return Ok(None);
            };
            let page = ProductPage::new(&content, &supply, reader);
            let cached = CachedProduct::new(content, &page);
            Ok(Some(Arc::new(cached.map_err(to_problem)?)))
        }
    }

    /// Finds the product of a slug in the database within the concurrency limit of reads.
    pub(super) fn load_id(
        &self,
        slug: &str,
        caller: Option<&Caller>,
    ) -> impl Future<Output = LoadedId> + Send + use<> {
        self.admitted(Class::Reads, caller, self.query_id(slug))
    }

    pub(super) fn query_id(&self, slug: &str) -> impl Future<Output = LoadedId> + Send + use<> {
        let catalog = self.catalog.clone();
        let slug = slug.to_owned();
        async move { catalog.resolve_slug(&slug).await.map_err(to_problem) }
    }

    /// Runs a query in a slot of its class. The slot belongs to the returned future, which the
    /// cache runs to its end in a task of its own, so that a client cannot free the slot by
    /// disconnecting.
    pub(crate) fn admitted<T, F>(
        &self,
        class: Class,
        caller: Option<&Caller>,
        query: F,
    ) -> impl Future<Output = Result<T, Problem>> + Send + use<T, F>
    where
        F: Future<Output = Result<T, Problem>> + Send,
    {
        let guard = self.guard.clone();
        let caller = caller.cloned();
        // The state of a query is large, and each move on its way into a task would copy it.
        let query = Box::pin(query);
        async move {
            let slot = match &caller {
                Some(caller) => guard.admit(class, caller).await?,
                None => guard.shedder.admit(class, ClientId::of("cache")).await?,
            };
            let loaded = query.await;
            match &loaded {
                Ok(_) => slot.finish(true),
                Err(problem) => guard::finish(slot, problem.kind().status()),
            }
            loaded
        }
    }
}
