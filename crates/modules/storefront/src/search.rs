//! The search indexes of a server. Background tasks feed them from the change feed, so that writes
//! never wait for them.

mod bundles;
mod categories;
mod choice;
mod documents;
mod filled;
mod indexer;
mod live;
mod locales;
mod markets;
mod misses;
mod peers;
mod rules;
mod synonyms;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use stanchion_catalog::{
    CatalogError, Fallbacks, LanguageTag, Locales, Market, Markets, ViewContext,
};
use stanchion_guard::Class;
use stanchion_search::{FilterValue, Hit, Query, Results, SearchError, Snapshot, Sort};
use stanchion_shop::access::{can_read_inactive, find_market};
use stanchion_shop::{SearchSection, Shop, ShopError};
use stanchion_store::Cursors;
use stanchion_web::auth::Caller;
use stanchion_web::extract::{once, unknown};
use stanchion_web::problem::{Problem, ProblemKind};
use tokio::sync::Mutex;

use self::categories::Categories;
pub(crate) use self::categories::{category_name, category_translation};
use self::choice::Choice;
pub(crate) use self::choice::Latest;
pub(crate) use self::documents::{DISABLED, SearchItem};
use self::filled::Evaluation;
use self::live::LiveIndex;
use self::locales::LocaleIndexes;
use self::misses::Misses;
pub(crate) use self::rules::parse_rule;

/// Purpose of the key for cursors.
const CURSOR_CONTEXT: &str = "stanchion 2026-12 search cursor check";
/// Time for which a starting server, and then each search, waits for the first index. A small
/// catalog needs less.
const FIRST_INDEX: Duration = Duration::from_secs(3);

/// The market and the locale that a caller has asked for.
#[derive(Debug, Default)]
pub(crate) struct RequestedView {
    pub(crate) market: Option<String>,
    pub(crate) locale: Option<LanguageTag>,
}

impl RequestedView {
    /// Reads the parameter `market` or `locale`, and rejects any other.
    pub(crate) fn set(&mut self, name: &str, value: String) -> Result<(), Problem> {
        match name {
            "market" => once(&mut self.market, name, value),
            "locale" => {
                let tag = LanguageTag::try_from(value).map_err(|error| {
                    Problem::new(ProblemKind::BAD_REQUEST).detail(format!("`locale` {error}"))
                })?;
                once(&mut self.locale, name, tag)
            }
            _ => Err(unknown(name)),
        }
    }
}

/// A page of results.
pub(crate) struct Found {
    /// The state of the index that was searched.
    pub(crate) index: Arc<Index>,
    /// The requested market in that state.
    market: Option<Arc<Market>>,
    /// The locales from which the caller gets texts, if it has asked for one.
    pub(crate) fallbacks: Option<Fallbacks>,
    /// Whether another language's index has answered, because the locale's own is not built yet.
    pub(crate) is_substitute: bool,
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
    /// Hash of everything besides the products that the stored items depend on.
    format: String,
    cursors: Cursors,
    /// The index of the original texts.
    original: LiveIndex,
    locales: LocaleIndexes,
    /// Whether this server has found that no other one has an index.
    is_alone: AtomicBool,
    misses: Misses,
    rule_evaluation: Arc<Mutex<Option<Evaluation>>>,
}

/// A state of the index.
#[derive(Debug)]
pub(crate) struct Index {
    snapshot: Snapshot,
    /// `None` for the original texts.
    pub(crate) locale: Option<LanguageTag>,
    /// Whether a search has failed. All states of one index share it.
    is_damaged: Arc<AtomicBool>,
    pub(crate) categories: Arc<Categories>,
    /// The shop's currency, so that a search needs no database. It is empty until the shop has one,
    /// and with it a product.
    currency: String,
    markets: Markets,
    locales: Locales,
}

impl Found {
    /// Returns the currency of the results.
    pub(crate) fn currency(&self) -> &str {
        match &self.market {
            Some(market) => &market.fields.currency,
            None => &self.index.currency,
        }
    }

    /// Builds the item of each hit. A damaged one fails them all, because a page without it would
    /// contradict its total.
    pub(crate) fn items<'a>(&'a self, hits: &'a [Hit]) -> Result<Vec<SearchItem<'a>>, ShopError> {
        let index = &self.index;
        let context = ViewContext::new(self.market.as_deref()).with_locale(self.fallbacks.as_ref());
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
    /// Names the language in which a cursor is valid. Another index matches and sorts words
    /// differently, so it would skip or repeat products if it continued such a search. Other
    /// cursors outlast a substitute.
    fn cursor_locale(&self, requested: &LanguageTag, query: &Query) -> String {
        let uses_words =
            !query.text.is_empty() || matches!(query.sort, Sort::Name | Sort::NameDescending);
        match &self.locale {
            Some(own) if uses_words => format!("{requested} {own}"),
            _ => requested.to_string(),
        }
    }

    /// Asks the indexer for a new index, and returns the error for the caller.
    fn report_damage(&self, error: &str) -> ShopError {
        if !self.is_damaged.swap(true, Ordering::Relaxed) {
            tracing::warn!(error, "a search index query failed");
        }
        ShopError::SearchUnavailable("the search index is damaged and will be rebuilt".to_owned())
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
            format: format!(
                "{:x}",
                stanchion_web::conditional::body_hash(format.as_bytes())
            ),
            cursors: Cursors::new(store.instance().derive_key(CURSOR_CONTEXT)),
            original: LiveIndex::new(None, settings.catalog.language, &shop.host().clock),
            locales: LocaleIndexes::new(),
            is_alone: AtomicBool::new(false),
            misses: Misses::default(),
            rule_evaluation: Arc::default(),
        })))
    }

    /// Starts the task that opens or builds the index and keeps it up to date. Returns when the
    /// index is ready, or after three seconds.
    pub async fn start(&self) {
        let background = &self.0.shop.host().background;
        // Stored texts must also expire after the search was disabled.
        background.run("search-misses", Arc::clone(&self.0), misses::save);
        if self.0.settings.enabled {
            background.run("search-index", Arc::clone(&self.0), |search| async move {
                indexer::run(&search, &search.original).await;
            });
            background.run("search-lag", Arc::clone(&self.0), indexer::measure_lag);
            background.run("search-peers", Arc::clone(&self.0), peers::watch);
            let _readiness_reports_the_rest = self.0.original.wait_for_index(FIRST_INDEX).await;
        }
    }

    /// Returns why the server should get no traffic yet: it is building its first index, and
    /// another server has one.
    pub fn readiness_blocker(&self) -> Option<String> {
        let is_missing = self.0.settings.enabled && !self.0.original.has_index();
        (is_missing && !self.0.is_alone.load(Ordering::Relaxed)).then(|| self.0.original.progress())
    }

    /// Searches for a caller, as fresh as the caller needs it, and within the concurrency limit of
    /// searches. It also checks that the caller may see the market.
    pub(crate) async fn search(
        &self,
        caller: &Caller,
        latest: Latest,
        mut query: Query,
        view: &RequestedView,
        cursor: Option<&str>,
    ) -> Result<Found, Problem> {
        let locale = view.locale.as_ref();
        // A search must not hold a slot while it waits for an index.
        let Choice {
            index,
            is_substitute,
            lag,
        } = self.choose(locale, latest).await?;
        let fallbacks = locale.map(|tag| index.locales.fallbacks(tag, can_read_inactive(caller)));
        query.locale = locale.map(|tag| index.cursor_locale(tag, &query));
        let market = view
            .market
            .as_deref()
            .map(|key| find_market(&index.markets, key, caller))
            .transpose()?;
        query.market = market
            .clone()
            .map(|market| markets::to_indexed(market, index.currency.clone()));
        let guard = &self.0.shop.host().guard;
        let slot = guard.admit(Class::Searches, caller).await?;
        let requested = query.categories.clone();
        let (mut results, next_cursor) = self.find(&index, query, cursor, slot).await?;
        // A category without results is still public if a rule fills one of its descendants, or
        // fills it in another market.
        for category in requested {
            let key = index.categories.key_of(&category).to_owned();
            let filter = FilterValue::Category(category);
            if results.unmatched.contains(&filter)
                && index.categories.has_rule_within(&key)
                && self.filled_by_rules(latest).await.contains(&key)
            {
                results.unmatched.remove(&filter);
            }
        }
        Ok(Found {
            index,
            market,
            fallbacks,
            is_substitute,
            results,
            next_cursor,
            lag,
        })
    }

    /// Searches on a blocking thread, after the position in `cursor`. Also returns the cursor of
    /// the next page. `permit` is kept until the search ends, even if the caller stops waiting.
    /// Categories can be given by key or by slug.
    async fn find<P: Send + 'static>(
        &self,
        index: &Arc<Index>,
        mut query: Query,
        cursor: Option<&str>,
        permit: P,
    ) -> Result<(Results, Option<String>), ShopError> {
        let shared = Arc::clone(index);
        let cursors = &self.0.cursors;
        // It is taken before the slugs are resolved, so that a cursor stays valid if its category
        // is renamed or deleted.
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
