//! What the keys of a quota have used, so that it can be billed.

use std::ops::Range;

use stanchion_kernel::Timestamp;
use stanchion_store::StoreError;
use stanchion_store::query::{self, Query};

use super::Registry;
use crate::operation::{OVERFLOW, Row, bucket_of, namespace};
use crate::{Limit, Quota};

/// Most rows that one page reads. The rows of a quota include those of other periods.
const MAX_SCANNED: usize = 1_000;
/// More than two of the longest periods, in microseconds.
const TWO_PERIODS_US: u64 = 64 * 24 * 3_600 * 1_000_000;

pub(crate) const SCAN: &str = "SELECT id, state FROM stanchion_limiter.buckets WHERE id > $1 AND id < $2 ORDER BY id LIMIT $3";

/// The periods of a quota whose usage is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuotaPeriods {
    /// The day or month that has ended last.
    pub previous: Range<Timestamp>,
    /// Today, or this month.
    pub current: Range<Timestamp>,
}

/// A page of [`Registry::usage`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UsagePage {
    /// The keys that have used tokens and their number, sorted by key. There can be fewer than
    /// requested although more follow.
    pub used: Vec<(String, u64)>,
    /// The key after which the next page starts; `None` on the last page.
    pub next: Option<String>,
    /// False if keys shared overflow buckets in that period, or if it ended before the upgrade from
    /// release 0.4. Keys are then missing, or their number includes the tokens of other keys.
    pub is_exact: bool,
}

impl Registry {
    /// Returns the current and the previous period of a quota, by the database's clock.
    ///
    /// # Errors
    /// Those of the database.
    pub async fn periods(&self, quota: &Quota) -> Result<QuotaPeriods, StoreError> {
        let now = Query::new("limit_usage_time", "SELECT now() AS checked_at")
            .read(&self.0.store, |row| row.time("checked_at"));
        let now_us = micros(now.await?.pop().unwrap_or_default());
        let mut bounds = [now_us.saturating_sub(TWO_PERIODS_US); 3];
        while bounds[2] <= now_us {
            bounds = [bounds[1], bounds[2], quota.end_us(bounds[2])];
        }
        let [previous_start, start, end] =
            bounds.map(|us| Timestamp::from_micros(us.try_into().unwrap_or(i64::MAX)));
        Ok(QuotaPeriods {
            previous: previous_start..start,
            current: start..end,
        })
    }

    /// Lists what up to `max` keys after the key `after` have used in one of a quota's
    /// [periods](Registry::periods). `limit` comes from the [limiter](Registry::limiter), and the
    /// first page starts after the empty key.
    ///
    /// # Errors
    /// [`StoreError::Config`] when the limit is no quota, and errors of the database.
    pub async fn usage(
        &self,
        limit: &Limit,
        period: &Range<Timestamp>,
        after: &str,
        max: usize,
    ) -> Result<UsagePage, StoreError> {
        let no_quota = || StoreError::Config("the limit is not a quota".to_owned());
        let end_us = micros(period.end);
        let next_end_us = limit.quota().ok_or_else(no_quota)?.end_us(end_us);
        let used_in_period = |row: &Row| match row {
            Row::Usage(usage) => usage.used_in(end_us, next_end_us),
            Row::Bucket(_) | Row::Receipt(_) => 0,
        };
        let prefix = bucket_of(limit, "").key;
        let own = namespace(&prefix);
        let overflow = self.scan(&format!("{own}{OVERFLOW}"), "").await?;
        let mut page = UsagePage {
            used: Vec::new(),
            next: None,
            is_exact: self.has_kept(limit, period).await?
                && overflow.iter().all(|(_, row)| used_in_period(row) == 0),
        };
        let rows = self.scan(own, after).await?;
        if rows.len() == MAX_SCANNED {
            page.next = rows.last().map(|(key, _)| key.clone());
        }
        page.used = rows
            .into_iter()
            .map(|(key, row)| (key, used_in_period(&row)))
            .filter(|(_, used)| *used > 0)
            .collect();
        if page.used.len() > max {
            page.used.truncate(max);
            page.next = page.used.last().map(|(key, _)| key.clone());
        }
        Ok(page)
    }

    /// Whether the counts of a period were kept when it ended.
    async fn has_kept(&self, limit: &Limit, period: &Range<Timestamp>) -> Result<bool, StoreError> {
        let sql = "SELECT usage_kept_at FROM stanchion_limiter.limits WHERE name = $1";
        let since = Query::new("limit_usage_kept", sql)
            .bind(limit.name().to_string())
            .read(&self.0.store, |row| row.optional_time("usage_kept_at"));
        Ok(since
            .await?
            .pop()
            .flatten()
            .is_none_or(|since| since < period.end))
    }

    /// Reads the next rows of a namespace, each with its bucket key.
    async fn scan(&self, namespace: &str, after: &str) -> Result<Vec<(String, Row)>, StoreError> {
        let read = |row: &query::Row<'_>| {
            let id: Vec<u8> = row.get("id")?;
            let state: Vec<u8> = row.get("state")?;
            let key = str::from_utf8(&id).ok().and_then(|id| id.split_once(':'));
            key.map(|(_, key)| key.to_owned())
                .zip(Row::from_bytes(&state))
                .ok_or_else(|| StoreError::Corrupt("the usage of a quota".to_owned()))
        };
        Query::new("limit_usage", SCAN)
            .bind(format!("{namespace}:{after}").into_bytes())
            // The semicolon is the character after the colon.
            .bind(format!("{namespace};").into_bytes())
            .bind(MAX_SCANNED as i64)
            .read(&self.0.store, read)
            .await
    }
}

fn micros(moment: Timestamp) -> u64 {
    moment.as_micros().try_into().unwrap_or_default()
}
