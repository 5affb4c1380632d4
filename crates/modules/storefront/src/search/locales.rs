//! One index for each public locale, because stems, typos and the order of names depend on the
//! language.
//!
//! The original's indexer learns of locales from the feed, and starts a task for each. That task
//! follows the feed by itself, so building the French index does not delay a new price in the
//! German one.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, PoisonError, RwLock};
use std::{fs, io};

use metrics::gauge;
use stanchion_catalog::{LanguageTag, Locales};
use stanchion_search::{Language, Location};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::{Inner, LiveIndex, indexer};

/// Number of locales whose indexes are built at the same time. A build keeps about two CPUs busy.
const MAX_BUILDS: usize = 1;
/// Number of locales that read a batch at the same time. An import wakes all 16, which would
/// otherwise take every connection.
const MAX_BATCHES: usize = 2;

#[derive(Debug)]
pub(super) struct LocaleIndexes {
    /// Includes the drafts. No locale is ever deleted, so neither is an entry.
    by_tag: RwLock<BTreeMap<String, Arc<LiveIndex>>>,
    builds: Semaphore,
    batches: Semaphore,
}

impl LocaleIndexes {
    pub(super) fn new() -> Self {
        Self {
            by_tag: RwLock::default(),
            builds: Semaphore::new(MAX_BUILDS),
            batches: Semaphore::new(MAX_BATCHES),
        }
    }

    pub(super) fn get(&self, tag: &str) -> Option<Arc<LiveIndex>> {
        self.by_tag
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .get(tag)
            .cloned()
    }

    pub(super) fn all(&self) -> Vec<Arc<LiveIndex>> {
        self.by_tag
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .values()
            .cloned()
            .collect()
    }

    /// Finds the best index that can answer now: that of `fr-CH`, or else that of `fr`.
    pub(super) fn closest_to(&self, tag: &LanguageTag) -> Option<Arc<LiveIndex>> {
        tag.with_parents()
            .filter_map(|tag| self.get(tag))
            .find(|live| live.has_index() && !live.is_draft())
    }

    /// Waits until an index may be built. The original's never waits.
    pub(super) async fn build_permit(&self, live: &LiveIndex) -> Option<SemaphorePermit<'_>> {
        live.locale.as_ref()?;
        self.builds.acquire().await.ok()
    }

    /// Like [`LocaleIndexes::build_permit`], for one large read. Drop it before asking for another.
    pub(super) async fn batch_permit(&self, live: &LiveIndex) -> Option<SemaphorePermit<'_>> {
        live.locale.as_ref()?;
        self.batches.acquire().await.ok()
    }
}

/// Starts a task for each new locale, and tells the others their status.
pub(super) fn follow(search: &Arc<Inner>, locales: &Locales) {
    let host = search.shop.host();
    let mut by_tag = search
        .locales
        .by_tag
        .write()
        .unwrap_or_else(PoisonError::into_inner);
    // After a restore, a locale can be missing.
    for (tag, live) in &*by_tag {
        live.set_draft(!locales.get(tag).is_some_and(|locale| locale.is_public()));
    }
    for locale in locales.iter() {
        let tag = &locale.tag;
        by_tag.entry(tag.to_string()).or_insert_with(|| {
            let live = Arc::new(LiveIndex::new(
                Some(tag.clone()),
                language(tag),
                &host.clock,
            ));
            live.set_draft(!locale.is_public());
            let state = (Arc::clone(search), Arc::clone(&live));
            host.background.run("search-locale", state, maintain);
            live
        });
    }
}

fn language(tag: &LanguageTag) -> Language {
    let code = match tag.language() {
        "nb" | "nn" => "no",
        code => code,
    };
    Language::new(code).unwrap_or(Language::NONE)
}

/// Runs a locale's indexer whenever the locale is public, forever.
async fn maintain((search, live): (Arc<Inner>, Arc<LiveIndex>)) {
    // Readiness depends only on the original's index, so that one gets the CPUs first.
    search
        .original
        .wait_until(|state| state.index.is_some())
        .await;
    let locale = live.tag();
    loop {
        if live.is_draft() {
            let directory = live.directory(&search.settings.directory);
            if let Ok(Err(error)) = tokio::task::spawn_blocking(move || remove(&directory)).await {
                tracing::warn!(locale, %error, "cannot delete the search index of a draft locale");
            }
            live.wait_until(|state| !state.is_draft).await;
        }
        indexer::run(&search, &live).await;
        live.state.send_modify(|state| {
            state.index = None;
            state.built = 0;
        });
        gauge!("stanchion_search_indexed_variants", live.metric_labels(&[])).set(0.0);
        // The original's indexer may not have seen the new status yet.
        tokio::time::sleep(indexer::RETRY).await;
    }
}

/// Deletes an index, unless another process has locked it.
fn remove(directory: &Path) -> io::Result<()> {
    if !directory.exists() {
        return Ok(());
    }
    let _lock = Location::directory(directory)?;
    fs::remove_dir_all(directory)
}
