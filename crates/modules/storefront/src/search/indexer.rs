//! The task that opens or builds the index, and applies the change feed to it.
//!
//! The index is a cache of the database. After a gap in the feed, damage or a panic it is built
//! again, while the old one keeps serving.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use metrics::{counter, gauge};
use stanchion_catalog::{
    CATEGORY_TOPIC, Fallbacks, LOCALE_TOPIC, Locales, MARKET_TOPIC, Markets, Product,
    SYNONYMS_TOPIC, TOPIC,
};
use stanchion_kernel::{Pacer, Uuid};
use stanchion_search::{Location, SearchError, Writer};
use stanchion_shop::ShopError;
use stanchion_stock::Level;
use stanchion_store::StoreError;
use stanchion_store::feed::{ClientPosition, Consumer, Page};
use tokio::sync::SemaphorePermit;
use tokio::time::sleep;

use super::bundles::Bundles;
use super::documents::{self, LEVELS};
use super::{Categories, Index, Inner, LiveIndex, locales, synonyms};
use crate::catalog_cache::{ALL, PURGE};

/// Pause before a failed build is repeated.
pub(super) const RETRY: Duration = Duration::from_secs(1);
/// Interval at which the position is saved although no product has changed, so that it is still in
/// the feed at the next start.
const SAVE_INTERVAL: Duration = Duration::from_mins(1);
/// Shortest time between two builds because of failed searches, so that one harmful query cannot
/// keep a CPU busy.
const DAMAGE_INTERVAL: Duration = Duration::from_secs(10);
/// Number of changes, or of stock levels, that are read at once.
const PAGE: usize = 5_000;
/// Largest number of products that are read at once, and the size in bytes from which a read
/// returns fewer.
const PRODUCTS: usize = 500;
const PRODUCT_BYTES: usize = 8 << 20;
/// Largest number of changed products that are indexed without yielding to sales, so that an edit
/// is searchable at once.
const EDITED_PRODUCTS: usize = 50;
/// Number of products between two log lines of a build.
const PROGRESS: usize = 20_000;

#[expect(
    clippy::large_enum_variant,
    reason = "it is returned once, and never stored"
)]
enum Failure {
    /// The step can be repeated.
    Database(ShopError),
    /// The files cannot be read or written, or tantivy has panicked.
    Index(String),
    /// The index must be built for this reason.
    Outdated(&'static str),
    /// The index must no longer be used, because its locale or one of its fallbacks has another
    /// status.
    Retired,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Database(error) => error.fmt(f),
            Self::Index(error) => f.write_str(error),
            Self::Outdated(reason) => f.write_str(reason),
            Self::Retired => f.write_str("the public locales have changed"),
        }
    }
}

impl<E: Into<ShopError>> From<E> for Failure {
    fn from(error: E) -> Self {
        Self::Database(error.into())
    }
}

/// Maintains an index until it is [retired](Failure::Retired), which the original's never is.
pub(super) async fn run(search: &Arc<Inner>, live: &LiveIndex) {
    let directory = &live.directory(&search.settings.directory);
    let mut location = Arc::new(Location::directory(directory).unwrap_or_else(|error| {
        tracing::warn!(directory = %directory.display(), %error, "cannot lock the search directory; the index is kept in memory");
        Location::memory()
    }));
    let mut opened = Indexer::open(search, live, &location).await;
    loop {
        let failure = match opened {
            Ok(indexer) => indexer.follow().await,
            Err(failure) => failure,
        };
        let reason = match failure {
            Failure::Database(error) => {
                tracing::warn!(locale = live.tag(), %error, "cannot read the products for the search index");
                live.follower.fail_waiting_calls();
                sleep(RETRY).await;
                // An index on disk is still valid if the database has failed while it was opened.
                opened = Indexer::open(search, live, &location).await;
                continue;
            }
            Failure::Index(error) => {
                tracing::warn!(locale = live.tag(), error, "the search index is damaged");
                "damage"
            }
            Failure::Outdated(reason) => reason,
            Failure::Retired => return,
        };
        let _permit = search.locales.build_permit(live).await;
        tracing::info!(locale = live.tag(), reason, "building the search index");
        counter!(
            "stanchion_search_builds_total",
            live.metric_labels(&[("reason", reason)])
        )
        .increment(1);
        opened = Indexer::build(search, live, &location).await;
        if let Err(Failure::Index(error)) = &opened {
            tracing::warn!(
                directory = %directory.display(),
                error,
                "cannot write the search index; it is kept in memory"
            );
            location = Arc::new(Location::memory());
            sleep(RETRY).await;
        }
    }
}

/// Reports the age of each index. It is a task of its own, so that it also shows an indexer that
/// hangs.
pub(super) async fn measure_lag(search: Arc<Inner>) {
    let report = |live: &LiveIndex| {
        let labels = live.metric_labels(&[("consumer", "search")]);
        gauge!("stanchion_feed_lag_seconds", labels).set(live.age().as_secs_f64());
    };
    loop {
        report(&search.original);
        for live in search.locales.all() {
            report(&live);
        }
        sleep(RETRY).await;
    }
}

/// Runs work of the index outside the async threads, and catches its panics.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, SearchError> + Send + 'static,
) -> Result<T, Failure> {
    let result = tokio::task::spawn_blocking(work).await;
    let result = result.map_err(|panic| Failure::Index(panic.to_string()))?;
    result.map_err(|error| Failure::Index(error.to_string()))
}

/// Returns the public locales whose texts belong in an index; `None` for the original's.
fn indexed_locales(live: &LiveIndex, locales: &Locales) -> Option<Fallbacks> {
    live.locale
        .as_ref()
        .map(|tag| locales.fallbacks(tag, false))
}

/// Returns the start of an index's note, which names everything whose change requires a new index.
fn note_prefix(search: &Inner, live: &LiveIndex, locales: &Locales) -> String {
    let mut prefix = search.format.clone();
    for locale in indexed_locales(live, locales).unwrap_or_default().locales() {
        prefix.extend([",", locale.tag.as_str()]);
    }
    prefix + " "
}

/// Reads the locales, and checks that the index is still needed.
async fn read_locales(search: &Arc<Inner>, live: &LiveIndex) -> Result<Locales, Failure> {
    let locales = search.shop.catalog().locales().await?;
    match &live.locale {
        None => locales::follow(search, &locales),
        Some(tag) if locales.get(tag.as_str()).is_some_and(|own| own.is_public()) => {}
        Some(_) => return Err(Failure::Retired),
    }
    Ok(locales)
}

struct Indexer<'a> {
    search: &'a Arc<Inner>,
    live: &'a LiveIndex,
    locales: Locales,
    /// The locales whose texts are indexed; `None` for the original texts.
    fallbacks: Option<Fallbacks>,
    writer: Arc<Mutex<Writer>>,
    /// Position in the feed at which the index was opened or built.
    start: ClientPosition,
    categories: Arc<Categories>,
    /// Products of changed categories or labels. They stay here until their new state is committed,
    /// so that an error loses none.
    outdated: BTreeSet<Uuid>,
    currency: String,
    markets: Markets,
    bundles: Bundles,
    is_damaged: Arc<AtomicBool>,
    /// Monotonic times at which the indexer has begun to follow the feed, and of the last commit.
    following_since: Duration,
    saved_at: Duration,
    /// Dropped after `writer`, because fields are dropped in this order.
    _last_reference: LastReference,
}

/// Drops the writer on a blocking thread, which a stopping process does not wait for.
///
/// When its writer is dropped, tantivy first indexes all queued documents. During a build these are
/// up to 10,000 products.
struct LastReference(Option<Arc<Mutex<Writer>>>);

impl Drop for LastReference {
    fn drop(&mut self) {
        let writer = self.0.take();
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn_blocking(move || drop(writer));
        }
    }
}

impl<'a> Indexer<'a> {
    /// Continues with the index on disk.
    async fn open(
        search: &'a Arc<Inner>,
        live: &'a LiveIndex,
        location: &Arc<Location>,
    ) -> Result<Self, Failure> {
        let location = Arc::clone(location);
        let analyzer = live.analyzer.clone();
        let permit = search.locales.batch_permit(live).await;
        let locales = read_locales(search, live).await?;
        let opened = blocking(move || Writer::open(&location, analyzer)).await?;
        drop(permit);
        let prefix = note_prefix(search, live, &locales);
        let store = &search.shop.host().store;
        let usable = opened.and_then(|(writer, note)| {
            let mut words = note.strip_prefix(&prefix)?.split(' ');
            let position = store.read_change_cursor(words.next()?)?;
            let unreadable: Vec<Uuid> = words.filter_map(|id| id.parse().ok()).collect();
            Some((writer, position, unreadable))
        });
        let (writer, position, unreadable) = usable.ok_or(Failure::Outdated("missing"))?;
        let mut indexer = Self::new(search, live, locales, writer, position.clone());
        indexer.load_categories().await?;
        indexer.load_labels().await?;
        // They are either reported again, or were repaired by hand while this server was not
        // running.
        if !unreadable.is_empty() {
            indexer.replace(&unreadable).await?;
            indexer.commit(&position).await?;
        }
        indexer.load_side_data().await?;
        Ok(indexer)
    }

    /// Builds a new index. The changes during the build follow from the feed.
    async fn build(
        search: &'a Arc<Inner>,
        live: &'a LiveIndex,
        location: &Arc<Location>,
    ) -> Result<Self, Failure> {
        let position = match search.shop.host().store.newest_change().await {
            Err(StoreError::ReadOnly(_)) => ClientPosition::UNKNOWN,
            position => position?,
        };
        let locales = read_locales(search, live).await?;
        let location = Arc::clone(location);
        let analyzer = live.analyzer.clone();
        let writer = blocking(move || Writer::create(&location, analyzer)).await?;
        let mut indexer = Self::new(search, live, locales, writer, position.clone());
        indexer.load_categories().await?;
        indexer.load_labels().await?;
        let mut after = None;
        let mut built = 0;
        loop {
            if live.is_draft() {
                return Err(Failure::Retired);
            }
            let _turn = indexer.pacer().turn().await;
            let catalog = search.shop.catalog();
            let scan = catalog.scan(after, &[]);
            let scanned = indexer.pacer().off_request_threads(scan).await?;
            let products = scanned.products;
            let prior = catalog.prior_prices_by_product(&products).await?;
            indexer.follow_currency(&products);
            built += products.len();
            if built % PROGRESS < products.len() {
                tracing::info!(
                    locale = live.tag(),
                    products = built,
                    "the search index is still being built"
                );
            }
            let fallbacks = indexer.fallbacks.clone();
            indexer
                .write(move |writer| documents::add(writer, &products, &prior, fallbacks.as_ref()))
                .await?;
            live.state.send_modify(|state| state.built = built);
            after = scanned.next;
            if after.is_none() {
                break;
            }
        }
        indexer.commit(&position).await?;
        indexer.load_side_data().await?;
        tracing::info!(
            locale = live.tag(),
            products = built,
            "built the search index"
        );
        // On a standby the index cannot catch up, so it is served as stale until the promotion.
        if position == ClientPosition::UNKNOWN {
            indexer.publish(None);
        }
        Ok(indexer)
    }

    fn new(
        search: &'a Arc<Inner>,
        live: &'a LiveIndex,
        locales: Locales,
        writer: Writer,
        start: ClientPosition,
    ) -> Self {
        let now = search.shop.host().clock.monotonic();
        let writer = Arc::new(Mutex::new(writer));
        Self {
            search,
            live,
            fallbacks: indexed_locales(live, &locales),
            locales,
            _last_reference: LastReference(Some(Arc::clone(&writer))),
            writer,
            start,
            categories: Arc::default(),
            outdated: BTreeSet::new(),
            currency: String::new(),
            markets: Markets::default(),
            bundles: Bundles::default(),
            is_damaged: Arc::default(),
            following_since: now,
            saved_at: now,
        }
    }

    /// Applies the feed until the index must be built again.
    async fn follow(mut self) -> Failure {
        self.following_since = self.saved_at;
        let live = self.live;
        let store = &self.search.shop.host().store;
        let tail = store.tail_from("search", self.start.clone()).page(PAGE);
        let tail = tail.in_background();
        match live.follower.follow(tail, &mut self).await {
            Failure::Database(_) if self.needs_repair() => Failure::Outdated("damage"),
            Failure::Database(_) => Failure::Outdated("standby"),
            failure => failure,
        }
    }

    fn needs_repair(&self) -> bool {
        let may_rebuild = self.now() > self.following_since + DAMAGE_INTERVAL;
        may_rebuild && self.is_damaged.load(Ordering::Relaxed)
    }

    fn has_published(&self) -> bool {
        self.live.has_index()
    }

    /// Writes a page of changes to the index. It can be repeated after an error, because it writes
    /// the current state of each product.
    async fn write_changes(&mut self, page: &Page) -> Result<(), Failure> {
        let mut ids = BTreeSet::new();
        let mut levels = Vec::new();
        let mut has_categories = false;
        let mut has_locales = false;
        let mut has_markets = false;
        let mut has_popularity = false;
        let mut has_synonyms = false;
        for change in page.entries.iter().map(|entry| &entry.change) {
            let key = &change.key;
            match (&*change.topic, key.parse::<Uuid>()) {
                (PURGE, _) if key == ALL => return Err(Failure::Outdated("purge")),
                (PURGE, Ok(id)) if id.is_nil() => has_popularity = true,
                (TOPIC | PURGE, Ok(id)) => _ = ids.insert(id),
                (CATEGORY_TOPIC, _) => has_categories = true,
                (LOCALE_TOPIC, _) => has_locales = true,
                (MARKET_TOPIC, _) => has_markets = true,
                (SYNONYMS_TOPIC, _) => has_synonyms = true,
                (stanchion_stock::COMPONENT_TOPIC, _) => self.bundles.sku_changed(key),
                (stanchion_stock::TOPIC, _) => {
                    levels.push((key.clone(), Level::of_change(change)));
                }
                _ => {}
            }
        }
        if has_locales {
            self.load_locales().await?;
        }
        if has_categories {
            self.load_categories().await?;
        }
        let ids: Vec<_> = ids.union(&self.outdated).copied().collect();
        // The whole page is one step, so that an import continues only when the index has it.
        let _turn = if ids.len() > EDITED_PRODUCTS {
            let turn = self.pacer().turn().await;
            self.pacer().off_request_threads(self.replace(&ids)).await?;
            Some(turn)
        } else {
            self.replace(&ids).await?;
            None
        };
        // The products can be newer than this page, so their prices may be meant for a market that
        // has just become private.
        if has_markets || (!ids.is_empty() && self.has_outdated_market().await?) {
            self.load_markets().await?;
        }
        if has_popularity {
            self.load_popularity().await?;
        }
        if has_synonyms {
            self.load_synonyms().await?;
        }
        self.set_availability(levels).await?;
        if !ids.is_empty() || self.now() > self.saved_at + SAVE_INTERVAL {
            self.commit(&page.position).await?;
            self.outdated.clear();
        }
        Ok(())
    }

    /// Replaces products by their current state. Deleted and unreadable ones leave the index.
    async fn replace(&mut self, mut ids: &[Uuid]) -> Result<(), Failure> {
        let catalog = self.search.shop.catalog();
        while !ids.is_empty() {
            let _permit = self.batch_permit().await;
            let wanted = &ids[..ids.len().min(PRODUCTS)];
            let found = catalog.stored_products(wanted, PRODUCT_BYTES).await?;
            let (outdated, rest) = ids.split_at(found.len());
            let outdated = outdated.to_vec();
            ids = rest;
            let mut products: Vec<Product> = found.into_iter().flatten().collect();
            products.retain(|product| catalog.check_readable(product).is_ok());
            let prior = catalog.prior_prices_by_product(&products).await?;
            self.follow_currency(&products);
            // The status and `track_stock` of a component affect its bundles.
            for variant in products.iter().flat_map(|product| &product.variants) {
                self.bundles.sku_changed(&variant.fields.sku);
            }
            let fallbacks = self.fallbacks.clone();
            self.write(move |writer| {
                outdated.iter().for_each(|id| writer.remove(*id));
                documents::add(writer, &products, &prior, fallbacks.as_ref())
            })
            .await?;
        }
        Ok(())
    }

    /// Takes the currency from products that are being indexed. The feed does not announce a new
    /// currency, but it can change only while the shop has no products.
    fn follow_currency(&mut self, products: &[Product]) {
        if let Some(product) = products.first() {
            product.currency().clone_into(&mut self.currency);
        }
    }

    /// Loads the data that the index keeps only in memory. Changes that the feed repeats afterwards
    /// lead to the same state.
    async fn load_side_data(&mut self) -> Result<(), Failure> {
        if let Some(currency) = self.search.shop.catalog().currency().await? {
            self.currency = currency;
        }
        self.load_markets().await?;
        self.load_popularity().await?;
        self.load_synonyms().await?;
        let stock = self.search.shop.stock().backend();
        let mut after = String::new();
        loop {
            let _permit = self.batch_permit().await;
            let rows = stock.rows_after(&after, PAGE as u32).await?;
            let Some(last) = rows.last() else {
                return Ok(());
            };
            after.clone_from(&last.sku);
            let levels = rows.iter().map(|row| (row.sku.clone(), row.level()));
            self.set_availability(levels.collect()).await?;
        }
    }

    /// Loads the categories. This must precede the products, which are indexed with their names.
    async fn load_categories(&mut self) -> Result<(), Failure> {
        let _permit = self.batch_permit().await;
        let categories = Categories::read(self.search.shop.catalog()).await?;
        let parents = categories.parents();
        let rules = categories.rules();
        self.write(|writer| {
            writer.set_rules(rules);
            writer.set_parents(parents)
        })
        .await?;
        let paths = categories.paths(self.fallbacks.as_ref());
        let outdated = self
            .write(|writer| writer.set_category_paths(paths))
            .await?;
        self.outdated.extend(outdated);
        self.categories = Arc::new(categories);
        Ok(())
    }

    async fn load_locales(&mut self) -> Result<(), Failure> {
        let _permit = self.batch_permit().await;
        let locales = read_locales(self.search, self.live).await?;
        if note_prefix(self.search, self.live, &locales)
            != note_prefix(self.search, self.live, &self.locales)
        {
            return Err(Failure::Retired);
        }
        let fallbacks = indexed_locales(self.live, &locales);
        self.locales = locales;
        if fallbacks != self.fallbacks {
            self.fallbacks = fallbacks;
            self.load_labels().await?;
        }
        Ok(())
    }

    /// Gives the writer the labels of values. Like the categories, they must precede the products.
    async fn load_labels(&mut self) -> Result<(), Failure> {
        let Some(fallbacks) = self.fallbacks.clone() else {
            return Ok(());
        };
        let outdated = self
            .write(move |writer| {
                let best_last = fallbacks
                    .locales()
                    .iter()
                    .rev()
                    .flat_map(|locale| locale.labels.iter())
                    .filter_map(|(name, value, label)| Some((name, value?, label)));
                writer.set_value_labels(best_last)
            })
            .await?;
        self.outdated.extend(outdated);
        Ok(())
    }

    async fn load_markets(&mut self) -> Result<(), Failure> {
        let catalog = self.search.shop.catalog();
        self.markets = catalog.markets_with_previous_values().await?;
        Ok(())
    }

    /// Whether one of the known markets has changed. This also lets a new rate overtake a large
    /// import.
    async fn has_outdated_market(&self) -> Result<bool, Failure> {
        if self.markets.is_empty() {
            return Ok(false);
        }
        let stored = self.search.shop.catalog().markets().await?;
        let stored_version = |key: &str| stored.get(key).map(|market| market.version);
        Ok(self
            .markets
            .iter()
            .any(|known| stored_version(&known.key) != Some(known.version)))
    }

    async fn load_popularity(&self) -> Result<(), Failure> {
        let _permit = self.batch_permit().await;
        let popular = self.search.shop.catalog().popularity().await?;
        self.write(move |writer| {
            writer.set_popularity(&popular);
            Ok(())
        })
        .await
    }

    async fn load_synonyms(&self) -> Result<(), Failure> {
        let synonyms = synonyms::load(&self.search.shop, self.fallbacks.as_ref()).await?;
        self.write(move |writer| {
            writer.set_synonyms(synonyms);
            Ok(())
        })
        .await
    }

    /// Sets the levels of SKUs, and those of the bundles that depend on them.
    async fn set_availability(&mut self, levels: Vec<(String, Level)>) -> Result<(), Failure> {
        let mut known = Vec::new();
        for (sku, level) in levels {
            self.bundles.sku_changed(&sku);
            match level {
                Level::Bundle => self.bundles.bundle_changed(sku),
                _ => known.push((sku, level.into())),
            }
        }
        known.extend(self.bundles.refresh(&self.search.shop).await?);
        if known.is_empty() {
            return Ok(());
        }
        self.write(move |writer| {
            for (sku, availability) in known {
                let rank = LEVELS.iter().position(|level| *level == availability);
                writer.set_availability(&sku, rank.unwrap_or(0) as u8);
            }
            Ok(())
        })
        .await
    }

    /// Saves the index with its position in the feed, and with the ids of the unreadable products
    /// that it lacks.
    async fn commit(&mut self, position: &ClientPosition) -> Result<(), Failure> {
        let cursor = self.search.shop.host().store.change_cursor(position);
        let unreadable = self.search.shop.catalog().known_unreadable();
        let words = std::iter::once(cursor).chain(unreadable.iter().map(Uuid::to_string));
        let note = note_prefix(self.search, self.live, &self.locales)
            + &words.collect::<Vec<_>>().join(" ");
        self.saved_at = self.now();
        self.write(move |writer| writer.commit(&note)).await
    }

    /// Lets searches use the last commit. It contains all changes before `read_at`.
    fn publish(&self, read_at: Option<Duration>) {
        let snapshot = self
            .writer
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .snapshot();
        gauge!(
            "stanchion_search_indexed_variants",
            self.live.metric_labels(&[])
        )
        .set(snapshot.variants() as f64);
        let index = Index {
            snapshot,
            locale: self.live.locale.clone(),
            locales: self.locales.clone(),
            categories: Arc::clone(&self.categories),
            currency: self.currency.clone(),
            markets: self.markets.clone(),
            is_damaged: Arc::clone(&self.is_damaged),
        };
        self.live.state.send_modify(|state| {
            state.index = Some(Arc::new(index));
            state.read_at = read_at.unwrap_or(state.read_at);
        });
    }

    async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Writer) -> Result<T, SearchError> + Send + 'static,
    ) -> Result<T, Failure> {
        let writer = Arc::clone(&self.writer);
        blocking(move || work(&mut writer.lock().unwrap_or_else(PoisonError::into_inner))).await
    }

    async fn batch_permit(&self) -> Option<SemaphorePermit<'a>> {
        self.search.locales.batch_permit(self.live).await
    }

    fn pacer(&self) -> &'a Pacer {
        &self.search.shop.host().guard.pacer
    }

    fn now(&self) -> Duration {
        self.search.shop.host().clock.monotonic()
    }
}

impl Consumer for Indexer<'_> {
    type Error = Failure;

    async fn apply(&mut self, page: &Page) -> Result<(), Failure> {
        if page.has_gap {
            return Err(Failure::Outdated("gap"));
        }
        self.write_changes(page).await?;
        // The first index is used only when it has caught up, because it can be days old.
        if page.fresh_as_of.is_some() || self.has_published() {
            self.publish(page.fresh_as_of);
        }
        if self.needs_repair() {
            return Err(Failure::Outdated("damage"));
        }
        Ok(())
    }

    fn is_fatal(&self, failure: &Failure) -> bool {
        match failure {
            // A standby has no feed that would bring the index on disk up to date.
            Failure::Database(ShopError::Store(StoreError::ReadOnly(_)))
                if !self.has_published() =>
            {
                true
            }
            Failure::Database(_) => self.needs_repair(),
            Failure::Index(_) | Failure::Outdated(_) | Failure::Retired => true,
        }
    }
}
