//! All limits of a server: those in the database and those of the configuration.
//!
//! A change is stored together with an entry on the change feed. Every server follows the feed and
//! reloads the limits after a change, so no restart is needed. After a change of an override, it
//! reads only that override, because there can be thousands.

mod change;
mod history;
mod overrides;
mod placement;
mod row;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod usage;

use std::collections::HashSet;
use std::convert::Infallible;
use std::sync::{Arc, PoisonError, RwLock};

use stanchion_kernel::Timestamp;
use stanchion_store::feed::{Consumer, Follower, Page, Start};
use stanchion_store::query::Query;
use stanchion_store::{Migrations, Store, StoreError, migrations};
use tokio::sync::Mutex;

use self::change::LimitChange;
use self::overrides::{OverrideCount, changed_override};
use self::row::{skip_invalid, stored};
use crate::{Limit, LimitName, Limiter};

pub use overrides::{MAX_OVERRIDES, Override};
pub use placement::{Placed, Placing};
pub use usage::{QuotaPeriods, UsagePage};

/// Topic of limits on the change feed.
pub const TOPIC: &str = "limit";
/// Largest number of stored limits.
pub const MAX_STORED: usize = 1_000;

const FIND: &str = "SELECT name, tokens, period_us, burst, fallback, servers, shadow, parts, initial, durable, placement,
        version, updated_at, quota_period, quota_time_zone, quota_plans
    FROM stanchion_limiter.limits WHERE name = $1";

/// The tables of this crate.
pub const MIGRATIONS: Migrations = migrations! {
    component: "limiter",
    steps: [
        "0001_init",
        "0002_quotas",
        "0003_plans",
    ],
};

/// A stored limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stored {
    /// The limit.
    pub limit: Limit,
    /// Which requests the limit applies to, as text that only the server interprets; see
    /// [`Placing`]. It is `None` for a limit that applications check explicitly.
    pub placement: Option<String>,
    /// Version of the last change. All limits share one sequence of versions.
    pub version: i64,
    /// Time of the last change, by the database's clock.
    pub updated_at: Timestamp,
}

/// A condition that the stored limit must meet for a change to be applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Precondition {
    /// No condition. The limit need not exist.
    None,
    /// The limit must exist.
    Exists,
    /// The limit must exist, and have one of these versions.
    OneOf(Vec<i64>),
}

impl Precondition {
    fn allows(&self, current: Option<i64>) -> bool {
        match (self, current) {
            (Self::None, _) | (Self::Exists, Some(_)) => true,
            (Self::OneOf(versions), Some(current)) => versions.contains(&current),
            (_, None) => false,
        }
    }
}

/// Reason why a limit was not changed.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RegistryError {
    /// The configuration sets this limit, so it cannot be changed.
    #[error("the limit is set by the configuration")]
    Fixed,
    /// There is no stored limit with this name, or no override of this key.
    #[error("there is no such limit")]
    NotFound,
    /// The precondition is not met.
    #[error("the limit has changed")]
    Conflict {
        /// Current version; `None` when there is no such limit.
        current: Option<i64>,
    },
    /// The change would give a quota another period or time zone, or turn it into a token bucket.
    #[error(
        "a quota's period and time zone cannot change; create another limit, or delete this one first"
    )]
    QuotaChanged,
    /// There are already [`MAX_STORED`] limits.
    #[error("no more than {MAX_STORED} limits can be stored")]
    Full,
    /// The largest number of limits with a placement is reached.
    #[error("no more than {max} stored limits can apply to routes")]
    TooManyPlaced {
        /// [`Placing::max`].
        max: usize,
    },
    /// The largest number of overrides is reached.
    #[error("no more than {MAX_OVERRIDES} overrides can be stored")]
    TooManyOverrides,
    /// Error of the database.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Limits of the configuration and of the database. Cheap to clone.
///
/// [`Registry::reload`] passes them to the [`Limiter`], and [`Registry::follow`] does so after each
/// change.
#[derive(Clone, Debug)]
pub struct Registry(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    store: Store,
    limiter: Limiter,
    fixed: Vec<Limit>,
    placing: Placing,
    /// Names of the stored limits that have a placement.
    placed: RwLock<HashSet<LimitName>>,
    override_count: OverrideCount,
    /// Moment from which the fixed limits apply.
    started: Timestamp,
    /// Allows one reload at a time, so that an older state never replaces a newer one.
    reloading: Mutex<()>,
}

impl Registry {
    /// Creates a registry of the stored limits and the `fixed` ones from the configuration. A fixed
    /// limit takes precedence over a stored one with the same name.
    #[must_use]
    pub fn new(store: &Store, limiter: Limiter, fixed: Vec<Limit>) -> Self {
        Self::placing(store, limiter, fixed, Placing::default())
    }

    /// Like [`Registry::new`], for a server that applies stored limits to its own requests.
    #[must_use]
    pub fn placing(store: &Store, limiter: Limiter, fixed: Vec<Limit>, placing: Placing) -> Self {
        Self(Arc::new(Inner {
            store: store.clone(),
            limiter,
            fixed,
            placing,
            placed: RwLock::default(),
            override_count: OverrideCount::default(),
            started: store.clock().now(),
            reloading: Mutex::default(),
        }))
    }

    /// The limiter that uses the limits.
    #[must_use]
    pub fn limiter(&self) -> &Limiter {
        &self.0.limiter
    }

    /// Limits of the configuration.
    #[must_use]
    pub fn fixed(&self) -> &[Limit] {
        &self.0.fixed
    }

    /// Whether the configuration sets a limit with this name.
    #[must_use]
    pub fn is_fixed(&self, name: &LimitName) -> bool {
        self.0.fixed.iter().any(|limit| limit.name() == name)
    }

    /// Whether the stored limit with this name has a [placement](Stored::placement), even one that
    /// this server does not apply.
    ///
    /// Call it after you get the limit from the limiter, so that the answer is at least as recent
    /// as that limit.
    #[must_use]
    pub fn is_placed(&self, name: &LimitName) -> bool {
        let placed = self.0.placed.read().unwrap_or_else(PoisonError::into_inner);
        placed.contains(name)
    }

    /// Stored limits, sorted by name; at most [`MAX_STORED`].
    ///
    /// # Errors
    /// Those of the database.
    pub async fn list(&self) -> Result<Vec<Stored>, StoreError> {
        let sql = "SELECT name, tokens, period_us, burst, fallback, servers, shadow, parts, initial, durable, placement,
                version, updated_at, quota_period, quota_time_zone, quota_plans
            FROM stanchion_limiter.limits ORDER BY name";
        let list =
            Query::new("limit_list", sql).read(&self.0.store, |row| skip_invalid(stored(row)));
        Ok(list.await?.into_iter().flatten().collect())
    }

    /// Finds a stored limit.
    ///
    /// # Errors
    /// Those of the database.
    pub async fn get(&self, name: &LimitName) -> Result<Option<Stored>, StoreError> {
        let find = Query::new("limit_find", FIND).bind(name.to_string());
        Ok(find.read(&self.0.store, stored).await?.pop())
    }

    /// Creates or replaces a limit, and returns whether it is new. It takes effect here
    /// immediately, and on other servers when they read the change feed.
    ///
    /// # Errors
    /// A [`RegistryError`] if the limit could not be stored.
    pub async fn put(
        &self,
        limit: Limit,
        precondition: &Precondition,
    ) -> Result<(Stored, bool), RegistryError> {
        let edit = self.edit(limit.name()).await?;
        edit.put(&limit, None, precondition).await
    }

    /// Starts a read-modify-write of one limit. Other changes, to any limit, wait until the
    /// [`Edit`] is stored or dropped.
    ///
    /// # Errors
    /// [`RegistryError::Fixed`], and those of the database.
    pub async fn edit(&self, name: &LimitName) -> Result<Edit<'_>, RegistryError> {
        if self.is_fixed(name) {
            return Err(RegistryError::Fixed);
        }
        Ok(Edit {
            registry: self,
            change: LimitChange::begin(&self.0.store, name).await?,
        })
    }

    /// Deletes a limit and its overrides, and returns the version of that change. If the name is
    /// used again, the new limit gets new buckets. For `if_changed`, see [`Edit::if_changed`].
    ///
    /// # Errors
    /// As for [`Registry::put`], and [`RegistryError::NotFound`].
    pub async fn delete(
        &self,
        name: &LimitName,
        precondition: &Precondition,
        if_changed: Vec<Query>,
    ) -> Result<i64, RegistryError> {
        if self.is_fixed(name) {
            return Err(RegistryError::Fixed);
        }
        let change = LimitChange::begin(&self.0.store, name).await?;
        let version = change.if_changed(if_changed).delete(precondition).await?;
        self.reload_soon().await;
        Ok(version)
    }

    /// Reads the stored limits and passes all limits to the limiter, each with its
    /// [`LimitHistory`](crate::LimitHistory).
    ///
    /// # Errors
    /// Those of the database. The limiter keeps its limits then.
    pub async fn reload(&self) -> Result<(), StoreError> {
        let _one_at_a_time = self.0.reloading.lock().await;
        // The database may have been restored.
        self.0.override_count.forget();
        let mut limits = Vec::new();
        let mut placements = Vec::new();
        let stored = self.list().await?.into_iter();
        for stored in stored.filter(|stored| !self.is_fixed(stored.limit.name())) {
            let mut limit = stored.limit;
            if let Some(placement) = stored.placement {
                let is_local = (self.0.placing.is_local)(limit.name(), &placement);
                placements.push((limit.name().clone(), placement));
                limit = limit.kept_locally(is_local);
            }
            limits.push((limit, stored.updated_at));
        }
        let fixed = self
            .0
            .fixed
            .iter()
            .map(|limit| (limit.clone(), self.0.started));
        limits.extend(fixed);
        let mut limits = history::attach(&self.0.store, limits).await?;
        for limit in limits
            .iter_mut()
            .filter(|limit| !self.is_fixed(limit.name()))
        {
            // No store has to find the buckets of a deleted limit. They are never used again, and
            // expire when they are full.
            let created_us = limit
                .origin()
                .history
                .as_ref()
                .map(|history| history.created_us);
            *limit = limit.clone().with_own_buckets(created_us.unwrap_or(0));
        }
        let overrides = overrides::apply(&limits, self.overrides().await?);
        // This comes first, so that a new limit with a placement never appears to have none.
        let placed = placements.iter().map(|(name, _)| name.clone()).collect();
        *self
            .0
            .placed
            .write()
            .unwrap_or_else(PoisonError::into_inner) = placed;
        self.0.limiter.replace_overrides(overrides);
        self.0.limiter.replace(limits);
        let find = |(name, placement)| Some((self.0.limiter.limit(&name)?, placement));
        (self.0.placing.apply)(placements.into_iter().filter_map(find).collect());
        Ok(())
    }

    /// Reloads after a stored change. An error is only logged, because [`Registry::follow`] reloads
    /// as well.
    async fn reload_soon(&self) {
        if let Err(error) = self.reload().await {
            tracing::warn!(%error, "cannot read the changed limits; they will take effect later");
        }
    }

    /// Follows the change feed and reloads the limits after each change. It returns only on an
    /// error.
    ///
    /// # Errors
    /// Those of the database when the feed cannot be opened.
    pub async fn follow(&self) -> Result<Infallible, StoreError> {
        let tail = self.0.store.tail("limits", Start::Now).await?;
        let mut reloader = Reloader {
            registry: self,
            // Changes before this moment are not on the tail.
            is_stale: true,
        };
        Err(Follower::default().follow(tail, &mut reloader).await)
    }
}

/// A change of one limit in progress; see [`Registry::edit`].
pub struct Edit<'a> {
    registry: &'a Registry,
    change: LimitChange,
}

impl Edit<'_> {
    /// Reads the limit; `None` if it is not stored or its row is invalid.
    ///
    /// # Errors
    /// Those of the database.
    pub async fn current(&mut self) -> Result<Option<Stored>, StoreError> {
        self.change.find().await
    }

    /// Adds statements that run last in the transaction, such as the insert of an audit entry. They
    /// are skipped if nothing changes.
    #[must_use]
    pub fn if_changed(mut self, queries: Vec<Query>) -> Self {
        self.change = self.change.if_changed(queries);
        self
    }

    /// Like [`Registry::put`], but also stores which requests the limit applies to; see
    /// [`Placing`].
    ///
    /// # Errors
    /// A [`RegistryError`] if the limit could not be stored.
    pub async fn put(
        self,
        limit: &Limit,
        placement: Option<String>,
        precondition: &Precondition,
    ) -> Result<(Stored, bool), RegistryError> {
        let Self { registry, change } = self;
        let max_placed = registry.0.placing.max;
        let put = change
            .put(limit, placement, max_placed, precondition)
            .await?;
        registry.reload_soon().await;
        Ok(put)
    }
}

struct Reloader<'a> {
    registry: &'a Registry,
    is_stale: bool,
}

impl Consumer for Reloader<'_> {
    type Error = StoreError;

    async fn apply(&mut self, page: &Page) -> Result<(), StoreError> {
        let has_change = page.entries.iter().any(|entry| entry.change.topic == TOPIC);
        if self.is_stale || page.has_gap || has_change {
            self.registry.reload().await?;
        } else {
            let changes = page.entries.iter().map(|entry| &entry.change);
            let changed = changes.filter_map(changed_override).collect();
            self.registry.reload_overrides(changed).await?;
        }
        self.is_stale = false;
        Ok(())
    }
}
