//! Changes of stored limits. Each one locks the row of the revision first, so they happen one after
//! another.

use stanchion_store::feed::{Change, Kind, append};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError, Tx};

use super::overrides::{FIND_OVERRIDE, OVERRIDE_TOPIC, OverrideCount};
use super::row::{LimitRow, skip_invalid, stored};
use super::{FIND, MAX_OVERRIDES, MAX_STORED, Precondition, RegistryError, Stored, TOPIC};
use crate::{Limit, LimitName};

pub(super) const NEXT_VERSION: &str =
    "UPDATE stanchion_limiter.revision SET version = version + 1 WHERE id = 1 RETURNING version";
pub(super) const VERSION: &str = "SELECT version FROM stanchion_limiter.limits WHERE name = $1";
const DELETE_HISTORY: &str = "DELETE FROM stanchion_limiter.histories WHERE name = $1";
pub(super) const DELETE: [&str; 3] = [
    "DELETE FROM stanchion_limiter.limits WHERE name = $1",
    DELETE_HISTORY,
    "DELETE FROM stanchion_limiter.overrides WHERE name = $1",
];
pub(super) const DELETE_OVERRIDE: &str =
    "DELETE FROM stanchion_limiter.overrides WHERE name = $1 AND key = $2 RETURNING key";

/// A change of one limit in progress. It is rolled back unless one of its methods succeeds.
pub(super) struct LimitChange {
    tx: Tx,
    name: String,
    /// Version of this change.
    version: i64,
    /// Version of the limit before it; `None` if the limit is not stored.
    current: Option<i64>,
    /// The caller's statements, which run last, and only if something changes.
    if_changed: Vec<Query>,
}

impl LimitChange {
    /// Waits for other changes to finish.
    pub(super) async fn begin(store: &Store, name: &LimitName) -> Result<Self, StoreError> {
        let mut tx = store.begin().await?;
        let name = name.to_string();
        let next = Query::new("limit_next_version", NEXT_VERSION);
        let version = only(next.run_in(&mut tx, |row| row.get("version")).await?)?;
        let find = Query::new("limit_version", VERSION).bind(name.clone());
        let current = find.run_in(&mut tx, |row| row.get("version")).await?.pop();
        Ok(Self {
            tx,
            name,
            version,
            current,
            if_changed: Vec::new(),
        })
    }

    pub(super) fn if_changed(mut self, queries: Vec<Query>) -> Self {
        self.if_changed = queries;
        self
    }

    /// Reads the limit. An invalid row counts as missing, so that it can be replaced.
    pub(super) async fn find(&mut self) -> Result<Option<Stored>, StoreError> {
        let find = self.query("limit_find", FIND);
        let found = find.run_in(&mut self.tx, |row| skip_invalid(stored(row)));
        Ok(found.await?.pop().flatten())
    }

    /// Stores the limit, and returns whether it is new.
    pub(super) async fn put(
        mut self,
        limit: &Limit,
        placement: Option<String>,
        max_placed: usize,
        precondition: &Precondition,
    ) -> Result<(Stored, bool), RegistryError> {
        let current = self.current;
        let is_new = self.current.is_none();
        if !precondition.allows(current) {
            return Err(RegistryError::Conflict { current });
        }
        if is_new && self.count().await? >= MAX_STORED as i64 {
            return Err(RegistryError::Full);
        }
        if placement.is_some() && self.others_placed().await? >= max_placed {
            return Err(RegistryError::TooManyPlaced { max: max_placed });
        }
        let old = self.find().await?;
        // What a key has used would mean nothing in another calendar.
        let old_quota = old.as_ref().and_then(|old| old.limit.quota());
        if old_quota.is_some() && old_quota != limit.quota() {
            return Err(RegistryError::QuotaChanged);
        }
        // Any application could run up debts while the limit was for checks. Without its history,
        // the limit gets new buckets.
        if placement.is_some() && old.as_ref().is_some_and(|old| old.placement.is_none()) {
            let delete = self.query("limit_delete", DELETE_HISTORY);
            delete.run_in(&mut self.tx, |_| Ok(())).await?;
        }
        let row = LimitRow::of(limit)?;
        let put = self
            .query("limit_put", include_str!("put.sql"))
            .bind(row.tokens)
            .bind(row.period_us)
            .bind(row.burst)
            .bind(row.fallback)
            .bind(row.servers)
            .bind(row.shadow)
            .bind(row.parts)
            .bind(row.initial)
            .bind(row.durable)
            .bind(placement)
            .bind(self.version)
            .bind(row.quota_period)
            .bind(row.quota_time_zone)
            .bind(row.quota_plans);
        let stored = only(put.run_in(&mut self.tx, stored).await?)?;
        if old.is_some_and(|old| old.limit == stored.limit && old.placement == stored.placement) {
            self.if_changed.clear();
        }
        let kind = if is_new { Kind::Created } else { Kind::Updated };
        self.commit(kind).await?;
        Ok((stored, is_new))
    }

    /// Deletes the limit with its history and overrides, and returns the version of the change.
    pub(super) async fn delete(
        mut self,
        precondition: &Precondition,
    ) -> Result<i64, RegistryError> {
        match self.current {
            current if !precondition.allows(current) => {
                return Err(RegistryError::Conflict { current });
            }
            None => return Err(RegistryError::NotFound),
            Some(_) => {}
        }
        for sql in DELETE {
            let delete = self.query("limit_delete", sql);
            delete.run_in(&mut self.tx, |_| Ok(())).await?;
        }
        Ok(self.commit(Kind::Deleted).await?)
    }

    /// Gives a key the rate and burst of `by`, or removes its override. A fixed limit has no row,
    /// but can have overrides.
    pub(super) async fn set_override(
        mut self,
        key: &str,
        by: Option<LimitRow>,
        is_fixed: bool,
        count: &OverrideCount,
    ) -> Result<(), RegistryError> {
        let name = self.name.clone();
        let of_key = |sql| {
            Query::new("limit_set_override", sql)
                .bind(name.clone())
                .bind(key.to_owned())
        };
        let write = match by {
            None => of_key(DELETE_OVERRIDE),
            Some(_) if self.current.is_none() && !is_fixed => return Err(RegistryError::NotFound),
            Some(row) => {
                let numbers = [row.tokens, row.period_us, row.burst];
                let read = |old: &Row<'_>| -> Result<[i64; 3], StoreError> {
                    Ok([old.get("tokens")?, old.get("period_us")?, old.get("burst")?])
                };
                let old = of_key(FIND_OVERRIDE)
                    .run_in(&mut self.tx, read)
                    .await?
                    .pop();
                if old.is_none() && !self.has_room_for_override(count).await? {
                    return Err(RegistryError::TooManyOverrides);
                }
                if old == Some(numbers) {
                    self.if_changed.clear();
                }
                let put = of_key(include_str!("put_override.sql"));
                numbers.into_iter().fold(put, Query::bind)
            }
        };
        if write.run_in(&mut self.tx, |_| Ok(())).await?.is_empty() {
            return Err(RegistryError::NotFound);
        }
        self.commit_as(OVERRIDE_TOPIC, format!("{name} {key}"), Kind::Updated)
            .await?;
        Ok(())
    }

    async fn has_room_for_override(&mut self, known: &OverrideCount) -> Result<bool, StoreError> {
        if known.proves_room(self.version) {
            return Ok(true);
        }
        let sql = "SELECT count(*) AS overrides FROM stanchion_limiter.overrides";
        let count = Query::new("limit_count_overrides", sql);
        let count = only(
            count
                .run_in(&mut self.tx, |row| row.get("overrides"))
                .await?,
        )?;
        known.record(count, self.version);
        Ok(count < MAX_OVERRIDES)
    }

    async fn count(&mut self) -> Result<i64, StoreError> {
        let sql = "SELECT count(*) AS limits FROM stanchion_limiter.limits";
        let count = Query::new("limit_count", sql).run_in(&mut self.tx, |row| row.get("limits"));
        only(count.await?)
    }

    /// Counts the other limits with a placement. The table has at most [`MAX_STORED`] rows, so it
    /// needs no index.
    async fn others_placed(&mut self) -> Result<usize, StoreError> {
        let sql =
            "SELECT name FROM stanchion_limiter.limits WHERE placement IS NOT NULL AND name <> $1";
        let placed = self.query("limit_placed", sql);
        Ok(placed.run_in(&mut self.tx, |_| Ok(())).await?.len())
    }

    /// Creates a query whose `$1` is the name of the limit.
    fn query(&self, name: &'static str, sql: &'static str) -> Query {
        Query::new(name, sql).bind(self.name.clone())
    }

    /// Commits a change of the limit itself, and returns its version.
    async fn commit(self, kind: Kind) -> Result<i64, StoreError> {
        let name = self.name.clone();
        self.commit_as(TOPIC, name, kind).await
    }

    /// Commits the change with its entry on the change feed, and returns its version.
    async fn commit_as(
        mut self,
        topic: &'static str,
        key: String,
        kind: Kind,
    ) -> Result<i64, StoreError> {
        let change = Change {
            topic: topic.into(),
            key,
            version: self.version,
            kind,
            state: None,
        };
        append(&mut self.tx, vec![change]).await?;
        for query in self.if_changed {
            query.run_in(&mut self.tx, |_| Ok(())).await?;
        }
        self.tx.commit().await?;
        Ok(self.version)
    }
}

fn only<T>(mut rows: Vec<T>) -> Result<T, StoreError> {
    let missing = || StoreError::Corrupt("a row of the rate limits is missing".to_owned());
    rows.pop().ok_or_else(missing)
}
