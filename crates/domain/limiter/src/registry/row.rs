use std::num::NonZeroU16;
use std::time::Duration;

use stanchion_store::StoreError;
use stanchion_store::query::Row;

use super::Stored;
use crate::{Fallback, Initial, Limit, Period, Plans, Quota, Rate};

/// Columns of a limit in both databases.
#[derive(Debug)]
pub(super) struct LimitRow {
    name: String,
    pub(super) tokens: i64,
    pub(super) period_us: i64,
    pub(super) burst: i64,
    pub(super) fallback: String,
    pub(super) servers: Option<i32>,
    pub(super) shadow: bool,
    pub(super) parts: i32,
    pub(super) initial: String,
    pub(super) durable: bool,
    pub(super) quota_period: Option<String>,
    pub(super) quota_time_zone: Option<String>,
    pub(super) quota_plans: Option<String>,
}

/// Converts a row of the table of limits.
pub(super) fn stored(row: &Row<'_>) -> Result<Stored, StoreError> {
    let columns = LimitRow {
        name: row.get("name")?,
        tokens: row.get("tokens")?,
        period_us: row.get("period_us")?,
        burst: row.get("burst")?,
        fallback: row.get("fallback")?,
        servers: row.get("servers")?,
        shadow: row.get("shadow")?,
        parts: row.get("parts")?,
        initial: row.get("initial")?,
        durable: row.get("durable")?,
        quota_period: row.get("quota_period")?,
        quota_time_zone: row.get("quota_time_zone")?,
        quota_plans: row.get("quota_plans")?,
    };
    Ok(Stored {
        limit: columns.limit()?,
        placement: row.get("placement")?,
        version: row.get("version")?,
        updated_at: row.time("updated_at")?,
    })
}

/// Skips a row that was edited into an invalid state, which would otherwise keep every server from
/// starting.
pub(super) fn skip_invalid<T>(row: Result<T, StoreError>) -> Result<Option<T>, StoreError> {
    match row {
        Err(error @ StoreError::Corrupt(_)) => {
            tracing::warn!(%error, "ignoring an invalid rate limit row; replace or delete it");
            Ok(None)
        }
        row => row.map(Some),
    }
}

impl LimitRow {
    /// # Errors
    /// [`StoreError::Config`] when the rate is too large for its column.
    pub(super) fn of(limit: &Limit) -> Result<Self, StoreError> {
        let too_large = |_| StoreError::Config("the rate is too large to be stored".to_owned());
        let (fallback, servers) = match limit.fallback() {
            Fallback::Deny => ("deny", None),
            Fallback::Allow => ("allow", None),
            Fallback::Share { servers } => ("share", servers.map(|servers| servers.get().into())),
        };
        let initial = match limit.initial() {
            Initial::Auto => "auto",
            Initial::Full => "full",
            Initial::Empty => "empty",
        };
        let quota_period = limit.quota().map(|quota| match quota.period() {
            Period::Day => "day",
            Period::Month => "month",
        });
        Ok(Self {
            name: limit.name().to_string(),
            tokens: i64::try_from(limit.rate().tokens()).map_err(too_large)?,
            period_us: i64::try_from(limit.rate().period().as_micros()).map_err(too_large)?,
            burst: i64::try_from(limit.burst()).map_err(too_large)?,
            fallback: fallback.to_owned(),
            servers,
            shadow: limit.is_shadow(),
            parts: i32::from(limit.parts()),
            initial: initial.to_owned(),
            durable: limit.is_durable(),
            quota_period: quota_period.map(str::to_owned),
            quota_time_zone: limit.quota().map(|quota| quota.time_zone().to_owned()),
            quota_plans: limit
                .plans()
                .map(|plans| serde_json::json!(plans.allowances()).to_string()),
        })
    }

    /// # Errors
    /// [`StoreError::Corrupt`] when the row is invalid.
    fn limit(&self) -> Result<Limit, StoreError> {
        self.read()
            .ok_or_else(|| StoreError::Corrupt(format!("the limit `{}`", self.name)))
    }

    fn read(&self) -> Option<Limit> {
        let period = Duration::from_micros(u64::try_from(self.period_us).ok()?);
        let rate = Rate::new(u64::try_from(self.tokens).ok()?, period);
        let limit = Limit::new(&self.name, rate, u64::try_from(self.burst).ok()?).ok()?;
        let fallback = match (self.fallback.as_str(), self.servers) {
            ("deny", None) => Fallback::Deny,
            ("allow", None) => Fallback::Allow,
            ("share", None) => Fallback::Share { servers: None },
            ("share", Some(servers)) => Fallback::Share {
                servers: Some(NonZeroU16::new(u16::try_from(servers).ok()?)?),
            },
            _ => return None,
        };
        let quota = match (self.quota_period.as_deref(), &self.quota_time_zone) {
            (None, None) => None,
            (Some("day"), Some(zone)) => Some(Quota::new(Period::Day, zone).ok()?),
            (Some("month"), Some(zone)) => Some(Quota::new(Period::Month, zone).ok()?),
            _ => return None,
        };
        let plans = match &self.quota_plans {
            None => None,
            Some(json) => Some(Plans::new(serde_json::from_str(json).ok()?).ok()?),
        };
        let limit = limit
            .with_quota(quota)
            .with_plans(plans)
            .with_fallback(fallback)
            .in_shadow(self.shadow)
            .kept_durably(self.durable);
        let limit = limit.with_initial(match self.initial.as_str() {
            "full" => Initial::Full,
            "empty" => Initial::Empty,
            _ => Initial::Auto,
        });
        limit.in_parts(u16::try_from(self.parts).ok()?).ok()
    }
}
