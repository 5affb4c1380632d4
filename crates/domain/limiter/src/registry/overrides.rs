//! Overrides: the rate and burst of single keys.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;
use stanchion_store::query::{Query, Row};

use super::change::LimitChange;
use super::row::{LimitRow, skip_invalid};
use super::{Registry, RegistryError};
use crate::limiter::Overrides;
use crate::{Check, Limit, LimitName, Rate};

/// Largest number of overrides of all limits. Every server keeps them in memory.
pub const MAX_OVERRIDES: i64 = 10_000;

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
            .set_override(key, row, self.is_fixed(name))
            .await?;
        self.reload_soon().await;
        // Otherwise the store would drop the bucket when it is full at the previous rate.
        if let Some(limit) = limiter.limit(name)
            && let Ok(nothing) = Check::new(&limiter.for_key(&limit, key), key, 0)
        {
            let _the_next_check_does_the_same = limiter.refund(nothing).await;
        }
        Ok(())
    }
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
