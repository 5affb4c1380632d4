//! Which index answers a search, and how long the search waits for it.

use std::sync::Arc;
use std::time::Duration;

use stanchion_catalog::LanguageTag;
use stanchion_shop::ShopError;

use super::{Index, LiveIndex, Search};

/// Longest wait for the index of a caller who requires the latest changes, and of one who only
/// prefers them.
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

impl Latest {
    fn timeout(self, live: &LiveIndex) -> Option<Duration> {
        match self {
            Self::Required => Some(REQUIRED_WAIT),
            Self::Preferred if live.lag().is_none() => Some(PREFERRED_WAIT),
            Self::Preferred | Self::Optional => None,
        }
    }
}

/// The index for one search.
pub(super) struct Choice {
    pub(super) index: Arc<Index>,
    /// Whether it stands in for the index of the requested locale, which is not built yet.
    pub(super) is_substitute: bool,
    /// Its age, if it is stale. A substitute always is.
    pub(super) lag: Option<Duration>,
}

impl Search {
    /// Returns the best index for a locale, as fresh as the caller needs it.
    pub(super) async fn choose(
        &self,
        locale: Option<&LanguageTag>,
        latest: Latest,
    ) -> Result<Choice, ShopError> {
        let Some(tag) = locale else {
            return self.choose_original(latest).await;
        };
        let mut closest = None;
        if let Some(live) = self.0.locales.closest_to(tag) {
            closest = catch_up(&live, latest).await?;
        }
        if let Some(exact) = closest.take_if(|choice| choice.index.missing_locale(tag).is_none()) {
            return Ok(exact);
        }
        // The locale may be new, and the original's indexer starts its build.
        let original = self.choose_original(latest).await?;
        let missing = original.index.missing_locale(tag);
        let Some(wanted) = missing.and_then(|tag| self.0.locales.get(tag)) else {
            return Ok(original);
        };
        if let Some(timeout) = latest.timeout(&wanted)
            && wanted.wait_for_index(timeout).await.is_some()
            && let Some(built) = catch_up(&wanted, latest).await?
        {
            return Ok(built);
        }
        if latest == Latest::Required {
            return Err(ShopError::SearchUnavailable(wanted.progress()));
        }
        let substitute = closest.unwrap_or(original);
        Ok(Choice {
            is_substitute: true,
            lag: substitute.lag.max(Some(wanted.age())),
            ..substitute
        })
    }

    async fn choose_original(&self, latest: Latest) -> Result<Choice, ShopError> {
        if !self.0.settings.enabled {
            return Err(ShopError::SearchDisabled);
        }
        let original = &self.0.original;
        let unavailable = || ShopError::SearchUnavailable(original.progress());
        original
            .wait_for_index(super::FIRST_INDEX)
            .await
            .ok_or_else(unavailable)?;
        catch_up(original, latest).await?.ok_or_else(unavailable)
    }
}

impl Index {
    /// Returns the best public locale for a tag, unless this is its index.
    fn missing_locale<'a>(&self, tag: &'a LanguageTag) -> Option<&'a str> {
        let own = self.locale.as_ref().map(LanguageTag::as_str);
        tag.with_parents()
            .find(|tag| {
                self.locales
                    .get(tag)
                    .is_some_and(|locale| locale.is_public())
            })
            .filter(|best| Some(*best) != own)
    }
}

/// Waits for the changes that the caller needs. Returns `None` if one of them has retired the
/// index.
async fn catch_up(live: &LiveIndex, latest: Latest) -> Result<Option<Choice>, ShopError> {
    if let Some(timeout) = latest.timeout(live) {
        let caught_up = tokio::select! {
            caught_up = live.follower.catch_up(timeout) => caught_up,
            () = live.wait_until(|state| state.index.is_none()) => return Ok(None),
        };
        if latest == Latest::Required {
            caught_up.map_err(|error| {
                ShopError::SearchUnavailable(format!("the search index {error}"))
            })?;
        }
    }
    Ok(live.index().map(|index| Choice {
        index,
        is_substitute: false,
        lag: live.lag(),
    }))
}
