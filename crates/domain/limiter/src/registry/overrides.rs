//! Overrides: the rate and burst of single keys.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;
use stanchion_store::feed::Change;
use stanchion_store::query::{Query, Row};

use super::change::LimitChange;
use super::row::{LimitRow, skip_invalid};
use super::{Registry, RegistryError};
use crate::limiter::Overrides;
use crate::{Check, Limit, LimitName, Rate};

/// Largest number of overrides of all limits. Every server keeps them in memory.
pub const MAX_OVERRIDES: i64 = 10_000;
/// Topic of overrides on the change feed. The key of a change is the limit's name, a space, and the
/// bucket key.
pub(super) const OVERRIDE_TOPIC: &str = "override";

pub(super) const FIND_OVERRIDE: &str = "SELECT name, key, tokens, period_us, burst, updated_at
    FROM stanchion_limiter.overrides WHERE name = $1 AND key = $2";

/// A rate and burst that replace those of a limit for one key, such as a customer with a larger
/// plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Override {
    /// Name of the limit, with the rate and burst of the key. The other settings are those of the
    /// overridden limit.
    pub limit: Limit,
    /// Key of the bucket.
    pub key: String,
    /// Time of the last change, by the database's clock.
    pub updated_at: Timestamp,
}

impl Override {
    fn from_row(row: &Row<'_>) -> Result<Self, StoreError> {
        let name: String = row.get("name")?;
        let key: String = row.get("key")?;
        let numbers: [i64; 3] = [row.get("tokens")?, row.get("period_us")?, row.get("burst")?];
        let [tokens, period_us, burst] = numbers.map(|number| number.try_into().unwrap_or(0));
        let rate = Rate::new(tokens, Duration::from_micros(period_us));
        let corrupt =
            |_| StoreError::Corrupt(format!("the override of `{name}` for the key {key:?}"));
        let limit = Limit::new(&name, rate, burst).map_err(corrupt)?;
        Ok(Self {
            limit,
            key,
            updated_at: row.time("updated_at")?,
        })
    }
}

/// The number of overrides at the last count, and the version of the change that counted them.
///
/// Every change, on any server, takes the next version and adds at most one override. If there were
/// 40 overrides at version 100, there are at most 540 at version 600, so that change need not count
/// them again.
#[derive(Debug, Default)]
pub(super) struct OverrideCount(Mutex<Option<(i64, i64)>>);

impl OverrideCount {
    /// Whether the change with this version is certain to find room for another override.
    pub(super) fn proves_room(&self, version: i64) -> bool {
        self.lock().is_some_and(|(count, counted_at)| {
            version >= counted_at && count + (version - counted_at) < MAX_OVERRIDES
        })
    }

    pub(super) fn record(&self, count: i64, version: i64) {
        *self.lock() = Some((count, version));
    }

    pub(super) fn forget(&self) {
        *self.lock() = None;
    }

    fn lock(&self) -> MutexGuard<'_, Option<(i64, i64)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Registry {
    /// Overrides of all limits, sorted by limit and key.
    ///
    /// # Errors
    /// Those of the database.
    pub async fn overrides(&self) -> Result<Vec<Override>, StoreError> {
        let sql = "SELECT name, key, tokens, period_us, burst, updated_at FROM stanchion_limiter.overrides ORDER BY name, key";
        let list = Query::new("limit_overrides", sql);
        let list = list.read(&self.0.store, |row| skip_invalid(Override::from_row(row)));
        Ok(list.await?.into_iter().flatten().collect())
    }

    /// Overrides a limit for one key with the rate and burst of `by`. `None` removes the override.
    ///
    /// The key's bucket keeps its debt, or as many tokens as fit into the new burst. Other servers
    /// learn of the change as after [`Registry::put`]. For `if_changed`, see
    /// [`Edit::if_changed`](super::Edit::if_changed).
    ///
    /// # Errors
    /// [`RegistryError::NotFound`], [`RegistryError::TooManyOverrides`], and database errors. An
    /// invalid key is reported as a database error.
    pub async fn set_override(
        &self,
        name: &LimitName,
        key: &str,
        by: Option<&Limit>,
        if_changed: Vec<Query>,
    ) -> Result<(), RegistryError> {
        let row = by.map(LimitRow::of).transpose()?;
        let limiter = &self.0.limiter;
        let change = LimitChange::begin(&self.0.store, name).await?;
        change
            .if_changed(if_changed)
            .set_override(key, row, self.is_fixed(name), &self.0.override_count)
            .await?;
        if limiter.limit(name).is_none() {
            // Another server has just created the limit.
            self.reload_soon().await;
        } else if let Err(error) = self
            .reload_overrides(vec![(name.clone(), key.to_owned())])
            .await
        {
            tracing::warn!(%error, "cannot read the changed override; it will take effect later");
        }
        // Otherwise the store would drop the bucket when it is full at the previous rate.
        if let Some(limit) = limiter.limit(name)
            && let Ok(nothing) = Check::new(&limiter.for_key(&limit, key), key, 0)
        {
            let _the_next_check_does_the_same = limiter.refund(nothing).await;
        }
        Ok(())
    }

    /// Reads the overrides of these limits and keys, and passes them to the limiter. A limit that
    /// the limiter does not know yet gets its overrides from the reload that adds it.
    pub(super) async fn reload_overrides(
        &self,
        changed: Vec<(LimitName, String)>,
    ) -> Result<(), StoreError> {
        let _one_at_a_time = self.0.reloading.lock().await;
        let find = |(name, key): &(LimitName, String)| {
            Query::new("limit_find_override", FIND_OVERRIDE)
                .bind(name.to_string())
                .bind(key.clone())
        };
        let queries = changed.iter().map(find).collect();
        let convert = |row: &Row<'_>| skip_invalid(Override::from_row(row));
        let found = Query::read_all(queries, &self.0.store, convert).await?;
        for ((name, key), mut rows) in changed.into_iter().zip(found) {
            if let Some(limit) = self.0.limiter.limit(&name) {
                let stored = rows.pop().flatten();
                let own = stored.map(|one| Arc::new(limit.overridden(&one.limit, one.updated_at)));
                self.0.limiter.replace_override(name, key, own);
            }
        }
        Ok(())
    }
}

/// Returns the limit and the bucket key of a change; `None` if it is not about an override.
pub(super) fn changed_override(change: &Change) -> Option<(LimitName, String)> {
    if change.topic != OVERRIDE_TOPIC {
        return None;
    }
    let (name, key) = change.key.split_once(' ')?;
    Some((name.parse().ok()?, key.to_owned()))
}

/// Joins overrides with their limits.
pub(super) fn apply(limits: &[Limit], overrides: Vec<Override>) -> Overrides {
    let limits: HashMap<_, _> = limits.iter().map(|limit| (limit.name(), limit)).collect();
    let mut applied = Overrides::new();
    for one in overrides {
        if let Some(limit) = limits.get(one.limit.name()) {
            let own = Arc::new(limit.overridden(&one.limit, one.updated_at));
            let keys = applied.entry(limit.name().clone()).or_default();
            keys.insert(one.key, own);
        }
    }
    applied
}
