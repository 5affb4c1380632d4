//! The search index of a server. A background task feeds it from the change feed, so that writes never wait for it.

mod bundles;
mod categories;
mod documents;
mod indexer;
mod markets;
mod misses;
mod peers;
mod rules;
mod synonyms;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use stanchion_catalog::{CatalogError, Market, Markets, ViewContext};
use stanchion_guard::Class;
use stanchion_search::{Analyzer, FilterValue, Hit, Query, Results, SearchError, Snapshot};
use stanchion_shop::access::find_market;
use stanchion_shop::{SearchSection, Shop, ShopError};
use stanchion_store::Cursors;
use stanchion_store::feed::Follower;
use stanchion_web::auth::Caller;
use stanchion_web::problem::Problem;
use tokio::sync::watch;

use self::categories::Categories;
pub(crate) use self::documents::{DISABLED, SearchItem};
use self::misses::Misses;
pub(crate) use self::rules::parse_rule;

/// Purpose of the key for cursors.
const CURSOR_CONTEXT: &str = "stanchion 2026-12 search cursor check";
/// Time for which a starting server, and then each search, waits for the first index. A small catalog needs less.
const FIRST_INDEX: Duration = Duration::from_secs(3);
/// Age from which the index counts as stale.
const MAX_AGE: Duration = Duration::from_secs(1);
/// Pause between two reads of the feed, unless a caller waits. The changes of this time share a commit.
const FEED_INTERVAL: Duration = Duration::from_millis(250);
/// Longest wait for the index of a caller who requires the latest changes, and of one who only prefers them.
const REQUIRED_WAIT: Duration = Duration::from_secs(10);
const PREFERRED_WAIT: Duration = Duration::from_secs(1);

/// How much a caller needs the latest changes in the results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Latest {
    /// The caller takes the index as it is.
    Optional,
    /// The caller waits for a second, unless the index is already known to lag.
    Preferred,
    /// The caller gets an error instead of results that may lack a committed change.
    Required,
}

/// A page of results.
pub(crate) struct Found {
    /// The state of the index that was searched.
    pub(crate) index: Arc<Index>,
    /// The requested market in that state.
    market: Option<Arc<Market>>,
    pub(crate) results: Results,
    pub(crate) next_cursor: Option<String>,
    /// Age of the index, if it is stale.
    pub(crate) lag: Option<Duration>,
}

/// The search of a server. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Search(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    shop: Shop,
    settings: SearchSection,
    analyzer: Analyzer,
    /// Hash of everything besides the products that the stored items depend on.
    format: String,
    cursors: Cursors,
    state: watch::Sender<State>,
    follower: Follower,
    misses: Misses,
}

#[derive(Debug, Default)]
struct State {
    index: Option<Arc<Index>>,
    /// Number of products in the index that is being built.
    built: usize,
    /// Monotonic time up to which the index contains all changes.
    read_at: Duration,
    /// Whether this server has found that no other one has an index.
    is_alone: bool,
}

/// A state of the index.
#[derive(Debug)]
pub(crate) struct Index {
    snapshot: Snapshot,
    /// Whether a search has failed. All states of one index share it.
    is_damaged: Arc<AtomicBool>,
    pub(crate) categories: Arc<Categories>,
    /// The shop's currency, so that a search needs no database. It is empty until the shop has one, and with it a product.
    currency: String,
    markets: Markets,
}

impl Found {
    /// Returns the currency of the results.
    pub(crate) fn currency(&self) -> &str {
        match &self.market {
            Some(market) => &market.fields.currency,
            None => &self.index.currency,
        }
    }

    /// Builds the item of each hit. A damaged one fails them all, because a page without it would contradict its total.
    pub(crate) fn items<'a>(&'a self, hits: &'a [Hit]) -> Result<Vec<SearchItem<'a>>, ShopError> {
        let index = &self.index;
        let context = ViewContext::new(self.market.as_deref());
        let mut items = Vec::with_capacity(hits.len());
        for hit in hits {
            let item = SearchItem::new(hit, &index.currency, context).map_err(|error| {
                index.report_damage(&format!("product {} is unreadable: {error}", hit.id))
            })?;
            items.push(item);
        }
        Ok(items)
    }
}

impl Index {
    /// Asks the indexer for a new index, and returns the error for the caller.
    fn report_damage(&self, error: &str) -> ShopError {
        if !self.is_damaged.swap(true, Ordering::Relaxed) {
            tracing::warn!(error, "a search index query failed");
        }
        ShopError::SearchUnavailable("the search index is damaged and will be rebuilt".to_owned())
    }
}

impl Inner {
    /// Returns the time since the last complete read of the feed.
    fn age(&self) -> Duration {
        let now = self.shop.host().clock.monotonic();
        now.saturating_sub(self.state.borrow().read_at)
    }
}

impl Search {
    /// Creates a search without an index.
    ///
    /// # Errors
    /// If `media.public_url` is invalid.
    pub(crate) fn new(shop: &Shop) -> anyhow::Result<Self> {
        let settings = shop.settings();
        let format = [&settings.format, settings.media.base_url()?].concat();
        let store = &shop.host().store;
        Ok(Self(Arc::new(Inner {
            shop: shop.clone(),
            settings: settings.search.clone(),
            analyzer: Analyzer::new(settings.catalog.language),
            format: format!(
                "{:x}",
                stanchion_web::conditional::body_hash(format.as_bytes())
            ),
            cursors: Cursors::new(store.instance().derive_key(CURSOR_CONTEXT)),
            state: watch::Sender::new(State {
                read_at: store.clock().monotonic(),
                ..State::default()
            }),
            follower: Follower::with_interval(FEED_INTERVAL),
            misses: Misses::default(),
        })))
    }

    /// Starts the task that opens or builds the index and keeps it up to date. Returns when the index is ready, or after three seconds.
    pub async fn start(&self) {
        let background = &self.0.shop.host().background;
        // Stored texts must also expire after the search was disabled.
        background.run("search-misses", Arc::clone(&self.0), misses::save);
        if self.0.settings.enabled {
            background.run("search-index", Arc::clone(&self.0), indexer::run);
            background.run("search-lag", Arc::clone(&self.0), indexer::measure_lag);
            background.run("search-peers", Arc::clone(&self.0), peers::watch);
            let _readiness_reports_the_rest = self.index().await;
        }
    }

    /// Returns why the server should get no traffic yet: it is building its first index, and another server has one.
    pub fn readiness_blocker(&self) -> Option<String> {
        self.progress().filter(|_| !self.0.state.borrow().is_alone)
    }

    /// Returns the progress of the first index, while the server waits for it.
    fn progress(&self) -> Option<String> {
        let state = self.0.state.borrow();
        let is_missing = self.0.settings.enabled && state.index.is_none();
        is_missing.then(|| {
            format!(
                "the search index is being built and has {} products so far",
                state.built
            )
        })
    }

    /// Returns the age of the index if it is more than a second: during an outage of the database, a large import or a new build.
    fn lag(&self) -> Option<Duration> {
        Some(self.0.age()).filter(|age| *age > MAX_AGE)
    }

    /// Searches for a caller, as fresh as the caller needs it, and within the concurrency limit of searches.
    /// It also checks that the caller may see the market.
    pub(crate) async fn search(
        &self,
        caller: &Caller,
        latest: Latest,
        mut query: Query,
        market: Option<&str>,
        cursor: Option<&str>,
    ) -> Result<Found, Problem> {
        match latest {
            Latest::Required => self.wait_for_feed(REQUIRED_WAIT).await?,
            Latest::Preferred if self.lag().is_none() => {
                let _the_response_shows_a_lag = self.wait_for_feed(PREFERRED_WAIT).await;
            }
            Latest::Preferred | Latest::Optional => {}
        }
        // A search must not hold a slot while it waits for the first index.
        let index = self.index().await?;
        let market = market
            .map(|key| find_market(&index.markets, key, caller))
            .transpose()?;
        query.market = market
            .clone()
            .map(|market| markets::to_indexed(market, index.currency.clone()));
        let guard = &self.0.shop.host().guard;
        let slot = guard.admit(Class::Searches, caller).await?;
        let (results, next_cursor) = self.find(&index, query, cursor, slot).await?;
        Ok(Found {
            index,
            market,
            results,
            next_cursor,
            lag: self.lag(),
        })
    }

    /// Waits until the index contains all changes that are committed now.
    async fn wait_for_feed(&self, timeout: Duration) -> Result<(), ShopError> {
        self.index().await?;
        let caught_up = self.0.follower.catch_up(timeout).await;
        caught_up.map_err(|error| ShopError::SearchUnavailable(format!("the search index {error}")))
    }

    /// Returns the present index.
    async fn index(&self) -> Result<Arc<Index>, ShopError> {
        if !self.0.settings.enabled {
            return Err(ShopError::SearchDisabled);
        }
        let mut state = self.0.state.subscribe();
        let index = async {
            state
                .wait_for(|state| state.index.is_some())
                .await
                .ok()?
                .index
                .clone()
        };
        let index = tokio::time::timeout(FIRST_INDEX, index)
            .await
            .ok()
            .flatten();
        index.ok_or_else(|| ShopError::SearchUnavailable(self.progress().unwrap_or_default()))
    }

    /// Searches on a blocking thread, after the position in `cursor`. Also returns the cursor of the next page. `permit` is kept until the
    /// search ends, even if the caller stops waiting. Categories can be given by key or by slug.
    async fn find<P: Send + 'static>(
        &self,
        index: &Arc<Index>,
        mut query: Query,
        cursor: Option<&str>,
        permit: P,
    ) -> Result<(Results, Option<String>), ShopError> {
        let shared = Arc::clone(index);
        let cursors = &self.0.cursors;
        // It is taken before the slugs are resolved, so that a cursor stays valid if its category is renamed or deleted.
        let fingerprint = query.fingerprint();
        let after = cursor.map(|text| {
            cursors
                .read(&fingerprint, text)
                .ok_or(CatalogError::InvalidCursor)
        });
        query.after = after.transpose()?;
        let requested = std::mem::take(&mut query.categories);
        let key_of = |requested: &str| index.categories.key_of(requested).to_owned();
        query.categories = requested.iter().map(|category| key_of(category)).collect();
        let in_rule = query
            .rule
            .as_mut()
            .map(|rule| index.categories.resolve_slugs(rule));
        if let Some((_, featured)) = index.categories.find_only(&requested) {
            query.featured = featured.clone();
        }
        let search =
            tokio::task::spawn_blocking(move || (shared.snapshot.search(&query), permit).0);
        let error = match search.await {
            Ok(Ok(mut results)) => {
                // The caller knows its categories only as it has spelled them.
                let keys: BTreeSet<_> = results
                    .unmatched
                    .extract_if(.., |value| matches!(value, FilterValue::Category(_)))
                    .collect();
                let unmatched = requested
                    .into_iter()
                    .filter(|category| !index.categories.is_always_public(&key_of(category)))
                    .chain(in_rule.unwrap_or_default())
                    .filter(|category| keys.contains(&FilterValue::Category(key_of(category))));
                results
                    .unmatched
                    .extend(unmatched.map(FilterValue::Category));
                let next = results
                    .next
                    .as_ref()
                    .map(|next| cursors.write(&fingerprint, next));
                return Ok((results, next));
            }
            Ok(Err(SearchError::InvalidQuery(reason))) => {
                return Err(CatalogError::InvalidQuery(reason).into());
            }
            Ok(Err(error)) => error.to_string(),
            Err(panic) => panic.to_string(),
        };
        Err(index.report_damage(&error))
    }
}
