//! Derives the guarantee during a failover from the settings of Redis. Pure.

use std::time::Duration;

use crate::backend::DRIFT;
use crate::{Limit, LimiterError};

/// Oldest supported version of Redis.
const OLDEST: (u32, u32) = (6, 2);
/// Time after the maximum lag within which a primary notices a missing replica. Redis checks once
/// per second and counts whole seconds. With a maximum lag of 1 s, it accepted writes for up to
/// 2.54 s in a test.
const FOUND_MISSING: Duration = Duration::from_secs(2);

/// Settings that are read with `CONFIG GET`, one at a time, because Redis 6 accepts no more.
pub(super) const SETTINGS: &[&str] = &[
    "min-replicas-to-write",
    "min-replicas-max-lag",
    "appendonly",
    "save",
    "rdb-del-sync-files",
];

/// What the current Redis settings guarantee during a failover.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailoverStatus {
    /// How far a failover can exceed a limit.
    pub promise: Promise,
    /// Reasons why the promise is not [`Promise::Exact`]. Each names the setting to change.
    pub remarks: Vec<String>,
    /// Whether Redis hides its settings, or hides its role from scripts, as managed services do.
    /// Emptying the buckets after a failover would not make the limits exact there, so they keep
    /// their tokens.
    pub is_managed: bool,
}

/// The number of tokens by which a failover can let one key exceed its limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    /// The limit is never exceeded.
    Exact,
    /// Up to one extra burst, plus the tokens that the rate adds while two primaries accept writes.
    Twice {
        /// Longest time with two primaries; `None` if it is unlimited.
        overlap: Option<Duration>,
    },
    /// Like [`Promise::Twice`], and Redis evicts buckets when its memory is full. Unknown buckets
    /// then start as after a loss of data, and the debts of evicted ones are lost.
    Evicts,
}

impl FailoverStatus {
    /// Combines the status of two servers. The weaker promise counts.
    pub(super) fn and(mut self, other: Self) -> Self {
        self.promise = self.promise.weaker(other.promise);
        self.is_managed &= other.is_managed;
        for remark in other.remarks {
            if !self.remarks.contains(&remark) {
                self.remarks.push(remark);
            }
        }
        self
    }
}

impl Promise {
    fn weaker(self, other: Self) -> Self {
        match (self, other) {
            (Self::Exact, weaker) | (weaker, Self::Exact) => weaker,
            (Self::Evicts, _) | (_, Self::Evicts) => Self::Evicts,
            (Self::Twice { overlap: one }, Self::Twice { overlap: other }) => Self::Twice {
                overlap: one.zip(other).map(|(one, other)| one.max(other)),
            },
        }
    }

    /// Returns the most tokens that a failover can let one bucket admit beyond `limit`. If nothing
    /// bounds the time with two primaries, `assumed` is used for it.
    #[must_use]
    pub fn bound(self, limit: &Limit, assumed: Duration) -> u64 {
        match self {
            Self::Exact => 0,
            Self::Twice { overlap } => {
                let given = limit.rate().given_in(overlap.unwrap_or(assumed));
                limit.burst().saturating_add(given)
            }
            Self::Evicts => limit.burst().saturating_add(limit.rate().given_in(assumed)),
        }
    }
}

/// Settings and state of a server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Settings {
    pub version: String,
    pub role: String,
    /// Number of connected replicas.
    pub replicas: u32,
    /// `None` when `CONFIG GET` is not allowed.
    pub min_replicas: Option<u32>,
    pub max_lag: Option<Duration>,
    /// Number of evicted keys; `None` if the policy evicts none.
    pub evicted_keys: Option<u64>,
    /// Whether a restart can load a snapshot.
    pub loads_snapshot: bool,
}

/// Settings of the limiter.
#[derive(Clone, Copy, Debug)]
pub(super) struct Setup {
    /// Quarantine; `None` when a promotion starts no epoch.
    pub quarantine: Option<Duration>,
    /// Time after the last write of the old primary until its responses and leases have expired.
    pub after_last_write: Duration,
    /// Number of replicas that must confirm a debit.
    pub acknowledged_by: u32,
    /// Whether the script may not call `INFO`, so that it cannot notice a promotion.
    pub script_lacks_info: bool,
}

impl Settings {
    /// Parses the replies to `INFO` and `CONFIG GET`.
    pub(super) fn parse(info: &str, config: Option<&[(String, String)]>) -> Self {
        let field = |name: &str| {
            let mut fields = info.lines().filter_map(|line| line.split_once(':'));
            let found = fields.find(|(known, _)| *known == name);
            found.map(|(_, value)| value.trim().to_owned())
        };
        let setting = |name: &str| {
            let pair = config?.iter().find(|(known, _)| known == name)?;
            Some(pair.1.as_str())
        };
        let min_replicas = setting("min-replicas-to-write").and_then(|count| count.parse().ok());
        // A managed service has a memory limit even if it reports none.
        let is_unlimited = min_replicas.is_some() && field("maxmemory").as_deref() == Some("0");
        let evicts = !is_unlimited && field("maxmemory_policy").as_deref() != Some("noeviction");
        let evicted_keys = field("evicted_keys").and_then(|count| count.parse().ok());
        Self {
            version: field("redis_version").unwrap_or_default(),
            role: field("role").unwrap_or_default(),
            replicas: field("connected_slaves")
                .and_then(|count| count.parse().ok())
                .unwrap_or_default(),
            min_replicas,
            max_lag: setting("min-replicas-max-lag")
                .and_then(|seconds| seconds.parse().ok())
                .map(Duration::from_secs),
            loads_snapshot: setting("appendonly") == Some("no")
                && (setting("save") != Some("") || setting("rdb-del-sync-files") == Some("no")),
            evicted_keys: evicts.then_some(evicted_keys.unwrap_or(0)),
        }
    }

    /// Rejects unsupported versions.
    pub(super) fn refuse_old(&self) -> Result<(), LimiterError> {
        let mut parts = self
            .version
            .split('.')
            .map(|part| part.parse().unwrap_or(0));
        let version = (parts.next().unwrap_or(0), parts.next().unwrap_or(0));
        if version >= OLDEST {
            return Ok(());
        }
        let (major, minor) = OLDEST;
        Err(LimiterError::Config(format!(
            "Redis {major}.{minor} or newer is required, but this server runs {}",
            self.version
        )))
    }

    /// Derives the promise from the settings.
    pub(super) fn assess(&self, setup: &Setup) -> FailoverStatus {
        let mut remarks = Vec::new();
        if self.evicted_keys.is_some() {
            let remark = "`maxmemory-policy` must be `noeviction`, because an evicted bucket loses its tokens and debts";
            remarks.push(remark.to_owned());
        }
        if self.min_replicas.is_none() {
            remarks.push("the configuration cannot be read (CONFIG GET)".to_owned());
        }
        if setup.script_lacks_info {
            remarks.push("scripts cannot notice a failover (INFO)".to_owned());
        }
        let is_managed = self.min_replicas.is_none() || setup.script_lacks_info;
        let is_exact = match setup.quarantine {
            None => {
                self.is_acknowledged(setup.acknowledged_by, &mut remarks)
                    && self.has_no_snapshot(&mut remarks)
            }
            Some(quarantine) if self.is_acknowledged(setup.acknowledged_by, &mut Vec::new()) => {
                self.is_long_enough(quarantine, setup.after_last_write, &mut remarks)
            }
            Some(quarantine) => self.is_fenced(quarantine, setup.after_last_write, &mut remarks),
        };
        let promise = if self.evicted_keys.is_some() {
            Promise::Evicts
        } else if is_exact && !is_managed {
            Promise::Exact
        } else {
            Promise::Twice {
                overlap: self.overlap(),
            }
        };
        FailoverStatus {
            promise,
            remarks,
            is_managed,
        }
    }

    /// Whether every replica that could be promoted has all debits.
    fn is_acknowledged(&self, by: u32, remarks: &mut Vec<String>) -> bool {
        if by > 0 && by >= self.replicas {
            return true;
        }
        remarks.push(format!(
            "`acknowledged_by` is {by}, and {} replicas are attached that could be promoted",
            self.replicas
        ));
        false
    }

    /// Whether no replica can continue from a snapshot. The script does not notice a promotion
    /// before such a replica has caught up.
    fn has_no_snapshot(&self, remarks: &mut Vec<String>) -> bool {
        if self.loads_snapshot {
            let remark = "a replica that restarts from a snapshot lacks acknowledged debits: \
                set `appendonly yes`, or `save \"\"` and `rdb-del-sync-files yes`";
            remarks.push(remark.to_owned());
        }
        !self.loads_snapshot
    }

    /// Whether the old primary has stopped writing before the quarantine ends.
    fn is_fenced(&self, quarantine: Duration, after: Duration, remarks: &mut Vec<String>) -> bool {
        let min = self.min_replicas.unwrap_or_default();
        if self.replicas == 0 && min == 0 {
            // Without replicas there is no promotion, and a restart starts an epoch.
            return self.is_long_enough(quarantine, after, remarks);
        }
        if min < self.replicas {
            remarks.push(format!(
                "`min-replicas-to-write` is {min}, and must be the number of attached replicas, which is {}",
                self.replicas
            ));
            return false;
        }
        let Some(lag) = self.max_lag.filter(|lag| !lag.is_zero()) else {
            remarks.push("`min-replicas-max-lag` must be 1 second or more".to_owned());
            return false;
        };
        self.is_long_enough(quarantine, lag + FOUND_MISSING + after, remarks)
    }

    fn is_long_enough(
        &self,
        quarantine: Duration,
        needed: Duration,
        remarks: &mut Vec<String>,
    ) -> bool {
        let needed = with_drift(needed);
        if quarantine >= needed {
            return true;
        }
        remarks.push(format!(
            "the quarantine of {quarantine:?} must be {needed:?} or longer"
        ));
        false
    }

    /// Longest time for which an old primary continues to write; `None` if it is unlimited.
    fn overlap(&self) -> Option<Duration> {
        let min = self
            .min_replicas
            .filter(|min| *min > 0 && *min >= self.replicas);
        min.and(self.max_lag.filter(|lag| !lag.is_zero()))
            .map(|lag| lag + FOUND_MISSING)
    }
}

/// Lengthens a time by the drift of two clocks.
pub(super) fn with_drift(time: Duration) -> Duration {
    time.mul_f64(1.0 + 2.0 * DRIFT)
}

#[cfg(test)]
mod tests;
