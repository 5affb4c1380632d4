//! Invalidation: which cached values an entry of the change feed outdates.

use std::collections::BTreeSet;
use std::convert::Infallible;

use serde_json::json;
use stanchion_cache::Changes;
use stanchion_catalog::{
    CATEGORY_TOPIC, LOCALE_TOPIC, MARKET_TOPIC, ProductState, SAME_BREADCRUMBS, TOPIC,
};
use stanchion_kernel::Uuid;
use stanchion_stock::COMPONENT_TOPIC;
use stanchion_store::feed::{Entry, Kind};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Reserved, Store, StoreError};
use tokio::sync::mpsc;

use super::{ALL, CatalogCache, PURGE, PageKey};

const CHANGED_VARIANTS: &str = include_str!("changed_variants.sql");
const BUNDLES: &str = include_str!("bundles.sql");
/// Maximum number of values that wait for their load with the policy `through`. Their next reader
/// loads further ones.
const MAX_CHANGED: usize = 200_000;

/// Key of a value that the policy `through` loads again.
pub(super) enum Forgotten {
    Page(Uuid),
    Slug(String),
}

/// Entries that change availability. They do not name all pages that show it, because a sale would
/// have to look those up.
#[derive(Default)]
struct SupplyChanges {
    /// SKUs whose stock level may have changed.
    skus: Vec<String>,
    /// Products whose change concerns the bundles that contain their variants.
    products: Vec<Uuid>,
    /// The last transaction of these entries; `None` if there are none.
    transaction: Option<u64>,
}

impl CatalogCache {
    /// Keeps the cache up to date. Returns only if the change feed cannot be opened.
    ///
    /// # Errors
    /// Errors of the database at the start.
    pub async fn follow(&self) -> Result<Infallible, StoreError> {
        let (forgotten, to_load) = mpsc::channel(MAX_CHANGED);
        let apply = |changes: Changes<'_>| match changes {
            Changes::Any => {
                self.products.forget_all();
                self.slugs.forget_all();
                self.lists.forget_all();
                self.reload_table(&self.markets);
                self.reload_table(&self.locales);
            }
            Changes::One(entry) => self.apply(entry, &forgotten),
        };
        let look_up = |entries: &[Entry]| self.apply_supply(SupplyChanges::of(entries), &forgotten);
        tokio::select! {
            result = self.invalidator.follow_with(apply, look_up) => result,
            never = self.load_changed(to_load) => Ok(never),
        }
    }

    fn apply(&self, entry: &Entry, forgotten: &mpsc::Sender<Forgotten>) {
        let change = &entry.change;
        let transaction = entry.transaction;
        let purges_all = change.topic == PURGE && change.key == ALL;
        if change.topic == MARKET_TOPIC || purges_all {
            self.reload_table(&self.markets);
        }
        if change.topic == LOCALE_TOPIC || purges_all {
            self.reload_table(&self.locales);
        }
        if change.topic == CATEGORY_TOPIC {
            self.lists.forget_all_after(transaction);
            // A new or deleted category has no products, so it is in no page's breadcrumbs.
            if change.kind == Kind::Updated && change.state.as_deref() != Some(SAME_BREADCRUMBS) {
                self.products.forget_all_after(transaction);
            }
        }
        if change.topic != TOPIC && change.topic != PURGE {
            return;
        }
        self.lists.forget_all_after(transaction);
        match change.key.parse::<Uuid>() {
            Ok(id) if id.is_nil() => return,
            Ok(id) => self.forget(Forgotten::Page(id), transaction, forgotten),
            Err(_) => self.products.remove_all_after(transaction),
        }
        // A purge follows a manual change, which can have changed any slug.
        let Some(state) = ProductState::of(change) else {
            return self.slugs.forget_all_after(transaction);
        };
        if change.kind == Kind::Updated && state.former_slug.is_none() {
            return;
        }
        for slug in state.former_slug.into_iter().chain([state.slug]) {
            self.forget(Forgotten::Slug(slug), transaction, forgotten);
        }
    }

    /// Forgets the pages whose availability may have changed. After an error, the feed counts as
    /// unread until a retry succeeds.
    async fn apply_supply(
        &self,
        changes: SupplyChanges,
        forgotten: &mpsc::Sender<Forgotten>,
    ) -> Result<(), StoreError> {
        let Some(transaction) = changes.transaction else {
            return Ok(());
        };
        match changes.find_pages(&self.store).await {
            Ok(ids) => {
                for id in ids {
                    self.forget(Forgotten::Page(id), transaction, forgotten);
                }
            }
            Err(error) if error.is_transient() => return Err(error),
            // A retry would fail too, and a damaged row must not stop the feed.
            Err(error) => {
                tracing::warn!(%error, "cannot find the products whose availability has changed");
                self.products.remove_all_after(transaction);
            }
        }
        Ok(())
    }

    fn forget(&self, key: Forgotten, transaction: u64, forgotten: &mpsc::Sender<Forgotten>) {
        match &key {
            Forgotten::Page(id) => self.products.forget(&PageKey::Shop(*id), transaction),
            Forgotten::Slug(slug) => self.slugs.forget(slug, transaction),
        }
        // The first read of the feed can contain old changes.
        if self.write_through && self.invalidator.age().is_followed() {
            let _next_reader_loads_it = forgotten.try_send(key);
        }
    }
}

impl SupplyChanges {
    fn of(entries: &[Entry]) -> Self {
        let mut changes = Self::default();
        for entry in entries {
            let change = &entry.change;
            if change.topic == stanchion_stock::TOPIC || change.topic == COMPONENT_TOPIC {
                changes.skus.push(change.key.clone());
            } else if ProductState::of(change).is_some_and(|state| state.concerns_bundles) {
                changes.products.extend(change.key.parse::<Uuid>().ok());
            } else {
                continue;
            }
            changes.transaction = changes.transaction.max(Some(entry.transaction));
        }
        changes
    }

    /// Finds the products of the changed variants, and those of the bundles that contain them. If a
    /// variant has left a product or a bundle in the meantime, that product has an entry of its
    /// own.
    ///
    /// The queries use the feed's connection, so that a busy pool does not make the whole cache
    /// stale.
    async fn find_pages(&self, store: &Store) -> Result<BTreeSet<Uuid>, StoreError> {
        let variants = Query::new("cache_changed_variants", CHANGED_VARIANTS)
            .bind(json!(self.skus).to_string())
            .bind(json!(self.products).to_string())
            .reserved(Reserved::Feed);
        let mut pages = BTreeSet::new();
        let mut components = Vec::new();
        for (product_id, sku, is_component) in variants.read(store, read_variant).await? {
            pages.insert(product_id);
            if is_component {
                components.push(sku);
            }
        }
        if !components.is_empty() {
            let bundles = Query::new("cache_bundles", BUNDLES)
                .bind(json!(components).to_string())
                .reserved(Reserved::Feed);
            let product_id = |row: &Row<'_>| row.get::<Uuid>("product_id");
            pages.extend(bundles.read(store, product_id).await?);
        }
        Ok(pages)
    }
}

fn read_variant(row: &Row<'_>) -> Result<(Uuid, String, bool), StoreError> {
    Ok((
        row.get("product_id")?,
        row.lossy_text("sku")?,
        row.get("is_component")?,
    ))
}
