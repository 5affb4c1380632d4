//! What an indexer shares with the searches in its language.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use metrics::Label;
use stanchion_catalog::LanguageTag;
use stanchion_kernel::Clock;
use stanchion_search::{Analyzer, Language};
use stanchion_store::feed::Follower;
use tokio::sync::watch;

use super::Index;

/// Age from which an index counts as stale.
const MAX_AGE: Duration = Duration::from_secs(1);
/// Pause between two reads of the feed, unless a caller waits. The changes of this time share a
/// commit.
const FEED_INTERVAL: Duration = Duration::from_millis(250);

/// The index of one language, through all its changes and builds.
#[derive(Debug)]
pub(super) struct LiveIndex {
    /// `None` for the original texts.
    pub(super) locale: Option<LanguageTag>,
    pub(super) analyzer: Analyzer,
    pub(super) state: watch::Sender<State>,
    pub(super) follower: Follower,
    clock: Clock,
}

#[derive(Debug, Default)]
pub(super) struct State {
    pub(super) index: Option<Arc<Index>>,
    /// Number of products in the index that is being built.
    pub(super) built: usize,
    /// Monotonic time up to which the index contains all changes.
    pub(super) read_at: Duration,
    /// Whether the locale is a draft, which needs no index.
    pub(super) is_draft: bool,
}

impl LiveIndex {
    pub(super) fn new(locale: Option<LanguageTag>, language: Language, clock: &Clock) -> Self {
        Self {
            locale,
            analyzer: Analyzer::new(language),
            state: watch::Sender::new(State {
                read_at: clock.monotonic(),
                ..State::default()
            }),
            follower: Follower::with_interval(FEED_INTERVAL),
            clock: clock.clone(),
        }
    }

    pub(super) fn tag(&self) -> Option<&str> {
        self.locale.as_ref().map(LanguageTag::as_str)
    }

    pub(super) fn index(&self) -> Option<Arc<Index>> {
        self.state.borrow().index.clone()
    }

    pub(super) fn has_index(&self) -> bool {
        self.state.borrow().index.is_some()
    }

    pub(super) fn is_draft(&self) -> bool {
        self.state.borrow().is_draft
    }

    /// Follows the locale's status. The age of a new public locale's index counts from now.
    pub(super) fn set_draft(&self, is_draft: bool) {
        self.state.send_modify(|state| {
            if state.is_draft && state.index.is_none() {
                state.read_at = self.clock.monotonic();
            }
            state.is_draft = is_draft;
        });
    }

    pub(super) async fn wait_until(&self, condition: impl Fn(&State) -> bool) {
        let mut state = self.state.subscribe();
        // It cannot fail, because `self` has the sender.
        drop(state.wait_for(condition).await);
    }

    /// Returns the index as soon as there is one, or `None` after the timeout.
    pub(super) async fn wait_for_index(&self, timeout: Duration) -> Option<Arc<Index>> {
        let built = self.wait_until(|state| state.index.is_some());
        tokio::time::timeout(timeout, built).await.ok()?;
        self.index()
    }

    /// Describes the build for a caller who has waited in vain.
    pub(super) fn progress(&self) -> String {
        let locale = self
            .locale
            .as_ref()
            .map(|tag| format!(" for `{tag}`"))
            .unwrap_or_default();
        let built = self.state.borrow().built;
        format!("the search index{locale} is being built and has {built} products so far")
    }

    /// Returns the time since the last complete read of the feed.
    pub(super) fn age(&self) -> Duration {
        let state = self.state.borrow();
        if state.is_draft && state.index.is_none() {
            return Duration::ZERO;
        }
        self.clock.monotonic().saturating_sub(state.read_at)
    }

    /// Returns the age if it is more than a second: during an outage of the database, a large
    /// import or a new build.
    pub(super) fn lag(&self) -> Option<Duration> {
        Some(self.age()).filter(|age| *age > MAX_AGE)
    }

    pub(super) fn directory(&self, root: &Path) -> PathBuf {
        match &self.locale {
            Some(tag) => root.join(format!("locale-{tag}")),
            None => root.to_owned(),
        }
    }

    /// Adds `locale` to a metric's labels. The original's series have none.
    pub(super) fn metric_labels(&self, others: &[(&'static str, &'static str)]) -> Vec<Label> {
        let locale = self
            .locale
            .as_ref()
            .map(|tag| Label::new("locale", tag.to_string()));
        others.iter().map(Label::from).chain(locale).collect()
    }
}
